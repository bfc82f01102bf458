//! Cut-overs by confirmation and by command, probation, revert and retirement, and the tutorial.

use std::fs;

use serde_json::{Value, json};
use skein_tests::{Cli, Node, Options, Playbook, World, contents, policy, until};

use super::{NO_APPROVAL, PLAYS, drop_day, follow, followed, sync, three_days, write};

const QUICKLY: &str = "cutover: { quiet: 1s, probation: 1s }";

fn cutover(cli: &Cli, more: &[&str], code: i32) -> Value {
    cli.run(&[&["cutover", "--policy", "music", "--yes", "-o", "json"], more].concat()).ended_with(code).json()
}

/// A node whose command runs `script`, after it has noted its action and input in `calls`.
fn with_command(world: &World, script: &str) -> Node {
    world.start_with(&command_options(world, script))
}

fn command_options(world: &World, script: &str) -> Options {
    let (root, warehouse) = (world.root().display().to_string(), world.warehouse());
    let command = json!(["/bin/sh", "-c", format!("cd '{root}'; echo $SKEIN_ACTION $(cat) >> calls; {script}")]);
    let legacy = format!(
        "    kind: hive-files\n    warehouse: {}\n    cutover: {{ command: {command} }}\n",
        warehouse.display()
    );
    Options { legacy: Some(legacy), ..Options::default() }
}

fn calls(world: &World) -> Vec<String> {
    fs::read_to_string(world.root().join("calls")).unwrap_or_default().lines().map(str::to_owned).collect()
}

#[test]
fn a_table_is_handed_over_with_its_last_rows_alerts_a_late_write_and_goes_back() {
    let world = three_days();
    let node = world.start();
    node.cli.apply(&followed(QUICKLY));
    assert_eq!(cutover(&node.cli, &["--dry-run"], 0)["summary"], "it can begin");
    assert_eq!(cutover(&node.cli, &[], 3)["waitsFor"], "confirm");
    write(&world, &[("dt=4/a", 400)], "");
    let source = contents(&world.warehouse());
    assert!(cutover(&node.cli, &["--confirm"], 0)["waitedMillis"].as_u64() >= Some(1_000));
    world.agrees(&[PLAYS], &[]);
    assert_eq!(world.tables()[PLAYS]["refs"], json!(["main", "skein-handover"]));
    assert!(contents(&world.warehouse()) == source);
    for verb in ["sync", "verify", "rollback"] {
        assert!(node.cli.run(&[verb, PLAYS]).ended_with(1).stderr.contains("handed over"), "{verb}");
    }

    write(&world, &[("dt=2/late", 250)], "");
    let problem = until("the late write is alerted", || node.cli.show(PLAYS)["problem"].as_object().cloned());
    assert!(problem["code"] == "LATE_WRITE" && problem["why"].to_string().contains("dt=2"), "{problem:?}");
    cutover(&node.cli, &["--revert"], 0);
    sync(&node.cli);
    world.agrees(&[PLAYS], &[]);

    cutover(&node.cli, &[], 3);
    cutover(&node.cli, &["--confirm"], 0);
    world.outside(&["append", PLAYS]);
    let shown = cutover(&node.cli, &["--revert"], 1);
    assert!(shown["tables"][0]["loss"]["changes"][0].to_string().contains("1 row added"), "{shown}");
    cutover(&node.cli, &["--revert", "--give-up", shown["giveUp"].as_str().unwrap()], 0);
    sync(&node.cli);
    world.agrees(&[PLAYS], &[]);
}

#[test]
fn late_partitions_are_copied_beside_the_new_writers_rows_and_never_over_them() {
    let world = three_days();
    let node = world.start();
    node.cli.apply(&followed(QUICKLY));
    cutover(&node.cli, &[], 3);
    cutover(&node.cli, &["--confirm"], 0);
    world.outside(&["delete", PLAYS, "id = 100"]);
    write(&world, &[("dt=1/late", 1000), ("dt=2/a", 2000), ("dt=4/a", 4000)], "");
    drop_day(&world, 3);
    let late = |more: &[&str]| node.cli.run(&[&["sync", PLAYS, "--late"], more].concat());
    assert!(late(&[]).ended_with(1).stderr.contains("files of dt=2 were replaced"));
    assert!(late(&["--partition", "dt=1"]).ended_with(1).stderr.contains("changed dt=1 too"));
    let paused =
        until("the next alert", || Some(node.cli.show(PLAYS)).filter(|shown| shown["row"]["phase"] == "paused"));
    assert_eq!(paused["row"]["follow"]["taskProblem"]["code"], "LATE_WRITE", "an alert must not hide the refusal");
    assert!(late(&["--partition", "dt=3"]).ended_with(1).stderr.contains("removals are never copied"));
    late(&["--partition", "dt=4"]).ended_with(0);

    let ids = world.outside(&["eval", PLAYS, "sorted(table.scan().to_arrow()['id'].to_pylist())"]);
    assert_eq!(ids, json!(Vec::from_iter((101..400).chain(4000..4100))));
    let alerted =
        until("the rest is alerted again", || node.cli.show(PLAYS)["problem"]["why"].as_str().map(str::to_owned));
    assert!(alerted.contains("changed: dt=1, dt=2, dt=3"), "{alerted}");
    let shown = cutover(&node.cli, &["--revert"], 1);
    assert_eq!(shown["tables"][0]["loss"]["changes"], json!(["dt=1: 99 rows in place of 100 rows"]));
    cutover(&node.cli, &["--revert", "--give-up", shown["giveUp"].as_str().unwrap()], 0);
    sync(&node.cli);
    world.agrees(&[PLAYS], &[]);
}

#[test]
fn no_table_is_handed_over_unless_all_are_proved() {
    let world = three_days();
    world.write(&[("music.db/songs/a", "SELECT 1 AS id")]);
    let node = with_command(&world, "true");
    node.cli.apply(&policy("music", "music.*", &format!("{NO_APPROVAL}\ncutover: {{ stop: command, quiet: 1s }}")));
    world.outside(&["append", "music.songs"]);
    let refused = node.cli.run(&["cutover", "--policy", "music", "--yes"]).ended_with(1).stderr;
    assert!(refused.contains("music.songs"), "{refused}");
    assert_eq!((follow(&node.cli)["handover"].clone(), calls(&world)), (Value::Null, vec![]));

    node.cli.run(&["verify", "music.songs", "--repair"]).ended_with(0);
    cutover(&node.cli, &[], 0);
    let calls = calls(&world);
    assert!(calls.len() == 2 && calls[0].starts_with("stop ") && calls[1].starts_with("switch "), "{calls:?}");
    assert!(
        calls.iter().all(|call| call.contains("music.plays music.plays") && call.contains("music.songs")),
        "{calls:?}"
    );
    let early = node.cli.run(&["retire", PLAYS, "--yes"]).ended_with(1).stderr;
    assert!(early.contains("its probation lasts until"), "{early}");
    assert_eq!(node.cli.document(&["report"])["programme"]["waves"]["3"]["handedOver"]["tables"], 2);
}

#[test]
fn the_command_inherits_the_environment_without_the_token_of_a_forge() {
    let world = three_days();
    let url = format!("http://{}", skein_tests::free_address());
    let node = world.start_with(&Options {
        launcher: ["env", "GIT_TOKEN=token-of-the-forge", "SCHEDULER=airflow"].map(str::to_owned).into(),
        further: Some(json!({ "git": { "kind": "gitea", "url": url, "token": "${env:GIT_TOKEN}" } })),
        ..command_options(&world, "echo $SCHEDULER $GIT_TOKEN > seen")
    });
    node.cli.apply(&policy("music", "music.*", &format!("{NO_APPROVAL}\ncutover: {{ stop: command, quiet: 1s }}")));
    cutover(&node.cli, &[], 0);
    assert_eq!(fs::read_to_string(world.root().join("seen")).unwrap(), "airflow\n");

    let check = node.cli.run(&["connections", "check", "git"]).ended_with(1).stdout;
    assert!(check.contains("/api/v1/user"), "{check}");
}

#[test]
fn a_job_that_ignores_the_stop_ends_in_the_timeout_and_the_writers_go_on() {
    let world = three_days();
    // The storage's clock is years behind, so only the listings show that the folder is new.
    let job = "cd legacy/warehouse/music.db/plays/dt=3; mkdir -p _temporary; touch -t 202001010000 _temporary";
    let node = with_command(&world, job);
    node.cli.apply(&followed("cutover: { stop: command, quiet: 1s, timeout: 4s }"));
    let given_up = cutover(&node.cli, &[], 3);
    assert!(given_up["problem"]["why"].to_string().contains("waited for longer than 4 s"), "{given_up:#}");
    assert_eq!(calls(&world), ["stop music.plays music.plays", "resume music.plays music.plays"]);
    write(&world, &[("dt=4/a", 400)], "");
    node.cli.run(&["sync", PLAYS, "--wait"]);
    assert_eq!(follow(&node.cli)["rows"], 400);
}

#[test]
fn a_policy_cannot_name_a_command_or_a_rename_that_its_connection_lacks() {
    let world = three_days();
    let node = world.start();
    node.cli.apply(&followed(""));
    for (rule, key) in [("stop: command", "cutover.command"), ("rename: true", "cutover.rename")] {
        let applied = node.cli.run_with(&["apply", "-"], &followed(&format!("cutover: {{ {rule} }}")));
        let refused = if applied.code == 0 { node.cli.run(&["cutover", PLAYS, "--yes"]) } else { applied };
        assert!(refused.code == 1 && refused.stderr.contains(key), "{refused:?}");
    }
}

const LIVE_DATABASE: &str =
    concat!(include_str!("../../../../docs/start/copy.md"), include_str!("pages/live_database.md"));

#[test]
fn a_script_moves_a_live_database_and_its_job() {
    let playbook = Playbook::new(LIVE_DATABASE);
    playbook.is_shown_by(&playbook.run(.., &[]));
}

#[test]
fn that_script_reaches_its_end_after_a_rollback_and_a_repair() {
    let (before, after) = LIVE_DATABASE.split_once("## 6. Cut over").expect("the page has this heading");
    let page: String = [before, include_str!("pages/accidents.md"), after].concat();
    let playbook = Playbook::new(page.leak());
    playbook.is_shown_by(&playbook.run(.., &[]));
}

#[test]
fn a_view_of_athena_is_named_by_the_gate_the_list_of_views_and_the_retirement() {
    let world = three_days();
    // It has the query `SELECT id FROM "plays"` and the schema `music`.
    let text = "/* Presto View: eyJvcmlnaW5hbFNxbCI6IlNFTEVDVCBpZCBGUk9NIFwicGxheXNcIiIsInNjaGVtYSI6Im11c2ljIn0= */";
    let view = json!({ "type": "VIRTUAL_VIEW", "columns": [{ "name": "id", "type": "bigint" }], "sql": text });
    world.describe(&json!({ "tables": { "reports.athena": view } }));
    let node = world.start();
    node.cli.apply(&followed("cutover: { quiet: 1s, require: [] }"));
    let names_view = |command: &[&str]| {
        let answer = node.cli.run(command);
        assert!(answer.stdout.contains("reports.athena"), "{answer:?}");
    };
    names_view(&["cutover", PLAYS, "--dry-run"]);
    names_view(&["consumers", "views", "--all", "--policy", "music"]);
    node.cli.run(&["cutover", PLAYS, "--yes"]).ended_with(3);
    node.cli.run(&["cutover", PLAYS, "--yes", "--confirm"]).ended_with(0);
    names_view(&["retire", PLAYS, "--dry-run"]);
}

#[test]
fn a_view_that_is_not_understood_blocks_a_cutover_and_a_missing_folder_is_waited_for() {
    let world = three_days();
    let view =
        |sql: &str| json!({ "type": "VIRTUAL_VIEW", "columns": [{ "name": "id", "type": "bigint" }], "sql": sql });
    world.describe(&json!({ "tables": {
        "reports.quoted": view(r#"SELECT id FROM "music"."plays""#),
        "reports.whole": view("SELECT id FROM `music.plays`"),
    } }));
    let node = world.start();
    node.cli.apply(&followed("cutover: { require: [views] }"));
    let jobs = world.root().join("jobs");
    fs::create_dir(&jobs).unwrap();
    let scan = node.cli.run(&["consumers", "scan", jobs.to_str().unwrap(), "--policy", "music", "--report", "jobs"]);
    assert!(scan.stderr.contains("reports.quoted") && scan.stderr.contains("reports.whole"), "{}", scan.stderr);
    assert!(cutover(&node.cli, &[], 1)["problem"].to_string().contains("views"));

    let folder = world.warehouse().join("music.db/plays");
    let aside = world.root().join("aside");
    fs::rename(&folder, &aside).unwrap();
    node.cli.run(&["sync", PLAYS, "--wait"]).ended_with(3);
    fs::rename(&aside, &folder).unwrap();
    node.cli.run(&["sync", PLAYS, "--wait"]).ended_with(0);
}
