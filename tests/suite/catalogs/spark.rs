//! Iceberg's own implementation, on Spark, as a reader and writer of what was published. One session serves all tests.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Stdio};
use std::sync::{LazyLock, Mutex, PoisonError};

use serde_json::{Value, json};
use skein_model::data_plane::{Registered, Replaced};
use skein_tests::{World, policy, spark, without_clouds};

use crate::lake::Lake;
use crate::place::Place;

static SESSION: LazyLock<Mutex<Session>> = LazyLock::new(|| Mutex::new(Session::start()));

/// `tests/python/spark/iceberg_spark.py`, which ends when its standard input does: when this process ends.
struct Session {
    /// Held so that it is not forgotten who asked for it.
    _process: Child,
    input: ChildStdin,
    output: BufReader<ChildStdout>,
}

impl Session {
    fn start() -> Self {
        let program = Path::new(env!("CARGO_MANIFEST_DIR")).join("python/spark/iceberg_spark.py");
        let mut process = without_clouds(spark())
            .arg(program)
            .envs([("AWS_ACCESS_KEY_ID", "tester"), ("AWS_SECRET_ACCESS_KEY", "secret-of-the-test")])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("Python starts");
        let input = process.stdin.take().expect("it is piped");
        let output = BufReader::new(process.stdout.take().expect("it is piped"));
        let mut session = Self { _process: process, input, output };
        assert_eq!(session.line(), Value::Null);
        session
    }

    fn line(&mut self) -> Value {
        let mut line = String::new();
        self.output.read_line(&mut line).expect("its output is text");
        serde_json::from_str(&line).unwrap_or_else(|error| panic!("iceberg_spark.py has ended: {error}: {line:?}"))
    }
}

/// Lets Spark do something; what it answers.
#[track_caller]
fn ask(what: &Value) -> Value {
    let mut session = SESSION.lock().unwrap_or_else(PoisonError::into_inner);
    writeln!(session.input, "{what}").expect("it reads");
    let answer = session.line();
    drop(session);
    assert!(answer.is_array(), "{what}: {}", answer.as_str().unwrap_or_default());
    answer
}

/// The rows of a statement.
#[track_caller]
pub(crate) fn sql(statement: &str) -> Value {
    ask(&json!(statement))
}

/// Java's `JdbcCatalog`, called `name` in Spark and in its database. Its tables are made when it is first used.
pub(crate) fn jdbc_catalog(name: &str, uri: &str, warehouse: &str, version: &str) {
    let at = format!("spark.sql.catalog.{name}");
    ask(&json!({
        at.clone(): "org.apache.iceberg.spark.SparkCatalog",
        format!("{at}.catalog-impl"): "org.apache.iceberg.jdbc.JdbcCatalog",
        format!("{at}.uri"): uri,
        format!("{at}.warehouse"): warehouse,
        format!("{at}.jdbc.schema-version"): version,
        format!("{at}.cache-enabled"): "false",
    }));
}

/// What Skein's catalogs are called in their databases, and so what Spark has to call them.
const CATALOG: &str = "skein";
const TABLE: &str = "skein.music.readings";

/// A world with one migrated table.
struct Published(World);

/// Values of each file: those below ten with others that no bound tells of, and alone.
const FILES: [(&str, &str); 6] = [
    ("low-nan", "CASE i % 4 WHEN 0 THEN 'NaN'::DOUBLE ELSE i % 9 END"),
    ("low-null", "CASE i % 4 WHEN 0 THEN NULL ELSE i % 9 END"),
    ("nan", "'NaN'::DOUBLE"),
    ("zeros", "CASE i % 2 WHEN 0 THEN -0.0::DOUBLE ELSE -5 END"),
    ("low", "i % 10"),
    ("mixed", "CASE i % 5 WHEN 0 THEN 'NaN'::DOUBLE WHEN 1 THEN NULL WHEN 2 THEN -0.0::DOUBLE ELSE i END"),
];
/// Rows of each.
const ROWS: usize = 40;

impl Published {
    /// A table with one file for each of [`FILES`], in which `x` and `y` are equal, `y` in half as many bits.
    fn new() -> Self {
        let files: Vec<(String, String)> = (0..)
            .zip(FILES)
            .map(|(number, (part, x))| {
                let rows = format!(
                    "SELECT i + {number} * {ROWS} AS id, ({x})::DOUBLE AS x, ({x})::FLOAT AS y, 'song ' || i AS title FROM range({ROWS}) t(i)"
                );
                (format!("music.db/readings/part={part}/f"), rows)
            })
            .collect();
        let files: Vec<(&str, &str)> = files.iter().map(|(path, rows)| (path.as_str(), rows.as_str())).collect();
        let world = World::with(&files);
        let node = world.start();
        node.cli.migrate(&policy("music", "music.*", ""));
        node.cli.expect("music.readings", "committed", "");
        node.stop();
        Self(world)
    }

    fn catalog(&self) -> String {
        self.0.catalog().display().to_string()
    }

    /// The ids that a filter selects, on which pyiceberg and DuckDB agree.
    #[track_caller]
    fn selected(&self, filter: &str) -> Vec<i64> {
        let catalog = self.catalog();
        let mut arguments = vec!["--catalog", &catalog, "music.readings", "id"];
        arguments.extend(Some(filter).filter(|filter| !filter.is_empty()));
        let found = self.0.readers.document("selected.py", &arguments);
        assert_eq!(found["pyiceberg"], found["duckdb"], "{filter}");
        serde_json::from_value(found["duckdb"].clone()).expect("they are numbers")
    }

    /// What Spark finds.
    #[track_caller]
    fn ids_in_spark(&self) -> Vec<i64> {
        let rows = sql(&format!("SELECT id FROM {TABLE} ORDER BY id"));
        rows.as_array().expect("rows").iter().map(|row| row[0].as_i64().expect("a number")).collect()
    }

    /// All three readers find exactly these rows.
    #[track_caller]
    fn assert_has(&self, ids: &[i64]) {
        assert_eq!(self.selected(""), ids);
        assert_eq!(self.ids_in_spark(), ids);
    }
}

/// The rows that stay when others go.
fn without(all: &[i64], gone: &[i64]) -> Vec<i64> {
    all.iter().copied().filter(|id| !gone.contains(id)).collect()
}

#[test]
fn spark_deletes_updates_and_compacts_a_published_table_and_the_others_agree() {
    let published = Published::new();
    let (uri, warehouse) = (format!("jdbc:sqlite:{}", published.catalog()), published.0.lake());
    jdbc_catalog(CATALOG, &uri, &format!("file://{}", warehouse.display()), "V1");
    let mut left = published.selected("");
    assert_eq!(left.len(), FILES.len() * ROWS);
    published.assert_has(&left);

    // Files whose values all lie below ten may go as a whole; those with other values may not. (What is greater than a number is no
    // question for NaN: Spark and DuckDB take it for the greatest, pyiceberg does not.)
    for filter in ["x < 0", "y <= 0", "x < 10"] {
        let gone = published.selected(filter);
        assert!(!gone.is_empty(), "{filter}");
        sql(&format!("DELETE FROM {TABLE} WHERE {filter}"));
        left = without(&left, &gone);
        published.assert_has(&left);
    }

    let changed = published.selected("x >= 10 AND x < 100");
    assert!(!changed.is_empty());
    sql(&format!("UPDATE {TABLE} SET title = 'changed', x = -0.0D WHERE x >= 10 AND x < 100"));
    assert_eq!(published.selected("title = 'changed'"), changed);

    sql(&format!("ALTER TABLE {TABLE} ADD COLUMN stars INT"));
    sql(&format!("INSERT INTO {TABLE} (id, x, y, title, part, stars) VALUES (1000, NULL, NULL, 'new', 'new', 5)"));
    left.push(1_000);
    assert_eq!(published.selected("stars = 5"), [1_000]);

    sql(&format!(
        "CALL {CATALOG}.system.rewrite_data_files(table => 'music.readings', options => map('rewrite-all', 'true'))"
    ));
    published.assert_has(&left);
    let snapshots = || sql(&format!("SELECT count(*) FROM {TABLE}.snapshots"))[0][0].as_u64();
    assert!(snapshots() > Some(1));
    sql(&format!(
        "CALL {CATALOG}.system.expire_snapshots(table => 'music.readings', older_than => TIMESTAMP '2999-01-01 00:00:00', retain_last => 1)"
    ));
    assert_eq!(snapshots(), Some(1));
    published.assert_has(&left);
}

#[test]
fn pyiceberg_deletes_what_it_selects() {
    let published = Published::new();
    let all = published.selected("");
    let gone = published.selected("x < 10");
    let catalog = published.catalog();
    published.0.readers.document("selected.py", &["--catalog", &catalog, "--delete", "x < 10", "music.readings"]);
    assert_eq!(published.selected(""), without(&all, &gone));
}

#[test]
fn tables_move_within_catalogs_that_java_made_in_either_version() {
    for (version, make) in [
        ("V0", Place::java_sqlite as fn(&str) -> Place),
        ("V1", Place::java_sqlite),
        ("V0", Place::java_postgres),
        ("V1", Place::java_postgres),
    ] {
        let place = make(version);
        let database = format!("{}.{}", place.target.catalog_name, place.database);
        sql(&format!("CREATE NAMESPACE {database}"));
        sql(&format!("CREATE TABLE {database}.written USING iceberg AS SELECT id, 'x' AS word FROM RANGE(50)"));
        let rows = || sql(&format!("SELECT count(*), sum(id) FROM {database}.moved"));

        let lake = Lake::moving(&place, "written", "moved");
        assert!(!lake.listed());
        let (table, files) = lake.staged(1);
        assert_eq!(lake.read(&table, files).file_differences, Vec::<String>::new());
        assert_eq!(lake.register(&table.metadata_location, None), Registered::Now);
        assert!(lake.listed());
        assert_eq!(rows(), json!([[50, 1225]]), "{version} {database}");

        let tombstone = lake.tombstone();
        assert_eq!(lake.replace(&table.metadata_location, Some(&tombstone)), Replaced::Now);
        assert_eq!(rows(), json!([[0, null]]));
        assert_eq!(lake.register(&table.metadata_location, Some(&tombstone)), Registered::Now);
        // Java changes what Skein published, and Skein sees it.
        sql(&format!("DELETE FROM {database}.moved WHERE id < 10"));
        assert_eq!(rows(), json!([[40, 1180]]));
        assert_ne!(lake.location(), Some(table.metadata_location));
    }
}
