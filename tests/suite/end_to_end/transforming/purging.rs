//! A mask that is approved after publication leaves no clear value in the target, and deletes no file that is needed.

use std::collections::BTreeSet;
use std::path::PathBuf;

use skein_tests::{Cli, World, contents, policy};

use super::rows;

const MASK: &str = "schema: { mask: [{ column: ssn, with: redact }] }";
/// Every row of every snapshot.
const TIME_TRAVEL: &str =
    "[table.scan(snapshot_id=one.snapshot_id).to_arrow().to_pylist() for one in table.snapshots()]";

fn people(ids: &str) -> String {
    format!("SELECT i AS id, 'secret-' || i AS ssn FROM range({ids}) t(i)")
}

/// Applies a new version of the policy `crm`, approves it, and expects this exit code of `wait`.
#[track_caller]
fn approve_and_wait(cli: &Cli, document: &str, code: i32) {
    cli.apply(document);
    cli.run(&["approve", "--policy", "crm", "--yes"]).ended_with(0);
    cli.run(&["wait", "crm"]).ended_with(code);
}

/// Whether a file of the lake with `part` in its path has a clear value.
fn has_clear_files(world: &World, part: &str) -> bool {
    contents(&world.lake()).iter().any(|(path, bytes)| {
        path.to_string_lossy().contains(part) && String::from_utf8_lossy(bytes).contains("secret-")
    })
}

/// Asserts that no snapshot has a clear value, and that the table's folder has only the data files and manifests that it lists.
#[track_caller]
fn assert_purged(world: &World, table: &str) {
    let history = world.outside(&["eval", table, TIME_TRAVEL]).to_string();
    assert!(!history.contains("secret-"), "{history}");
    let described = &world.tables()[table];
    let metadata = PathBuf::from(described["metadata"].as_str().expect("it has a metadata file"));
    let listed = described["files"].as_array().expect("it lists files").iter();
    let mut listed: BTreeSet<PathBuf> = listed.filter_map(|file| file.as_str()).map(PathBuf::from).collect();
    listed.remove(&metadata);
    let mut stored = contents(metadata.ancestors().nth(2).expect("it is in the table's folder"));
    for (path, bytes) in &stored {
        assert!(!String::from_utf8_lossy(bytes).contains("secret-"), "{}", path.display());
    }
    stored.retain(|path, _| path.extension().is_some_and(|kind| kind == "parquet" || kind == "avro"));
    assert_eq!(BTreeSet::from_iter(stored.into_keys()), listed);
}

#[test]
fn an_approved_mask_rewrites_every_table_and_removes_only_skeins_clear_history() {
    let tables = ["plain", "tagged", "compacted", "held", "shrunk"];
    let world = World::empty();
    for table in tables {
        let day = |number: u8| format!("crm.db/{table}/day={number}/a");
        world.write(&[(&day(1), &people("0, 5")), (&day(2), &people("5, 10"))]);
    }
    let node = world.start();
    let cli = &node.cli;
    let rules = "approval: { maxRemovedPercent: 100 }\nrejects: { maxPercent: 50 }\n\
                 validate: { rows: [{ name: known, sql: id <> 3 }] }";
    cli.migrate(&policy("crm", "crm.*", rules));

    world.write(&[("crm.db/plain/day=2/a", &people("5, 12"))]);
    world.outside(&["compact", "crm.compacted"]);
    cli.run(&["sync", "crm.plain", "crm.compacted", "--wait"]).ended_with(0);
    let tag = "table.manage_snapshots().create_tag(table.current_snapshot().snapshot_id, 'audit').commit()";
    world.outside(&["eval", "crm.tagged", tag]);
    world.write(&[("crm.db/held/day=2/a", &people("5, 11"))]);
    cli.run(&["sync", "crm.held", "--wait"]).ended_with(0);
    cli.run(&["rollback", "crm.held", "--round", "1", "--yes"]).ended_with(0);
    std::fs::remove_dir_all(world.warehouse().join("crm.db/shrunk/day=2")).expect("it can be removed");
    let source = contents(&world.warehouse());

    let masked = policy("crm", "crm.*", &format!("{rules}\n{MASK}"));
    let plan = cli.run_with(&["plan", "-"], &masked).ended_with(2).stdout;
    assert!(plan.split_whitespace().collect::<Vec<_>>().join(" ").contains("expires its earlier snapshots"), "{plan}");
    approve_and_wait(cli, &masked, 3);

    cli.expect("crm.plain", "committed", "");
    assert_eq!(rows(&world, "crm.plain").len(), 11);
    assert_purged(&world, "crm.plain");
    assert_purged(&world, "crm.plain_rejects");
    let refused = cli.run(&["rollback", "crm.plain", "--round", "1", "--yes"]);
    assert!((refused.stdout + &refused.stderr).contains("masked the table"));

    // Rows that only the table still has are not destroyed without a person.
    cli.expect("crm.shrunk", "approval", "");
    assert_eq!(rows(&world, "crm.shrunk").len(), 9);
    cli.approve("crm.shrunk");
    cli.expect("crm.held", "paused", "LAGGING");
    cli.act("resume", "crm.held");
    // The source file of the held rows was overwritten.
    cli.run(&["wait", "crm"]).ended_with(3);
    cli.approve("crm.held");

    cli.expect("crm.tagged", "paused", "CLEAR_VALUES_REMAIN");
    assert!(cli.show("crm.tagged")["problem"]["why"].to_string().contains("audit"));
    assert!(world.outside(&["eval", "crm.tagged", TIME_TRAVEL]).to_string().contains("secret-"));
    world.outside(&["eval", "crm.tagged", "table.manage_snapshots().remove_tag('audit').commit()"]);
    cli.act("resume", "crm.tagged");

    // The other writer's snapshot stays readable, and so do its files after an expiry that deletes none.
    cli.expect("crm.compacted", "paused", "CLEAR_VALUES_REMAIN");
    assert!(world.outside(&["eval", "crm.compacted", TIME_TRAVEL]).to_string().contains("secret-"));
    let expire = "table.maintenance.expire_snapshots().\
        by_ids([one.snapshot_id for one in table.snapshots() if one != table.current_snapshot()]).commit()";
    world.outside(&["eval", "crm.compacted", expire]);
    cli.act("resume", "crm.compacted");
    cli.run(&["wait", "crm"]).ended_with(3);
    assert!(cli.show("crm.compacted")["problem"]["why"].to_string().contains("another writer has left files"));
    for path in contents(&world.lake()).into_keys() {
        if path.to_string_lossy().contains("compacted/data/day=") {
            std::fs::remove_file(path).expect("it can be removed");
        }
    }
    cli.act("resume", "crm.compacted");
    cli.run(&["wait", "crm"]).ended_with(3);
    // Its manifests have the bounds of those files.
    for path in contents(&world.lake().join("crm/compacted/metadata")).into_keys() {
        if cli.show("crm.compacted")["problem"]["why"].to_string().contains(&*path.to_string_lossy()) {
            std::fs::remove_file(path).expect("it can be removed");
        }
    }
    cli.act("resume", "crm.compacted");

    cli.run(&["wait", "crm"]).ended_with(0);
    for table in ["crm.tagged", "crm.held", "crm.shrunk"] {
        assert_purged(&world, table);
    }
    assert!(!world.outside(&["eval", "crm.compacted", TIME_TRAVEL]).to_string().contains("secret-"));
    assert_eq!(contents(&world.warehouse()), source);
    cli.run(&["verify", "crm.plain"]).ended_with(0);
    cli.run(&["rollback", "crm.plain", "--yes"]).ended_with(0);
    cli.expect("crm.plain", "rolled_back", "");
}

#[test]
fn a_stronger_mask_purges_an_adopted_table_again_and_its_source_stays() {
    let world = World::with(&[("crm.db/people/a.parquet", &people("100, 105"))]);
    let source = contents(&world.warehouse());
    let node = world.start();
    let cli = &node.cli;
    cli.migrate(&policy("crm", "crm.people", "strategy: adopt"));
    for (mask, value) in [("keepLast, last: 3", "*******100"), ("redact", "***")] {
        approve_and_wait(cli, &policy("crm", "crm.people", &MASK.replace("redact", mask)), 0);
        assert_eq!(rows(&world, "crm.people")[0][1], value);
        assert_eq!(world.tables()["crm.people"]["snapshots"], 1);
        assert_purged(&world, "crm.people");
    }
    assert_eq!(contents(&world.warehouse()), source);
}

#[test]
fn a_rollback_and_retry_purge_the_table_of_rejects_that_the_masked_rules_no_longer_name() {
    let rules = "validate: { rows: [{ name: known, sql: id <> 3 }] }\nrejects: { maxPercent: 60 }";
    for new_rules in [String::new(), rules.replace("60", "60, table: 'bad.{table}'")] {
        let world = World::with(&[("crm.db/people/a.parquet", &people("0, 5"))]);
        let node = world.start();
        let cli = &node.cli;
        let document = |rules: &str| policy("crm", "crm.people", &format!("approval: {{ required: false }}\n{rules}"));
        cli.apply(&document(rules));
        cli.apply(&document(&format!("{MASK}\n{new_rules}")));
        cli.run(&["wait", "crm"]);
        assert_eq!(cli.outcome("crm.people").0, "quarantined");
        assert!(has_clear_files(&world, "people_rejects"));

        cli.act("rollback", "crm.people");
        cli.act("retry", "crm.people");
        cli.run(&["wait", "crm"]).ended_with(0);
        assert!(!has_clear_files(&world, ""));
        assert_purged(&world, "crm.people");
        cli.run(&["verify", "crm.people"]).ended_with(0);
    }
}

#[test]
fn a_table_is_not_masked_until_the_rows_of_another_policy_are() {
    let world =
        World::with(&[("crm.db/people/a.parquet", &people("0, 5")), ("crm.db/leads/a.parquet", &people("5, 8"))]);
    let node = world.start();
    let cli = &node.cli;
    let target = "connection: lake, name: crm.people, ifExists: append";
    let load = |rules: &str| policy("leads", "crm.leads", rules).replace("connection: lake", target);
    cli.migrate(&policy("crm", "crm.people", ""));
    let id = cli.show("crm.people")["row"]["id"].as_str().expect("it has an id").to_owned();
    cli.migrate(&load(""));

    approve_and_wait(cli, &policy("crm", "crm.people", MASK), 3);
    cli.expect(&id, "paused", "CLEAR_VALUES_REMAIN");
    assert!(cli.show(&id)["problem"]["why"].to_string().contains("policy leads"));
    assert_eq!(rows(&world, "crm.people")[7][1], "secret-7");

    cli.migrate(&load(MASK));
    cli.run(&["wait", "leads"]).ended_with(0);
    cli.act("resume", &id);
    cli.run(&["wait", "crm"]).ended_with(0);
    assert_eq!(rows(&world, "crm.people").len(), 8);
    assert_purged(&world, "crm.people");
}

#[test]
fn a_table_that_was_renamed_before_its_rollback_keeps_its_files() {
    let rules = "approval: { required: false }\nvalidate: { rows: [{ name: known, sql: id <> 3 }] }\nrejects: { maxPercent: 60 }";
    for renamed in ["crm.people", "crm.people_rejects"] {
        let world = World::with(&[("crm.db/people/a.parquet", &people("0, 5"))]);
        let node = world.start();
        let cli = &node.cli;
        cli.apply(&policy("crm", "crm.people", rules));
        cli.run(&["wait", "crm"]).ended_with(0);
        world.outside(&["eval", renamed, &format!("table.catalog.rename_table('{renamed}', 'crm.kept').name()")]);
        let kept = rows(&world, "crm.kept");
        cli.act("rollback", "crm.people");

        cli.apply(&policy("crm", "crm.people", &format!("{rules}\n{MASK}")));
        cli.act("retry", "crm.people");
        cli.run(&["wait", "crm"]).ended_with(3);
        cli.expect("crm.people", "paused", "CLEAR_VALUES_REMAIN");
        assert_eq!(rows(&world, "crm.kept"), kept, "{renamed}");
    }
}

#[test]
fn an_approved_mask_deletes_the_files_of_copies_that_are_never_retried() {
    let world = World::with(&[
        ("crm.db/rolled_back/a.parquet", &people("0, 5")),
        ("crm.db/renamed/a.parquet", &people("5, 10")),
        ("crm.db/cancelled/a.parquet", &people("3, 4")),
    ]);
    let source = contents(&world.warehouse());
    let node = world.start();
    let cli = &node.cli;
    let rules = "validate: { rows: [{ name: known, sql: id <> 3 }] }\nrejects: { maxPercent: 60 }";
    cli.migrate(&policy("crm", "crm.*", rules));
    let renamed = cli.show("crm.renamed")["row"]["id"].as_str().expect("it has an id").to_owned();
    world.outside(&["eval", "crm.renamed", "table.catalog.rename_table('crm.renamed', 'crm.kept').name()"]);
    let kept = rows(&world, "crm.kept");
    let kept_files = contents(&world.lake().join("crm/renamed"));
    cli.act("rollback", "crm.renamed");
    cli.act("rollback", "crm.rolled_back");
    cli.act("cancel", "crm.cancelled");

    let masked = policy("crm", "crm.*", &format!("{rules}\n{MASK}"));
    cli.apply(&masked);
    cli.run(&["wait", "crm"]).ended_with(3);
    for table in ["rolled_back/", "rolled_back_rejects/", "cancelled"] {
        assert!(has_clear_files(&world, table), "{table} lost its files before the approval");
    }

    approve_and_wait(cli, &masked, 3);
    cli.expect("crm.rolled_back", "rolled_back", "");
    cli.expect("crm.cancelled", "paused", "TOLERANCE_EXCEEDED");
    assert!(!has_clear_files(&world, "rolled_back"));
    assert!(!has_clear_files(&world, "cancelled"));
    assert_eq!(contents(&world.warehouse()), source);

    assert_eq!(rows(&world, "crm.kept"), kept);
    cli.expect(&renamed, "rolled_back", "CLEAR_VALUES_REMAIN");
    let problem = cli.show(&renamed)["problem"].clone();
    assert!(problem["why"].to_string().contains("renamed/data/"), "{problem}");
    assert!(problem["next"].to_string().contains(&format!("skein resume {renamed}")), "{problem}");
    let inbox = || cli.document(&["inbox", "--all"]).to_string();
    assert!(inbox().contains(&renamed), "{}", inbox());

    world.outside(&["eval", "crm.kept", "table.catalog.drop_table('crm.kept')"]);
    for path in kept_files.into_keys() {
        std::fs::remove_file(path).expect("it can be removed");
    }
    cli.act("resume", &renamed);
    cli.run(&["wait", "crm"]).ended_with(3);
    cli.expect(&renamed, "rolled_back", "");
    assert!(!inbox().contains("CLEAR_VALUES_REMAIN"), "{}", inbox());
    assert!(!has_clear_files(&world, ""));
}

#[test]
fn a_mask_removes_the_files_of_a_load_that_was_rolled_back() {
    let world =
        World::with(&[("crm.db/people/a.parquet", &people("0, 5")), ("crm.db/leads/a.parquet", &people("5, 8"))]);
    let node = world.start();
    let cli = &node.cli;
    let target = "connection: lake, name: crm.people, ifExists: append";
    cli.migrate(&policy("crm", "crm.people", ""));
    cli.migrate(&policy("leads", "crm.leads", "").replace("connection: lake", target));
    cli.act("rollback", "crm.leads");

    approve_and_wait(cli, &policy("crm", "crm.people", MASK), 0);
    assert_eq!(rows(&world, "crm.people").len(), 5);
    assert_purged(&world, "crm.people");
}

#[test]
fn a_mask_deletes_the_batches_of_a_run_that_a_retry_has_forgotten() {
    let world = World::with(&[("crm.db/people/a.parquet", &people("3, 4"))]);
    let node = world.start();
    let cli = &node.cli;
    cli.migrate(&policy("crm", "crm.*", ""));
    cli.act("rollback", "crm.people");
    world.write(&[("crm.db/people/b.parquet", &people("4, 5"))]);
    cli.act("retry", "crm.people");
    cli.run(&["wait", "crm"]).ended_with(3);
    cli.expect("crm.people", "approval", "");
    cli.act("cancel", "crm.people");
    let cancelled = cli.show("crm.people")["row"]["id"].as_str().expect("it has an id").to_owned();
    assert!(has_clear_files(&world, "people"));

    approve_and_wait(cli, &policy("crm", "crm.*", MASK), 0);
    cli.expect(&cancelled, "cancelled", "");
    assert!(!has_clear_files(&world, "people"));
}

#[test]
fn a_purge_that_cannot_read_its_table_asks_a_person() {
    let world =
        World::with(&[("crm.db/people/a.parquet", &people("0, 5")), ("crm.db/kept/a.parquet", &people("5, 8"))]);
    let node = world.start();
    let cli = &node.cli;
    cli.migrate(&policy("crm", "crm.*", ""));
    let rolled_back = cli.show("crm.people")["row"]["id"].as_str().expect("it has an id").to_owned();
    cli.act("rollback", "crm.people");
    // The catalog still points to the tombstone in this folder.
    std::fs::remove_dir_all(world.lake().join("crm/people")).expect("it can be removed");

    approve_and_wait(cli, &policy("crm", "crm.*", MASK), 3);
    cli.expect(&rolled_back, "rolled_back", "CLEAR_VALUES_REMAIN");
}

#[test]
fn a_mask_deletes_the_files_of_an_earlier_copy_although_its_successor_is_cut_over() {
    let world = World::with(&[("crm.db/people/a.parquet", &people("0, 5"))]);
    let node = world.start();
    let cli = &node.cli;
    cli.migrate(&policy("crm", "crm.*", ""));
    cli.act("rollback", "crm.people");
    let moved = |rules: &str| {
        let rules = format!("cutover: {{ quiet: 1s }}\n{rules}");
        policy("crm", "crm.people", &rules).replace("connection: lake", "connection: lake, name: moved.people")
    };
    cli.apply(&moved(""));
    cli.run(&["approve", "--policy", "crm", "--yes"]).ended_with(0);
    cli.act("retry", "crm.people");
    cli.migrate(&moved(""));
    cli.run(&["cutover", "--policy", "crm", "--yes"]).ended_with(3);
    cli.run(&["approve", "crm", "--yes"]).ended_with(0);
    cli.run(&["cutovers", "1", "--wait"]).ended_with(3);
    cli.run(&["cutover", "--policy", "crm", "--confirm", "--yes"]).ended_with(0);
    assert!(has_clear_files(&world, "crm/people"));

    approve_and_wait(cli, &moved(MASK), 3);
    assert!(!has_clear_files(&world, "crm/people"));
    assert_eq!(rows(&world, "moved.people").len(), 5);
}
