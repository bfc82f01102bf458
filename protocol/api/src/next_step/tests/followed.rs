//! Steps and items of a policy that names repositories.

use skein_decisions::repositories::ScanInputs;
use skein_ledger::repositories::{CodeChoice, CodeQuestion, RepositoryOutcome, RepositoryReading};
use skein_ledger::scenario::{NODE, hosts};

use super::*;
use crate::consumers::RepositoryView;
use crate::programme::InboxItem;

const FOLLOWS: &str = r#"{"spec":{"repositories":{"connection":"git","include":[{"name":"data/etl"}]},
    "cutover":{"slot":{"at":"02:00","length":"1h"}}}}"#;

/// A published table in a fleet of the newest format.
fn followed_table() -> (Scenario, Vec<MigrationId>) {
    let mut scenario = Scenario::default();
    hosts::start(&mut scenario, NODE);
    let ids = scenario.policy("q", &["a"], |policy| policy.document = FOLLOWS.to_owned());
    scenario.commit(ids[0]);
    (scenario, ids)
}

fn record(scenario: &mut Scenario, outcome: RepositoryOutcome) {
    let turn = scenario.state.followed(&"q".into(), "data/etl").map_or(0, |followed| followed.turn);
    let repository = "data/etl".to_owned();
    scenario.fact(Entry::RepositoryFollowed { policy: "q".into(), repository, turn, outcome: Box::new(outcome) });
}

/// Records a current scan with one writer.
fn read(scenario: &mut Scenario, writer: ConsumerState, questions: Vec<CodeQuestion>) {
    let state = &scenario.state;
    let inputs =
        ScanInputs::of(state, &state.policies()[&"q".into()]).digest_for(state.followed(&"q".into(), "data/etl"));
    let consumer = Consumer { writes: true, ..Consumer::new(TableName::new("d", "a"), "load.sql".to_owned(), writer) };
    let scan = Some(RepositoryScan { consumers: vec![consumer], ..RepositoryScan::default() });
    let reading = RepositoryReading { inputs, questions, ..RepositoryReading::default() };
    record(
        scenario,
        RepositoryOutcome::Read { reading, report: ConsumersReport { scan, ..ConsumersReport::default() } },
    );
}

fn inbox(scenario: &Scenario) -> Vec<InboxItem> {
    waiting(&scenario.state, &[&scenario.state.policies()[&"q".into()]], NOW)
}

fn kinds(scenario: &Scenario) -> Vec<InboxKind> {
    inbox(scenario).iter().map(|item| item.kind).collect()
}

#[test]
fn people_are_asked_only_for_answers_while_the_fleet_moves_the_jobs() {
    let (mut scenario, ids) = followed_table();
    assert_eq!(table_step(&scenario, ids[0]).kind, NextKind::Wait);
    let choices = vec![CodeChoice { label: "spark".to_owned(), line: "load.sql: spark".to_owned() }];
    let question = |id: &str| CodeQuestion { id: id.to_owned(), choices: choices.clone(), ..CodeQuestion::default() };
    read(&mut scenario, ConsumerState::NeedsPerson, vec![question("one"), question("two")]);
    assert_eq!(kinds(&scenario), [InboxKind::CodeQuestion; 2]);
    assert_eq!(policy_command(&scenario), "inbox --policy q");

    for question in ["one", "two"] {
        scenario.fact(Entry::CodeQuestionAnswered {
            policy: "q".into(),
            repository: "data/etl".to_owned(),
            question: question.to_owned(),
            choice: 0,
            reason: String::new(),
        });
    }
    assert_eq!(kinds(&scenario), []);
    assert!(!RepositoryView::all(&scenario.state, &"q".into())[0].is_current);
    assert_eq!(table_step(&scenario, ids[0]).kind, NextKind::Wait);

    read(&mut scenario, ConsumerState::Moved, Vec::new());
    assert!(RepositoryView::all(&scenario.state, &"q".into())[0].is_current);
    let summary = table_step(&scenario, ids[0]).summary;
    assert!(summary.contains("Skein requests the cut-over"), "{summary}");
}

#[test]
fn a_writer_that_is_left_without_a_question_waits_for_a_commit() {
    let (mut scenario, _) = followed_table();
    read(&mut scenario, ConsumerState::NeedsPerson, Vec::new());
    let summary = inbox_step(&scenario, InboxKind::Writers).summary;
    assert!(summary.contains("data/etl: load.sql:1 (d.a). To go on, answer"), "{summary}");
}

#[test]
fn an_outage_is_shown_as_waiting_and_any_other_obstacle_needs_a_person() {
    let (mut scenario, ids) = followed_table();
    let problem = Problem::new(Code::Io, "it", "why", "next");
    for (is_outage, step) in [(true, NextKind::Wait), (false, NextKind::MoveConsumers)] {
        record(&mut scenario, RepositoryOutcome::Failed { problem: problem.clone(), is_outage });
        assert_eq!(kinds(&scenario), [InboxKind::Repository]);
        assert_eq!(inbox(&scenario)[0].waits_for_forge(), is_outage);
        assert_eq!(table_step(&scenario, ids[0]).kind, step);
    }
    read(&mut scenario, ConsumerState::Moved, Vec::new());
    scenario.fact(Entry::CutoverPostponed { policy: "q".into(), problem: Some(problem) });
    assert_eq!(kinds(&scenario), [InboxKind::Cutover]);
    assert_eq!(policy_command(&scenario), "cutover --policy q --dry-run");
}
