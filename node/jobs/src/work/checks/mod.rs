//! Runs the policy's checks on a staged commit, and handles the damaged data files that a validation meets.

mod batch;
mod spread;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use skein_decisions::checking::CheckFindings;
use skein_decisions::index::TableIndex;
use skein_decisions::round::RoundOutcome;
use skein_decisions::verify;

use skein_ledger::migration::RunKind;
use skein_ledger::tasks::Task;
use skein_model::data_plane::{Aggregates, CheckAnswer, CheckPart, CheckRequest, FileReading, FileReadings, TableView};
use skein_model::plan::Plan;
use skein_model::problem::{Code, Problem};
use skein_model::round::TargetHead;
use skein_node_runtime::core::protection::values::ValuesOf;
use skein_node_runtime::published::read_files;

use super::{Halt, WorkError, Worker};
pub(super) use spread::DoneChecks;

impl Worker {
    /// Runs the policy's checks over `parts`. It reads only the files that no batch has covered.
    pub(super) async fn check(
        &self,
        plan: &Arc<Plan>,
        table: TableView,
        mut parts: Vec<CheckPart>,
        findings: &Arc<CheckFindings>,
    ) -> Result<CheckAnswer, WorkError> {
        let findings = findings.clone();
        let (distinct, parts) = self.core.compute(move || (findings.apply(&mut parts), parts)).await?;
        let unread: usize = parts.iter().filter(|part| part.known.is_none()).map(|part| part.files.len()).sum();
        if unread > 0 && self.context.checking.is_some() {
            tracing::warn!(dataset = %self.context.dataset, unread, "the owner checks files that have no valid batch result");
        }
        let request = CheckRequest { plan: plan.clone(), table, parts, distinct, memory_bytes: self.memory_bytes() };
        Ok(self.core.act(|plane| plane.check_table(request)).await?)
    }

    /// The parts of a table whose files have just been proved unchanged. Their recorded aggregates save reading them again.
    pub(in crate::work) fn proved_parts(&self, index: &TableIndex) -> Vec<CheckPart> {
        if !verify::is_provable(index) {
            return index.as_one_part();
        }
        let (keys, mut parts) = index.check_parts();
        self.recall_aggregates(&keys, &mut parts);
        parts
    }

    /// Gives `parts`, which have these `keys`, the aggregates that this node remembers.
    pub(super) fn recall_aggregates(&self, keys: &[String], parts: &mut [CheckPart]) {
        let mut known: BTreeMap<String, Aggregates> =
            self.core.recall(&ValuesOf::Checks(self.context.id)).unwrap_or_default();
        for (key, part) in keys.iter().zip(parts).filter(|(_, part)| part.known.is_none()) {
            part.known = known.remove(key);
        }
    }

    /// Keeps the aggregates of the table's groups in memory, since the index must not have their bounds.
    pub(super) fn remember_aggregates(&self, keys: &[String], computed: Vec<(usize, Aggregates)>) {
        let name = ValuesOf::Checks(self.context.id);
        let mut known: BTreeMap<String, Aggregates> = self.core.recall(&name).unwrap_or_default();
        known.extend(computed.into_iter().filter_map(|(part, values)| Some((keys.get(part)?.clone(), values))));
        let live: BTreeMap<String, Aggregates> = keys.iter().filter_map(|key| known.remove_entry(key)).collect();
        self.core.remember(&name, &live);
    }

    /// The halt of a round whose checks cannot read the table because a published file is damaged. `None` if none is.
    pub(super) async fn damage(
        &self,
        outcome: &RoundOutcome,
        base: &TargetHead,
        findings: &CheckFindings,
    ) -> Result<Option<Halt>, WorkError> {
        let added: BTreeSet<&String> = outcome.target.added.iter().map(|file| &file.location).collect();
        let mut files: Vec<_> =
            outcome.index.copied_files().filter(|file| !added.contains(&file.location)).cloned().collect();
        // Batches have read the other files without an error.
        if self.context.checking.is_some() {
            files.retain(|file| findings.suspects.contains(&file.location));
        }
        let readings = read_files(&self.core, &outcome.last_written, base, files, FileReadings::new()).await?;
        let damaged = readings.into_iter().find_map(|(location, reading)| match reading {
            FileReading::Damaged(why) => Some(format!("{location}: {why}")),
            FileReading::Read { .. } => None,
        });
        damaged.map(|why| self.damaged("a data file that the policy's checks must read", why)).transpose()
    }

    /// Stops the run because `what` is damaged.
    pub(super) fn damaged(&self, what: &str, why: String) -> Result<Halt, WorkError> {
        let next = "`skein verify --repair` copies its rows again";
        let problem = Problem::new(Code::Difference, what, why, next);
        Ok(match self.context.kind {
            RunKind::Task(Task::Restore(_)) => Halt::TaskRefused(problem),
            // A verification that waits for this round reports the damage in full.
            RunKind::Sync if self.migration()?.task().is_some() => Halt::GivenUp,
            _ => Halt::Paused(problem),
        })
    }
}
