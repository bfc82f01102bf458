use super::*;
use crate::ids::MigrationId;
use crate::ledger::entry::Request;
use crate::ledger::scenario::Scenario;
use crate::wire::Format;

fn published() -> (Scenario, MigrationId) {
    let mut scenario = Scenario::default();
    scenario.state.raised_to = Some(Format::MISSING_DOCUMENTS);
    let id = scenario.policy("p", &["t"], |_| ())[0];
    scenario.commit(id);
    (scenario, id)
}

fn lose(scenario: &mut Scenario, documents: &[Hash256]) {
    let absent = documents.iter().copied().collect();
    scenario.fact(scenario.state.document_check(&absent).unwrap());
    assert_eq!(scenario.state.document_check(&absent), None, "the same finding is recorded once");
}

#[test]
fn a_table_without_its_plan_refuses_rounds_and_rollbacks_until_the_plan_is_back() {
    let (mut scenario, id) = published();
    let answers = |scenario: &Scenario| {
        let (state, table) = (&scenario.state, scenario.migration(id));
        [state.allows_sync(table), state.allows_cutover(table), state.allows(table, Request::Rollback)]
            .map(|answer| answer.map_err(|problem| problem.code))
    };
    let plan = scenario.migration(id).plan.as_ref().unwrap().hash;
    lose(&mut scenario, &[plan]);
    assert_eq!(answers(&scenario), [Err(Code::DocumentMissing); 3]);
    assert!(scenario.state.lacks_documents_since(scenario.migration(id)).is_some());

    lose(&mut scenario, &[]);
    assert_eq!(answers(&scenario), [Ok(()); 3]);
    assert_eq!(scenario.state.documents_problem(scenario.migration(id)), None);
}

#[test]
fn a_table_that_lacks_only_its_evidence_is_reported_and_can_still_be_synced() {
    let (mut scenario, id) = published();
    let evidence = Hash256::of(b"evidence that no other document equals");
    scenario.state.migrations.get_mut(&id).unwrap().intent.as_mut().unwrap().evidence = evidence;
    lose(&mut scenario, &[evidence]);
    assert_eq!(scenario.state.allows_sync(scenario.migration(id)), Ok(()));
    let trouble = scenario.state.documents_trouble(scenario.state.migrations().values()).unwrap();
    assert!(trouble.starts_with("1 table has") && trouble.contains("DOCUMENT_MISSING"), "{trouble}");
}
