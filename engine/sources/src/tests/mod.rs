//! Tests of whole tables: a small warehouse is written, selected, inspected and listed.

mod aged;
pub(crate) mod column_types;
mod dialects;
mod drift;
mod exports;
mod large;
mod layout;
mod legacy;
mod metastore;
mod omissions;
mod skipped;
mod strict;
mod undescribed;

use std::fs::{self, File};
use std::path::PathBuf;
use std::sync::Arc;

use ::parquet::arrow::ArrowWriter;
use arrow::array::{ArrayRef, Int32Array, RecordBatch, StringArray};
use skein_model::connection::{HiveFiles, HiveVersion};
use skein_model::ids::{ConnectionName, TableName};
use skein_model::inspection::{Inspection, TargetState};
use skein_model::plan::PlanSource;
use skein_model::problem::Code;
use skein_model::source::{DescribedBy, SourceFiles, SourceFormat};
use tempfile::TempDir;

use crate::read::tests::disk;
use crate::{HiveSource, read, read_input};

pub(super) struct Warehouse {
    folder: TempDir,
    described: bool,
}

impl Warehouse {
    pub(super) fn new(description: Option<&str>) -> Self {
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir(folder.path().join("w")).unwrap();
        if let Some(tables) = description {
            fs::write(
                folder.path().join("metastore.json"),
                format!(r#"{{"database": "music", "tables": {{{tables}}}}}"#),
            )
            .unwrap();
        }
        Self { folder, described: description.is_some() }
    }

    pub(super) fn path(&self, relative: &str) -> PathBuf {
        let path = self.folder.path().join("w/music.db").join(relative);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        path
    }

    pub(super) fn parquet(&self, relative: &str, rows: i32) {
        let strings = StringArray::from_iter_values((0..rows).map(|row| format!("name {row}")));
        let columns: Vec<(&str, ArrayRef)> =
            vec![("i", Arc::new(Int32Array::from_iter_values(0..rows))), ("s", Arc::new(strings))];
        let batch = RecordBatch::try_from_iter(columns).unwrap();
        let mut writer =
            ArrowWriter::try_new(File::create(self.path(relative)).unwrap(), batch.schema(), None).unwrap();
        writer.write(&batch).unwrap();
        writer.close().unwrap();
    }

    pub(super) fn text(&self, relative: &str, text: &str) {
        fs::write(self.path(relative), text).unwrap();
    }

    pub(super) fn orc(&self, relative: &str, names: [&str; 2]) {
        let column = || -> ArrayRef { Arc::new(Int32Array::from_iter_values(0..3)) };
        let batch = RecordBatch::try_from_iter(names.map(|name| (name, column()))).unwrap();
        let file = File::create(self.path(relative)).unwrap();
        let mut writer = orc_rust::ArrowWriterBuilder::new(file, batch.schema()).try_build().unwrap();
        writer.write(&batch).unwrap();
        writer.close().unwrap();
    }

    pub(super) fn source(&self) -> HiveSource {
        self.source_of(HiveVersion::Any)
    }

    fn source_of(&self, hive_version: HiveVersion) -> HiveSource {
        let path = |name: &str| self.folder.path().join(name).display().to_string();
        let description = self.described.then(|| path("metastore.json"));
        HiveSource::new(
            ConnectionName::from("legacy"),
            HiveFiles { warehouse: path("w"), description, hive_version, ..HiveFiles::at("") },
            disk(),
        )
    }

    pub(super) fn inspect(&self, table: &str) -> Inspection {
        self.inspect_by(table, HiveVersion::Any)
    }

    fn inspect_with(&self, table: &str, reading: &skein_model::source::ReadOptions) -> Inspection {
        let target = TargetState { location: String::new(), occupied_by: None };
        let scope = skein_model::round::PartitionScope::All;
        settled("", self.source().inspect_part(&TableName::new("music", table), target, (&scope, reading)).unwrap())
    }

    /// The table as a policy with these lines in its `spec` has it read.
    fn inspect_under(&self, table: &str, spec: &str) -> Inspection {
        settled(spec, self.source().inspect(&TableName::new("music", table), TargetState::default()).unwrap())
    }

    fn inspect_by(&self, table: &str, version: HiveVersion) -> Inspection {
        let target = TargetState { location: "/lake".to_owned(), occupied_by: None };
        settled("", self.source_of(version).inspect(&TableName::new("music", table), target).unwrap())
    }
}

pub(super) fn settled(spec: &str, inspection: Inspection) -> Inspection {
    skein_planner::uses::settle_table(&skein_planner::samples::policy(spec), inspection, &Default::default())
}

fn codes(inspection: &Inspection) -> Vec<Code> {
    inspection.problems.iter().map(|problem| problem.code).collect()
}

fn columns(inspection: &Inspection) -> Vec<String> {
    inspection
        .columns
        .iter()
        .map(|column| {
            format!("{} {}{}", column.name, column.data_type, if column.partition { " partition" } else { "" })
        })
        .collect()
}

const PARQUET: &str = r#""serde": "org.apache.hadoop.hive.ql.io.parquet.serde.ParquetHiveSerDe""#;
const TEXT: &str = r#""serde": "org.apache.hadoop.hive.serde2.lazy.LazySimpleSerDe", "storage": "[field.delim=,]""#;

#[test]
fn a_described_parquet_table_is_inspected() {
    let warehouse = Warehouse::new(Some(&format!(
        r#""plays": {{{PARQUET}, "type": "MANAGED", "columns": {{"i": "int", "s": "string"}}, "partition_columns": {{"dt": "date"}}, "partitions": ["dt=2024-01-01", "dt=2024-01-02"], "location": "w/music.db/plays", "buckets": "4"}}"#
    )));
    warehouse.parquet("plays/dt=2024-01-02/part-0", 3);
    warehouse.parquet("plays/dt=2024-01-01/part-0", 5);
    warehouse.parquet("plays/dt=2024-01-03/part-0", 7);
    warehouse.text("plays/dt=2024-01-01/_SUCCESS", "");
    warehouse.text("plays/dt=2024-01-01/.part-0.crc", "crc");
    let inspection = warehouse.inspect("plays");
    assert_eq!(codes(&inspection), []);
    assert_eq!(columns(&inspection), ["i int", "s string", "dt date partition"]);
    assert_eq!(inspection.format, Some(SourceFormat::Parquet(Default::default())));
    assert_eq!(inspection.described_by, DescribedBy::Description);
    let files = inspection.files.to_vec();
    let files: Vec<(&str, Option<u64>)> = files.iter().map(|file| (file.path.as_str(), file.rows)).collect();
    assert_eq!(files, [("dt=2024-01-01/part-0", Some(5)), ("dt=2024-01-02/part-0", Some(3))]);
    assert_eq!(inspection.files.at(0).partition, [Some("2024-01-01".to_owned())]);
    assert!(inspection.notes.sentences().iter().any(|note| note.contains("dt=2024-01-03")), "{:?}", inspection.notes);
    assert!(inspection.notes.sentences().iter().any(|note| note.contains("bucket")));
}

#[test]
fn without_a_description_footers_and_folders_tell() {
    let warehouse = Warehouse::new(None);
    warehouse.parquet("Plays/DT=01/f", 2);
    warehouse.parquet("Plays/dt=__HIVE_DEFAULT_PARTITION__/f", 1);
    warehouse.text("notes/f", "just text");
    warehouse.text("old/f", "SEQ and so on");
    fs::create_dir_all(warehouse.path("empty/x").parent().unwrap()).unwrap();
    let names: Vec<String> = warehouse.source().select().unwrap().iter().map(ToString::to_string).collect();
    assert_eq!(names, ["music.empty", "music.notes", "music.old", "music.plays"]);
    let inspection = warehouse.inspect("plays");
    assert_eq!(codes(&inspection), []);
    assert_eq!(columns(&inspection), ["i int", "s string", "dt string partition"]);
    assert_eq!(inspection.described_by, DescribedBy::Footers);
    assert!(!inspection.notes.sentences().iter().any(|note| note.contains("describes")), "the planner says so, once");
    assert_eq!(codes(&warehouse.inspect("notes")), [Code::NoSchema]);
    assert_eq!(codes(&warehouse.inspect("old")), [Code::FormatUnsupported]);
    assert_eq!(codes(&warehouse.inspect("empty")), [Code::NoSchema]);
    assert_eq!(codes(&warehouse.inspect("none")), [Code::SourceUnreadable]);
}

#[test]
fn what_cannot_be_migrated_is_refused_by_name() {
    let rc = r#""input_format": "org.apache.hadoop.hive.ql.io.RCFileInputFormat", "columns": {"i": "int"}"#;
    let warehouse = Warehouse::new(Some(&format!(
        r#""v": {{"type": "VIEW", "columns": {{"i": "int"}}, "sql": "SELECT 1"}}, "o": {{{rc}}},
           "acid": {{{PARQUET}, "columns": {{"i": "int"}}, "properties": {{"transactional": "true"}}}},
           "away": {{{PARQUET}, "columns": {{"i": "int"}}, "location": "/etc"}},
           "interval": {{{PARQUET}, "columns": {{"u": "interval_day_time"}}, "location": "w/music.db"}},
           "twice": {{{PARQUET}, "columns": {{"A": "int", "a": "int"}}, "location": "w/music.db/twice"}},
           "gone": {{{PARQUET}, "columns": {{"i": "int"}}, "partition_columns": {{"dt": "string"}}, "partitions": ["dt=1"], "location": "w/music.db/gone"}}"#
    )));
    fs::create_dir_all(warehouse.path("twice/x").parent().unwrap()).unwrap();
    let expected = [
        ("v", Code::NotATable),
        ("o", Code::FormatUnsupported),
        ("acid", Code::LayoutUnsupported),
        ("away", Code::LocationForbidden),
        ("interval", Code::TypeUnsupported),
        ("twice", Code::ColumnAmbiguous),
        ("gone", Code::SourceUnreadable),
    ];
    for (table, code) in expected {
        let inspection = warehouse.inspect(table);
        assert_eq!(codes(&inspection), [code], "{table}");
        assert_eq!(inspection.problems[0].dataset.as_deref(), Some(format!("music.{table}").as_str()));
    }
    assert!(warehouse.inspect("o").problems[0].what.contains("RCFile"));
}

#[test]
fn damaged_and_foreign_files_are_named() {
    let warehouse = Warehouse::new(Some(&format!(r#""t": {{{PARQUET}, "columns": {{"i": "int", "s": "string"}}}}"#)));
    warehouse.parquet("t/a", 3);
    let good = fs::read(warehouse.path("t/a")).unwrap();
    fs::write(warehouse.path("t/b"), &good[..good.len() - 9]).unwrap();
    warehouse.text("t/c", "");
    warehouse.text("t/d", "ORC");
    let inspection = warehouse.inspect("t");
    assert_eq!(codes(&inspection), [Code::FileDamaged, Code::FormatUnsupported]);
    assert!(inspection.problems[0].what.contains("\"b\""), "{}", inspection.problems[0].what);
    assert!(inspection.notes.sentences().iter().any(|note| note.contains("without a byte")));
}

#[test]
fn a_described_table_without_files_or_folder_is_empty() {
    let warehouse =
        Warehouse::new(Some(&format!(r#""t": {{{PARQUET}, "columns": {{"i": "int"}}, "location": "w/music.db/t"}}"#)));
    let _ = warehouse.path("x");
    let inspection = warehouse.inspect("t");
    assert_eq!((codes(&inspection), inspection.files.len()), (vec![], 0));
    assert!(inspection.notes.sentences().iter().any(|note| note.contains("does not exist")));
    fs::create_dir(warehouse.path("t")).unwrap();
    assert!(warehouse.inspect("t").notes.is_empty());
    assert_eq!(columns(&warehouse.inspect("t")), ["i int"]);
}

#[test]
fn text_tables_find_the_order_of_their_columns_or_are_refused() {
    let warehouse = Warehouse::new(Some(&format!(
        r#""csv": {{{TEXT}, "columns": {{"b": "bigint", "i": "int", "s": "string"}}}},
           "listed": {{{TEXT}, "columns": [{{"name": "s", "type": "string"}}, {{"name": "i", "type": "int"}}]}},
           "alone": {{{TEXT}, "columns": {{"x": "int", "y": "int"}}}},
           "packed": {{{TEXT}, "columns": [{{"name": "s", "type": "string"}}]}},
           "plays": {{{PARQUET}, "columns": {{"b": "bigint", "i": "int", "s": "string"}}, "location": "w/music.db/plays"}}"#
    )));
    warehouse.text("csv/f", "1,1000,x\n2,2000,y\n");
    warehouse.text("listed/f", "x,1\n");
    warehouse.text("alone/f", "1,2\n");
    warehouse.text("packed/f", "PK\u{3}\u{4}\u{14}\0");
    assert_eq!(codes(&warehouse.inspect("csv")), [Code::DescriptionInvalid]);
    let message = "message hive_schema { optional int32 i; optional int64 b; optional binary s (UTF8); }";
    let schema = Arc::new(::parquet::schema::parser::parse_message_type(message).unwrap());
    let file = File::create(warehouse.path("plays/f")).unwrap();
    ::parquet::file::writer::SerializedFileWriter::new(file, schema, Arc::default()).unwrap().close().unwrap();
    let inspection = warehouse.inspect("csv");
    assert_eq!(codes(&inspection), []);
    assert_eq!(columns(&inspection), ["i int", "b bigint", "s string"]);
    assert!(inspection.notes.sentences()[0].contains("music.plays"), "{:?}", inspection.notes);
    assert_eq!(inspection.files.at(0).rows, None);
    assert_eq!(columns(&warehouse.inspect("listed")), ["s string", "i int"]);
    assert_eq!(codes(&warehouse.inspect("alone")), [Code::DescriptionInvalid]);
    assert_eq!(codes(&warehouse.inspect("packed")), [Code::FormatUnsupported]);
}

#[test]
fn partition_columns_with_sorted_names_take_the_order_of_the_folders() {
    let table = |more: &str| {
        format!(
            r#""t": {{{PARQUET}, "columns": {{"i": "int"}}, "partition_columns": {{"a": "int", "b": "string"}}{more}}}"#
        )
    };
    for more in ["", r#", "partitions": ["b=x/a=1"]"#] {
        let warehouse = Warehouse::new(Some(&table(more)));
        warehouse.parquet("t/b=x/a=1/f", 1);
        let inspection = warehouse.inspect("t");
        assert_eq!(codes(&inspection), [], "{:?}", inspection.problems);
        assert_eq!(columns(&inspection), ["i int", "b string partition", "a int partition"]);
    }
}

#[test]
fn listing_again_gives_the_fingerprint_and_shows_every_change() {
    let warehouse = Warehouse::new(Some(&format!(
        r#""t": {{{PARQUET}, "columns": {{"i": "int", "s": "string"}}, "partition_columns": {{"dt": "string"}}, "partitions": ["dt=1"]}}"#
    )));
    warehouse.parquet("t/dt=1/a", 3);
    warehouse.parquet("t/dt=2/hidden", 3);
    let inspection = warehouse.inspect("t");
    let plan = read::tests::plan_of(PlanSource {
        connection: inspection.connection,
        dataset: inspection.dataset,
        location: inspection.location,
        format: inspection.format.unwrap(),
        described_by: inspection.described_by,
        columns: inspection.columns,
        files: inspection.files,
        other_formats: inspection.other_formats,
        reading: Default::default(),
    });
    let source = warehouse.source();
    let fingerprint = |files: &SourceFiles| -> Vec<_> {
        files
            .iter()
            .map(|file| {
                (file.path.clone(), file.bytes, file.modified_nanos, file.version.clone(), file.partition.clone())
            })
            .collect()
    };
    let planned = fingerprint(&plan.source.files);
    assert_eq!(fingerprint(&source.list_files(&plan).unwrap()), planned);
    fs::rename(warehouse.path("t/dt=1/a"), warehouse.path("t/dt=1/b")).unwrap();
    assert_ne!(fingerprint(&source.list_files(&plan).unwrap()), planned);
    fs::remove_dir_all(warehouse.path("t")).unwrap();
    assert_eq!(source.list_files(&plan).unwrap_err().code(), Code::SourceChanged);
    fs::write(warehouse.folder.path().join("metastore.json"), r#"{"tables": {}}"#).unwrap();
    assert_eq!(source.list_files(&plan).unwrap_err().code(), Code::SourceChanged);
}

#[test]
fn a_changed_description_is_read_again() {
    let warehouse = Warehouse::new(Some(r#""t": {}"#));
    let source = warehouse.source();
    assert_eq!(source.select().unwrap().len(), 1);
    fs::write(warehouse.folder.path().join("metastore.json"), r#"{"tables": {"t": {}, "u": {}}}"#).unwrap();
    assert_eq!(source.select().unwrap().len(), 2);
    fs::write(warehouse.folder.path().join("metastore.json"), "{").unwrap();
    assert_eq!(source.select().unwrap_err().code(), Code::DescriptionInvalid);
}

#[test]
fn many_footers_keep_the_order_of_their_files() {
    let warehouse = Warehouse::new(None);
    for file in 0..70 {
        warehouse.parquet(&format!("t/f{file:02}"), file + 1);
    }
    let rows: Vec<Option<u64>> = warehouse.inspect("t").files.iter().map(|file| file.rows).collect();
    assert_eq!(rows, (1..=70).map(Some).collect::<Vec<_>>());
}

#[test]
fn a_few_rows_tell_which_values_do_not_fit() {
    let warehouse = Warehouse::new(Some(&format!(
        r#""plays": {{{TEXT}, "columns": [{{"name": "id", "type": "int"}}, {{"name": "price", "type": "decimal(4,2)"}}, {{"name": "at", "type": "timestamp"}}, {{"name": "code", "type": "varchar(2)"}}], "partition_columns": {{"dt": "string"}}}}"#
    )));
    let rows = |price: &str| format!("1,{price},12:30,a\n2,1.50,,abc\n\\N,\\N,\\N,\\N\n").repeat(30);
    warehouse.text("plays/dt=1/f", &rows("n/a"));
    warehouse.text("plays/dt=2/f", &rows("2.50"));
    let inspection = warehouse.inspect("plays");
    assert_eq!(codes(&inspection), []);
    let first = &inspection.notes.sentences()[0];
    assert!(
        first.starts_with(
            r#"Column "at": none of 60 sampled values fits the type timestamp, for instance of the form "99:99"."#
        ) && first.contains("validate.tolerances.onlyNulls"),
        "{first}"
    );
    for said in [
        r#"Column "price": 30 of 120 sampled values (25 %) do not fit the type decimal(4,2), for instance of the form "a/a";"#,
        r#"Column "code": 60 of 120 sampled values (50 %) do not fit whole"#,
    ] {
        assert!(
            inspection.notes.sentences().iter().any(|note| note.starts_with(said)),
            "{said}: {:?}",
            inspection.notes
        );
    }
}

#[test]
fn columns_are_taken_in_their_order_where_the_tables_properties_say_so() {
    let table = |name: &str, value: &str| {
        format!(
            r#""{name}": {{{PARQUET}, "columns": [{{"name": "s", "type": "int"}}, {{"name": "title", "type": "string"}}, {{"name": "late", "type": "date"}}],
               "properties": {{"parquet.column.index.access": "{value}"}}}}"#
        )
    };
    let warehouse = Warehouse::new(Some(&format!("{}, {}", table("on", "TRUE"), table("off", "false"))));
    warehouse.parquet("on/f", 2);
    warehouse.parquet("off/f", 2);
    let inspection = warehouse.inspect("on");
    assert_eq!(codes(&inspection), []);
    let plan = read::tests::plan_of(PlanSource {
        connection: inspection.connection,
        dataset: inspection.dataset,
        location: inspection.location,
        format: inspection.format.unwrap(),
        described_by: inspection.described_by,
        columns: inspection.columns,
        files: inspection.files,
        other_formats: Vec::new(),
        reading: Default::default(),
    });
    let whole = skein_model::plan::BatchInput { file: 0, row_groups: None };
    let batch = read_input(&disk(), &plan, &whole, 10).unwrap().next().unwrap().unwrap();
    let texts: &StringArray = arrow::array::AsArray::as_string(batch.column(1));
    assert_eq!((texts.value(1), batch.column(0).null_count(), batch.column(2).null_count()), ("name 1", 0, 2));
    // By its name the column `s` is a text in the files.
    assert_eq!(codes(&warehouse.inspect("off")), [Code::SchemaConflict]);
}

#[test]
fn hive_4_finds_the_columns_of_orc_by_their_order_and_others_by_their_names() {
    const ORC: &str = r#""serde": "org.apache.hadoop.hive.ql.io.orc.OrcSerde", "columns": [{"name": "b", "type": "int"}, {"name": "a", "type": "int"}]"#;
    let warehouse = Warehouse::new(Some(&format!(
        r#""renamed": {{{ORC}}}, "said": {{{ORC}, "properties": {{"orc.force.positional.evolution": "false"}}}}, "same": {{{ORC}}}"#
    )));
    warehouse.orc("renamed/f", ["a", "b"]);
    warehouse.orc("said/f", ["a", "b"]);
    warehouse.orc("same/f", ["b", "a"]);
    let look = |table: &str, version: HiveVersion| {
        let inspection = warehouse.inspect_by(table, version);
        let Some(SourceFormat::Orc(format)) = inspection.format else { panic!("{:?}", inspection.problems) };
        (format.positional_levels, inspection.notes.sentences().iter().any(|note| note.contains("Hive 4 finds")))
    };
    assert_eq!(look("renamed", HiveVersion::V4), (1, true));
    assert_eq!(look("renamed", HiveVersion::V3), (0, false));
    assert_eq!(look("renamed", HiveVersion::Any), (0, true), "the plan says what it assumes");
    assert_eq!(look("said", HiveVersion::V4), (0, false));
    assert_eq!(look("same", HiveVersion::V4), (0, false));
}

#[test]
fn the_types_of_undescribed_csv_fit_all_its_files_and_hives_text_needs_a_description() {
    let warehouse = Warehouse::new(None);
    warehouse.text("sales/dt=1/a.csv", "id,price\n1,2\n");
    warehouse.text("sales/dt=2/a.csv", "price;id;note\n2,5;2;x\n");
    let sales = warehouse.inspect("sales");
    assert_eq!(columns(&sales), ["id bigint", "price double", "note string", "dt string partition"]);
    assert_eq!(sales.other_formats[0].files, [1]);
    warehouse.text("sales/dt=3/a.csv", "id,city\n1,Rome\n");
    assert_eq!(codes(&warehouse.inspect("sales")), [Code::SchemaConflict]);
    for (text, code) in [
        ("1\x01a\n2\x01b\n", Code::NoSchema),
        ("SE,Sweden\nNO,Norway\n", Code::SettingNeeded),
        ("1\ta\n2\tb\n", Code::SettingNeeded),
    ] {
        warehouse.text("hive/000000_0", text);
        let hive = warehouse.inspect("hive");
        assert_eq!((codes(&hive), hive.files.len()), (vec![code], 1), "{text:?}");
    }
}

#[test]
fn ordinary_csv_under_hives_rules_gets_warnings() {
    let description = r#""t": {"columns": {"b": "string", "a": "string"},
        "storage": {"field.delim": ",", "skip.header.line.count": 1}}"#;
    let warehouse = Warehouse::new(Some(description));
    warehouse.text("t/a.csv", "a,b\n\"Berg, Anna\",x\n\n");
    let notes = warehouse.inspect("t").notes.sentences().join("\n");
    for warning in ["another order", "within quotes", "Blank lines"] {
        assert!(notes.contains(warning), "{notes}");
    }
}
