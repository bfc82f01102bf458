//! Phases: which follow which, by which entry, and that an end is an end.
//!
//! In: a [`AppliedChange`]. Holds: the table of the specification, written down a second time. Not here: `apply`'s own conditions.

use skein_ledger::entry::{Entry, Request};
use skein_ledger::migration::Phase;
use skein_ledger::tasks::Task;
use skein_model::problem::Code;

use crate::step::{AppliedChange, is_about_nodes};
use crate::{Verdict, ensure};

/// A migration changes its phase only along the edges that the entry allows.
pub(crate) fn legal_transitions(step: &AppliedChange<'_>) -> Verdict {
    let after = step.after.phase;
    let Some(before) = step.before else {
        let made = step.brings_version() || matches!(step.entry, Entry::TablesFound { .. });
        return ensure(made && matches!(after, Phase::Queued | Phase::Quarantined | Phase::RolledBack), || {
            format!("it came into being in phase {after} by {}", short(step.entry))
        });
    };
    if step.rejects_first_copy() {
        return ensure(after == Phase::Cancelled, || format!("its version was rejected, and it is in {after}"));
    }
    // A decision on a version reaches all tables of the policy, even one for which the entry was refused.
    if !step.is_fact() && !step.decides_version && (before == step.after || !step.is_named_twice()) {
        return ensure(before == step.after, || {
            format!("{} was refused and changed it all the same", short(step.entry))
        });
    }
    // `rounds-in-order` judges these.
    if step.opens_round() || step.ends_round() && after == Phase::Committed {
        return Ok(());
    }
    ensure(before.phase == after && may_stay(step, after) || may_pass(step, before.phase, after), || {
        format!("{} led from {} to {after}", short(step.entry), before.phase)
    })
}

/// Whether an accepted entry may leave a migration in the phase that it is in.
fn may_stay(step: &AppliedChange<'_>, phase: Phase) -> bool {
    use Phase as P;
    match step.entry {
        _ if step.decides_version => true,
        Entry::BatchStarted { .. }
        | Entry::BatchDone { .. }
        | Entry::BatchFailed { .. }
        | Entry::BatchReturned { .. } => phase == P::Execution,
        Entry::WorkFailed { .. } => matches!(phase, P::Preparation | P::Validation | P::Commit | P::RollingBack),
        // A table joins a published merge.
        Entry::TablesFound { .. } => step.after.is_published(),
        Entry::Outage(..) => !matches!(phase, P::Queued | P::Approval | P::Ready | P::Paused),
        Entry::Postponed { .. } => phase == P::Preparation,
        Entry::LateFilesListed { .. } => step.after.has_handover,
        Entry::IndexStored(..) => phase == P::Committed && !step.after.has_round,
        Entry::LagChanged { .. } | Entry::SyncRequested { .. } | Entry::TaskRequested { .. } => true,
        Entry::CutoverRequested { .. } | Entry::CutoverDecided { .. } | Entry::CutoverAdvanced { .. } => true,
        Entry::RevertRequested { .. } => true,
        // The purge of an abandoned copy ends, or is repeated.
        Entry::TaskEnded { .. } | Entry::Requested { request: Request::Resume, .. } if phase.is_abandoned() => true,
        // Held partitions are released by the next round.
        Entry::Requested { request: Request::Resume, .. } => step.after.task.as_deref() == Some(&Task::Release),
        Entry::TombstoneStaged { .. } => phase == P::RollingBack,
        // The policy wants more people to approve.
        Entry::Approved { .. } => phase == P::Approval,
        // What is left after an end; a request may have come in between.
        Entry::Collected { .. } | Entry::TombstoneReleased { .. } => true,
        entry => is_about_nodes(entry) || matches!(entry, Entry::Transferred { .. } | Entry::PolicyApplied { .. }),
    }
}

/// The edges, each with the entries that lead along it.
fn may_pass(step: &AppliedChange<'_>, from: Phase, to: Phase) -> bool {
    use Phase as P;
    let has_round = step.after.has_round;
    match step.entry {
        _ if step.may_answer_loss() && from == P::Paused && matches!(to, P::Queued | P::Validation) => true,
        Entry::Replanned { .. } => {
            to == P::Queued
                && (matches!(from, P::Execution | P::Validation)
                    || from == P::Commit && (has_round || step.before.is_some_and(|before| before.is_change)))
        }
        Entry::TaskEnded { .. } => matches!(from, P::Preparation | P::Validation) && to == P::Paused,
        Entry::WrittenLate { .. } => step.after.has_handover && to == P::Paused,
        Entry::TaskRequested { .. } => (from, to) == (P::Paused, P::Committed),
        Entry::RevertRequested { .. } => from.is_stopped() && matches!(to, P::Committed | P::Queued),
        Entry::Rejected { .. } if has_round => (from, to) == (P::Approval, P::Paused),
        Entry::Differs { .. } if has_round && from == P::Preparation => to == P::Paused,
        Entry::WithdrawRefused { .. } if has_round => (from, to) == (P::RollingBack, P::Commit),
        Entry::PreparationStarted(_) => (from, to) == (P::Queued, P::Preparation),
        Entry::Planned { .. } => from == P::Preparation && matches!(to, P::Approval | P::Ready | P::Validation),
        Entry::Refused { .. } => (from, to) == (P::Preparation, P::Quarantined),
        Entry::Approved { .. } => from == P::Approval && matches!(to, P::Ready | P::Validation),
        Entry::Rejected { .. } => (from, to) == (P::Approval, P::Cancelled),
        Entry::BatchStarted { .. } => (from, to) == (P::Ready, P::Execution),
        Entry::ApprovalAsked(..) => (has_round || step.after.is_change) && (from, to) == (P::Validation, P::Approval),
        Entry::ChecksPlanned(..) => (from, to) == (P::Validation, P::Execution),
        Entry::BatchDone { .. } => (from, to) == (P::Execution, P::Validation),
        Entry::BatchFailed { .. } => from == P::Execution && matches!(to, P::Paused | P::Quarantined),
        Entry::WorkFailed { .. } => {
            let works = matches!(from, P::Preparation | P::Validation | P::Commit | P::RollingBack);
            works && matches!(to, P::Paused | P::Quarantined)
        }
        Entry::Differs { .. } => matches!(from, P::Execution | P::Validation | P::Commit) && to == P::Paused,
        Entry::Compared { problem, .. } => {
            from == P::Validation && to == if problem.is_some() { P::Quarantined } else { P::Compared }
        }
        Entry::PublishIntent { .. } => (from, to) == (P::Validation, P::Commit),
        Entry::Committed { .. } => (from, to) == (P::Commit, P::Committed),
        Entry::Requested { request, .. } => may_be_asked(step, *request, from, to),
        Entry::Withdrawn { .. } => from == P::RollingBack && matches!(to, P::RolledBack | P::Cancelled),
        Entry::WithdrawRefused { .. } => (from, to) == (P::RollingBack, P::Committed),
        Entry::PolicyApplied { .. } if to == P::Queued => from != P::Paused && step.may_outdate_plan(),
        // A newer generation takes the place of what has published nothing and is not about to.
        _ if step.brings_version() => {
            let unpublished = step.before.is_some_and(|before| before.intent.is_none());
            unpublished && !matches!(from, P::Committed | P::RolledBack | P::Cancelled) && to == P::Cancelled
        }
        // Poison.
        entry => is_about_nodes(entry) && matches!(from, P::Ready | P::Execution) && to == P::Quarantined,
    }
}

fn may_be_asked(step: &AppliedChange<'_>, request: Request, from: Phase, to: Phase) -> bool {
    use Phase as P;
    let Some(before) = step.before else { return false };
    match request {
        Request::Pause if before.is_published() && from == P::Committed => to == P::Paused,
        Request::Retry | Request::Cancel if before.is_published() => (from, to) == (P::Paused, P::Committed),
        Request::Rollback if before.is_published() => to == P::RollingBack,
        Request::Pause => {
            let at_work =
                matches!(from, P::Queued | P::Preparation | P::Ready | P::Execution | P::Validation | P::Commit);
            (at_work || from == P::Approval) && to == P::Paused && step.after.from == Some(before.stops_in())
        }
        Request::Resume => {
            let back = if before.from == Some(P::Preparation) { Some(P::Queued) } else { before.from };
            let has_open_intent = before.intent.is_some() && before.from != Some(P::Committed);
            // A doubted round goes on only to find out whether it was applied.
            let doubted = has_open_intent && !before.has_round && before.problem == Some(Code::Difference);
            from == P::Paused && Some(to) == back && !doubted
        }
        Request::Cancel => {
            let ended = matches!(from, P::Committed | P::RolledBack | P::Cancelled | P::RollingBack | P::Compared);
            let way = if before.intent.is_some() { P::RollingBack } else { P::Cancelled };
            !ended && to == way
        }
        Request::Retry => {
            let stopped = matches!(from, P::Quarantined | P::Paused | P::Cancelled | P::RolledBack | P::Compared);
            let open_intent = from == P::Paused && before.intent.is_some();
            stopped && !open_intent && to == P::Queued && step.after.run == before.run.next()
        }
        Request::Rollback => (from, to) == (P::Committed, P::RollingBack),
    }
}

/// Within its run an end absorbs: only a request, or a newer generation, moves a migration on, and what the run did stays.
pub(crate) fn ends_absorb(step: &AppliedChange<'_>) -> Verdict {
    let Some(before) = step.before.filter(|before| before.phase.is_end()) else { return Ok(()) };
    let after = step.after;
    if step.opens_round() || step.ends_round() {
        return Ok(());
    }
    if after.run != before.run {
        return ensure(matches!(step.entry, Entry::Requested { request: Request::Retry, .. }), || {
            format!("{} opened another run", short(step.entry))
        });
    }
    let asked = match step.entry {
        Entry::WrittenLate { .. } => before.has_handover,
        Entry::Requested { request: Request::Rollback | Request::Pause, .. } => before.is_published(),
        _ if step.brings_version() => matches!(before.phase, Phase::Compared | Phase::Quarantined),
        Entry::Requested { request: Request::Cancel, .. } => before.phase == Phase::Quarantined,
        _ => step.rejects_first_copy(),
    };
    ensure(asked || after.phase == before.phase, || format!("{} moved it out of {}", short(step.entry), before.phase))?;
    ensure(after.intent == before.intent && after.plan == before.plan, || {
        format!("{} changed the plan or the intent of a run that had ended", short(step.entry))
    })?;
    let done = |glimpse: &crate::MigrationView| glimpse.batches().map(|batch| batch.done).collect::<Vec<_>>();
    ensure(before.stages == after.stages || done(before) == done(after), || {
        format!("{} changed batches of a run that had ended", short(step.entry))
    })
}

/// The kind of an entry, for messages.
pub(crate) fn short(entry: &Entry) -> String {
    let text = format!("{entry:?}");
    match entry {
        Entry::Requested { request, .. } => format!("Requested {request:?}"),
        _ => text.split([' ', '(']).next().unwrap_or_default().to_owned(),
    }
}
