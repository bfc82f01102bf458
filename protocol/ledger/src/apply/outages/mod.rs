//! Migrations begin and cease to wait for outages. However long one lasts, the state does not grow.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use skein_model::ids::MigrationId;
use skein_model::problem::Problem;
use skein_wire::Format;

use super::progress::stale_attempt;
use super::{Stamp, ownership, wrong_phase};
use crate::BatchState;
use crate::entry::{Answer, Entry, Fence};
use crate::migration::Migration;
use crate::migration::history::HistoryEvent;
use crate::outage::{BlockedJob, Outage, OutageCause, OutageChange, OutageSpell, Resource};
use crate::state::State;

/// An outage that no probe shows is tried from another node after this time.
const OTHER_NODE_AFTER_MILLIS: u64 = 20_000;

pub(super) fn changed(
    state: &mut State,
    stamp: Stamp<'_>,
    fence: Fence,
    change: &OutageChange,
) -> Result<Answer, Problem> {
    let migration = state.fenced(fence)?;
    let job = match change {
        OutageChange::Met { job, .. } => *job,
        // Polls also run only at the end of a run.
        OutageChange::Over => BlockedJob::Cleanup,
    };
    let is_present_job = match job {
        BlockedJob::Batch(id, attempt) if !migration.is_running(id, attempt) => {
            return Err(stale_attempt(migration, id, attempt));
        }
        BlockedJob::Batch(..) => true,
        BlockedJob::Work(work) => migration.current_work() == Some(work),
        BlockedJob::Cleanup => migration.step().is_end(),
        BlockedJob::Poll => migration.can_open_round(),
    };
    if !is_present_job {
        return Err(wrong_phase(migration, "outage"));
    }
    let may_pass_elsewhere = may_pass_elsewhere(migration, change);
    state.change(fence.migration, stamp, |migration| match change {
        OutageChange::Met { cause, retry_at, .. } => {
            postpone(migration, stamp, job, cause, *retry_at);
            wait(migration, stamp, job, cause)
        }
        OutageChange::Over => {
            migration.outage = None;
            None
        }
    });
    if may_pass_elsewhere {
        ownership::try_another_owner(state, stamp, fence.migration);
    }
    Ok(Answer::Applied)
}

/// Wakes the tables that wait for a second node when a member returns, recovers or is no longer needed. A table that still lacks
/// one finds that out at its next try.
pub(super) fn after_entry(state: &mut State, stamp: Stamp<'_>, entry: &Entry) {
    let may_end_wait = matches!(
        entry,
        Entry::SessionOpened { .. }
            | Entry::Declared(..)
            | Entry::FaultsFound(..)
            | Entry::DrainRequested { .. }
            | Entry::MemberRemoved { .. }
    );
    if !may_end_wait || stamp.format < Format::WAKING {
        return;
    }
    let waiting = state.outages.values().flat_map(|spell| spell.waiting(state));
    let woken: Vec<MigrationId> =
        waiting.filter(|(_, outage)| outage.lacks_second_node()).map(|(table, _)| table.id).collect();
    for id in woken {
        state.change(id, stamp, |migration| {
            migration.outage = None;
            migration.work.not_before = 0;
            migration.update_batches(|_| true, |batch| batch.not_before = 0);
            None
        });
    }
}

/// Whether the owner's host may be at fault although its probes pass: its scratch space is too small, or its credentials may only
/// read. The table moves just once, because the same may be true of every node.
fn may_pass_elsewhere(migration: &Migration, change: &OutageChange) -> bool {
    let OutageChange::Met { job, cause, retry_at } = change else { return false };
    if let Resource::NodeDisk(node) = cause.resource {
        return node == migration.owner && !matches!(awaited(migration), Some(Resource::NodeDisk(_)));
    }
    let Some(known) = &migration.outage else { return false };
    if known.cause.is_total || cause.is_total {
        return false;
    }
    let last_retry_at = match job {
        BlockedJob::Batch(..) => migration.stages.iter().flatten().map(|batch| batch.not_before).max().unwrap_or(0),
        BlockedJob::Work(_) | BlockedJob::Cleanup => migration.work.not_before,
        BlockedJob::Poll => return false,
    };
    (last_retry_at..*retry_at).contains(&(known.since + OTHER_NODE_AFTER_MILLIS))
}

/// Ends a hand-out as a failure does, without counting it.
fn postpone(migration: &mut Migration, stamp: Stamp<'_>, job: BlockedJob, cause: &OutageCause, retry_at: u64) {
    match job {
        BlockedJob::Batch(id, _) => {
            migration.uncollected = true;
            let wait = |batch: &mut BatchState| batch.not_before = batch.not_before.max(retry_at);
            migration.update_batch(id, |batch| {
                batch.close();
                batch.ended_at = stamp.at_millis;
                batch.problem = Some(Box::new(cause.problem.clone()));
                wait(batch);
            });
            // The other batches would meet the same outage, and a table can have thousands. Those that wait already are left
            // alone, so that only the first of many batches that fail together pays for this.
            migration.update_batches(|counts| counts.has_free(stamp.at_millis), wait);
        }
        BlockedJob::Work(_) => {
            migration.uncollected = true;
            migration.work.not_before = retry_at;
            migration.work.attempt = migration.next_attempt;
            migration.next_attempt = migration.next_attempt.next();
        }
        BlockedJob::Cleanup => migration.work.not_before = retry_at,
        BlockedJob::Poll => {}
    }
}

/// Notes the outage, and returns the line for the history. A published table gets none: it can meet outages for years.
fn wait(migration: &mut Migration, stamp: Stamp<'_>, job: BlockedJob, cause: &OutageCause) -> Option<HistoryEvent> {
    let known = migration.outage.take().filter(|known| known.is_continued_by(job, &cause.resource));
    let since = known.as_ref().map_or(stamp.at_millis, |known| known.since);
    migration.outage = Some(Box::new(Outage { cause: cause.clone(), since }));
    let is_news = known.is_none() && !migration.is_published();
    is_news.then(|| HistoryEvent::AwaitsOutage { resource: cause.resource.to_string(), code: cause.problem.code })
}

/// The resource that a migration's record names.
pub(super) fn awaited(migration: &Migration) -> Option<Resource> {
    migration.outage.as_ref().map(|outage| outage.cause.resource.clone())
}

/// Keeps the spells in step with a migration that waited for `from` and now waits for `to`.
pub(super) fn moved(
    state: &mut State,
    stamp: Stamp<'_>,
    id: MigrationId,
    from: Option<Resource>,
    to: Option<Resource>,
) {
    let now = stamp.at_millis;
    if let Some(spell) = from.and_then(|resource| state.outages.get_mut(&resource)) {
        spell.migrations.remove(&id);
        spell.changed_at = now;
    }
    let Some(resource) = to else { return };
    let is_new = state.outages.get(&resource).is_none_or(|spell| spell.is_over(state, now));
    let empty = OutageSpell { since: now, changed_at: now, migrations: BTreeSet::new() };
    let spell = state.outages.entry(resource).or_insert(empty);
    if is_new {
        spell.since = now;
    }
    spell.changed_at = now;
    spell.migrations.insert(id);
}
