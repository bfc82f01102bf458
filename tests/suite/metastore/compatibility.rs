//! Which types migrate in which formats and into which catalogs: tried, and held against `pages/compatibility.md`.
//!
//! `SKEIN_WRITE_DOCS=1` writes the page anew from what was seen. The small size tries some of its rows, with one catalog.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::Path;

use serde_json::json;
use skein_tests::{Options, Store, World, is_full, policy, sized};

use crate::site::Metastore;

/// Hive's types, with the name of the column's table and an expression for a value.
const TYPES: [(&str, &str); 20] = [
    ("boolean", "true"),
    ("tinyint", "CAST(7 AS TINYINT)"),
    ("smallint", "CAST(7 AS SMALLINT)"),
    ("int", "7"),
    ("bigint", "7000000000L"),
    ("float", "CAST(0.5 AS FLOAT)"),
    ("double", "0.1D"),
    ("decimal(20,4)", "CAST('1234567890123456.7891' AS DECIMAL(20,4))"),
    ("decimal(38,10)", "CAST('-0.0000000001' AS DECIMAL(38,10))"),
    ("date", "DATE'1999-12-31'"),
    ("timestamp", "TIMESTAMP'1999-12-31 23:59:59.123'"),
    ("string", "'größe'"),
    ("char(5)", "'ab'"),
    ("varchar(9)", "'ab'"),
    ("binary", "CAST('ab' AS BINARY)"),
    ("array<int>", "ARRAY(1, NULL)"),
    ("map<string,int>", "MAP('a', 1)"),
    ("struct<a:int,b:string>", "NAMED_STRUCT('a', 1, 'b', 'x')"),
    ("array<struct<a:array<int>>>", "ARRAY(NAMED_STRUCT('a', ARRAY(1)))"),
    ("map<int,map<string,date>>", "MAP(1, MAP('a', DATE'1999-12-31'))"),
];
/// Formats, and how a table of Hive says so.
const FORMATS: [(&str, &str); 7] = [
    ("Parquet", "STORED AS PARQUET"),
    ("ORC", "STORED AS ORC"),
    ("Avro", "STORED AS AVRO"),
    ("text", "STORED AS TEXTFILE"),
    ("OpenCSVSerde", "ROW FORMAT SERDE 'org.apache.hadoop.hive.serde2.OpenCSVSerde' STORED AS TEXTFILE"),
    ("RCFile", "STORED AS RCFILE"),
    ("SequenceFile", "STORED AS SEQUENCEFILE"),
];
/// Tables of other kinds that the metastore of the tests has, and what they are called on the page.
const KINDS: [(&str, &str); 13] = [
    ("plays", "partitions with null, escaped and zero-padded values, and at places of their own"),
    ("notes", "text with columns that were added later"),
    ("widened", "Parquet with a column that has become wider"),
    ("drawers", "bucketed"),
    ("lined", "JSON lines (JsonSerDe)"),
    ("camelcase", "names in upper and lower case"),
    ("outlying", "external, at a location of its own"),
    ("silence", "empty"),
    ("many", "1,200 partitions"),
    ("mixed", "partitions in other formats, and with other separators, than their table"),
    ("drifting", "text, with a partition of another type"),
    ("merging", "transactional (ACID) in Hive 2; those of Hive 3 and 4 migrate"),
    ("spark_csv", "CSV of Spark's own"),
];
const DATABASE: &str = "matrix";
/// The kinds of catalog, by the connections' names.
const CATALOGS: [(&str, &str); 3] =
    [("lake", "SQLite, on disk"), ("metastore", "Hive Metastore, on disk"), ("rest", "REST, on S3")];

/// What became of each table, by connection and dataset.
type Seen = BTreeMap<(&'static str, String), String>;

#[test]
fn the_page_on_compatibility_says_what_was_seen() {
    let (metastore, world, store) = (Metastore::shared(), World::empty(), Store::start());
    let written = write_tables(metastore);
    let further = json!({
        "hs2": metastore.engine(),
        "rest": store.lake(),
        "metastore": { "kind": "iceberg", "hive": { "uris": [metastore.uri()] }, "warehouse": world.root().join("hive") },
    });
    let options = Options { legacy: Some(metastore.source()), ..Options::default() };
    let node = world.start_with(&Options { further: Some(further), ..options });
    for &(connection, _) in catalogs() {
        let include =
            format!("include: [\"{DATABASE}.*\", \"hub.*\"], exclude: [hub.moving, hub.wandering, hub.leaving]");
        let target = format!("target: {{ connection: {connection}, name: \"{connection}_{{database}}.{{table}}\" }}");
        // What the witness says does not depend on the catalog.
        let witness = if connection == "lake" { "validate: { witness: { connection: hs2 } }" } else { "" };
        let text =
            policy(connection, "-", &format!("approval: {{ required: false }}\naccept: [skippedText]\n{witness}"))
                .replace("include: [\"-\"]", &include)
                .replace("target: { connection: lake }", &target);
        node.cli.apply(&text);
    }
    let mut seen = Seen::new();
    for &(connection, _) in catalogs() {
        let page = node.cli.document(&["list", "--policy", connection, "--limit", "1000"]);
        for row in page["items"].as_array().expect("a list") {
            let text = |key: &str| row[key].as_str().unwrap_or_default().to_owned();
            let outcome =
                if text("phase") == "committed" { "works".to_owned() } else { format!("`{}`", text("problem")) };
            seen.insert((connection, text("dataset")), outcome);
        }
    }
    let page = page(&written, &seen);
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("suite/metastore/pages/compatibility.md");
    if is_full() && std::env::var_os("SKEIN_WRITE_DOCS").is_some() {
        std::fs::write(&file, &page).expect("it can be written");
    }
    let kept = std::fs::read_to_string(&file).unwrap_or_default();
    let agrees =
        if is_full() { kept == page } else { page.lines().all(|line| kept.lines().any(|known| known == line)) };
    assert!(agrees, "pages/compatibility.md shall say this (SKEIN_WRITE_DOCS=1 writes it at full size):\n{page}");
}

fn catalogs() -> &'static [(&'static str, &'static str)] {
    &CATALOGS[..sized(1, CATALOGS.len())]
}

/// The types that are tried, with their positions.
fn types() -> impl Iterator<Item = (usize, (&'static str, &'static str))> {
    let small = ["timestamp", "char(5)", "map<int,map<string,date>>"];
    TYPES.into_iter().enumerate().filter(move |(_, (name, _))| is_full() || small.contains(name))
}

fn table(format: usize, kind: usize) -> String {
    format!("f{format}_t{kind:02}")
}

/// Makes a table of two rows for each format and type; which of them Hive's and Spark's writers can make.
fn write_tables(metastore: &Metastore) -> BTreeMap<(usize, usize), bool> {
    metastore.run(&format!("CREATE DATABASE {DATABASE} LOCATION 'file:{{folder}}/warehouse/{DATABASE}.db'"));
    let mut written = BTreeMap::new();
    for (format, (_, clause)) in FORMATS.iter().enumerate() {
        for (kind, (name, value)) in types() {
            let table = format!("{DATABASE}.{}", table(format, kind));
            let made = metastore.try_run(&format!("CREATE TABLE {table} (id INT, v {name}) {clause}")).is_null()
                && metastore
                    .try_run(&format!("INSERT INTO {table} SELECT 1, {value} UNION ALL SELECT 2, NULL"))
                    .is_null();
            if !made {
                metastore.try_run(&format!("DROP TABLE IF EXISTS {table}"));
            }
            written.insert((format, kind), made);
        }
    }
    written
}

/// One word for all catalogs, or one for each.
fn cell(seen: &Seen, dataset: &str) -> String {
    let of = |connection: &'static str| seen.get(&(connection, dataset.to_owned())).cloned().unwrap_or_default();
    let all: Vec<String> = catalogs().iter().map(|(connection, _)| of(connection)).collect();
    if all.iter().all(|one| *one == all[0]) {
        return all[0].clone();
    }
    CATALOGS.iter().zip(all).map(|((_, name), outcome)| format!("{name}: {outcome}")).collect::<Vec<_>>().join("; ")
}

fn page(written: &BTreeMap<(usize, usize), bool>, seen: &Seen) -> String {
    let mut page = String::from(
        "# Hive types and formats\n\n\
         `tests/suite/metastore/compatibility.rs` generates this page from real migrations of tables that Spark wrote.\n\
         \"works\" means that Skein published the table after its proof. In the first catalog, Spark was also a witness.\n\
         A code such as `LAYOUT_UNSUPPORTED` is the error with which Skein refuses the table.\n\n\
         Catalogs: ",
    );
    let names: Vec<&str> = CATALOGS.iter().map(|(_, name)| *name).collect();
    writeln!(page, "{}. A cell without a catalog's name holds for all of them.\n", names.join("; "))
        .expect("text grows");
    let formats: Vec<&str> = FORMATS.iter().map(|(name, _)| *name).collect();
    writeln!(page, "## Types\n\n| type | {} |\n|---|{}", formats.join(" | "), "---|".repeat(formats.len()))
        .expect("text grows");
    for (kind, (name, _)) in types() {
        let cells = (0..FORMATS.len()).map(|format| match written.get(&(format, kind)) {
            Some(true) => cell(seen, &format!("{DATABASE}.{}", table(format, kind))),
            _ => "not written by Spark".to_owned(),
        });
        writeln!(page, "| `{name}` | {} |", cells.collect::<Vec<_>>().join(" | ")).expect("text grows");
    }
    page.push_str("\nOpenCSVSerde shows every column as a string, so the new table has string columns.\n\n## Kinds of table\n\n| table | result |\n|---|---|\n");
    for (table, name) in KINDS {
        writeln!(page, "| {name} | {} |", cell(seen, &format!("hub.{table}"))).expect("text grows");
    }
    page
}
