//! Decides whether a table belongs to others, wholly or in part. The table has the last word: a ledger that was restored from a
//! backup may have forgotten its hand-over.

use skein_ledger::cutover::CutoverStep;
use skein_ledger::migration::history::HistoryEvent;
use skein_ledger::{Migration, State};
use skein_model::ids::{Run, TableName};
use skein_model::plan::change::handover_property;
use skein_model::problem::{Code, Problem};
use skein_model::round::{HANDOVER_REVERTED, HANDOVER_TAG, Ownership};

/// The problem of a table that shows a hand-over which the ledger does not know. Nothing may change such a table.
#[must_use]
pub fn forgotten_handover(state: &State, migration: &Migration, table: &Ownership) -> Option<Problem> {
    let handed_over = table.handed_over(migration.as_guest())?;
    // Nodes before format 8 recorded a revert in the ledger alone, and no run with their tag.
    let is_reverted =
        migration.history.iter().any(|item| item.run >= handed_over && item.event() == Some(HistoryEvent::Reverted));
    let had_handover = state.cutover_of(migration).is_some_and(|last| last.began.contains_key(&CutoverStep::HandOver));
    if migration.is_handed_over() || is_reverted || (handed_over == Run(0) && had_handover) {
        return None;
    }
    let why = format!(
        "it was handed over to its writers (tag {HANDOVER_TAG}, or its property), and the ledger does not know that hand-over, as after a restored backup"
    );
    let next = format!(
        "leave it as it is: Skein changes it no more. Only if its source is complete and counts again, set the table property \
        {} to {HANDOVER_REVERTED}, then resume",
        handover_property(migration.as_guest())
    );
    Some(Problem::new(Code::TargetModified, format!("target {}", migration.target), why, next))
}

/// The problem of a rollback that would remove branches or tags of others with the table.
#[must_use]
pub fn lost_refs(target: &TableName, table: &Ownership) -> Option<Problem> {
    let names: Vec<&str> = table.refs.keys().map(String::as_str).filter(|name| *name != HANDOVER_TAG).collect();
    if names.is_empty() {
        return None;
    }
    let names = skein_model::shown::shortened(&names.join(", "), 500);
    let why = format!("it has branches or tags of others, which would be lost: {names}");
    let next = "the table stays; drop those branches and tags and roll back again, or drop the table yourself";
    Some(Problem::new(Code::TargetModified, format!("target {target}"), why, next))
}

#[cfg(test)]
mod tests;
