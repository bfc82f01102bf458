//! Delta tables with small logs. Tables that Spark wrote are in the suite `metastore`.

use std::fs;
use std::path::PathBuf;
use std::sync::Arc;

use arrow::array::{ArrayRef, Int32Array, RecordBatch};
use arrow::util::display::array_value_to_string;
use parquet::arrow::ArrowWriter;
use serde_json::{Value, json};
use skein_engine_formats::schema::calendar::instant_of;
use skein_model::connection::HiveFiles;
use skein_model::ids::TableName;
use skein_model::inspection::{Inspection, TargetState};
use skein_model::plan::BatchInput;
use skein_model::problem::Code;
use skein_model::round::{ListRequest, PartitionScope};
use skein_model::source::ReadOptions;

use super::footprint::{LoggedFiles, used_files};
use super::segment::Segment;
use crate::read::tests::{disk, plan_of};
use crate::{HiveSource, read_input};

struct TestTable {
    _warehouse: tempfile::TempDir,
    folder: PathBuf,
    source: HiveSource,
}

impl TestTable {
    /// An empty table with the columns `at`, which partitions it, and `n`.
    fn new(type_of_n: &str) -> Self {
        let warehouse = tempfile::tempdir().unwrap();
        let root = warehouse.path().canonicalize().unwrap();
        let folder = root.join("d.db/t");
        fs::create_dir_all(folder.join("_delta_log")).unwrap();
        let source = HiveSource::new("legacy".into(), HiveFiles::at(root.display().to_string()), disk());
        let table = Self { _warehouse: warehouse, folder, source };
        let schema = json!({ "fields": [{ "name": "at", "type": "timestamp" }, { "name": "n", "type": type_of_n }] });
        let metadata = json!({ "id": "one", "schemaString": schema.to_string(), "partitionColumns": ["at"] });
        table.commit(0, &[json!({ "protocol": { "minReaderVersion": 1 } }), json!({ "metaData": metadata })]);
        table
    }

    fn log(&self, version: u64, ending: &str, text: &str) {
        fs::write(self.folder.join(format!("_delta_log/{version:020}.{ending}")), text).unwrap();
    }

    fn commit(&self, version: u64, actions: &[Value]) {
        self.log(version, "json", &actions.iter().map(Value::to_string).collect::<Vec<_>>().join("\n"));
    }

    /// Writes a file with the numbers 1 and 2, and returns the action that adds it.
    fn add(&self, name: &str, at: &str) -> Value {
        let batch = RecordBatch::try_from_iter([("N", Arc::new(Int32Array::from(vec![1, 2])) as ArrayRef)]).unwrap();
        let mut writer = ArrowWriter::try_new(Vec::new(), batch.schema(), None).unwrap();
        writer.write(&batch).unwrap();
        let bytes = writer.into_inner().unwrap();
        fs::write(self.folder.join(name), &bytes).unwrap();
        json!({ "add": { "path": name.replace(' ', "%20"), "size": bytes.len(), "partitionValues": { "at": at } } })
    }

    fn inspect(&self) -> Inspection {
        let target = TargetState { location: String::new(), occupied_by: None };
        self.source.inspect(&TableName::new("d", "t"), target).unwrap()
    }

    fn rows(&self) -> Vec<String> {
        let seen = self.inspect();
        assert_eq!(seen.problems, []);
        let plan = plan_of(seen.as_source().unwrap());
        let read = |file| read_input(&disk(), &plan, &BatchInput { file, row_groups: None }, 1).unwrap();
        let shown = |batch: RecordBatch| [0, 1].map(|at| array_value_to_string(batch.column(at), 0).unwrap()).join("|");
        let batches = (0..).take(seen.files.len()).flat_map(read).map(Result::unwrap);
        batches.filter(|batch| batch.num_rows() > 0).map(shown).collect()
    }

    #[track_caller]
    fn assert_refused(&self, code: Code, words: &str) {
        let problem = self.inspect().problems.remove(0);
        assert!(problem.code == code && format!("{} {}", problem.what, problem.why).contains(words), "{problem:?}");
    }
}

#[test]
fn the_newest_complete_checkpoint_replaces_the_commits_before_it() {
    let name = |(version, ending): (u64, &str)| format!("{version:020}.{ending}");
    let names =
        [(2, "checkpoint.1.2.parquet"), (2, "checkpoint.2.2.parquet"), (3, "json"), (3, "checkpoint.2.2.parquet")]
            .map(name);
    let segment = Segment::of(&names).unwrap();
    assert_eq!(segment.checkpoint, names[..2]);
    assert_eq!(segment.commits, names[2..3]);
    assert!(Segment::of(&names[1..]).unwrap_err().contains("version 0 is missing"));
    assert!(Segment::of(&[(0, "json"), (2, "json")].map(name)).unwrap_err().contains("version 1 is missing"));
    assert!(Segment::of(&[(0, "json"), (1, "crc")].map(name)).unwrap_err().contains("version 1 is missing"));
}

#[test]
fn partition_values_come_from_the_log_and_old_files_are_widened() {
    let table = TestTable::new("decimal(12,2)");
    table.commit(1, &[table.add("a", "2024-01-01T01:00:00+01:00"), table.add("b", "")]);
    assert_eq!(table.rows(), ["2024-01-01T00:00:00Z|1.00", "2024-01-01T00:00:00Z|2.00", "|1.00", "|2.00"]);
}

#[test]
fn a_wall_clock_that_occurs_twice_or_never_has_the_earlier_offset() {
    let micros = |text: &str| text.parse::<chrono::NaiveDateTime>().unwrap().and_utc().timestamp_micros();
    for (clock, utc) in [
        ("2024-10-27T02:30:00", "2024-10-27T00:30:00"),
        ("2024-03-31T02:30:00", "2024-03-31T01:30:00"),
        ("2024-03-31T12:00:00", "2024-03-31T10:00:00"),
    ] {
        assert_eq!(instant_of(micros(clock), &"Europe/Berlin".parse().unwrap()), micros(utc), "{clock}");
    }
}

#[test]
fn a_remove_finds_its_file_under_any_spelling() {
    let table = TestTable::new("long");
    table.commit(1, &[table.add("a b", "")]);
    for start in ["", "file:", "file://"] {
        table.commit(2, &[json!({ "remove": { "path": format!("{start}{}/a%20b", table.folder.display()) } })]);
        assert!(table.rows().is_empty(), "{start}");
    }
}

#[test]
fn a_file_that_gets_a_vector_stays_whatever_the_order_of_the_actions() {
    let table = TestTable::new("integer");
    let mut add = table.add("a", "");
    table.commit(1, std::slice::from_ref(&add));
    add["add"]["deletionVector"] = json!({ "storageType": "i", "pathOrInlineDv": "^Bg9^0rr910000000000iXQKl0rr91000005c8Xg00000", "sizeInBytes": 34, "cardinality": 1 });
    table.commit(2, &[add.clone(), json!({ "remove": { "path": "a" } })]);
    assert_eq!(table.rows(), ["|2"]);
    table.commit(2, &[add]);
    table.assert_refused(Code::FileDamaged, "twice");
}

#[test]
fn a_damaged_log_and_unknown_features_are_refused_by_their_cause() {
    TestTable::new("variant").assert_refused(Code::TypeUnsupported, "variant");
    let table = TestTable::new("long");
    let elsewhere = tempfile::NamedTempFile::new().unwrap();
    for (action, code, words) in [
        (table.add("a", "noon"), Code::FileDamaged, "has the form \"aaaa\""),
        (json!({ "add": { "path": "a" } }), Code::FileDamaged, "size"),
        (json!({ "add": { "path": "a", "size": 1 } }), Code::FileDamaged, "the log says 1"),
        (json!({ "add": { "path": elsewhere.path(), "size": 0 } }), Code::LocationForbidden, "allowed roots"),
        (json!({ "protocol": { "minReaderVersion": 4 } }), Code::FormatUnsupported, "version 4"),
        (
            json!({ "protocol": { "minReaderVersion": 3, "readerFeatures": ["novel"] } }),
            Code::FormatUnsupported,
            "novel",
        ),
    ] {
        table.commit(1, &[action]);
        table.assert_refused(code, words);
    }
    for text in ["", "{\"add\":{\"pa"] {
        table.log(1, "json", text);
        table.assert_refused(Code::FileDamaged, "01.json");
    }
    table.commit(1, &[table.add("a", "")]);
    table.log(1, "crc", "{\"numFiles\":2}");
    table.assert_refused(Code::FileDamaged, "numFiles is 2");
    table.log(1, "checkpoint.parquet", "not a checkpoint");
    table.assert_refused(Code::FileDamaged, "checkpoint.parquet");
    fs::write(table.folder.join("_delta_log/_last_checkpoint"), "{\"version\":2}").unwrap();
    table.assert_refused(Code::FileDamaged, "names version 2");
}

#[test]
fn a_poll_skips_a_known_version_and_fails_if_a_file_is_missing() {
    let table = TestTable::new("long");
    let mut request = ListRequest::all("legacy".into(), TableName::new("d", "t"), Default::default());
    request.known_version = table.source.list_partitions(&request).unwrap().version;
    assert_eq!(table.source.list_partitions(&request).unwrap().skipped.len(), 1);
    table.commit(1, &[table.add("a", "")]);
    assert_eq!(table.source.list_partitions(&request).unwrap().files.len(), 1);
    fs::remove_file(table.folder.join("a")).unwrap();
    assert_eq!(table.source.list_partitions(&request).unwrap_err().code(), Code::SourceUnreadable);
}

#[test]
fn only_the_log_and_removed_files_may_go_without_being_migrated() {
    let table = TestTable::new("long");
    table.commit(1, &[table.add("old", ""), table.add("restored", "")]);
    table.commit(2, &["old", "restored"].map(|path| json!({ "remove": { "path": path } })));
    table.commit(3, &[table.add("restored", "")]);
    let roots = table.source.roots();
    let logged = LoggedFiles::read(&roots, &table.folder).unwrap().unwrap();
    assert!(logged.is_auxiliary("old") && logged.is_auxiliary("_delta_log/00000000000000000001.json"));
    for path in ["restored", "stray.parquet", "_delta_log/stray.parquet"] {
        assert!(!logged.is_auxiliary(path), "{path}");
    }
    assert_eq!(used_files(&roots, &table.folder).unwrap(), [table.folder.join("restored")]);
}

#[test]
fn a_file_with_other_rows_than_the_log_states_is_refused() {
    let table = TestTable::new("integer");
    let with_count = |rows: u64| {
        let mut action = table.add("a", "");
        action["add"]["stats"] = json!({ "numRecords": rows }).to_string().into();
        action
    };
    table.commit(1, &[with_count(2)]);
    assert_eq!(table.rows().len(), 2);
    table.commit(1, &[with_count(3)]);
    table.assert_refused(
        Code::FileDamaged,
        "\"a\" is not the file that the Delta log lists it has 2 rows, the log says 3",
    );
}

#[test]
fn a_file_that_no_version_names_is_listed_as_omitted() {
    let table = TestTable::new("integer");
    table.commit(1, &[table.add("old", "")]);
    table.commit(2, &[json!({ "remove": { "path": "old" } }), table.add("new", "")]);
    assert!(table.inspect().omissions.is_empty());
    table.add("stray", "");
    assert_eq!(table.inspect().omissions.entries()[0].examples, ["stray"]);
}

#[test]
fn a_column_that_only_the_files_have_is_listed_as_omitted() {
    let table = TestTable::new("integer");
    let schema = json!({ "fields": [{ "name": "at", "type": "timestamp" }, { "name": "m", "type": "integer" }] });
    let metadata = json!({ "id": "one", "schemaString": schema.to_string(), "partitionColumns": ["at"] });
    table.commit(1, &[table.add("a", ""), table.add("b", ""), json!({ "metaData": metadata })]);
    let omissions = table.inspect().omissions;
    let found: Vec<_> = omissions.entries().iter().map(|one| (one.column.as_deref(), one.count)).collect();
    assert_eq!(found, [(Some("N"), 2)]);
}

#[test]
fn a_path_that_no_file_can_have_is_refused_in_a_few_words() {
    let table = TestTable::new("long");
    table.commit(1, &[json!({ "add": { "path": "x".repeat(100_000), "size": 1, "partitionValues": {} } })]);
    table.assert_refused(Code::FileDamaged, "has 100000 bytes");
    assert!(table.inspect().problems[0].why.len() < 200);
}

#[test]
fn an_unsupported_type_is_dropped_at_the_deepest_place_that_a_rule_can_name() {
    let record = |fields: &[(&str, Value)]| {
        let fields: Vec<Value> = fields.iter().map(|(name, kind)| json!({ "name": name, "type": kind })).collect();
        json!({ "type": "struct", "fields": fields })
    };
    let mixed = record(&[("v", json!("variant")), ("k", json!("void"))]);
    for (of_x, path, left) in [
        (json!("interval day to second"), "x", "int"),
        (record(&[("v", json!("variant"))]), "x", "int"),
        (json!({ "type": "array", "elementType": mixed }), "x", "int"),
        (record(&[("a:b", json!("variant")), ("k", json!("string"))]), "x.a:b", "struct<k:string>"),
        (mixed.clone(), "x.v", "struct<k:string>"),
    ] {
        let table = TestTable::new("integer");
        let schema = record(&[("x", of_x), ("n", json!("integer"))]).to_string();
        let metadata = json!({ "id": "one", "schemaString": schema, "partitionColumns": [] });
        let features = ["variantType", "variantType-preview", "variantShredding", "variantShredding-preview"];
        let protocol = json!({ "minReaderVersion": 3, "readerFeatures": features });
        table.commit(1, &[json!({ "protocol": protocol }), json!({ "metaData": metadata }), table.add("a", "")]);
        let refused = table.inspect();
        assert!(refused.problems[0].next.contains(&format!("{path:?}")), "{:?}", refused.problems);
        let reading = ReadOptions { dropped: vec![path.to_owned()], ..ReadOptions::default() };
        let found =
            table.source.inspect_part(&refused.dataset, refused.target, (&PartitionScope::All, &reading)).unwrap();
        assert!(crate::tests::column_types::rows(&found)[1].ends_with('2'));
        assert_eq!(found.columns[0].data_type.to_string(), left);
    }
}
