//! Gathers the facts about runs that remove rows. `skein_decisions::round::removal` decides which need an approval.

use std::collections::BTreeSet;
use std::sync::Arc;

use skein_decisions::index::SourceTables;
use skein_decisions::round::removal::{DisplacedKeys, KeyCounts, RemovalVerdict};
use skein_decisions::round::{RoundOutcome, RoundPlanner, RoundPlanning};
use skein_ledger::Migration;
use skein_ledger::entry::RulesApproval;
use skein_ledger::migration::RunKind;
use skein_model::data_plane::{Class, Failure};
use skein_model::plan::Plan;
use skein_model::problem::Code;
use skein_model::round::{PartitionScope, SourceListing, TargetFile};
use skein_node_runtime::published::listing::list_all;
use skein_policy::Policy;

use super::{Halt, WorkError, Worker, defect};

impl Worker {
    pub(super) fn policy_in_force(&self, migration: &Migration) -> Option<Arc<Policy>> {
        self.core.ledger.read(|state| self.core.parsed_policy(state.record_of(migration)?))
    }

    /// The version of the policy that the migration runs under.
    pub(super) fn require_policy(&self, migration: &Migration) -> Result<Arc<Policy>, WorkError> {
        let policy = self.core.ledger.read(|state| self.core.policy_of(migration, state));
        Ok(policy.ok_or_else(|| defect("its policy cannot be read"))?)
    }

    /// Makes a run wait, if it removes rows that need an approval. Only the finished batches tell that. The
    /// `outcome` gets the removal, and its table's new count of unapproved losses.
    pub(super) fn ask_about_removal(&self, plan: &Plan, outcome: &mut RoundOutcome) -> Result<(), WorkError> {
        let migration = self.migration()?;
        let policy = self.policy_in_force(&migration).ok_or_else(|| defect("its policy cannot be read"))?;
        let Some(balance) = outcome.balance(plan, &policy) else { return Ok(()) };
        outcome.removal = (balance.removal.rows > 0).then_some(balance.removal);
        outcome.index.unapproved_loss = match balance.judge(policy.spec.approval.removal_limit()) {
            RemovalVerdict::Passes { unapproved_loss } => unapproved_loss,
            RemovalVerdict::Asks(question) => {
                let approval = outcome.removal_approval(plan, question);
                let bounds = migration.approved_removal.as_deref().zip(approval.removal.as_ref());
                let is_covered = bounds.is_some_and(|(approved, asked)| approved.covers(asked));
                if !is_covered && migration.approved_rules.as_deref() != Some(&approval.key) {
                    return Err(Halt::AwaitsApproval(Box::new(approval)).into());
                }
                0
            }
        };
        Ok(())
    }

    /// Returns the outcome, unless it removes rows with an approval and the source has changed there while the plan waited.
    ///
    /// The plan that replaces it has not waited, so it is not checked. The approval covers it if it removes no more, which lets a
    /// table that is written all the time get by with one approval.
    pub(super) async fn unless_overtaken(
        &self,
        plan: &Arc<Plan>,
        outcome: RoundOutcome,
    ) -> Result<RoundOutcome, WorkError> {
        let migration = self.migration()?;
        // Any change of a source stops a first copy that is not followed.
        if outcome.removal.is_none() || plan.follow.is_none() || !migration.is_answered() {
            return Ok(outcome);
        }
        let policy = self.require_policy(&migration)?;
        let sources = SourceTables::of_index(&outcome.index, &[]).under(&policy);
        let listing = list_all(&self.core, &policy.metadata.owner, &sources, PartitionScope::All, None).await?;
        let plan = plan.clone();
        let (is_overtaken, outcome) =
            self.core.compute(move || (outcome.is_overtaken(&plan, &listing), outcome)).await?;
        if is_overtaken {
            return Err(Halt::replanned("the source changed while the plan waited for its approval").into());
        }
        Ok(outcome)
    }

    /// Stops the round of an upsert that would delete keys of the table, or adds a question if that cannot be ruled out.
    pub(super) async fn protect_keys(
        &self,
        planner: &RoundPlanner,
        listing: &SourceListing,
        mut plan: Box<Plan>,
        approval: RulesApproval,
    ) -> Result<RoundPlanning, WorkError> {
        let replaced = planner.files_with_endangered_keys(&plan, listing);
        let keys = DisplacedKeys::of(&planner.index);
        let counts = match self.count_keys(&plan, &replaced, &keys).await {
            Err(failure) if self.context.kind == RunKind::Sync && failure.code() == Code::SourceChanged => {
                return Ok(RoundPlanning::Nothing(planner.behind.max(1)));
            }
            counts => counts?,
        };
        Ok(match keys.judge(counts, &mut plan, approval) {
            Ok(approval) => RoundPlanning::Ready(plan, approval),
            Err(problem) => RoundPlanning::Paused(problem),
        })
    }

    async fn count_keys(
        &self,
        plan: &Plan,
        replaced: &[TargetFile],
        keys: &DisplacedKeys,
    ) -> Result<KeyCounts, Failure> {
        let replaced = self.unmatched_rows(plan, replaced, PartitionScope::Files).await?;
        let mut counts = KeyCounts { replaced, displaced: None, carried: None };
        if counts.replaced != Some(0) {
            counts.displaced = self.unmatched_rows(plan, &keys.displaced, PartitionScope::FormerFiles).await?;
            counts.carried = self.unmatched_rows(plan, &keys.carried, PartitionScope::FormerFiles).await?;
        }
        Ok(counts)
    }

    /// How many rows of `files` have a key that the source lacks. `None` if that cannot be counted.
    async fn unmatched_rows(
        &self,
        plan: &Plan,
        files: &[TargetFile],
        scope: fn(BTreeSet<String>) -> PartitionScope,
    ) -> Result<Option<u64>, Failure> {
        let rows: u64 = files.iter().map(|file| file.rows).sum();
        let change = match plan.upsert() {
            Some(change) if rows > 0 && !plan.source.files.is_empty() => change,
            _ => return Ok(Some(rows)),
        };
        let must_wait = |failure: &Failure| self.context.kind == RunKind::Sync && failure.code() == Code::SourceChanged;
        match self.matching_rows(plan, change, files, scope).await {
            // A repair replaces files that cannot be read, and nothing repairs a displaced file.
            Err(failure) if failure.class == Class::Permanent && !must_wait(&failure) => {
                tracing::warn!(dataset = %self.context.dataset, why = %failure.problem.why, "keys cannot be compared");
                Ok(None)
            }
            matched => Ok(matched?.map(|matched| rows.saturating_sub(matched))),
        }
    }
}
