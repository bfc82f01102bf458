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
}

#[test]
fn a_clear_copy_of_a_masked_source_asks_and_its_next_step_works() {
    let world = World::empty();
    let run = |line: &str, code| screen(&Cli::alone(), world.root(), line, code);
    run(r"mkdir t; printf 'id,ssn\n1,secret\n' > t/a.csv", 0);
    run(&format!("skein copy t new --policy - <<<'{MASK}'"), 0);
    let asked = Cli::alone().shell("skein copy t new --anew").current_dir(world.root()).output().expect("it runs");
    let said = String::from_utf8_lossy(&asked.stderr);
    assert_eq!(asked.status.code(), Some(3), "{said}");
    assert!(said.contains("(ssn)"), "{said}");
    assert!(said.contains("default.t is empty until"), "{said}");
    let next = &said[said.find("skein approve").expect("it names the next step")..];
    run(&format!("{} --yes", next.lines().next().expect("it has a line")), 0);
    let again = run("skein copy t new", 0);
    assert!(again.contains("default.t is published"), "{again}");
}
