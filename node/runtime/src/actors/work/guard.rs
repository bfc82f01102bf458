//! Puts a finished change before the guard. The decisions are in `skein_decisions::guard`.

use std::sync::Arc;

use skein_decisions::guard::{self, CommitOrder, OrderScope};
use skein_decisions::lifecycle::RoundOutcome;
use skein_ledger::Entry;
use skein_ledger::migration::RunKind;
use skein_ledger::tasks::{Restore, Task};
use skein_model::plan::Plan;

use super::{WorkError, Worker};

impl Worker {
    /// Returns the outcome if it may be committed, and otherwise the entry that stops the run.
    pub(super) async fn guarded(
        &self,
        plan: &Arc<Plan>,
        outcome: RoundOutcome,
    ) -> Result<Result<RoundOutcome, Entry>, WorkError> {
        let migration = self.migration()?;
        let kind = &self.context.kind;
        let of_round = match kind {
            RunKind::Task(Task::Restore(Restore { round: Some(number), .. })) => {
                Self::published(&migration)?.partitions_of_round(&self.core, *number).await?
            }
            _ => Vec::new(),
        };
        let order = CommitOrder { scope: OrderScope::of(kind, of_round), is_cut_over: migration.handover().is_some() };
        let surroundings = self.core.surroundings(plan);
        let plan = plan.clone();
        let decide = move || {
            let verdict = guard::check(&order, outcome.finished(&plan), &surroundings);
            verdict.map(|()| outcome)
        };
        Ok(self.core.compute(decide).await?.map_err(|problem| match kind {
            RunKind::Task(Task::Restore(_) | Task::CopyLate(_)) => self.task_refused(problem),
            _ => self.paused(problem),
        }))
    }
}
