use super::*;
use crate::entry::Request;
use crate::scenario::Scenario;
use crate::scenario::documents::{lose, published, stuck_in_hand_over};
use crate::tasks::Task;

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

#[test]
fn a_hand_over_that_failed_is_retried_without_the_documents() {
    let (mut scenario, id) = stuck_in_hand_over();
    scenario.request(id, Request::Retry);
    scenario.fact(Entry::Collected { fence: scenario.fence(id), files: 0, bytes: 0 });
    assert_eq!(scenario.migration(id).open_task(), Some(&Task::HandOver));
}

#[test]
fn lost_audit_records_are_reported_for_a_week() {
    let (mut scenario, id) = published();
    scenario.request(id, Request::Rollback);
    let records = scenario.state.audit().recent().to_vec();
    let blob = Hash256::of_document(&records).unwrap();
    scenario.fact(Entry::AuditSealed { last: records.last().unwrap().sequence, blob });
    assert_eq!(scenario.state.audit_trouble(0), None);

    lose(&mut scenario, &[blob]);
    let found_at = scenario.state.missing_documents[&blob];
    let trouble = scenario.state.audit_trouble(found_at).unwrap();
    assert!(trouble.contains(&format!("{} records of the audit log", records.len())), "{trouble}");
    assert_eq!(scenario.state.audit_trouble(found_at + AUDIT_LOSS_SHOWN_MILLIS), None);
}
