use serde_json::{Value, json};
use skein_model::hash::Hash256;
use skein_model::problem::Code;

use super::*;
use crate::definitions::{Declaration, Definition, Identification};
use crate::entry::{Entry, Request};
use crate::scenario::{Doctor, NODE, Scenario, hosts};

fn table() -> TableName {
    TableName::new("p", "t")
}

fn strict() -> Value {
    json!({ "count": 2, "notBySubmitter": true })
}

fn finish(scenario: &mut Scenario, id: MigrationId) {
    let started = scenario.start(id, 0);
    scenario.finish(id, started);
    let metadata_location = scenario.intend(id).metadata_location;
    scenario.fact(Entry::Committed { fence: scenario.fence(id), metadata_location });
}

/// Policy `p` of `team` publishes `d.t` as `p.t`, with a [`strict`] approval.
fn publish(scenario: &mut Scenario) -> MigrationId {
    let id = scenario.policy("p", &["t"], |policy| {
        policy.approval_required = true;
        policy.document = json!({ "spec": { "approval": strict() } }).to_string();
    })[0];
    scenario.plan(id, 1, 1);
    let plan = scenario.migration(id).plan.as_ref().unwrap().hash;
    for approver in ["ann", "bo"] {
        scenario
            .apply_as(approver, Entry::Approved { items: vec![(id, plan)], reason: String::new(), teams: Vec::new() });
    }
    finish(scenario, id);
    id
}

fn node() -> Scenario {
    let mut scenario = Scenario::default();
    hosts::start(&mut scenario, NODE);
    scenario
}

/// Applies policy `q` of the team `others`, which targets `p.t`.
fn rival(scenario: &mut Scenario, changes_tables: bool) -> MigrationId {
    scenario.policy("q", &[], |policy| {
        policy.owner = "others".to_owned();
        policy.changes_tables = changes_tables;
        policy.datasets = vec![(TableName::new("d", "scratch"), table())];
    })[0]
}

fn outsider_may_write(scenario: &Scenario, connection: &str, name: &TableName, marked: &[MigrationId]) -> bool {
    let writer = WritingPolicy { name: &"q".into(), team: "others", approval: Approval::default() };
    scenario.state.check_writer(writer, &connection.into(), name, marked).is_ok()
}

#[test]
fn only_the_same_team_with_at_least_the_same_approval_may_write() {
    let mut scenario = node();
    publish(&mut scenario);
    for (team, approval, is_allowed) in [
        ("team", strict(), true),
        ("team", json!({ "count": 3, "notBySubmitter": true }), true),
        ("others", strict(), false),
        ("team", json!({ "count": 2 }), false),
        ("team", json!({ "notBySubmitter": true }), false),
        ("team", json!({ "count": 2, "notBySubmitter": true, "by": "any" }), false),
        ("team", json!({ "count": 2, "notBySubmitter": true, "required": false }), false),
    ] {
        let writer = WritingPolicy { name: &"q".into(), team, approval: serde_json::from_value(approval).unwrap() };
        let checked = scenario.state.check_writer(writer, &"lake".into(), &table(), &[]);
        assert_eq!(checked.is_ok(), is_allowed, "{writer:?}");
    }
}

#[test]
fn nothing_is_protected_without_an_approval_or_in_an_earlier_format() {
    let mut unapproved = node();
    let id = unapproved.policy("p", &["t"], |_| ())[0];
    unapproved.commit(id);
    assert!(outsider_may_write(&unapproved, "lake", &table(), &[id]));

    let mut old = Scenario::default();
    let id = publish(&mut old);
    assert!(outsider_may_write(&old, "lake", &table(), &[id]));
}

#[test]
fn an_approved_load_does_not_lock_out_the_team_that_published_the_table() {
    let mut scenario = node();
    let first = rival(&mut scenario, true);
    scenario.commit(first);
    publish(&mut scenario);
    assert!(outsider_may_write(&scenario, "lake", &table(), &[]));
    let third = WritingPolicy { name: &"r".into(), team: "third", approval: Approval::default() };
    assert!(scenario.state.check_writer(third, &"lake".into(), &table(), &[]).is_err());
}

#[test]
fn a_table_is_recognised_by_its_properties_under_any_name() {
    let mut scenario = node();
    let id = publish(&mut scenario);
    let renamed = TableName::new("p", "renamed");
    assert!(outsider_may_write(&scenario, "other", &renamed, &[]));
    assert!(!outsider_may_write(&scenario, "other", &renamed, &[id]));
}

#[test]
fn a_name_stays_protected_in_its_catalog_after_a_rollback() {
    let mut scenario = node();
    let id = publish(&mut scenario);
    scenario.request(id, Request::Rollback);
    scenario.fact(Entry::Withdrawn { fence: scenario.fence(id), tombstone: false, until: 0 });
    let items = [("lake", "/a.db"), ("alias", "/a.db"), ("other", "/b.db")].map(|(name, file)| {
        let settings = json!({ "kind": "iceberg", "catalogFile": file, "warehouse": name });
        let settings = serde_json::from_value(settings).unwrap();
        (Shared::Connection(name.into()), Definition { settings, identity: Identification::Pending })
    });
    let session = scenario.state.members()[&NODE].session;
    scenario.fact(Entry::Declared(
        NODE,
        Box::new(Declaration { session, items: items.into(), host_bound: Default::default() }),
    ));
    assert!(!outsider_may_write(&scenario, "lake", &table(), &[]));
    assert!(!outsider_may_write(&scenario, "alias", &table(), &[]));
    assert!(outsider_may_write(&scenario, "other", &table(), &[]));

    // A version without the table takes effect.
    let record = scenario.state.doctor().policies.get_mut(&"p".into()).unwrap();
    record.generation = record.generation.next();
    assert!(outsider_may_write(&scenario, "lake", &table(), &[]));
}

#[test]
fn a_policy_that_already_writes_the_table_keeps_its_version_and_gets_no_other() {
    let mut scenario = node();
    let own = publish(&mut scenario);
    let guest = rival(&mut scenario, true);
    let mut plan = scenario.migration(own).first_plan().unwrap().clone();
    plan.is_change = true;
    scenario.fact(Entry::PreparationStarted(vec![scenario.fence(guest)]));
    scenario.fact(Entry::Planned { fence: scenario.fence(guest), plan, kept: Vec::new() });
    finish(&mut scenario, guest);

    let record = &scenario.state.policies()[&"q".into()];
    let writer = WritingPolicy::of_record(record).unwrap();
    let mut version = record.policy.clone();
    version.datasets = vec![(TableName::new("d", "scratch"), table())];
    assert_eq!(scenario.state.check_new_version(writer, &version), Ok(()));
    version.document = json!({ "spec": { "filter": "id > 1" } }).to_string();
    version.hash = Hash256::of(version.document.as_bytes());
    assert_eq!(scenario.state.check_new_version(writer, &version).unwrap_err().code, Code::Forbidden);
    version.datasets.clear();
    assert_eq!(scenario.state.check_new_version(writer, &version), Ok(()));
}

#[test]
fn the_tables_team_gets_an_audit_record_of_another_teams_policy() {
    let mut scenario = node();
    publish(&mut scenario);
    rival(&mut scenario, true);
    let record = scenario.state.audit().recent().last().unwrap();
    assert_eq!(record.policy, Some("p".into()));
    assert_eq!(record.subject, "policy q of others targets p.t");
}

#[test]
fn a_collision_names_neither_the_source_nor_the_policy_of_another_team() {
    let mut scenario = node();
    publish(&mut scenario);
    let id = rival(&mut scenario, false);
    assert_eq!(scenario.migration(id).problem.as_ref().unwrap().why, "it belongs to a migration of another team");
}
