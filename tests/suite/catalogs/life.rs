//! A table's whole life in each catalog, on a real node. The check of the connection must foretell what works.

use serde_json::Value;
use skein_model::connection::HostedCatalog;
use skein_tests::{Cli, Options, policy};

use crate::place::Place;

const RULES: &str = "approval: { required: false }
schema: { add: [{ name: description, type: string, default: \"\" }] }
clean: [{ dropDuplicates: exact }]
cutover: { quiet: 1s, probation: 1s }";
/// Tells the independent readers what the rules do.
const COMPARED: [&str; 3] = ["--add", "description=''", "--distinct"];
/// A tombstone stands longer than anything late takes.
const TOMBSTONE_SECONDS: u64 = 2;

/// `lacks` are the steps of the check that warn: `tag`, `format3`.
pub(crate) fn a_table_lives_from_its_copy_to_its_handover(place: &Place, lacks: &[&str]) {
    let lake = Some(place.connection());
    let options = Options { lake, tombstone_seconds: Some(TOMBSTONE_SECONDS), ..Options::default() };
    let node = place.world.start_with(&options);
    let cli = &node.cli;
    let table = format!("{}.t", place.database);
    check_and_plan(place, cli, lacks);

    cli.apply(&policy("music", &table, RULES));
    cli.expect(&table, "committed", "");
    add_day(place, 3);
    cli.run(&["sync", &table, "--wait"]).ended_with(0);
    cli.run(&["verify", &table]).ended_with(0);
    copy_by_address(place, &table);
    place.assert_agrees(&COMPARED);

    cli.act("rollback", &table);
    cli.expect(&table, "rolled_back", "");
    cli.act("retry", &table);
    cli.expect(&table, "committed", "");

    hand_over(place, cli);
    place.assert_agrees(&COMPARED);
    let log = node.log();
    for secret in place.secrets() {
        assert!(!log.contains(&secret), "a secret is in the log");
    }
    node.stop();
}

#[test]
fn a_table_that_seaweedfs_shows_empty_is_paused_until_the_catalog_creates_it() {
    let mut place = Place::placing_rest_on_s3();
    let table = format!("{}.t", place.database);
    let start = |place: &mut Place, managed_locations| {
        place.target.rest.as_mut().expect("it is a REST catalog").managed_locations = managed_locations;
        let lake = Some(place.connection());
        place.world.start_with(&Options { lake, tombstone_seconds: Some(TOMBSTONE_SECONDS), ..Options::default() })
    };
    let node = start(&mut place, false);
    check_and_plan(&place, &node.cli, &["commit", "tag"]);
    node.cli.apply(&policy("music", &table, RULES));
    node.cli.expect(&table, "paused", "DIFFERENCE");
    let shown = node.cli.run(&["show", &table]).stdout;
    assert!(shown.contains("rest.managedLocations"), "{shown}");
    node.cli.act("cancel", &table);
    node.cli.expect(&table, "cancelled", "");
    node.stop();

    let node = start(&mut place, true);
    node.cli.act("retry", &table);
    node.cli.expect(&table, "committed", "");
    place.assert_agrees(&COMPARED);
    node.stop();
}

/// The published table is the source of `skein copy`, if its catalog is a metastore or a REST catalog without a login.
fn copy_by_address(place: &Place, table: &str) {
    let connection: Value = serde_json::from_str(&place.connection()).expect("it is JSON");
    let address = connection["hive"]["uris"][0].as_str().or(connection["rest"]["uri"].as_str());
    if let Some(address) = address
        && connection["storage"].is_null()
    {
        let target = place.world.root().join("by-address").display().to_string();
        let copied = Cli::alone().document(&["copy", address, &target, "--include", table]);
        assert_eq!(copied["tables"][0]["migration"]["row"]["phase"], "committed", "{copied:#}");
    }
}

fn check_and_plan(place: &Place, cli: &Cli, lacks: &[&str]) {
    cli.run(&["connections", "check", "lake"]).ended_with(0);
    cli.run(&["connections", "check", "lake", "--database", "../up"]).ended_with(1);
    let steps = cli.document(&["connections", "check", "lake", "--database", &place.database]);
    for name in ["create", "commit", "tag", "format3", "drop"] {
        assert_eq!(find(&steps, "step", name)["result"] != "ok", lacks.contains(&name), "{name}: {steps:#}");
    }

    let file = place.world.root().join("format-3.yaml");
    let head = "apiVersion: skein/v1, kind: MigrationPolicy, metadata: { name: three, owner: music }";
    let source = format!("source: {{ connection: legacy, include: [{}.t] }}", place.database);
    let text = format!("{{ {head}, spec: {{ {source}, target: {{ connection: lake, formatVersion: 3 }} }} }}");
    std::fs::write(&file, text).expect("it can be written");
    let plan = cli.run(&["plan", &file.display().to_string(), "-o", "json"]);
    assert!(plan.stdout.contains(&place.database), "{}", plan.stderr);
    let is_s3_tables = place.target.rest.as_ref().and_then(|rest| rest.hosted()) == Some(HostedCatalog::S3Tables);
    assert_eq!(plan.stdout.contains("within three days"), is_s3_tables, "{}", plan.stdout);
    let is_refused = plan.stdout.contains("does not take format version 3");
    assert_eq!(is_refused, lacks.contains(&"format3"), "{}", plan.stdout);
}

/// Hands the table over with a last round, takes it back, and hands it over again.
fn hand_over(place: &Place, cli: &Cli) {
    let cutover = |more: &[&str], code| {
        cli.run(&[&["cutover", "--policy", "music", "--yes", "-o", "json"], more].concat()).ended_with(code).json()
    };
    let dry_run = cutover(&["--dry-run"], 0);
    assert_eq!(find(&dry_run["readiness"], "key", "catalog")["state"], "met", "{dry_run:#}");
    cutover(&[], 3);
    add_day(place, 4);
    cutover(&["--confirm"], 0);
    cutover(&["--revert"], 0);
    cli.run(&["sync", &format!("{}.t", place.database), "--wait"]).ended_with(0);
    cutover(&[], 3);
    cutover(&["--confirm"], 0);
}

fn add_day(place: &Place, day: u8) {
    let path = format!("{}.db/t/dt=2024-01-0{day}/part-0", place.database);
    place.world.write(&[(&path, "SELECT 7::BIGINT AS id, 'late' AS title")]);
}

fn find<'a>(list: &'a Value, field: &str, value: &str) -> &'a Value {
    let found = list.as_array().into_iter().flatten().find(|item| item[field] == value);
    found.unwrap_or_else(|| panic!("no {value} in {list:#}"))
}

macro_rules! lives {
    ($($pair:ident: $lacks:expr,)*) => {
        $(#[test]
        fn $pair() {
            a_table_lives_from_its_copy_to_its_handover(&Place::$pair(), &$lacks);
        })*
    };
}

lives! {
    sqlite_on_disk: [],
    postgres_on_s3: [],
    hive_on_disk: [],
    glue_on_s3: [],
    ministack_on_disk: [],
    java_rest_on_disk: [],
    placing_rest_on_s3: [],
}
