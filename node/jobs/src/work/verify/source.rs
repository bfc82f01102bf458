//! The part of a verification that compares the source's listing, columns and tables with those that were copied.

use skein_decisions::index::SourceTables;
use skein_decisions::round::RoundPlanner;
use skein_decisions::round::drift::RulesEffect;
use skein_decisions::rules::{reading, source_columns};
use skein_decisions::verify::Findings;
use skein_ledger::Migration;
use skein_ledger::tasks::Comparison;
use skein_model::data_plane::{Class, Failure};
use skein_model::plan::StrategyKind;
use skein_model::round::{PartitionScope, SourceListing};
use skein_model::source::InspectionPurpose;
use skein_node_runtime::planning::drift;
use skein_node_runtime::planning::inputs::{Known, Reach, Subject};
use skein_node_runtime::published::FollowError;
use skein_node_runtime::round::discovery;

use crate::work::Worker;
use crate::work::error::WorkError;

impl Worker {
    /// Notes the tables that belong to a merge and are not copied yet.
    pub(in crate::work) async fn compare_tables(
        &self,
        migration: &Migration,
        sources: &SourceTables,
        findings: &mut Findings,
    ) -> Result<(), Failure> {
        findings.joining(sources.joining());
        match discovery::missing_from_merge(&self.core, migration).await {
            Ok(None) => {}
            // No round of a cut-over brings them in, so its writers would wait in vain.
            Ok(Some((_, tables))) if self.is_cutting_over(migration) => {
                for table in tables {
                    findings.add(
                        Comparison::Unknown,
                        format!("{table} is not merged yet, and needs a sync outside of a cut-over"),
                    );
                }
            }
            Ok(Some((_, tables))) => findings.joining(&tables),
            Err(failure) => findings.add(Comparison::Unknown, unreadable_source(self, migration, failure).await?),
        }
        Ok(())
    }

    /// Notes the partitions and rules that have changed since they were copied.
    pub(in crate::work) async fn compare_listing(
        &self,
        migration: &Migration,
        planner: &RoundPlanner,
        listing: &SourceListing,
        findings: &mut Findings,
    ) {
        findings.changed(planner.index.changed(listing).keys());
        if planner.index.rules.follow.is_some() {
            if planner.needs_all(listing) {
                findings
                    .add(Comparison::Behind, "the source's definition or the policy has changed since it was copied");
            }
        // A first copy without `follow` records no hash of its policy.
        } else if let Some(table) = drift::of_migration(&self.core, migration.id).await
            && let Some(old_rules) = table.effect.summary()
        {
            let is_known = table.effect != RulesEffect::Unknown;
            findings.add(if is_known { Comparison::Behind } else { Comparison::Unknown }, old_rules);
        }
    }

    /// Notes the source tables whose columns or settings have changed. A first copy without `follow` has no hash of the source's
    /// definition that a listing could be compared with.
    pub(in crate::work) async fn compare_columns(
        &self,
        migration: &Migration,
        planner: &RoundPlanner,
        listing: &SourceListing,
        findings: &mut Findings,
    ) -> Result<(), WorkError> {
        let rules = &planner.index.rules;
        if rules.follow.is_some() {
            return Ok(());
        }
        let mut subject = Subject::of_tables(migration, rules.sources().iter().map(|table| &table.dataset));
        subject.observation.clone_from(&listing.observation);
        let reach = Reach::Scope(PartitionScope::NoFiles);
        let known = Known::Published(rules, InspectionPurpose::Verification);
        match subject.inspect_sources(&self.core, &planner.policy, reach, known).await {
            Ok(inspection) => {
                let changed = source_columns::changed_tables(rules, &inspection);
                for table in &changed {
                    findings
                        .add(Comparison::Behind, format!("the columns of {table} have changed since it was copied"));
                }
                for table in
                    reading::reconfigured_tables(rules, &inspection).iter().filter(|one| !changed.contains(one))
                {
                    let what = format!("the settings for reading {table} have changed since it was copied");
                    findings.add(Comparison::Behind, what);
                }
            }
            Err(FollowError::Failed(failure)) => {
                findings.add(Comparison::Unknown, unreadable_source(self, migration, failure).await?)
            }
            Err(error) => return Err(error.into()),
        }
        Ok(())
    }
}

pub(super) fn has_attempts_left(migration: &Migration) -> bool {
    migration.work.failures + 1 < migration.attempts
}

/// The finding about a source that cannot be read, or its failure while another attempt may succeed.
pub(super) async fn unreadable_source(
    worker: &Worker,
    migration: &Migration,
    failure: Failure,
) -> Result<String, Failure> {
    let is_permanent = failure.class == Class::Permanent;
    let is_adopted = migration.first_plan().is_some_and(|plan| plan.strategy == StrategyKind::Adopt.as_str());
    let may_pass = match worker.diagnose(&failure).await {
        // A folder that is gone may have been deleted. A cut-over needs it all the same, and so do the files of an adopted table.
        Some(_) if is_permanent && !is_adopted => worker.is_cutting_over(migration),
        Some(cause) => !worker.verifies_without(&cause),
        None => !is_permanent && has_attempts_left(migration),
    };
    if may_pass {
        return Err(failure);
    }
    Ok(failure.problem.brief())
}
