//! Orders judged tables by how soon their step is due. Tables of equal urgency share a step.

use skein_ledger::entry::Request;
use skein_ledger::tasks::Task;
use skein_ledger::{Migration, Phase, State};
use skein_model::problem::Code;

use super::chore::Chore;
use crate::api::Condition;
use crate::judgement::{Judge, Judgement};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Urgency {
    /// The condition that it is as urgent as.
    pub(super) rank: Condition,
    /// The condition whose step it has.
    pub(super) condition: Condition,
    /// The number of its cut-over, or of the proposal that fixes it.
    number: Option<u64>,
    pub(super) chore: Option<Chore>,
}

impl Urgency {
    pub(super) fn of<'a>(judge: &Judge<'a>, table: &'a Migration) -> Self {
        let judged = judge.table(table);
        let condition = condition_of_step(judge, &judged);
        let cutover = judge.state.cutover_of(table).filter(|cutover| !cutover.step.is_end());
        let plain = Self { rank: condition, condition, number: None, chore: None };
        match condition {
            _ if condition.is_cutover() => Self { number: cutover.map(|cutover| cutover.number), ..plain },
            Condition::Published => Self { chore: Some(Chore::of(&judged)), ..plain },
            Condition::Working | Condition::Ended => plain,
            // Missing rows or waiting writers make any other problem urgent.
            _ if cutover.is_some() || table.lacks_rows() => Self { rank: Condition::MissingRows, ..plain },
            _ => match judge.fixes.ready_for(table) {
                Some(proposal) => Self { rank: Condition::CutoverRuns, number: Some(proposal), ..plain },
                None => plain,
            },
        }
    }
}

/// Merges the conditions that have the same step.
fn condition_of_step<'a>(judge: &Judge<'a>, judged: &Judgement<'a>) -> Condition {
    let Judgement { state, table, now, mut condition, .. } = *judged;
    let is_stopped = table.is_stuck() || table.phase == Phase::Approval;
    let can_go_on = table.has_retired_source() || !is_stopped && !state.lacks_essential_documents(table);
    if condition == Condition::MissingDocuments && can_go_on {
        let is_in_cutover = state.cutover_of(table).is_some_and(|cutover| !cutover.step.is_end());
        condition = if is_in_cutover { Condition::CutoverRuns } else { judge.progress(table, &judged.policy).0 };
    }
    let is_published = table.phase == Phase::Committed;
    let is_syncing = is_published
        && !table.is_handed_over()
        && table.following.as_ref().is_some_and(|one| one.syncs_answered < one.syncs_requested);
    match condition {
        _ if condition.is_cutover() => condition,
        _ if is_published && table.task().is_some() => Condition::Working,
        Condition::Blocking | Condition::Retired | Condition::Compared | Condition::LeftOut => Condition::Ended,
        Condition::MissingRows if !can_copy_late(state, table, now) => Condition::Paused,
        Condition::PausedByRequest if state.allows(table, Request::Resume).is_err() => Condition::Paused,
        Condition::MissingRows | Condition::MissingDocuments => condition,
        Condition::NoQualifiedNode | Condition::Outage => Condition::Working,
        _ if is_syncing => Condition::Working,
        Condition::Overdue | Condition::UnmovedWriters | Condition::ProbationEnded | Condition::Probation => {
            Condition::Published
        }
        _ => condition,
    }
}

fn can_copy_late(state: &State, table: &Migration, now: u64) -> bool {
    table.problem_code() == Some(Code::LateWrite) && state.allows_task(table, &Task::CopyLate(Vec::new()), now).is_ok()
}
