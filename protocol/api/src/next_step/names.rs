//! Replaces the ids in commands with the names of tables, wherever a name identifies the same migration.

use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::State;
use skein_model::ids::TableName;

use crate::api::{NextStep, is_plain_name};

/// Takes all steps of an answer at once, because it reads every migration.
pub(crate) fn name_tables(state: &State, steps: Vec<&mut NextStep>) {
    let words = steps.into_iter().flat_map(|step| &mut step.command);
    let ids: Vec<(&TableName, &mut String)> =
        words.filter_map(|word| Some((&state.migration(word.parse().ok()?)?.dataset, word))).collect();
    if ids.is_empty() {
        return;
    }
    let mut bearers: BTreeMap<_, _> = ids.iter().map(|(name, _)| (*name, BTreeSet::new())).collect();
    for table in state.migrations().values().filter(|table| !state.is_superseded(table)) {
        for name in table.datasets().chain([&table.target]) {
            if let Some(found) = bearers.get_mut(name) {
                found.insert(table.id);
            }
        }
    }
    for (name, word) in ids {
        if is_plain_name(name) && bearers.get(name).is_some_and(|found| found.len() == 1) {
            *word = name.to_string();
        }
    }
}
