//! Lets the tables that wait for consent to a loss continue when their policy has new answers.

use skein_model::ids::MigrationId;
use skein_model::problem::Code;
use skein_policy::changed_keys;

use crate::apply::{Stamp, next_run_keeping, requests};
use crate::entry::AppliedPolicy;
use crate::migration::Phase;
use crate::migration::history::{HistoryEvent, RequestOutcome};
use crate::state::State;

/// Whether `after` differs from `before` only in `spec.accept`. Such a version starts no stopped or cancelled table again.
pub(in crate::apply) fn only_answers(before: &AppliedPolicy, after: &AppliedPolicy) -> bool {
    let changes = changed_keys(&before.document, &after.document);
    !changes.is_empty() && changes.iter().all(|change| change.path == "spec.accept")
}

/// Has the table judged again, and returns true, if it is paused for a loss. It asks again if the answers do not suffice.
pub(in crate::apply) fn judge_again(state: &mut State, stamp: Stamp<'_>, id: MigrationId) -> bool {
    let is_waiting = state.migrations.get(&id).is_some_and(|migration| {
        migration.phase == Phase::Paused && migration.problem_code() == Some(Code::LossNotAccepted)
    });
    if !is_waiting {
        return false;
    }
    state.change(id, stamp, |migration| {
        // A new plan notices a description that was corrected meanwhile, but would need its approval again.
        let outcome = if migration.is_published() || migration.approval_required {
            requests::resume(migration)
        } else {
            next_run_keeping(migration);
            RequestOutcome::Retried
        };
        Some(HistoryEvent::Requested { outcome, reason: "a new version of the policy may accept its loss".to_owned() })
    });
    true
}
