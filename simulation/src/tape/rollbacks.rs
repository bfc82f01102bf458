//! Checks that only a retry ends a rollback: no new version of a policy begins to migrate a rolled-back table again.

use skein_invariants::Violation;
use skein_ledger::fold::Fold;
use skein_ledger::{Answer, Phase, State};
use skein_wire::Format;

/// The first migration that an entry has started in the place of a rolled-back one. `state` is the one after the entry.
pub(super) fn revived(index: u64, answer: &Answer, state: &State) -> Option<Violation> {
    let Answer::PolicyApplied { created, .. } = answer else { return None };
    if state.format() < Format::LASTING_ROLLBACKS {
        return None;
    }
    let mut started = created.iter().filter_map(|id| state.migration(*id)).filter(|new| new.phase != Phase::RolledBack);
    let revived = started.find(|new| {
        let earlier = state.policies()[&new.policy].migrations.iter().filter_map(|id| state.migration(*id));
        let last = earlier.rev().find(|one| one.id != new.id && one.datasets().any(|own| *own == new.dataset));
        last.is_some_and(|last| last.phase == Phase::RolledBack)
    })?;
    let why = format!("{} was rolled back, and generation {} migrates it again", revived.dataset, revived.generation);
    Some(Violation { invariant: "rollback-lasts", index: Some(index), migration: Some(revived.id), why })
}
