//! What Hive 3 itself says of these, asked in its own SQL; the value of each is true.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, Int32Array, Int64Array, StringArray};
use arrow::datatypes::{DataType as ArrowType, Field, FieldRef};
use skein_expr::{Expression, Kind};

use super::Evaluator;

const TRUE: &[&str] = &[
    // Texts.
    "substr('hello', 0, 1) = 'h' and substr('hello', -2) = 'lo' and substr('hello', -6) = '' and substr('hello', 2, -1) = ''",
    "substr('a𝄞é', 3) = '?é' and length('a𝄞é') = 3 and octet_length('a𝄞é') = 7 and instr('a𝄞é', 'é') = 3",
    "concat('a', null) is null and concat_ws('-', 'a', null, 'b') = 'a-b' and concat('a', 1, 1.5e0) = 'a11.5'",
    "replace('aaa', '', 'b') = 'bababab' and translate('abcba', 'aab', 'xyz') = 'xzczx'",
    "upper('straße ŉ ı') = 'STRASSE ʼN I' and lower('ΑΣ İ') = 'ας i̇' and initcap('ab-CD eF ßx') = 'Ab-cd Ef ßx'",
    "trim('  a ') = 'a' and trim('\\t a ') = '\\t a' and reverse('a𝄞é') = 'é𝄞a'",
    "instr('hello', '') = 1 and instr('hello', 'z') = 0",
    "'abc' like 'a%' and not 'abc' like 'A%' and 'a%c' like 'a\\%c' and 'a\\\\c' like 'a\\\\c' and ('a' like null) is null",
    "'a1' rlike '\\\\d' and not 'é' rlike '\\\\w' and 'a\\n' rlike 'a$' and not 'abc' rlike '' and not 'foo' rlike '[[:alpha:]]'",
    "regexp_replace('abc', 'x*', '-') = '-a-b-c-' and regexp_replace('aaa', 'a*', '-') = '--' and regexp_replace('abc', '(b)', '$10') = 'ab0c'",
    // Numbers.
    "1 / 2 = 0.5 and 5 / 0 is null and 7 % 0 is null and -7 % 3 = -1 and 7 % -3 = 1 and 1.00 / 3 = 0.333333",
    "2147483647 + 1 = -2147483648 and cast(100 as tinyint) * cast(100 as tinyint) = 16",
    "cast('99999999999999999999999999999999999999' as decimal(38,0)) + 1 is null",
    "round(2.5) = 3 and round(-2.5e0) = -3 and round(1.005e0, 2) = 1.01 and round(15, -1) = 20 and bround(2.5) = 2",
    "floor(-2.5) = -3 and ceil(-0.5e0) = 0 and abs('-5') = 5 and sign(-2.5) = -1",
    "cast('NaN' as double) = cast('NaN' as double) and cast('NaN' as double) > 1e300 and -0.0e0 = 0.0e0",
    "0.1e0 + 0.2 = 0.30000000000000004 and 0.1 + 0.2 = 0.3",
    // Casts.
    "cast('1.5' as int) = 1 and cast(' 1 ' as int) = 1 and cast('1e3' as int) is null and cast('9999999999' as int) is null",
    "cast('1d' as double) = 1 and cast('0x1' as double) is null and cast('abc' as double) is null",
    "cast('0.005' as decimal(10,2)) = 0.01 and cast('99999999.995' as decimal(10,2)) is null",
    "cast(1e19 as int) = 2147483647 and cast(cast('NaN' as double) as int) = 0 and cast(123456789.987e0 as tinyint) = 21",
    "cast(300 as tinyint) = 44 and try_cast(300 as tinyint) is null and try_cast('1.5' as int) is null",
    "cast(1e300 as string) = '1.0E300' and cast(0.1e0 as string) = '0.1' and cast(true as string) = 'TRUE'",
    "cast('2024-2-9' as date) = date '2024-02-09' and cast('2024-02-29 1:2:3' as timestamp) = '2024-02-29 01:02:03'",
    "cast(timestamp '1969-12-31 23:59:59.5' as bigint) = -1 and cast(date '2024-02-29' as string) = '2024-02-29'",
    // Comparisons and choices.
    "not '1.5' = 1 and '1' = 1 and '1.0' = 1 and not '1' = '01' and (null <=> null) and not (1 <=> null)",
    "greatest(1, null) is null and greatest('10', 9) = 10 and least(1, 2.5) = 1",
    "(1 in (2, null)) is null and 1 in (1, null) and (1 not in (2, null)) is null",
    "nullif(null - 1.5, 3) is null and coalesce(null, null - 1) is null and greatest(null, null + 2) is null",
    "coalesce(null, 1, 'a') = '1' and if(null, 1, 2) = 2 and nullif(1, 1.0) is null and case null when null then 1 else 2 end = 2",
    "date '2024-02-29' = '2024-02-29 00:00:00' and date '2024-02-29' = timestamp '2024-02-29 00:00:00'",
    // Times.
    "year('2024-02-29') = 2024 and hour('2024-02-29 12:30:15') = 12 and second(timestamp '2024-02-29 12:30:15.9') = 15",
    "weekofyear(date '2021-01-03') = 53 and dayofweek(date '2024-02-25') = 1 and date_trunc('week', date '2024-02-29') = '2024-02-26'",
    "from_unixtime(-5) = '1969-12-31 23:59:55' and make_date(2023, 2, 29) is null",
    "to_date('29.02.2024', 'dd.MM.yyyy') = '2024-02-29'",
];

fn fields(columns: &[(&str, ArrowType)]) -> Vec<FieldRef> {
    columns.iter().map(|(name, kind)| Arc::new(Field::new(*name, kind.clone(), true))).collect()
}

#[test]
fn values_are_those_of_hive() {
    let mut wrong = Vec::new();
    for sql in TRUE {
        let value = Expression::parse(sql, Kind::Row)
            .map_err(|errors| errors.to_string())
            .and_then(|expression| Evaluator::of(&expression, &[]))
            .and_then(|evaluator| evaluator.evaluate(&[], 1));
        if !value.as_ref().is_ok_and(|value| value.as_boolean().is_valid(0) && value.as_boolean().value(0)) {
            wrong.push(format!("{sql}\n    {value:?}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn filters_that_people_copy_from_hive_keep_the_rows_of_hive() {
    let columns: Vec<ArrayRef> = vec![
        Arc::new(Int64Array::from(vec![1, 2, 3, 4])),
        Arc::new(StringArray::from(vec![Some("SE"), Some("SE"), Some("DE"), None])),
        Arc::new(StringArray::from(vec![Some("Ann"), Some("abe"), Some("Cyril"), Some("")])),
        Arc::new(Int32Array::from(vec![1, 2, 3, 4])),
    ];
    let text = || ArrowType::Utf8;
    let fields =
        fields(&[("id", ArrowType::Int64), ("country", text()), ("name", text()), ("amount", ArrowType::Int32)]);
    for (filter, kept) in [
        ("substr(name, 0, 1) = 'A'", vec![0]),
        ("substr(name, -2) = 'il'", vec![2]),
        ("regexp_replace(name, 'n', '') = 'A'", vec![0]),
        ("concat(country, '-') is null", vec![3]),
        ("greatest(country, name) is null", vec![3]),
        ("amount / 2 = 0.5", vec![0]),
        ("length(name) = 3", vec![0, 1]),
    ] {
        let expression = Expression::parse(filter, Kind::Row).unwrap();
        let values = Evaluator::of(&expression, &fields).unwrap().evaluate(&columns, 4).unwrap();
        let found: Vec<usize> = (0..4).filter(|row| values.is_valid(*row) && values.as_boolean().value(*row)).collect();
        assert_eq!(found, kept, "{filter}");
    }
}

#[test]
fn a_text_that_is_another_day_for_each_version_is_an_error() {
    let days: ArrayRef = Arc::new(StringArray::from(vec!["2024-02-30"]));
    let evaluate = |sql: &str| {
        let expression = Expression::parse(sql, Kind::Row).unwrap();
        let evaluator = Evaluator::of(&expression, &fields(&[("day", ArrowType::Utf8)])).unwrap();
        evaluator.evaluate(&[Arc::clone(&days)], 1)
    };
    assert!(evaluate("cast(day as date) is null").unwrap_err().contains("try_cast"));
    assert!(evaluate("try_cast(day as date) is null").unwrap().as_boolean().value(0));
}

/// The strict result, over one row in which `s` is `abc`, `big` is 30,000,000 and `none` is null.
fn strict(sql: &str) -> Result<ArrayRef, String> {
    let strings = |value: Option<&str>| Arc::new(StringArray::from(vec![value])) as ArrayRef;
    let columns = [strings(Some("abc")), Arc::new(Int32Array::from(vec![30_000_000])), strings(None)];
    let fields = fields(&[("s", ArrowType::Utf8), ("big", ArrowType::Int32), ("none", ArrowType::Utf8)]);
    let evaluator = Evaluator::of(&Expression::parse(sql, Kind::Row).unwrap(), &fields).unwrap().strict(true);
    evaluator.values(&columns, 1, Some(true)).map_err(|error| error.why)
}

#[test]
fn a_strict_expression_fails_where_it_would_lose_a_value() {
    for (sql, why) in [
        ("cast(s as int) = 1", "a value of column s cannot be converted to int"),
        ("s <> 0", "a value of column s cannot be converted to double"),
        ("s + 1 > 0", "converted to double"),
        ("s > date '2024-01-01'", "converted to date"),
        ("cast(s as boolean)", "converted to boolean"),
        ("year(to_date(s, 'dd/MM/yyyy')) = 1", "a value of column s does not match the format"),
        ("make_date(2023, 2, big) = '2023-02-01'", "converted to date"),
        ("big * 100 > 0", "the result for a value of column big overflows int"),
        ("big * 100 is null", "overflows int"),
        ("try_cast(big * 100 as bigint) > 0", "overflows int"),
        ("-cast(-2147483647 - 1 as int) > 0", "overflows int"),
        ("round(cast(127 as tinyint), -1) > 0", "overflows tinyint"),
        ("floor(big * 1e30) > 0", "overflows bigint"),
        ("big * 1e308 > 0", "overflows double"),
        ("cast(big as smallint) > 0", "converted to smallint"),
        ("cast(big * 1e3 as int) > 0", "converted to int"),
        ("cast(big as decimal(5,2)) > 0", "converted to decimal(5,2)"),
        ("99999999999999999999999999999999999999 + big > 0", "overflows decimal(38,0)"),
        ("coalesce(cast(s as int), 0) = 0", "converted to int"),
        ("coalesce(cast(s as int), big) = 0", "converted to int"),
        ("if(s > 0, 1, 2) = 1", "converted to double"),
        ("big > 0 and s > 0", "converted to double"),
        ("not (none = 'a' and s > 0)", "converted to double"),
        ("nullif(cast(s as int), 0) = 1", "converted to int"),
        ("greatest(big + 9007199224740993, 1.5e0) > 0", "more digits than a double"),
        ("greatest(cast(big + 9007199224740993 as decimal(38,1)), 1.5e0) > 0", "more digits than a double"),
        ("big + 9007199224740993 = 9007199254740992e0", "more digits than a double"),
        ("9007199254740992e0 < big + 9007199224740993", "more digits than a double"),
        ("big + 9007199224740993 in (1e0, 9007199254740992e0)", "more digits than a double"),
        ("coalesce(big + 9007199224740993, 1.5e0) > 0", "more digits than a double"),
        ("if(big > 0, big + 9007199224740993, 1.5e0) > 0", "more digits than a double"),
        ("concat(big, '') < concat(length(s) + 6, '')", "another order than their numbers"),
        ("greatest(concat(big, ''), concat(length(s) + 6, '')) = '9'", "another order than their numbers"),
    ] {
        let found = strict(sql).err().unwrap_or_else(|| panic!("{sql} has a value"));
        assert!(found.contains(why), "{sql}: {found}");
    }
}

#[test]
fn a_strict_expression_does_not_fail_on_a_row_that_it_guards() {
    for sql in [
        "try_cast(s as int) is null and nullif(s, 0) = 'abc' and cast(nullif(s, 'abc') as int) is null",
        "cast(s as int) is null and try_cast(to_date(s, 'dd/MM/yyyy') as date) <=> null",
        "if(s rlike '^[0-9]+$', cast(s as int), 0) = 0 and case when big > 0 then 1 when s > 0 then big * 100 end = 1",
        "not (big < 0 and s > 0) and not (s > 0 and big < 0) and (s > 0 or big > 0)",
        "if(none = 'a' and s > 0, 1, 2) = 2",
        "concat(big, '') < '9' and concat(big, '') < s and concat(length(s), '') < concat(big, '')",
        "coalesce(big, cast(s as int)) = big and coalesce(cast(to_date(s, 'dd/MM/yyyy') as string), s) = 'abc'",
        "if(big > 0, 1, year(concat('2024-02-30', substr(s, 9)))) = 1",
        "cast(none as int) <=> null and cast(' ' as int) <=> null and big / 0 <=> null and 1.5 / 0 <=> null",
        "cast(big as bigint) * 100 = 3000000000 and floor(-1e-20) = -1 and cast(1.9e0 as int) = 1",
        "cast('Infinity' as double) * 2 > 0 and cast('Yes' as boolean) and not cast('no' as boolean)",
        "'9007199254740993' <> 9007199254740992 and 9007199254740992 < '9007199254740993' and '1e16' = 10000000000000000",
        "greatest(cast(big + 9007199224740992 as decimal(38,1)), 1.5e0) > 0",
        "big + 9007199224740992 = 9007199254740992e0 and big + 9007199224740993 > 1.5e0",
        "try_cast(big + 9007199224740993 as double) = 9007199254740992e0",
        "least(big + 9007199224740993, 1.5e0) = 1.5 and greatest(big + 9007199224740992, 1.5e0) > 0",
        "greatest(try_cast(big + 9007199224740993 as double), 1.5e0) > 0 and (big + 9007199224740993) / 2 > 0",
        "9007199254740993 not in ('9007199254740992', '1') and 9007199254740993 in ('9007199254740993', '1')",
    ] {
        let value = strict(sql).unwrap_or_else(|why| panic!("{sql}: {why}"));
        assert!(value.is_valid(0), "{sql}");
        assert!(value.as_boolean().value(0), "{sql}");
    }
}

#[test]
fn strings_that_spell_values_of_another_order_fail_a_comparison() {
    let fails = |sql: &str, a: &str, b: &str| {
        let columns = [a, b].map(|value| Arc::new(StringArray::from(vec![value])) as ArrayRef);
        let fields = fields(&[("a", ArrowType::Utf8), ("b", ArrowType::Utf8)]);
        let evaluator = Evaluator::of(&Expression::parse(sql, Kind::Row).unwrap(), &fields).unwrap().strict(true);
        evaluator.values(&columns, 1, Some(true)).is_err()
    };
    assert!(fails("a > '50'", "9", ""));
    assert!(fails("a between '10' and '50'", "100", ""));
    assert!(fails("a >= '01.02.2026'", "15.12.2025", ""));
    assert!(fails("a < b", "950.00", "1,200.00"));
    assert!(fails("a < b", "31.01.2026", "01.02.2026"));

    assert!(!fails("a > '50'", "60", ""));
    assert!(!fails("concat(a, '') > '50'", "9", ""));
    assert!(!fails("a >= '2024-01-01'", "2024-01-01T00:30:00+02:00", ""));
    assert!(!fails("a >= '20240101'", "20231231", ""));
    assert!(!fails("a < 'M'", "123", ""));
    assert!(!fails("a < b", "Main Street 9", "Main Street 10"));
}
