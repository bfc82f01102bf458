//! Tests that no guess about files without a description is made in silence.

use std::fs::File;
use std::sync::Arc;

use arrow::array::{ArrayRef, Int32Array, NullArray, RecordBatch};
use parquet::arrow::ArrowWriter;
use skein_model::ids::TableName;
use skein_model::inspection::{Inspection, TargetState};
use skein_model::omission::OmissionKind;
use skein_model::round::PartitionScope;
use skein_model::source::{InspectionPurpose, KnownColumns, ReadOptions, SourceColumn};

use super::Warehouse;

/// The notes and the advice for a table of these files.
fn said_of(files: &[(&str, &str)]) -> String {
    let warehouse = Warehouse::new(None);
    for (name, text) in files {
        warehouse.text(&format!("t/{name}"), text);
    }
    let found = warehouse.inspect("t");
    found.problems.into_iter().map(|problem| problem.next).chain(found.notes.sentences()).collect()
}

#[test]
fn values_that_differ_from_their_partition_folder_are_counted() {
    let warehouse = Warehouse::new(None);
    warehouse.parquet("parquet/i=1/a", 3);
    warehouse.orc("orc/i=x/a", ["I", "j"]);
    warehouse.text("csv/i=01/a.csv", "i,j\n1,1\n2,1\n,1\n");
    warehouse.text("csv/i=02/a.csv", "j\n1\n");
    warehouse.text("equal/i=1/a.jsonl", r#"{"i": 1, "j": 2}"#);
    for (table, count) in [("parquet", Some(2)), ("orc", Some(3)), ("csv", Some(2)), ("equal", None)] {
        let found = warehouse.inspect(table);
        assert_eq!(found.problems, []);
        let overridden = found.omissions.entries().iter().find(|one| one.kind == OmissionKind::OverriddenValues);
        assert_eq!(overridden.map(|omission| omission.count), count, "{table}");
    }
}

#[test]
fn a_doubtful_first_row_is_named_with_the_way_on() {
    for (text, words) in [("Anna,\nBo,3\n", "--header false"), ("country,2022\nDE,1.5\n", "--header true")] {
        assert!(said_of(&[("a.csv", text)]).contains(words), "{text}");
    }
    for part in ["Bo,2\n", "Bo,x\n"] {
        assert!(said_of(&[("f0.csv", "n,c\nAnna,1\n"), ("f1.csv", part)]).contains("join the parts"));
    }
    assert!(!said_of(&[("a.csv", "n,c\nAnna,1\n")]).contains("--header"));
}

#[test]
fn hidden_data_files_are_noted_and_markers_are_not() {
    let said =
        said_of(&["a.csv", "_b.csv", ".c.csv.gz", "._a.csv", ".a.csv.crc", "_SUCCESS"].map(|name| (name, "n\n1\n")));
    assert!(said.contains(r#"are not migrated: ".c.csv.gz", "_b.csv"."#), "{said}");
}

#[test]
fn one_json_object_of_columns_gets_a_hint() {
    for (text, is_table) in [(r#"{"a":{"0":1,"1":2}}"#, true), (r#"{"a":[1,2]}"#, true), (r#"{"a":[1],"b":2}"#, false)]
    {
        assert_eq!(said_of(&[("a.json", text)]).contains("lines=True"), is_table, "{text}");
    }
}

fn inspect_knowing(warehouse: &Warehouse, columns: &[SourceColumn], purpose: InspectionPurpose) -> Inspection {
    let known = Some(Box::new(KnownColumns {
        has_escapes: false,
        has_bare_quotes: false,
        detected_encoding: None,
        json_text: Vec::new(),
        columns: columns.to_vec(),
        unread: Vec::new(),
        purpose,
    }));
    let reading = ReadOptions { known, ..ReadOptions::default() };
    let target = TargetState { location: "/lake".to_owned(), occupied_by: None };
    warehouse.source().inspect_part(&TableName::new("music", "t"), target, (&PartitionScope::All, &reading)).unwrap()
}

/// Checks that a table keeps its columns after the file `dt=1/NAME` is removed.
fn assert_columns_outlive(warehouse: &Warehouse, name: &str) {
    let published = warehouse.inspect("t");
    assert_eq!(published.problems, []);
    std::fs::remove_file(warehouse.path(&format!("t/dt=1/{name}"))).unwrap();
    assert_ne!(warehouse.inspect("t").columns, published.columns);
    for purpose in [InspectionPurpose::Round, InspectionPurpose::Verification] {
        let found = inspect_knowing(warehouse, &published.columns, purpose);
        assert_eq!(found.problems, []);
        assert_eq!(found.columns, published.columns);
    }
}

#[test]
fn published_columns_outlive_the_widest_partition() {
    let csv = Warehouse::new(None);
    csv.text("t/dt=1/a.csv", "id,price,note\n1,12.5,x\n");
    csv.text("t/dt=2/a.csv", "id,price\n2,12\n");
    csv.text("t/dt=3/a.csv", "note,id\n7,3\n");
    assert_columns_outlive(&csv, "a.csv");

    let json = Warehouse::new(None);
    json.text("t/dt=1/a.jsonl", r#"{"id": 1, "extra": "x", "at": {"x": 1, "y": 2}}"#);
    json.text("t/dt=2/a.jsonl", r#"{"id": 2, "at": {"y": null}}"#);
    assert_columns_outlive(&json, "a.jsonl");

    let parquet = Warehouse::new(None);
    parquet.parquet("t/dt=1/a", 1);
    let columns: [(&str, ArrayRef); 1] = [("i", Arc::new(NullArray::new(1)))];
    write_parquet(&parquet, "t/dt=2/a", columns);
    assert_columns_outlive(&parquet, "a");
}

fn write_parquet<const N: usize>(warehouse: &Warehouse, path: &str, columns: [(&str, ArrayRef); N]) {
    let batch = RecordBatch::try_from_iter(columns).unwrap();
    let mut writer = ArrowWriter::try_new(File::create(warehouse.path(path)).unwrap(), batch.schema(), None).unwrap();
    writer.write(&batch).unwrap();
    writer.close().unwrap();
}

#[test]
fn a_comparison_gives_the_tables_type_only_to_a_parquet_column_of_nulls() {
    let warehouse = Warehouse::new(None);
    let columns: [(&str, ArrayRef); 2] =
        [("i", Arc::new(Int32Array::from(vec![1]))), ("n", Arc::new(NullArray::new(1)))];
    write_parquet(&warehouse, "t/a", columns);
    let date =
        |name: &str| SourceColumn { name: name.to_owned(), data_type: "date".parse().unwrap(), partition: false };
    let found = inspect_knowing(&warehouse, &["i", "n", "more"].map(date), InspectionPurpose::Comparison);
    let types: Vec<String> = found.columns.iter().map(|column| column.data_type.to_string()).collect();
    assert_eq!(types, ["int", "date"]);
}

/// A table of two files with these settings in its description.
fn described(settings: &str, files: [&str; 2]) -> Inspection {
    let entry = format!(r#""t": {{{settings}}}"#);
    let warehouse = Warehouse::new((!settings.is_empty()).then_some(entry.as_str()));
    warehouse.text("t/a.csv", files[0]);
    warehouse.text("t/b.csv", files[1]);
    warehouse.inspect("t")
}

const NAME_AND_EMAIL: &str = r#""columns": [{"name": "name", "type": "string"}, {"name": "email", "type": "string"}]"#;

#[test]
fn a_file_that_does_not_name_the_columns_is_refused_without_its_values() {
    let with_columns = format!(r#""csv": {{"separator": ",", "header": true, "encoding": "UTF-8"}}, {NAME_AND_EMAIL}"#);
    let good = "name,email\nAnna,a@x\n";
    for settings in [with_columns.as_str(), r#""csv": {"separator": ","}"#, ""] {
        for bad in ["Bo,secret@x\nCy,c@x\n", "Bo,secret@x\n", "name,secret@x\n", "nom;secret\nBo;b@x\n"] {
            for files in [[good, bad], [bad, good]] {
                let found = described(settings, files);
                let said = format!("{:?} {:?}", found.problems, found.notes.sentences());
                assert!(found.problems.len() == 1 && found.problems[0].what.contains(".csv"), "{settings}: {said}");
                assert!(!said.contains("secret"), "{settings}: {said}");
            }
        }
    }
    let json = described(&format!(r#""jsonl": {{}}, {NAME_AND_EMAIL}"#), [r#"{"name": "a"}"#, r#"{"other": 1}"#]);
    assert!(json.problems[0].what.contains("b.csv"), "{:?}", json.problems);
}

#[test]
fn columns_and_fields_that_a_description_leaves_out_are_omissions() {
    let left_out = |found: Inspection| -> Vec<String> {
        assert_eq!(found.problems, []);
        found.omissions.entries().iter().filter_map(|omission| omission.column.clone()).collect()
    };
    let csv = described(&format!(r#""csv": {{}}, {NAME_AND_EMAIL}"#), ["name\nAnna\n", "email,name,phone\nb@x,Bo,x\n"]);
    assert_eq!(left_out(csv), ["phone"]);

    let settings = r#""jsonl": {"encoding": "UTF-8"}, "columns": [{"name": "who", "type": "struct<name:string>"}]"#;
    let usual = "{\"who\": {\"name\": \"a\"}}\n";
    let late = usual.repeat(200) + r#"{"who": {"phone": 1}, "late": 1}"#;
    assert_eq!(left_out(described(settings, [usual, &late])), ["late", "who.phone"]);
}

#[test]
fn only_chunks_in_zstd_with_the_targets_type_and_levels_count_as_carriable() {
    use ::parquet::basic::Compression;
    use ::parquet::file::properties::WriterProperties;
    use arrow::array::UInt32Array;

    let warehouse = Warehouse::new(None);
    let numbers: ArrayRef = Arc::new(Int32Array::from_iter_values(0..1_000));
    let unsigned: ArrayRef = Arc::new(UInt32Array::from_iter_values(0..1_000));
    let columns = [("same", numbers.clone(), true), ("required", numbers, false), ("unsigned", unsigned, true)];
    let batch = RecordBatch::try_from_iter_with_nullable(columns).unwrap();
    let write = |path: &str, compression| {
        let properties = WriterProperties::builder().set_compression(compression).build();
        let file = File::create(warehouse.path(path)).unwrap();
        let mut writer = ArrowWriter::try_new(file, batch.schema(), Some(properties)).unwrap();
        writer.write(&batch).unwrap();
        writer.close().unwrap().row_group(0).clone()
    };
    let in_snappy = write("t/a.parquet", Compression::SNAPPY);
    assert!(warehouse.inspect("t").carriable.is_empty());

    let in_zstd = write("t/b.parquet", Compression::ZSTD(Default::default()));
    write("t/c.parquet", Compression::ZSTD(Default::default()));
    let found = warehouse.inspect("t").carriable;
    assert_eq!(found.all_bytes.cast_signed(), in_snappy.compressed_size() + 2 * in_zstd.compressed_size());
    let columns: Vec<_> = found.columns.iter().map(|one| (one.name.as_str(), one.bytes.cast_signed())).collect();
    assert_eq!(columns, [("same", 2 * in_zstd.column(0).compressed_size())]);
}
