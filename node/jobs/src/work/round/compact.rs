//! Lets a round compact the table. The sync or verification that it was opened for gets the next one.

use std::sync::Arc;

use skein_decisions::index::RoundRecord;
use skein_decisions::index::small_files::Occasion;
use skein_decisions::round::{RoundPlanner, compaction};
use skein_ledger::{Entry, Migration};
use skein_model::plan::Planned;
use skein_node_runtime::published::pages::with_sections;

use super::others::Others;
use crate::work::Worker;
use crate::work::error::WorkError;

impl Worker {
    /// `None` if the table must not be compacted now.
    pub(in crate::work) fn occasion(&self, migration: &Migration) -> Option<Occasion> {
        if self.core.config.packs_files { Occasion::at(self.cutover_step(migration)) } else { None }
    }

    /// The entry with the plan of a compaction, if one is due.
    pub(in crate::work) async fn plan_compaction(
        &self,
        migration: &Migration,
        planner: &Arc<RoundPlanner>,
        others: &Others,
    ) -> Result<Option<Entry>, WorkError> {
        let Some(occasion) = self.occasion(migration) else { return Ok(None) };
        // The record of a compaction would accept the rows of others, and no upsert would be compared with them.
        let has_new_rivals = planner.is_upsert() && others.target.accepted.has_other_rows;
        if has_new_rivals || others.problem(planner).is_some() || others.target.survey.has_deletes {
            return Ok(None);
        }
        match self.with(planner, move |planner| planner.compaction(occasion)).await? {
            Some((plan, approval)) => self.planned(migration, Planned::Ready(plan), Some(approval)).await.map(Some),
            None => Ok(None),
        }
    }

    /// Whether a round leaves its sync open: a compaction has not listed the source, and a cut-over's last round may need one.
    pub(super) async fn needs_next_round(
        &self,
        migration: &Migration,
        record: &RoundRecord,
    ) -> Result<bool, WorkError> {
        if record.compacted_files.is_some() {
            return Ok(true);
        }
        if record.staged.is_none() || self.occasion(migration) != Some(Occasion::LastRound) {
            return Ok(false);
        }
        let core = &self.core;
        let Some(policy) = core.ledger.read(|state| core.policy_of(migration, state)) else { return Ok(false) };
        let index = Self::published(migration)?.index_after(core, record).await?;
        let index = with_sections(core, index, |index| index.sections_to_compact(&policy, Occasion::LastRound)).await?;
        Ok(!compaction::bins(&index, &policy, Occasion::LastRound).is_empty())
    }
}
