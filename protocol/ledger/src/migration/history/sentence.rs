//! The sentence of each event.
//!
//! A sentence is stored with its entry, so it is replicated state: nodes of two releases must render it alike. To reword one,
//! keep the old words for as long as the fleet's format is that of a release which has them.

use skein_model::wording;

use super::{ApprovalNeed, HistoryEvent, RequestOutcome, TaskName};

impl HistoryEvent {
    /// The event for people.
    #[must_use]
    pub fn sentence(&self) -> String {
        wording::sentence(self.render())
    }

    fn render(&self) -> String {
        match self {
            Self::Created { generation, policy } => format!("created by generation {generation} of policy {policy}"),
            Self::Kept { generation } => {
                format!("kept: generation {generation} of its policy found its target published or about to be")
            }
            Self::LeftUnchanged { generation } => {
                format!("left as it is: generation {generation} of its policy changes nothing for it")
            }
            Self::Superseded { generation } => format!("superseded by generation {generation} of its policy"),
            Self::MergeJoined { tables } => format!("the merge gets {tables}"),
            Self::Planned { plan, kept_batches, approval, question } => {
                let kept = match kept_batches {
                    0 => String::new(),
                    kept => format!(", which keeps {kept} finished batches,"),
                };
                let question = question.as_ref().map(|question| format!(": {question}")).unwrap_or_default();
                format!("plan {}{kept} {}{question}", plan.short(), approval.as_str())
            }
            Self::Replanned { why } => format!("it is planned again: {why}"),
            Self::Postponed { why } => why.clone(),
            Self::Refused { code } => format!("refused: {code}"),
            Self::Approved { plan, given, wanted, reason } => {
                let count = if *wanted > 1 { format!(" ({given} of {wanted})") } else { String::new() };
                with_reason(&format!("plan {} was approved{count}", plan.short()), reason)
            }
            Self::Rejected { plan, reason } => with_reason(&format!("plan {} was rejected", plan.short()), reason),
            Self::ExecutionBegan => "execution began".to_owned(),
            Self::BatchesDone { batches } => format!("all {batches} batches are done"),
            Self::BatchRetried { batch, code, failures, attempts } => {
                format!("batch {batch} failed with {code} ({failures} of {attempts}); it will be tried again")
            }
            Self::BatchFailed { batch, code } => format!("quarantined: batch {batch} failed for good: {code}"),
            Self::BatchExhausted { batch, code, failures } => {
                format!("quarantined: batch {batch} failed {failures} times, last with {code}")
            }
            Self::Poisoned => "quarantined: a batch took its nodes down again and again".to_owned(),
            Self::BatchesLost { batches } => format!("{batches} open batches are over: the node that ran them is gone"),
            Self::WorkRetried { phase, code, failures, attempts, why } => {
                let why = why.as_ref().map(|why| format!(": {why}")).unwrap_or_default();
                format!("{phase} failed with {code} ({failures} of {attempts}){why}; it will be tried again")
            }
            Self::WorkPaused { phase } => format!("paused: {phase} failed"),
            Self::WorkQuarantined { phase } => format!("quarantined: {phase} failed"),
            Self::Paused { code, why: None } => format!("paused: {code}"),
            Self::Paused { code, why: Some(why) } => format!("paused: {code}: {why}"),
            Self::AwaitsOutage { resource, code } => format!("it waits for {resource}, which failed with {code}"),
            Self::TakenUp { session } => format!("taken up again in session {session} of its node"),
            Self::Adopted { from, to } => format!("adopted by node {to} from node {from}"),
            Self::Stolen { from, to } => format!("stolen by node {to} from node {from}"),
            Self::TakenOver { from, to } => format!("taken over by node {to} from node {from}"),
            Self::Validated { rows, files } => {
                format!("validated; {rows} rows in {files} files are going to be published")
            }
            Self::Published { target } => format!("published as {target}"),
            Self::Withdrawn { target } => format!("{target} is withdrawn; the source was never touched"),
            Self::NotWithdrawn { code } => format!("not withdrawn: {code}"),
            Self::NameFreed => "the name is free again".to_owned(),
            Self::Collected { files, bytes } => {
                format!("removed {files} staged files of {bytes} bytes that nothing refers to")
            }
            Self::Compared { summary } => format!("compared: {summary}"),
            Self::Requested { outcome, reason } => with_reason(outcome.as_str(), reason),
            Self::TaskRequested { task, part, reason } => {
                let part = part.as_deref().unwrap_or("the table");
                with_reason(&format!("{} of {part} is requested", task.as_str()), reason)
            }
            Self::TaskDone { task } => format!("the {} is done", task.as_str()),
            Self::TaskRefused { task, why } => format!("the {} was refused: {why}", task.as_str()),
            Self::Verified { summary } => format!("verified: {summary}"),
            Self::HandedOver { name } => format!("handed over as {name}"),
            Self::Reverted => "the hand-over is reverted: the source counts again".to_owned(),
            Self::Retired => "retired: its source is no longer watched".to_owned(),
            Self::EntryDropped => "the source's entry is dropped; its files stay".to_owned(),
            Self::RowsMissing => "rows are missing: the old table has late files that were not copied".to_owned(),
            Self::NoRowsMissing => "the old table no longer has late files that were not copied".to_owned(),
            Self::Unfollowed { reason } => {
                with_reason("no longer followed; the published table stays as it is", reason)
            }
            Self::FollowedAgain { reason } => with_reason("no longer left out", reason),
            Self::Excluded => "left out: its policy no longer selects it".to_owned(),
            Self::SelectedAgain => "no longer left out: its policy selects it again".to_owned(),
            Self::CutoverRequested { number, reason } => {
                with_reason(&format!("cut-over {number} is requested"), reason)
            }
            Self::CutoverApproved { number, reason } => with_reason(&format!("cut-over {number} is approved"), reason),
            Self::CutoverGivenUp { number, reason } => with_reason(&format!("cut-over {number} is given up"), reason),
            Self::WritersStopped { number, reason } => {
                with_reason(&format!("cut-over {number} has its writers stopped"), reason)
            }
            Self::WritersStarted { number, reason } => {
                with_reason(&format!("cut-over {number} has its writers started"), reason)
            }
            Self::MergesConfirmed { number, reason } => {
                with_reason(&format!("cut-over {number} has its pull requests settled by hand"), reason)
            }
            Self::CutoverStepBegan { number, step, why } => {
                with_reason(&format!("cut-over {number}: {}", step.name()), why)
            }
        }
    }
}

/// A sentence, followed by a person's reason if there is one.
#[must_use]
pub fn with_reason(said: &str, reason: &str) -> String {
    if reason.is_empty() { said.to_owned() } else { format!("{said}: {reason}") }
}

impl ApprovalNeed {
    fn as_str(self) -> &'static str {
        match self {
            Self::Awaited => "waits for approval",
            Self::SamePlan => "is the one that was approved before",
            Self::SameRules => "has the rules that were approved before",
            Self::NotRequired => "needs no approval",
        }
    }
}

impl RequestOutcome {
    fn as_str(self) -> &'static str {
        match self {
            Self::Paused => "paused by request",
            Self::Resumed => "resumed",
            Self::HeldReleased => "the partitions that were rolled back are copied again",
            Self::Retried => "the next run begins",
            Self::RoundRetried => "the round is planned again",
            Self::Cancelled => "cancelled",
            Self::CancelledAfterIntent => "cancelled: the target is taken back first",
            Self::RoundCancelled => "the round is cancelled; the published table stays as it is",
            Self::RollbackBegan => "rollback begins",
        }
    }
}

impl TaskName {
    /// The name in messages.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Verification => "verification",
            Self::Repair => "repair",
            Self::PartialRollback => "partial rollback",
            Self::Release => "release of held partitions",
            Self::Detachment => "detachment",
            Self::LateCopy => "copy of late writes",
            Self::Unfollow => "end of following",
            Self::Follow => "return to following",
            Self::HandOver => "hand-over",
            Self::Revert => "revert",
            Self::Retirement => "retirement",
            Self::Masking => "masking",
        }
    }
}
