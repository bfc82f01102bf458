//! The record of a table's whole life: its bundle with the bundle's own checks, the audit log, and its ended cut-overs.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use serde_json::{Value, json};
use skein_tests::{Cli, World, policy, python, until};

use crate::lifecycle::{PLAYS, drop_day, follow, sync, three_days, write};

/// An unpacked bundle of the policy.
struct Bundle {
    root: PathBuf,
    /// The folder of its only table.
    table: PathBuf,
}

impl Bundle {
    fn download(world: &World, cli: &Cli) -> Self {
        let archive = world.root().join("bundle.tar.gz");
        let root = world.root().join("skein-music");
        if root.exists() {
            fs::remove_dir_all(&root).expect("the last bundle can be removed");
        }
        cli.run(&["bundle", "--policy", "music", "--file", &archive.to_string_lossy()]).ended_with(0);
        let unpacked = Command::new("tar").arg("xzf").arg(&archive).current_dir(world.root()).status();
        assert!(unpacked.expect("tar runs").success());
        let mut tables = fs::read_dir(root.join("migrations")).expect("it has tables");
        let table = tables.next().expect("it has a table").expect("it can be listed").path();
        Self { root, table }
    }

    fn text(&self, name: &str) -> String {
        fs::read_to_string(self.table.join(name)).unwrap_or_else(|error| panic!("{name}: {error}"))
    }

    fn json(&self, name: &str) -> Value {
        serde_json::from_str(&self.text(name)).expect("it is JSON")
    }

    fn count(&self, folder: &str) -> usize {
        fs::read_dir(self.table.join(folder)).map_or(0, Iterator::count)
    }

    fn run(&self, command: &str) -> skein_tests::Answer {
        let duckdb = format!("{} {}/python/checks/duckdb_shell.py", python().display(), env!("CARGO_MANIFEST_DIR"));
        let mut shell = Command::new("sh");
        shell.args(["-c", command]).env("DUCKDB", duckdb).current_dir(&self.root);
        skein_tests::run(shell, "")
    }
}

/// Runs the commands of the bundle's README, apart from the one that needs Spark, and compares the bundle with the table.
#[track_caller]
fn checked_bundle(world: &World, cli: &Cli, rows: u64) -> Bundle {
    let bundle = Bundle::download(world, cli);
    assert!(bundle.text("target.expected").ends_with(&format!(" {rows}\n")), "{}", bundle.text("target.expected"));
    let readme = fs::read_to_string(bundle.root.join("README.md")).expect("it has a README");
    let commands = readme.lines().filter(|line| line.starts_with("./check.sh") && !line.contains("spark-sql"));
    let printed: String = commands.map(|command| bundle.run(command).ended_with(0).stdout).collect();
    let passed = "All files are as they were written.\n1 plans are as they were approved.\nAll 1 targets are as they were recorded.\n";
    assert_eq!(printed, passed);
    assert_eq!(json!(bundle.count("rounds")), follow(cli)["rounds"]);
    assert_eq!(bundle.json("evidence.json")["found"]["rows"], 300);
    let batches = fs::read_dir(bundle.table.join("batches")).expect("it has the batches of the first copy");
    let batches = batches.map(|file| bundle.json(&file.expect("it can be listed").path().to_string_lossy()));
    assert_eq!(batches.filter_map(|batch| batch["evidence"]["found"]["rows"].as_u64()).sum::<u64>(), 300);
    bundle
}

#[test]
fn a_bundle_passes_its_own_checks_from_the_first_copy_to_the_retirement() {
    let world = three_days();
    let node = world.start();
    let cli = &node.cli;
    let rules =
        "approval: { required: true }\nfollow: { every: 7d, settle: 1s }\ncutover: { quiet: 1s, probation: 1s }";
    cli.apply(&policy("music", "music.*", rules));
    cli.approve(PLAYS);
    assert!(!checked_bundle(&world, cli, 300).table.join("missing.txt").exists());

    let small: Vec<String> = (0..6).map(|file| format!("dt=4/{file}")).collect();
    for (path, from) in small.iter().zip((1_000..).step_by(100)) {
        write(&world, &[(path, from)], "");
        sync(cli);
    }
    let bundle = checked_bundle(&world, cli, 900);
    assert_eq!(bundle.json("rounds/6.json")["table"]["rows"], 900);
    assert!(bundle.text("missing.txt").starts_with("source.sql: "));

    drop_day(&world, 1);
    drop_day(&world, 2);
    cli.run(&["sync", PLAYS]);
    until("the round asks", || (cli.phase(PLAYS) == "approval").then_some(()));
    assert_eq!(checked_bundle(&world, cli, 900).count("plans"), 1, "the plan that waits");
    cli.approve(PLAYS);
    let bundle = checked_bundle(&world, cli, 700);
    assert_eq!(bundle.count("plans"), 1, "the plan of the first copy");
    fs::write(bundle.table.join("plan.json"), "{}").unwrap();
    bundle.run("./check.sh approvals").ended_with(1);

    write(&world, &[("dt=5/a", 500)], "");
    let round = sync(cli)["number"].to_string();
    cli.run(&["rollback", PLAYS, "--round", &round, "--yes"]).ended_with(0);
    checked_bundle(&world, cli, 700);
    let found = cli.document(&["audit", "list", "--text", "DT=5"])["items"].take();
    assert_eq!(found[0]["subject"], format!("policy music: {PLAYS}, round {round} (dt=5)"));
    assert_eq!(found[0]["partitions"], json!(["dt=5"]));
    cli.act("resume", PLAYS);
    sync(cli);
    world.outside(&["append", PLAYS]);
    checked_bundle(&world, cli, 800);
    cli.run(&["verify", PLAYS, "--repair"]).ended_with(0);
    checked_bundle(&world, cli, 800);

    cli.run(&["cutover", PLAYS, "--yes"]).ended_with(3);
    cli.run(&["cutover", PLAYS, "--yes", "--approve"]);
    cli.run(&["cutovers", "1", "--wait"]).ended_with(3);
    cli.run(&["cutover", PLAYS, "--yes", "--confirm"]).ended_with(0);
    world.outside(&["append", PLAYS]);
    until("the source is retired", || (cli.run(&["retire", PLAYS, "--yes"]).code == 0).then_some(()));
    let bundle = checked_bundle(&world, cli, 800);
    assert!(bundle.json("retirement.json").is_object());
    assert!(bundle.text("verification.json").contains(r#""depth":"final""#));
    let page = bundle.text("report.html");
    assert!(page.contains("compacted 6 files"), "{page}");
    assert!(!page.contains("href=\"/"), "{page}");
    cli.run(&["audit", "verify"]).ended_with(0);
}
