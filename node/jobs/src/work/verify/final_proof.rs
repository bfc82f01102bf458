//! The steps that only a cut-over's final proof takes. The table's writers are stopped while it runs.

use std::sync::Arc;

use skein_decisions::checking::earlier_verdicts;
use skein_decisions::round::RoundPlanner;
use skein_decisions::verify::{Findings, StagingFolders, Verification};
use skein_ledger::Migration;
use skein_ledger::tasks::Comparison;
use skein_model::data_plane::{Failure, TableView};
use skein_model::evidence::RuleCheck;
use skein_model::problem::{Code, Problem};
use skein_model::round::{EntryChange, SourceListing};
use skein_node_runtime::published::Published;
use skein_node_runtime::verify::second_node::SecondView;

use crate::work::Worker;
use crate::work::error::WorkError;

impl Worker {
    /// A cut-over begins with a verification and allows no other task, so the table's last one is its own.
    pub(in crate::work) async fn verification_of_cutover(
        &self,
        migration: &Migration,
    ) -> Result<Option<Verification>, WorkError> {
        let Some(verified) = migration.verified() else { return Ok(None) };
        Ok(Some(self.core.document("the last verification", verified.document).await?))
    }

    /// The policy's checks over a table whose files are proved unchanged. A check cannot depend on the time, so its
    /// verdict on the same version of the table still holds.
    async fn final_checks(&self, migration: &Migration, planner: &RoundPlanner) -> Result<Vec<RuleCheck>, WorkError> {
        let plan = Arc::new(planner.index.rules.to_plan());
        if plan.checks.sql.is_empty() {
            return Ok(Vec::new());
        }
        if let Some(verdicts) = self.verdicts_of_cutover(migration, planner).await? {
            return Ok(verdicts);
        }
        let table = TableView { metadata_location: planner.base.metadata_location.clone(), updates: Vec::new() };
        let parts = self.proved_parts(&planner.index);
        Ok(self.check(&plan, table, parts, &Arc::default()).await?.checks)
    }

    /// The verdicts that the cut-over's verification, or one of its rounds, has reached on this very version of the table.
    async fn verdicts_of_cutover(
        &self,
        migration: &Migration,
        planner: &RoundPlanner,
    ) -> Result<Option<Vec<RuleCheck>>, WorkError> {
        let (Some(verified), Some(following)) = (migration.verified(), &migration.following) else { return Ok(None) };
        let checks = &planner.index.rules.checks.sql;
        for (blob, _) in following.records.iter().rev().zip(verified.rounds..following.rounds) {
            let record = self.core.commit_record(*blob).await?;
            if record.table.version != planner.base.version {
                return Ok(None);
            }
            if let Some(verdicts) = earlier_verdicts(checks, &record.evidence.checks) {
                return Ok(Some(verdicts));
            }
        }
        if verified.version != planner.base.version {
            return Ok(None);
        }
        let last: Verification = self.core.document("the last verification", verified.document).await?;
        Ok(earlier_verdicts(checks, &last.report.checks))
    }

    async fn compare_with_second_node(
        &self,
        published: &Published,
        planner: &RoundPlanner,
        listing: &SourceListing,
        findings: &mut Findings,
    ) -> Result<(), WorkError> {
        let sources = published.sources(&planner.index).under(&planner.policy);
        let problem = match self.confirm_source(&planner.policy.metadata.owner, &sources, listing).await? {
            SecondView::Confirmed => self.unproven_target(planner.base.uuid, &planner.base.metadata_location).await?,
            SecondView::Differs(problem) => Some(problem),
            SecondView::Overtaken | SecondView::Outdated => {
                findings.add(Comparison::Behind, "the source has changed during the proof");
                None
            }
        };
        if let Some(Problem { what, why, .. }) = problem {
            findings.add(Comparison::Unknown, format!("{what}: {why}"));
        }
        Ok(())
    }

    /// Notes jobs that may still write, checks of the policy that fail, nodes that see other data, and obstacles to swapping the names.
    pub(in crate::work) async fn prove(
        &self,
        migration: &Migration,
        published: &Published,
        planner: &RoundPlanner,
        listing: &SourceListing,
        staging: Option<&StagingFolders>,
        findings: &mut Findings,
    ) -> Result<(), WorkError> {
        findings.writers(listing, staging, &planner.policy.spec.follow.unwrap_or_default(), self.core.now());
        findings.checked(self.final_checks(migration, planner).await?, None);
        Box::pin(self.compare_with_second_node(published, planner, listing, findings)).await?;
        let renames = self.swaps_names(migration);
        if renames && let Some(why) = planner.index.rules.obstacle_to_rename() {
            findings.add(Comparison::Unknown, format!("cutover.rename: {why}"));
        } else if renames {
            match self.change_entry(published, &planner.index.rules.source.connection, EntryChange::CheckSwap).await {
                Err(Failure { problem, .. }) if problem.code == Code::CutoverFailed => {
                    findings.add(Comparison::Unknown, problem.brief())
                }
                outcome => drop(outcome?),
            }
        }
        Ok(())
    }
}
