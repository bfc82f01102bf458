//! Runs the policy's checks on a staged commit, and handles the damaged data files that a validation meets.

use std::collections::BTreeSet;
use std::sync::Arc;

use skein_decisions::lifecycle::RoundOutcome;
use skein_ledger::Entry;
use skein_ledger::migration::RunKind;
use skein_ledger::tasks::Task;
use skein_model::data_plane::{CheckRequest, Failure, FileReading, FileReadings};
use skein_model::evidence::RuleCheck;
use skein_model::lifecycle::TargetHead;
use skein_model::plan::Plan;
use skein_model::problem::{Code, Problem};

use super::stage::Staged;
use super::{WorkError, Worker};
use crate::lifecycle::published::read_files;

impl Worker {
    /// Runs the policy's checks over Skein's rows as they will be.
    pub(super) async fn check(
        &self,
        plan: &Arc<Plan>,
        outcome: &mut RoundOutcome,
        base: Option<&TargetHead>,
        staged: &Staged,
    ) -> Result<Vec<RuleCheck>, Failure> {
        let Some((keys, parts)) = outcome.check_parts(plan) else { return Ok(Vec::new()) };
        let request = CheckRequest {
            plan: plan.clone(),
            metadata_location: base.map_or(staged.location(), |base| &base.metadata_location).to_owned(),
            updates: staged.snapshot.as_ref().map(|snapshot| snapshot.updates.clone()).unwrap_or_default(),
            parts,
            memory_bytes: self.memory_bytes(),
        };
        let answer = self.core.act(|plane| plane.check_table(request)).await?;
        outcome.keep_aggregates(&keys, answer.aggregates);
        Ok(answer.checks)
    }

    /// The entry for a round whose checks cannot read the table because a published file is damaged. `None` if none is.
    pub(super) async fn damage(&self, outcome: &RoundOutcome, base: &TargetHead) -> Result<Option<Entry>, WorkError> {
        let added: BTreeSet<&String> = outcome.target.added.iter().map(|file| &file.location).collect();
        let files = outcome.index.copied_files().filter(|file| !added.contains(&file.location)).cloned().collect();
        let readings = read_files(&self.core, &outcome.last_written, base, files, FileReadings::new()).await?;
        let damaged = readings.into_iter().find_map(|(location, reading)| match reading {
            FileReading::Damaged(why) => Some(format!("{location}: {why}")),
            FileReading::Read { .. } => None,
        });
        damaged.map(|why| self.damaged("a data file that the policy's checks must read", why)).transpose()
    }

    /// The entry that stops the run because `what` is damaged.
    pub(super) fn damaged(&self, what: &str, why: String) -> Result<Entry, WorkError> {
        let next = "`skein verify --repair` copies its rows again";
        let problem = Problem::new(Code::Difference, what, why, next);
        Ok(match self.context.kind {
            RunKind::Task(Task::Restore(_)) => self.task_refused(problem),
            // A verification that waits for this round reports the damage in full.
            RunKind::Sync if self.migration()?.task().is_some() => self.given_up(),
            _ => self.paused(problem),
        })
    }
}
