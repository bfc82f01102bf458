//! Publishing and taking back: intents, commits, tombstones, collected files.

use skein_model::data_plane::StagedTable;
use skein_model::hash::Hash256;
use skein_model::ids::TableUuid;
use skein_model::problem::{Code, Problem};

use super::protection::masks;
use super::{Applied, Stamp, enter, rounds, wrong_phase};
use crate::documents;
use crate::entry::DocumentCheck;
use crate::entry::{Answer, Fence};
use crate::migration::checking::{Checking, PlannedChecks};
use crate::migration::history::HistoryEvent;
use crate::migration::{Batches, Intent, Phase, Tombstone, WithdrawReason};
use crate::state::State;
use crate::tasks::MaskStatus;

pub(super) fn checks_planned(state: &mut State, stamp: Stamp<'_>, fence: Fence, checks: &PlannedChecks) -> Applied {
    let migration = state.fenced(fence)?;
    let has_batches = checks.batches.iter().any(|count| *count > 0);
    if migration.step() != Phase::Validation || migration.checking.is_some() || migration.compares || !has_batches {
        return Err(wrong_phase(migration, "plan of checks"));
    }
    state.change(fence.migration, stamp, |migration| {
        let first_stage = u32::try_from(migration.stages.len()).expect("a plan has a handful of stages");
        migration.checking = Some(Box::new(Checking { document: checks.document, first_stage, is_open: true }));
        migration.stages.extend(checks.batches.iter().copied().map(Batches::new));
        migration.set_step(Phase::Execution);
        None
    });
    Ok(Answer::Applied)
}

pub(super) fn intent(
    state: &mut State,
    stamp: Stamp<'_>,
    fence: Fence,
    plan: Hash256,
    table: &StagedTable,
    evidence: Hash256,
    removed_rows: u64,
) -> Applied {
    let migration = state.fenced(fence)?;
    let publishes = migration.run_kind().may_commit();
    if migration.step() != Phase::Validation || migration.intent.is_some() || !publishes {
        return Err(wrong_phase(migration, "publish intent"));
    }
    if migration.plan_hash() != Some(plan) {
        return Err(Problem::new(Code::PlanChanged, "publish intent", "it names another plan", "nothing")
            .of(&migration.dataset));
    }
    state.change(fence.migration, stamp, |migration| {
        let at_millis = stamp.at_millis;
        let said = HistoryEvent::Validated { rows: table.rows, files: table.files };
        let table = table.clone();
        migration.intent =
            Some(Box::new(Intent { run: migration.run, plan, table, evidence, at_millis, removed_rows }));
        migration.end_checking();
        enter(migration, Phase::Commit);
        Some(said)
    });
    Ok(Answer::Applied)
}

pub(super) fn committed(state: &mut State, stamp: Stamp<'_>, fence: Fence, location: &str) -> Applied {
    let migration = state.fenced(fence)?;
    if migration.phase != Phase::Commit {
        return Err(wrong_phase(migration, "commit"));
    }
    if migration.intent.as_ref().map(|intent| intent.table.metadata_location.as_str()) != Some(location) {
        return Err(Problem::new(Code::Stale, "commit", "it names another table than the intent", "nothing")
            .of(&migration.dataset));
    }
    state.change(fence.migration, stamp, |migration| {
        migration.phase = Phase::Committed;
        migration.problem = None;
        migration.committed_at = Some(stamp.at_millis);
        // A tombstone of an earlier run was replaced in the same step.
        migration.tombstone = None;
        // The table refers to what the last stage wrote; what the earlier ones found out has served its purpose.
        migration.uncollected |= migration.stages.len() > 1;
        Some(HistoryEvent::Published { target: migration.target.clone() })
    });
    masks::published(state, stamp, fence.migration);
    Ok(Answer::Applied)
}

pub(super) fn tombstone_staged(state: &mut State, stamp: Stamp<'_>, fence: Fence, location: &str) -> Applied {
    let migration = state.fenced(fence)?;
    if migration.phase != Phase::RollingBack {
        return Err(wrong_phase(migration, "tombstone"));
    }
    state.change(fence.migration, stamp, |migration| {
        let uuid = TableUuid::tombstone(migration.id, migration.run);
        migration.tombstone =
            Some(Box::new(Tombstone { location: location.to_owned(), uuid, placed: false, until: 0 }));
        None
    });
    Ok(Answer::Applied)
}

pub(super) fn withdrawn(state: &mut State, stamp: Stamp<'_>, fence: Fence, tombstone: bool, until: u64) -> Applied {
    let migration = state.fenced(fence)?;
    if migration.phase != Phase::RollingBack {
        return Err(wrong_phase(migration, "withdrawal"));
    }
    state.change(fence.migration, stamp, |migration| {
        migration.tombstone = migration.tombstone.take().filter(|_| tombstone).map(|mut standing| {
            (standing.placed, standing.until) = (true, until);
            standing
        });
        migration.phase = match migration.withdrawing {
            Some(WithdrawReason::Rollback) | None => Phase::RolledBack,
            Some(WithdrawReason::Cancel) => Phase::Cancelled,
        };
        migration.problem = None;
        migration.uncollected = true;
        migration.committed_at = None;
        migration.following.iter_mut().for_each(|following| following.round = None);
        Some(HistoryEvent::Withdrawn { target: migration.target.clone() })
    });
    Ok(Answer::Applied)
}

pub(super) fn withdraw_refused(state: &mut State, stamp: Stamp<'_>, fence: Fence, problem: &Problem) -> Applied {
    let migration = state.fenced(fence)?;
    if migration.phase != Phase::RollingBack {
        return Err(wrong_phase(migration, "withdrawal"));
    }
    state.change(fence.migration, stamp, |migration| {
        migration.phase = Phase::Committed;
        migration.committed_at = migration.committed_at.or(Some(stamp.at_millis));
        migration.problem = Some(Box::new(problem.clone().of(&migration.dataset)));
        migration.withdrawing = None;
        migration.tombstone = None;
        if migration.round().is_some() {
            enter(migration, Phase::Commit);
        }
        Some(HistoryEvent::NotWithdrawn { code: problem.code })
    });
    Ok(Answer::Applied)
}

pub(super) fn tombstone_released(state: &mut State, stamp: Stamp<'_>, fence: Fence) -> Applied {
    let migration = state.fenced(fence)?;
    if migration.tombstone.as_ref().is_none_or(|tombstone| !tombstone.placed) {
        return Ok(Answer::Unchanged);
    }
    state.change(fence.migration, stamp, |migration| {
        migration.tombstone = None;
        migration.outage = None;
        Some(HistoryEvent::NameFreed)
    });
    Ok(Answer::Applied)
}

/// A collection is skipped while a document is missing, so it is due again when the document returns.
pub(super) fn documents_checked(state: &mut State, stamp: Stamp<'_>, check: &DocumentCheck) -> Applied {
    for id in documents::checked(state, stamp.at_millis, check) {
        state.change(id, stamp, |migration| {
            migration.uncollected = true;
            None
        });
    }
    Ok(Answer::Applied)
}

pub(super) fn collected(state: &mut State, stamp: Stamp<'_>, fence: Fence, files: u64, bytes: u64) -> Applied {
    state.fenced(fence)?;
    state.change(fence.migration, stamp, |migration| {
        migration.uncollected = false;
        migration.abandoned = None;
        if migration.awaits_purge() {
            migration.mask_status = Some(MaskStatus::Begun);
        }
        migration.outage = None;
        let is_news = files > 0 && migration.first_publication().is_none();
        is_news.then_some(HistoryEvent::Collected { files, bytes })
    });
    rounds::open_if_requested(state, stamp, fence.migration);
    Ok(Answer::Applied)
}
