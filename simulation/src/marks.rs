//! Situations that a run over many seeds must have seen: a simulation in which nothing ever happens proves nothing.
//!
//! In: entries as they are applied. Out: names of situations. Holds: how an entry or a history tells of one. Not here:
//! counting them (`tape`).

use std::collections::BTreeSet;

use skein_ledger::entry::{Request, TransferReason};
use skein_ledger::migration::history::{HistoryEvent, RequestOutcome};
use skein_ledger::tasks::{Task, TaskEnd};
use skein_ledger::{Answer, Entry, Migration};
use skein_model::problem::Code;

/// Every situation that must come up, in a run over some hundred seeds.
pub const WANTED: [&str; 34] = [
    "answer to a registration lost",
    "asked again for a join token",
    "batch failed half-way",
    "batch lent",
    "batch returned",
    "batch tried again",
    "cancelled after the intent",
    "death of the leader",
    "difference paused a migration",
    "entry of an old epoch refused",
    "late batch refused",
    "late change of a name refused",
    "left as it is by a new generation",
    "link disturbed",
    "mass death seen",
    "member came back under another number",
    "migration adopted",
    "migration cancelled",
    "migration committed",
    "migration paused",
    "migration quarantined",
    "migration rolled back",
    "node gave up",
    "node left or was drained",
    "plan approved",
    "policy superseded",
    "proposal refused",
    "request repeated under its key",
    "retry opened a run",
    "session expired",
    "snapshot applied",
    "submission repeated",
    "target withdrawn",
    "work stolen",
];

/// What the history of a migration tells of, each once.
#[must_use]
pub(crate) fn of_history(migration: &Migration) -> BTreeSet<&'static str> {
    use HistoryEvent as E;
    let marks = |event: HistoryEvent| match event {
        E::Adopted { .. } => vec!["migration adopted"],
        E::Requested { outcome: RequestOutcome::CancelledAfterIntent, .. } => {
            vec!["cancelled after the intent", "migration cancelled"]
        }
        E::Requested { outcome: RequestOutcome::Cancelled, .. } => vec!["migration cancelled"],
        E::LeftUnchanged { .. } => vec!["left as it is by a new generation"],
        E::Paused { .. } | E::WorkPaused { .. } | E::Requested { outcome: RequestOutcome::Paused, .. } => {
            vec!["migration paused"]
        }
        E::BatchFailed { .. } | E::BatchExhausted { .. } | E::WorkQuarantined { .. } | E::Poisoned => {
            vec!["migration quarantined"]
        }
        E::Requested { outcome: RequestOutcome::RollbackBegan, .. } => vec!["migration rolled back"],
        _ => Vec::new(),
    };
    migration.history.iter().filter_map(|item| item.event()).flat_map(marks).collect()
}

/// What an applied entry and its answer tell of.
#[must_use]
pub(crate) fn of_entry(entry: &Entry, answer: &Answer) -> Vec<&'static str> {
    let mut marks = Vec::new();
    let applied = matches!(answer, Answer::Applied | Answer::Partly(_));
    match (entry, answer) {
        (_, Answer::Refused(problem)) => {
            marks.push("proposal refused");
            if matches!(entry, Entry::BatchDone { .. }) {
                marks.push("late batch refused");
            }
            if problem.code == Code::Stale {
                marks.push("entry of an old epoch refused");
            }
        }
        (Entry::SessionsExpired { mass, .. }, Answer::Applied) => {
            marks.push("session expired");
            if *mass {
                marks.push("mass death seen");
            }
        }
        (Entry::Transferred { reason: TransferReason::Steal, .. }, _) if applied => marks.push("work stolen"),
        (Entry::Transferred { reason: TransferReason::Drain, .. } | Entry::SessionClosed { .. }, _) if applied => {
            marks.push("node left or was drained");
        }
        (Entry::RoundClosed { recorded: Some(round), .. }, Answer::Applied) if !round.is_committed => {
            marks.push("round without a snapshot");
        }
        (Entry::TaskEnded { end, .. }, Answer::Applied) => marks.push(match **end {
            TaskEnd::Verified(..) => "table verified",
            TaskEnd::Refused(_) => "task refused",
            TaskEnd::HandedOver => "table handed over",
            TaskEnd::Reverted => "hand-over reverted",
            TaskEnd::Retired { .. } | TaskEnd::Dropped => "source retired",
            TaskEnd::Masked => "clear history removed",
        }),
        (Entry::TaskRequested { task: Task::CopyLate(_), .. }, _) if applied => marks.push("late writes asked for"),
        (Entry::TaskRequested { task: Task::Unfollow, .. }, _) if applied => marks.push("table unfollowed"),
        (Entry::TaskRequested { task: Task::Restore(_), .. }, _) if applied => marks.push("partitions rolled back"),
        (Entry::WrittenLate { .. }, Answer::Applied) => marks.push("late write alerted"),
        (Entry::CutoverAdvanced { to, problem: Some(_), .. }, Answer::Applied) => {
            marks.push(if to.is_end() { "cut-over given up" } else { "quiet time begun again" });
        }
        (Entry::WarningsLogged(..), Answer::Applied) => marks.push("warnings stored"),
        (Entry::Replanned { .. }, Answer::Applied) => marks.push("planned again"),
        (Entry::TablesFound { .. }, Answer::PolicyApplied { .. }) => marks.push("new table found"),
        (Entry::ChecksPlanned(..), Answer::Applied) => marks.push("check batches planned"),
        (Entry::BatchReturned { .. }, Answer::Applied) => marks.push("batch returned"),
        (Entry::Approved { .. }, _) if applied => marks.push("plan approved"),
        (Entry::VersionDecided { approve: true, .. }, Answer::Applied) => marks.push("version approved"),
        (Entry::VersionDecided { .. }, Answer::Applied) => marks.push("version rejected"),
        (Entry::Committed { .. }, Answer::Applied) => marks.push("migration committed"),
        (Entry::Compared { problem: None, .. }, Answer::Applied) => marks.push("compared: equal"),
        (Entry::Compared { .. }, Answer::Applied) => marks.push("compared: different"),
        (Entry::Withdrawn { .. }, Answer::Applied) => marks.push("target withdrawn"),
        (Entry::Differs { .. }, Answer::Applied) => marks.push("difference paused a migration"),
        (Entry::WorkFailed { .. } | Entry::BatchFailed { .. }, Answer::Applied) => marks.push("work failed"),
        (Entry::MemberReplaced { .. }, Answer::Applied) => marks.push("member came back under another number"),
        (Entry::Requested { request: Request::Retry, .. }, _) if applied => marks.push("retry opened a run"),
        (Entry::PolicyApplied { .. }, Answer::PolicyApplied { superseded, .. }) if !superseded.is_empty() => {
            marks.push("policy superseded");
        }
        _ => {}
    }
    marks
}
