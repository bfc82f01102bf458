//! Tasks of published tables are requested and end. In between they are rounds (`rounds`).

pub(super) mod left_out;

use skein_model::ids::MigrationId;
use skein_model::problem::{Code, Problem};
use skein_model::shown;
use skein_wire::Format;

use super::allowed::handed_over;
use super::protection::masks;
use super::rounds::begin_task;
use super::{Applied, Stamp, each, pause, remember, rounds, wrong_phase};
use crate::cutover::CutoverStep;
use crate::entry::{Answer, Fence};
use crate::following::{Lag, LeftOut};
use crate::late_files::LateFiles;
use crate::migration::history::{HistoryEvent, TaskName};
use crate::migration::{Migration, Phase};
use crate::state::State;
use crate::tasks::{Comparison, Depth, Handover, MaskStatus, Task, TaskEnd};

impl State {
    /// Refuses a task that a table does not allow at `now`.
    ///
    /// # Errors
    /// `WRONG_PHASE`.
    pub fn allows_task(&self, migration: &Migration, task: &Task, now: u64) -> Result<(), Problem> {
        let step = self.cutover_of(migration).map(|cutover| cutover.step);
        // A revert needs the table's index. Without it, only unfollowing can take the table out of a hand-over that fails.
        let is_way_out = *task == Task::Revert || *task == Task::Unfollow && self.lacks_essential_documents(migration);
        let is_stuck =
            migration.phase != Phase::Committed && matches!(step, Some(CutoverStep::HandOver | CutoverStep::Revert));
        self.check_task(migration, task, now, is_way_out && is_stuck)
    }

    /// `interrupts` says whether the task may begin although the table's cut-over is under way.
    pub(super) fn check_task(
        &self,
        migration: &Migration,
        task: &Task,
        now: u64,
        interrupts: bool,
    ) -> Result<(), Problem> {
        let refuse = |why: String, next: &str| {
            Err(Problem::new(Code::WrongPhase, format!("the {}", task.name()), why, next).of(&migration.dataset))
        };
        let is_stopped = migration.phase != Phase::Committed;
        let code = migration.problem.as_ref().map(|problem| problem.code).filter(|_| is_stopped);
        let step = self.cutover_of(migration).map(|cutover| cutover.step);
        if !migration.is_published() {
            return Err(wrong_phase(migration, task.name()));
        }
        self.has_rounds(migration, &format!("the {}", task.name()))?;
        if step.is_some_and(|step| step != CutoverStep::Approval && !step.is_end()) && !interrupts {
            return refuse(
                "its cut-over is under way".to_owned(),
                "wait for it, or give it up with `skein cutover --abort`",
            );
        }
        let needs_round = !matches!(task, Task::Unfollow | Task::Follow);
        if needs_round {
            self.has_essential_documents(migration, &format!("the {}", task.name()))?;
        }
        if let Some(other) = migration.task().filter(|_| needs_round && !is_stopped) {
            return refuse(format!("its {} is under way", other.name()), "wait until that has ended");
        }
        if needs_round
            && is_stopped
            && (code == Some(Code::ByRequest) || migration.round().is_some() && migration.intent.is_some())
        {
            return refuse("the table is paused".to_owned(), "resume it first");
        }
        match (task, migration.handover()) {
            (
                Task::Verify { depth: Depth::Final, .. }
                | Task::Repair(_)
                | Task::Release
                | Task::HandOver
                | Task::DropEntry
                | Task::Mask,
                _,
            ) => refuse("only Skein begins it".to_owned(), "report this bug"),
            // Neither a retirement nor the end of a round may be possible without the documents.
            (Task::Unfollow, _) if self.documents_problem(migration).is_some() => Ok(()),
            (Task::Unfollow, _) => {
                left_out::obstacle(migration).map_or(Ok(()), |(why, next)| refuse(why.to_owned(), next))
            }
            (Task::Follow, _) => match migration.left_out() {
                Some(LeftOut::ByRequest) => Ok(()),
                Some(LeftOut::Excluded) => {
                    refuse("its policy does not select it".to_owned(), "include it, and apply the policy")
                }
                None => {
                    refuse("it is not left out".to_owned(), "its policy's spec.follow decides whether it is followed")
                }
            },
            (Task::Detach, _) if migration.is_handed_over() => refuse(
                "the table is handed over, so Skein no longer commits to it".to_owned(),
                "in Spark: CALL system.rewrite_data_files(table => '…', options => map('rewrite-all', 'true'))",
            ),
            (Task::Verify { .. } | Task::Restore(_), _) if migration.is_handed_over() => {
                Err(handed_over(migration, task.name()))
            }
            (Task::Verify { .. } | Task::Restore(_) | Task::Detach, _) => Ok(()),
            // A retirement keeps a source that has late files, so they can still be copied.
            (Task::CopyLate(_), Some(Handover { retired: Some(_), is_dropped: false, .. }))
                if migration.late_files().is_some() =>
            {
                Ok(())
            }
            (Task::CopyLate(_), Some(Handover { retired: Some((at, _)), .. })) => refuse(
                format!("it was retired at {}, and Skein no longer copies from the old table", shown::time(*at)),
                "if the old table has received rows since, write them to the new table yourself, for example with \
                 INSERT INTO in Spark. `skein retire TABLE` checks the old table for files that were not migrated",
            ),
            (_, Some(Handover { retired: Some((at, _)), .. })) => {
                refuse(format!("it was retired at {}", shown::time(*at)), "nothing: its migration is over")
            }
            (Task::Revert, _) if migration.is_handed_over() => Ok(()),
            (Task::CopyLate(_), Some(_)) if migration.task() == Some(&Task::Revert) => {
                refuse("its revert is not finished".to_owned(), "read its problem, then retry it")
            }
            (Task::CopyLate(_), Some(_)) => Ok(()),
            (Task::Retire, Some(_)) if is_stopped => {
                refuse(format!("it is {}", migration.phase), "read its problem, then resume it")
            }
            (Task::Retire, Some(handover)) if now < handover.probation_until => refuse(
                format!("its probation lasts until {}", shown::time(handover.probation_until)),
                "retire it after that",
            ),
            (Task::Retire, Some(_)) => Ok(()),
            _ => refuse("it is not handed over".to_owned(), "`skein cutover` hands it over"),
        }
    }

    /// Adds a line to a history, also while a round is open.
    pub(super) fn tell(&mut self, id: MigrationId, stamp: Stamp<'_>, event: HistoryEvent) {
        if let Some(migration) = self.migrations.get_mut(&id) {
            remember(migration, stamp, event);
        }
    }
}

pub(super) fn requested(
    state: &mut State,
    stamp: Stamp<'_>,
    migrations: &[MigrationId],
    task: &Task,
    reason: &str,
) -> Answer {
    each(state, migrations, |state, id| {
        state.allows_task(state.existing(*id)?, task, stamp.at_millis)?;
        match task {
            Task::Unfollow => left_out::leave(state, stamp, *id, reason),
            Task::Follow => {
                left_out::come_back(state, stamp, *id, HistoryEvent::FollowedAgain { reason: reason.to_owned() })
            }
            _ => request_round(state, stamp, *id, task, reason),
        }
        Ok(())
    })
}

pub(super) fn request_round(state: &mut State, stamp: Stamp<'_>, id: MigrationId, task: &Task, reason: &str) {
    state.change(id, stamp, |migration| {
        if migration.phase != Phase::Committed {
            rounds::discard(migration);
        }
        begin_task(migration, stamp, task.clone());
        // Late writes that it leaves behind are alerted again.
        let following = migration.following.get_or_insert_default();
        if let (Task::CopyLate(_), Some(handover)) = (task, &mut following.handover) {
            if handover.late != 0 && stamp.format >= Format::DEFERRED_VERSIONS {
                following.repeated_late = handover.late;
            }
            handover.late = 0;
        }
        None
    });
    let part = match task {
        Task::Restore(restore) => {
            let part = restore.round.map_or_else(|| restore.partitions.join(", "), |round| format!("round {round}"));
            Some(shown::shortened(&part, 200))
        }
        _ => None,
    };
    state.tell(id, stamp, HistoryEvent::TaskRequested { task: TaskName::from(task), part, reason: reason.to_owned() });
    rounds::open_if_requested(state, stamp, id);
}

/// Drops a table's task, if it has one, because of `why`.
pub(super) fn give_up(migration: &mut Migration, why: &str) {
    if let Some(following) = &mut migration.following
        && let Some(task) = following.task.take()
    {
        let problem = Problem::new(Code::ByRequest, format!("the {}", task.name()), why, "ask for it again");
        following.task_problem = Some(Box::new(problem.of(&migration.dataset)));
    }
}

pub(super) fn ended(state: &mut State, stamp: Stamp<'_>, fence: Fence, end: &TaskEnd) -> Applied {
    let migration = state.fenced(fence)?;
    if migration.phase.is_abandoned() && stamp.format >= Format::LATE_MASKS {
        match end {
            TaskEnd::Masked => return Ok(masks::purged(state, stamp, fence.migration, None)),
            TaskEnd::Refused(problem) if problem.code == Code::ClearValuesRemain => {
                return Ok(masks::purged(state, stamp, fence.migration, Some(problem)));
            }
            _ => {}
        }
    }
    let task = migration.open_task().filter(|_| matches!(migration.step(), Phase::Preparation | Phase::Validation));
    let Some(name) = task.map(TaskName::from) else { return Err(wrong_phase(migration, "end of a task")) };
    let repairable = migration.following.as_ref().and_then(|following| following.repairable);
    let next = match (task, end) {
        (Some(Task::Verify { depth, repair }), TaskEnd::Verified(verified, _)) => (*repair
            && repairable.is_none_or(|version| version == verified.version)
            && matches!(verified.result, Comparison::Behind | Comparison::Differs))
        .then_some(Task::Repair(*depth)),
        (Some(Task::Retire), TaskEnd::Retired { drops, .. }) => drops.then_some(Task::DropEntry),
        (Some(_), TaskEnd::Refused(_))
        | (Some(Task::HandOver), TaskEnd::HandedOver)
        | (Some(Task::Revert), TaskEnd::Reverted)
        | (Some(Task::Mask), TaskEnd::Masked)
        | (Some(Task::DropEntry), TaskEnd::Dropped) => None,
        _ => return Err(wrong_phase(migration, "end of a task")),
    };
    let mut event = None;
    let settings = state.cutover_of(migration).map(|cutover| cutover.settings).unwrap_or_default();
    state.change(fence.migration, stamp, |migration| {
        if stamp.format >= Format::READ_ONLY_VERIFICATIONS && matches!(end, TaskEnd::Verified(..)) {
            migration.end_checking();
            // Only a search for duplicates, which takes further stages, and Spark leave files to collect.
            if migration.stages.len() == 1 && migration.plan.as_ref().is_some_and(|plan| plan.spark.is_none()) {
                migration.stages.clear();
            }
        }
        rounds::discard(migration);
        let following = migration.following.get_or_insert_default();
        following.task = next;
        event = Some(match end {
            TaskEnd::Verified(verified, problem) => {
                following.verified = Some(verified.clone());
                match verified.result {
                    Comparison::Equal => following.lag = Lag { as_of: verified.at_millis, ..Lag::default() },
                    Comparison::Behind => following.lag.behind = verified.behind,
                    Comparison::Unknown | Comparison::Differs => {}
                }
                match problem.as_ref().filter(|_| following.task.is_none()) {
                    Some(problem) => {
                        pause(migration, problem.clone());
                        HistoryEvent::paused_by(problem)
                    }
                    None => HistoryEvent::Verified { summary: verified.summary.clone() },
                }
            }
            TaskEnd::Refused(problem) => {
                following.task_problem = Some(Box::new(problem.clone()));
                HistoryEvent::TaskRefused { task: name, why: problem.why.clone() }
            }
            TaskEnd::HandedOver => {
                following.handover = Some(Handover {
                    at_millis: stamp.at_millis,
                    snapshot: following.verified.as_ref().and_then(|verified| verified.version.snapshot),
                    is_renamed: settings.rename,
                    probation_until: stamp.at_millis.saturating_add(settings.probation_millis),
                    late: 0,
                    retired: None,
                    is_dropped: false,
                    late_files: (stamp.format >= Format::WHOLE_SOURCE).then(Box::default),
                });
                let name = if settings.rename { &migration.dataset } else { &migration.target };
                HistoryEvent::HandedOver { name: name.clone() }
            }
            TaskEnd::Reverted => {
                following.handover = None;
                // The proved snapshot lacks the late writes that Skein has copied since, so they are copied again.
                if following.revert.take().is_some_and(|order| order.given_up.is_some())
                    && let Some(proof) = following.verified.as_ref().filter(|proof| proof.rounds < following.rounds)
                {
                    following.repairable = Some(proof.version);
                    following.task = Some(Task::Verify { depth: Depth::Quick, repair: true });
                }
                migration.mask_status = migration.mask_status.and(Some(MaskStatus::Due));
                HistoryEvent::Reverted
            }
            TaskEnd::Retired { document, .. } => {
                following
                    .handover
                    .iter_mut()
                    .for_each(|handover| handover.retired = Some((stamp.at_millis, *document)));
                HistoryEvent::Retired
            }
            TaskEnd::Dropped => {
                following.handover.iter_mut().for_each(|handover| handover.is_dropped = true);
                HistoryEvent::EntryDropped
            }
            TaskEnd::Masked => {
                // A further version may have come while the task ran.
                migration.mask_status.take_if(|status| *status == MaskStatus::Begun);
                HistoryEvent::TaskDone { task: name }
            }
        });
        None
    });
    if let Some(event) = event {
        state.tell(fence.migration, stamp, event);
    }
    rounds::open_if_requested(state, stamp, fence.migration);
    Ok(Answer::Applied)
}

pub(super) fn written_late(
    state: &mut State,
    stamp: Stamp<'_>,
    fence: Fence,
    late: u64,
    problem: &Problem,
    files: Option<&LateFiles>,
) -> Applied {
    let migration = state.fenced(fence)?;
    let is_news = migration.handover().is_some_and(|handover| handover.retired.is_none() && handover.late != late);
    if !is_news || migration.phase != Phase::Committed || migration.task().is_some_and(|task| *task != Task::Retire) {
        return Err(wrong_phase(migration, "late write"));
    }
    let is_repeated = migration.following.as_ref().is_some_and(|following| following.repeated_late == late);
    state.change(fence.migration, stamp, |migration| {
        rounds::discard(migration);
        let following = migration.following.get_or_insert_default();
        // The operator who asked for a copy of late writes may not have read its refusal yet.
        let earlier = following.task_problem.take().filter(|_| stamp.format >= Format::PROGRAMME);
        following.task_problem = following.task.take().map(|_| Box::new(problem.clone())).or(earlier);
        if let Some(handover) = &mut following.handover {
            handover.late = late;
            if let Some(files) = files {
                handover.late_files = Some(Box::new(files.clone()));
            }
        }
        pause(migration, problem.clone());
        Some(HistoryEvent::paused_by(problem))
    });
    // The expiry of old partitions is alerted too, but it is no forgotten writer, and would keep the probation from ending.
    if problem.code == Code::LateWrite && !is_repeated && files.is_none_or(|files| !files.is_empty()) {
        restart_probation(state, stamp, fence.migration);
    }
    Ok(Answer::Applied)
}

/// Only a whole probation without a late write shows that the forgotten job has been moved.
pub(super) fn restart_probation(state: &mut State, stamp: Stamp<'_>, id: MigrationId) {
    let cutover = state.migration(id).and_then(|migration| state.cutover_of(migration));
    let Some(length) = cutover.map(|cutover| cutover.settings.probation_millis) else { return };
    if stamp.format < Format::NEW_PROBATIONS {
        return;
    }
    state.change(id, stamp, |migration| {
        let handover = migration.following.as_mut().and_then(|following| following.handover.as_mut());
        if let Some(handover) = handover.filter(|handover| handover.retired.is_none()) {
            handover.probation_until = stamp.at_millis.saturating_add(length);
        }
        None
    });
}

pub(super) fn late_files_listed(state: &mut State, stamp: Stamp<'_>, fence: Fence, files: &LateFiles) -> Applied {
    let migration = state.fenced(fence)?;
    if migration.handover().is_none() {
        return Err(wrong_phase(migration, "listing of late files"));
    }
    let event = match (migration.late_files().is_some(), files.is_empty()) {
        (false, false) => Some(HistoryEvent::RowsMissing),
        (true, true) => Some(HistoryEvent::NoRowsMissing),
        _ => None,
    };
    state.change(fence.migration, stamp, |migration| {
        if let Some(handover) = &mut migration.following.get_or_insert_default().handover {
            handover.late_files = Some(Box::new(files.clone()));
        }
        event
    });
    Ok(Answer::Applied)
}
