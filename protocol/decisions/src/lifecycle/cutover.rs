//! Decides the next step of a cut-over from the ledger's state and the time.

use skein_ledger::cutover::{Cutover, CutoverStep};
use skein_ledger::outage::Outage;
use skein_ledger::tasks::Comparison;
use skein_ledger::{Migration, Phase, State};
use skein_model::problem::{Code, Problem};
use skein_model::shown::{self, partitions};

/// What the leader does about a cut-over.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Next {
    /// Nothing now.
    Wait,
    /// Records the next step.
    Go(CutoverStep, Option<Problem>),
    /// Runs the command with this action, then records the step.
    Run(&'static str, CutoverStep),
    /// Syncs the tables, unless it has done so within [`sync_millis`].
    Sync,
}

/// The time between two listings of a source that should be quiet.
#[must_use]
pub fn sync_millis(cutover: &Cutover) -> u64 {
    (cutover.settings.quiet_millis / 10).max(1_000)
}

/// Decides what follows at `now`.
#[must_use]
pub fn next(state: &State, cutover: &Cutover, now: u64) -> Next {
    use CutoverStep as S;
    let (tables, settings) = (cutover.migrations(state), cutover.settings);
    if cutover.step < S::HandOver
        && let Some(why) = obstacle(state, cutover, now)
    {
        let next = "let the writers go on with the old tables, and request another cut-over: after removing the cause, or with --skip-blocked";
        return Next::Go(
            cutover.way_out(),
            Some(Problem::new(Code::CutoverFailed, format!("cut-over {}", cutover.number), why, next)),
        );
    }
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
        S::Verify => go(are_done, S::Stop),
        S::Stop if settings.has_command => Next::Run("stop", S::LastRound),
        S::LastRound | S::Proof if !cutover.is_idle(state) => Next::Wait,
        S::LastRound if tables.clone().any(|table| behind(table) > 0) => Next::Sync,
        S::LastRound => Next::Go(S::Quiet, None),
        S::Quiet if cutover.rounds_now(state) != cutover.rounds || tables.clone().any(|table| behind(table) > 0) => {
            let changed_at = |table: &&Migration| {
                (behind(table), table.following.as_ref().and_then(|one| one.table).map(|one| one.at_millis))
            };
            again(
                tables.max_by_key(changed_at).map(|table| format!("{} was written", table.dataset)).unwrap_or_default(),
            )
        }
        S::Quiet if !cutover.is_idle(state) => Next::Wait,
        // The final proof lists the sources itself.
        S::Quiet if now + sync_millis(cutover) < cutover.since() + settings.quiet_millis => Next::Sync,
        S::Quiet => go(now >= cutover.since() + settings.quiet_millis, S::Proof),
        S::Proof if cutover.is_proved(state) => Next::Go(S::HandOver, None),
        S::Proof => {
            let mut results = tables.filter_map(|table| Some((&table.dataset, table.verified()?)));
            let found = results.find(|(_, verified)| verified.result != Comparison::Equal);
            again(found.map(|(dataset, verified)| format!("{dataset}: {}", verified.summary)).unwrap_or_default())
        }
        S::HandOver => go(are_done, if settings.has_command { S::Switch } else { S::Done }),
        S::Switch => Next::Run("switch", S::Done),
        S::Resume => Next::Run("resume", S::Aborted),
        S::Stop | S::Done | S::Aborted | S::Reverted | S::PartlyReverted => Next::Wait,
    }
}

/// Why a table would probably make its cut-over fail, or keep its writers waiting.
#[must_use]
pub fn doubt(table: &Migration) -> Option<Problem> {
    let following = table.following.as_deref()?;
    let unproved =
        table.verified().filter(|last| last.result > Comparison::Behind && last.at_millis >= following.lag.as_of);
    let unproved = unproved.map(|last| {
        Problem::new(
            Code::CutoverFailed,
            "its last verification",
            &last.summary,
            "remove the cause, then run `skein verify`",
        )
    });
    following.lag.problem.as_deref().cloned().or(unproved)
}

fn behind(table: &Migration) -> u32 {
    table.following.as_ref().map_or(0, |following| following.lag.behind)
}

/// Why a cut-over that has handed nothing over must be given up. Writers never wait for a table that needs a person.
fn obstacle(state: &State, cutover: &Cutover, now: u64) -> Option<String> {
    let of_table = |table: &Migration| {
        let (name, following) =
            (&table.dataset, table.following.as_deref().filter(|one| one.cutover == Some(cutover.number)));
        let Some(following) = following.filter(|_| table.is_published()) else {
            return Some(format!("{name} was rolled back"));
        };
        let is_verified = matches!(cutover.step, CutoverStep::Verify | CutoverStep::Proof) && table.task().is_none();
        let unproved =
            table.verified().filter(|verified| verified.result > Comparison::Behind).map(|verified| &verified.summary);
        let refused = following.task_problem.as_ref().map(|problem| &problem.why).or(unproved).filter(|_| is_verified);
        match (table.phase, refused) {
            _ if cutover.step == CutoverStep::Approval => None,
            (Phase::Approval, _) => Some(format!("a round of {name} needs an approval")),
            (Phase::Committed, _) if table.held() > 0 => Some(format!("{name} has partitions that are rolled back")),
            (Phase::Committed, why) => why.map(|why| format!("{name} is not proved: {why}")),
            (phase, _) => {
                Some(format!("{name} is {phase}: {}", table.problem.as_ref().map_or("", |problem| &problem.why)))
            }
        }
    };
    let timeout = cutover.settings.timeout_millis;
    cutover.migrations(state).find_map(of_table).or_else(|| {
        cutover.waited_millis(now).filter(|waited| *waited > timeout)?;
        let lagging = cutover.migrations(state).find(|table| behind(table) > 0);
        let outage = cutover.migrations(state).find_map(|table| state.outage_of(table)).map(Outage::problem);
        let cause = outage.map(|problem| problem.brief());
        let cause = cause.or_else(|| {
            lagging.map(|table| format!("{} is {} behind", table.dataset, partitions(behind(table).into())))
        });
        let cause = cause.or_else(|| cutover.problem.as_ref().map(|problem| problem.why.clone()));
        let cause = cause.unwrap_or_else(|| format!("it was at the step `{}`", cutover.step.name()));
        Some(format!("the writers have waited for longer than {}: {cause}", shown::seconds(timeout / 1_000)))
    })
}
