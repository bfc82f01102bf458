//! The history: every change has a line with its time, its actor and its reason.
//!
//! In: a [`AppliedChange`]. Holds: which changes are told elsewhere (batches have their own table, a preparation is told by its outcome).

use skein_ledger::entry::Entry;
use skein_ledger::migration::Phase;

use super::transitions::short;
use crate::step::{AppliedChange, named};
use crate::{Verdict, ensure};

/// Lines that are kept of one migration; the oldest make room.
pub(crate) const LINES_KEPT: usize = 500;

/// Every change of phase, run, approval or owner writes a line, and every line says who, when and what.
pub(crate) fn changes_are_told(step: &AppliedChange<'_>) -> Verdict {
    let after = step.after;
    for line in step.told {
        ensure(line.actor == step.actor && line.at_millis == step.at_millis, || {
            format!("{} by {} is told as by {}", short(step.entry), step.actor, line.actor)
        })?;
        ensure(!line.what.trim().is_empty(), || format!("{} is told without a word", short(step.entry)))?;
    }
    if let Some(last) = step.told.last() {
        ensure(last.phase == after.shown && (last.run == after.run || step.opens_round()), || {
            format!("the history ends with {} of run {}, and it is in {}", last.phase, last.run, after.phase)
        })?;
    }
    let lines = step.before.map_or(0, |before| before.history) + step.told.len();
    ensure(after.history == lines.min(LINES_KEPT), || {
        format!("its history has {} lines after {}, and should have {lines}", after.history, short(step.entry))
    })?;
    ensure(!is_news(step) || !step.told.is_empty(), || format!("{} is told nowhere", short(step.entry)))?;
    let reason = match step.entry {
        Entry::Requested { reason, .. } | Entry::Rejected { reason, .. } | Entry::Approved { reason, .. }
            if step.is_fact() =>
        {
            reason.as_str()
        }
        _ => "",
    };
    let is_told = step.told.is_empty() || reason.is_empty() || step.told.iter().any(|line| line.has_reason(reason));
    // A version that takes effect also writes lines for tables that nobody has named.
    ensure(is_told || step.decides_version && !named(step.entry).contains(&step.id), || {
        format!("the reason {reason:?} of {} is not told", short(step.entry))
    })
}

fn is_news(step: &AppliedChange<'_>) -> bool {
    let after = step.after;
    let Some(before) = step.before else { return true };
    if (before.shown, after.shown) == (Phase::Committed, Phase::Committed) {
        return false;
    }
    // Its outcome is told, and says what was prepared.
    let begins = (before.phase, after.phase) == (Phase::Queued, Phase::Preparation);
    // Who looks after what has ended is of no interest to anybody.
    let moved = before.owner != after.owner && after.phase.is_active();
    // Check batches are a part of the validation.
    let checks = (before.shown, after.shown) == (Phase::Validation, Phase::Validation);
    before.phase != after.phase && !begins && !checks
        || before.run != after.run
        || before.approved != after.approved
        || moved
}
