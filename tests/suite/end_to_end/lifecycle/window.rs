//! A window of partitions, from the first copy to the retirement. Files that must not be opened are garbage.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use skein_tests::{Answer, Cli, Playbook, World, contents, until};

use super::{PLAYS, follow, followed, sync, write};

const PAGE: &str = include_str!("../../../../docs/migrate/window.md");
const SINCE_2: &str = "dt >= '2'";
const SINCE_3: &str = "dt >= '3'";

/// Each day has a hundred rows. The null partition is outside of every window here.
fn four_days() -> World {
    let world = World::empty();
    let null = ("dt=__HIVE_DEFAULT_PARTITION__/a", 900);
    write(&world, &[("dt=1/a", 100), ("dt=2/a", 200), ("dt=3/a", 300), ("dt=4/a", 400), null], "");
    world
}

fn source_file(world: &World, day: u32) -> PathBuf {
    world.warehouse().join(format!("music.db/plays/dt={day}/a"))
}

/// Overwrites a file with as many bytes of garbage, and returns what it had.
fn spoil(file: &Path) -> Vec<u8> {
    let bytes = fs::read(file).expect("the file exists");
    fs::write(file, vec![0; bytes.len()]).expect("the file can be written");
    bytes
}

/// Runs `skein` without a node.
fn alone(world: &World, line: &str) -> Answer {
    let mut shell = Cli::alone().shell(&format!("unset SKEIN_SERVER; skein {line}"));
    shell.current_dir(world.root()).env("COLUMNS", "10000");
    skein_tests::run(shell, "")
}

/// Runs `copy` or `compare` from the warehouse to the lake.
fn with_window(world: &World, verb: &str, window: &str, more: &str) -> Answer {
    alone(world, &format!("{verb} legacy/warehouse lake --partitions \"{window}\" {more}"))
}

/// Evaluates a Python expression over the table as pyiceberg loads it from `catalog`.
fn eval(world: &World, catalog: &Path, expression: &str) -> Value {
    world.readers.document("lake.py", &["--catalog", &catalog.to_string_lossy(), "eval", PLAYS, expression])
}

fn rows_by_day(world: &World, catalog: &Path) -> Value {
    eval(world, catalog, "__import__('collections').Counter(table.scan().to_arrow()['dt'].to_pylist())")
}

#[track_caller]
fn assert_names(text: &str, window: &str) {
    assert!(text.contains(&format!("(window: {window})")), "{text}");
}

#[track_caller]
fn assert_refused(answer: &Answer, reason: &str) {
    assert_ne!(answer.code, 0, "{}", answer.stdout);
    assert!(answer.stderr.contains(reason), "{reason}: {}{}", answer.stdout, answer.stderr);
}

fn outside_window(report: &Value) -> &Value {
    let mut omissions = report["omissions"].as_array().into_iter().flatten();
    omissions.find(|omission| omission["kind"] == "outsideWindow").unwrap_or(&Value::Null)
}

/// The problem of a cut-over whose requester has accepted this window.
fn obstacle_to_cutover(cli: &Cli, window: &str) -> Value {
    let token = fs::read_to_string(cli.token_file.as_ref().expect("a token file")).expect("the token");
    let body = json!({ "migrations": [cli.show(PLAYS)["row"]["id"]], "acceptedWindow": window, "dryRun": true });
    let request = ureq::post(format!("{}/v1/cutovers", cli.server));
    let answer = request.header("authorization", format!("Bearer {}", token.trim())).send_json(body);
    answer.expect("an answer").body_mut().read_json::<Value>().expect("JSON")["problem"].take()
}

fn policy_with(window: &str, more: &str) -> String {
    let policy = followed(&format!("cutover: {{ quiet: 1s, probation: 1s }}\n{more}"));
    policy.replace("connection: legacy,", &format!("connection: legacy, partitions: \"{window}\","))
}

#[test]
fn the_commands_of_the_guide_print_what_it_shows() {
    // The suite `metastore` runs the rest.
    let playbook = Playbook::new(PAGE.split_once("## Run the old and the new job side by side").unwrap().0);
    playbook.is_shown_by(&playbook.run(.., &[]));
}

#[test]
fn a_copy_opens_only_its_window_grows_with_it_and_loses_rows_only_after_an_approval() {
    let world = four_days();
    let catalog = world.lake().join("catalog.db");
    let report = || alone(&world, &format!("report {PLAYS} -o json")).ended_with(0).json();
    spoil(&source_file(&world, 1));
    let second_day = spoil(&source_file(&world, 2));

    assert_names(&with_window(&world, "copy", SINCE_3, "").ended_with(0).stdout, SINCE_3);
    assert_eq!(rows_by_day(&world, &catalog), json!({ "3": 100, "4": 100 }));
    assert_names(&alone(&world, &format!("verify {PLAYS}")).ended_with(0).stdout, SINCE_3);
    assert_names(&alone(&world, &format!("report {PLAYS}")).ended_with(0).stdout, SINCE_3);
    let first = report();
    assert_eq!(first["window"], SINCE_3);
    assert_eq!(outside_window(&first)["detail"], SINCE_3, "{first:#}");
    assert_eq!(outside_window(&first)["count"], 3);
    assert!(outside_window(&first)["examples"].to_string().contains("dt=2"), "{first:#}");

    with_window(&world, "copy", SINCE_2, "").ended_with(3);
    assert_eq!(rows_by_day(&world, &catalog), json!({ "3": 100, "4": 100 }), "the garbage is inside now");
    fs::write(source_file(&world, 2), second_day).unwrap();
    let data_files = || eval(&world, &catalog, "[task.file.file_path for task in table.scan().plan_files()]");
    let before = data_files();
    assert_names(&with_window(&world, "copy", SINCE_2, "").ended_with(0).stdout, SINCE_2);
    let three_days = json!({ "2": 100, "3": 100, "4": 100 });
    assert_eq!(rows_by_day(&world, &catalog), three_days);
    let after = data_files();
    let is_kept = |file: &Value| after.as_array().unwrap().contains(file);
    assert!(before.as_array().unwrap().iter().all(is_kept), "widening rewrites no file: {before} {after}");
    assert_eq!(outside_window(&report())["count"], 2);

    for _ in 0..2 {
        let asked = with_window(&world, "copy", SINCE_3, "").ended_with(3);
        let said = asked.stdout + &asked.stderr;
        assert!(said.contains("outside the window"), "{said}");
        assert!(said.contains("skein approve"), "{said}");
        assert_eq!(rows_by_day(&world, &catalog), three_days);
    }
    assert_eq!(report()["window"], SINCE_2, "the report is about the published rows");
    assert_names(&alone(&world, &format!("show {PLAYS}")).stdout, SINCE_2);
    alone(&world, &format!("approve {PLAYS} --yes")).ended_with(0);
    assert_eq!(rows_by_day(&world, &catalog), json!({ "3": 100, "4": 100 }));
    assert_eq!(outside_window(&report())["count"], 3);
    assert_names(&with_window(&world, "copy", SINCE_3, "--verify").ended_with(0).stdout, SINCE_3);
}

#[test]
fn a_comparison_of_one_day_opens_no_other_file_of_either_table() {
    let world = four_days();
    alone(&world, "copy legacy/warehouse lake").ended_with(0);
    let others = "[task.file.file_path for task in table.scan().plan_files() if task.file.partition[0] != '3']";
    let others = eval(&world, &world.lake().join("catalog.db"), others);
    assert_eq!(others.as_array().unwrap().len(), 4);
    for file in others.as_array().unwrap() {
        spoil(Path::new(file.as_str().unwrap().trim_start_matches("file://")));
    }
    for day in [1, 2, 4] {
        spoil(&source_file(&world, day));
    }
    assert_names(&with_window(&world, "compare", "dt = '3'", "").ended_with(0).stdout, "dt = '3'");
    assert_refused(&with_window(&world, "compare", SINCE_3, ""), "dt=4");

    write(&world, &[("dt=3/a", 301)], "");
    assert_names(&with_window(&world, "compare", "dt = '3'", "").ended_with(3).stdout, "dt = '3'");
    let report = with_window(&world, "compare", "dt = '3'", "-o json").ended_with(3).json()["tables"][0].take();
    assert_eq!(report["window"], "dt = '3'");
    let findings = report["comparison"]["findings"].as_array().unwrap();
    assert_eq!(findings.iter().map(|finding| &finding["partition"]).collect::<Vec<_>>(), ["dt=3"]);
}

#[test]
fn a_comparison_takes_the_windows_rows_from_a_table_that_is_partitioned_otherwise() {
    let world = four_days();
    alone(&world, "copy legacy/warehouse lake --policy - <<<'target: { partitioning: none }'").ended_with(0);
    fs::remove_file(source_file(&world, 1)).unwrap();
    with_window(&world, "compare", SINCE_2, "").ended_with(0);
    let surplus = with_window(&world, "compare", "dt <= '2'", "").ended_with(3).stdout;
    assert!(surplus.contains("1 table differs"), "a day that only the new table has is a difference: {surplus}");
}

#[test]
fn a_comparison_blames_keep_one_for_rows_that_lost_to_rows_outside_the_window() {
    let world = World::empty();
    write(&world, &[("dt=1/a", 100), ("dt=2/a", 100)], "");
    let rules = "--policy - <<<'{ clean: [{ keepOne: { key: [id], orderBy: [{ column: dt, direction: desc }] } }], \
        schema: { cast: [{ column: dt, type: int }] }, validate: { tolerances: { removedRowsPercent: 60 } } }'";
    alone(&world, &format!("copy legacy/warehouse lake {rules}")).ended_with(0);
    let found = with_window(&world, "compare", "dt = 1", rules).ended_with(3).stdout;
    assert!(found.contains("keepOne, which sees only the window"), "{found}");
}

#[test]
fn a_window_that_cannot_be_kept_is_refused_by_name() {
    let world = four_days();
    assert_refused(&with_window(&world, "copy", "id > 300", ""), "id is not one of the table's partition columns");
    assert_refused(&with_window(&world, "copy", "dt = '9'", ""), "the source has no data in it");
    let is_data = |path: &PathBuf| path.extension().is_some_and(|extension| extension == "parquet");
    assert!(!contents(&world.lake()).keys().any(is_data));

    alone(&world, "copy legacy/warehouse lake --policy - <<<'target: { partitioning: none }'").ended_with(0);
    let replacing = "--state other --policy - <<<'target: { ifExists: replacePartitions }'";
    assert_refused(&with_window(&world, "copy", SINCE_3, replacing), "would also remove its rows outside the window");
    assert_refused(&with_window(&world, "compare", "dt = '9'", ""), "the source has no data in it");
    for rule in ["compute: [{ name: dt, sql: upper(dt) }]", "drop: [dt]"] {
        let rules = format!("--policy - <<<'{{ schema: {{ {rule} }}, target: {{ partitioning: none }} }}'");
        assert_refused(&with_window(&world, "compare", SINCE_3, &rules), "rows in the window cannot be found");
    }
}

#[test]
fn a_cutover_asks_about_the_window_and_the_retirement_keeps_the_partitions_outside_it() {
    let world = four_days();
    let node = world.start();
    let cli = &node.cli;
    let cutover = |more: &[&str]| cli.run(&[&["cutover", PLAYS, "--yes"], more].concat());
    cli.apply(&policy_with(SINCE_2, "").replace("settle: 1s", "settle: 1s, maxDropPercent: 100"));
    assert_eq!(cli.show(PLAYS)["window"], SINCE_2);
    for command in [["wait", "--policy", "music"], ["status", "--policy", "music"], ["report", "--policy", "music"]] {
        assert_names(&cli.run(&command).ended_with(0).stdout, SINCE_2);
    }
    let summary = cli.document(&["report", "--policy", "music"]);
    for verdict in [&summary["verdict"], &cli.document(&["report", PLAYS])["verdict"]] {
        assert!(verdict.to_string().contains(&format!("a part of its source (window: {SINCE_2})")), "{verdict}");
    }
    let csv = cli.run(&["report", "-o", "csv"]).ended_with(0).stdout;
    assert!(csv.trim_end().ends_with(&format!(",yes (window: {SINCE_2}),300")), "{csv}");
    let archive = world.root().join("bundle.tar.gz");
    cli.run(&["bundle", "--policy", "music", "--file", &archive.to_string_lossy()]).ended_with(0);
    let page = std::process::Command::new("tar").arg("-xzOf").arg(archive).arg("skein-music/summary.html").output();
    let page = String::from_utf8(page.unwrap().stdout).unwrap();
    assert_eq!(page.matches("(window: ").count(), 2, "the verdict and the table's line: {page}");
    write(&world, &[("dt=0/a", 0), ("dt=5/a", 500)], "");
    sync(cli);
    let four = json!({ "2": 100, "3": 100, "4": 100, "5": 100 });
    assert_eq!(rows_by_day(&world, &world.catalog()), four);
    assert_eq!(follow(cli)["window"], SINCE_2);
    assert_names(&cli.run(&["sync", PLAYS, "--wait"]).ended_with(0).stdout, SINCE_2);
    assert_eq!(outside_window(&cli.document(&["report", PLAYS]))["count"], 3);

    let narrower = policy_with(SINCE_3, "").replace("settle: 1s", "settle: 1s, maxDropPercent: 100");
    cli.apply(&narrower);
    let behind = cli.run(&["verify", PLAYS]).ended_with(3).stdout;
    assert!(behind.contains("it has left the window"), "{behind}");
    cli.run(&["sync", PLAYS]);
    until("the round asks", || (cli.phase(PLAYS) == "approval").then_some(()));
    assert!(follow(cli)["question"].to_string().contains("outside the window"), "{:#}", follow(cli));
    assert_eq!(rows_by_day(&world, &world.catalog()), four);
    cli.approve(PLAYS);
    let three = json!({ "3": 100, "4": 100, "5": 100 });
    assert_eq!(rows_by_day(&world, &world.catalog()), three);

    assert_eq!(cutover(&["--dry-run", "-o", "json"]).json()["window"], SINCE_3);
    let refused = cutover(&[]).ended_with(1);
    assert!((refused.stdout + &refused.stderr).contains("--window-only"));
    assert!(obstacle_to_cutover(cli, SINCE_2).to_string().contains(SINCE_3));
    assert_eq!(obstacle_to_cutover(cli, SINCE_3), Value::Null);
    assert_eq!(cli.document(&["cutovers"]), json!([]));
    cutover(&["--window-only"]).ended_with(3);
    cutover(&["--confirm"]).ended_with(0);

    let assert_nothing_is_removed = || {
        let advice = cli.document(&["retire", PLAYS, "--dry-run"])["tables"][0].take();
        assert_eq!(advice["statements"], json!([]), "{advice:#}");
        assert_eq!(advice["commands"], json!([]), "{advice:#}");
        assert_eq!(advice["drop"], Value::Null, "{advice:#}");
        assert!(advice["withheld"].to_string().contains("outside the window"), "{advice:#}");
    };
    until("the probation ends", || (cli.run(&["retire", PLAYS, "--dry-run"]).code == 0).then_some(()));
    assert_nothing_is_removed();
    // The table keeps the window of its cut-over, whatever the policy says later.
    cli.apply(&followed("cutover: { quiet: 1s, probation: 1s }"));
    assert_nothing_is_removed();
    assert_eq!(follow(cli)["window"], SINCE_3);
    assert_eq!(cli.document(&["cutovers"])[0]["window"], SINCE_3);

    cli.apply(&narrower);
    write(&world, &[("dt=1/late", 1_000)], "");
    until("the probation alerts", || (cli.outcome(PLAYS).1 == "LATE_WRITE").then_some(()));
    assert_refused(&cli.run(&["sync", PLAYS, "--late"]), "write rows outside the window to the new table yourself");
    assert!(follow(cli)["missingRows"]["next"].to_string().contains("remove their files from the old table"));
    fs::remove_file(world.warehouse().join("music.db/plays/dt=1/late")).unwrap();
    until("no rows are missing", || follow(cli)["missingRows"].is_null().then_some(()));
    assert_eq!(rows_by_day(&world, &world.catalog()), three);
}

#[test]
fn a_window_that_is_added_during_a_cutover_does_not_get_past_its_question() {
    let world = four_days();
    let node = world.start();
    let cli = &node.cli;
    cli.apply(&followed("cutover: { quiet: 1s, probation: 1s }"));
    cli.run(&["cutover", PLAYS, "--yes"]).ended_with(3);
    // This window has every published partition, so no round would ask about it.
    let refused = cli.run_with(&["apply", "-"], &policy_with("dt is null or dt < '5'", ""));
    assert_refused(&refused, "cut-over");
    write(&world, &[("dt=5/a", 500)], "");
    cli.run(&["cutover", PLAYS, "--confirm"]).ended_with(0);
    assert_eq!(rows_by_day(&world, &world.catalog())["5"], 100);
}
