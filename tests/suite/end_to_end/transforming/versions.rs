//! A change to an approved policy waits for an approver, while the approved version stays in force.

use serde_json::{Value, json};
use skein_tests::{Cli, World, policy};

use super::rows;

const TABLE: &str = "crm.people";
const PERSON: &str = "SELECT 1 AS id, 'secret' AS email";
const MASK: &str = "schema: { mask: [{ column: email, with: redact }] }";
const APPROVE: [&str; 4] = ["approve", "--policy", "crm", "--yes"];

#[test]
fn a_mask_and_its_approval_rule_stay_until_a_second_person_approves_their_removal() {
    let world = World::with(&[("crm.db/people/day=1/a", PERSON)]);
    let node = world.start();
    let author = &node.cli;
    let token = author.document(&["token", "create", "bea", "--role", "approver", "--team", "team-music"]);
    std::fs::write(world.root().join("bea"), token["token"].as_str().unwrap()).unwrap();
    let approver = &Cli { token_file: Some(world.root().join("bea")), ..author.clone() };
    let apply = |approval: &str, rules: &str| {
        author.apply(&policy("crm", TABLE, &format!("approval: {{ {approval} }}\n{rules}")))
    };
    let outcome = || author.run(&["wait", "crm", "-o", "json"]).json()["outcome"].take();
    let sync = |code| author.run(&["sync", TABLE, "--wait"]).ended_with(code);
    let clear_rows = || Vec::from_iter(rows(&world, TABLE).iter().map(|row| row[1] == "secret"));
    let reported_approver = || author.document(&["report", "--policy", "crm"])["datasets"][0]["approvedBy"].take();
    apply("notBySubmitter: true", MASK);
    approver.approve(TABLE);

    apply("required: false", "");
    assert_eq!(outcome(), "approval");
    assert_eq!(approver.document(&["inbox"])[0]["next"]["kind"], "approve");
    assert_eq!(author.document(&["inbox"]), json!([]));
    let shown = approver.run(&["approvals"]).ended_with(0).stdout;
    for part in ["Version 2 of policy crm, by admin", "false (was: true)", "- spec.schema.mask", "column: email"] {
        assert!(shown.contains(part), "{part} is not in:\n{shown}");
    }
    author.run(&APPROVE).ended_with(1);
    world.write(&[("crm.db/people/day=2/a", PERSON)]);
    sync(0);
    approver.run(&["reject", "--policy", "crm", "--yes", "--reason", "keep the mask"]).ended_with(0);
    assert_eq!(outcome(), "ended");
    for (command, code) in [(&["wait", "crm"][..], 3), (&["show", TABLE], 0), (&["inbox"], 0)] {
        let shown = Vec::from_iter(author.run(command).ended_with(code).stdout.split_whitespace().map(str::to_owned));
        assert!(shown.join(" ").contains("rejected by bea (keep the mask)"), "{command:?}: {shown:?}");
    }
    assert_ne!(author.document(&["policies", "show", "crm"])["next"]["kind"], "sync");
    sync(0);
    assert_eq!(clear_rows(), [false, false], "the approved version has copied the new day");

    apply("notBySubmitter: true, maxRemovedPercent: 90", MASK);
    assert_eq!(outcome(), "approval");
    approver.run(&APPROVE).ended_with(0);
    assert_eq!(outcome(), "committed");

    apply("required: false", "");
    approver.run(&APPROVE).ended_with(0);
    // Without approvals of its own, the plan that lifts the mask asks the team that protects the source.
    sync(3);
    approver.approve(TABLE);
    sync(0);
    assert_eq!(clear_rows(), [true, true]);
    let notes = author.document(&["report", TABLE])["notes"].to_string();
    assert!(!notes.contains("is masked"), "{notes}");
    assert_eq!(reported_approver(), "bea");
    assert_eq!(author.show(TABLE)["row"]["generation"], 4);
    let history = author.document(&["policies", "show", "crm"])["generations"].take();
    let history = history.as_array().unwrap().iter().map(|one| json!([one["outcome"], one["approvedBy"][0]["by"]]));
    assert_eq!(
        Value::from_iter(history),
        json!([["approved", "bea"], ["approved", "bea"], ["rejected", null], ["immediate", "bea"]])
    );

    apply("required: false", "schema: { drop: [id] }");
    sync(3);
    approver.approve(TABLE);
    sync(0);
    assert_eq!(reported_approver(), Value::Null, "only the source's protection was asked for an approval");

    apply("required: true", "");
    apply("required: true", MASK);
    approver.run(&APPROVE).ended_with(0);
    assert_eq!(outcome(), "approval", "no approver has seen the version in between");
    approver.run(&APPROVE).ended_with(0);
    assert_eq!(outcome(), "committed");
    assert_eq!(clear_rows(), [false, false]);
}

#[test]
fn a_decision_on_a_change_decides_no_plan_that_lacks_it() {
    let world = World::with(&[("crm.db/people/day=1/a", PERSON)]);
    let node = world.start();
    let author = &node.cli;
    let token = author.document(&["token", "create", "bea", "--role", "approver", "--team", "team-music"]);
    std::fs::write(world.root().join("bea"), token["token"].as_str().unwrap()).unwrap();
    let approver = &Cli { token_file: Some(world.root().join("bea")), ..author.clone() };
    let apply =
        |rules: &str| author.apply(&policy("crm", TABLE, &format!("approval: {{ notBySubmitter: true }}\n{rules}")));
    apply("");
    author.rest();
    let plan = author.show(TABLE)["row"]["plan"].take();

    apply("schema: { drop: [id] }");
    approver.run(&["reject", "--policy", "crm", "--yes"]).ended_with(0);
    assert_eq!(author.phase(TABLE), "approval");
    assert_eq!(author.show(TABLE)["row"]["plan"], plan);

    apply(MASK);
    approver.run(&APPROVE).ended_with(0);
    author.run(&["wait", "crm"]).ended_with(0);
    assert_ne!(rows(&world, TABLE)[0][1], "secret");
}

#[test]
fn a_load_stops_syncing_clear_values_once_its_table_has_a_mask() {
    let world = World::with(&[("crm.db/people/day=1/a", PERSON), ("crm.db/news/day=2/a", PERSON)]);
    let node = world.start();
    let cli = &node.cli;
    let load = |rules: &str| {
        policy("news", "crm.news", rules)
            .replace("connection: lake", "connection: lake, name: crm.people, ifExists: append")
    };
    let sync = |policy: &str| cli.run(&["sync", "--policy", policy, "--wait"]);
    let clear_rows = || rows(&world, TABLE).iter().filter(|row| row[1] == "secret").count();
    cli.migrate(&policy("crm", TABLE, ""));
    let id = cli.show(TABLE)["row"]["id"].as_str().expect("it has an id").to_owned();
    cli.migrate(&load(""));
    cli.migrate(&policy("crm", TABLE, MASK));
    cli.run(&["wait", "crm"]).ended_with(3);
    cli.expect(&id, "paused", "CLEAR_VALUES_REMAIN");
    assert_eq!(clear_rows(), 1, "the table's own row is masked");

    world.write(&[("crm.db/news/day=3/a", PERSON)]);
    sync("news").ended_with(3);
    cli.expect("crm.news", "quarantined", "RULE_INAPPLICABLE");
    assert_eq!(clear_rows(), 1);

    cli.apply(&load(MASK));
    cli.expect("crm.news", "quarantined", "RULE_INAPPLICABLE");
    cli.approve("crm.news");
    sync("news").ended_with(0);
    assert_eq!(rows(&world, TABLE).len(), 3);
    assert_eq!(clear_rows(), 0);
}

#[test]
fn a_plan_that_waited_commits_no_clear_values_after_another_load_has_masked_them() {
    let other = "SELECT 2 AS id, 'other' AS email";
    let world = World::with(&[
        ("crm.db/people/day=1/a", other),
        ("crm.db/news/day=2/a", PERSON),
        ("crm.db/leads/day=3/a", other),
    ]);
    let node = world.start();
    let cli = &node.cli;
    let load = |name: &str, rules: &str| {
        policy(name, &format!("crm.{name}"), rules)
            .replace("connection: lake", "connection: lake, name: crm.people, ifExists: append")
    };
    cli.migrate(&policy("crm", TABLE, ""));
    cli.apply(&load("news", "approval: { required: true }"));
    cli.rest();
    assert_eq!(cli.phase("crm.news"), "approval");
    cli.migrate(&load("leads", MASK));

    cli.approve("crm.news");
    cli.expect("crm.news", "paused", "RULE_INAPPLICABLE");
    let has_clear_row = || rows(&world, TABLE).iter().any(|row| row[1] == "secret");
    assert!(!has_clear_row());

    cli.migrate(&load("news", MASK));
    assert_eq!(rows(&world, TABLE).len(), 3);
    assert!(!has_clear_row());
}
