//! Closes a round, and opens the next one if something waits for it.

use skein_model::defects::{self, Defect};
use skein_wire::Format;

use super::rounds::{discard, end, lapse_answer_if_caught_up, may_propose, open_if_requested};
use super::{Applied, Stamp, tasks, versions, wrong_phase};
use crate::entry::{Answer, Fence};
use crate::migration::Phase;
use crate::migration::following::{Lag, ROUNDS_KEPT, RecordedRound};
use crate::migration::history::{HistoryEvent, TaskName};
use crate::migration::tasks::{MaskStatus, Task};
use crate::state::State;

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
    let has_new_rules = migration.plans_new_rules();
    // A sync that has caught up goes on to plan the pending version.
    let proposes = is_update && round.settled.is_none() && behind.is_some() && may_propose(state, migration);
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
        if behind.is_some() {
            lapse_answer_if_caught_up(migration);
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
