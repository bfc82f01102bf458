//! History entries in the glossary's words. Stored sentences are replicated state and cannot change, so those with
//! outdated words are rendered again when they are shown.

use skein_model::shown::{bytes, counted};

use super::{ApprovalNeed, HistoryEvent, HistoryItem, RequestOutcome, with_reason};

impl HistoryItem {
    /// The entry for people to read.
    #[must_use]
    pub fn shown(&self) -> String {
        self.event().as_ref().and_then(reworded).unwrap_or_else(|| self.what.clone())
    }

    /// Whether it only tells how Skein went about its work, which a table's owners need not read.
    #[must_use]
    pub fn is_routine(&self) -> bool {
        use HistoryEvent as E;
        match self.event() {
            Some(E::Planned { approval, question, .. }) => approval != ApprovalNeed::Awaited && question.is_none(),
            Some(E::CutoverStepBegan { why, .. }) => why.is_empty(),
            Some(E::Kept { .. } | E::LeftUnchanged { .. } | E::NameFreed | E::Collected { .. }) => true,
            Some(E::ExecutionBegan | E::BatchesDone { .. } | E::BatchesLost { .. }) => true,
            Some(E::BatchRetried { .. } | E::WorkRetried { .. }) => true,
            Some(E::TakenUp { .. } | E::Adopted { .. } | E::Stolen { .. } | E::TakenOver { .. }) => true,
            _ => false,
        }
    }
}

fn reworded(event: &HistoryEvent) -> Option<String> {
    use HistoryEvent as E;
    Some(match event {
        E::Kept { generation } => format!("kept under generation {generation} of its policy"),
        E::ExecutionBegan => "copying began".to_owned(),
        E::BatchesDone { batches: 1 } => "its only batch is done".to_owned(),
        E::BatchFailed { batch, code } => format!("quarantined: batch {batch} failed permanently with {code}"),
        E::Poisoned => "quarantined: a batch repeatedly crashed its node".to_owned(),
        E::BatchesLost { batches } => format!("a node was lost while it ran {batches} of the batches"),
        E::TakenUp { .. } => "continued after its node restarted or reconnected".to_owned(),
        E::Validated { rows, files } => format!("validated {} in {}", counted(*rows, "row"), counted(*files, "file")),
        E::Withdrawn { target } => format!("{target} is rolled back; the source was never touched"),
        E::NotWithdrawn { code } => format!("the rollback failed with {code}"),
        E::Collected { files, bytes: size } => {
            format!("removed {} ({})", counted(*files, "unused staged file"), bytes(*size))
        }
        E::Requested { outcome: RequestOutcome::Retried, reason } => with_reason("retried", reason),
        E::Requested { outcome: RequestOutcome::CancelledAfterIntent, reason } => {
            with_reason("cancelled; the new table is rolled back first", reason)
        }
        E::HandedOver { name } => format!("cut over to {name}"),
        E::Reverted => "the cut-over is reverted: Skein copies from the old table again".to_owned(),
        E::CutoverGivenUp { number, reason } => with_reason(&format!("cut-over {number} is aborted"), reason),
        E::WritersStopped { number, reason } => {
            with_reason(&format!("cut-over {number}: the writers are stopped"), reason)
        }
        E::WritersStarted { number, reason } => {
            with_reason(&format!("cut-over {number}: the writers are started"), reason)
        }
        _ => return None,
    })
}
