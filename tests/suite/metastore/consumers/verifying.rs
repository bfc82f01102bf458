//! Jobs of masked tables on real Spark: what `consumers verify` compares and leaves behind, and an edit that is merged too early.

use std::fs;
use std::path::PathBuf;
use std::sync::LazyLock;

use serde_json::{Value, json};
use skein_tests::{Answer, Node, Options, World, contents, policy, run, until};

use crate::site::{CALL_SECONDS, Metastore};

const EMAIL: &str = "ada@example.org";
/// Each table has a policy of its name, which masks `email`. The flag says whether the table keeps its name.
const MASKED: [(&str, bool); 4] = [("users", true), ("members", false), ("accounts", true), ("guests", false)];

struct Crm {
    node: Node,
    world: World,
}

static CRM: LazyLock<Crm> = LazyLock::new(|| {
    let (spark, world) = (Metastore::shared(), World::empty());
    for database in ["crm", "crm_scratch"] {
        spark.run(&format!("CREATE DATABASE {database} LOCATION 'file:{{folder}}/warehouse/{database}.db'"));
    }
    for table in MASKED.map(|(table, _)| table).into_iter().chain(["customers"]) {
        spark.run(&format!(
            "CREATE EXTERNAL TABLE crm.{table} (id INT, email STRING) PARTITIONED BY (dt STRING) STORED AS PARQUET
             LOCATION 'file:{{folder}}/warehouse/crm.db/{table}'"
        ));
        spark.run(&format!("INSERT INTO crm.{table} VALUES (1, '{EMAIL}', 'a'), (2, 'bo@example.org', 'b')"));
    }
    spark.run("CREATE VIEW crm.users_shown AS SELECT id, email FROM crm.users");
    let hive = json!({ "uris": [spark.uri()], "callSeconds": CALL_SECONDS });
    let node = world.start_with(&Options {
        legacy: Some(format!("{}    cutover: {{ rename: true }}\n", spark.source())),
        lake: Some(json!({ "kind": "iceberg", "hive": hive, "warehouse": world.lake() }).to_string()),
        ..Options::default()
    });
    for (table, renames) in MASKED {
        let rules = format!(
            "approval: {{ required: false }}\naccept: [unkeyedHashes]\nschema: {{ mask: [{{ column: email, with: hash }}] }}\n\
             cutover: {{ require: [], quiet: 1s, rename: {renames} }}"
        );
        let document = policy(table, &format!("crm.{table}*"), &rules);
        node.cli.apply(&document.replace("connection: lake", "connection: lake, name: 'crm_new.{table}'"));
        node.cli.expect(&format!("crm.{table}"), "committed", "");
    }
    Crm { node, world }
});

/// A connection to Spark, set up as the manual says for tables that keep their names, or for tables that do not.
fn engine(keeps_names: bool) -> Value {
    let spark = Metastore::shared();
    let mut engine = json!({ "address": spark.engine()["address"], "settings": {} });
    let catalogs = [("lake", "SparkCatalog"), ("spark_catalog", "SparkSessionCatalog")];
    for (catalog, class) in catalogs.into_iter().take(if keeps_names { 2 } else { 1 }) {
        let class = format!("org.apache.iceberg.spark.{class}");
        for (key, value) in [("", &*class), (".type", "hive"), (".uri", spark.uri()), (".cache-enabled", "false")] {
            engine["settings"][format!("spark.sql.catalog.{catalog}{key}")] = value.into();
        }
    }
    engine
}

impl Crm {
    /// Runs a script in a new repository, whose last commit has `old` as `file`. `{table}` in the code stands for the policy's table.
    fn in_repository(&self, table: &str, (file, old): (&str, &str), script: &str) -> Answer {
        let folder = tempfile::tempdir_in(self.world.root()).expect("it can be made");
        let connection = folder.path().with_extension("yaml");
        fs::write(&connection, engine(MASKED.contains(&(table, true))).to_string()).expect("it can be written");
        fs::write(folder.path().join(file), old.replace("{table}", &format!("crm.{table}")))
            .expect("it can be written");
        let script = script.replace("{policy}", &format!("--policy {table} -o json"));
        let script = script.replace("{engine}", &format!("--hiveserver2 {}", connection.display()));
        let mut shell = self.node.cli.shell(&format!(
            "git init -q && git add . && git -c user.name=t -c user.email=t@example.org commit -qm t && {script}"
        ));
        shell.current_dir(folder.path());
        run(shell, "")
    }

    /// Verifies a person's edit.
    fn verify(&self, table: &str, old: &str, new: &str) -> Answer {
        let verify = "skein consumers verify . --since HEAD {policy} {engine} --scratch crm_scratch";
        self.in_repository(table, ("a.sql", old), &format!("cat >a.sql <<'END'\n{new}\nEND\n{verify}"))
    }

    fn rewritten(&self, table: &str, (file, old): (&str, &str)) -> String {
        let script = format!("skein consumers rewrite . {{policy}} >/dev/null && cat {file}");
        self.in_repository(table, (file, old), &script).ended_with(0).stdout
    }

    /// Spark's answer to a statement: `{"Ok": rows}` or `{"Err": why}`.
    fn ask(&self, sql: &str) -> Value {
        let input = format!("{}\n{}\n", engine(true), json!([sql, sql.starts_with("SELECT")]));
        let answer = run(self.node.cli.shell("skein-node sql 300"), &input).ended_with(0);
        serde_json::from_str(answer.stdout.lines().nth(1).expect("it answers")).expect("it is JSON")
    }

    fn cut_over(&self, table: &str) -> Answer {
        let arguments = ["cutover", "--policy", table, "--yes", "--ignore-writers"];
        let requested = self.node.cli.run(&arguments);
        if requested.stdout.contains("waits until") {
            self.node.cli.run(&["cutover", "--policy", table, "--yes", "--confirm"])
        } else {
            requested
        }
    }
}

/// The files of scratch tables. Other tests verify writers in other databases.
fn scratch_files() -> Vec<PathBuf> {
    contents(&Metastore::shared().folder().join("warehouse/crm_scratch.db")).into_keys().collect()
}

#[test]
fn a_join_that_a_mask_breaks_differs_and_the_mask_is_named() {
    let join =
        "SELECT count(*) AS n, count(u.id) AS known FROM crm.customers c LEFT JOIN {table} u ON c.email = u.email";
    let mask = json!([{ "table": "crm.users", "effect": { "changes": "email" } }]);
    let new = join.replace("{table}", "crm.users /* iceberg */");
    let broken = CRM.verify("users", join, &new).json();
    assert_eq!(broken["uses"][0]["level"], "differs", "{broken:#}");
    assert_eq!(broken["uses"][0]["causes"], mask, "{broken:#}");

    let repaired = CRM.verify("users", join, &new.replace("c.email = u.email", "u.email = sha2(c.email, 256)"));
    let repaired = repaired.ended_with(0).json();
    assert_eq!(repaired["uses"][0]["level"], "sameResult");
    assert_eq!(repaired["coverage"], json!({ "edits": 1, "notRun": 0 }));

    let also_wrong = CRM.verify("users", join, &format!("{new} WHERE c.id = 1")).json();
    assert_eq!(also_wrong["uses"][0]["level"], "differs");
    assert_eq!(also_wrong["uses"][0]["causes"], Value::Null, "the mask does not explain the lost row");

    let failing = "SELECT CAST(raise_error(email) AS string) AS x FROM {table}";
    let failed = CRM.verify("users", failing, &failing.replace("{table}", "crm.users /* iceberg */"));
    assert!(failed.stdout.contains("the old code fails"), "{failed:?}");
    assert!(!format!("{failed:?}").contains("@example.org"), "{failed:?}");

    let views =
        CRM.in_repository("users", ("a.sql", ""), "skein consumers views {policy} {engine}").ended_with(3).json();
    assert_eq!(views[0]["level"], "differs", "{views:#}");
    assert_eq!(views[0]["causes"], mask);
}

#[test]
fn a_writer_that_masks_gives_the_same_result_and_no_scratch_file_is_left() {
    let insert = "INSERT INTO {table} SELECT id, email, dt FROM crm.customers";
    for table in ["users", "members"] {
        let masking = CRM.rewritten(table, ("a.sql", insert));
        let failing = masking.replace("SELECT id, email, dt", "SELECT id, CAST(raise_error(email) AS string), dt");
        for (new, level) in [(masking, "sameResult"), (failing, "differs")] {
            let verified = CRM.verify(table, insert, &new);
            assert_eq!(verified.json()["uses"][0]["level"], level, "{verified:?}");
            assert_eq!(scratch_files(), [] as [PathBuf; 0], "{new}");
            assert!(!format!("{verified:?}").contains("@example.org"), "{verified:?}");
        }
        let rows = CRM.ask(&format!("SELECT CAST(count(email) AS string) FROM crm.{table}"));
        assert_eq!(rows, json!({ "Ok": [["2"]] }), "the source keeps its files");
    }
}

#[test]
fn an_edited_writer_of_a_kept_name_fails_before_the_cutover_and_after_a_revert() {
    let insert = CRM.rewritten("accounts", ("a.sql", &format!("INSERT INTO {{table}} SELECT 3, '{EMAIL}', 'c'")));
    let job = format!("spark.sql(\"SELECT 4, '{EMAIL}', 'c'\").write.insertInto('{{table}}')");
    let job = CRM.rewritten("accounts", ("a.py", &job));
    let session = format!("for pair in {}.items(): spark.conf.set(*pair)", engine(true)["settings"]);
    let run_job = || Metastore::shared().try_run(&format!("!python {session}\n{job}"));
    let both_fail = || {
        assert!(CRM.ask(&insert)["Err"].is_string(), "it has written the Hive table: {insert}");
        assert!(run_job().is_string(), "it has written the Hive table: {job}");
        assert_eq!(CRM.ask("SELECT CAST(count(*) AS string) FROM crm.accounts"), json!({ "Ok": [["2"]] }));
    };
    both_fail();
    CRM.cut_over("accounts").ended_with(0);
    CRM.node.cli.run(&["cutover", "--policy", "accounts", "--revert", "--yes"]).ended_with(0);
    both_fail();

    CRM.cut_over("accounts").ended_with(0);
    assert_eq!(CRM.ask(&insert), json!({ "Ok": [] }));
    assert_eq!(run_job(), Value::Null);
    let masked_once = format!("SELECT CAST(count(*) AS string) FROM crm.accounts WHERE email = sha2('{EMAIL}', 256)");
    assert_eq!(CRM.ask(&masked_once), json!({ "Ok": [["3"]] }));
}

#[test]
fn an_early_write_under_a_new_name_stops_the_cutover_and_one_after_a_revert_pauses_the_table() {
    let insert = CRM.rewritten("guests", ("a.sql", &format!("INSERT INTO {{table}} SELECT 3, '{EMAIL}', 'c'")));
    let problem = || CRM.node.cli.outcome("crm.guests").1;
    let published =
        CRM.ask("SELECT CAST(max(snapshot_id) AS string) FROM lake.crm_new.guests.refs WHERE name = 'main'");
    assert_eq!(CRM.ask(&insert), json!({ "Ok": [] }));
    let refused = CRM.cut_over("guests");
    assert_ne!(refused.code, 0, "{refused:?}");
    assert_eq!(problem(), "TARGET_MODIFIED", "{refused:?}");

    let snapshot = published["Ok"][0][0].as_str().unwrap();
    assert!(CRM.ask(&format!("CALL lake.system.set_current_snapshot('crm_new.guests', {snapshot})"))["Err"].is_null());
    CRM.node.cli.act("resume", "crm.guests");
    CRM.cut_over("guests").ended_with(0);
    CRM.node.cli.run(&["cutover", "--policy", "guests", "--revert", "--yes"]).ended_with(0);
    assert_eq!(CRM.ask(&insert), json!({ "Ok": [] }));
    CRM.node.cli.run(&["sync", "crm.guests"]);
    until("the write is noticed", || (problem() == "TARGET_MODIFIED").then_some(()));
}
