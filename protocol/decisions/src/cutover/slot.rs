//! Decides when the writers of a cut-over may be stopped, and when the fleet requests a cut-over itself.

use std::ops::Range;

use skein_ledger::cutover::{Cutover, CutoverStep};
use skein_ledger::policies::PolicyRecord;
use skein_ledger::{Migration, State};
use skein_model::ids::MigrationId;

use super::groups::awaits_cutover;
use crate::repositories::unread_repository;

/// The slot that contains `now`, or else the next one. `None` if the cut-over has none, or its policy has dropped it.
#[must_use]
pub fn present_or_next(state: &State, cutover: &Cutover, now: u64) -> Option<Range<u64>> {
    if !cutover.settings.has_slot {
        return None;
    }
    Some(state.policies().get(&cutover.policy)?.slot()?.at_or_after(now))
}

/// Whether the time lets the writers be stopped.
#[must_use]
pub fn is_open(state: &State, cutover: &Cutover, now: u64) -> bool {
    !cutover.settings.has_slot || present_or_next(state, cutover, now).is_some_and(|slot| slot.contains(&now))
}

/// Whether a person has aborted or reverted the table's last cut-over for a slot. Only a person requests the next one.
#[must_use]
pub fn was_turned_down(state: &State, table: &Migration) -> bool {
    let Some(last) = state.cutover_of(table) else { return false };
    last.is_declined || last.settings.has_slot && last.step_for(table) == CutoverStep::Reverted
}

/// The tables whose cut-over the fleet requests now. It waits silently for all that people see in the inbox anyway.
#[must_use]
pub fn due_tables(state: &State, record: &PolicyRecord) -> Option<Vec<MigrationId>> {
    record.slot()?;
    let policy = &record.policy.name;
    let is_under_way = state.cutovers().values().any(|cutover| cutover.policy == *policy && !cutover.step.is_end());
    if is_under_way || record.pending().is_some() {
        return None;
    }
    let mut tables = Vec::new();
    for table in state.all_migrations_of(record).filter(|table| awaits_cutover(state, table)) {
        if !table.is_published() || was_turned_down(state, table) {
            return None;
        }
        tables.push(table.id);
    }
    let is_due =
        !tables.is_empty() && state.open_questions(policy).is_empty() && unread_repository(state, policy).is_none();
    is_due.then_some(tables)
}
