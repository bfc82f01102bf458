//! Rounds of a published table.

use super::transitions::short;
use crate::invariant::{AppliedChange, Verdict, ensure};
use crate::ledger::{Entry, Phase};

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
