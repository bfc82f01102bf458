use skein_ledger::scenario::Scenario;
use skein_model::ids::MigrationId;

use super::*;
use crate::judgement::Judge;

fn offered(scenario: &Scenario, id: MigrationId) -> Vec<OfferedAction> {
    Judge::new(&scenario.state, 0).table(scenario.migration(id)).actions()
}

fn labels(scenario: &Scenario, id: MigrationId) -> Vec<String> {
    offered(scenario, id).into_iter().map(|action| action.label).collect()
}

#[test]
fn the_offers_follow_a_table_from_its_plan_to_its_rollback() {
    let mut scenario = Scenario::default();
    let waiting = scenario.policy("asks", &["a"], |policy| policy.approval_required = true)[0];
    scenario.plan(waiting, 1, 1);
    assert_eq!(labels(&scenario, waiting), ["Approve", "Reject", "Pause", "Cancel"]);
    scenario.request(waiting, Request::Cancel);
    assert_eq!(labels(&scenario, waiting), ["Migrate again"]);

    let published = scenario.policy("p", &["b"], |_| ())[0];
    scenario.commit(published);
    assert_eq!(labels(&scenario, published), ["Sync now", "Verify", "Cut over", "Stop following", "Roll back"]);
    for action in offered(&scenario, published) {
        assert!(action.effect.contains(&scenario.migration(published).dataset.to_string()), "{action:?}");
        assert_eq!(action.is_destructive, action.verb == Verb::Rollback);
    }
}

#[test]
fn a_refusal_names_the_state_of_the_table_and_a_rollback_warns_of_its_publication() {
    let mut scenario = Scenario::default();
    let id = scenario.policy("p", &["a"], |_| ())[0];
    scenario.request(id, Request::Pause);
    let refusal = |verb| allows(&scenario.state, scenario.migration(id), verb, 0).unwrap_err();
    assert_eq!(refusal(Verb::CutOver).why, "it is paused");
    assert_eq!(refusal(Verb::CutOver).next, "`skein resume` ends the pause");
    assert_eq!(refusal(Verb::Replay).why, "it is not in quarantine");
    assert_eq!(
        refusal(Verb::Rollback).why,
        "it is paused, and not published yet; `skein cancel` keeps it from being published"
    );
}

#[test]
fn a_filter_does_not_skip_a_table_whose_refusal_a_script_must_hear_of() {
    let mut scenario = Scenario::default();
    let id = scenario.policy("p", &["a"], |_| ())[0];
    scenario.plan(id, 1, 1);
    let started = scenario.start(id, 0);
    scenario.finish(id, started);
    scenario.intend(id);
    scenario.request(id, Request::Pause);
    let table = scenario.migration(id);
    for (verb, is_meant) in [(Verb::Retry, true), (Verb::Pause, false), (Verb::Detach, false)] {
        assert!(allows_unnamed(&scenario.state, table, verb, 0).is_err(), "{verb}");
        assert_eq!(is_meant_for(table, verb), is_meant, "{verb}");
    }
}
