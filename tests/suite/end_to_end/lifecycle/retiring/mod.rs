//! The statements that `retire` prints are run, and no table loses a row.

mod lost_partitions;

use std::fs;
use std::io::Write;
use std::os::unix::fs::symlink;

use serde_json::{Value, json};
use skein_tests::{Cli, Options, World, contents, policy, until};

use super::{NO_APPROVAL, PLAYS, follow, rows, three_days, write};

fn apply(cli: &Cli, rules: &str) {
    cli.apply(&policy("music", "music.*", &format!("{NO_APPROVAL}\ncutover: {{ quiet: 1s, probation: 1s }}\n{rules}")));
}

/// Migrates `music.*`, cuts it over, and waits for the end of the probation.
fn hand_over(cli: &Cli, rules: &str) {
    apply(cli, rules);
    cli.run(&["cutover", "--policy", "music", "--yes"]).ended_with(3);
    cli.run(&["cutover", "--policy", "music", "--yes", "--confirm"]).ended_with(0);
    let handed_over = std::time::Instant::now();
    until("the probation ends", || (handed_over.elapsed().as_secs() >= 1).then_some(()));
}

fn advice(cli: &Cli, table: &str) -> Value {
    cli.document(&["retire", table, "--dry-run"])["tables"][0].clone()
}

#[track_caller]
fn assert_withheld(advice: &Value, reason: &str) {
    assert_eq!((&advice["commands"], &advice["drop"]), (&json!([]), &Value::Null), "{advice:#}");
    assert_eq!(advice["statements"], json!([]), "{advice:#}");
    assert!(advice["withheld"].to_string().contains(reason), "{reason}: {advice:#}");
}

/// The shell commands that `retire` has printed for the step with this title.
fn commands_of<'a>(printed: &'a str, title: &str) -> &'a str {
    let step = printed.split_once(title).expect("it prints the step").1;
    let commands = step.split_once("in a shell\n").expect("the step has commands").1;
    commands.split_once("\n\n").map_or(commands, |(own, _)| own)
}

/// Whether each of the commands succeeds.
fn succeed(cli: &Cli, commands: &str) -> bool {
    commands.lines().all(|command| cli.shell(command).status().expect("the shell starts").success())
}

fn alerted(cli: &Cli, table: &str) -> String {
    until("the probation alerts", || Some(cli.show(table)["problem"].clone()).filter(Value::is_object)).to_string()
}

fn described(location: &str) -> Value {
    json!({ "columns": { "id": "bigint", "title": "string" }, "location": location })
}

/// A warehouse in which tables of `other` use the folders of tables of `music`.
fn entangled() -> World {
    let files = "sound/a shared/a outer/a outer/_inner/a linked/a relay/a listed/a adopted/a followed/a twin/a \
                 lakeside/a ../other.db/around/dt=1/a ../other.db/far/b";
    let files: Vec<String> = files.split(' ').map(|file| format!("music.db/{file}")).collect();
    let sql = rows(0, "");
    let world = World::with(&files.iter().map(|file| (file.as_str(), sql.as_str())).collect::<Vec<_>>());
    let path = |below: &str| world.warehouse().join(below);
    for folder in ["other.db/link", "other.db/chain", "other.db/manifest", "music.db/own_manifest"] {
        fs::create_dir(path(folder)).expect("it can be made");
    }
    for (link, target) in [
        ("other.db/link/dt=1", "../../music.db/linked"),
        ("music.db/sound/b", "../../other.db/far/b"),
        ("music.db/relay/b", "../../other.db/far/b"),
        ("other.db/chain/b", "../../music.db/relay/b"),
    ] {
        symlink(target, path(link)).expect("it can be made");
    }
    let manifest = |folder: &str, file: &str| {
        fs::write(path(folder).join("manifest"), format!("file:{}\n", path(file).display())).expect("it is writable");
        let mut table = described(&format!("warehouse/{folder}"));
        table["input_format"] = "org.apache.hadoop.hive.ql.io.SymlinkTextInputFormat".into();
        table["serde"] = "org.apache.hadoop.hive.ql.io.parquet.serde.ParquetHiveSerDe".into();
        table
    };
    world.describe(&json!({ "tables": {
        "other.same": described(&format!("file:{}/", path("music.db/shared").display())),
        "other.inner": described("warehouse/music.db/outer/_inner"),
        "other.manifest": manifest("other.db/manifest", "music.db/listed/a"),
        "music.own_manifest": manifest("music.db/own_manifest", "other.db/far/b"),
        "music.inner": described("warehouse/other.db/around/dt=1"),
        "music.twin_too": described("warehouse/music.db/twin"),
    } }));
    world
}

#[test]
fn the_printed_removals_spare_shared_nested_linked_and_adopted_folders() {
    let world = entangled();
    let node = world.start();
    hand_over(&node.cli, "");
    let twin = node.cli.document(&["retire", "music.twin", "--yes"]);
    for (name, rule) in [("adopted", "strategy: adopt"), ("followed", "follow: { every: 7d, settle: 1s }")] {
        let second = policy(name, &format!("music.{name}"), &format!("{NO_APPROVAL}\n{rule}"));
        node.cli.apply(&second.replace("connection: lake", "connection: lake, name: 'second.{table}'"));
    }
    world.outside(&["create", "deep.er.table", &world.warehouse().join("music.db/lakeside/_lake").to_string_lossy()]);

    let retire = ["retire", "--policy", "music", "--yes"];
    let printed = node.cli.run(&retire).ended_with(0).stdout;
    let [set_aside, bring_back, delete] = ["Step 1", "To undo", "Step 2"].map(|title| commands_of(&printed, title));
    let removed = ["own_manifest", "sound", "twin"];
    let removed =
        removed.map(|name| format!("rm -r '{}/music.db/.{name}.skein-retired'\n", world.warehouse().display()));
    assert_eq!(delete, removed.concat(), "{printed}");
    assert!(succeed(&node.cli, set_aside));
    let later = node.cli.run(&retire).ended_with(0).stdout;
    assert!(!later.contains("Step 1"), "{later}");
    assert_eq!([commands_of(&later, "To undo"), commands_of(&later, "Step 2")], [bring_back, delete]);
    assert!(succeed(&node.cli, bring_back));
    assert_eq!(commands_of(&node.cli.run(&retire).ended_with(0).stdout, "Step 1"), set_aside);
    assert!(succeed(&node.cli, set_aside) && succeed(&node.cli, delete));

    assert_withheld(&twin["tables"][0], "music.twin_too");
    let again = node.cli.document(&retire);
    let again = again["tables"].as_array().unwrap();
    assert!(again.iter().all(|table| table["commands"] == json!([])), "{again:#?}");
    for (table, user) in [
        ("music.shared", "other.same"),
        ("music.outer", "other.inner"),
        ("music.inner", "other.around"),
        ("music.linked", "other.link"),
        ("music.relay", "other.chain"),
        ("music.listed", "other.manifest"),
        ("music.adopted", "second.adopted"),
        ("music.followed", "second.followed"),
        ("music.lakeside", "deep.er.table"),
    ] {
        assert_withheld(again.iter().find(|one| one["dataset"] == table).unwrap(), user);
    }

    node.cli.apply(&policy("other", "other.*", NO_APPROVAL));
    let read = world.outside(&["rows"]);
    assert_eq!(read.as_object().unwrap().len(), 23);
    for (table, found) in read.as_object().unwrap() {
        let expected = match table.as_str() {
            "music.sound" | "music.relay" => 200,
            "deep.er.table" => 1,
            _ => 100,
        };
        assert_eq!(found.as_array().unwrap().len(), expected, "{table}");
    }
}

#[test]
fn no_removal_is_advised_while_the_new_table_is_gone_replaced_or_damaged() {
    let world = three_days();
    world.write(&[("music.db/songs/a", &rows(0, ""))]);
    let node = world.start();
    hand_over(&node.cli, "");
    assert!(node.cli.run(&["retire", PLAYS, "--yes"]).ended_with(0).stdout.contains("rm -r"));
    for file in world.tables()[PLAYS]["files"].as_array().unwrap().iter().filter_map(Value::as_str) {
        let bytes = fs::read(file).unwrap();
        fs::write(file, &bytes[..bytes.len() / 2]).unwrap();
        assert_withheld(&advice(&node.cli, PLAYS), "the new table music.plays");
        fs::write(file, vec![0; bytes.len()]).unwrap();
        assert_withheld(&advice(&node.cli, PLAYS), "the new table music.plays");
        fs::remove_file(file).unwrap();
        assert_withheld(&advice(&node.cli, PLAYS), "the new table music.plays");
        fs::write(file, bytes).unwrap();
    }
    world.outside(&["compact", PLAYS]);
    let compacted = advice(&node.cli, PLAYS);
    assert_eq!((&compacted["withheld"], &compacted["onlyInSource"]), (&json!([]), &json!([])));

    let refusal = || node.cli.run(&["retire", "music.songs", "--yes"]).ended_with(1).stderr;
    let file = world.tables()["music.songs"]["data_files"][0].as_str().unwrap().to_owned();
    fs::File::options().write(true).open(file).unwrap().write_all(b"rot").unwrap();
    assert!(refusal().contains("its bytes are not those"));
    node.cli.act("resume", "music.songs");
    world.outside(&["remove", "music.songs"]);
    assert!(alerted(&node.cli, "music.songs").contains("TARGET_MODIFIED"));
    assert!(refusal().contains("no longer exists"));
    node.cli.act("resume", "music.songs");
    assert!(refusal().contains("no longer exists"));
    world.outside(&["create", "music.songs", &world.lake().to_string_lossy()]);
    assert_withheld(&advice(&node.cli, "music.songs"), "was replaced");
}

#[test]
fn retire_names_files_that_were_never_migrated_and_all_that_only_the_source_has() {
    let world = three_days();
    write(&world, &[("dt=0/unregistered", 0), ("dt=1/a", 100)], ", 1 AS total");
    let mut table = described("warehouse/music.db/plays");
    table["partition_columns"] = json!({ "dt": "string" });
    table["partitions"] = json!(["dt=1", "dt=2", "dt=3"]);
    world.describe(&json!({ "tables": { PLAYS: table } }));
    let node = world.start();
    hand_over(&node.cli, "filter: id <> 100\nschema: { drop: [title] }\naccept: [missingColumns]");
    assert_withheld(&advice(&node.cli, PLAYS), "dt=0/unregistered");

    world.outside(&["delete", PLAYS, "dt = '2'"]);
    until("the probation warns", || follow(&node.cli)["problem"].to_string().contains("dt=2").then_some(()));
    write(&world, &[("dt=4/late", 400)], "");
    let problem = alerted(&node.cli, PLAYS);
    assert!(problem.contains("LATE_WRITE") && problem.contains("dt=4/") && !problem.contains("dt=0"), "{problem}");
    assert_withheld(&advice(&node.cli, PLAYS), "dt=4/late");

    let jobs = world.root().join("jobs");
    fs::create_dir(&jobs).unwrap();
    fs::write(jobs.join("titles.sql"), "SELECT title FROM music.plays").unwrap();
    let scan = node.cli.run(&["consumers", "scan", &jobs.to_string_lossy(), "--policy", "music", "--report", "jobs"]);
    [0, 4].into_iter().for_each(|day| super::drop_day(&world, day));
    node.cli.act("resume", PLAYS);
    let resumed = std::time::Instant::now();
    until("the new probation ends", || (resumed.elapsed().as_secs() >= 1).then_some(()));
    let printed = node.cli.run(&["retire", PLAYS, "--yes"]).ended_with(0).stdout;
    for part in ["rm -r", "dropped columns: title", "\"total\"", "the filter", "hand-over: dt=2", "titles.sql:1"] {
        assert!(printed.contains(part), "{part}: {printed}{scan:?}");
    }
}

#[test]
fn retire_names_values_that_a_round_left_in_the_source_and_rows_that_the_owners_removed() {
    let world = three_days();
    let mut table = described("warehouse/music.db/plays");
    table["columns"]["title"] = "varchar(6)".into();
    table["partition_columns"] = json!({ "dt": "string" });
    world.describe(&json!({ "tables": { PLAYS: table } }));
    let node = world.start();
    let rules = "follow: { every: 7d, settle: 1s }\naccept: [missingColumns, shortenedValues=100%]";
    apply(&node.cli, rules);
    node.cli.expect(PLAYS, "committed", "");
    world.write(&[(
        "music.db/plays/dt=1/a",
        "SELECT i AS id, 'a long title' AS title, 1 AS genre FROM range(100) t(i)",
    )]);
    super::sync(&node.cli);
    hand_over(&node.cli, rules);
    let named = advice(&node.cli, PLAYS)["onlyInSource"].to_string();
    assert!(
        named.contains("genre") && named.contains(r#"Column \"title\" has values"#) && !named.contains("rolled back"),
        "{named}"
    );

    let rollback =
        "table.manage_snapshots().rollback_to_snapshot(table.current_snapshot().parent_snapshot_id).commit()";
    world.outside(&["eval", PLAYS, rollback]);
    assert!(advice(&node.cli, PLAYS)["onlyInSource"].to_string().contains("rolled back"));

    let delete_file = "(lambda deletes: deletes.commit(table, \
        deletes.pa.table({'id': [200]}, deletes.pa.schema([deletes.field('id', deletes.pa.int64(), 1)])), \
        content=deletes.DataFileContent.EQUALITY_DELETES, equality_ids=[1], \
        partition=table.scan(row_filter=\"dt = '2'\").plan_files()[0].file.partition)) \
        (__import__('lives.deletes').deletes)";
    world.outside(&["eval", PLAYS, delete_file]);
    let named = advice(&node.cli, PLAYS)["onlyInSource"].to_string();
    assert!(named.contains("delete files") && named.contains("in: dt=2\""), "{named}");
}

#[test]
fn a_table_of_another_teams_connection_keeps_a_folder_without_being_named() {
    let world = three_days();
    let description = world.root().join("theirs.json");
    let warehouse = world.root().join("theirs");
    fs::create_dir(&warehouse).unwrap();
    let describe = |tables: Value| fs::write(&description, json!({ "tables": tables }).to_string()).unwrap();
    describe(json!({ "hr.secret": described("legacy/warehouse/music.db/plays/dt=3") }));
    let access = json!([{ "teams": ["hr"], "tables": ["*.*"] }]);
    let theirs = json!({ "kind": "hive-files", "warehouse": warehouse, "description": description, "access": access });
    let node = world.start_with(&Options { further: Some(json!({ "theirs": theirs })), ..Options::default() });
    hand_over(&node.cli, "");
    let token = node.cli.run(&["token", "create", "anna", "--role", "operator", "--team", "team-music"]).stdout;
    fs::write(world.root().join("anna"), token).unwrap();
    let anna = Cli { token_file: Some(world.root().join("anna")), ..node.cli.clone() };

    let retired = anna.document(&["retire", PLAYS, "--yes"]);
    assert_withheld(&retired["tables"][0], "a table of another team");
    assert!(!retired.to_string().contains("secret"));
    assert_withheld(&advice(&node.cli, PLAYS), "hr.secret");

    describe(json!({ "hr.secret": { "columns": 7 } }));
    let unknown = advice(&anna, PLAYS);
    assert_withheld(&unknown, "the connection theirs cannot be read");
    assert!(!unknown.to_string().contains("secret"));
    describe(json!({}));
    assert!(anna.run(&["retire", PLAYS]).ended_with(0).stdout.contains("rm -r"));
}

#[test]
fn a_single_file_and_an_iceberg_table_are_set_aside_and_brought_back() {
    let world = World::empty();
    let file = world.warehouse().join("music.db/it's $HOME.csv");
    fs::create_dir_all(file.parent().unwrap()).unwrap();
    fs::write(&file, "id,title\n1,a\n2,b\n").unwrap();
    world.outside(&["create", "old.songs", &world.lake().to_string_lossy()]);
    let legacy = format!("    kind: hive-files\n    warehouse: {}\n    layout: auto\n", world.warehouse().display());
    let node = world.start_with(&Options { legacy: Some(legacy), ..Options::default() });
    let cli = &node.cli;
    let songs = policy("songs", "old.songs", &format!("{NO_APPROVAL}\ncutover: {{ quiet: 1s, probation: 1s }}"));
    let songs = songs.replace("connection: lake", "connection: lake, name: 'new.{table}'");
    cli.apply(&songs.replace("connection: legacy", "connection: lake"));
    cli.run(&["cutover", "--policy", "songs", "--yes"]).ended_with(3);
    cli.run(&["cutover", "--policy", "songs", "--yes", "--confirm"]).ended_with(0);
    hand_over(cli, "");

    let retire = |more: &str| cli.run(&["retire", "--policy", "music", more]).ended_with(0).stdout;
    let warning = "Retire it before you run these statements";
    assert!(!retire("--dry-run").contains("Step 1"));
    assert!(cli.run(&["retire", "--policy", "music", "--dry-run", "--verbose"]).ended_with(0).stdout.contains(warning));
    let printed = retire("--yes");
    assert!(!printed.contains(warning), "{printed}");
    let [set_aside, bring_back, delete] = ["Step 1", "To undo", "Step 2"].map(|title| commands_of(&printed, title));
    let before = contents(&world.warehouse());
    assert!(succeed(cli, set_aside) && !file.exists());
    assert_eq!(commands_of(&retire("--yes"), "Step 2"), delete);
    fs::write(&file, "a new file").unwrap();
    assert!(!succeed(cli, set_aside) && !succeed(cli, bring_back));
    assert_eq!(fs::read_to_string(&file).unwrap(), "a new file");
    fs::remove_file(&file).unwrap();
    assert!(succeed(cli, bring_back));
    assert_eq!(contents(&world.warehouse()), before);
    assert_eq!(retire("--yes"), printed);
    assert!(succeed(cli, set_aside) && succeed(cli, delete));
    assert!(contents(&world.warehouse()).is_empty());

    let retire = || cli.document(&["retire", "--policy", "songs", "--yes"])["tables"][0].clone();
    let entry = retire()["statements"][0].clone();
    assert_eq!(entry["setAside"], "ALTER TABLE `old`.`songs` RENAME TO `old`.`songs_skein_backup`;");
    world.outside(&["eval", "old.songs", "table.catalog.rename_table('old.songs', 'old.songs_skein_backup')"]);
    let later = retire();
    assert_eq!(later["statements"][0]["setAside"], Value::Null, "{later:#}");
    assert_eq!(later["statements"][0]["bringBack"], entry["bringBack"], "{later:#}");
    assert_eq!(later["statements"][0]["deleteLater"], "DROP TABLE `old`.`songs_skein_backup` PURGE;", "{later:#}");
}
