//! A first migration, by somebody who runs `skein assess` and from then on only the commands after `next:`.

use std::fs;
use std::path::Path;
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use serde_json::json;
use skein_tests::{Answer, Cli, World, free_address, run, until};

use crate::site::Metastore;

const MOST_COMMANDS: usize = 20;
const PROBATION: Duration = Duration::from_secs(5);
const TABLES: [&str; 8] = [
    "CREATE DATABASE kiosk LOCATION 'file:{folder}/warehouse/kiosk.db'",
    "CREATE EXTERNAL TABLE kiosk.raw (id INT, dt STRING) STORED AS TEXTFILE LOCATION 'file:{folder}/elsewhere/kiosk/in/raw'",
    "INSERT INTO kiosk.raw VALUES (1, 'a'), (2, 'b'), (3, 'b')",
    "CREATE EXTERNAL TABLE kiosk.days STORED AS ORC LOCATION 'file:{folder}/elsewhere/kiosk/dim/days' AS SELECT 'a' AS dt",
    "CREATE TABLE kiosk.sales (id INT) PARTITIONED BY (dt STRING) STORED AS PARQUET",
    "INSERT INTO kiosk.sales PARTITION (dt = 'a') VALUES (1)",
    "INSERT INTO kiosk.sales PARTITION (dt = 'b') VALUES (2)",
    "CREATE VIEW kiosk.recent AS SELECT id FROM kiosk.sales WHERE dt = 'b'",
];
const JOB: &str = "INSERT OVERWRITE TABLE kiosk.sales PARTITION (dt) SELECT id, dt FROM kiosk.raw WHERE dt = 'b';\n";

/// A terminal in the repository of the jobs.
struct Terminal<'a> {
    folder: &'a Path,
    /// The `export` that an earlier step has asked for.
    exports: String,
    node: Option<Child>,
    commands: Vec<String>,
}

impl Terminal<'_> {
    fn shell(&self, script: &str) -> Answer {
        let mut shell = Cli::alone().shell(&format!("{}\n{script}", self.exports));
        shell.current_dir(self.folder);
        run(shell, "")
    }

    /// Enters one line of a step, and returns what it prints.
    fn enter(&mut self, line: &str) -> String {
        assert_ne!(self.commands.last().map(String::as_str), Some(line), "a step repeats the last command");
        self.commands.push(line.to_owned());
        assert!(self.commands.len() <= MOST_COMMANDS, "{:#?}", self.commands);
        if let Some(node) = line.strip_suffix('&') {
            let mut shell = Cli::alone().shell(&format!("exec {node}"));
            self.node = Some(shell.current_dir(self.folder).stdin(Stdio::null()).spawn().expect("bash starts"));
            return String::new();
        }
        if line.starts_with("export ") {
            line.clone_into(&mut self.exports);
            return String::new();
        }
        // On a terminal, these commands ask.
        let asks = ["skein approve ", "skein cutover ", "skein retire "].iter().any(|verb| line.starts_with(verb));
        let answer = self.shell(&format!("exec 2>&1; {line}{}", if asks { " --yes" } else { "" }));
        println!("$ {line}\n{}", answer.stdout);
        assert!([0, 2, 3].contains(&answer.code), "{answer:?}");
        answer.stdout
    }
}

impl Drop for Terminal<'_> {
    fn drop(&mut self) {
        if let Some(node) = &mut self.node {
            _ = node.kill();
            _ = node.wait();
        }
    }
}

/// The sentence after the last `next:`, and its commands.
#[track_caller]
fn next_step(said: &str) -> (String, Vec<String>) {
    let (_, step) = said.rsplit_once("next: ").unwrap_or_else(|| panic!("a dead end:\n{said}"));
    let is_command = |line: &&str| ["  skein", "  export ", "  for "].iter().any(|start| line.starts_with(start));
    let (commands, sentence): (Vec<&str>, Vec<&str>) = step.lines().partition(is_command);
    assert!(!commands.is_empty(), "a dead end:\n{said}");
    (sentence.concat(), commands.iter().map(|line| line.trim().to_owned()).collect())
}

/// Another policy, whose table waits for an approval. That is more urgent than most steps of the first one.
fn apply_other_policy(terminal: &Terminal<'_>) {
    let policy = skein_tests::policy("other", "kiosk.days", "")
        .replace("connection: lake", "connection: lake, name: kiosk_other.days");
    fs::write(terminal.folder.join("../other.yaml"), policy).expect("it can be written");
    terminal.shell("skein apply ../other.yaml --wait").ended_with(3);
}

#[test]
fn the_printed_steps_lead_from_an_assessment_to_the_retirement() {
    let spark = Metastore::shared();
    TABLES.iter().for_each(|statement| spark.run(statement));
    let world = World::empty();
    let jobs = world.root().join("jobs");
    fs::create_dir(&jobs).unwrap();
    fs::write(jobs.join("load.sql"), JOB).unwrap();
    fs::write(jobs.join("report.sql"), "SELECT count(*) FROM kiosk.recent JOIN kiosk.days;\n").unwrap();
    let mut terminal = Terminal { folder: &jobs, exports: String::new(), node: None, commands: Vec::new() };
    let commit = "git add -A && git -c user.name=a -c user.email=a@example.com commit -qm jobs";
    terminal.shell(&format!("git init -q -b main && {commit}")).ended_with(0);

    let mut said = terminal.enter(&format!("skein assess {} --include 'kiosk.*'", spark.uri()));
    assert!(said.contains("3 of 3 tables are ready to migrate."), "{said}");
    let (_, init) = next_step(&said);
    let home = world.root().join("home");
    let in_home = init[0].replace("--target lake", &format!("--target {}", world.lake().display()));
    said = terminal.enter(&format!("{in_home} --dir {} --listen {}", home.display(), free_address()));
    let config = fs::read_to_string(home.join("skein-node.yaml")).unwrap();
    let folder = spark.folder().display();
    let roots =
        format!("allowedRoots:\n    - {folder}/elsewhere/kiosk\n    - {folder}/warehouse/kiosk.db\n    cutover:");
    assert!(config.contains(&roots), "{config}");
    // The only edit of the policy shortens its waiting times.
    let policy = fs::read_to_string(home.join("policy.yaml")).unwrap();
    let times = format!("  cutover:\n    quiet: 1s\n    probation: {}s\n", PROBATION.as_secs());
    let policy = policy.replace("  cutover:\n", &times).replace("every: 1h", "every: 1h, settle: 1s");
    fs::write(home.join("policy.yaml"), policy).unwrap();

    while !said.contains("3 of 3 tables retired") {
        let (sentence, commands) = next_step(&said);
        assert!(!said.contains("policy other") && !commands.concat().contains(" other"), "{said}");
        if sentence.contains("answer the question") {
            fs::write(jobs.join(".skein-engines"), "*.sql: spark\n").unwrap();
        }
        if sentence.contains("make the edits") {
            terminal.shell("git checkout -qb iceberg").ended_with(0);
        }
        if sentence.starts_with("commit") {
            terminal.shell(commit).ended_with(0);
        }
        if said.contains("Then merge") {
            terminal.shell("git branch -f main iceberg").ended_with(0);
        }
        if sentence.contains("after the probation") {
            let began = Instant::now();
            until("the probation has ended", || (began.elapsed() > PROBATION).then_some(()));
        }
        said = commands.iter().map(|line| terminal.enter(line)).collect();
        assert!(!said.contains("kiosk.recent"), "the view needs no edit:\n{said}");
        if commands[0].starts_with("skein apply") {
            apply_other_policy(&terminal);
        }
    }

    let job = terminal.shell("git show main:load.sql").ended_with(0).stdout;
    let settings = json!({
        "spark.sql.catalog.spark_catalog": "org.apache.iceberg.spark.SparkSessionCatalog",
        "spark.sql.catalog.spark_catalog.type": "hive",
        "spark.sql.catalog.lake": "org.apache.iceberg.spark.SparkCatalog",
        "spark.sql.catalog.lake.type": "hive",
    });
    spark.run(&format!(
        "!python for key, value in {settings}.items(): spark.conf.set(key, value)\n\
         for statement in filter(str.strip, {}.split(';')): spark.sql(statement)\n\
         found = [sorted(row.id for row in spark.table(name).collect()) for name in ('kiosk.sales', 'kiosk.recent')]\n\
         assert found == [[1, 2, 3], [2, 3]], found",
        json!(job)
    ));
}
