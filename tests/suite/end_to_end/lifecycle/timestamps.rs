//! The cut-over's gate on timestamps, for a policy with both UTC and local times.

use serde_json::{Value, json};
use skein_tests::{World, policy};

use super::NO_APPROVAL;

fn gate(answer: &Value) -> &Value {
    let items = answer["readiness"].as_array().expect("it has a checklist");
    items.iter().find(|item| item["key"] == "timestamps").expect("every item is listed")
}

#[test]
fn a_new_table_passes_the_gate_and_the_cure_for_a_published_one_leaves_local_times_alone() {
    let world = World::with(&[
        (
            "air.db/flights/x",
            "SELECT TIMESTAMPTZ '2013-01-01 10:00:00+00' AS utc, TIMESTAMP '2013-01-01 05:00:00' AS clock",
        ),
        ("air.db/shifts/x", "SELECT TIMESTAMP '2013-01-01 05:00:00' AS clock"),
    ]);
    let node = world.start();
    let cli = &node.cli;
    let plan = |document: &str| cli.run_with(&["plan", "-", "-o", "json"], document).ended_with(2).json();
    let dry_run = |code| cli.run(&["cutover", "--policy", "air", "--dry-run", "-o", "json"]).ended_with(code).json();
    let plain = policy("air", "air.*", &format!("{NO_APPROVAL}\ncutover: {{ require: [timestamps] }}"));

    assert_eq!(gate(&plan(&plain))["state"], "met");

    let assessment = cli.document(&["assess", "legacy"]);
    assert_eq!(gate(&assessment)["state"], "met");
    let wave = assessment["waves"][0]["policies"][0]["document"].as_str().unwrap();
    assert_eq!(gate(&plan(wave))["state"], "met", "{wave}");

    // A table that was published without its zone keeps that reading.
    cli.apply(
        &plain.replace("connection: legacy", "connection: legacy, read: [{ datasets: ['*.*'], fileTypes: false }]"),
    );
    cli.apply(&plain);
    cli.run(&["sync", "air.flights", "--wait"]).ended_with(0);
    assert_eq!(world.tables()["air.flights"]["columns"]["utc"], "timestamp");
    let blocked = dry_run(1);
    assert_eq!(gate(&blocked)["state"], "open");
    let cure = gate(&blocked)["cure"].as_str().unwrap().split('`').nth(1).unwrap();
    cli.apply(&plain.replace("connection: legacy", &format!("connection: legacy, {cure}")));
    cli.run(&["sync", "air.flights", "--wait"]).ended_with(3);
    cli.approve("air.flights");
    assert_eq!(gate(&dry_run(0))["state"], "met");
    let tables = world.tables();
    assert_eq!(tables["air.flights"]["columns"], json!({ "utc": "timestamptz", "clock": "timestamp" }));
    assert_eq!(tables["air.shifts"]["columns"], json!({ "clock": "timestamp" }));
}
