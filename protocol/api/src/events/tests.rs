//! Events of whole logs: nothing that pages show changes in silence, and nobody hears of others' things.

use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::access::{Rights, Role};
use skein_ledger::entry::{Request, TransferReason};
use skein_ledger::fold::{Fold, Proposal};
use skein_ledger::scenario::{NODE, Scenario, opened, opened_by};
use skein_ledger::{Answer, Entry, Phase, State};
use skein_model::ids::{MigrationId, NodeId};
use skein_model::random::Random;

use super::{Before, Happened, Selection};
use crate::api::{Event, EventKind, SHOWN_MIGRATIONS, Transfer, TransferCause};
use crate::tests::chance::{entry, founding};

/// Applies an entry as the next one, and says what happened.
fn event(scenario: &mut Scenario, entry: Entry) -> Option<Happened> {
    let before = Before::of(&entry, &scenario.state);
    let answer = scenario.apply(entry.clone());
    let index = scenario.entries;
    let proposal =
        Proposal { session: 1, sequence: index, at_millis: index, actor: "test".to_owned(), entry, traffic: None };
    Happened::of(index, &proposal, &answer, &before, &scenario.state)
}

fn seen(scenario: &Scenario, happened: &Happened) -> Event {
    happened.seen(&scenario.state, &Rights::all(), &Selection::default()).unwrap()
}

/// All that lists and histories show of a state's migrations.
fn shown(state: &State) -> BTreeMap<MigrationId, (Phase, u64)> {
    let line = |history: &[skein_ledger::migration::HistoryItem]| history.last().map_or(0, |line| line.index);
    state.migrations().iter().map(|(id, one)| (*id, (one.phase, line(&one.history)))).collect()
}

#[test]
fn whatever_changes_a_migration_is_an_event_that_names_it_with_its_phase() {
    let mut kinds = BTreeSet::new();
    for log in 1..=200 {
        if log > 12 && kinds.contains(&EventKind::NameReleased) {
            break;
        }
        let (mut chance, mut state, mut founding) = (Random(log), State::default(), founding());
        for index in 1..3_000 {
            let entry = founding.next().unwrap_or_else(|| entry(&mut chance, &state));
            let (before, old) = (Before::of(&entry, &state), shown(&state));
            let proposal =
                Proposal { session: 1, sequence: index, at_millis: index, actor: "a".to_owned(), entry, traffic: None };
            let answer = state.apply(index, &proposal);
            let happened = Happened::of(index, &proposal, &answer, &before, &state);
            let new = shown(&state);
            let changed = new.iter().filter(|(id, now)| old.get(id) != Some(now));
            let named: BTreeMap<MigrationId, Phase> =
                happened.iter().flat_map(|event| &event.parts).flat_map(|part| part.migrations.clone()).collect();
            for (id, (phase, _)) in changed {
                assert_eq!(named.get(id), Some(phase), "{:?} -> {answer:?}", proposal.entry);
            }
            if let Some(happened) = happened {
                assert!(!matches!(answer, Answer::Refused(_) | Answer::Unchanged), "{happened:?}");
                kinds.insert(happened.kind);
            }
        }
    }
    let rare = [EventKind::NodeRemoved];
    let missing: Vec<_> = EventKind::ALL.iter().filter(|kind| !kinds.contains(kind) && !rare.contains(kind)).collect();
    assert!(missing.is_empty(), "chance must lead everywhere, and not to {missing:?}");
}

#[test]
fn an_event_says_what_happened_to_whom() {
    let mut scenario = Scenario::default();
    let started = event(&mut scenario, opened(1)).unwrap();
    assert_eq!(seen(&scenario, &started).what, "node 7: it works, in session 1");
    let ids = scenario.policy("p", &["a", "b"], |_| {});
    scenario.plan(ids[0], 1, 1);
    let (batch, attempt) = scenario.start(ids[0], 0);
    let totals = skein_model::plan::BatchTotals { rows_in: 1_000, rows_out: 990, ..Default::default() };
    let fence = scenario.fence(ids[0]);
    let done = Entry::BatchDone { fence, batch, attempt, result: skein_model::hash::Hash256::default(), totals };
    let done = event(&mut scenario, done).unwrap();
    let done = seen(&scenario, &done);
    assert_eq!(done.what, "d.a: batch 0.0 is done: 1,000 rows read, 990 written; all 1 batches are done");
    assert_eq!(
        (done.kind, done.policy, done.migrations[0].phase),
        (EventKind::BatchDone, Some("p".into()), Phase::Validation)
    );
    let pause = Entry::Requested { migrations: ids.clone(), request: Request::Pause, reason: "lunch".to_owned() };
    let paused = event(&mut scenario, pause.clone()).unwrap();
    assert_eq!(seen(&scenario, &paused).what, "2 migrations: paused by request: lunch");
    assert_eq!(event(&mut scenario, pause), None, "nothing happened: both are paused");
}

#[test]
fn a_transfer_says_from_where_to_where_and_why() {
    let mut scenario = Scenario::default();
    scenario.fact(opened(1));
    let id = scenario.policy("p", &["a"], |_| {})[0];
    let token = skein_model::hash::Hash256::of(b"token");
    scenario.fact(Entry::JoinTokenIssued { token, expires_at: u64::MAX, reason: String::new(), pool: None });
    scenario.fact(Entry::MemberAdmitted { node: NodeId(8), token, address: String::new() });
    scenario.fact(opened_by(NodeId(8), 1, 1));
    let items = vec![scenario.fence(id)];
    let moved = event(&mut scenario, Entry::Transferred { items, to: NodeId(8), reason: TransferReason::Steal });
    let moved = seen(&scenario, &moved.unwrap());
    assert_eq!(moved.transfer, Some(Transfer { from: NODE, to: NodeId(8), cause: TransferCause::Steal }));
    assert_eq!(moved.what, "d.a: stolen by node 8 from node 7");
}

#[test]
fn a_request_that_is_repeated_with_its_key_is_one_event() {
    let mut scenario = Scenario::default();
    scenario.fact(opened(1));
    let mut chance = Random(3);
    let keyed = loop {
        let entry = entry(&mut chance, &State::default());
        if matches!(&entry, Entry::PolicyApplied { key: Some(_), policy, .. } if !policy.follows) {
            break entry;
        }
    };
    assert!(event(&mut scenario, keyed.clone()).is_some());
    assert_eq!(event(&mut scenario, keyed), None);
}

#[test]
fn teams_see_their_own_and_no_number_of_others() {
    let mut scenario = Scenario::default();
    scenario.fact(opened(1));
    let tables: Vec<String> = (0..30).map(|table| format!("t{table}")).collect();
    let tables: Vec<&str> = tables.iter().map(String::as_str).collect();
    let blue = scenario.policy("blue", &tables, |policy| policy.owner = "blue".to_owned());
    let red = scenario.policy("red", &["r"], |policy| policy.owner = "red".to_owned());
    let migrations = [blue.as_slice(), &red].concat();
    let pause = Entry::Requested { migrations, request: Request::Pause, reason: String::new() };
    let happened = event(&mut scenario, pause).unwrap();
    let as_seen = |team: &str, selection: &Selection| {
        let rights = Rights::of(Role::Viewer).within(team);
        let event = happened.seen(&scenario.state, &rights, selection);
        assert_eq!(event.is_some(), happened.concerns(&scenario.state, &rights, selection));
        event
    };
    let all = seen(&scenario, &happened);
    assert_eq!((all.migrations_count, all.migrations.len(), all.policy), (31, SHOWN_MIGRATIONS, None));
    let one = as_seen("red", &Selection::default()).unwrap();
    assert_eq!((one.migrations_count, one.migrations[0].id, one.policy), (1, red[0], Some("red".into())));
    assert_eq!(one.what, "d.r: paused by request");
    assert_eq!(as_seen("green", &Selection::default()), None);
    let of = |policy: &str| Selection { policy: Some(policy.into()), ..Selection::default() };
    assert_eq!((as_seen("red", &of("blue")), as_seen("red", &of("red")).is_some()), (None, true));
    // Whoever asks for the last one of many gets it, though the list is cut.
    let last = Selection { migration: blue.iter().max().copied(), ..Selection::default() };
    assert_eq!(as_seen("blue", &last).unwrap().migrations[0].id, last.migration.unwrap());
    assert_eq!(as_seen("red", &last), None);
    let kinds = |kind| Selection { kinds: BTreeSet::from([kind]), ..Selection::default() };
    assert!(
        as_seen("red", &kinds(EventKind::Paused)).is_some() && as_seen("red", &kinds(EventKind::Planned)).is_none()
    );
}
