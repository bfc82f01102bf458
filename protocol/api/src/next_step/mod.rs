//! Chooses the one next step of a table, a policy or a cut-over, from the judgements of its tables.
//!
//! The step of several tables is that of the most urgent ones. People take these steps without much thought, so an action that
//! can lose rows or hide missing ones is never a step.

mod chore;
mod duties;
mod names;
#[cfg(test)]
mod tests;
mod urgency;
mod wording;

use skein_ledger::cutover::Cutover;
use skein_ledger::policies::PolicyRecord;
use skein_ledger::{Migration, State};
use skein_model::ids::MigrationId;

use crate::api::{Condition, NextStep, PendingVersion};
use crate::judgement::{Judge, Judgement};
pub(crate) use names::name_tables;
use urgency::Urgency;
use wording::{Scope, StepSubject};
pub(crate) use wording::{of_pending_version, of_proposal};

impl Judgement<'_> {
    /// The next step of the table. A superseded migration has none.
    #[must_use]
    pub fn next_step(&self) -> Option<NextStep> {
        let judge = Judge::new(self.state, self.now);
        let subject = most_urgent(&judge, self.state.record_of(self.table)?, &[self.table.id])?;
        Some(named(self.state, subject.step(Scope::Table)))
    }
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
    let judge = Judge::new(state, now);
    let records = Vec::from_iter(records);
    let subjects = records.iter().filter_map(|record| most_urgent(&judge, record, &record.migrations));
    let subject = subjects.min_by_key(|subject| subject.urgency)?;
    // A pending version may replace the waiting plans, or cure a problem. One under which a table has failed needs a correction.
    if subject.urgency.rank >= Condition::Approval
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
    Some(named(state, of_tables(&Judge::new(state, now), record, &tables)?))
}

/// The step of some tables of a policy. Its command has ids until [`name_tables`] replaces them.
pub(crate) fn of_tables<'a>(judge: &Judge<'a>, record: &'a PolicyRecord, ids: &[MigrationId]) -> Option<NextStep> {
    Some(most_urgent(judge, record, ids)?.step(Scope::Several))
}

fn most_urgent<'a>(judge: &Judge<'a>, record: &'a PolicyRecord, ids: &[MigrationId]) -> Option<StepSubject<'a>> {
    let state = judge.state;
    let current = ids.iter().filter_map(|id| state.migration(*id)).filter(|table| !state.is_superseded(table));
    let ranked: Vec<(Urgency, &Migration)> = current.map(|table| (Urgency::of(judge, table), table)).collect();
    let (urgency, first) = *ranked.iter().min_by_key(|(urgency, table)| (*urgency, &table.dataset))?;
    let tables = ranked.into_iter().filter(|(own, _)| *own == urgency).map(|(_, table)| table).collect();
    let fix = judge.fixes.for_table(first);
    Some(StepSubject { state, record, urgency, first, judged: judge.table(first), tables, fix, now: judge.now })
}

fn named(state: &State, mut step: NextStep) -> NextStep {
    name_tables(state, &mut step);
    step
}
