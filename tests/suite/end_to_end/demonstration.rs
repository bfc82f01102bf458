//! The first command of the README, judged by DuckDB and pyiceberg.

use std::path::Path;

use serde_json::Value;
use skein_tests::{Answer, Cli, Readers};

const DATASETS: &str = "6";

fn demo(folder: &Path) -> Answer {
    let folder = folder.to_str().expect("paths of tests are texts");
    Cli::alone().run(&["demo", "--dir", folder, "--datasets", DATASETS, "--rows", "5000", "--exit"])
}

#[test]
fn the_demonstration_commits_every_dataset_and_two_pairs_of_readers_agree_with_its_source() {
    let folder = tempfile::tempdir().expect("a folder can be made");
    let first = demo(folder.path()).ended_with(0);
    assert!(first.stdout.contains("6 of 6 tables are published"), "{}", first.stdout);
    for part in [
        "3 Skein nodes are running",
        "- exact duplicates",
        "approves 6 plans",
        "6 of 6 tables can be copied",
        "playlists.playlist_0001 has to wait",
        "5 tables are proved once more and cut over",
        "5 old tables are retired",
        "read day as a date in the format dd/MM/yyyy",
        "3 of the 3 tables are published",
    ] {
        assert!(first.stdout.contains(part), "{part}: {}", first.stdout);
    }
    assert_is_a_story(&first);
    assert_lake_equals_source(folder.path());
    let ignored = std::fs::read_to_string(folder.path().join(".gitignore"));
    assert_eq!(ignored.expect("a demonstration in a repository is no change of it"), "*\n");

    // Again in the same folder: what is published is left alone.
    let before = skein_tests::contents(&folder.path().join("lake"));
    let second = demo(folder.path()).ended_with(0);
    assert!(second.stdout.contains("nothing new to migrate"), "{}", second.stdout);
    assert!(second.stdout.contains("6 of 6 tables are published"), "{}", second.stdout);
    let after = skein_tests::contents(&folder.path().join("lake"));
    let changed: Vec<_> =
        after.iter().filter(|(path, content)| before.get(*path) != Some(*content)).map(|(path, _)| path).collect();
    let data: Vec<_> = changed.iter().filter(|path| path.extension().is_some_and(|e| e == "parquet")).collect();
    assert!(data.is_empty(), "{data:?}");
}

#[test]
fn the_live_demonstration_shows_a_round_for_each_write() {
    let folder = tempfile::tempdir().unwrap();
    let arguments = [
        "demo",
        "--dir",
        folder.path().to_str().unwrap(),
        "--datasets",
        "2",
        "--rows",
        "300",
        "--nodes",
        "1",
        "--live",
        "--verbose",
        "--exit",
    ];
    let shown = Cli::alone().run(&arguments).ended_with(0).stdout;
    for round in [
        "added dt=2024-01-04",
        "changed dt=2024-01-04",
        "dropped dt=2024-01-04",
        "CREATE",
        "target read back",
        "xxhash64",
        "iceberg_scan",
    ] {
        assert!(shown.contains(round), "{round}: {shown}");
    }
}

/// It is short, and has neither counters nor the words of the consensus protocol.
#[track_caller]
fn assert_is_a_story(answer: &Answer) {
    let screen = format!("{}{}", answer.stdout, answer.stderr);
    assert!(screen.lines().count() <= 60, "{screen}");
    for word in ["progress:", "batches", "have answered", "quorum", "(term "] {
        assert!(!screen.contains(word), "{word}: {screen}");
    }
}

fn assert_lake_equals_source(folder: &Path) {
    let path = |relative: &str| folder.join(relative).to_str().expect("paths of tests are texts").to_owned();
    let arguments = [
        "--warehouse",
        &path("legacy/warehouse"),
        "--description",
        &path("legacy/metastore.json"),
        "--catalog",
        &path("lake/catalog.db"),
        "--all",
        "--add",
        "description=''",
        "--distinct",
    ];
    let (code, text) = Readers::default().run("compare.py", &arguments, "");
    let report: Value = serde_json::from_str(&text).expect("it prints JSON");
    assert_eq!(code, 0, "{report:#}");
    assert_eq!(report["totals"]["agree"].to_string(), DATASETS, "{report:#}");
    let rows = |table: &Value| table["verdicts"][0]["rows"]["found"].as_u64().expect("it was counted");
    let tables = report["tables"].as_array().expect("a list");
    assert!(tables.iter().all(|table| rows(table) > 4000), "{report:#}");
    assert!(tables.iter().any(|table| rows(table) < 5000), "duplicates were there to be dropped: {report:#}");
}

#[test]
fn a_folder_that_was_not_made_by_a_demonstration_is_left_alone() {
    let folder = tempfile::tempdir().expect("a folder can be made");
    std::fs::write(folder.path().join("thesis.txt"), "mine").expect("it can be written");
    let answer = demo(folder.path()).ended_with(1);
    assert!(answer.stderr.contains("was not made by a demonstration"), "{}", answer.stderr);
    assert_eq!(skein_tests::contents(folder.path()).len(), 1);
}

#[test]
fn the_elastic_demonstration_asks_for_nodes_gives_them_back_and_draws_the_curve() {
    let folder = tempfile::tempdir().expect("a folder can be made");
    let path = folder.path().to_str().expect("it is a text");
    let words =
        ["demo", "--dir", path, "--elastic", "--max-nodes", "3", "--datasets", "60", "--rows", "5000", "--exit"];
    let answer = Cli::alone().run(&words).ended_with(0);
    assert_is_a_story(&answer);
    let said = answer.stdout;
    for expected in ["the fleet asks for 3 nodes", "60 of 60 tables are published", "   2 │"] {
        assert!(said.contains(expected), "{said}");
    }
}
