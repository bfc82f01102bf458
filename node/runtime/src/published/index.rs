//! Builds a published table's index from blobs.
//!
//! A small index is one document, with the records of later rounds applied to it. A large one is a root that names pages, and each
//! round stores a new root.

use std::sync::Arc;

use skein_decisions::index::{RoundRecord, TableIndex};
use skein_ledger::following::Following;
use skein_ledger::migration::Intent;
use skein_ledger::{Batches, Migration};
use skein_model::hash::Hash256;
use skein_model::ids::Run;
use skein_model::round::TargetHead;

use super::pages::{INDEX, with_outlines, with_sections};
use super::reading::condensed_results;
use super::{Published, documents};
use crate::core::{Core, DocumentError, Workload};

/// The blobs that an index is built from.
#[derive(Debug, Clone)]
pub(super) struct IndexBlobs {
    base: IndexBase,
    /// The records that the base does not include, the oldest first.
    unfolded: Vec<Hash256>,
}

#[derive(Debug, Clone)]
enum IndexBase {
    /// A stored index, or its root.
    Stored(Hash256),
    /// Until then, the index follows from the first copy's plan and the results of its last stage. Its record has the aggregates.
    FirstCopy { plan: Hash256, run: Run, results: Vec<Hash256>, record: Hash256 },
}

impl IndexBlobs {
    /// `intent` and `stages` are those of the first copy.
    pub(super) fn of(intent: &Intent, stages: &[Batches], following: Option<&Following>) -> Self {
        let base = match following.and_then(|following| following.index) {
            Some(blob) => IndexBase::Stored(blob),
            None => {
                let done = stages.last().into_iter().flatten().filter_map(|batch| batch.done);
                let results = done.map(|(result, _)| result).collect();
                IndexBase::FirstCopy { plan: intent.plan, run: intent.run, results, record: intent.evidence }
            }
        };
        let unfolded = match following {
            Some(following) => {
                let folded = following.records.len().saturating_sub(following.unfolded as usize);
                following.records[folded..].to_vec()
            }
            None => Vec::new(),
        };
        Self { base, unfolded }
    }
}

impl Published {
    /// The table's whole index after the last recorded round.
    pub async fn index(&self, core: &Core) -> Result<TableIndex, DocumentError> {
        with_sections(core, self.outlined_index(core).await?, TableIndex::all_sections).await
    }

    /// The same, but of a paged index only the outlines are loaded. [`with_sections`] adds groups.
    pub async fn outlined_index(&self, core: &Core) -> Result<TableIndex, DocumentError> {
        with_outlines(core, self.index_root(core).await?).await
    }

    /// The same for a caller that needs nothing about the groups.
    pub async fn index_root(&self, core: &Core) -> Result<TableIndex, DocumentError> {
        let IndexBlobs { base, unfolded } = self.index_blobs.clone();
        let mut index = match base {
            IndexBase::Stored(blob) => core.document(INDEX, blob).await?,
            IndexBase::FirstCopy { plan, run, results, record } => {
                let plan = match self.first_plan.clone() {
                    Some(loaded) => loaded,
                    None => Arc::new(core.executable_plan(plan).await?),
                };
                let results = condensed_results(core, &plan, results).await?;
                let workload = Workload::of(&plan);
                let mut index = core.compute_as(workload, move || TableIndex::of_first(&plan, run, results)).await?;
                if !index.rules.checks.sql.is_empty() {
                    match core.commit_record(record).await {
                        // Without the aggregates, the next checks read the files.
                        Err(DocumentError::Bad(_)) => {}
                        record => index.aggregates = record?.aggregates,
                    }
                }
                index
            }
        };
        let records: Vec<RoundRecord> = documents(core, "a round's record", unfolded).await?;
        if !records.is_empty() {
            index = with_sections(core, with_outlines(core, index).await?, TableIndex::all_sections).await?;
        }
        for record in &records {
            record.apply(&mut index);
        }
        Ok(index)
    }

    /// The index after a round that is not recorded yet, with the sections that the round changes.
    pub async fn index_after(&self, core: &Core, record: &RoundRecord) -> Result<TableIndex, DocumentError> {
        let index = self.outlined_index(core).await?;
        let mut index = with_sections(core, index, |index| index.sections_to_record(record)).await?;
        record.apply(&mut index);
        Ok(index)
    }

    /// The index that describes `head`.
    ///
    /// The catalog may have applied the commit of an open round that the ledger has not closed yet. The index then includes that
    /// round, and so does [`Self::version`] afterwards.
    pub async fn index_with_open_round(
        &mut self,
        core: &Core,
        migration: &Migration,
        head: &TargetHead,
    ) -> Result<TableIndex, DocumentError> {
        let mut index = self.index(core).await?;
        // Without an open round, the intent is the first copy's.
        let (Some(_), Some(intent)) = (migration.round(), &migration.intent) else { return Ok(index) };
        let record = core.commit_record(intent.evidence).await?;
        if index.is_applied(intent, &record, head) {
            record.apply(&mut index);
            self.version = Some(record.table.version);
        }
        Ok(index)
    }
}
