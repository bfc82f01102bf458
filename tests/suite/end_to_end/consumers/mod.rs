//! `skein consumers` without an engine: scans for CI, the cut-over's question, coding agents, dbt, and pull requests.

mod commits;
mod dbt;
mod forges;
mod screens;
mod usage;

use std::path::Path;

use serde_json::{Value, json};
use skein_tests::{Answer, Node, Options, World, policy, run};

const WRITER: &str = "INSERT INTO music.plays SELECT 1, 'a';\n";

/// A published table, whose `song` is `title` now.
fn migrated() -> (World, Node) {
    let world = World::with(&[("music.db/plays/0", "SELECT 1 AS id, 'a' AS song")]);
    let node = world.start();
    let rules = "schema: { rename: [{ from: song, to: title }] }\ncutover: { quiet: 1s }";
    node.cli.migrate(&policy("music", "music.*", rules));
    (world, node)
}

/// Takes a cut-over of the policy to where it waits for the writers to be stopped.
fn await_writers(node: &Node) {
    node.cli.run(&["cutover", "--policy", "music", "--yes"]).ended_with(3);
    let number = node.cli.document(&["cutovers"])[0]["number"].to_string();
    if node.cli.document(&["cutovers", &number])["waitsFor"] == "approve" {
        node.cli.run(&["cutover", "--policy", "music", "--approve"]).ended_with(0);
    }
    node.cli.run(&["cutovers", &number, "--wait"]).ended_with(3);
}

fn shell(node: &Node, folder: &Path, script: &str) -> Answer {
    let mut shell = node.cli.shell(script);
    shell.current_dir(folder).env("COLUMNS", "10000");
    run(shell, "")
}

#[test]
fn a_repositorys_ci_forbids_only_new_uses_and_needs_no_node() {
    let ((world, node), repository) = (migrated(), tempfile::tempdir().unwrap());
    let sh =
        |script: &str| shell(&node, repository.path(), &script.replace("{out}", &world.root().display().to_string()));
    sh("echo 'SELECT song FROM music.plays' >'a b.sql'; skein consumers mapping --policy music >{out}/mapping.json")
        .ended_with(0);
    let scan = "SKEIN_SERVER=http://127.0.0.1:1 skein consumers scan . --mapping {out}/mapping.json";
    sh(&format!("{scan} -o json >{{out}}/known.json")).ended_with(2);
    sh(&format!("{scan} --baseline {{out}}/known.json")).ended_with(0);
    let sarif =
        sh(&format!("echo 'SELECT id FROM music.plays' >'c d.sql'; {scan} --baseline {{out}}/known.json --sarif"))
            .ended_with(2)
            .json();
    let results = sarif["runs"][0]["results"].as_array().unwrap();
    assert_eq!(
        results
            .iter()
            .map(|one| &one["locations"][0]["physicalLocation"]["artifactLocation"]["uri"])
            .collect::<Vec<_>>(),
        ["c%20d.sql"]
    );
    let diff = sh("skein consumers rewrite . --policy music --diff && cat 'a b.sql'").ended_with(0).stdout;
    assert!(
        diff.contains("+SELECT title AS song FROM lake.music.plays\n")
            && diff.ends_with("\nSELECT song FROM music.plays\n"),
        "{diff}"
    );
    sh(&format!("skein consumers rewrite . --policy music && {scan}")).ended_with(0);
}

#[test]
fn a_cutover_names_the_writers_that_have_not_moved_and_needs_an_override() {
    let ((_world, node), repository) = (migrated(), tempfile::tempdir().unwrap());
    std::fs::write(repository.path().join("load.sql"), WRITER).unwrap();
    let report =
        |verb: &str| shell(&node, repository.path(), &format!("skein consumers {verb} . --policy music --report jobs"));
    let cutover = |more: &[&str]| node.cli.run(&[&["cutover", "--policy", "music", "--yes"], more].concat());
    report("scan").ended_with(2);
    assert!(cutover(&[]).ended_with(1).stdout.contains("jobs: load.sql:1 (music.plays)"));
    cutover(&["--ignore-writers"]).ended_with(3);
    assert!(node.cli.document(&["audit", "list"]).to_string().contains("writers have not moved: jobs: load.sql:1"));
    cutover(&["--abort"]).ended_with(0);
    report("rewrite").ended_with(0);
    cutover(&["--dry-run"]).ended_with(1);
    for (name, text, told) in [
        ("nightly", format!("hive -e \"{WRITER}\""), "jobs: nightly:1 (music.plays)"),
        ("any.sql", "INSERT INTO ${target} SELECT 1".to_owned(), "jobs: 1 file that is not understood"),
    ] {
        std::fs::write(repository.path().join(name), text).unwrap();
        report("scan").ended_with(2);
        assert!(cutover(&["--dry-run"]).ended_with(1).stdout.contains(told), "{told}");
        std::fs::remove_file(repository.path().join(name)).unwrap();
    }
    report("scan").ended_with(0);
    cutover(&["--dry-run"]).ended_with(0);
    let list =
        |more: &[&str]| -> Value { node.cli.document(&[&["consumers", "list", "--policy", "music"], more].concat()) };
    assert_eq!(
        (&list(&[])[0]["scan"]["consumers"][0]["state"], list(&["--forget", "jobs"])),
        (&json!("moved"), json!([]))
    );
}

#[test]
fn a_writer_under_a_keyed_hash_blocks_the_cutover_until_a_person_has_checked_it() {
    let world = World::with(&[("music.db/plays/dt=a/0", "SELECT 1 AS id, 'a' AS song")]);
    let more = "maskingKeys: { songs: { secret: a123456789abcdef0123456789abcdef } }\n".to_owned();
    let node = world.start_with(&Options { more, ..Options::default() });
    node.cli.migrate(&policy("music", "music.*", "schema: { mask: [{ column: song, with: keyedHash, key: songs }] }"));
    let repository = tempfile::tempdir().unwrap();
    let scan = |code: &str| {
        std::fs::write(repository.path().join("load.sql"), code).unwrap();
        shell(&node, repository.path(), "skein consumers scan . --policy music --report jobs -o json")
    };
    let cutover = || node.cli.run(&["cutover", "--policy", "music", "--yes", "--dry-run"]);
    let old = "INSERT OVERWRITE TABLE music.plays PARTITION (dt) SELECT id, song, dt FROM raw.plays;";
    let renamed = old.replace("music.plays", "lake.music.plays");
    for code in [old, &renamed] {
        let note = scan(code).ended_with(2).json()["uses"][0]["note"].to_string();
        assert!(note.contains("partitionOverwriteMode=dynamic"), "{note}");
        assert!(note.contains("write song as the policy's keyed hash"), "{note}");
        assert!(cutover().ended_with(1).stdout.contains("jobs: load.sql:1 (music.plays)"));
    }
    let edited =
        format!("SET spark.sql.sources.partitionOverwriteMode=dynamic;\n{}", renamed.replace("song", "hmac(song)"));
    let mark = scan(&edited).ended_with(2).json()["uses"][0]["doubts"][0]["mark"].as_str().unwrap().to_owned();
    scan(&format!("-- {mark}\n{edited}")).ended_with(0);
    cutover().ended_with(0);
}

#[test]
fn the_official_mcp_client_moves_a_repository_and_compares_the_tables() {
    let world = World::with(&[("music.db/plays/dt=a/0", "SELECT 1 AS id, 'secret' AS song")]);
    let node = world.start();
    node.cli.migrate(&policy("music", "music.*", "schema: { mask: [{ column: song, with: redact }] }"));
    let mut agent =
        node.cli.shell("\"$(\"$TOOLS/venv\" \"$TOOLS/checks/mcp.txt\")\" -B \"$TOOLS/checks/mcp_jobs.py\" move");
    agent.current_dir(world.root()).env("TOOLS", concat!(env!("CARGO_MANIFEST_DIR"), "/python"));
    agent.env("SOURCE", world.warehouse()).env("TARGET", world.lake());
    run(agent, "").ended_with(0);
}
