//! `skein assess`.

use serde_json::{Value, json};
use skein_tests::{Cli, Options, World, contents, free_address, policy};

use super::shell;

const FEW: &str = "SELECT i AS id FROM range(300) t(i)";

fn warehouse() -> World {
    let tables = [
        "sales.db/old/x",
        "sales.db/live/k=1/x",
        "sales.db/live/k=2/x",
        "sales.db/broken/x",
        "sales.db/_odd/x",
        "hr.db/pay/x",
    ];
    let world = World::with(&tables.map(|path| (path, FEW)));
    std::fs::write(world.warehouse().join("sales.db/broken/y"), b"PAR1 cut off").expect("it can be written");
    shell(&world.warehouse(), "touch -d 2020-01-01 sales.db/old/x hr.db/pay/x").ended_with(0);
    let columns = json!([{ "name": "id", "type": "bigint" }]);
    world.describe(&json!({ "tables": {
        "sales.old": { "columns": columns, "owner": "@anna" },
        // A folder of this name would be renamed.
        "sales.=cmd()<b>": { "columns": columns, "location": "warehouse/sales.db/_odd" },
        "sales.both": { "type": "VIRTUAL_VIEW", "columns": columns, "sql": "SELECT id FROM old UNION ALL SELECT id FROM live" },
        "sales.paid": { "type": "VIRTUAL_VIEW", "columns": columns, "sql": "SELECT id FROM hr.pay" },
    } }));
    world
}

fn rows(assessment: &Value) -> Vec<String> {
    let row = |table: &Value| format!("{} {} {}", table["name"], table["status"], table["wave"]).replace('"', "");
    assessment["tables"].as_array().expect("a list").iter().map(row).collect()
}

#[test]
fn every_table_is_a_row_nothing_is_written_and_the_waves_migrate_each_ready_table_once() {
    let world = warehouse();
    let before = contents(world.root());
    let assess = |more: &str| {
        shell(world.root(), &format!("skein assess legacy/warehouse --description legacy/metastore.json {more}"))
            .ended_with(0)
    };
    let assessment = assess("-o json").json();
    assert_eq!(contents(world.root()), before);
    let expected = [
        "hr.pay ready 1",
        "sales.=cmd()<b> decision null",
        "sales.both view 2",
        "sales.broken refused null",
        "sales.live ready 2",
        "sales.old ready 1",
        "sales.paid view 1",
    ];
    assert_eq!(rows(&assessment), expected);
    assert!(assessment["estimate"]["targetBytes"]["low"].as_f64().unwrap() > 0.0, "{assessment:#}");

    let csv = assess("-o csv --html page.html --waves waves").stdout;
    assert!(csv.contains("sales,'=cmd()<b>,") && csv.contains(",'@anna,"), "{csv}");
    let page = std::fs::read_to_string(world.root().join("page.html")).unwrap();
    let page = page.split_once("</style>").unwrap().1;
    assert!(page.contains("=cmd()&lt;b&gt;") && !page.contains("href=") && !page.contains("src="), "{page}");
    let node = world.start();
    for document in contents(&world.root().join("waves")).into_values() {
        node.cli.migrate(&String::from_utf8(document).unwrap().replace("every: 1h", "every: 1h, settle: 1s"));
    }
    assert_eq!(node.cli.document(&["list"])["total"], 3);
    // The independent reader takes a description only if it has every table.
    std::fs::remove_file(world.root().join("legacy/metastore.json")).unwrap();
    world.agrees(&["hr.pay", "sales.live", "sales.old"], &[]);
}

#[test]
fn a_team_assesses_only_its_own_tables_and_cannot_fetch_the_result_of_another() {
    let world = warehouse();
    let legacy = json!({
        "kind": "hive-files", "warehouse": world.warehouse(), "description": world.root().join("legacy/metastore.json"),
        "access": [{ "teams": ["team-music"], "tables": ["sales.*"] }, { "teams": ["hr"], "tables": ["hr.*"] }],
    });
    let node = world.start_with(&Options { legacy: Some(format!("    {legacy}\n")), ..Options::default() });
    node.cli.apply(&policy("old", "sales.old", ""));
    let cli = |role: &str| {
        let token = node.cli.document(&["token", "create", role, "--role", role, "--team", "team-music"]);
        std::fs::write(world.root().join(role), token["token"].as_str().unwrap()).unwrap();
        Cli { token_file: Some(world.root().join(role)), ..node.cli.clone() }
    };
    let (operator, viewer) = (cli("operator"), cli("viewer"));
    let whole = node.cli.document(&["assess", "legacy"]);
    assert!(whole["waves"][0]["policies"][0]["document"].as_str().unwrap().contains("owner: \"hr\""), "{whole:#}");
    let token = std::fs::read_to_string(world.root().join("operator")).unwrap();
    let fetched = ureq::get(format!("{}/v1/connections/legacy/assessment.json", node.cli.server))
        .header("authorization", format!("Bearer {token}"))
        .call();
    assert!(matches!(fetched, Err(ureq::Error::StatusCode(404))), "{fetched:?}");

    let own = operator.document(&["assess", "legacy"]);
    assert!(!own.to_string().contains("hr.") && rows(&own).contains(&"sales.old selected null".to_owned()), "{own:#}");
    let listed = operator.document(&["connections", "legacy", "--text", "live"]);
    assert_eq!(listed["items"][0]["assessed"]["status"], "ready");
    operator.run(&["assess", "legacy", "--team", "hr"]).ended_with(1);
    viewer.run(&["assess", "legacy"]).ended_with(1);
}

#[test]
fn a_folder_is_assessed_by_its_bare_name_and_the_next_steps_lead_to_the_plan_of_its_first_wave() {
    let world = World::with(&[("a.db/t/x", FEW)]);
    let folder = world.root().join("legacy");
    let next = |said: &str| said.split_once("next: ").unwrap().1.split_once('\n').unwrap().1.trim_end().to_owned();
    let assessed = shell(&folder, "skein assess warehouse").ended_with(0);
    assert!(assessed.stdout.starts_with("1 of 1 table is ready to migrate."), "{assessed:?}");
    let written = shell(&folder, &next(&assessed.stderr)).ended_with(0).stderr;
    assert!(written.contains("Wrote 1 policy to the folder waves."), "{written}");

    let set_up = shell(&folder, &format!("{} --listen {} --verbose", next(&written), free_address())).ended_with(0);
    assert_eq!(set_up.stdout.matches("wrote, read and removed a file").count(), 1, "{set_up:?}");
    assert!(!set_up.stdout.contains("--database"), "{set_up:?}");
    let planned = shell(&folder, &format!("trap 'kill $!; wait' EXIT\n{}", next(&set_up.stderr))).ended_with(2);
    assert!(planned.stdout.contains("a.t"), "{planned:?}");
}

#[test]
fn views_are_counted_apart_from_tables_and_get_no_migration() {
    let world = warehouse();
    let node = world.start();
    let said = node.cli.run(&["assess", "legacy"]).ended_with(0).stdout;
    assert!(said.starts_with("3 of 5 tables are ready to migrate (needs a decision: 1, refused: 1)."), "{said}");
    assert!(said.contains("It also has 2 views."), "{said}");

    let only_views = node.cli.run_with(&["plan", "-"], &policy("views", "sales.both", "")).ended_with(1).stderr;
    assert!(only_views.contains("only views, such as sales.both"), "{only_views}");
    let named = policy("sales", "sales.old", "").replace("\"sales.old\"", "sales.old, sales.both, sales.pa*");
    let applied = node.cli.apply(&named);
    assert_eq!(applied["created"], 1, "{applied:#}");
    assert!(applied["warnings"][0].as_str().unwrap().starts_with("views get no migration: sales.both."), "{applied:#}");
    let mapping = node.cli.document(&["consumers", "mapping", "--policy", "sales"]);
    assert_eq!([&mapping["views"][0]["old"], &mapping["views"][1]["old"]], ["sales.both", "sales.paid"]);
}

/// Release 0.6 gave every selected view such a migration.
#[test]
fn the_next_apply_drops_the_quarantined_and_cancelled_migrations_of_views() {
    let world = World::with(&[("a.db/t/x", FEW), ("a.db/v/x", FEW), ("a.db/w/x", FEW)]);
    world.describe(&json!({ "tables": {} }));
    let node = world.start();
    let document = policy("all", "a.*", "cutover: { require: [] }");
    node.cli.apply(&document);
    let view =
        json!({ "type": "VIRTUAL_VIEW", "columns": [{ "name": "id", "type": "bigint" }], "sql": "SELECT id FROM a.t" });
    for name in ["v", "w"] {
        std::fs::remove_dir_all(world.warehouse().join("a.db").join(name)).unwrap();
    }
    world.describe(&json!({ "tables": { "a.v": view, "a.w": view } }));
    node.cli.run(&["approve", "--policy", "all", "--yes"]).ended_with(0);
    node.cli.rest();
    node.cli.act("retry", "a.v");
    node.cli.expect("a.v", "quarantined", "NOT_A_TABLE");
    node.cli.act("cancel", "a.w");
    node.cli.run(&["cutover", "all", "--dry-run"]).ended_with(0);

    node.cli.apply(&document);
    for command in [&["status"][..], &["wait", "all"], &["verify", "--policy", "all"], &["cutover", "all", "--dry-run"]]
    {
        let said = node.cli.run(command).ended_with(0);
        let text = said.stdout + &said.stderr;
        assert!(!["NOT_A_TABLE", "cancelled", "skipped"].iter().any(|word| text.contains(word)), "{text}");
    }
}

#[test]
fn a_copy_of_one_table_may_give_it_a_fixed_name() {
    let world = World::with(&[("a.db/t/x", FEW), ("a.db/u/x", FEW)]);
    let copy = |source: &str| {
        let rules = "echo 'target: { name: shop.fixed }' > rules.yaml";
        shell(world.root(), &format!("{rules}; skein copy legacy/warehouse/{source} new --policy rules.yaml"))
    };
    assert!(copy("a.db").ended_with(1).stderr.contains("all would get one name"));
    let said = copy("a.db/t").ended_with(0).stdout;
    assert!(said.contains("shop.fixed"), "{said}");
    copy("a.db/t").ended_with(0);
}
