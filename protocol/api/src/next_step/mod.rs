//! Chooses the one next step of a table, a policy or a cut-over, from the ledger and the time.
//!
//! Each table has one [`Need`], and the step of several tables is that of their most urgent need. People take these steps
//! without much thought, so an action that can lose rows or hide missing ones is never a step.

mod duties;
mod names;
mod need;
#[cfg(test)]
mod tests;
mod wording;

use skein_ledger::cutover::Cutover;
use skein_ledger::policies::PolicyRecord;
use skein_ledger::{Migration, State};
use skein_model::ids::MigrationId;

use crate::api::{NextStep, PendingVersion};
pub use crate::judgement::OpenFixes;
pub(crate) use names::name_tables;
use need::{Need, PolicyNeeds};
use wording::{Scope, StepSubject};
pub(crate) use wording::{of_pending_version, of_proposal};

/// The next step of a table. A superseded migration has none.
#[must_use]
pub fn of_table(state: &State, table: &Migration, now: u64) -> Option<NextStep> {
    let record = state.policies().get(&table.policy)?;
    let subject = most_urgent(&OpenFixes::of(state), record, &[table.id], now)?;
    Some(named(state, subject.step(Scope::Table)))
}

/// The next step of a policy, unless it has no tables.
#[must_use]
pub fn of_policy(state: &State, record: &PolicyRecord, now: u64) -> Option<NextStep> {
    of_policies(state, [record], now)
}

/// The most urgent step among these policies.
pub fn of_policies<'a>(
    state: &'a State,
    records: impl IntoIterator<Item = &'a PolicyRecord>,
    now: u64,
) -> Option<NextStep> {
    let fixes = OpenFixes::of(state);
    let records = Vec::from_iter(records);
    let subjects = records.iter().filter_map(|record| most_urgent(&fixes, record, &record.migrations, now));
    let subject = subjects.min_by_key(|subject| subject.need)?;
    // A pending version may replace the waiting plans, or cure a problem. One under which a table has failed needs a correction.
    if subject.need >= Need::Approval
        && !subject.first.is_proposed
        && let Some(record) = records.iter().find(|record| PendingVersion::waits_alone(state, record))
    {
        return Some(of_pending_version(record));
    }
    Some(named(state, subject.step(Scope::Several)))
}

/// The next step of a cut-over. After its end, that is the step of its tables.
#[must_use]
pub fn of_cutover(state: &State, cutover: &Cutover, now: u64) -> Option<NextStep> {
    let record = state.policies().get(&cutover.policy)?;
    let tables: Vec<_> =
        cutover.migrations(state).filter(|table| cutover.is_last_of(table)).map(|table| table.id).collect();
    Some(named(state, of_tables(&OpenFixes::of(state), record, &tables, now)?))
}

/// The step of some tables of a policy. Its command has ids until [`name_tables`] replaces them.
pub(crate) fn of_tables<'a>(
    fixes: &OpenFixes<'a>,
    record: &'a PolicyRecord,
    ids: &[MigrationId],
    now: u64,
) -> Option<NextStep> {
    Some(most_urgent(fixes, record, ids, now)?.step(Scope::Several))
}

fn most_urgent<'a>(
    fixes: &OpenFixes<'a>,
    record: &'a PolicyRecord,
    ids: &[MigrationId],
    now: u64,
) -> Option<StepSubject<'a>> {
    let state = fixes.state;
    let judge = PolicyNeeds::new(fixes, record, now);
    let current = ids.iter().filter_map(|id| state.migration(*id)).filter(|table| !state.is_superseded(table));
    let needs: Vec<(Need, &Migration)> = current.map(|table| (judge.need_of(table), table)).collect();
    let (need, first) = *needs.iter().min_by_key(|(need, table)| (*need, &table.dataset))?;
    let tables = needs.into_iter().filter(|(own, _)| *own == need).map(|(_, table)| table).collect();
    Some(StepSubject { state, record, need, first, tables, fix: fixes.for_table(first), now })
}

fn named(state: &State, mut step: NextStep) -> NextStep {
    name_tables(state, &mut step);
    step
}
