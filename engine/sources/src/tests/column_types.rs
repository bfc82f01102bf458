//! Columns whose types differ between files, are not supported, or come from a saved description.

use std::fs::{self, File};
use std::sync::Arc;

use arrow::array::{ArrayRef, Decimal128Array, Int32Array, IntervalYearMonthArray, RecordBatch, StructArray};
use arrow::util::display::{ArrayFormatter, FormatOptions};
use parquet::arrow::ArrowWriter;
use serde_json::{Map, Value, json};
use skein_model::ids::TableName;
use skein_model::inspection::{Inspection, TargetState};
use skein_model::omission::{Omission, OmissionKind};
use skein_model::plan::{BatchInput, description_entry};
use skein_model::problem::Code;
use skein_model::random::Random;
use skein_model::round::PartitionScope;
use skein_model::source::{DescribedBy, ReadOptions};

use super::{PARQUET, TEXT, Warehouse, codes, columns};
use crate::read::tests::{disk, plan_of};
use crate::read_input;

/// All rows of a table that is not refused.
#[track_caller]
pub(crate) fn rows(found: &Inspection) -> Vec<String> {
    assert_eq!(found.problems, []);
    let plan = plan_of(found.as_source().unwrap());
    let options = FormatOptions::default().with_null("null");
    let mut rows = Vec::new();
    for file in (0..).take(found.files.len()) {
        for batch in read_input(&disk(), &plan, &BatchInput { file, row_groups: None }, 100).unwrap() {
            let batch = batch.unwrap();
            for row in 0..batch.num_rows() {
                let shown = |array: &ArrayRef| ArrayFormatter::try_new(array, &options).unwrap().value(row).to_string();
                rows.push(batch.columns().iter().map(shown).collect::<Vec<_>>().join("|"));
            }
        }
    }
    rows
}

pub(super) fn write(warehouse: &Warehouse, path: &str, columns: Vec<(&str, ArrayRef)>) {
    let batch = RecordBatch::try_from_iter(columns).unwrap();
    let mut writer = ArrowWriter::try_new(File::create(warehouse.path(path)).unwrap(), batch.schema(), None).unwrap();
    writer.write(&batch).unwrap();
    writer.close().unwrap();
}

fn int(value: i32) -> ArrayRef {
    Arc::new(Int32Array::from(vec![value]))
}

#[test]
fn decimals_of_different_widths_keep_their_values() {
    let decimal = |digits: i128, precision: u8, scale: i8| -> ArrayRef {
        Arc::new(Decimal128Array::from(vec![digits]).with_precision_and_scale(precision, scale).unwrap())
    };
    let warehouse = Warehouse::new(None);
    write(&warehouse, "t/a", vec![("n", decimal(-9_999, 4, 3))]);
    write(&warehouse, "t/b", vec![("n", decimal(9_999_999_999_999, 13, 1))]);
    write(&warehouse, "t/c", vec![("n", int(i32::MAX))]);
    let found = warehouse.inspect("t");
    assert_eq!(columns(&found), ["n decimal(15,3)"]);
    assert_eq!(rows(&found), ["-9.999", "999999999999.900", "2147483647.000"]);
    write(&warehouse, "t/d", vec![("n", decimal(1, 38, 0))]);
    let problem = warehouse.inspect("t").problems.remove(0);
    assert!(problem.what.ends_with("\"d\"") && problem.next.contains("schema.cast"), "{problem:?}");
}

/// The rows of a table that is refused unless its column `v` is dropped.
#[track_caller]
fn rows_without_v(warehouse: &Warehouse, reading: ReadOptions) -> Vec<String> {
    assert_eq!(codes(&warehouse.inspect("t")), [Code::TypeUnsupported]);
    let reading = ReadOptions { dropped: vec!["V".to_owned()], ..reading };
    let target = TargetState { location: String::new(), occupied_by: None };
    let name = TableName::new("music", "t");
    let mut found = warehouse.source().inspect_part(&name, target, (&PartitionScope::All, &reading)).unwrap();
    assert_eq!(found.omissions.entries(), [Omission::of_column(OmissionKind::UnreadColumn, "V")]);
    found.inputs.reading = reading;
    rows(&found)
}

#[test]
fn the_columns_after_a_dropped_one_of_an_unsupported_type_keep_their_values() {
    let described = |format: &str, of_v: &str| {
        let columns = json!([{"name": "v", "type": of_v}, {"name": "n", "type": "int"}]);
        Warehouse::new(Some(&format!(r#""t": {{{format}, "columns": {columns}}}"#)))
    };
    let with_interval = |warehouse: Warehouse| {
        let interval: ArrayRef = Arc::new(IntervalYearMonthArray::from(vec![3]));
        write(&warehouse, "t/a", vec![("v", interval), ("n", int(7))]);
        warehouse
    };
    let json_serde = r#""serde": "org.apache.hive.hcatalog.data.JsonSerDe""#;
    for (format, of_v, text, row) in [
        (TEXT, "interval_day_time", "1 02:03:04,7\n", "1 02:03:04|7"),
        (json_serde, "variant", r#"{"v": {"a": 1}, "n": 7}"#, "null|7"),
        (json_serde, "binary", r#"{"v": "AA==", "n": 7}"#, "null|7"),
        (r#""csv": {}"#, "time", "n,v\n7,08:30\n", "null|7"),
    ] {
        let warehouse = described(format, of_v);
        warehouse.text("t/a", text);
        assert_eq!(rows_without_v(&warehouse, ReadOptions::default()), [row], "{of_v}");
    }
    let by_position = format!(r#"{PARQUET}, "properties": {{"parquet.column.index.access": "true"}}"#);
    for (format, of_v) in
        [(PARQUET, "array<void>"), (PARQUET, "uniontype<int>"), (by_position.as_str(), "interval_year_month")]
    {
        assert_eq!(rows_without_v(&with_interval(described(format, of_v)), ReadOptions::default()), ["null|7"]);
    }
    let orc = described(r#""serde": "org.apache.hadoop.hive.ql.io.orc.OrcSerde""#, "timestamp with local time zone");
    orc.orc("t/a", ["_col0", "_col1"]);
    assert_eq!(rows_without_v(&orc, ReadOptions::default()), ["null|0", "null|1", "null|2"]);

    let undescribed = with_interval(Warehouse::new(None));
    assert_eq!(rows_without_v(&undescribed, ReadOptions::default()), ["7"]);
    let renaming = ReadOptions { names: [("n".to_owned(), "m".to_owned())].into(), ..ReadOptions::default() };
    assert_eq!(rows_without_v(&undescribed, renaming), ["null|7"]);
}

#[test]
fn a_field_may_have_any_name_but_none() {
    for name in [" a", "ga:sessions", "a,b", "a:int,b", ""] {
        let warehouse = Warehouse::new(None);
        let record: ArrayRef = Arc::new(StructArray::try_from(vec![(name, int(1))]).unwrap());
        write(&warehouse, "t/a", vec![("v", record), ("n", int(7))]);
        if name.is_empty() {
            assert_eq!(rows_without_v(&warehouse, ReadOptions::default()), ["7"]);
        } else {
            assert_eq!(rows(&warehouse.inspect("t")), [format!("{{{name}: 1}}|7")]);
        }
    }
}

const ODD_NAMES: [&str; 16] = [
    "interval",
    "interval_ms",
    "void",
    "null",
    "variant",
    "timestamptz",
    "uniontype",
    "Upper",
    "a b",
    "a.b",
    "a:b",
    "a,b",
    "a<b>",
    "a\"b",
    "Größe",
    "İd",
];

fn some_names(random: &mut Random) -> Vec<&'static str> {
    ODD_NAMES.into_iter().filter(|_| random.one_in(6)).collect()
}

/// A value of any type that inference knows.
fn any_value(random: &mut Random, depth: u32) -> Value {
    let scalars = [
        json!(null),
        json!(true),
        json!(-7),
        json!(u64::MAX),
        json!(1.5),
        json!("1234567890123456789.25"),
        json!("2,5"),
        json!("é"),
        json!("2025-03-09"),
        json!("2025-03-09 10:00:00.5"),
        json!("2025-03-09T10:00:00+01:00"),
        json!("2025-03-09 10:00:00 UTC"),
    ];
    match random.below(4) {
        0 if depth > 0 => Value::Array(vec![any_value(random, depth - 1)]),
        1 if depth > 0 => some_names(random).into_iter().map(|name| (name, any_value(random, depth - 1))).collect(),
        _ => scalars[random.place(scalars.len())].clone(),
    }
}

fn csv(row: &Map<String, Value>, random: &mut Random) -> String {
    let separator = random.pick(&[",", ";", "\t", "|"]);
    let quoted = |text: &str| format!("\"{}\"", text.replace('"', "\"\""));
    let names: Vec<String> = row.keys().map(|name| quoted(name)).collect();
    let fields: Vec<String> = row.values().map(|value| value.as_str().map_or(value.to_string(), quoted)).collect();
    let announced = format!("sep={separator}\n");
    let start = random.pick(&["", "\u{feff}", announced.as_str()]);
    format!("{start}{}\n{}\n", names.join(separator), fields.join(separator))
}

#[test]
fn a_saved_description_gives_the_same_table_and_is_saved_again_unchanged() {
    let saved = |found: &Inspection| description_entry(&found.as_source().unwrap()).unwrap();
    for seed in 0..200 {
        let mut random = Random(seed);
        let mut warehouse = Warehouse::new(None);
        let is_json = random.one_in(2);
        let folder = random.pick(&["t", "t/dt=1", "t/Year=1/Änderung=x", "t/my key=1"]);
        let mut row: Map<String, Value> = ["id", "n"].into_iter().map(|name| (name.to_owned(), json!(1))).collect();
        for file in 0..=random.below(3) {
            for name in some_names(&mut random) {
                row.insert(name.to_owned(), any_value(&mut random, if is_json { 3 } else { 0 }));
            }
            if is_json {
                warehouse.text(&format!("{folder}/{file}.jsonl"), &json!(row).to_string());
            } else {
                warehouse.text(&format!("{folder}/{file}.csv"), &csv(&row, &mut random));
            }
        }
        let inferred = warehouse.inspect("t");
        assert_eq!(inferred.problems, [], "seed {seed}");
        let description = json!({ "tables": { "music.t": saved(&inferred) } });
        fs::write(warehouse.folder.path().join("metastore.json"), description.to_string()).unwrap();
        warehouse.described = true;
        let described = warehouse.inspect("t");
        assert_eq!(described.problems, [], "{description}");
        assert_eq!(described.described_by, DescribedBy::Description);
        assert_eq!(saved(&described), saved(&inferred));
        assert_eq!(rows(&described), rows(&inferred), "{description}");
        assert_eq!(described.omissions, inferred.omissions, "{description}");
    }
}

#[test]
fn names_that_differ_in_case_keep_their_values_in_every_file_and_at_any_depth() {
    let point = |names: [&str; 2], values: [i32; 2]| -> ArrayRef {
        Arc::new(
            arrow::array::StructArray::try_from(vec![(names[0], int(values[0])), (names[1], int(values[1]))]).unwrap(),
        )
    };
    let warehouse = Warehouse::new(None);
    write(&warehouse, "t/a", vec![("id", int(1)), ("Id", int(2)), ("p", point(["X", "x"], [3, 4]))]);
    write(&warehouse, "t/b", vec![("Id", int(6)), ("id", int(5)), ("p", point(["x", "X"], [8, 7]))]);
    write(&warehouse, "t/c", vec![("Id", int(9))]);
    let found = warehouse.inspect("t");
    assert_eq!(columns(&found), ["id int", "Id_2 int", "p struct<X:int,x_2:int>"]);
    assert_eq!(rows(&found), ["1|2|{X: 3, x_2: 4}", "5|6|{X: 7, x_2: 8}", "null|9|null"]);

    warehouse.orc("orc/a", ["n", "N"]);
    assert_eq!(columns(&warehouse.inspect("orc")), ["n int", "N_2 int"]);
    warehouse.text("csv/a.csv", "id,Id\n1,2\n3,4\n");
    warehouse.text("json/a.jsonl", r#"{"id": 1, "Id": 2}"#);
    warehouse.text("json/b.jsonl", r#"{"Id": 4, "id": 3}"#);
    for table in ["csv", "json"] {
        assert_eq!(rows(&warehouse.inspect(table)), ["1|2", "3|4"], "{table}");
    }
}

#[test]
fn decimals_of_more_than_38_digits_are_read_if_their_values_fit() {
    let value = arrow::datatypes::i256::from_string(&format!("125{}", "0".repeat(37))).unwrap();
    let amounts = arrow::array::Decimal256Array::from(vec![value]).with_precision_and_scale(76, 38).unwrap();
    let warehouse = Warehouse::new(None);
    write(&warehouse, "t/a", vec![("amount", Arc::new(amounts))]);
    let found = warehouse.inspect("t");
    assert_eq!(columns(&found), ["amount decimal(38,18)"]);
    assert_eq!(rows(&found), ["12.500000000000000000"]);

    let mut reading = ReadOptions::default();
    reading.rules.casts.push(("amount".to_owned(), "decimal(3,1)".parse().unwrap()));
    assert_eq!(rows(&warehouse.inspect_with("t", &reading)), ["12.5"]);
}
