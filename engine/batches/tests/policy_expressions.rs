//! The SQL that policies may use means what it means in Hive: every function of the allow-list and every form of expression is
//! planned and evaluated over one row, as a row filter or as a check. `tests/suite/metastore/expressions.rs` asks Spark for more.

#![allow(clippy::unwrap_used, reason = "nobody calls this but people and tests: a panic says where")]

use std::collections::BTreeSet;
use std::sync::Arc;

use arrow::array::{
    ArrayRef, BooleanArray, Date32Array, Decimal128Array, Float64Array, Int64Array, ListArray, MapBuilder, RecordBatch,
    StringArray, StringBuilder, StructArray, TimestampMicrosecondArray,
};
use arrow::datatypes::Int64Type;
use skein_engine_batches::checks;
use skein_engine_rows::transform::RowFilter;
use skein_engine_rows::types::data_type;
use skein_expr::{Expression, Kind, aggregate_names, function_names};
use skein_model::plan::SqlCheck;
use skein_model::text::sql::KEYED_HASH;

/// Expressions that are true of that row, by the function that they are about.
const TRUE_OF_ROW: &[(&str, &str)] = &[
    ("lower", "lower(s) = 'abc'"),
    ("upper", "upper(s) = 'ABC'"),
    ("initcap", "initcap('ab cd') = 'Ab Cd'"),
    ("btrim", "btrim('xax', 'x') = 'a'"),
    ("trim", "trim(' a ') = 'a' and trim(both 'x' from 'xax') = 'a'"),
    ("ltrim", "ltrim(' a') = 'a'"),
    ("rtrim", "rtrim('a ') = 'a'"),
    ("substr", "substr(s, 2) = 'bc' and substr(s, 0, 1) = 'A' and substr(s, -2) = 'bc'"),
    ("substring", "substring(s from 1 for 2) = 'Ab'"),
    ("left", "left(s, 1) = 'A'"),
    ("right", "right(s, 1) = 'c'"),
    ("reverse", "reverse(s) = 'cbA'"),
    ("replace", "replace(s, 'b', 'x') = 'Axc'"),
    ("translate", "translate(s, 'bc', 'xy') = 'Axy'"),
    ("split_part", "split_part('a-b', '-', 2) = 'b'"),
    ("concat", "concat(s, '-', 'x') = 'Abc-x' and concat(s, '-', nothing) is null"),
    ("concat_ws", "concat_ws('-', s, 'x') = 'Abc-x'"),
    ("length", "length(s) = 3"),
    ("char_length", "char_length('é') = 1"),
    ("character_length", "character_length(s) = 3"),
    ("octet_length", "octet_length('é') = 2"),
    ("strpos", "strpos(s, 'c') = 3"),
    ("instr", "instr(s, 'x') = 0"),
    ("startswith", "startswith(s, 'A')"),
    ("endswith", "endswith(s, 'c')"),
    ("starts_with", "starts_with(s, 'A')"),
    ("ends_with", "ends_with(s, 'c')"),
    ("contains", "contains(s, 'b')"),
    ("regexp_like", "regexp_like(s, '^A.c$')"),
    ("regexp_replace", "regexp_replace(s, '[a-z]', '') = 'A'"),
    ("regexp_count", "regexp_count(s, '[a-z]') = 2"),
    ("coalesce", "coalesce(nothing, s) = 'Abc'"),
    ("nvl", "nvl(nothing, 'x') = 'x'"),
    ("ifnull", "ifnull(nothing, 'x') = 'x'"),
    ("nullif", "nullif(s, 'Abc') is null"),
    ("greatest", "greatest(n, 8) = 8 and greatest(s, nothing) is null"),
    ("least", "least(n, 8, 9) = 7 and least(s, nothing) is null"),
    ("abs", "abs(f) = 2.5 and abs(d) = 1.5"),
    ("round", "round(f) = -3 and round(2.345, 2) = 2.35"),
    ("bround", "bround(f) = -2 and bround(2.345, 2) = 2.34"),
    ("trunc", "trunc(f) = -2"),
    ("floor", "floor(f) = -3"),
    ("ceil", "ceil(f) = -2"),
    ("ceiling", "ceiling(2.1) = 3"),
    ("sign", "sign(f) = -1"),
    ("signum", "signum(f) = -1"),
    ("isnan", "not isnan(f)"),
    ("date_trunc", "date_trunc('month', ts) = timestamp '2024-02-01 00:00:00'"),
    ("date_part", "date_part('day', ts) = 29"),
    ("extract", "extract(year from ts) = 2024 and extract(doy from day) = 60 and extract(millisecond from ts) = 56789"),
    ("quarter", "quarter(day) = 1"),
    ("weekofyear", "weekofyear(day) = 9"),
    ("dayofweek", "dayofweek(day) = 5"),
    ("dayofyear", "dayofyear(day) = 60"),
    ("year", "year(day) = 2024"),
    ("month", "month(day) = 2"),
    ("day", "day(day) = 29"),
    ("hour", "hour(ts) = 12"),
    ("minute", "minute(ts) = 34"),
    ("second", "second(ts) = 56"),
    ("make_date", "make_date(2024, 2, 29) = day"),
    ("to_date", "to_date('2024-02-29') = day"),
    ("to_timestamp", "to_timestamp('2024-02-29T12:34:56.789') = ts"),
    ("timestamp_seconds", "timestamp_seconds(0) = timestamp '1970-01-01 00:00:00'"),
    ("timestamp_millis", "timestamp_millis(1000) = timestamp_seconds(1)"),
    ("timestamp_micros", "timestamp_micros(1000000) = timestamp_seconds(1)"),
    ("to_timestamp_seconds", "to_timestamp_seconds(0) < ts"),
    ("to_timestamp_millis", "to_timestamp_millis(1000) > to_timestamp_seconds(0)"),
    ("to_timestamp_micros", "to_timestamp_micros(1000000) = to_timestamp_seconds(1)"),
    ("from_unixtime", "from_unixtime(1) = '1970-01-01 00:00:01'"),
    ("unix_timestamp", "unix_timestamp(ts) = 1709210096"),
    ("to_unixtime", "to_unixtime(to_timestamp_seconds(5)) = 5"),
    ("if", "if(flag, 1, 2) = 1"),
    ("mod", "mod(-7, 3) = -1"),
    ("size", "size(list) = 2 and size(tags) = 1"),
    ("cardinality", "cardinality(list) = 2 and cardinality(tags) = 1"),
    ("array_has", "array_has(list, 2)"),
    ("array_contains", "array_contains(list, 1)"),
    ("regexp_extract", "regexp_extract(s, '(b)(c)', 2) = 'c'"),
    ("split", "split('a-b', '-')[1] = 'b'"),
    ("lpad", "lpad(s, 5, '0') = '00Abc'"),
    ("rpad", "rpad(s, 2, '0') = 'Ab'"),
    ("repeat", "repeat(s, 2) = 'AbcAbc'"),
    ("get_json_object", "get_json_object('{\"a\": [1, 2]}', '$.a[1]') = '2'"),
    ("md5", "md5(s) = '35593b7ce5020eae3ca68fd5b6f3e031'"),
    ("sha1", "sha1(s) = '915858afa2278f25527f192038108346164b47f2'"),
    ("sha", "sha(s) = sha1(s)"),
    ("sha2", "sha2(s, 256) = '06d90109c8cce34ec0c776950465421e176f08b831a938b3c6e76cb7bee8790b'"),
    ("crc32", "crc32(s) = 224986914"),
    ("date_format", "date_format(ts, 'dd MMM yyyy') = '29 Feb 2024'"),
    ("from_utc_timestamp", "hour(from_utc_timestamp(ts, 'Europe/Stockholm')) = 13"),
    ("to_utc_timestamp", "hour(to_utc_timestamp(ts, 'Europe/Stockholm')) = 11"),
    ("date_add", "date_add(day, 1) = date '2024-03-01'"),
    ("date_sub", "date_sub(day, 29) = date '2024-01-31'"),
    ("datediff", "datediff(day, date '2024-01-31') = 29"),
    ("array", "array(n, 8)[1] = 8"),
    ("map", "map('a', map('b', n))['a']['b'] = 7"),
    ("map_keys", "map_keys(map('a', 1))[0] = 'a'"),
    ("map_values", "map_values(map('a', 1))[0] = 1"),
    ("named_struct", "named_struct('a', n) is not null"),
    // Forms without a name.
    ("", "n + 1 - 2 * 3 / 1 % 4 = 6 and n / 2 = 3.5 and n / 0 is null"),
    ("", "s || '-' || 'x' = 'Abc-x'"),
    ("", "n = 7 and n <> 8 and n < 8 and n <= 7 and n > 6 and n >= 7 and -n = -7"),
    ("", "flag or not flag and nothing is null"),
    ("", "(nothing is not distinct from null) and (s is distinct from nothing) and not (nothing <=> s)"),
    ("", "flag is true and flag is not false and (nothing = 'x') is unknown"),
    ("", "n in (1, 7) and n not in (1, 2)"),
    ("", "n between 7 and 8 and n not between 8 and 9"),
    ("", "s like 'A%' and s not like 'a%' and s ilike 'a__' and s rlike 'b'"),
    ("", "case when n > 5 then 'big' else 'small' end = 'big'"),
    ("", "case n when 7 then 'seven' end = 'seven'"),
    ("", "cast(n as string) = '7' and n::double = 7.0 and cast('7' as int) = n and cast('1.5' as decimal(10,2)) = d"),
    ("", "try_cast(s as int) is null and try_cast('9' as smallint) = 9 and cast(1 as tinyint) = 1"),
    ("", "cast(n as float) = 7.0 and cast('true' as boolean) = flag and cast(n as bigint) = n"),
    ("", "cast('2024-02-29' as date) = day and day = date '2024-02-29' and ts > timestamp '2024-02-29 12:00:00'"),
    ("", "cast('0800-01-01 00:00:00' as timestamp) < ts and timestamp '9999-12-31 23:59:59.999999' > ts"),
    ("", "address.City = 'x' and address['city'] = 'x' and tags['lang'] = 'de'"),
    ("", "S = 'it''s' or \"s\" = 'Abc'"),
];

/// The same for checks, over the one row as a table.
const TRUE_OF_TABLE: &[(&str, &str)] = &[
    ("count", "count(*) = 1 and count(nothing) = 0 and count(distinct s) = 1"),
    ("count_if", "count_if(n > 5) = 1 and count_if(nothing is not null) = 0 and count_if(nothing = 'x') = 0"),
    ("sum", "sum(n) = 7 and sum(coalesce(d, 0)) = 1.5"),
    ("min", "min(s) = 'Abc'"),
    ("max", "max(day) between date '2024-01-01' and date '2024-12-31'"),
    ("avg", "avg(n) > 6.5"),
    ("bool_and", "bool_and(flag)"),
    ("bool_or", "not bool_or(n > 7)"),
];

/// One row, with a column of each family of types.
fn row() -> RecordBatch {
    let text = |text: Option<&str>| Arc::new(StringArray::from(vec![text])) as ArrayRef;
    let mut tags = MapBuilder::new(None, StringBuilder::new(), StringBuilder::new());
    tags.keys().append_value("lang");
    tags.values().append_value("de");
    tags.append(true).unwrap();
    RecordBatch::try_from_iter([
        ("s", text(Some("Abc"))),
        ("n", Arc::new(Int64Array::from(vec![7]))),
        ("d", Arc::new(Decimal128Array::from(vec![150]).with_precision_and_scale(10, 2).unwrap())),
        ("f", Arc::new(Float64Array::from(vec![-2.5]))),
        // 2024-02-29, and 12:34:56.789 of that day.
        ("day", Arc::new(Date32Array::from(vec![19_782]))),
        ("ts", Arc::new(TimestampMicrosecondArray::from(vec![1_709_210_096_789_000]))),
        ("flag", Arc::new(BooleanArray::from(vec![true]))),
        ("nothing", text(None)),
        ("list", Arc::new(ListArray::from_iter_primitive::<Int64Type, _, _>([Some([Some(1), Some(2)])]))),
        ("address", Arc::new(StructArray::try_from(vec![("city", text(Some("x")))]).unwrap())),
        ("tags", Arc::new(tags.finish())),
    ])
    .unwrap()
}

/// The SQL of an expression over the row's columns, as plans have it.
fn planned(source: &str, kind: Kind, row: &RecordBatch) -> String {
    let expression = Expression::parse(source, kind).unwrap_or_else(|errors| panic!("{source}: {errors}"));
    let schema = row.schema();
    let types: Vec<_> = schema.fields().iter().map(|field| data_type(field.data_type()).unwrap()).collect();
    let columns: Vec<_> = schema.fields().iter().map(|field| field.name().as_str()).zip(&types).collect();
    expression.planned(&columns).unwrap_or_else(|why| panic!("{source}: {why}"))
}

#[test]
fn every_allowed_function_works_in_filters_and_checks() {
    let row = row();
    let mut wrong = Vec::new();
    for (_, source) in TRUE_OF_ROW {
        let sql = planned(source, Kind::Row, &row);
        let kept = RowFilter::new("filter", &sql, &row.schema()).and_then(|filter| filter.mask(&row));
        if !kept.as_ref().is_ok_and(|mask| mask.value(0)) {
            wrong.push(format!("{source}\n    {sql}\n    {kept:?}"));
        }
    }
    let checks: Vec<SqlCheck> = TRUE_OF_TABLE
        .iter()
        .map(|(name, source)| SqlCheck { name: (*name).to_owned(), sql: planned(source, Kind::Aggregate, &row) })
        .collect();
    for verdict in checks::evaluate(&checks, &row.schema(), std::iter::once(Ok(row.clone())), 64 << 20).unwrap() {
        if !verdict.holds {
            wrong.push(format!("{verdict:?}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn no_allowed_function_is_left_untried() {
    let named = |table: &[(&'static str, &str)]| -> BTreeSet<&str> {
        table.iter().map(|(name, _)| *name).filter(|name| !name.is_empty()).collect()
    };
    // A keyed hash needs a node's secret, so the end-to-end tests of masking try it.
    assert_eq!(named(TRUE_OF_ROW), function_names().filter(|name| *name != KEYED_HASH).collect());
    assert_eq!(named(TRUE_OF_TABLE), aggregate_names().collect());
}
