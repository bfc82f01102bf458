//! What a metastore's objects mean, without a metastore; `tests/suite/metastore` asks a real one.

use std::fs;
use std::path::Path;

use skein_engine_storage::places::Places;
use skein_model::types::DataType;

use super::*;
use crate::listing::{self, Listing, Partitions};
use crate::location::Roots;

const LAZY: &str = "org.apache.hadoop.hive.serde2.lazy.LazySimpleSerDe";
const TEXT: &str = "org.apache.hadoop.mapred.TextInputFormat";
const PARQUET: &str = "org.apache.hadoop.hive.ql.io.parquet.serde.ParquetHiveSerDe";
const PARQUET_INPUT: &str = "org.apache.hadoop.hive.ql.io.parquet.MapredParquetInputFormat";

fn storage(serde: &str, input_format: &str, columns: &[(&str, &str)]) -> Storage {
    let column =
        |(name, kind): &(&str, &str)| Column { name: (*name).to_owned(), type_text: (*kind).to_owned(), comment: None };
    Storage {
        columns: columns.iter().map(column).collect(),
        location: Some("file:/wh/t".to_owned()),
        input_format: Some(input_format.to_owned()),
        serde: Some(serde.to_owned()),
        ..Storage::default()
    }
}

fn differs(table: &Storage, partition: Storage) -> Differs {
    let mut own = Own::of(table, &Properties::new(), HiveVersion::Any);
    own.place(Partition { storage: partition, ..Partition::default() }).differs
}

fn meaning(differs: &Differs) -> &str {
    match differs {
        Differs::Meaning(why) => why,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_partition_may_lack_columns_that_were_added_later() {
    let both = [("a", "int"), ("b", "string")];
    for (serde, input) in [(LAZY, TEXT), (PARQUET, PARQUET_INPUT)] {
        let table = storage(serde, input, &both);
        assert_eq!(differs(&table, table.clone()), Differs::No);
        assert_eq!(differs(&table, storage(serde, input, &both[..1])), Differs::FewerColumns);
        assert_eq!(differs(&storage(serde, input, &both[..1]), table), Differs::No);
    }
}

#[test]
fn a_partition_of_another_meaning_is_told_with_the_reason() {
    let text = storage(LAZY, TEXT, &[("a", "int"), ("b", "decimal(9, 2)")]);
    let parquet = storage(PARQUET, PARQUET_INPUT, &[("a", "int"), ("b", "string")]);
    // Text has positions alone, Parquet has types of its own.
    assert_eq!(differs(&text, storage(LAZY, TEXT, &[("x", "int"), ("b", "decimal(9,2)")])), Differs::No);
    assert_eq!(differs(&text, storage(LAZY, TEXT, &[("a", "string")])), Differs::FewerColumns);
    assert_eq!(differs(&parquet, storage(PARQUET, PARQUET_INPUT, &[("A", "bigint"), ("b", "string")])), Differs::No);
    let rows = storage(PARQUET, "org.apache.hadoop.hive.ql.io.RCFileInputFormat", &[("a", "int")]);
    assert!(meaning(&differs(&parquet, rows)).contains("RCFile"));
    // Binary rows have neither names nor types.
    let rc = |column| storage("LazyBinaryColumnarSerDe", "RCFileInputFormat", &[column, ("b", "string")]);
    assert_eq!(differs(&parquet, rc(("x", "int"))), Differs::No);
    assert_eq!(differs(&parquet, rc(("a", "smallint"))), Differs::No);
    let mut unknown = text.clone();
    unknown.serde_properties.insert("serialization.trim".to_owned(), "true".to_owned());
    assert!(meaning(&differs(&text, unknown)).contains("serialization.trim=\"true\""));
}

#[test]
fn a_partition_keeps_what_it_is_read_by_and_takes_the_rest_from_its_table() {
    let with = |storage: &Storage, name: &str, value: &str| {
        let mut storage = storage.clone();
        storage.serde_properties.insert(name.to_owned(), value.to_owned());
        storage
    };
    let plain = storage(LAZY, TEXT, &[("a", "int")]);
    let table = with(&with(&plain, "field.delim", ","), "skip.header.line.count", "1");
    let mut own = Own::of(&table, &Properties::new(), HiveVersion::Any);
    let mut placed = |partition: Storage| {
        let partition = own.place(Partition { storage: partition, ..Partition::default() });
        assert_eq!(partition.differs, Differs::No);
        partition.own
    };
    assert_eq!(placed(plain.clone()), None, "what it does not say is its table's");
    assert_eq!(placed(with(&with(&plain, "skip.header.line.count", "5"), "comment", "x")), None, "Hive asks the table");
    let pipe = placed(with(&plain, "field.delim", "|")).unwrap();
    let properties: Vec<(&str, &str)> =
        pipe.properties.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
    assert_eq!(properties, [("field.delim", "|"), ("skip.header.line.count", "1")]);
    assert!(Arc::ptr_eq(&pipe, &placed(with(&plain, "field.delim", "|")).unwrap()), "it is held once");
    let parquet = || Partition { storage: storage(PARQUET, PARQUET_INPUT, &[("a", "int")]), ..Partition::default() };
    let converted = Own::of(&plain, &Properties::new(), HiveVersion::Any).place(parquet());
    assert_eq!(converted.own.unwrap().serde.as_deref(), Some(PARQUET));
    // Its table's header would be looked for in it.
    assert!(meaning(&own.place(parquet()).differs).contains("skip.header.line.count"));
}

#[test]
fn the_hash_is_of_what_matters_for_rows_and_of_nothing_else() {
    let table = || Table {
        storage: storage(PARQUET, PARQUET_INPUT, &[("a", "int")]),
        partition_columns: vec![Column { name: "dt".to_owned(), type_text: "string".to_owned(), comment: None }],
        kind: "MANAGED_TABLE".to_owned(),
        ..Table::default()
    };
    let partition = |value: &str, location: &str| PlacedPartition {
        values: vec![Some(value.to_owned())],
        location: location.to_owned(),
        differs: Differs::No,
        own: None,
        lists: false,
        rows: None,
        serde_hash: 0,
    };
    let one = [partition("1", "/a")];
    let planned = hash(&table(), &one);
    assert_ne!(planned, hash(&table(), &[]));
    assert_ne!(planned, hash(&table(), &[partition("1", "/b")]));
    assert_ne!(planned, hash(&table(), &[partition("1", "/a"), partition("2", "/b")]));
    let mut other = table();
    other.properties.insert("numRows".to_owned(), "5".to_owned());
    other.properties.insert("spark.sql.statistics.totalSize".to_owned(), "5".to_owned());
    other.owner = Some("ann".to_owned());
    assert_eq!(planned, hash(&other, &one));
    other.properties.insert("skip.header.line.count".to_owned(), "1".to_owned());
    assert_ne!(planned, hash(&other, &one));
    let mut wider = table();
    wider.storage.columns[0].type_text = "bigint".to_owned();
    assert_ne!(planned, hash(&wider, &one));
}

/// Lists a table at `root` whose partitions have these values and locations, the latter below `root`.
fn listed(root: &Path, partitions: &[(Option<&str>, &str)]) -> (Listing, Vec<Code>, Vec<String>) {
    let dataset: TableName = "m.t".parse().unwrap();
    let mut findings = Findings::new(&dataset);
    let placed = partitions.iter().map(|(value, location)| PlacedPartition {
        values: vec![value.map(str::to_owned)],
        location: format!("file:{}", root.join(location).display()),
        differs: Differs::No,
        own: None,
        lists: false,
        rows: None,
        serde_hash: 0,
    });
    let columns = vec![("n".to_owned(), DataType::Int)];
    let roots = Roots::under(&[root.display().to_string()], &Places::local());
    let located = roots.resolve(&root.join("t")).unwrap();
    let partitions = Partitions::Placed { columns, placed: placed.collect(), outside_window: &[] };
    let listing = listing::list(
        &located,
        &roots,
        (&partitions, listing::Coverage::ALL),
        &Default::default(),
        None,
        &mut findings,
    );
    let (problems, notes) = findings.finish();
    (listing, problems.into_iter().map(|problem| problem.code).collect(), notes.sentences())
}

fn write(root: &Path, files: &[&str]) {
    for file in files {
        let path = root.join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, "x").unwrap();
    }
}

#[test]
fn the_metastore_decides_which_folders_are_partitions_and_of_which_values() {
    let folder = tempfile::tempdir().unwrap();
    let root = folder.path().canonicalize().unwrap();
    write(&root, &["t/n=1/a", "t/n=2/a", "t/odd name/a", "t/loose", "t/_tmp/a", "elsewhere/x=9/a", "t/n=1/.a.crc"]);
    let partitions = [(Some("1"), "t/n=1"), (Some("5"), "t/odd name"), (None, "elsewhere/x=9"), (Some("7"), "t/n=7")];
    let (listing, problems, notes) = listed(&root, &partitions);
    assert_eq!(problems, []);
    let found: Vec<(String, Option<String>)> =
        listing.files.iter().map(|file| (file.relative.clone(), file.partition[0].clone())).collect();
    let outside = root.join("elsewhere/x=9/a").display().to_string();
    let expected =
        [(outside, None), ("n=1/a".to_owned(), Some("1".to_owned())), ("odd name/a".to_owned(), Some("5".to_owned()))];
    assert_eq!(found, expected);
    let told = |what: &str| assert!(notes.iter().any(|note| note.starts_with(what)), "{what} in {notes:#?}");
    told("1 partitions have no folder");
    told("1 partitions lie outside of the table's folder");
    assert!(
        notes[2].contains("no partition of the metastore") && notes[2].ends_with(r#""loose", "n=2/"."#),
        "{notes:#?}"
    );
    assert!(notes[3].ends_with(r#""_tmp/"."#), "{notes:#?}");
    assert_eq!(notes.len(), 4);
}

#[test]
fn partitions_that_cannot_be_told_apart_or_read_are_problems() {
    let folder = tempfile::tempdir().unwrap();
    let root = folder.path().canonicalize().unwrap();
    write(&root, &["t/n=1/a", "t/n=1/below/a"]);
    assert_eq!(listed(&root, &[(Some("1"), "t/n=1")]).1, [Code::PartitionLayout], "a folder within a partition");
    fs::remove_dir_all(root.join("t/n=1/below")).unwrap();
    let shared = listed(&root, &[(Some("1"), "t/n=1"), (Some("2"), "t/n=1/")]).1;
    assert_eq!(shared, [Code::LayoutUnsupported], "one folder for two");
    assert_eq!(listed(&root, &[(Some("one"), "t/n=1")]).1, [Code::PartitionLayout], "no number");
    let outside = tempfile::tempdir().unwrap();
    let location = outside.path().canonicalize().unwrap();
    assert_eq!(listed(&root, &[(Some("1"), location.to_str().unwrap())]).1, [Code::LocationForbidden]);
    assert_eq!(listed(&root, &[(Some("1"), "t/n=1/a")]).1, [Code::PartitionLayout], "a file");
}

#[test]
fn a_table_of_which_nothing_is_there_is_not_taken_as_empty() {
    let folder = tempfile::tempdir().unwrap();
    let root = folder.path().canonicalize().unwrap();
    assert_eq!(listed(&root, &[(Some("1"), "t/n=1")]).1, [Code::SourceUnreadable]);
    assert_eq!(listed(&root, &[]).1, []);
}

#[test]
fn statistics_that_differ_from_the_files_are_told_and_others_are_not() {
    let dataset: TableName = "m.t".parse().unwrap();
    let told = |table: &TableDescription, files: &[Option<u64>]| {
        let mut findings = Findings::new(&dataset);
        compare_statistics(table, files.iter().copied(), &mut findings);
        findings.finish().1.sentences()
    };
    let counted = |name: &str, rows: &str| [(name.to_owned(), rows.to_owned())].into();
    let whole = |name, rows| TableDescription { properties: counted(name, rows), ..Default::default() };
    let seven = whole("numRows", "7");
    assert!(told(&seven, &[Some(3), Some(2)])[0].contains("say 7 rows (numRows), the files' footers 5."));
    assert_eq!(told(&seven, &[Some(3), Some(4)]), [""; 0]);
    assert_eq!(told(&seven, &[Some(3), None]), [""; 0], "text has no footers");
    assert_eq!(told(&whole("numRows", "-1"), &[Some(3)]), [""; 0], "nobody counted");
    assert_eq!(told(&whole("spark.sql.statistics.numRows", "2"), &[Some(3)]).len(), 1);
    let mut untrue = whole("numRows", "0");
    assert_eq!(told(&untrue, &[Some(3)]).len(), 1);
    untrue.properties.insert("totalSize".to_owned(), "831".to_owned());
    assert_eq!(told(&untrue, &[Some(3)]), [""; 0], "Spark did not count");
    let table = storage(PARQUET, PARQUET_INPUT, &[("a", "int")]);
    let mut own = Own::of(&table, &Properties::new(), HiveVersion::Any);
    let mut partition =
        |rows: &str| own.place(Partition { properties: counted("numRows", rows), ..Partition::default() });
    let mut placed = |rows: &[&str]| TableDescription {
        placed: Some(rows.iter().map(|rows| partition(rows)).collect()),
        ..Default::default()
    };
    assert_eq!(told(&placed(&["3", "4"]), &[Some(6)]).len(), 1);
    assert_eq!(told(&placed(&["3", "4"]), &[Some(7)]), [""; 0]);
    assert_eq!(told(&placed(&["3", "-1"]), &[Some(7)]), [""; 0]);
}
