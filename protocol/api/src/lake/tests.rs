use skein_ledger::entry::{Entry, Request};
use skein_ledger::following::TableState;
use skein_ledger::members::Seat;
use skein_ledger::scenario::{Doctor, NODE, Scenario};
use skein_ledger::tasks::Handover;
use skein_model::hash::Hash256;
use skein_model::ids::{SessionNo, TableName};
use skein_model::problem::Problem;
use skein_wire::Format;

use super::*;

fn rows(scenario: &Scenario, id: MigrationId) -> TableRows {
    TableRows::of(&scenario.state, scenario.migration(id))
}

fn total(scenario: &Scenario) -> String {
    let mut counter = LakeCounter::default();
    scenario.state.migrations().values().for_each(|migration| counter.add(&scenario.state, migration));
    counter.total().text()
}

fn edit(scenario: &mut Scenario, id: MigrationId) -> &mut Migration {
    scenario.state.doctor().migrations.get_mut(&id).unwrap()
}

/// Records a round that has left so many rows in the table.
fn round(scenario: &mut Scenario, id: MigrationId, rows: u64) {
    scenario.entries += 1;
    let table = TableState { rows, at_millis: scenario.entries * 1000, ..TableState::default() };
    edit(scenario, id).following.get_or_insert_default().table = Some(table);
}

fn roll_back(scenario: &mut Scenario, id: MigrationId) {
    scenario.request(id, Request::Rollback);
    scenario.fact(Entry::Withdrawn { fence: scenario.fence(id), tombstone: false, until: 0 });
}

/// The followed table `p.a`, published with ten rows.
pub(crate) fn published() -> (Scenario, MigrationId) {
    let mut scenario = Scenario::default();
    let seat = Seat { slots: 2, version: Seat::version_of("0", Format::NEWEST), ..Seat::default() };
    scenario.fact(Entry::SessionOpened { node: NODE, session: SessionNo(1), seat });
    let id = scenario.policy("p", &["a"], |policy| policy.follows = true)[0];
    scenario.commit(id);
    (scenario, id)
}

/// Appends to the table `p.a`.
fn append(scenario: &mut Scenario) -> MigrationId {
    let id = scenario.policy("more", &["b"], |policy| {
        policy.changes_tables = true;
        policy.datasets[0].1 = TableName::new("p", "a");
    })[0];
    scenario.commit(id);
    edit(scenario, id).plan.as_mut().unwrap().is_change = true;
    id
}

#[test]
fn staged_cancelled_and_rolled_back_tables_have_no_rows() {
    let mut scenario = Scenario::default();
    let ids = scenario.policy("p", &["published", "staged", "cancelled", "undone"], |_| ());
    scenario.commit(ids[0]);
    scenario.plan(ids[1], 0, 1);
    scenario.intend(ids[1]);
    scenario.request(ids[2], Request::Cancel);
    scenario.commit(ids[3]);
    round(&mut scenario, ids[3], 99);
    roll_back(&mut scenario, ids[3]);
    assert_eq!(total(&scenario), "10 in 1 published table");
}

#[test]
fn a_table_that_a_later_generation_copies_again_counts_once() {
    let (mut scenario, first) = published();
    roll_back(&mut scenario, first);
    let second = scenario.policy("p", &["a"], |policy| policy.hash = Hash256::of(b"changed"))[0];
    scenario.request(second, Request::Retry);
    scenario.commit(second);
    assert_eq!(
        [first, second].map(|id| rows(&scenario, id)),
        [TableRows::Unpublished, TableRows::Counted { rows: 10, note: None }]
    );
}

#[test]
fn a_shared_table_is_unknown_until_a_round_counts_it_and_then_counts_once() {
    let (mut scenario, creator) = published();
    let guest = append(&mut scenario);
    assert_eq!(total(&scenario), "unknown in 2 published tables (2 tables not counted)");
    round(&mut scenario, guest, 25);
    let note = Some("with other writers' rows, as of the last round");
    assert_eq!([creator, guest].map(|id| rows(&scenario, id)), [TableRows::Counted { rows: 25, note }; 2]);
    round(&mut scenario, creator, 30);
    assert_eq!(total(&scenario), "30 in 2 published tables");
}

#[test]
fn the_rollback_of_an_append_outdates_only_a_count_that_included_it() {
    let (mut scenario, creator) = published();
    let guest = append(&mut scenario);
    roll_back(&mut scenario, guest);
    assert_eq!(rows(&scenario, creator), TableRows::Counted { rows: 10, note: None });

    let (mut scenario, creator) = published();
    let guest = append(&mut scenario);
    round(&mut scenario, creator, 25);
    roll_back(&mut scenario, guest);
    assert_eq!(rows(&scenario, creator), TableRows::Uncounted);
    round(&mut scenario, creator, 15);
    assert_eq!(rows(&scenario, creator), TableRows::Counted { rows: 15, note: None });
}

#[test]
fn a_table_that_others_have_modified_is_unknown() {
    let (mut scenario, id) = published();
    edit(&mut scenario, id).problem = Some(Box::new(Problem::new(Code::TargetModified, "p.a", "why", "next")));
    assert_eq!(rows(&scenario, id), TableRows::Doubted);
}

#[test]
fn a_total_says_that_it_dates_from_the_cut_over() {
    let (mut scenario, id) = published();
    edit(&mut scenario, id).following.get_or_insert_default().handover = Some(Handover {
        at_millis: 0,
        snapshot: None,
        is_renamed: false,
        probation_until: 0,
        late: 0,
        retired: None,
        is_dropped: false,
        late_files: None,
    });
    assert_eq!(total(&scenario), "10 in 1 published table (1 table as of the cut-over)");
}
