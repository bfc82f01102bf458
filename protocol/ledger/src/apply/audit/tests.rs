//! Every change that somebody makes leaves its record, and old records go into blobs.

use skein_model::hash::{Hash256, canonical_json};
use skein_model::problem::Code;
use skein_wire::{Format, Kind};

use crate::audit::{Head, Record, follows};
use crate::audit::{KEPT, MOST, SEALED_AT_ONCE};
use crate::entry::{Answer, Entry, Request};
use crate::scenario::{NODE, Scenario, opened};
use crate::state::State;

fn token(name: &str) -> Hash256 {
    Hash256::of(name.as_bytes())
}

/// Applies an entry as anna, and gives the records that it left.
fn left(scenario: &mut Scenario, entry: Entry) -> Vec<Record> {
    let before = scenario.state.audit().recent().len();
    let answer = scenario.apply_as("anna", entry);
    assert!(!matches!(answer, Answer::Refused(_)), "{answer:?}");
    scenario.state.audit().recent()[before..].to_vec()
}

/// The records in the state are linked, from `head` on.
fn chained(state: &State, mut head: Head) {
    for record in state.audit().recent() {
        follows(head, record).unwrap();
        head = record.head();
    }
    assert_eq!(state.audit().head(), head);
}

#[test]
fn what_took_no_effect_and_what_nodes_do_for_their_work_leaves_no_record() {
    let mut scenario = Scenario::default();
    scenario.fact(opened(1));
    let id = scenario.policy("p", &["t"], |_| ())[0];
    let before = scenario.state.audit().head();
    assert_eq!(before.sequence, 1);
    scenario.commit(id);
    scenario.apply(Entry::Requested { migrations: vec![id], request: Request::Pause, reason: String::new() });
    scenario.apply(Entry::SignedOut { session: token("nobody's") });
    scenario.apply(Entry::AccessTokensUsed(vec![token("nobody's")]));
    assert_eq!(scenario.state.audit().head(), before);
}

#[test]
fn one_entry_leaves_a_record_for_each_policy_whose_migrations_it_changed() {
    let mut scenario = Scenario::default();
    let tables: Vec<String> = (1..=5).map(|number| format!("t{number}")).collect();
    let tables: Vec<&str> = tables.iter().map(String::as_str).collect();
    let mut migrations = scenario.policy("p", &tables, |_| ());
    migrations.extend(scenario.policy("q", &["u"], |_| ()));
    let done = scenario.policy("r", &["v"], |_| ())[0];
    scenario.commit(done);
    // The last of p is named twice: the second time it is refused. What is committed is refused as well.
    migrations.extend([migrations[4], done]);
    let records = left(&mut scenario, Entry::Requested { migrations, request: Request::Pause, reason: String::new() });
    let said: Vec<_> = records.iter().map(|record| (record.subject.as_str(), record.migrations)).collect();
    assert_eq!(said, [("policy p: d.t1, d.t2, d.t3 and 2 more", 5), ("policy q: d.u", 1)]);
    assert_eq!(records[0].policy, Some("p".into()));
    assert_eq!((records[0].index, records[0].entry), (records[1].index, records[1].entry));
}

/// A ledger in `format` in which so many tables were paused at once.
fn paused(format: Format, tables: usize) -> Scenario {
    let mut scenario = Scenario::default();
    scenario.state.raised_to = Some(format);
    let tables: Vec<String> = (0..tables).map(|number| format!("t{number}")).collect();
    let migrations = scenario.policy("p", &tables.iter().map(String::as_str).collect::<Vec<_>>(), |_| ());
    scenario.fact(Entry::Requested { migrations, request: Request::Pause, reason: String::new() });
    scenario
}

#[test]
fn a_record_lists_thousands_of_tables_and_keeps_a_short_subject() {
    let scenario = paused(Format::NEWEST, 2_000);
    let [applied, pause] = scenario.state.audit().recent() else { panic!("two records are expected") };
    assert!(pause.subject.ends_with(" and 1997 more"), "{}", pause.subject);
    for record in [applied, pause] {
        assert_eq!(record.tables.iter().filter(|name| name.starts_with("d.t")).count(), 2_000);
    }
    let frame = skein_wire::encode(Kind::Snapshot, &scenario.state).unwrap();
    chained(&skein_wire::decode(Kind::Snapshot, &frame).unwrap(), Head::default());
}

#[test]
fn entries_of_an_earlier_format_leave_the_records_that_they_once_left() {
    for record in paused(Format(10), 5).state.audit().recent() {
        assert!(!canonical_json(record).unwrap().contains("\"tables\""), "{record:?}");
    }
}

#[test]
fn a_few_records_with_many_tables_go_into_a_blob() {
    let mut scenario = paused(Format::NEWEST, 2_000);
    let record = scenario.state.audit().recent()[1].clone();
    assert_eq!(scenario.state.audit().due(), None);
    scenario.state.audit.doctor().resize(30, record);
    let due = scenario.state.audit().due().unwrap();
    assert!(due.len() < 30);
    assert!(canonical_json(&due).unwrap().len() < 2 << 20);
}

#[test]
fn a_request_that_is_repeated_under_its_key_leaves_one_record() {
    use crate::entry::RequestKey;
    let mut scenario = Scenario::default();
    scenario.policy("p", &["a"], |_| {});
    let mut policy = scenario.state.policies()[&"p".into()].policy.clone();
    policy.name = "q".into();
    let key = Some(RequestKey { key: "k".to_owned(), document: token("q") });
    let entry = Entry::PolicyApplied { policy, owner: NODE, key, reason: String::new(), accepts: None, base: None };
    assert_eq!(left(&mut scenario, entry.clone()).len(), 1);
    assert_eq!(left(&mut scenario, entry).len(), 0);
}

#[test]
fn where_no_record_can_be_written_away_nobody_changes_anything_but_what_helps() {
    let mut scenario = Scenario::default();
    scenario.fact(opened(1));
    let id = scenario.policy("p", &["t"], |_| ())[0];
    let record = scenario.state.audit().recent()[0].clone();
    scenario.state.audit.doctor().resize(MOST, record);
    let pause = Entry::Requested { migrations: vec![id], request: Request::Pause, reason: String::new() };
    let refused = scenario.apply(pause);
    assert!(matches!(refused, Answer::Refused(problem) if problem.code == Code::LedgerUnavailable));
    scenario.plan(id, 1, 1);
    scenario.fact(Entry::MemberRemoved { node: NODE, reason: String::new() });
    assert_eq!(scenario.state.audit().recent().len(), MOST + 1);
}

/// A node is drained and taken back, so many times in all.
fn toggle(scenario: &mut Scenario, times: usize) {
    for time in 0..times {
        scenario.fact(Entry::DrainRequested { node: NODE, drain: time % 2 == 0, reason: time.to_string() });
    }
}

#[test]
fn old_records_go_into_blobs_and_the_chain_goes_on() {
    let mut scenario = Scenario::default();
    scenario.fact(opened(1));
    let (mut blobs, mut all) = (Vec::new(), Vec::new());
    for _ in 0..3 {
        assert_eq!(scenario.state.audit().due(), None);
        let missing = SEALED_AT_ONCE + KEPT - scenario.state.audit().recent().len();
        toggle(&mut scenario, missing);
        let due = scenario.state.audit().due().unwrap().to_vec();
        let (last, blob) = (due.last().unwrap().sequence, Hash256::of(canonical_json(&due).unwrap().as_bytes()));
        let head = scenario.state.audit().head();
        for (last, blob) in
            [(last, Hash256::of(b"another")), (last - 1, blob), (last + 1, blob), (head.sequence + 1, blob)]
        {
            let lie = scenario.apply(Entry::AuditSealed { last, blob });
            assert!(matches!(lie, Answer::Refused(_)), "nothing is forgotten that the blob does not have");
        }
        scenario.fact(Entry::AuditSealed { last, blob });
        assert_eq!(scenario.apply(Entry::AuditSealed { last, blob }), Answer::Unchanged);
        assert_eq!((scenario.state.audit().head(), scenario.state.audit().recent().len()), (head, KEPT));
        chained(&scenario.state, due.last().unwrap().head());
        blobs.push(blob);
        all.extend(due);
    }
    let sealed = scenario.state.audit().sealed();
    assert_eq!(sealed.iter().map(|sealed| sealed.blob).collect::<Vec<_>>(), blobs);
    assert!(sealed.windows(2).all(|pair| pair[0].last.sequence + 1 == pair[1].first));
    assert!(sealed.iter().all(|sealed| sealed.earliest < sealed.latest));
    let end = all.iter().try_fold(Head::default(), |head, record| follows(head, record).map(|()| record.head()));
    assert_eq!(end, Ok(sealed.last().unwrap().last));
    let frame = skein_wire::encode(Kind::Snapshot, &scenario.state).unwrap();
    let back: State = skein_wire::decode(Kind::Snapshot, &frame).unwrap();
    assert_eq!(back, scenario.state, "a snapshot keeps the chain");
}
