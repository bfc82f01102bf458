//! Stores the record of a run that has passed its validation, and makes the entry that announces its commit.

use std::sync::Arc;

use skein_decisions::index::{FirstRecord, RoundRecord, SourceTables};
use skein_decisions::machine::outcome;
use skein_decisions::round::RoundOutcome;
use skein_ledger::Entry;
use skein_ledger::migration::RoundTrigger;
use skein_model::data_plane::{Failure, StagedRound};
use skein_model::evidence::TableEvidence;
use skein_model::plan::Plan;
use skein_model::source::SourceFiles;

use super::stage::Staged;
use super::{WorkError, Worker, defect};

impl Worker {
    /// The intent of a first copy, unless a source that must stand still has changed.
    pub(super) async fn intend_first(
        &self,
        plan: &Arc<Plan>,
        target: Staged,
        evidence: TableEvidence,
        removed_rows: u64,
    ) -> Result<Entry, WorkError> {
        let (fence, hash) = (self.context.fence, self.plan_hash()?);
        let table = target.table.ok_or_else(|| defect("its first copy has staged nothing"))?;
        if let Some(problem) = self.unshared_source(SourceTables::of_plan(plan)).await? {
            return Ok(self.paused(problem));
        }
        let (document, _) = self.core.store(FirstRecord { evidence, staged: target.snapshot }).await?;
        // Later changes of a followed source belong to the first round.
        if plan.follow.is_none()
            && let Some(entry) = outcome::source_changed(fence, plan, document, &self.list_again(plan).await?)
        {
            return Ok(entry);
        }
        Ok(Entry::PublishIntent { fence, plan: hash, table, evidence: document, removed_rows })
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

    /// The intent of a round. A round that has staged no snapshot needs no commit, so its entry closes it at once.
    pub(super) async fn intend_round(
        &self,
        plan: &Plan,
        outcome: RoundOutcome,
        target: Staged,
        staged_rejects: Option<StagedRound>,
        evidence: TableEvidence,
    ) -> Result<Entry, WorkError> {
        let migration = self.migration()?;
        let following = migration.following.as_deref().zip(migration.round());
        let (following, open) = following.ok_or_else(|| defect("it has no round"))?;
        let mut record = RoundRecord {
            requested_by: (open.trigger() == RoundTrigger::Request).then(|| following.requested_by.clone()),
            staged_rejects,
            ..outcome.record(plan, open, evidence, target.snapshot, self.core.now())
        };
        if self.context.kind.copies_late() {
            // The index does not know the commits of the table's writers, which a revert must find.
            record.table.version = record.table.version.unsurveyed();
        }
        let (blob, record) = self.core.store(record).await?;
        match target.table {
            Some(table) => {
                let removed_rows = record.removal.map_or(0, |removal| removal.rows);
                let plan = self.plan_hash()?;
                Ok(Entry::PublishIntent { fence: self.context.fence, plan, table, evidence: blob, removed_rows })
            }
            None => self.recorded(blob, &record).await,
        }
    }
}
