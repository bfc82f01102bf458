//! `verify` against each kind of damage, and the repair of it.

mod record;

use std::fs;
use std::path::PathBuf;

use serde_json::{Value, json};
use skein_tests::{Cli, Options, World, contents, policy};

use super::{NO_APPROVAL, PLAYS, followed, three_days, write};

/// Runs a verification that must end with `code`, and returns its report.
#[track_caller]
pub(super) fn verify(cli: &Cli, more: &[&str], code: i32) -> Value {
    cli.run(&[&["verify", PLAYS, "-o", "json"], more].concat()).ended_with(code).json()["tables"][0]["verification"]
        .clone()
}

fn data_files(world: &World) -> Vec<PathBuf> {
    let mut files: Vec<PathBuf> = contents(&world.lake()).into_keys().collect();
    files.retain(|path| path.extension().is_some_and(|ending| ending == "parquet"));
    files
}

/// Runs a test on a table that was published without `follow`, whose files mix partitions, and on a followed one.
fn with_both_kinds(test: impl Fn(&World, &Cli)) {
    for document in [policy("music", "music.*", NO_APPROVAL), followed("")] {
        let world = three_days();
        let node = world.start();
        node.cli.apply(&document);
        test(&world, &node.cli);
    }
}

#[track_caller]
pub(super) fn assert_repaired(world: &World, cli: &Cli) {
    assert_eq!(verify(cli, &["--repair"], 0)["summary"], "equal: 300 rows were read on each side");
    cli.expect(PLAYS, "committed", "");
    world.agrees(&[PLAYS], &[]);
}

#[test]
fn an_untouched_table_and_a_compacted_one_are_equal_and_the_report_says_when() {
    with_both_kinds(|world, cli| {
        let before = contents(&world.lake());
        assert_eq!(verify(cli, &[], 0)["findings"], json!([]));
        assert_eq!(verify(cli, &["--quick"], 0)["depth"], "quick");
        assert!(contents(&world.lake()) == before, "a verification leaves nothing behind");
        world.outside(&["compact", PLAYS]);
        verify(cli, &["--quick"], 0);
        verify(cli, &[], 0);
        let verdict = cli.document(&["report", PLAYS])["verdict"].to_string();
        assert!(verdict.contains("Verified at 20") && verdict.contains("300 rows were read"), "{verdict}");
    });
}

#[test]
fn a_missing_file_is_found_by_metadata_and_by_reading() {
    with_both_kinds(|world, cli| {
        fs::remove_file(&data_files(world)[0]).unwrap();
        for more in [&["--quick"][..], &[]] {
            let finding = verify(cli, more, 3)["findings"][0].clone();
            assert!(finding["what"].to_string().contains("missing") && finding["partition"].is_string(), "{finding}");
        }
        cli.expect(PLAYS, "paused", "DIFFERENCE");
        assert!(!cli.run(&["report", PLAYS]).stdout.contains("equals its source"));
        assert_repaired(world, cli);
    });
}

#[test]
fn a_changed_byte_is_found_by_reading() {
    with_both_kinds(|world, cli| {
        let file = &data_files(world)[1];
        let mut bytes = fs::read(file).unwrap();
        bytes[40] ^= 1;
        fs::write(file, bytes).unwrap();
        verify(cli, &["--quick"], 0);
        assert_eq!(verify(cli, &[], 3)["findings"].as_array().unwrap().len(), 1);
        verify(cli, &["--quick"], 3);
        cli.expect(PLAYS, "paused", "DIFFERENCE");
        assert_repaired(world, cli);
    });
}

#[test]
fn a_deleted_row_and_a_foreign_row_are_shown() {
    with_both_kinds(|world, cli| {
        world.outside(&["delete", PLAYS, "id = 205"]);
        assert_eq!(verify(cli, &["--quick"], 3)["summary"], "different: dt=2: another writer has deleted 1 row");
        assert_eq!(
            verify(cli, &[], 3)["findings"][0]["samples"],
            json!([{ "isSource": true, "values": ["205", "song 5", "2"] }])
        );
        assert_repaired(world, cli);

        world.outside(&["append", PLAYS]);
        verify(cli, &["--quick"], 3);
        let shown = cli.run(&["verify", PLAYS]).ended_with(3).stdout;
        assert!(
            shown.contains("the source gives 100 rows, and the table has 101") && shown.contains("\ntarget "),
            "{shown}"
        );
        assert_repaired(world, cli);
    });
}

#[test]
fn a_source_file_that_changed_without_its_size_or_time_is_found_with_its_column() {
    let world = World::empty();
    let file = world.warehouse().join("music.db/plays/dt=1/a");
    let put = |title: &str| {
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(&file, format!("1\u{1}one\n2\u{1}{title}\n")).unwrap();
        fs::File::options()
            .write(true)
            .open(&file)
            .unwrap()
            .set_modified(std::time::UNIX_EPOCH + std::time::Duration::from_secs(1_700_000_000))
            .unwrap();
    };
    put("two");
    let columns = json!([{ "name": "id", "type": "bigint" }, { "name": "title", "type": "string" }]);
    let (serde, keys) = ("org.apache.hadoop.hive.serde2.lazy.LazySimpleSerDe", json!({ "dt": "string" }));
    let table = json!({ "serde": serde, "input_format": "org.apache.hadoop.mapred.TextInputFormat", "columns": columns, "partition_columns": keys });
    world.describe(&json!({ "tables": { "music.plays": table } }));
    let node = world.start();
    let viewer = node.cli.document(&["token", "create", "vera", "--role", "viewer"]);
    node.cli.apply(&policy("music", "music.*", NO_APPROVAL));
    put("too");
    let finding = verify(&node.cli, &[], 3)["findings"][0].clone();
    assert_eq!((&finding["partition"], &finding["columns"]), (&json!("dt=1"), &json!(["title"])));
    assert_eq!([&finding["samples"][0]["values"][1], &finding["samples"][1]["values"][1]], ["too", "two"]);
    let seen = node
        .cli
        .shell(&format!("unset SKEIN_TOKEN_FILE; SKEIN_TOKEN={} skein verify {PLAYS} --last", viewer["token"]))
        .output()
        .unwrap();
    let seen = String::from_utf8(seen.stdout).unwrap();
    assert!(seen.contains("title") && !seen.contains("too"), "a viewer sees no row: {seen}");
    verify(&node.cli, &["--repair"], 0);
    assert_eq!(world.outside(&["count", PLAYS, "title = 'too'"]), 1);
}

#[test]
fn check_batches_judge_a_copy_its_rounds_and_its_verification() {
    let world = three_days();
    write(&world, &[("dt=4/a", 400), ("dt=5/a", 500)], "");
    let launcher = ["env", "SKEIN_TEST_GRANULARITY=tiny"].map(str::to_owned).to_vec();
    let node = world.start_with(&Options { launcher, ..Options::default() });
    let validate =
        "validate: { rows: [{ name: even, sql: id % 2 = 0 }], checks: [{ sql: count(distinct id) = count(*) }] }";
    node.cli.apply(&followed(&format!("{validate}\nrejects: {{ maxPercent: 60 }}")));
    assert_eq!(node.cli.document(&["report", PLAYS])["table"]["filesCompared"], 5);
    assert_eq!(verify(&node.cli, &[], 0)["checks"][0]["holds"], true);

    // A published file is cut short, so the next round's checks cannot read it.
    let file = data_files(&world).into_iter().find(|file| !file.to_string_lossy().contains("rejects")).unwrap();
    let bytes = fs::read(&file).unwrap();
    fs::write(&file, &bytes[..100]).unwrap();
    write(&world, &[("dt=6/a", 600)], "");
    node.cli.run(&["sync", PLAYS, "--wait"]).ended_with(3);
    node.cli.expect(PLAYS, "paused", "DIFFERENCE");
    fs::write(&file, bytes).unwrap();
    node.cli.run(&["resume", PLAYS]).ended_with(0);
    node.cli.run(&["sync", PLAYS, "--wait"]).ended_with(0);

    // Its ids are also in the first partition, which another batch reads.
    write(&world, &[("dt=7/a", 100)], "");
    node.cli.run(&["sync", PLAYS, "--wait"]).ended_with(3);
    node.cli.expect(PLAYS, "paused", "CHECK_FAILED");
    assert_eq!(world.outside(&["count", PLAYS, "id >= 0"]), 300);
}

#[test]
fn rules_and_checks_count_and_a_changed_source_is_only_behind() {
    let world = three_days();
    write(&world, &[("dt=1/again", 100)], "");
    let node = world.start();
    let rules = "filter: id % 2 = 0\nclean: [{ dropDuplicates: exact }]\nvalidate: { checks: [{ name: few, sql: count(*) < 160 }] }";
    node.cli.apply(&followed(rules));
    let report = verify(&node.cli, &[], 0);
    assert_eq!(
        (&report["summary"], &report["checks"][0]["holds"]),
        (&json!("equal: 150 rows were read on each side"), &json!(true))
    );
    write(&world, &[("dt=4/a", 400)], "");
    assert_eq!(verify(&node.cli, &[], 3)["result"], "behind");
    node.cli.run(&["sync", PLAYS, "--wait"]).ended_with(3);
    node.cli.expect(PLAYS, "paused", "CHECK_FAILED");
    assert_eq!(node.cli.show(PLAYS)["row"]["follow"]["rows"], 150);
}
