use super::*;
use crate::Expression;

fn columns() -> Vec<(&'static str, DataType)> {
    let types = [
        ("i", "int"),
        ("b", "bigint"),
        ("d", "double"),
        ("f", "float"),
        ("m", "decimal(10,2)"),
        ("s", "string"),
        ("c", "char(5)"),
        ("day", "date"),
        ("ts", "timestamp"),
        ("flag", "boolean"),
        ("bytes", "binary"),
        ("list", "array<int>"),
        ("tags", "map<string,int>"),
        ("address", "struct<city:string>"),
    ];
    types.into_iter().map(|(name, data_type)| (name, data_type.parse().unwrap())).collect()
}

fn planned(source: &str, kind: Kind) -> Result<String, NotPlanned> {
    let columns = columns();
    let columns: Vec<(&str, &DataType)> = columns.iter().map(|(name, data_type)| (*name, data_type)).collect();
    Expression::parse(source, kind).unwrap_or_else(|errors| panic!("{source}: {errors}")).planned(&columns)
}

#[test]
fn what_versions_of_hive_and_spark_read_in_different_ways_is_refused_by_name() {
    for (source, why) in [
        (r"s rlike '^\d+$'", r"Hive reads `\d` in a text as `d`"),
        (r"replace(s, '\', '/') = 'x'", "does not end the text"),
        ("s in (1, 2)", "a text is looked for among other values"),
        ("concat(s, flag) = 'x'", "a boolean is used as a text"),
        ("flag = 'true'", "a boolean is compared with a text"),
        ("cast(m as string) = '1.50'", "Hive up to 3 writes 1.5"),
        ("cast(i as timestamp) > ts", "Hive takes a number for milliseconds"),
        ("i = 'a'", r#""a" is not a valid number"#),
        ("day > '2024'", r#""2024" is not a valid date or timestamp"#),
        ("day < '2024-02-30'", "is read in different ways"),
        ("ts in ('2024-02-29', '2024-03-01')", "Spark for the text"),
        ("day + 1 > day", "nothing is added to or taken from date"),
        ("day > 5", "int is compared with date"),
        ("list = list", "cannot be compared"),
        ("length(list) = 1", "used as a text"),
        ("regexp_like(s, '(a)\\\\1')", "`\\1` is not supported"),
        ("regexp_replace(s, 'a', '$1') = 'x'", "no group 1"),
        ("to_date(s, 'dd MM yy') = day", "`yy` in the pattern"),
        ("address.street = 'x'", "there is no field street"),
        ("i and flag", "int stands where a condition is expected"),
        ("coalesce(flag, i) = 1", "have no common type"),
        ("i", "its value is int, neither true nor false"),
    ] {
        match planned(source, Kind::Row) {
            Err(NotPlanned::Meaning(objection)) => {
                assert!(objection.why.contains(why) && !objection.next.is_empty(), "{source}: {objection:?}");
            }
            other => panic!("{source}: {other:?}"),
        }
    }
    assert!(matches!(planned("nope = 1", Kind::Row), Err(NotPlanned::Columns(_))));
}

#[test]
fn spaces_that_fill_a_char_up_are_not_seen() {
    for (source, sql) in [
        ("c = 'ab  ' and length(c) = 2", "rtrim(`c`) = 'ab' AND length(rtrim(`c`)) = 2"),
        ("'ab ' < C", "'ab' < rtrim(`c`)"),
        ("c in ('a ', 'b') or s = 'a '", "rtrim(`c`) IN ('a', 'b') OR `s` = 'a '"),
        ("case c when 'a ' then true end", "CASE rtrim(`c`) WHEN 'a' THEN TRUE END"),
    ] {
        assert_eq!(planned(source, Kind::Row).as_deref(), Ok(sql));
    }
}

#[test]
fn checks_are_planned_over_the_types_of_their_aggregates() {
    for source in [
        "count_if(s is null) = 0 and sum(i) between 0 and 1000",
        "avg(m) > 1.5 and max(day) >= '2024-01-01' and count(distinct s) > 1",
        "bool_and(flag) and min(s) <> 'x' and sum(s) > 1",
    ] {
        assert!(planned(source, Kind::Aggregate).is_ok(), "{source}: {:?}", planned(source, Kind::Aggregate));
    }
    for (source, why) in [
        ("sum(day) > 1", "nothing is added to"),
        ("max(list) is null", "array<int> has no order"),
        ("count(*)", "neither true nor false"),
        ("max(day) > 5", "is compared with date"),
    ] {
        let refused = planned(source, Kind::Aggregate).unwrap_err().to_string();
        assert!(refused.contains(why), "{source}: {refused}");
    }
}

#[test]
fn results_have_the_types_of_hive() {
    let columns = columns();
    let columns: Vec<(&str, &DataType)> = columns.iter().map(|(name, data_type)| (*name, data_type)).collect();
    for (source, data_type) in [
        ("i / 2", "double"),
        ("i + b", "bigint"),
        ("i % 2", "int"),
        ("m * m", "decimal(21,4)"),
        ("m / m", "decimal(23,13)"),
        ("m / 3", "decimal(14,6)"),
        ("m + i", "decimal(13,2)"),
        ("m % 0.4", "decimal(2,2)"),
        ("f * 2", "float"),
        ("f + m", "float"),
        ("f / 2", "double"),
        ("s + 1", "double"),
        ("round(m, 1)", "decimal(10,1)"),
        ("round(m, -1)", "decimal(9,0)"),
        ("floor(m)", "decimal(9,0)"),
        ("floor(d)", "bigint"),
        ("coalesce(i, b)", "bigint"),
        ("coalesce(i, s)", "string"),
        ("greatest(s, i)", "double"),
        ("if(flag, i, 2.5)", "decimal(11,1)"),
        ("9223372036854775808", "decimal(19,0)"),
    ] {
        let typed = Expression::parse(source, Kind::Row).unwrap().typed(&columns);
        assert_eq!(typed.map(|term| term.data_type.to_string()).as_deref(), Ok(data_type), "{source}");
    }
}
