//! Plans the round that rolls some partitions back.

use skein_ledger::tasks::Restore;
use skein_ledger::{Entry, Migration};
use skein_model::data_plane::FileReadings;
use skein_model::plan::Planned;
use skein_model::problem::{Code, Problem};
use skein_model::round::{Output, PlannedRound};
use skein_node_runtime::published::{Published, RollbackPlanning, read_files};

use super::Worker;
use super::error::{Halt, WorkError};
use super::round::others::RoundStart;

impl Worker {
    pub(in crate::work) async fn plan_rollback(
        &self,
        migration: &Migration,
        published: &Published,
        wanted: &Restore,
    ) -> Result<Entry, WorkError> {
        let core = &self.core;
        let mut planner = match self.planner(migration, published).await? {
            RoundStart::Ready(planner) => *planner,
            RoundStart::TableGone(problem) => return Ok(self.task_refused(problem)),
        };
        if let Some(problem) = published.forgotten_handover(core, &planner.base) {
            return Ok(self.task_refused(problem));
        }
        let recorded = planner.index.clone();
        let others = self.accept_others(published, &mut planner, None).await?;
        if let Some(problem) = others.problem(&planner) {
            return Ok(self.task_refused(problem));
        }
        let rollback = match published.rollback(core, recorded, planner.regrouped.clone(), wanted).await? {
            RollbackPlanning::Ready(rollback) => *rollback,
            RollbackPlanning::Impossible(why) => {
                return Ok(self.task_refused(Problem::new(
                    Code::WrongPhase,
                    "the rollback",
                    why,
                    "preview it again with --dry-run",
                )));
            }
        };
        let rules = &planner.index.rules;
        let heads = [(Output::Target, Some(&planner.base)), (Output::Rejects, others.rejects.head())];
        for (output, head) in heads {
            let Some((table, head)) = rules.table(output).zip(head) else { continue };
            let readings = read_files(core, table, head, rollback.returning_files(output), FileReadings::new()).await?;
            if let Some(why) = rollback.obstacle(output, &readings) {
                return Err(files_are_gone(&why).into());
            }
        }
        if let Some(why) = Box::pin(self.doubled_key(rules, rollback.files_afterwards())).await? {
            let next = "the table stays as it is; correct the source and sync, or correct the table's rows with SQL";
            return Ok(self.task_refused(Problem::new(Code::TargetModified, "the rollback", why, next)));
        }
        let sums = read_files(core, &rules.target, &planner.base, rollback.parted_files(), FileReadings::new()).await?;
        let round = PlannedRound { regrouped: planner.regrouped, ..PlannedRound::empty(planner.number, planner.base) };
        let (plan, approval) = rollback.plan(round, self.context.fence.run, &sums);
        self.planned(migration, Planned::Ready(plan), Some(approval)).await
    }
}

/// Stops a rollback whose earlier files are not as they were.
pub(crate) fn files_are_gone(why: &str) -> Halt {
    let next = "the table stays as it is. Owners who remove orphan files take the earlier ones; --remove needs them only where a compaction has mixed partitions";
    Halt::TaskRefused(Problem::new(Code::StagedFileChanged, "the rollback", why, next))
}
