//! The steps that only a cut-over's final proof takes. The table's writers are stopped while it runs.

use std::sync::Arc;

use skein_decisions::lifecycle::RoundPlanner;
use skein_decisions::lifecycle::verify::{Findings, Verification};
use skein_ledger::Migration;
use skein_ledger::tasks::Comparison;
use skein_model::data_plane::{Failure, FileReadings};
use skein_model::lifecycle::{EntryChange, SourceListing};
use skein_model::problem::Code;

use crate::actors::work::{WorkError, Worker};
use crate::lifecycle::published::Published;

impl Worker {
    /// The files that the cut-over has read already. A cut-over begins with a verification and allows no other task, so the table's last one is its own.
    pub(super) async fn readings_of_cutover(&self, migration: &Migration) -> Result<FileReadings, WorkError> {
        let Some(verified) = migration.verified() else { return Ok(FileReadings::new()) };
        let last: Verification = self.core.document("the last verification", verified.document).await?;
        Ok(last.readings)
    }

    /// Notes jobs that may still write, checks of the policy that fail, and obstacles to swapping the names.
    pub(super) async fn prove(
        &self,
        migration: &Migration,
        published: &Published,
        planner: &RoundPlanner,
        listing: &SourceListing,
        findings: &mut Findings,
    ) -> Result<(), WorkError> {
        findings.writers(listing, &planner.policy.spec.follow.unwrap_or_default(), self.core.now());
        let plan = Arc::new((*planner.index.rules).clone());
        findings.checked(self.run_checks(&planner.index, plan, &planner.base).await?, None);
        let renames = self.cutover(migration).is_some_and(|cutover| cutover.settings.rename);
        if renames && (planner.index.is_guest() || !migration.merged.is_empty()) {
            findings
                .add(Comparison::Unknown, "cutover.rename: a merge, or a table that existed before, keeps its name");
        } else if renames {
            match self.change_entry(published, &planner.index.rules.source.connection, EntryChange::CheckSwap).await {
                Err(Failure { problem, .. }) if problem.code == Code::CutoverFailed => {
                    findings.add(Comparison::Unknown, format!("{}: {}", problem.what, problem.why))
                }
                outcome => drop(outcome?),
            }
        }
        Ok(())
    }
}
