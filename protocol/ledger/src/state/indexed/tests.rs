use skein_model::hash::Hash256;
use skein_model::ids::SessionNo;
use skein_wire::Format;

use super::*;
use crate::entry::Request;
use crate::scenario::{NODE, Scenario};
use crate::{ChangeCursor, Entry, Seat};

fn ids<'a>(migrations: impl IntoIterator<Item = &'a Migration>) -> BTreeSet<MigrationId> {
    migrations.into_iter().map(|migration| migration.id).collect()
}

fn four_tables() -> (Scenario, Vec<MigrationId>) {
    let mut scenario = Scenario::default();
    let seat = Seat { slots: 2, version: Seat::version_of("0", Format::NEWEST), ..Seat::default() };
    scenario.fact(Entry::SessionOpened { node: NODE, session: SessionNo(1), seat });
    let tables = scenario.policy("p", &["a", "b", "c", "d"], |policy| policy.follows = true);
    (scenario, tables)
}

#[test]
fn the_indexes_find_what_a_scan_finds() {
    let (mut scenario, tables) = four_tables();
    scenario.commit(tables[0]);
    scenario.request(tables[1], Request::Pause);
    scenario.request(tables[2], Request::Cancel);
    let unfollowed = scenario.policy("q", &["c"], |_| ())[0];
    scenario.commit(unfollowed);

    let state = &scenario.state;
    let twice = scenario.migration(tables[2]);
    assert!(state.indexes_match_scan());
    assert_eq!(ids(state.named(&twice.dataset)), [twice.id, unfollowed].into());
    assert_eq!(ids(state.with_target(&"another".into(), &twice.target)), [].into());
    assert_eq!(ids(state.published_in(&twice.target_connection)), [tables[0], unfollowed].into());
    assert_eq!(ids(state.followed_by(NODE)), [tables[0]].into());
    assert_eq!(ids(state.flagged(&state.policies()[&twice.policy])), [tables[1]].into());
    assert_eq!(ids(state.latest_ends(&twice.policy).map(|(_, one)| one)), [tables[0], twice.id].into());
    assert_eq!(state.count_owned(NODE, Phase::Committed), 2);
}

#[test]
fn a_reader_gets_each_change_once() {
    let (mut scenario, tables) = four_tables();
    let mut cursor = ChangeCursor::default();
    let mut changed = |state: &State| ids(state.migrations().changed_since(&mut cursor));
    assert_eq!(changed(&scenario.state).len(), 4);
    scenario.request(tables[1], Request::Pause);
    assert_eq!(changed(&scenario.state), [tables[1]].into());
    assert_eq!(changed(&scenario.state), [].into());
}

#[test]
fn a_reader_misses_nothing_when_it_lags_or_the_policy_or_the_state_is_replaced() {
    let (mut scenario, tables) = four_tables();
    let mut cursor = ChangeCursor::default();
    let mut changed = |state: &State| ids(state.migrations().changed_since(&mut cursor));
    changed(&scenario.state);
    scenario.request(tables[1], Request::Cancel);
    scenario.commit(tables[0]);
    assert!(changed(&scenario.state).contains(&tables[1]));
    scenario.policy("p", &["e"], |policy| policy.hash = Hash256::of(b"another"));
    assert_eq!(changed(&scenario.state).len(), 5);
    assert_eq!(changed(&scenario.state.clone()).len(), 5);
}
