//! Decides when an actor has died too often to be restarted quietly, and makes that visible.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use ractor::ActorProcessingErr;
use skein_decisions::machine::{self, outcome};
use skein_model::ids::MigrationId;
use skein_model::problem::{Code, Problem};
use skein_node_cluster::ledger::LedgerError;
use skein_node_runtime::core::{Core, Recorded};

use crate::job::JobError;

/// Deaths in a row after which a restart is not expected to help.
const MAX_DEATHS: u32 = 5;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ActorName {
    Dispatcher,
    Migration(MigrationId),
}

/// The deaths of each actor since it last got work done.
#[derive(Debug, Default)]
pub(super) struct DeathCounts(BTreeMap<ActorName, u32>);

impl DeathCounts {
    /// Counts a death, and returns a problem if restarting does not help. An outage of the ledger is waited out, and does not count.
    pub(super) fn count(&mut self, actor: ActorName, error: &ActorProcessingErr) -> Option<Problem> {
        let of_ledger = match error.downcast_ref::<JobError>() {
            Some(JobError::Ledger(error)) => Some(error),
            _ => error.downcast_ref::<LedgerError>(),
        };
        let why = match of_ledger {
            Some(LedgerError::NotStorable { .. }) => {
                format!("the ledger refuses its result: {error}")
            }
            Some(_) => return None,
            None => {
                let deaths = self.0.entry(actor).or_default();
                *deaths += 1;
                if *deaths < MAX_DEATHS {
                    return None;
                }
                format!("it crashed {deaths} times in a row, the last time with: {error}")
            }
        };
        let next = "report this bug with the node's log; retry or resume the migration once the cause is gone";
        Some(Problem::new(Code::Internal, "the work on this table", why, next))
    }

    pub(super) fn forget(&mut self, actor: ActorName) {
        self.0.remove(&actor);
    }
}

/// Records that a migration stops with `problem`, and returns whether it did.
pub(super) async fn stop_migration(core: &Core, id: MigrationId, problem: Problem) -> bool {
    let problem = core.secrets.hide_in(problem);
    let entries = core.ledger.read(|state| {
        let migration = core.owned(state, id)?;
        Some(machine::give_up(migration, problem, core.now()))
    });
    let Some(entries) = entries else { return false };
    if entries.is_empty() {
        show_in_status(core);
        return false;
    }
    for entry in entries {
        match core.record(entry).await {
            Ok(Recorded::Fact) => {}
            Ok(Recorded::Superseded) => return false,
            Err(error) => {
                tracing::warn!(migration = %id, %error, "the migration cannot be stopped yet");
                return false;
            }
        }
    }
    true
}

/// For work that has no migration to stop: the dispatcher's, and the clean-up after a run. Each further death renews the notice.
pub(super) fn show_in_status(core: &Core) {
    core.actor_dying_until.store(core.now() + 2 * outcome::MAX_BACKOFF_MILLIS, Ordering::Relaxed);
}

#[cfg(test)]
mod tests {
    use skein_wire::{Kind, WireError};

    use super::*;

    const ACTOR: ActorName = ActorName::Dispatcher;

    #[test]
    fn an_entry_that_is_too_large_is_a_problem_at_once() {
        let source = WireError::TooLarge { kind: Kind::Proposal, bytes: 5 << 20 };
        let error = LedgerError::NotStorable { source };
        let errors: [ActorProcessingErr; 2] = [error.clone().into(), JobError::Ledger(error).into()];
        for error in errors {
            let problem = DeathCounts::default().count(ACTOR, &error).unwrap();
            assert!(problem.why.contains("cannot be stored"), "{problem}");
        }
    }

    #[test]
    fn only_crashes_in_a_row_count_and_an_outage_of_the_ledger_does_not() {
        let outage: ActorProcessingErr = JobError::Ledger(LedgerError::storage("the disk is full")).into();
        let crash: ActorProcessingErr = "index out of bounds".into();
        let mut deaths = DeathCounts::default();
        assert!((0..100).all(|_| deaths.count(ACTOR, &outage).is_none()));
        assert!((1..MAX_DEATHS).all(|_| deaths.count(ACTOR, &crash).is_none()));
        deaths.forget(ACTOR);
        assert!((1..MAX_DEATHS).all(|_| deaths.count(ACTOR, &crash).is_none()));
        assert!(deaths.count(ACTOR, &crash).unwrap().why.ends_with("index out of bounds"));
    }
}
