//! Masks protect their sources from the moment at which their plan may run, and for good.

use skein_ledger::protection::{Concealment, HiddenColumn, Protection, SourceTable};
use skein_ledger::{Migration, Phase, State};

use super::whole::Whole;
use crate::protected::ProtectedTables;
use crate::{MigrationView, Verdict, ensure};

pub(crate) const SOURCES_PROTECTED: &str = "sources-protected";

pub(crate) fn all_sources_are_protected(whole: &Whole<'_>) -> Verdict {
    let protected = ProtectedTables::of(whole.state);
    whole.state.migrations().values().try_for_each(|migration| source_is_protected(whole.state, &protected, migration))
}

fn has_mask(columns: &[HiddenColumn]) -> bool {
    columns.iter().any(|column| column.is_present && column.with != Concealment::Dropped)
}

fn share_files(one: &SourceTable, other: &SourceTable) -> bool {
    (&one.connection, &one.dataset) == (&other.connection, &other.dataset)
        || one.places().any(|own| other.places().any(|place| own.starts_with(place) || place.starts_with(own)))
}

/// A running plan has its masks recorded. If another team has masked its source first, that team has approved its rules.
pub(crate) fn source_is_protected(state: &State, protected: &ProtectedTables, migration: &Migration) -> Verdict {
    let runs = matches!(migration.step(), Phase::Ready | Phase::Execution | Phase::Validation);
    let source = migration.plan.as_ref().and_then(|plan| plan.source.as_ref()).filter(|_| runs);
    let (Some(source), Some(record)) = (source, state.record_of(migration)) else { return Ok(()) };
    for table in &source.tables {
        let is_mask = |one: &Protection| {
            share_files(&one.source, table) && one.columns.as_ref().is_some_and(|columns| has_mask(&columns.hidden))
        };
        let near = protected.near(table);
        let masks = || {
            let candidates = near.iter().filter_map(|number| Some((*number, state.protections().all().get(*number)?)));
            candidates.filter(|(_, one)| is_mask(one))
        };
        let protects = has_mask(&source.columns.hidden) && !migration.compares;
        ensure(!protects || masks().any(|(_, one)| one.policy == migration.policy), || {
            format!("it runs with masks for {}, which are not recorded", table.dataset)
        })?;
        let Some((number, first)) = masks().next() else { continue };
        let mut approvals = migration.review.iter().flat_map(|review| &review.approvals);
        let is_approved = approvals.any(|given| given.protection as usize == number && given.key == source.key);
        ensure(first.team == record.policy.owner || first.policy == migration.policy || is_approved, || {
            format!("it reads {} without an approval of team {}, which masks it", table.dataset, first.team)
        })?;
    }
    Ok(())
}

/// An entry that protects a source may stop the plans that read it, and does nothing else to them.
pub(crate) fn is_only_stopped(before: &MigrationView, after: &MigrationView) -> Verdict {
    let waits = after.phase == Phase::Approval || after.phase == Phase::Paused && after.from == Some(Phase::Approval);
    ensure(waits && !after.runs() && before.intent.is_none() && before.plan == after.plan, || {
        format!("a new protection led from {} to {}", before.phase, after.phase)
    })
}
