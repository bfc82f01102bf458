//! Decides the next step of a cut-over from the ledger's state and the time.

pub mod blocker;
pub mod deployed;
pub mod groups;
pub mod late;
pub mod pulls;
pub mod revert;
pub mod slot;
pub mod staging;
#[cfg(test)]
mod tests;

use skein_ledger::cutover::{Cutover, CutoverStep};
use skein_ledger::tasks::Comparison;
use skein_ledger::{Migration, Phase, State};
use skein_model::ids::MigrationId;
use skein_model::problem::{Code, Problem};
use skein_model::shown::{self, partitions};

use crate::round::next_slot;
use blocker::{Blocker, BlockerKind};

/// The shortest time between two polls of a quiet time, and before its first one.
const QUIET_POLL_MILLIS: u64 = 30_000;

/// What the leader does about a cut-over.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Next {
    /// Nothing now.
    Wait,
    /// Records the next step.
    Go(CutoverStep, Option<Problem>),
    /// Runs the command with this action, then records the step.
    Run(&'static str, CutoverStep),
    /// Syncs these tables, unless it has done so within [`sync_millis`].
    Sync(Vec<MigrationId>),
    /// Records the step once the forges have been asked, and no repository is in its way.
    AskForges(CutoverStep),
}

/// The time between two syncs of a table that the last round leaves behind.
#[must_use]
pub fn sync_millis(cutover: &Cutover) -> u64 {
    (cutover.settings.quiet_millis / 10).max(1_000)
}

/// When a table's owner polls it next, if the table is in a quiet time. A quiet time has at most ten polls, and a short one has none.
///
/// These polls only begin the quiet time again early. The final proof lists every source itself, and finds what they have missed.
#[must_use]
pub fn quiet_poll_at(state: &State, table: &Migration, now: u64) -> Option<u64> {
    let cutover = state.cutover_of(table).filter(|cutover| cutover.step == CutoverStep::Quiet)?;
    let every = sync_millis(cutover).max(QUIET_POLL_MILLIS);
    Some(next_slot(table.id, every, now.max(cutover.since() + QUIET_POLL_MILLIS)))
}

/// Decides what follows at `now`.
#[must_use]
pub fn next(state: &State, cutover: &Cutover, now: u64) -> Next {
    use CutoverStep as S;
    let (tables, settings) = (cutover.migrations(state), cutover.settings);
    let blocker = Blocker::of_cutover(state, cutover, now);
    if cutover.step < S::HandOver
        && let Some(why) = reason_to_abort(state, cutover, blocker.as_ref(), now)
    {
        let next = "let the writers go on with the old tables, and request another cut-over: after removing the cause, or with --skip-blocked";
        return Next::Go(
            cutover.way_out(state),
            Some(Problem::new(Code::CutoverFailed, format!("cut-over {}", cutover.number), why, next)),
        );
    }
    let changed = cutover.changed_repositories(state);
    if !changed.is_empty() {
        let why =
            format!("the pull request of {} was opened, changed or closed after the approval", changed.join(", "));
        let (step, mut problem) = pulls::after_unapproved_change(state, cutover, why);
        problem.shorten();
        // The next approval also covers the changes that follow the first, so the reason must name them too.
        if !cutover.lacks_any_approval() || cutover.problem.as_ref() != Some(&problem) {
            return Next::Go(step, Some(problem));
        }
    }
    let has_repositories = state.follows_repositories(&cutover.policy);
    let are_done = tables.clone().all(|table| table.task().is_none());
    let go = |is_due: bool, step| if is_due { Next::Go(step, None) } else { Next::Wait };
    let again = |why: String| {
        let next = "stop the job that still writes it; the quiet time begins again";
        Next::Go(
            S::LastRound,
            Some(Problem::new(Code::SourceChanged, "a source changed after its writers were stopped", why, next)),
        )
    };
    match cutover.step {
        S::Approval => {
            let is_approved = cutover.approved_by.len() >= settings.approvals.into();
            go(is_approved && are_done && tables.clone().all(|table| table.phase == Phase::Committed), S::Verify)
        }
        S::Verify if are_done && (has_repositories || settings.has_slot) => match blocker {
            None if has_repositories => Next::AskForges(S::Stop),
            None => Next::Go(S::Stop, None),
            // The blocker may end after the slot has, and people must still see why that was missed.
            Some(blocker) if settings.has_slot && slot::is_open(state, cutover, now) => {
                let problem = Problem { why: blocker.cause(), dataset: None, ..blocker.problem };
                go_with_new(cutover, problem)
            }
            Some(_) => Next::Wait,
        },
        S::Verify => go(are_done && (blocker.is_none() || !settings.has_command), S::Stop),
        S::Stop if settings.has_command => Next::Run("stop", S::LastRound),
        S::Stop if !slot::is_open(state, cutover, now) && are_done => {
            let why = "its slot ended before anybody confirmed that the writers are stopped";
            let next = "let the writers go on with the old tables until the next slot";
            Next::Go(
                S::Verify,
                Some(Problem::new(Code::CutoverFailed, format!("cut-over {}", cutover.number), why, next)),
            )
        }
        S::LastRound | S::Proof if !cutover.is_idle(state) => Next::Wait,
        S::LastRound => {
            let lagging = Vec::from_iter(tables.filter(|table| behind(table) > 0).map(|table| table.id));
            if lagging.is_empty() { Next::Go(S::Quiet, None) } else { Next::Sync(lagging) }
        }
        S::Quiet if cutover.rounds_now(state) != cutover.rounds || tables.clone().any(|table| behind(table) > 0) => {
            let changed_at = |table: &&Migration| {
                (behind(table), table.following.as_ref().and_then(|one| one.table).map(|one| one.at_millis))
            };
            again(
                tables.max_by_key(changed_at).map(|table| format!("{} was written", table.dataset)).unwrap_or_default(),
            )
        }
        S::Quiet => go(now >= cutover.since() + settings.quiet_millis && cutover.is_idle(state), S::Proof),
        S::Proof if cutover.is_proved(state) => match blocker {
            _ if !has_repositories => Next::Go(S::HandOver, None),
            None => Next::AskForges(S::HandOver),
            Some(blocker) if pulls::has_old_proof(cutover, now) => Next::Go(S::LastRound, Some(blocker.problem)),
            Some(_) => Next::Wait,
        },
        S::Proof => {
            let mut results = tables.filter_map(|table| Some((&table.dataset, table.verified()?)));
            let found = results.find(|(_, verified)| verified.result != Comparison::Equal);
            again(found.map(|(dataset, verified)| format!("{dataset}: {}", verified.summary)).unwrap_or_default())
        }
        S::HandOver => go(are_done, if cutover.commits.is_empty() { cutover.after_merges() } else { S::Merge }),
        S::Merge | S::MergeBack => Next::AskForges(cutover.after_merges()),
        S::Switch => Next::Run("switch", S::Done),
        S::Resume => Next::Run("resume", S::Aborted),
        S::Revert => cutover.after_revert(state).map_or(Next::Wait, |step| Next::Go(step, None)),
        S::StopBack => Next::Run("stop", S::Revert),
        // The writers were also stopped for a revert that every table has refused.
        S::SwitchBack => Next::Run(if cutover.has_tables_back(state) { "revert" } else { "switch" }, S::Done),
        S::Stop | S::Done | S::Aborted | S::Reverted | S::PartlyReverted => Next::Wait,
    }
}

/// Records a problem of the present step, unless the cut-over has it already.
fn go_with_new(cutover: &Cutover, mut problem: Problem) -> Next {
    problem.shorten();
    if cutover.problem.as_ref() == Some(&problem) { Next::Wait } else { Next::Go(cutover.step, Some(problem)) }
}

fn behind(table: &Migration) -> u32 {
    table.following.as_ref().map_or(0, |following| following.lag.behind)
}

/// A cut-over with repositories or a slot can wait for days, and its approvals hold only for the terms of its request.
fn has_outdated_terms(state: &State, cutover: &Cutover) -> bool {
    let Some(record) = state.policies().get(&cutover.policy) else { return false };
    let settings = &cutover.settings;
    let is_bound = settings.has_slot || settings.merges || record.slot().is_some() || record.repositories().is_some();
    is_bound && !record.cutover_terms().is_some_and(|terms| settings.has_terms_of(&terms))
}

/// Why a cut-over that has handed nothing over must be given up. One that has not begun waits, unless it has lost a table.
fn reason_to_abort(state: &State, cutover: &Cutover, blocker: Option<&Blocker>, now: u64) -> Option<String> {
    let mut tables = cutover.migrations(state);
    let is_fatal = |blocker: &&Blocker| match blocker.kind {
        _ if cutover.step == CutoverStep::Approval => {
            tables.clone().any(|table| !cutover.is_last_of(table) || !table.is_published())
        }
        BlockerKind::NeedsPerson => true,
        BlockerKind::MissingSource | BlockerKind::UnmovedCode => cutover.stopped_at.is_some(),
        BlockerKind::Wait | BlockerKind::Doubt => false,
    };
    if let Some(blocker) = blocker.filter(is_fatal) {
        return Some(blocker.cause());
    }
    if cutover.stopped_at.is_none() && has_outdated_terms(state, cutover) {
        return Some("the policy's approval, cutover.merge or cutover.slot has changed since its request".to_owned());
    }
    // The command may have stopped some writers, so they are started again.
    if cutover.step == CutoverStep::Stop && cutover.settings.has_command && !slot::is_open(state, cutover, now) {
        let cause = cutover.problem.as_ref().map(|problem| format!(": {}", problem.why)).unwrap_or_default();
        return Some(format!("its slot ended before the command had stopped the writers{cause}"));
    }
    let timeout = cutover.settings.timeout_millis;
    cutover.waited_millis(now).filter(|waited| *waited > timeout)?;
    let lagging = tables.find(|table| behind(table) > 0);
    let lag = lagging.map(|table| format!("{} is {} behind", table.dataset, partitions(behind(table).into())));
    let cause = blocker.map(Blocker::cause).or(lag);
    let cause = cause.or_else(|| cutover.problem.as_ref().map(|problem| problem.why.clone()));
    let cause = cause.unwrap_or_else(|| format!("it was at the step `{}`", cutover.step.name()));
    Some(format!("the writers have waited for longer than {}: {cause}", shown::seconds(timeout / 1_000)))
}
