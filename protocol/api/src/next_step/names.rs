//! Replaces the ids in commands with the names of tables, wherever a name identifies the same migration.

use skein_ledger::State;

use crate::api::{NextStep, is_plain_name};

pub(crate) fn name_tables(state: &State, step: &mut NextStep) {
    for word in &mut step.command {
        let Some(table) = word.parse().ok().and_then(|id| state.migration(id)) else { continue };
        let bearers = state.named(&table.dataset).filter(|other| !state.is_superseded(other));
        if is_plain_name(&table.dataset) && bearers.count() == 1 {
            *word = table.dataset.to_string();
        }
    }
}
