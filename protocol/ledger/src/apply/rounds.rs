//! Rounds begin and end. In between they are runs like any other (`progress`, `publish`).

use skein_model::defects::{self, Defect};
use skein_model::hash::Hash256;
use skein_model::ids::MigrationId;
use skein_model::problem::Code;
use skein_wire::Format;

use super::protection::masks;
use super::{Applied, Stamp, close_batches, next_run, tasks, versions, wrong_phase};
use crate::entry::{Answer, Fence};
use crate::following::{Lag, OpenRound, Publication, ROUNDS_KEPT, RecordedRound};
use crate::migration::history::{HistoryEvent, TaskName};
use crate::migration::{Migration, Phase};
use crate::state::State;
use crate::tasks::{MaskStatus, Task};

/// The priority of a round for which writers wait. It is above that of every policy.
pub(super) const WRITERS_WAIT: u8 = u8::MAX;

impl Migration {
    /// Whether a round can begin. The files of the last run must be collected first: only its record says which are live.
    #[must_use]
    pub fn can_open_round(&self) -> bool {
        self.step() == Phase::Committed && !self.collects()
    }
}

/// Whether a round has stopped by itself or waits for an approval, and can be given up.
pub(super) fn is_stuck(migration: &Migration) -> bool {
    migration.is_published()
        && migration.phase != Phase::Committed
        && migration.round().is_some()
        && migration.intent.is_none()
        && migration.problem.as_ref().is_none_or(|problem| problem.code != Code::ByRequest)
}

pub(super) fn opened(state: &mut State, stamp: Stamp<'_>, fence: Fence, settled: Hash256, lag: &Lag) -> Applied {
    let migration = state.fenced(fence)?;
    if !migration.can_open_round() || !state.follows(migration) || state.is_frozen(migration) {
        return Err(wrong_phase(migration, "round"));
    }
    open(state, stamp, fence.migration, Some(settled));
    state.change(fence.migration, stamp, |migration| {
        migration.following.get_or_insert_default().lag = lag.clone();
        None
    });
    Ok(Answer::Applied)
}

pub(super) fn request_sync(migration: &mut Migration, stamp: Stamp<'_>) {
    if migration.task() != Some(&Task::Mask) {
        migration.mask_status = migration.mask_status.and(Some(MaskStatus::Due));
    }
    let following = migration.following.get_or_insert_default();
    following.syncs_requested += 1;
    stamp.actor.clone_into(&mut following.requested_by);
}

/// Opens the round that a task or a sync waits for, if one can begin now.
pub(super) fn open_if_requested(state: &mut State, stamp: Stamp<'_>, id: MigrationId) {
    masks::begin_if_due(state, stamp, id);
    let is_due = state.migrations.get(&id).is_some_and(|migration| {
        let following = migration.following.as_ref();
        following
            .is_some_and(|following| following.task.is_some() || following.syncs_requested > following.syncs_answered)
            && migration.can_open_round()
    });
    if is_due {
        open(state, stamp, id, None);
    }
}

fn open(state: &mut State, stamp: Stamp<'_>, id: MigrationId, settled: Option<Hash256>) {
    let record = state.migrations.get(&id).and_then(|migration| state.policies.get(&migration.policy));
    let Some(policy) = record.map(|record| &record.policy) else { return };
    let cutover = state.migrations.get(&id).and_then(|migration| state.cutover_of(migration));
    let is_urgent = stamp.format >= Format::PROGRAMME && cutover.is_some_and(|cutover| cutover.step.holds_writers());
    let priority = if is_urgent { WRITERS_WAIT } else { policy.priority };
    let settings = (priority, policy.attempts, policy.approval_required);
    let is_proposed = versions::opens_proposed_round(state, id);
    state.change(id, stamp, |migration| {
        (migration.priority, migration.attempts, migration.approval_required) = settings;
        migration.is_proposed = is_proposed;
        let following = migration.following.get_or_insert_default();
        if following.first.is_none()
            && let (Some(plan), Some(intent)) = (migration.plan.take(), migration.intent.take())
        {
            let stages = std::mem::take(&mut migration.stages);
            following.first = Some(Publication { plan: *plan, stages, intent: *intent });
        }
        let is_task = settled.is_none() && following.task.is_some();
        let answers = if settled.is_some() || is_task { following.syncs_answered } else { following.syncs_requested };
        following.round =
            Some(OpenRound { step: Phase::Queued, settled, opened_at: stamp.at_millis, answers, is_task });
        next_run(migration);
        migration.executed_at = stamp.at_millis;
        None
    });
}

pub(super) fn closed(
    state: &mut State,
    stamp: Stamp<'_>,
    fence: Fence,
    recorded: Option<&RecordedRound>,
    behind: Option<u32>,
) -> Applied {
    let migration = state.fenced(fence)?;
    let fits = match (recorded, migration.step()) {
        (None, step) => matches!(step, Phase::Preparation | Phase::Validation | Phase::Commit),
        (Some(round), Phase::Validation) => !round.is_committed,
        (Some(round), Phase::Commit) => {
            round.is_committed && migration.intent.as_ref().is_some_and(|intent| intent.evidence == round.record)
        }
        (Some(_), _) => false,
    };
    // Without `behind`, the task or the sync stays and gets another round.
    let may_close =
        migration.open_task().is_none_or(|task| task.changes_rows() || task.may_commit() && behind.is_none());
    let Some(round) = migration.round().filter(|_| fits && may_close).cloned() else {
        return Err(wrong_phase(migration, "end of a round"));
    };
    let task = migration.open_task().filter(|_| behind.is_some()).cloned();
    let is_update = !round.is_task && !migration.is_proposed;
    // Every round of an upsert calls its rules new.
    let rules = migration.plan.as_ref().and_then(|plan| plan.rules.as_ref());
    let has_new_rules = rules.is_some_and(|rules| rules.are_new) && !migration.is_change();
    // A sync that has caught up goes on to plan the pending version.
    let proposes = is_update && round.settled.is_none() && behind.is_some() && versions::may_propose(state, migration);
    if recorded.is_some() && matches!(task, Some(Task::CopyLate(_))) {
        tasks::restart_probation(state, stamp, fence.migration);
    }
    state.change(fence.migration, stamp, |migration| {
        if is_update && behind == Some(0) && migration.revised_in.is_some_and(|run| run < migration.run) {
            migration.revised_in = None;
        }
        let following = migration.following.get_or_insert_default();
        if let Some(task) = &task {
            // A repair counts only once it is seen to have worked.
            following.task =
                if let Task::Repair(depth) = *task { Some(Task::Verify { depth, repair: false }) } else { None };
        }
        if let Some(recorded) = recorded {
            if recorded.masking.is_some() || task == Some(Task::Mask) {
                migration.mask_status = Some(MaskStatus::Due);
            }
            following.masking_round = recorded.masking.or(following.masking_round);
            if stamp.format >= Format::LATE_MASKS && (has_new_rules || recorded.masking.is_some()) {
                following.rules_changed_at = stamp.at_millis;
            }
            following.rounds += 1;
            if following.records.len() >= ROUNDS_KEPT {
                following.records.remove(0);
            }
            following.records.push(recorded.record);
            following.unfolded = if recorded.index.is_some() { 0 } else { following.unfolded + 1 };
            following.index = recorded.index.or(following.index);
            following.table = Some(recorded.table);
            following.window.clone_from(&recorded.window);
            following.removed_rows = migration.intent.as_ref().map_or(0, |intent| intent.removed_rows);
            if let Some(Task::CopyLate(names)) = &task
                && let Some(files) = following.handover.as_mut().and_then(|handover| handover.late_files.as_mut())
            {
                files.remove_copied(names);
            }
        }
        // A rollback does not list the source.
        if let Some(behind) = behind.filter(|_| !matches!(task, Some(Task::Restore(_)))) {
            if !proposes {
                following.syncs_answered = round.answers;
            }
            following.lag.behind = behind;
            if behind == 0 {
                // Unlike a sync, the round of a poll has seen only the partitions that the poll listed.
                let is_partial = round.settled.is_some() && following.lag.is_partial;
                let as_of = if is_partial { following.lag.as_of } else { round.opened_at };
                following.lag = Lag { as_of, ..Lag::default() };
            }
        }
        let is_committed = recorded.is_some_and(|round| round.is_committed);
        if is_committed && !defects::is(Defect::LiveFileCollected) {
            // The batches stay: they tell a collection which files of the run are live.
            migration.uncollected |= migration.stages.len() > 1;
            end(migration);
        } else {
            discard(migration);
        }
        None
    });
    if let Some(task) = task.filter(|task| recorded.is_some() && *task != Task::Mask) {
        state.tell(fence.migration, stamp, HistoryEvent::TaskDone { task: TaskName::from(&task) });
    }
    if proposes {
        versions::propose_next_round(state, stamp, fence.migration);
    }
    open_if_requested(state, stamp, fence.migration);
    Ok(Answer::Applied)
}

/// Gives the open round up, if there is one, and lets following go on. No commit of the round may be under way.
pub(super) fn discard(migration: &mut Migration) {
    if migration.round().is_some() {
        close_batches(migration);
        migration.end_checking();
        migration.uncollected |= std::mem::take(&mut migration.stages).iter().any(|stage| !stage.is_empty());
    }
    end(migration);
}

fn end(migration: &mut Migration) {
    migration.is_proposed = false;
    migration.inferred = Vec::new();
    migration.phase = Phase::Committed;
    (migration.from, migration.problem, migration.difference, migration.refusal) = (None, None, None, None);
    let Some(following) = &mut migration.following else { return };
    following.round = None;
    if let Some(first) = &following.first {
        migration.plan = Some(Box::new(first.plan.clone()));
        migration.intent = Some(Box::new(first.intent.clone()));
    }
}

/// Each round begins a new run, so the fence shows that the index has every recorded round.
pub(super) fn index_stored(state: &mut State, stamp: Stamp<'_>, fence: Fence, index: Hash256) -> Applied {
    let migration = state.fenced(fence)?;
    if !migration.can_open_round() {
        return Err(wrong_phase(migration, "index"));
    }
    state.change(fence.migration, stamp, |migration| {
        let following = migration.following.get_or_insert_default();
        following.index = Some(index);
        following.unfolded = 0;
        None
    });
    Ok(Answer::Applied)
}

pub(super) fn lag_changed(state: &mut State, stamp: Stamp<'_>, fence: Fence, lag: &Lag) -> Applied {
    let migration = state.fenced(fence)?;
    // A poll may have begun before its table was left out.
    if !migration.is_published() || migration.left_out().is_some() && !migration.is_handed_over() {
        return Err(wrong_phase(migration, "lag"));
    }
    state.change(fence.migration, stamp, |migration| {
        migration.following.get_or_insert_default().lag = lag.clone();
        None
    });
    Ok(Answer::Applied)
}
