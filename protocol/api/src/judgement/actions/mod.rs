//! The actions that a table allows now. The ledger's own checks decide, so an action that is offered is also accepted.

mod effects;
mod standing;
#[cfg(test)]
mod tests;

use skein_ledger::entry::Request;
use skein_ledger::tasks::Comparison;
use skein_ledger::{Migration, Phase, State};
use skein_model::plan::StrategyKind;
use skein_model::problem::{Code, Problem};

use super::Judgement;
use crate::api::{OfferedAction, Verb};
pub use effects::{confirmation, effect};
pub(crate) use effects::{recent_readers, subject};
pub use standing::standing;

impl Judgement<'_> {
    /// The actions that the table allows now, whatever the caller's rights.
    #[must_use]
    pub fn actions(&self) -> Vec<OfferedAction> {
        let is_offered = |verb: &Verb| *verb != Verb::Replay && allows(self.state, self.table, *verb, self.now).is_ok();
        let offer = |verb: Verb| OfferedAction {
            verb,
            label: label(self.table, verb).to_owned(),
            effect: effect(self.state, verb, &[self.table]),
            is_destructive: verb.is_destructive(),
            permission: verb.permission(),
        };
        Verb::ALL.into_iter().filter(is_offered).map(offer).collect()
    }
}

/// Refuses an action that the ledger would refuse, or that has no purpose for this table.
///
/// # Errors
/// The cause, and its cure.
pub fn allows(state: &State, table: &Migration, verb: Verb, now: u64) -> Result<(), Problem> {
    let allowed = match (verb, verb.action(), verb.task()) {
        (_, Some(action), _) => state.allows(table, action.into()),
        (_, _, Some(task)) => state.allows_task(table, &task, now),
        (Verb::Sync, ..) => state.allows_sync(table),
        (Verb::CutOver, ..) => state.allows_cutover(table),
        (Verb::Revert, ..) => state.needs_revert(table, now).map(drop),
        // Both decisions need a waiting plan. Whose approval counts depends on the caller.
        _ => state.allows_rejection(table, &table.plan_hash().unwrap_or_default()),
    };
    if let Err(refusal) = allowed {
        let mut refusal = table.explain(refusal);
        // A person who rolls back a whole policy must hear that this table can still be published.
        if verb == Verb::Rollback && !table.is_published() && state.allows(table, Request::Cancel).is_ok() {
            refusal.why += ", and not published yet; `skein cancel` keeps it from being published";
        }
        return Err(refusal);
    }
    let why = match verb {
        Verb::Replay if table.phase != Phase::Quarantined => "it is not in quarantine",
        Verb::CopyLate if !table.lacks_rows() && table.problem_code() != Some(Code::LateWrite) => {
            "it is not known to have late writes"
        }
        Verb::Repair if table.verified().is_none_or(|last| last.result != Comparison::Differs) => {
            "no verification has found a difference"
        }
        Verb::Retire if table.lacks_rows() => "it lacks rows that were written after the cut-over",
        Verb::Revert if state.needs_revert(table, now) == Ok(false) => "its revert has begun",
        Verb::Detach if !is_adopted(table) => "it is not adopted",
        Verb::Unfollow if table.left_out().is_some() => "it is left out already",
        _ => return Ok(()),
    };
    Err(refusal(table, verb, why, "`skein show TABLE` has its next step"))
}

/// The same for a table that a filter has chosen. Some actions are too surprising for a table that nobody has named.
///
/// # Errors
/// The cause, and its cure.
pub fn allows_unnamed(state: &State, table: &Migration, verb: Verb, now: u64) -> Result<(), Problem> {
    allows(state, table, verb, now)?;
    let why = match verb {
        _ if table.phase != Phase::Committed => return Ok(()),
        Verb::Pause if !state.follows(table) => "it is published, and a round is open",
        Verb::Resume => "a resume would copy the partitions again that were rolled back",
        Verb::Cancel => "it is published, and only its task could be cancelled",
        _ => return Ok(()),
    };
    Err(refusal(table, verb, &format!("{why}; choose it by its name if you mean it"), "name the table"))
}

/// Whether a person who gives an action a filter expects it to reach this table. Its refusal is then a failure, and the table is
/// not merely skipped: a script must not take a policy for rolled back while one of its tables stays published.
#[must_use]
pub fn is_meant_for(table: &Migration, verb: Verb) -> bool {
    let is_ours = table.is_published() && !table.is_handed_over();
    match (verb, verb.action()) {
        (Verb::Rollback, _) => table.is_published() && table.phase != Phase::RollingBack,
        (_, Some(action)) => Request::from(action).fits(table.phase),
        (Verb::Detach, _) => is_adopted(table),
        (Verb::Follow, _) => is_ours && table.left_out().is_some(),
        (Verb::Unfollow, _) => is_ours && table.left_out().is_none(),
        _ => true,
    }
}

fn is_adopted(table: &Migration) -> bool {
    table.first_plan().is_some_and(|plan| plan.strategy == StrategyKind::Adopt.as_str())
}

fn refusal(table: &Migration, verb: Verb, why: &str, next: &str) -> Problem {
    Problem::new(Code::WrongPhase, verb.as_str(), why, next).of(&table.dataset)
}

fn label(table: &Migration, verb: Verb) -> &'static str {
    match verb {
        Verb::Resume if table.lacks_rows() => "Resume without the missing rows",
        Verb::Retry if table.compares => "Compare again",
        Verb::Retry if table.phase.is_abandoned() => "Migrate again",
        _ => verb.label(),
    }
}
