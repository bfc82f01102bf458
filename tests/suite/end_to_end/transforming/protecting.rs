//! A masked source is protected from other policies, in a fleet and in `skein copy`.

use serde_json::json;
use skein_tests::snapshot::screen;
use skein_tests::{Cli, World};

use super::{applied, into, people, rows};

const MASK: &str = "schema: { mask: [{ column: ssn, with: redact }] }";

fn person(world: &World, admin: &Cli, name: &str, team: &str) -> Cli {
    let made = admin.document(&["token", "create", name, "--team", team, "--role", "operator", "--role", "approver"]);
    let file = world.root().join(name);
    std::fs::write(&file, made["token"].as_str().expect("it is a string")).expect("it can be written");
    Cli { token_file: Some(file), ..admin.clone() }
}

#[test]
fn another_teams_copy_of_a_masked_source_waits_for_the_masking_team() {
    let world = people();
    std::os::unix::fs::symlink("people", world.warehouse().join("crm.db/alias")).expect("a link can be made");
    let node = world.start();
    let owner = person(&world, &node.cli, "ann", "team-music");
    let outsider = person(&world, &node.cli, "bo", "team-ads");
    applied(&node.cli, &into("masked", "crm.people", "name: crm.people", MASK), "committed", "");
    let theirs = |rules: &str| into("clear", "crm.alias", "name: ads.people", rules).replace("team-music", "team-ads");

    let preview = outsider.run_with(&["preview", "-", "-o", "json"], &theirs("")).ended_with(0).stdout;
    assert!(preview.contains("Example.ORG"), "{preview}");
    assert!(!preview.contains("secret-"), "{preview}");
    let probe = outsider.run_with(&["preview", "-"], &theirs("filter: ssn = 'secret-900001'")).ended_with(1).stderr;
    assert!(probe.contains("FORBIDDEN"), "{probe}");

    let why = "team team-music masks columns of crm.alias (ssn), so an approver of team-music must approve this plan";
    let planned = outsider.run_with(&["plan", "-", "-o", "json"], &theirs("")).stdout;
    assert!(planned.contains(why), "{planned}");

    let id = applied(&outsider, &theirs(""), "approval", "");
    assert_eq!(outsider.show(&id)["row"]["question"], why);
    outsider.run(&["approve", &id, "--yes"]).ended_with(1);
    let waiting = &owner.document(&["approvals"])["items"][0];
    assert_eq!(json!([waiting["row"]["id"], waiting["refused"]]), json!([id, null]));
    owner.run(&["show", &id, "--plan"]).ended_with(0);
    owner.run(&["cancel", &id, "--yes"]).ended_with(1);
    owner.run(&["reject", "--policy", "clear", "--yes", "--reason", "no"]).ended_with(0);
    assert_eq!(world.names(), ["crm.people"]);

    outsider.run(&["retry", &id]).ended_with(0);
    node.cli.rest();
    node.cli.expect(&id, "approval", "");
    owner.run(&["approve", "--policy", "clear", "--yes"]).ended_with(0);
    node.cli.rest();
    node.cli.expect(&id, "committed", "");
    assert_eq!(rows(&world, "ads.people")[0][2], "secret-900000");

    let log = owner.document(&["audit", "list", "--text", "policy clear"]);
    let actions: Vec<_> = log["items"].as_array().expect("it is a list").iter().map(|one| &one["action"]).collect();
    assert_eq!(json!(actions), json!(["plans_approved", "plans_rejected"]));
    // The record also has the other team's target.
    assert_eq!(log["items"][0]["tables"], json!(["crm.alias"]));
    assert_eq!(owner.document(&["audit", "list", "--text", "ads.people"])["items"], json!([]));
    assert_ne!(outsider.document(&["audit", "list", "--text", "ads.people"])["items"], json!([]));
}

#[test]
fn a_clear_copy_of_a_masked_source_asks_and_its_next_step_works() {
    let world = World::empty();
    let run = |line: &str, code| screen(&Cli::alone(), world.root(), line, code);
    run(r"mkdir t; printf 'id,ssn\n1,secret\n' > t/a.csv", 0);
    run(&format!("skein copy t new --policy - <<<'{MASK}'"), 0);
    let ask = |step: &str| {
        let asked = Cli::alone().shell("skein copy t new --anew").current_dir(world.root()).output().expect("it runs");
        let said = String::from_utf8_lossy(&asked.stderr);
        assert_eq!(asked.status.code(), Some(3), "{said}");
        assert!(said.contains("(ssn)"), "{said}");
        let next = &said[said.find(step).unwrap_or_else(|| panic!("{said}"))..];
        format!("{} --yes", next.lines().next().expect("it has a line"))
    };
    let rollback = ask("skein rollback");
    run("skein verify default.t --ledger new", 0);
    run(&rollback, 0);
    run(&ask("skein approve"), 0);
    run("skein copy t new --anew", 0);
    let again = run("skein copy t new", 0);
    assert!(again.contains("default.t is published"), "{again}");
}

#[test]
fn a_masked_copy_protects_its_files_from_the_other_ledgers_of_its_target() {
    let world = World::empty();
    let run = |line: &str, code| screen(&Cli::alone(), world.root(), line, code);
    run(
        r"mkdir -p in/u/sub v; printf 'id,ssn\n1,secret\n' > in/u/a.csv; printf 'id,ssn\n2,secret\n' > in/u/sub/b.csv",
        0,
    );
    run("ln -s ../in/u/a.csv v/a.csv; cp in/u/a.csv other.csv", 0);
    run(&format!("skein copy in/u new --layout table --subfolders --policy - <<<'{MASK}'"), 0);
    // A ledger of an earlier release has no such file.
    run("rm new/.skein/*/masks.json", 0);
    for source in [
        "in/u/a.csv",
        "./v/../in/u/sub/",
        "in --layout table --subfolders",
        "v --root in",
        "in/u/sub/b.csv --state own",
    ] {
        let said = run(&format!("skein copy {source} new 2>&1"), 3);
        assert!(said.contains("(ssn)"), "{source}: {said}");
    }
    run("find new -name '*.parquet' | grep -v /u/", 1);
    run("skein copy in/u/a.csv new --dry-run | grep -F '(ssn)'", 0);
    run("skein copy other.csv new", 0);
    run(&format!("skein copy in/u/a.csv new --policy - <<<'{MASK}'"), 0);
    run("skein approve default.v --ledger new --yes; skein copy v new --root in", 0);
}

#[test]
fn a_file_outside_its_tables_folder_is_protected_in_both_directions() {
    let world = World::empty();
    let run = |line: &str, code| screen(&Cli::alone(), world.root(), line, code);
    run(r"mkdir -p cold d/_delta_log; printf 'ssn\nsecret\n' > t.csv; skein copy t.csv first --header true", 0);
    run("cp $(find first -name '*.parquet' -not -path '*/.skein/*') cold/a.parquet", 0);
    let file = world.root().join("cold/a.parquet");
    let field = json!({ "name": "ssn", "type": "string", "nullable": true, "metadata": {} });
    let log = [
        json!({ "protocol": { "minReaderVersion": 1, "minWriterVersion": 2 } }),
        json!({ "metaData": {
            "id": "5fba94ed-9794-4965-ba6e-6ee3c0d22af9", "format": { "provider": "parquet", "options": {} },
            "schemaString": json!({ "type": "struct", "fields": [field] }).to_string(),
            "partitionColumns": [], "configuration": {},
        } }),
        json!({ "add": {
            "path": format!("file://{}", file.display()), "size": file.metadata().expect("it exists").len(),
            "partitionValues": {}, "modificationTime": 1, "dataChange": true,
        } }),
    ];
    let log = log.map(|action| action.to_string()).join("\n");
    std::fs::write(world.root().join("d/_delta_log/00000000000000000000.json"), log).expect("it can be written");
    for (lake, masked, clear) in [("one", "d --root cold", "cold"), ("two", "cold", "d --root cold")] {
        run(&format!("skein copy {masked} {lake} --policy - <<<'{MASK}'"), 0);
        let said = run(&format!("skein copy {clear} {lake} 2>&1"), 3);
        assert!(said.contains("(ssn)"), "{said}");
    }
}
