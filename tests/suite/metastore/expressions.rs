//! Random filters over odd values: Spark keeps the rows that a batch keeps, by the SQL that plans show.
//!
//! `SKEIN_EXPRESSIONS=100000` tries so many, `SKEIN_SEED=7` others. What Spark reads in another way than Hive (docs/reference/expressions.md) is not
//! among them.

use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, StringArray};
use serde_json::Value;
use skein_engine_rows::transform::RowFilter;
use skein_engine_rows::types::arrow_type;
use skein_expr::{Expression, Kind};
use skein_model::types::DataType;

use crate::site::Metastore;

/// Expressions of a usual run, and how many Spark is asked for at once.
const AT_ONCE: usize = 60;

/// Columns with their types and values, as texts; an empty mark is null.
const NULL: &str = "∅";
const COLUMNS: &[(&str, &str, &[&str])] = &[
    ("i", "int", &["0", "1", "-1", "7", NULL, "-7", "2147483647", "-2147483648", "10"]),
    ("b", "bigint", &["0", NULL, "5", "-3", "9223372036854775807", "-9223372036854775808", "1"]),
    ("d", "double", &["0.0", "-0.0", "NaN", "1.5", "-2.5", NULL, "Infinity", "-Infinity", "0.1", "1e300", "1e19"]),
    ("m", "decimal(10,2)", &["0.00", "1.50", "-1.50", NULL, "2.25", "99999999.99", "-99999999.99", "0.05"]),
    ("s", "string", &["", " ", "Ann", "abe", NULL, "É", "1", " 2 ", "1.5", "x%y", "a_b", "ab  ", "a\\b", "-7", "é1é"]),
    ("t", "string", &["a", "", "b", "Ann", "%", NULL, "x%", "1", "É", "_", "ab"]),
    ("day", "date", &["2024-02-29", "1970-01-01", "0001-01-01", NULL, "9999-12-31", "1969-12-31", "2023-12-31"]),
    (
        "ts",
        "timestamp",
        &["2024-02-29 12:34:56.789", "1970-01-01 00:00:00", "1969-12-31 23:59:59.5", NULL, "2024-02-29 00:00:00"],
    ),
    ("flag", "boolean", &["true", "false", NULL]),
];
const ROWS: usize = 60;

fn value(column: &[&'static str], row: usize) -> Option<&'static str> {
    // Columns have different numbers of values, so that these meet in many ways.
    Some(column[row % column.len()]).filter(|value| *value != NULL)
}

fn batch() -> RecordBatch {
    let columns = COLUMNS.iter().map(|(name, kind, values)| {
        let texts: ArrayRef = Arc::new((0..ROWS).map(|row| value(values, row)).collect::<StringArray>());
        let data_type: DataType = kind.parse().expect("it is a type");
        (*name, arrow::compute::cast(&texts, &arrow_type(&data_type)).expect("they are values of the type"), true)
    });
    RecordBatch::try_from_iter_with_nullable(columns).expect("the columns are as long as each other")
}

/// The same rows, as a view of Spark's.
fn view() -> String {
    let rows: Vec<String> = (0..ROWS)
        .map(|row| {
            let cells: Vec<String> = COLUMNS
                .iter()
                .map(|(_, kind, values)| match value(values, row) {
                    Some(text) => format!("CAST({} AS {kind})", skein_model::text::sql::quote_text(text)),
                    None => format!("CAST(NULL AS {kind})"),
                })
                .collect();
            format!("({row}, {})", cells.join(", "))
        })
        .collect();
    let names: Vec<&str> = COLUMNS.iter().map(|(name, ..)| *name).collect();
    format!(
        "CREATE OR REPLACE TEMP VIEW odd AS SELECT * FROM VALUES {} AS t(id, {})",
        rows.join(", "),
        names.join(", ")
    )
}

/// Draws expressions from a seed.
struct Draw(u64);

impl Draw {
    fn below(&mut self, limit: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(self.0 >> 33).expect("31 bits fit") % limit
    }

    fn of(&mut self, words: &[&str]) -> String {
        words[self.below(words.len())].to_owned()
    }

    fn number(&mut self, depth: usize) -> String {
        if depth == 0 {
            return self.of(&["i", "i", "b", "d", "m", "0", "1", "-3", "2", "0.5", "1.25", "1e1", "null"]);
        }
        let one = self.number(depth - 1);
        match self.below(17) {
            0..=4 => format!("({one} {} {})", self.of(&["+", "-", "*", "/", "%"]), self.number(depth - 1)),
            5 => format!("-({one})"),
            6 => format!("abs({one})"),
            7 => format!("round({one}, {})", self.of(&["0", "1", "-1"])),
            8 => format!("{}({one})", self.of(&["floor", "ceil", "bround"])),
            9 => format!("length({})", self.text(depth - 1)),
            10 => format!("instr({}, {})", self.text(depth - 1), self.text(0)),
            11 => {
                format!("cast({} as {})", self.text(depth - 1), self.of(&["int", "bigint", "double", "decimal(8,1)"]))
            }
            12 => format!("cast({one} as {})", self.of(&["int", "bigint", "double", "tinyint"])),
            13 => format!(
                "{}({})",
                self.of(&["year", "month", "day", "quarter", "hour", "second", "dayofweek"]),
                self.time(0)
            ),
            14 => format!("coalesce({one}, {})", self.number(depth - 1)),
            15 => format!("if({}, {one}, {})", self.condition(depth - 1), self.number(depth - 1)),
            _ => format!("nullif({one}, {})", self.number(0)),
        }
    }

    fn text(&mut self, depth: usize) -> String {
        if depth == 0 {
            return self.of(&["s", "s", "t", "''", "'a'", "' '", "'É'", "'1'", "'x%'", "'b'"]);
        }
        let one = self.text(depth - 1);
        match self.below(16) {
            0 => format!("{}({one})", self.of(&["lower", "upper", "trim", "ltrim", "rtrim", "reverse"])),
            1 | 2 => format!("substr({one}, {})", self.of(&["0", "1", "2", "-1"])),
            3 => format!("substr({one}, {}, {})", self.of(&["0", "1", "2", "5"]), self.of(&["0", "1", "2", "-1", "9"])),
            4 | 5 => format!("concat({one}, {})", self.text(depth - 1)),
            6 => format!("concat_ws({}, {one}, {})", self.of(&["'-'", "''", "t"]), self.text(0)),
            7 => format!("replace({one}, {}, {})", self.of(&["'a'", "' '", "'%'"]), self.text(0)),
            8 => format!("translate({one}, 'aÉ1', {})", self.of(&["'xy'", "''", "'123'"])),
            9 | 10 => {
                let pattern =
                    self.of(&[r"'\\d'", "'x*'", "'[a-c]+'", r"'(\\w)$'", "'.'", r"'\\s'", "'(?i)A|B'", "'^'"]);
                format!("regexp_replace({one}, {pattern}, {})", self.of(&["''", "'-'", "'[$0]'"]))
            }
            11 => format!("{}({one}, {})", self.of(&["left", "right"]), self.of(&["0", "1", "2", "-1"])),
            12 => format!("split_part({one}, {}, {})", self.of(&["'a'", "'%'", "' '"]), self.of(&["1", "2", "-1"])),
            13 => format!("cast({} as string)", self.of(&["i", "b", "d", "day", "ts"])),
            14 => format!("coalesce({one}, {})", self.text(0)),
            _ => format!("if({}, {one}, {})", self.condition(0), self.text(0)),
        }
    }

    fn time(&mut self, depth: usize) -> String {
        if depth == 0 {
            return self.of(&["day", "ts", "date '2024-02-29'", "timestamp '2024-02-29 12:34:56'", "'1970-01-01'"]);
        }
        format!(
            "date_trunc('{}', {})",
            self.of(&["year", "quarter", "month", "week", "day", "hour", "minute"]),
            self.of(&["ts", "day"])
        )
    }

    fn condition(&mut self, depth: usize) -> String {
        let least = depth.saturating_sub(1);
        let comparison = self.of(&["=", "<>", "<", "<=", ">", ">="]);
        match self.below(if depth == 0 { 9 } else { 16 }) {
            0..=2 => format!("{} {comparison} {}", self.number(least), self.number(least)),
            3 | 4 => format!("{} {comparison} {}", self.text(least), self.text(least)),
            5 => format!("{} {comparison} {}", self.time(depth.min(1)), self.of(&["day", "ts"])),
            6 => format!(
                "{} like {}",
                self.text(least),
                self.of(&["'a%'", "'%_b%'", r"'x\%%'", "'_'", "''", "'%'", "t"])
            ),
            7 => format!("{} rlike {}", self.text(least), self.of(&["'^a'", r"'\\d+'", "'n$'", "'[^a-z]'", "'É|é'"])),
            8 => "flag".to_owned(),
            9 => format!("{} is null", self.text(least)),
            10 => format!("{} in ({}, 7, null)", self.of(&["i", "b"]), self.of(&["1", "0", "-1"])),
            11 => format!("{} not in ('Ann', 'abe', {})", self.text(least), self.of(&["''", "null", "t"])),
            12 => format!("{} between {} and {}", self.number(least), self.number(0), self.number(0)),
            13 => format!("({}) is {}", self.condition(least), self.of(&["true", "not true", "false", "unknown"])),
            14 => format!("not ({})", self.condition(least)),
            _ => format!("({}) {} ({})", self.condition(least), self.of(&["and", "or"]), self.condition(least)),
        }
    }
}

fn setting(name: &str, usual: usize) -> usize {
    std::env::var(name).ok().and_then(|text| text.parse().ok()).unwrap_or(usual)
}

/// The rows that each condition keeps in Spark.
fn kept_by_spark(metastore: &Metastore, conditions: &[String]) -> Vec<Result<Vec<usize>, String>> {
    let terms: Vec<String> = conditions.iter().map(|sql| format!("({sql}) IS TRUE")).collect();
    match metastore.ask(&format!("SELECT {} FROM odd ORDER BY id", terms.join(", "))) {
        Value::Array(rows) => (0..conditions.len())
            .map(|column| Ok((0..rows.len()).filter(|row| rows[*row][column] == Value::Bool(true)).collect()))
            .collect(),
        why if conditions.len() == 1 => vec![Err(why.to_string())],
        // One of them fails; each by itself tells which.
        _ => conditions.iter().flat_map(|sql| kept_by_spark(metastore, std::slice::from_ref(sql))).collect(),
    }
}

#[test]
fn filters_keep_the_rows_that_spark_keeps() {
    let (metastore, batch) = (Metastore::shared(), batch());
    metastore.run(&view());
    let types: Vec<DataType> = COLUMNS.iter().map(|(_, kind, _)| kind.parse().expect("it is a type")).collect();
    let columns: Vec<(&str, &DataType)> = COLUMNS.iter().map(|(name, ..)| *name).zip(&types).collect();
    let mut draw = Draw(setting("SKEIN_SEED", 17) as u64);
    let (mut tried, mut refused, mut wrong) = (0, 0, Vec::new());
    while tried < setting("SKEIN_EXPRESSIONS", skein_tests::sized(120, 600)) {
        let (mut sources, mut planned, mut kept) = (Vec::new(), Vec::new(), Vec::new());
        while planned.len() < AT_ONCE {
            let source = draw.condition(3);
            let expression =
                Expression::parse(&source, Kind::Row).unwrap_or_else(|errors| panic!("{source}: {errors}"));
            let Ok(sql) = expression.planned(&columns) else {
                refused += 1;
                continue;
            };
            let mask = RowFilter::new("filter", &sql, &batch.schema()).and_then(|filter| filter.mask(&batch));
            let mask = mask.unwrap_or_else(|error| panic!("{source}: {error}"));
            kept.push((0..mask.len()).filter(|row| mask.value(*row)).collect::<Vec<_>>());
            sources.push(source);
            planned.push(sql);
        }
        for (place, spark) in kept_by_spark(metastore, &planned).into_iter().enumerate() {
            if spark.as_ref() != Ok(&kept[place]) {
                wrong.push(format!(
                    "{}\n    {}\n    Skein {:?}\n    Spark {spark:?}",
                    sources[place], planned[place], kept[place]
                ));
            }
        }
        tried += planned.len();
    }
    assert!(refused < tried, "{refused} of {tried} are refused");
    assert!(wrong.is_empty(), "{} of {tried} differ:\n{}", wrong.len(), wrong[..wrong.len().min(20)].join("\n"));
}
