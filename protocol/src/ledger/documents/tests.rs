use super::*;
use crate::data_plane::Class;
use crate::ledger::cutover::{Cutover, CutoverSettings, CutoverStep};
use crate::ledger::entry::{Request, Work};
use crate::ledger::scenario::Scenario;
use crate::ledger::tasks::Task;
use crate::lifecycle::cutover::{Next, next};
use crate::machine::{self, Step};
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

/// A table that has lost its plan, and whose hand-over has failed for good.
fn stuck_in_hand_over() -> (Scenario, MigrationId) {
    let (mut scenario, id) = published();
    let mut cutover = Cutover::new(1, "p".into(), vec![id], CutoverSettings::default(), "test");
    cutover.step = CutoverStep::HandOver;
    scenario.state.cutovers.insert(1, cutover);
    let following = scenario.state.migrations.get_mut(&id).unwrap().following.get_or_insert_default();
    (following.cutover, following.task) = (Some(1), Some(Task::HandOver));
    scenario.fact(Entry::Collected { fence: scenario.fence(id), files: 0, bytes: 0 });
    let fence = scenario.fence(id);
    scenario.fact(Entry::PreparationStarted(vec![fence]));
    let problem = Problem::new(Code::CutoverFailed, "the swap", "the name is taken", "free it");
    scenario.fact(Entry::WorkFailed { fence, work: Work::Prepare, problem, class: Class::Permanent, retry_at: 0 });
    assert!(scenario.state.allows_task(scenario.migration(id), &Task::Unfollow, 0).is_err(), "it can be reverted");

    let plan = scenario.migration(id).first_plan().unwrap().hash;
    lose(&mut scenario, &[plan]);
    (scenario, id)
}

#[test]
fn a_hand_over_that_failed_is_retried_without_the_documents() {
    let (mut scenario, id) = stuck_in_hand_over();
    scenario.request(id, Request::Retry);
    scenario.fact(Entry::Collected { fence: scenario.fence(id), files: 0, bytes: 0 });
    assert_eq!(scenario.migration(id).open_task(), Some(&Task::HandOver));
}

#[test]
fn a_cut_over_ends_without_a_table_that_can_be_neither_handed_over_nor_reverted() {
    let (mut scenario, id) = stuck_in_hand_over();
    let decided = |state: &State| next(state, &state.cutovers()[&1], 0);
    assert_eq!(decided(&scenario.state), Next::Wait);
    scenario.fact(Entry::TaskRequested { migrations: vec![id], task: Task::Unfollow, reason: String::new() });
    assert_eq!(decided(&scenario.state), Next::Go(CutoverStep::Done, None));
    assert!(!scenario.migration(id).is_handed_over());
}

#[test]
fn files_are_collected_again_when_a_document_returns() {
    let (mut scenario, id) = published();
    let plan = scenario.migration(id).plan.as_ref().unwrap().hash;
    lose(&mut scenario, &[plan]);
    scenario.fact(Entry::Collected { fence: scenario.fence(id), files: 0, bytes: 0 });
    assert_eq!(machine::next(scenario.migration(id), 0), Step::Wait);
    lose(&mut scenario, &[]);
    assert_eq!(machine::next(scenario.migration(id), 0), Step::Collect);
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
