//! Published tables whose documents are lost.

use skein_model::data_plane::Class;
use skein_model::hash::Hash256;
use skein_model::ids::MigrationId;
use skein_model::problem::{Code, Problem};
use skein_wire::Format;

use super::Scenario;
use crate::Entry;
use crate::cutover::{Cutover, CutoverSettings, CutoverStep};
use crate::entry::Work;
use crate::tasks::Task;

/// One published table, in a fleet whose format records missing documents.
pub fn published() -> (Scenario, MigrationId) {
    let mut scenario = Scenario::default();
    scenario.state.raised_to = Some(Format(9));
    let id = scenario.policy("p", &["t"], |_| ())[0];
    scenario.commit(id);
    (scenario, id)
}

/// Records that exactly these documents are missing.
pub fn lose(scenario: &mut Scenario, documents: &[Hash256]) {
    let absent = documents.iter().copied().collect();
    scenario.fact(scenario.state.document_check(&absent).expect("the finding is new"));
    assert_eq!(scenario.state.document_check(&absent), None, "the same finding is recorded once");
}

/// A table that has lost its plan, and whose hand-over has failed for good.
pub fn stuck_in_hand_over() -> (Scenario, MigrationId) {
    let (mut scenario, id) = published();
    let mut cutover = Cutover::new(1, "p".into(), vec![id], CutoverSettings::default(), "test");
    cutover.step = CutoverStep::HandOver;
    scenario.state.cutovers.insert(1, cutover);
    let following = scenario.state.migrations.get_mut(&id).expect("it exists").following.get_or_insert_default();
    (following.cutover, following.task) = (Some(1), Some(Task::HandOver));
    scenario.fact(Entry::Collected { fence: scenario.fence(id), files: 0, bytes: 0 });
    let fence = scenario.fence(id);
    scenario.fact(Entry::PreparationStarted(vec![fence]));
    let problem = Problem::new(Code::CutoverFailed, "the swap", "the name is taken", "free it");
    scenario.fact(Entry::WorkFailed { fence, work: Work::Prepare, problem, class: Class::Permanent, retry_at: 0 });
    assert!(scenario.state.allows_task(scenario.migration(id), &Task::Unfollow, 0).is_err(), "it can be reverted");

    let plan = scenario.migration(id).first_plan().expect("it was planned").hash;
    lose(&mut scenario, &[plan]);
    (scenario, id)
}
