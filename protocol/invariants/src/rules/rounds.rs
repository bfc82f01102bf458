//! Rounds of a published table.

use skein_ledger::cutover::CutoverStep;
use skein_ledger::tasks::{Comparison, Depth, Task};
use skein_ledger::{Entry, Phase};

use super::transitions::short;
use crate::{AppliedChange, Verdict, ensure};

/// One round at a time begins on a published table, and is recorded at most once, after validation.
pub(crate) fn rounds_are_in_order(step: &AppliedChange<'_>) -> Verdict {
    let (Some(before), after) = (step.before, step.after) else { return Ok(()) };
    let entry = || short(step.entry);
    if step.opens_round() {
        ensure(before.is_published() && after.phase == Phase::Queued, || {
            format!("{} opened a round in {}, which went to {}", entry(), before.phase, after.phase)
        })?;
    }
    let closed = match step.entry {
        Entry::RoundClosed { recorded, .. } if step.is_fact() => Some(recorded.as_ref()),
        _ => None,
    };
    if step.ends_round() && closed.is_none() {
        let is_withdrawn = matches!(step.entry, Entry::Withdrawn { .. });
        ensure(is_withdrawn || before.intent.is_none(), || {
            format!("{} ended a round whose commit may be applied", entry())
        })?;
    }
    if let Some(recorded) = closed.flatten() {
        let is_intended = before.intent.as_ref().is_some_and(|intent| intent.evidence == recorded.record);
        let is_validated =
            before.has_round && before.is_executed() && matches!(before.phase, Phase::Validation | Phase::Commit);
        ensure(is_validated && is_intended == recorded.is_committed, || {
            format!("a round in {} was recorded without its validation or its intent", before.phase)
        })?;
    }
    let wanted = before.rounds.unwrap_or(0) + u64::from(closed.flatten().is_some());
    ensure(after.rounds.is_none_or(|rounds| rounds == wanted), || {
        format!("{} left it with {:?} rounds, and it should have {wanted}", entry(), after.rounds)
    })
}

/// A hand-over begins only on a table that is proved as it is. The entry that begins it names every table of the cut-over.
pub(crate) fn handovers_are_proved(step: &AppliedChange<'_>) -> Verdict {
    let (Some(before), after) = (step.before, step.after) else { return Ok(()) };
    let begins = step.is_fact() && matches!(step.entry, Entry::CutoverAdvanced { to: CutoverStep::HandOver, .. });
    ensure(begins == (after.is_handed_over() && !before.is_handed_over()), || {
        format!("{} began a hand-over: {}", short(step.entry), !begins)
    })?;
    let proof = before.rounds.map(|rounds| (Depth::Final, Comparison::Equal, rounds));
    ensure(!begins || proof.is_some() && before.verified == proof && before.phase == Phase::Committed, || {
        format!(
            "it is handed over in {} after {:?} rounds, and its last verification is {:?}",
            before.phase, before.rounds, before.verified
        )
    })?;
    let is_barred = |task: &Task| task.may_commit() && !matches!(task, Task::CopyLate(_));
    let may_change_rows = after.has_round && (!after.is_task || after.task.as_deref().is_some_and(is_barred));
    ensure(!after.is_handed_over() || !may_change_rows && after.is_published(), || {
        format!("{} changes a table that is handed over", short(step.entry))
    })
}
