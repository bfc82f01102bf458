//! Spark writes Hive tables while three nodes follow them into a SQL, a REST and a Hive catalog, and are killed.

mod iceberg_deletes;
mod migrated;

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use serde_json::{Value, json};
use skein_tests::{Program, Service, World, sized, until};

use crate::site::{CALL_SECONDS, Metastore};
use crate::support::{Fleet, Options, Random};

/// Connections of the nodes, and catalogs of Spark. A SQL catalog must have the name under which its rows are stored.
/// All tests share one Spark session, so no other test may use these names.
const CATALOGS: [&str; 3] = ["jdbc", "rest", "hive"];
/// Written by Hive's committer, by Spark's own, and without partitions.
const TABLES: [(&str, &str); 3] = [
    ("by_hive", "(id BIGINT, word STRING) PARTITIONED BY (dt STRING) STORED AS PARQUET"),
    (
        "by_spark",
        "(id BIGINT, word STRING, dt STRING) USING parquet OPTIONS (partitionOverwriteMode 'dynamic') PARTITIONED BY (dt)",
    ),
    ("flat", "(id BIGINT, word STRING) STORED AS ORC"),
];
const SETTLE_MILLIS: u64 = 2_000;
const KINDS_OF_WRITE: u64 = 5;

struct Site {
    fleet: Fleet,
    spark: &'static Metastore,
    /// Columns that each table has got since its creation.
    added: [usize; 3],
    services: (World, Service),
}

impl Site {
    fn start() -> Self {
        let (spark, world, rest) = (Metastore::shared(), World::empty(), Service::start("rest"));
        let lake = world.lake().display().to_string();
        let connections = format!(
            "connections:\n  legacy:\n{}  jdbc: {}\n  rest: {}\n  hive: {}\n",
            spark.source(),
            json!({ "kind": "iceberg", "catalogFile": world.catalog(), "catalogName": "jdbc", "warehouse": format!("{lake}/sql") }),
            json!({ "kind": "iceberg", "rest": { "uri": rest.text("uri") }, "warehouse": format!("{lake}/rest") }),
            json!({ "kind": "iceberg", "hive": { "uris": [spark.uri()], "callSeconds": CALL_SECONDS }, "warehouse": format!("{lake}/hive") }),
        );
        let set = |catalog: &str, key: &str, value: &str| {
            spark.run(&format!("SET `spark.sql.catalog.{catalog}{key}`={value}"))
        };
        for catalog in CATALOGS {
            set(catalog, "", "org.apache.iceberg.spark.SparkCatalog");
            set(catalog, ".cache-enabled", "false");
        }
        for (catalog, key, value) in [
            ("jdbc", ".type", "jdbc"),
            ("jdbc", ".uri", &format!("jdbc:sqlite:{}", world.catalog().display())),
            ("jdbc", ".warehouse", &lake),
            ("rest", ".type", "rest"),
            ("rest", ".uri", rest.text("uri")),
            ("rest", ".io-impl", "org.apache.iceberg.hadoop.HadoopFileIO"),
            ("hive", ".type", "hive"),
            ("hive", ".uri", spark.uri()),
        ] {
            set(catalog, key, value);
        }
        spark.run("CREATE DATABASE live LOCATION 'file:{folder}/warehouse/live.db'");
        let fleet = Fleet::start(world.root(), 3, Options::new(Program::Node, 2, connections));
        let site = Self { fleet, spark, added: [0; 3], services: (world, rest) };
        for (table, (name, definition)) in TABLES.into_iter().enumerate() {
            spark.run(&format!("CREATE TABLE live.{name} {definition}"));
            spark.run(&format!("INSERT INTO live.{name} {}", site.rows(table, 0, Some("CAST(id % 3 AS STRING)"))));
        }
        for catalog in CATALOGS {
            let policy = format!(
                "apiVersion: skein/v1\nkind: MigrationPolicy\nmetadata: {{ name: {catalog}, owner: team }}\nspec:\n  \
                source: {{ connection: legacy, include: ['live.*'] }}\n  target: {{ connection: {catalog}, name: 'copy.{{table}}' }}\n  \
                approval: {{ required: false, maxRemovedPercent: 100 }}\n  run: {{ attempts: 10 }}\n  \
                follow: {{ every: 2s, settle: 2s, newColumns: add, maxDropPercent: 100 }}\n"
            );
            site.fleet.nodes[0].cli().run_with(&["apply", "-"], &policy).ended_with(0);
        }
        site
    }

    /// A query of new rows; `day` is the value of `dt`, where the statement does not name the partition.
    fn rows(&self, table: usize, number: u64, day: Option<&str>) -> String {
        let day = day.filter(|_| TABLES[table].0 != "flat").map(|day| format!(", {day}")).unwrap_or_default();
        let added = ", id * 2".repeat(self.added[table]);
        format!("SELECT id + {number} * 100, IF(id % 7 = 0, NULL, 'w' || id){added}{day} FROM RANGE(0, 40, 1, 2)")
    }

    fn write(&mut self, table: usize, kind: u64, number: u64, day: u64) {
        let name = format!("live.{}", TABLES[table].0);
        let partition = if table == 2 { String::new() } else { format!("PARTITION (dt='{day}')") };
        let statement = match kind {
            0 => format!("INSERT INTO {name} {partition} {}", self.rows(table, number, None)),
            1 => format!("INSERT OVERWRITE {name} {partition} {}", self.rows(table, number, None)),
            3 if table != 2 => format!("ALTER TABLE {name} DROP IF EXISTS {partition}"),
            4 if self.added[table] < 4 => {
                self.added[table] += 1;
                format!("ALTER TABLE {name} ADD COLUMNS (added_{number} BIGINT)")
            }
            _ => format!(
                "INSERT OVERWRITE {name} {}",
                self.rows(table, number, Some(&format!("CAST({day} + id % 2 AS STRING)")))
            ),
        };
        self.spark.run(&statement);
    }

    fn migrations(&self) -> Option<Vec<Value>> {
        self.fleet.client().get("/v1/migrations").ok()?["items"].as_array().cloned()
    }

    /// Waits until each table is in step as of now.
    #[track_caller]
    fn await_step(&self) -> Vec<Value> {
        let since = now();
        until("every table is in step", || {
            let rows = self.migrations().filter(|rows| rows.len() == CATALOGS.len() * TABLES.len())?;
            if let Some(row) =
                rows.iter().find(|row| ["paused", "quarantined", "approval"].map(Value::from).contains(&row["phase"]))
            {
                panic!(
                    "{:#}",
                    self.fleet.client().get(&format!("/v1/migrations/{}", text(&row["id"]))).unwrap_or_default()
                );
            }
            rows.iter()
                .all(|row| row["follow"]["behind"] == 0 && row["follow"]["asOf"].as_u64() >= Some(since))
                .then_some(rows)
        })
    }

    #[track_caller]
    fn assert_equal(&self, tables: &[&str]) {
        for table in tables {
            let mut parts = Vec::new();
            for catalog in CATALOGS {
                let (source, target) =
                    (format!("SELECT * FROM live.{table}"), format!("SELECT * FROM {catalog}.copy.{table}"));
                parts.push(format!("SELECT 'not in {catalog}', * FROM ({source} EXCEPT ALL {target})"));
                parts.push(format!("SELECT 'only in {catalog}', * FROM ({target} EXCEPT ALL {source})"));
            }
            assert_eq!(self.spark.ask(&parts.join(" UNION ALL ")), json!([]), "{table}");
        }
    }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn now() -> u64 {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .map_or(0, |since| since.as_secs() * 1_000 + u64::from(since.subsec_millis()))
}

#[test]
fn tables_that_spark_writes_are_followed_through_kills_and_their_owners_commits() {
    let (mut site, mut random) = (Site::start(), Random(now()));
    println!("seed {}", random.0);
    let end = Instant::now() + Duration::from_secs(sized(0, 600));
    // Each kind of write to each table once, and at full size random ones after that.
    for number in (0..).take_while(|number| *number < 3 * KINDS_OF_WRITE || Instant::now() < end) {
        let kind =
            if number < 3 * KINDS_OF_WRITE { (number / 3 + 3) % KINDS_OF_WRITE } else { random.below(KINDS_OF_WRITE) };
        let victim = (number % sized(7, 20) == 5).then(|| random.pick(&[0, 1, 2]));
        victim.into_iter().for_each(|victim| site.fleet.nodes[victim].kill());
        site.write((number % 3) as usize, kind, number + 1, random.below(sized(4, 12)));
        victim.into_iter().for_each(|victim| site.fleet.nodes[victim].restart());
    }
    let settled = now() + SETTLE_MILLIS;
    for row in site.await_step() {
        let rounds = site.fleet.client().get(&format!("/v1/migrations/{}/rounds", text(&row["id"]))).unwrap();
        let late = rounds.as_array().unwrap().iter().filter(|round| round["openedAt"].as_u64() > Some(settled));
        assert!(late.count() <= 2, "{rounds:#}");
        println!("{} in {}: {} rounds", row["dataset"], row["policy"], row["follow"]["rounds"]);
    }
    site.assert_equal(&TABLES.map(|(name, _)| name));

    compaction_and_expiry_are_accepted(&mut site);
    an_insert_pauses_the_table_and_stays(&mut site);
    tables_of_others_are_changed_kept_in_step_handed_over_and_restored(&site);
    site.fleet.assert_agreement();
}

fn compaction_and_expiry_are_accepted(site: &mut Site) {
    for catalog in CATALOGS {
        let (call, table) = (format!("CALL {catalog}.system"), "table => 'copy.by_hive'");
        let rewritten =
            site.spark.ask(&format!("{call}.rewrite_data_files({table}, options => map('rewrite-all', 'true'))"));
        assert!(rewritten[0][0].as_u64() > Some(0), "{catalog}: {rewritten}");
        site.spark.run(&format!(
            "{call}.expire_snapshots({table}, older_than => TIMESTAMP '2999-01-01 00:00:00', retain_last => 1)"
        ));
    }
    site.write(0, 2, 9_000, 0);
    site.write(0, 0, 9_001, 2);
    site.await_step();
    site.assert_equal(&["by_hive"]);
}

fn an_insert_pauses_the_table_and_stays(site: &mut Site) {
    let spark = site.spark;
    let snapshots = CATALOGS.map(|catalog| {
        let before = spark.ask(&format!("SELECT snapshot_id FROM {catalog}.copy.flat.refs WHERE name = 'main'"));
        spark.run(&format!("INSERT INTO {catalog}.copy.flat VALUES (-1, 'foreign'{})", ", NULL".repeat(site.added[2])));
        before[0][0].clone()
    });
    site.write(2, 1, 9_002, 0);
    let paused = until("the three tables are paused", || {
        let paused: Vec<Value> = site.migrations()?.into_iter().filter(|row| row["phase"] == "paused").collect();
        (paused.len() == CATALOGS.len()).then_some(paused)
    });
    assert!(
        paused.iter().all(|row| row["problem"] == "TARGET_MODIFIED" && row["dataset"] == "live.flat"),
        "{paused:#?}"
    );
    for (catalog, snapshot) in CATALOGS.into_iter().zip(snapshots) {
        assert_eq!(spark.ask(&format!("SELECT word FROM {catalog}.copy.flat WHERE id = -1")), json!([["foreign"]]));
        spark.run(&format!("CALL {catalog}.system.rollback_to_snapshot('copy.flat', {snapshot})"));
    }
    site.fleet.nodes[0].cli().run(&["resume", "--code", "TARGET_MODIFIED", "--yes"]).ended_with(0);
    site.await_step();
    site.assert_equal(&["flat"]);
}

/// The keys of a policy's target, and the rows of its owners that are left: they wrote `(1, 0, 'a')`, `(2, 9, 'a')` and `(-1, 0, 'z')`.
const CHANGES: [(&str, &str, &str); 3] = [
    ("append", "", "true"),
    ("replacePartitions", "", "dt = 'z'"),
    ("upsert", ", upsert: { key: [id], orderBy: [{ column: version, direction: desc }] }", "id <> 1"),
];

fn tables_of_others_are_changed_kept_in_step_handed_over_and_restored(site: &Site) {
    const THEIRS: &str = "SELECT * FROM VALUES (1, 0, 'a'), (2, 9, 'a'), (-1, 0, 'z') AS t(id, version, dt)";
    const LATER: &str = "SELECT -2, 0, 'z'";
    let (spark, cli) = (site.spark, site.fleet.nodes[0].cli());
    spark.run("CREATE DATABASE fixes LOCATION 'file:{folder}/warehouse/fixes.db'");
    spark.run("CREATE TABLE fixes.rows (id INT, version INT) PARTITIONED BY (dt STRING) STORED AS PARQUET");
    spark.run("INSERT INTO fixes.rows VALUES (1, 5, 'a'), (2, 5, 'a'), (3, 5, 'b')");
    // The small size has each mode in one of the two catalogs that are services.
    let all = ["rest", "hive"].into_iter().flat_map(|catalog| CHANGES.map(|change| (catalog, change)));
    let cases: Vec<_> = all.step_by(sized(2, 1)).collect();
    let table = |catalog: &str, mode: &str| format!("{catalog}.copy.{}", mode.to_lowercase());
    for (catalog, (mode, keys, _)) in &cases {
        let (name, lake) = (mode.to_lowercase(), site.services.0.lake());
        spark.run(&format!(
            "CREATE TABLE {} USING iceberg PARTITIONED BY (dt) LOCATION 'file:{}/{catalog}/copy/{name}' AS {THEIRS}",
            table(catalog, mode),
            lake.display()
        ));
        let policy = format!(
            "apiVersion: skein/v1\nkind: MigrationPolicy\nmetadata: {{ name: {catalog}-{name}, owner: team }}\nspec:\n  \
            source: {{ connection: legacy, include: [fixes.rows] }}\n  approval: {{ required: false, maxRemovedPercent: 100 }}\n  cutover: {{ require: [], quiet: 1s }}\n  \
            target: {{ connection: {catalog}, name: copy.{name}, ifExists: {mode}{keys} }}\n"
        );
        cli.run_with(&["apply", "-"], &policy).ended_with(0);
    }
    let each = |verb: &str, more: &[&str], code: i32| {
        for (catalog, (mode, ..)) in &cases {
            let policy = format!("{catalog}-{}", mode.to_lowercase());
            let choice = if verb == "wait" { vec![verb, &policy] } else { vec![verb, "--policy", &policy] };
            cli.run(&[&choice, more].concat()).ended_with(code);
        }
    };
    let assert_rows = |table: &str, expected: &str| {
        let sorted = |query: &str| spark.ask(&format!("SELECT * FROM ({query}) ORDER BY 1, 2"));
        assert_eq!(sorted(&format!("SELECT * FROM {table}")), sorted(expected), "{table}");
    };
    each("wait", &[], 0);
    for (catalog, (mode, ..)) in &cases {
        spark.run(&format!("INSERT INTO {} {LATER}", table(catalog, mode)));
    }
    spark.run("INSERT OVERWRITE fixes.rows PARTITION (dt = 'b') VALUES (4, 5)");
    // The key 3 has left the source. The table did not have it before, so the upsert deletes it without a question.
    each("sync", &["--wait"], 0);
    each("cutover", &["--yes"], 3);
    each("cutover", &["--confirm"], 0);
    for (catalog, (mode, _, kept)) in &cases {
        let ours = format!("SELECT * FROM fixes.rows WHERE id <> 2 OR '{mode}' <> 'upsert'");
        assert_rows(&table(catalog, mode), &format!("{THEIRS} WHERE {kept} UNION ALL {LATER} UNION ALL {ours}"));
    }
    each("cutover", &["--revert", "--yes"], 0);
    each("rollback", &["--yes"], 0);
    for (catalog, (mode, ..)) in &cases {
        assert_rows(&table(catalog, mode), &format!("{THEIRS} UNION ALL {LATER}"));
    }
}
