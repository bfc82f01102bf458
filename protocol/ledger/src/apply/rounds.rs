//! Rounds begin and end. In between they are runs like any other (`progress`, `publish`).

use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, PolicyName};
use skein_model::problem::Code;
use skein_wire::Format;

use super::{Applied, Stamp, close_batches, next_run, wrong_phase};
use crate::cutover::CutoverStep;
use crate::entry::{Answer, Fence};
use crate::following::{Following, Lag, OpenRound, Publication};
use crate::migration::{Migration, Phase};
use crate::policies::{PolicyRecord, ProposedVersion};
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
    request_settled_sync(migration, stamp);
    migration.following.get_or_insert_default().settled_syncs = 0;
}

pub(super) fn request_settled_sync(migration: &mut Migration, stamp: Stamp<'_>) {
    if migration.task() != Some(&Task::Mask) {
        migration.mask_status = migration.mask_status.and(Some(MaskStatus::Due));
    }
    let following = migration.following.get_or_insert_default();
    following.syncs_requested += 1;
    following.settled_syncs += 1;
    stamp.actor.clone_into(&mut following.requested_by);
}

/// Opens the round that a task or a sync waits for, if one can begin now.
pub(super) fn open_if_requested(state: &mut State, stamp: Stamp<'_>, id: MigrationId) {
    begin_mask_if_due(state, stamp, id);
    let is_due = state.migrations.get(&id).is_some_and(|migration| {
        let following = migration.following.as_ref();
        following
            .is_some_and(|following| following.task.is_some() || following.syncs_requested > following.syncs_answered)
            && migration.can_open_round()
            && state.cutover_of(migration).is_none_or(|cutover| cutover.step != CutoverStep::StopBack)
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
    let is_proposed = opens_proposed_round(state, id);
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

/// Gives the open round up, if there is one, and lets following go on. No commit of the round may be under way.
pub(super) fn discard(migration: &mut Migration) {
    if migration.round().is_some() {
        close_batches(migration);
        migration.end_checking();
        migration.uncollected |= std::mem::take(&mut migration.stages).iter().any(|stage| !stage.is_empty());
    }
    end(migration);
}

pub(super) fn end(migration: &mut Migration) {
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
        lapse_answer_if_caught_up(migration);
        None
    });
    Ok(Answer::Applied)
}

/// An answer is about the change that was shown. Once the table has caught up, the same change is a new one, and is asked about again.
pub(super) fn lapse_answer_if_caught_up(migration: &mut Migration) {
    let has_caught_up = |following: &Following| following.round.is_none() && following.lag.behind == 0;
    if migration.has_answer && migration.following.as_deref().is_some_and(has_caught_up) {
        migration.has_answer = false;
        migration.approved_rules = None;
        migration.approved_removal = None;
    }
}

/// Begins the task if it is due, and the table is free for it.
pub(in crate::apply) fn begin_mask_if_due(state: &mut State, stamp: Stamp<'_>, id: MigrationId) {
    let is_free = |table: &Migration| table.is_published() && table.task().is_none() && !state.is_frozen(table);
    if state.migration(id).is_some_and(|table| table.mask_status == Some(MaskStatus::Due) && is_free(table)) {
        state.change(id, stamp, |migration| {
            migration.mask_status = Some(MaskStatus::Begun);
            begin_task(migration, stamp, Task::Mask);
            None
        });
    }
}

pub(super) fn begin_task(migration: &mut Migration, stamp: Stamp<'_>, task: Task) {
    let following = migration.following.get_or_insert_default();
    (following.task, following.task_problem) = (Some(task), None);
    following.repairable = None;
    // A round that is already open was not opened for this task, so its end must not end the task.
    if stamp.format >= Format::KINDS
        && let Some(round) = &mut following.round
    {
        round.is_task = false;
    }
    stamp.actor.clone_into(&mut following.requested_by);
}

/// Whether a pending version changes the rules of a table, which is free to get a plan under that version.
pub(super) fn may_propose(state: &State, migration: &Migration) -> bool {
    let pending = state.policies.get(&migration.policy).and_then(PolicyRecord::planned_under);
    pending.is_some_and(|pending| pending.tables.contains(&migration.id))
        && migration.task().is_none()
        && !migration.is_handed_over()
        && state.cutover_of(migration).is_none_or(|cutover| cutover.step.is_end())
}

/// Whether the round that opens now is planned under the pending version.
pub(super) fn opens_proposed_round(state: &mut State, id: MigrationId) -> bool {
    let Some(migration) = state.migrations.get(&id).filter(|migration| may_propose(state, migration)) else {
        return false;
    };
    let name = migration.policy.clone();
    pending_mut(state, &name).is_some_and(|pending| pending.due.remove(&id))
}

pub(super) fn pending_mut<'a>(state: &'a mut State, name: &PolicyName) -> Option<&'a mut ProposedVersion> {
    state.policies.get_mut(name)?.proposed.as_deref_mut().filter(|version| version.rejection.is_none())
}
