//! Cut-overs by confirmation and by command, probation, revert and retirement, and the playbook.

use std::fs;

use serde_json::{Value, json};
use skein_tests::{Cli, Node, Options, World, contents, policy, until};

use super::{NO_APPROVAL, PLAYS, follow, followed, sync, three_days, write};

const QUICKLY: &str = "cutover: { quiet: 1s, probation: 1s }";

fn cutover(cli: &Cli, more: &[&str], code: i32) -> Value {
    cli.run(&[&["cutover", "--policy", "music", "--yes", "-o", "json"], more].concat()).ended_with(code).json()
}

/// A node whose command runs `script`, after it has noted its action and input in `calls`.
fn with_command(world: &World, script: &str) -> Node {
    let (root, warehouse) = (world.root().display().to_string(), world.warehouse());
    let command = json!(["/bin/sh", "-c", format!("cd '{root}'; echo $SKEIN_ACTION $(cat) >> calls; {script}")]);
    let legacy = format!(
        "    kind: hive-files\n    warehouse: {}\n    cutover: {{ command: {command} }}\n",
        warehouse.display()
    );
    world.start_with(&Options { legacy: Some(legacy), ..Options::default() })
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
    let refused = cutover(&node.cli, &["--revert"], 1)["refused"][0]["problem"]["why"].to_string();
    assert!(refused.contains("would be lost: dt=") && refused.contains("added 1 row"), "{refused}");
}

#[test]
fn no_table_is_handed_over_unless_all_are_proved() {
    let world = three_days();
    world.write(&[("music.db/songs/a", "SELECT 1 AS id")]);
    let node = with_command(&world, "true");
    node.cli.apply(&policy("music", "music.*", &format!("{NO_APPROVAL}\ncutover: {{ stop: command, quiet: 1s }}")));
    world.outside(&["append", "music.songs"]);
    let given_up = cutover(&node.cli, &[], 3);
    assert!(
        given_up["step"] == "aborted" && given_up["problem"]["why"].to_string().contains("music.songs"),
        "{given_up:#}"
    );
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
fn a_job_that_ignores_the_stop_ends_in_the_timeout_and_the_writers_go_on() {
    let world = three_days();
    let node = with_command(&world, "mkdir -p legacy/warehouse/music.db/plays/dt=3/_temporary/0");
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

/// Every `sh` block of the playbook runs in one shell, in order, and each line of its `text` blocks is printed, but for numbers.
#[test]
fn the_playbook_works_word_for_word() {
    let (playbook, folder) = (include_str!("../../../../docs/finish/playbook.md"), tempfile::tempdir().unwrap());
    let blocks = |kind: &'static str| playbook.split("```").filter_map(move |block| block.strip_prefix(kind));
    let script = format!(
        "set -e; exec 2>&1; trap 'kill $NODE 2>/dev/null || true; wait' EXIT\n{}",
        blocks("sh\n").collect::<String>()
    );
    let port = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let output = Cli::alone()
        .shell(&script.replace("127.0.0.1:7400", &port.to_string()))
        .current_dir(folder.path())
        .output()
        .unwrap();
    let printed = String::from_utf8_lossy(&output.stdout);
    println!("{printed}");
    assert!(output.status.success());
    let words = |text: &str| {
        text.split_whitespace()
            .filter(|word| !word.contains(char::is_numeric) && word.len() > 3)
            .collect::<Vec<_>>()
            .join(" ")
    };
    let all = words(&printed);
    for line in blocks("text\n").flat_map(str::lines).filter(|line| !line.contains('…')) {
        assert!(all.contains(&words(line)), "{line}");
    }
}
