//! Finds the source tables that a published table is kept equal to, and how far it is behind them.

use std::sync::Arc;

use skein_decisions::index::{SourceTables, TableIndex};
use skein_ledger::Migration;
use skein_model::plan::Refusal;
use skein_model::round::PartitionScope;
use skein_model::source::InspectionPurpose;
use skein_policy::Policy;

use super::inputs::{Known, Reach, Subject};
use crate::core::Core;
use crate::published::listing::list_all;
use crate::published::{FollowError, Published};

/// The source tables of a round.
pub enum JoinedSources {
    /// Every table of the migration.
    All(Box<SourceTables>),
    /// A table that has just joined the merge does not fit it.
    Refused(Box<Refusal>),
}

impl Published {
    /// The source tables, as far as the index and the ledger describe them.
    pub fn sources(&self, index: &TableIndex) -> SourceTables {
        SourceTables::of_index(index, &self.further_sources)
    }

    /// The source tables, read as `policy` says.
    ///
    /// The index does not describe a table that has just joined a merge, so such a table is inspected.
    pub async fn all_sources(
        &self,
        core: &Core,
        migration: &Migration,
        policy: &Arc<Policy>,
        index: &TableIndex,
    ) -> Result<JoinedSources, FollowError> {
        let sources = self.sources(index).under(policy);
        if sources.joining().is_empty() {
            return Ok(JoinedSources::All(Box::new(sources)));
        }
        let known = Known::Published(&index.rules, InspectionPurpose::Round);
        let union = Subject::of(migration).inspect_sources(core, policy, Reach::Sample, known).await?;
        if union.problems.is_empty() {
            return Ok(JoinedSources::All(Box::new(sources.as_inspected(&union))));
        }
        let problems = union.problems.into_iter().map(|problem| problem.of(&migration.dataset)).collect();
        let refusal = Refusal { dataset: union.dataset, target: Some(self.name.clone()), problems, notes: union.notes };
        Ok(JoinedSources::Refused(Box::new(refusal)))
    }

    /// Lists the whole source for `team`, and counts the partitions that differ from the table.
    pub async fn behind(&self, core: &Core, team: &str) -> Result<usize, FollowError> {
        let index = self.outlined_index(core).await?;
        let listing = list_all(core, team, &self.sources(&index), PartitionScope::All, None).await?;
        Ok(core.compute(move || index.behind(&listing)).await?)
    }
}
