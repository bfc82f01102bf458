//! Every action leaves a record in the audit log.

use std::collections::BTreeSet;

use skein_ledger::Answer;
use skein_ledger::access::{Rights, Role};
use skein_ledger::audit::{Action, Head, Record, follows};
use skein_ledger::consumers::ConsumersReport;
use skein_ledger::entry::{Entry, Request};
use skein_ledger::fold::{Fold, Proposal};
use skein_ledger::members::Seat;
use skein_ledger::repositories::{CodeChoice, CodeQuestion, RepositoryOutcome, RepositoryReading};
use skein_ledger::scenario::{NODE, Scenario, opened};
use skein_ledger::state::State;
use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, NodeId, SessionNo};
use skein_model::random::Random;
use skein_wire::Format;

use super::chance::{entry, founding};

const NOBODY: NodeId = NodeId(99);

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

/// A migration whose plan waits for an approval, by its id and its plan.
fn waiting(scenario: &mut Scenario, policy: &str, table: &str) -> (MigrationId, Hash256) {
    let id = scenario.policy(policy, &[table], |policy| policy.approval_required = true)[0];
    scenario.plan(id, 1, 1);
    (id, scenario.migration(id).plan.as_ref().unwrap().hash)
}

/// Policy `t` follows `data/etl`, whose scan asks question `q`.
fn ask_about_code(scenario: &mut Scenario) {
    let document = r#"{"spec":{"repositories":{"connection":"git","include":[{"name":"data/etl"}]}}}"#;
    scenario.policy("t", &["e"], |policy| policy.document = document.to_owned());
    let choices = vec![CodeChoice { label: "Spark".to_owned(), line: "jobs/: spark".to_owned() }];
    let questions = vec![CodeQuestion { id: "q".to_owned(), choices, ..CodeQuestion::default() }];
    let reading = RepositoryReading { questions, ..RepositoryReading::default() };
    let report = ConsumersReport { scan: Some(Default::default()), ..ConsumersReport::default() };
    let outcome = Box::new(RepositoryOutcome::Read { reading, report });
    scenario.fact(Entry::RepositoryFollowed {
        policy: "t".into(),
        repository: "data/etl".to_owned(),
        turn: 0,
        outcome,
    });
}

/// The records in the state are linked, from `head` on.
fn chained(state: &State, mut head: Head) {
    for record in state.audit().recent() {
        follows(head, record).unwrap();
        head = record.head();
    }
    assert_eq!(state.audit().head(), head);
}

/// The actions of random logs, which go as far as retirements. Each has its reason, but a scan needs none.
fn recorded_by_chance() -> BTreeSet<&'static str> {
    let mut actions = BTreeSet::new();
    for log in 1..=200 {
        // Few logs get that far, and each new kind of entry changes which do.
        if log > 12 && actions.contains(Action::Retired.as_str()) {
            break;
        }
        let (mut chance, mut state, mut founding) = (Random(log), State::default(), founding());
        for index in 1..3_000 {
            let entry = founding.next().unwrap_or_else(|| entry(&mut chance, &state));
            state.apply(
                index,
                &Proposal {
                    session: 1,
                    sequence: index,
                    at_millis: index,
                    actor: "anna".to_owned(),
                    entry,
                    traffic: None,
                },
            );
            actions.extend(
                state
                    .audit()
                    .recent()
                    .last()
                    .filter(|record| record.reason == "chance" || record.action == Action::ConsumersReported)
                    .map(|record| record.action.as_str()),
            );
        }
    }
    actions
}

#[test]
fn every_change_leaves_a_record_with_its_actor_and_its_reason() {
    let mut scenario = Scenario::default();
    scenario.fact(opened(1));
    let because = || "because".to_owned();
    let items = vec![waiting(&mut scenario, "p", "a")];
    let rejected = vec![waiting(&mut scenario, "q", "b")];
    let published = scenario.policy("r", &["c"], |_| ())[0];
    scenario.commit(published);
    let id = items[0].0;
    let request = |request, id| Entry::Requested { migrations: vec![id], request, reason: because() };
    let mut policy = scenario.state.policies()[&"p".into()].policy.clone();
    (policy.name, policy.hash) = ("s".into(), token("s"));
    let rights = Rights::of(Role::Operator).within("team");
    let session = token("session");
    let entries = [
        (
            Action::PolicyApplied,
            Entry::PolicyApplied { policy, owner: NODE, key: None, reason: because(), accepts: None, base: None },
        ),
        (Action::PlansApproved, Entry::Approved { items, reason: because(), teams: Vec::new() }),
        (Action::PlansRejected, Entry::Rejected { items: rejected, reason: because(), teams: Vec::new() }),
        (Action::Paused, request(Request::Pause, id)),
        (Action::Resumed, request(Request::Resume, id)),
        (Action::Cancelled, request(Request::Cancel, id)),
        (Action::Retried, request(Request::Retry, id)),
        (Action::RolledBack, request(Request::Rollback, published)),
        (
            Action::TokenIssued,
            Entry::AccessTokenIssued {
                token: token("bo"),
                name: "bo".to_owned(),
                rights: rights.clone(),
                expires_at: Some(0),
                reason: because(),
            },
        ),
        (Action::TokenRevoked, Entry::AccessTokenRevoked { token: token("bo"), reason: because() }),
        (
            Action::JoinTokenIssued,
            Entry::JoinTokenIssued { token: token("join"), expires_at: u64::MAX, reason: because(), pool: None },
        ),
        (
            Action::NodeAdmitted,
            Entry::MemberAdmitted { node: NOBODY, token: token("join"), address: "10.0.0.9:7401".to_owned() },
        ),
        (Action::JoinTokenRevoked, Entry::JoinTokenRevoked { token: token("join"), reason: because() }),
        (Action::NodeDrained, Entry::DrainRequested { node: NOBODY, drain: true, reason: because() }),
        (Action::NodeRestored, Entry::DrainRequested { node: NOBODY, drain: false, reason: because() }),
        (Action::NodeRemoved, Entry::MemberRemoved { node: NOBODY, reason: because() }),
        (
            Action::SignedIn,
            Entry::SignedIn { session, name: "anna".to_owned(), rights, token: None, expires_at: 1 << 40 },
        ),
        (Action::SignedOut, Entry::SignedOut { session }),
        (Action::RowsRead, Entry::RowsRead { policy: None, subject: "db.a in legacy".to_owned() }),
        (
            Action::QuestionAnswered,
            Entry::CodeQuestionAnswered {
                policy: "t".into(),
                repository: "data/etl".to_owned(),
                question: "q".to_owned(),
                choice: 0,
                reason: because(),
            },
        ),
    ];
    let tried: BTreeSet<&str> = entries.iter().map(|(action, _)| action.as_str()).chain(recorded_by_chance()).collect();
    assert_eq!(tried, Action::ALL.iter().map(|action| action.as_str()).collect(), "every action is tried");
    for (action, entry) in entries {
        if action == Action::RowsRead {
            // The other entries exist in the oldest format.
            let seat = Seat { version: Seat::version_of("0", Format::NEWEST), ..Seat::default() };
            scenario.fact(Entry::SessionOpened { node: NODE, session: SessionNo(2), seat });
        }
        if action == Action::QuestionAnswered {
            ask_about_code(&mut scenario);
        }
        let records = left(&mut scenario, entry);
        let [record] = records.as_slice() else { panic!("{action:?}: {records:?}") };
        assert_eq!((record.action, record.actor.as_str()), (action, "anna"));
        assert_eq!((record.index, record.at_millis), (scenario.entries, 1000 * scenario.entries));
        assert!(!record.subject.is_empty());
        let asks = !matches!(action, Action::NodeAdmitted | Action::SignedIn | Action::SignedOut | Action::RowsRead);
        assert_eq!(record.reason, if asks { "because" } else { "" }, "{action:?}");
    }
    chained(&scenario.state, Head::default());
}
