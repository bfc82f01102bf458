//! Stores the record of a run that has passed its validation, and makes the entry that announces its commit.

use std::sync::Arc;

use skein_decisions::index::{RoundRecord, SourceTables};
use skein_decisions::machine::outcome;
use skein_decisions::round::RoundOutcome;
use skein_ledger::Entry;
use skein_ledger::migration::RoundTrigger;
use skein_model::data_plane::{Failure, StagedRound};
use skein_model::evidence::TableEvidence;
use skein_model::plan::Plan;
use skein_model::source::SourceFiles;
use skein_node_runtime::core::Workload;

use super::stage::Staged;
use super::{Halt, WorkError, Worker, defect};

impl Worker {
    /// The intent to commit `target`. A round that has staged no snapshot needs no commit, so its entry closes it at once.
    pub(super) async fn intend(
        &self,
        plan: &Arc<Plan>,
        outcome: RoundOutcome,
        target: Staged,
        staged_rejects: Option<StagedRound>,
        evidence: TableEvidence,
    ) -> Result<Entry, WorkError> {
        let mut record = outcome.record(plan, evidence, target.snapshot, self.core.now());
        record.staged_rejects = staged_rejects;
        if plan.kind().is_round() {
            self.add_opening(&mut record)?;
        } else {
            self.require_planned_source(plan, &record.evidence).await?;
        }
        if self.context.kind.copies_late() {
            // The index does not know the commits of the table's writers, which a revert must find.
            record.table.version = record.table.version.unsurveyed();
        }
        let (blob, record) = self.core.store_as(Workload::of(plan), record).await?;
        let Some(table) = target.table else { return self.recorded(blob, &record).await };
        let removed_rows = record.removal.map_or(0, |removal| removal.rows);
        let plan = self.plan_hash()?;
        Ok(Entry::PublishIntent { fence: self.context.fence, plan, table, evidence: blob, removed_rows })
    }

    /// Notes when the open round began, and who asked for it.
    fn add_opening(&self, record: &mut RoundRecord) -> Result<(), WorkError> {
        let migration = self.migration()?;
        let following = migration.following.as_deref().zip(migration.round());
        let (following, open) = following.ok_or_else(|| defect("it has no round"))?;
        record.opened_at = open.opened_at;
        record.requested_by = (open.trigger() == RoundTrigger::Request).then(|| following.requested_by.clone());
        Ok(())
    }

    /// Halts a first copy if another node sees a different source, or if a source that must stand still has changed.
    async fn require_planned_source(&self, plan: &Arc<Plan>, evidence: &TableEvidence) -> Result<(), WorkError> {
        if let Some(problem) = self.unshared_source(SourceTables::of_plan(plan)).await? {
            return Err(Halt::Paused(problem).into());
        }
        // Later changes of a followed source belong to the first round.
        if plan.follow.is_none()
            && let Some(problem) = outcome::source_changed(plan, &self.list_again(plan).await?)
        {
            let (evidence, _) = self.core.store(evidence.clone()).await?;
            return Err(Halt::Differs { problem, evidence }.into());
        }
        Ok(())
    }

    async fn list_again(&self, plan: &Arc<Plan>) -> Result<SourceFiles, Failure> {
        let mut listed = SourceFiles::new();
        for table in plan.sources() {
            let files = self.core.act(|plane| plane.list_source(Arc::new(plan.with_source(table.clone())))).await?;
            let mapping = plan.mapping_of(table);
            listed.extend(files.iter().map(|file| mapping.file(file)));
        }
        Ok(listed)
    }
}
