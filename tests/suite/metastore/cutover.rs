//! Spark writes a Hive table until a cut-over stops it, and then the Iceberg table, while nodes are killed.

mod managed;
mod reverting;

use std::fs;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use serde_json::{Value, json};
use skein_tests::{Program, World, contents, sized, until};

use crate::site::{CALL_SECONDS, Metastore};
use crate::support::{Fleet, Options, Random};

const STEPS: [&str; 9] = ["approval", "verify", "stop", "last_round", "quiet", "proof", "hand_over", "switch", "done"];
const ROWS_PER_INSERT: u64 = 10;
/// Like a scheduler's pause, the stop returns only when the job has ended.
const COMMAND: &str =
    "cd \"$0\"; touch $SKEIN_POLICY.$SKEIN_ACTION; until [ -e $SKEIN_POLICY.idle ]; do sleep 0.1; done";

fn start(spark: &Metastore, world: &World) -> Fleet {
    let lake = world.lake().display().to_string();
    let connections = format!(
        "connections:\n  legacy:\n{}    callSeconds: {CALL_SECONDS}\n    cutover: {}\n  cutsql: {}\n  cuthive: {}\n",
        spark.source(),
        json!({ "command": ["/bin/sh", "-c", COMMAND, world.root()], "rename": true, "drop": true }),
        json!({ "kind": "iceberg", "catalogFile": world.catalog(), "catalogName": "cutsql", "warehouse": format!("{lake}/sql") }),
        json!({ "kind": "iceberg", "hive": { "uris": [spark.uri()], "callSeconds": CALL_SECONDS }, "warehouse": format!("{lake}/hive") }),
    );
    for (catalog, kind, uri) in [
        ("cutsql", "jdbc", format!("jdbc:sqlite:{}", world.catalog().display())),
        ("cuthive", "hive", spark.uri().to_owned()),
    ] {
        for (key, value) in [
            ("", "org.apache.iceberg.spark.SparkCatalog"),
            (".cache-enabled", "false"),
            (".type", kind),
            (".uri", &uri),
            (".warehouse", &lake),
        ] {
            spark.run(&format!("SET `spark.sql.catalog.{catalog}{key}`={value}"));
        }
    }
    spark.run("CREATE DATABASE cut LOCATION 'file:{folder}/warehouse/cut.db'");
    Fleet::start(world.root(), 3, Options::new(Program::Node, 2, connections))
}

fn insert(spark: &Metastore, table: &str, number: u64) {
    let first = number * ROWS_PER_INSERT;
    spark.run(&format!(
        "INSERT INTO {table} PARTITION (dt='{}') SELECT id FROM RANGE({first}, {}, 1, 1)",
        number % 3,
        first + ROWS_PER_INSERT
    ));
}

/// Inserts until it is told to stop, and returns the number of the next insert. `defies` is the signal after which it inserts once more.
fn write(spark: &Metastore, table: &str, signals: &Path, defies: Option<&str>) -> u64 {
    let mut number = 1;
    while !signals.with_extension("stop").exists() {
        insert(spark, table, number);
        number += 1;
    }
    fs::write(signals.with_extension("idle"), "").expect("it can be written");
    if let Some(signal) = defies {
        until("the writer's moment", || signals.with_extension(signal).exists().then_some(()));
        insert(spark, table, number);
    }
    number + u64::from(defies.is_some())
}

/// Waits until the cut-over has reached a step.
fn reach(fleet: &Fleet, number: &Value, step: usize) {
    until("the cut-over goes on", || {
        let cutover = fleet.client().get(&format!("/v1/cutovers/{number}")).ok()?;
        let now = STEPS.iter().position(|step| cutover["step"] == *step).unwrap_or_else(|| panic!("{cutover:#}"));
        (now >= step).then_some(())
    });
}

#[test]
fn spark_writes_before_and_after_a_cutover_with_kills_and_no_row_is_lost_or_doubled() {
    let (spark, world) = (Metastore::shared(), World::empty());
    let (mut fleet, mut random) =
        (start(spark, &world), Random(SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs()));
    println!("seed {}", random.0);
    for round in 0..sized(2, 20) {
        let (name, table, renames) = (format!("t{round}"), format!("cut.t{round}"), round % 2 == 0);
        let catalog = if renames { "cuthive" } else { "cutsql" };
        let defies = [None, Some("idle"), None, Some("switch"), None, None][round % 6];
        let folder = spark.folder().join("warehouse/cut.db").join(&name);
        spark.run(&format!(
            "CREATE EXTERNAL TABLE {table} (id BIGINT) PARTITIONED BY (dt STRING) STORED AS PARQUET LOCATION 'file:{}'",
            folder.display()
        ));
        insert(spark, &table, 0);
        let policy = format!(
            "apiVersion: skein/v1\nkind: MigrationPolicy\nmetadata: {{ name: {name}, owner: team }}\nspec:\n  \
             source: {{ connection: legacy, include: [{table}] }}\n  target: {{ connection: {catalog}, name: 'moved.{{table}}' }}\n  \
             approval: {{ required: false, maxRemovedPercent: 100 }}\n  run: {{ attempts: 10 }}\n  follow: {{ every: 1s, settle: 1s }}\n  \
             cutover: {{ require: [], stop: command, quiet: 2s, probation: 1s, rename: {renames} }}\n"
        );
        let cli = fleet.nodes[0].cli();
        cli.run_with(&["apply", "-", "--wait"], &policy).ended_with(0);
        let request = json!({ "migrations": [cli.show(&table)["row"]["id"]] }).to_string();

        let mut inserts = std::thread::scope(|scope| {
            let writer = scope.spawn(|| write(spark, &table, &world.root().join(&name), defies));
            let number = fleet.client().call("POST", "/v1/cutovers", Some(&request), None).unwrap()["number"].clone();
            let step = 1 + random.below(7) as usize;
            let victim = if random.below(2) == 0 { fleet.leader() } else { random.pick(&[0, 1, 2]) };
            reach(&fleet, &number, step);
            println!("{table}: node {victim} is killed at {}", STEPS[step]);
            fleet.nodes[victim].kill();
            fleet.nodes[victim].restart();
            reach(&fleet, &number, STEPS.len() - 1);
            writer.join().unwrap()
        });

        fleet.active(3);
        let (cli, new) = (fleet.nodes[0].cli(), format!("{catalog}.{}.{name}", if renames { "cut" } else { "moved" }));
        let counts = || spark.ask(&format!("SELECT count(*), count(DISTINCT id), max(id) + 1 FROM {new}"))[0].clone();
        if defies.is_some() && counts()[0] != inserts * ROWS_PER_INSERT {
            println!("{table}: the write came after the hand-over");
            until("the late write is alerted", || (cli.show(&table)["problem"]["code"] == "LATE_WRITE").then_some(()));
            cli.run(&["cutover", &table, "--revert", "--yes"]).ended_with(0);
            cli.run(&["cutover", &table, "--yes"]).ended_with(0);
        }
        if renames && round % 4 == 2 {
            cli.run(&["cutover", &table, "--revert", "--yes"]).ended_with(0);
            spark.run(&format!("REFRESH TABLE {table}"));
            insert(spark, &table, inserts);
            inserts += 1;
            cli.run(&["cutover", &table, "--yes"]).ended_with(0);
        }
        insert(spark, &new, inserts);
        assert_eq!(counts(), Value::from(vec![(inserts + 1) * ROWS_PER_INSERT; 3]), "{table}");
        assert_eq!(
            spark.ask(&format!("SELECT count(*) FROM {new} VERSION AS OF 'skein-handover'"))[0][0],
            inserts * ROWS_PER_INSERT
        );

        let (files, old) = (contents(&folder), if renames { format!("{table}_skein_backup") } else { table.clone() });
        assert_eq!(spark.ask(&format!("SELECT count(*) FROM {old}"))[0][0], inserts * ROWS_PER_INSERT);
        let retired = until("its probation ends", || {
            Some(cli.run(&["retire", &table, "--yes", "-o", "json"])).filter(|answer| answer.code == 0)
        });
        assert_eq!(retired.json()["tables"][0]["isDropped"], true);
        assert!(
            spark.ask(&format!("SELECT 1 FROM {old}")).is_string() && contents(&folder) == files,
            "the entry goes, and the files stay"
        );
    }
    fleet.assert_agreement();
}

#[test]
fn a_metastores_tables_survive_the_retirement_of_their_neighbours_and_of_the_staging_database() {
    let spark = Metastore::shared();
    let world = World::empty();
    let folder = format!("file:{}/warehouse/ret.db", spark.folder().display());
    spark.run(&format!("CREATE DATABASE ret LOCATION '{folder}'"));
    spark.run(&format!("CREATE DATABASE ret_stage LOCATION 'file:{}/ret_stage'", world.lake().display()));
    for name in ["t_sound", "t_borrower", "t_renamed", "owner"] {
        spark.run(&format!(
            "CREATE EXTERNAL TABLE ret.{name} (id BIGINT) PARTITIONED BY (dt STRING) STORED AS PARQUET LOCATION '{folder}/{name}'"
        ));
        insert(spark, &format!("ret.{name}"), 0);
    }
    spark.run(&format!("ALTER TABLE ret.t_borrower ADD PARTITION (dt='1') LOCATION '{folder}/owner/dt=0'"));
    spark.run(&format!("ALTER TABLE ret.t_sound ADD PARTITION (dt='1') LOCATION '{folder}/elsewhere'"));
    insert(spark, "ret.t_sound", 1);
    let node = world.start_with(&skein_tests::Options {
        legacy: Some(format!("{}    cutover: {{ rename: true, drop: true }}\n", spark.source())),
        lake: Some(
            json!({ "kind": "iceberg", "hive": { "uris": [spark.uri()] }, "warehouse": world.lake() }).to_string(),
        ),
        ..Default::default()
    });
    let rules = "approval: { required: false }\ncutover: { require: [], quiet: 1s, probation: 1s, rename: true }";
    let policy = skein_tests::policy("ret", "ret.t_*", rules);
    node.cli.apply(&policy.replace("connection: lake", "connection: lake, name: 'ret_stage.{table}'"));
    let grants = |table: &str, users: &[&str]| -> Value {
        let (code, printed) = world.readers.run("spark/grants.py", &[&[spark.uri(), table], users].concat(), "");
        assert_eq!(code, 0, "{printed}");
        serde_json::from_str(&printed).unwrap()
    };
    let granted = grants("ret.t_sound", &["auditor", "analyst"]);
    assert_ne!(grants("ret_stage.t_sound", &["analyst"])["grants"], granted["grants"]);
    node.cli.run(&["cutover", "--policy", "ret", "--yes"]).ended_with(3);
    node.cli.run(&["cutover", "--policy", "ret", "--yes", "--confirm"]).ended_with(0);
    assert_eq!(grants("ret.t_sound", &[]), granted, "owner and grants go with the name");
    spark.run("DROP DATABASE ret_stage");
    spark.run("ALTER TABLE ret.t_renamed_skein_backup RENAME TO ret.kept");

    let retired = until("the probation ends", || {
        Some(node.cli.run(&["retire", "--policy", "ret", "--yes"])).filter(|one| !one.stderr.contains("probation"))
    });
    let printed = retired.ended_with(0).stdout;
    let removed =
        ["elsewhere", "t_sound"].map(|name| format!("rm -r '{}/.{name}.skein-retired'\n", folder.replace("file:", "")));
    assert!(printed.ends_with(&format!("in a shell\n{}", removed.concat())), "{printed}");
    assert!(printed.contains("ret.owner") && printed.contains("ret.kept") && !printed.contains("DROP"), "{printed}");
    let dropped = printed.lines().find_map(|line| line.strip_prefix("The catalog entry is dropped for "));
    assert!(dropped.is_some_and(|names| !names.contains(',')), "exactly one entry is dropped: {printed}");
}
