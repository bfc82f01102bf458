//! The round that copies late writes into a table that is handed over. The decisions are in `skein_decisions::cutover::late`.

use skein_decisions::cutover::late;
use skein_decisions::round::RoundPlanning;
use skein_ledger::{Entry, Migration};
use skein_model::data_plane::FileDelta;
use skein_model::plan::Planned;
use skein_model::problem::Problem;
use skein_model::round::{PartitionScope, PlannedRound};
use skein_node_runtime::published::Published;

use super::others::RoundStart;
use crate::work::Worker;
use crate::work::error::WorkError;

impl Worker {
    pub(super) async fn plan_late(
        &self,
        migration: &Migration,
        published: &Published,
        names: &[String],
    ) -> Result<Entry, WorkError> {
        let mut planner = match self.planner(migration, published).await? {
            RoundStart::Ready(planner) => *planner,
            RoundStart::TableGone(problem) => return Ok(self.task_refused(problem)),
        };
        // The index may learn of compactions, but not of the writers' rows: they must stay recognisable as theirs.
        let mut compacted = planner.clone();
        let others = self.accept_others(published, &mut compacted, None).await?;
        if !others.target.accepted.is_open {
            planner = compacted;
        }
        if let Some(why) = others.rejects.refusal() {
            return Ok(self.task_refused(late::refusal(format!("the table of rejects: {why}"))));
        }
        if let Some(why) = others.target.survey.objection {
            return Ok(self.task_refused(late::refusal(why)));
        }
        let sources = published.sources(&planner.index).under(&planner.policy);
        let listing = self.list(&planner, &sources, PartitionScope::All).await?;
        match late::partitions(&planner.index, &listing, names) {
            Ok(partitions) => planner.settled = Some(partitions),
            Err(problem) => return Ok(self.task_refused(problem)),
        }
        let wanted = planner.settled.as_ref().map_or(0, |partitions| partitions.len());
        let is_whole = |round: &PlannedRound| round.partitions.count() == wanted;
        let policy = planner.policy.clone();
        let problem = match self.plan_from_source(migration, published, planner).await? {
            RoundPlanning::Ready(plan, approval) if plan.round().is_some_and(is_whole) => {
                match late::beyond_late_rows(&plan, &approval) {
                    Some(problem) => problem,
                    None => return self.planned_from_source(migration, &policy, Planned::Ready(plan), Some(approval)).await,
                }
            }
            RoundPlanning::Refused(mut refusal) => refusal.problems.swap_remove(0),
            RoundPlanning::Paused(problem) => problem,
            RoundPlanning::Ready(..) | RoundPlanning::Nothing(_) | RoundPlanning::NeedsAll => Problem {
                next: "ask again when its job has ended. If none runs, write the missing rows yourself, and resume the table if it is paused"
                    .to_owned(),
                ..late::refusal("a late partition is still being written, or is tied to a changed one that is left out")
            },
        };
        Ok(self.task_refused(problem))
    }

    /// Why a round of late writes must not be committed. Only its files tell which partitions of the target it changes.
    pub(in crate::work) async fn late_conflict(
        &self,
        round: &PlannedRound,
        delta: &FileDelta,
    ) -> Result<Option<Problem>, WorkError> {
        let published = Self::published(&self.migration()?)?;
        let mut index = published.index(&self.core).await?;
        index.change(&round.regrouped);
        let head = published.head(&self.core).await?.filter(|head| head.uuid == published.uuid);
        let Some(head) = head else { return Ok(Some(late::refusal("the new table was dropped or replaced"))) };
        Ok(late::conflict(&index, &published.survey(&self.core, &index, &head).await?, delta))
    }
}
