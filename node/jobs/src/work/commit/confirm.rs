//! Gathers the facts by which [`arrival`] confirms a commit.

use skein_decisions::commit::arrival;

use skein_model::data_plane::{Failure, StagedRound};
use skein_model::problem::Problem;
use skein_model::round::{Output, TargetHead};

use crate::work::error::{Halt, WorkError};
use crate::work::{Worker, defect};

impl Worker {
    /// Confirms the commit whose marker `head` has, or pauses the migration.
    pub(super) async fn confirm(
        &self,
        output: Output,
        staged: Option<&StagedRound>,
        head: &TargetHead,
    ) -> Result<(), WorkError> {
        if staged.is_some_and(|staged| arrival::is_current(staged, head)) {
            return Ok(());
        }
        match Box::pin(self.missing_files(output, head)).await? {
            Some(problem) => Err(Halt::Paused(problem).into()),
            None => Ok(()),
        }
    }

    /// The problem of a table that has neither the intended files nor their rows.
    async fn missing_files(&self, output: Output, head: &TargetHead) -> Result<Option<Problem>, WorkError> {
        let plan = self.load_plan().await?;
        let table = plan.table(output).ok_or_else(|| defect("its plan has no table of rejects"))?;
        let outcome = self.outcome(&plan).await?;
        let is_target = output == Output::Target;
        let delta = if is_target { outcome.target } else { outcome.rejects };
        let request = arrival::survey(self.context.id, table, &delta, head);
        let survey = self.core.act(|plane| plane.survey(request)).await?;
        if arrival::lists_change(&delta, &survey) || is_target && self.has_intended_rows(head).await? {
            return Ok(None);
        }
        let guest = if is_target { self.context.guest } else { None };
        Ok(Some(arrival::unconfirmed(&table.name, guest)))
    }

    async fn has_intended_rows(&self, head: &TargetHead) -> Result<bool, WorkError> {
        let migration = self.migration()?;
        let mut published = Self::published(&migration)?;
        let index = published.index_with_open_round(&self.core, &migration, head).await?;
        let judged = published.judge_target(&self.core, &index, head, false).await?;
        Ok(arrival::has_intended_rows(migration.id, &judged.survey, &judged.accepted))
    }

    /// Whether a new table to which others have committed already still has exactly the intended rows.
    pub(super) async fn confirm_new_table(&self) -> Result<bool, WorkError> {
        match self.intended_table().await? {
            Some(head) => self.has_intended_rows(&head).await,
            None => Ok(false),
        }
    }

    /// The ledger records a table as published when its rollback is refused. So this fails with the `refusal` unless the first
    /// commit is confirmed.
    pub(super) async fn require_publication(&self, refusal: &Problem) -> Result<(), WorkError> {
        if self.context.committed_at.is_some() {
            return Ok(());
        }
        match self.intended_table().await? {
            Some(head) if self.missing_files(Output::Target, &head).await?.is_none() => Ok(()),
            _ => Err(Failure::permanent(refusal.clone()).into()),
        }
    }

    /// The target, unless another table has its name.
    async fn intended_table(&self) -> Result<Option<TargetHead>, WorkError> {
        let published = Self::published(&self.migration()?)?;
        Ok(published.head(&self.core).await?.filter(|head| head.uuid == published.uuid))
    }
}
