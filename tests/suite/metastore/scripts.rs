//! Spark runs the scripts of plans with Iceberg's own implementation, and must get the tables that Skein published.

use std::path::Path;

use serde_json::{Value, json};
use skein_model::plan::PlanTarget;
use skein_model::text::sql::quote_identifier;
use skein_model::witness::spark_comparable;
use skein_tests::{Node, Options, World};

use crate::site::Metastore;

/// Sources by connection, with the rules of their policies. `legacy` is the metastore, `files` the folders of
/// `tests/data/legacy`, and `skein` the lake itself.
const CASES: [(&str, &str, &str); 17] = [
    ("legacy", "hub.every_parquet", "filter: \"id > 20 and (word is null or word like 'g%') and day < date '1971-01-01'\""),
    ("legacy", "hub.every_orc", "clean: [{ dropDuplicates: exact }]"),
    (
        "legacy",
        "hub.plays",
        "filter: \"country is null or flag <> 'f3'\"
  clean:
    - dropDuplicates: exact
    - keepOne: { key: [country, flag], orderBy: [{ column: word, direction: desc, nulls: first }, { column: id }] }
  schema: { cast: [{ column: word, type: string }] }
  validate: { tolerances: { changedKeys: true }, checks: [{ name: \"it's whole\", sql: \"count(distinct id) <= count(*) and sum(fee) <> 0 and max(flag) > 'f'\" }] }",
    ),
    (
        "legacy",
        "hub.plays",
        r#"schema:
    add:
      - { name: note, type: string, default: "it's ${x}; -- \\" }
      - { name: since, type: timestamp, default: "2024-01-31T12:00:00" }
      - { name: nothing, type: "array<float>" }
    rename: [{ from: word, to: "a `name`" }]
    drop: [big]
    types: { char: trim }"#,
    ),
    (
        "legacy",
        "hub.every_parquet",
        r#"schema:
    cast:
      - { column: hour, type: int }
      - { column: at, type: string }
      - { column: fee, type: "decimal(10,1)" }
      - { column: big, type: double }
      - { column: day, type: timestamp }
      - { column: live, type: int }"#,
    ),
    ("skein", "script_0.every_parquet", "filter: \"at >= timestamp '1969-12-01 00:00:00'\""),
    ("files", "radio.airings", "schema: { types: { timestamp: timestamptz } }"),
    ("files", "radio.codes", ""),
    ("legacy", "scripted.nested", ""),
    ("legacy", "scripted.csv", ""),
    ("legacy", "scripted.json", ""),
    ("files", "radio.airings_text", ""),
    ("files", "radio.airings_opencsv", ""),
    (
        "legacy",
        "scripted.people",
        r#"schema:
    compute:
      - { name: email, sql: "lower(trim(email))" }
      - { name: seen, sql: "to_timestamp(seen, 'dd/MM/yyyy HH:mm')" }
      - { name: born, sql: "make_date(1990 + id, id % 12 + 1, id)" }
      - { name: local, sql: "date_format(from_utc_timestamp(to_timestamp(seen, 'dd/MM/yyyy HH:mm'), 'Asia/Tokyo'), 'yyyyMMdd HH')" }
      - { name: parts, sql: "named_struct('host', split(email, '@')[1], 'all', split(email, '@'), 'by', map('k', lpad(ssn, 14, '0')))" }
      - { name: hashes, sql: "array(md5(email), sha1(email), regexp_extract(email, '(\\\\d+)'))" }
      - { name: tier, sql: "get_json_object(extra, '$.tier')", type: int }
      - { name: age, sql: "datediff(date_add(date '2024-01-31', id), date '2020-01-01') + crc32(ssn)" }
    order: [born, email]"#,
    ),
    (
        "legacy",
        "scripted.people",
        "schema:
    mask:
      - { column: ssn, with: keyedHash, key: people }
      - { column: email, with: hash }
      - { column: seen, with: keepLast, last: 4 }
      - { column: id, with: redact }
      - { column: home.street, with: redact }",
    ),
    ("legacy", "scripted.people", "schema: { rename: [{ from: home.geo.lat, to: latitude }], drop: [home.street] }"),
    (
        "legacy",
        "scripted.people",
        "schema: { cast: [{ column: amount, type: int }] }
  validate: { rows: [{ sql: amount < 20 }] }
  rejects: { maxPercent: 90 }",
    ),
];
/// The full size adds these tables of `files`, for the other formats.
const FORMATS: [&str; 10] = [
    "radio.airings_orc",
    "radio.airings_avro",
    "radio.airings_pipe",
    "radio.airings_json",
    "radio.airings_rc",
    "radio.airings_rc_text",
    "radio.airings_seq",
    "radio.airings_seq_binary",
    "radio.later_orc",
    "radio.towns",
];
/// Tables of Spark's own readers: the provider, further columns, options, and lines as other programs write them.
const OF_SPARK: [(&str, &str, &str, &str); 2] = [
    (
        "csv",
        "",
        "header true, nullValue 'NA', comment '#'",
        r#"i,s,f,d,t,b
1,"a,b",1.255,2024-01-02,2024-01-02 03:04:05.678,true
# no row
2,"say \"hi\"","1,000.5",2024-01-03,2024-01-02T03:04:05Z,FALSE
x,NA,y,z,w,v

 3, blank ,1e2,2024-01-02 10:00:00,2024-01-02,1
4,short
5,"",,,,,long
6,a"b"c,123456789.5,2024-02-29,2024-01-02T03:04:05+02:00,True
"#,
    ),
    (
        "json",
        ", l ARRAY<INT>, r STRUCT<x:INT>",
        "mode 'PERMISSIVE'",
        r#"{"i":1,"s":"a","f":1.255,"d":"2024-01-02","t":"2024-01-02T03:04:05.678Z","b":true,"l":[1,null],"r":{"x":1}}
{"i":"2","s":{"k":[1,2.0]},"f":"1,000.5","t":1700000000,"b":"true"}
{"I":3,"s":4.50,"d":"2024-01-03","t":"2024-01-02","other":1}
not JSON

{"i":4.5,"s":true,"f":123456789.5,"l":[],"r":{}}
"#,
    ),
];
const KEY: &str = "a key of more than thirty-two bytes, with é";
const PEOPLE: &str = "CREATE TABLE scripted.people STORED AS PARQUET AS
    SELECT CAST(id AS int) AS id, if(id = 3, NULL, concat(' Ann', id, '@Example.ORG')) AS email, concat('19800101-', 1000 + id) AS ssn,
        concat(lpad(id, 2, '0'), '/01/2024 ', lpad(id % 24, 2, '0'), ':30') AS seen, concat('{\"tier\": ', id % 3, '}') AS extra,
        if(id % 7 = 0, 'n/a', CAST(id AS string)) AS amount,
        if(id = 5, NULL, named_struct('street', concat('Street ', id), 'geo', named_struct('lat', id / 2, 'lon', 1))) AS home
    FROM range(1, 28)";

/// The first case also has a layout of its own.
const LAYOUT: &str = ", partitioning: [{ column: id, transform: \"bucket[2]\" }, { column: day, transform: year }], \
                      sortBy: [{ column: big, direction: desc }], tableProperties: { comment: \"it's\", team: a }";

#[test]
fn spark_gets_the_published_table_from_the_script_of_each_kind_of_rule_and_source() {
    let (metastore, world) = (Metastore::shared(), World::empty());
    let fixture = Path::new(env!("CARGO_MANIFEST_DIR")).join("data/legacy");
    let further = json!({
        "files": { "kind": "hive-files", "warehouse": fixture.join("warehouse"), "description": fixture.join("metastore.json"), "writerTimeZone": "UTC" },
        "skein": { "kind": "iceberg", "catalogFile": world.catalog(), "warehouse": world.lake() },
    });
    let more = format!("maskingKeys: {{ people: {{ secret: \"{KEY}\" }} }}\n");
    let node = world.start_with(&Options {
        legacy: Some(metastore.source()),
        further: Some(further),
        more,
        ..Options::default()
    });
    add_catalogs(metastore, &world, "skein", "lake");
    metastore.run(&format!("CREATE TEMPORARY VIEW skein_keys AS SELECT 'people' AS name, '{KEY}' AS secret"));
    metastore.run("CREATE DATABASE scripted LOCATION 'file:{folder}/warehouse/scripted.db'");
    metastore.run(PEOPLE);
    metastore.run("CREATE TABLE scripted.nested (a ARRAY<VARCHAR(4)>, s STRUCT<x:CHAR(2)>) STORED AS PARQUET");
    metastore.run("INSERT INTO scripted.nested VALUES (ARRAY('q', NULL), NAMED_STRUCT('x', 'y')), (NULL, NULL)");
    for (provider, more, options, lines) in OF_SPARK {
        let columns = format!("i INT, s STRING, f DECIMAL(8,2), d DATE, t TIMESTAMP, b BOOLEAN{more}");
        metastore.run(&format!("CREATE TABLE scripted.{provider} ({columns}) USING {provider} OPTIONS ({options})"));
        std::fs::write(metastore.folder().join(format!("warehouse/scripted.db/{provider}/0")), lines)
            .expect("Spark made the folder");
    }
    let formats = FORMATS.iter().filter(|_| skein_tests::is_full()).map(|table| ("files", *table, ""));
    let mut wrong = Vec::new();
    for (number, (connection, dataset, rules)) in CASES.into_iter().chain(formats).enumerate() {
        let (target, script) = migrated(&node, number, connection, dataset, rules);
        if let Err(why) = run(metastore, &script).and_then(|()| compare(metastore, &target, ["skein", "lake"])) {
            wrong.push(format!("{why}\n{script}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}

/// Shows Spark the world's lake as the catalog `ours`, and gives it an empty one, `theirs`, for the tables of scripts.
pub(crate) fn add_catalogs(metastore: &Metastore, world: &World, ours: &str, theirs: &str) {
    for (catalog, key, value) in [
        (theirs, "", "org.apache.iceberg.spark.SparkCatalog".to_owned()),
        (theirs, ".type", "hadoop".to_owned()),
        (theirs, ".warehouse", format!("file://{}/by-spark", world.root().display())),
        (ours, "", "org.apache.iceberg.spark.SparkCatalog".to_owned()),
        (ours, ".type", "jdbc".to_owned()),
        (ours, ".uri", format!("jdbc:sqlite:{}", world.catalog().display())),
        (ours, ".warehouse", format!("file://{}", world.lake().display())),
        (ours, ".jdbc.schema-version", "V1".to_owned()),
        (ours, ".cache-enabled", "false".to_owned()),
    ] {
        metastore.run(&format!("SET `spark.sql.catalog.{catalog}{key}`={value}"));
    }
}

/// Migrates one table; returns its target and its script.
fn migrated(node: &Node, number: usize, connection: &str, dataset: &str, rules: &str) -> (PlanTarget, String) {
    let layout = if number == 0 { LAYOUT } else { "" };
    let policy = format!("script-{number}");
    node.cli.apply(&format!(
        "apiVersion: skein/v1
kind: MigrationPolicy
metadata: {{ name: {policy}, owner: team-music }}
spec:
  source: {{ connection: {connection}, include: [{dataset}] }}
  target: {{ connection: lake, name: \"script_{number}.{{table}}\"{layout} }}
  approval: {{ required: false }}
  accept: [nulledValues=100%, shortenedValues, skippedText, invalidBytes, missingColumns, unkeyedHashes]
  {rules}
"
    ));
    let row = node.cli.document(&["list", "--policy", &policy])["items"][0].clone();
    let id = row["id"].as_str().expect("it has an id");
    node.cli.rest();
    // An earlier case may have masked the source.
    if node.cli.show(id)["row"]["awaitedTeams"].is_array() {
        node.cli.approve(id);
    }
    node.cli.expect(id, "committed", "");
    let target = node.cli.document(&["show", id, "--plan"])["planned"]["ready"]["target"].clone();
    let target = serde_json::from_value(target).expect("it is a plan's target");
    (target, node.cli.run(&["show", id, "--script"]).ended_with(0).stdout)
}

/// Runs each statement; the script's own checks must hold.
pub(crate) fn run(metastore: &Metastore, script: &str) -> Result<(), String> {
    // All scripts name their views alike, and share one session.
    static RUNNING: std::sync::Mutex<()> = std::sync::Mutex::new(());
    let _alone = RUNNING.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
    for statement in
        script.split(";\n").filter(|text| text.lines().any(|line| !line.is_empty() && !line.starts_with("--")))
    {
        let answer = metastore.ask(statement);
        if !answer.is_array() || (statement.contains("AS `holds`") && answer[0][1] != true) {
            return Err(format!("{statement}\ngives {answer}"));
        }
    }
    Ok(())
}

pub(crate) fn compare(metastore: &Metastore, target: &PlanTarget, [ours, theirs]: [&str; 2]) -> Result<(), String> {
    let table = &target.name;
    // The entries of a map have no order.
    let values =
        target.columns.iter().map(|column| spark_comparable(&quote_identifier(&column.name), &column.data_type));
    let values = values.collect::<Vec<_>>().join(", ");
    let times =
        "map('timestampFormat', 'yyyy-MM-dd HH:mm:ss.SSSSSS', 'timestampNTZFormat', 'yyyy-MM-dd HH:mm:ss.SSSSSS')";
    let read = |catalog: &str| -> Result<Vec<Value>, String> {
        let rows = metastore.ask(&format!(
            "SELECT to_json(struct({values}), {times}), typeof(struct(*)) FROM {catalog}.{table} ORDER BY 1"
        ));
        rows.as_array().filter(|rows| !rows.is_empty()).cloned().ok_or_else(|| format!("{catalog}.{table}: {rows}"))
    };
    let (skein, spark) = (read(ours)?, read(theirs)?);
    if skein == spark {
        return Ok(());
    }
    let first = skein.iter().zip(&spark).find(|(one, other)| one != other);
    Err(format!("{table}: Skein has {} rows, Spark {}; the first that differ: {first:?}", skein.len(), spark.len()))
}
