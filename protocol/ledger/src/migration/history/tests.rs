//! Events and kinds in the ledger and the API, at the last closed format and at the one that stores them.

use serde_json::json;
use skein_model::data_plane::Class;
use skein_model::problem::ProblemKind;
use skein_wire::{Format, Kind};

use super::*;
use crate::entry::{Entry, Request, Work};
use crate::fold::Proposal;
use crate::scenario::{Scenario, opened};

const CLOSED: Format = Format(8);

/// A migration that was paused and resumed, and has then used up its attempts.
fn exhausted(format: Format) -> Scenario {
    let mut scenario = Scenario::default();
    scenario.fact(opened(1));
    scenario.state.raised_to = Some(format);
    let id = scenario.policy("p", &["t"], |policy| policy.attempts = 1)[0];
    scenario.request(id, Request::Pause);
    scenario.request(id, Request::Resume);
    let fence = scenario.fence(id);
    scenario.fact(Entry::PreparationStarted(vec![fence]));
    let problem = Problem::new(Code::Io, "the listing", "the store is away", "wait");
    scenario.fact(Entry::WorkFailed { fence, work: Work::Prepare, problem, class: Class::Transient, retry_at: 0 });
    scenario
}

#[test]
fn the_state_has_the_same_facts_at_either_format_and_nothing_that_its_snapshot_would_lack() {
    for format in [CLOSED, Format::KINDS] {
        let state = exhausted(format).state;
        let migration = state.migrations().values().next().unwrap();
        let problem = migration.problem.as_ref().unwrap();
        let mut imported = problem.clone();
        imported.recover_kind();
        assert_eq!(imported.kind(), Some(ProblemKind::Exhausted { last: Code::Io }));
        assert!(matches!(
            migration.history[2].event(),
            Some(HistoryEvent::Requested { outcome: RequestOutcome::Resumed, .. })
        ));

        // A node that starts from a snapshot must have the state of one that folded the log.
        let is_stated = format >= Format::KINDS;
        assert_eq!(problem.stated_kind.is_some(), is_stated);
        assert!(migration.history.iter().all(|item| item.stated_event.is_some() == is_stated));
        let decoded: Vec<crate::migration::HistoryItem> =
            serde_json::from_value(serde_json::json!(migration.history)).unwrap();
        assert_eq!(decoded, migration.history);
    }
}

#[test]
fn sentences_do_not_depend_on_the_format() {
    for format in [CLOSED, Format::KINDS] {
        let state = exhausted(format).state;
        let history = &state.migrations().values().next().unwrap().history;
        assert_eq!(history[0].what, "created by generation 1 of policy p");
        assert_eq!(history[3].what, "quarantined: preparation failed");
    }
}

#[test]
fn a_proposal_loses_the_kind_of_its_problem_at_the_closed_format_and_is_not_refused() {
    let mut scenario = Scenario::default();
    let id = scenario.policy("p", &["t"], |_| ())[0];
    let plain = Problem::new(Code::CastFailed, "a cast", "it fails", "retry");
    let typed = plain.clone().with_kind(ProblemKind::ColumnFails { column: "born".to_owned() });
    let proposal = |problem: &Problem| Proposal {
        session: 1,
        sequence: 2,
        at_millis: 3,
        actor: "node".to_owned(),
        entry: Entry::Differs { fence: scenario.fence(id), batch: None, problem: problem.clone(), evidence: None },
        traffic: None,
    };
    for (format, kept) in [(CLOSED, &plain), (Format::KINDS, &typed)] {
        let (_, read_back) = format.check_storable(Kind::Proposal, &proposal(&typed)).unwrap();
        assert_eq!(read_back, proposal(kept));
        let refusal = format.encode(Kind::Refusal, &typed).unwrap();
        assert_eq!(&skein_wire::decode::<Problem>(Kind::Refusal, &refusal).unwrap(), kept);
    }
}

#[test]
fn json_has_events_and_kinds_only_where_they_are_stated() {
    for (format, event) in
        [(CLOSED, None), (Format::KINDS, Some(json!({ "workQuarantined": { "phase": "preparation" } })))]
    {
        let state = exhausted(format).state;
        let migration = state.migrations().values().next().unwrap();
        let item = serde_json::to_value(&migration.history[3]).unwrap();
        assert_eq!(item.get("event"), event.as_ref());
        assert_eq!(serde_json::from_value::<HistoryItem>(item).unwrap(), migration.history[3]);
        let problem = serde_json::to_value(&migration.problem).unwrap();
        assert_eq!(problem.get("kind"), event.map(|_| json!({ "exhausted": { "last": "IO" } })).as_ref());
    }
}

#[test]
fn an_entry_of_an_earlier_release_is_shown_in_the_words_of_the_glossary() {
    let shown = |what: &str| {
        let stored =
            json!({ "index": 1, "at_millis": 0, "actor": "node", "run": 1, "phase": "committed", "what": what });
        serde_json::from_value::<HistoryItem>(stored).unwrap().shown()
    };
    assert_eq!(shown("handed over as shop.orders"), "cut over to shop.orders");
    assert_eq!(shown("resumed: handed over to Ada"), "resumed: handed over to Ada");
}
