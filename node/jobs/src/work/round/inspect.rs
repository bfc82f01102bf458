//! Lists and inspects the source of a round.

use std::sync::Arc;

use skein_decisions::index::SourceTables;
use skein_decisions::round::RoundPlanner;
use skein_model::data_plane::Failure;
use skein_model::inspection::Inspection;
use skein_model::problem::Code;
use skein_model::round::{PartitionScope, SourceListing, backup_name};
use skein_model::source::InspectionPurpose;
use skein_node_runtime::planning::inputs::{Known, Reach, Subject, inspect_rivals, moving_target};
use skein_node_runtime::published::listing::list_to_inspect;

use crate::work::Worker;
use crate::work::error::WorkError;

impl Worker {
    /// Inspects these partitions, and whatever else the round's plan depends on. It asks again for all that the `observation` lacks.
    pub(in crate::work) async fn inspect(
        &self,
        planner: &RoundPlanner,
        sources: &SourceTables,
        observation: Option<Arc<str>>,
        reach: Reach,
        purpose: InspectionPurpose,
    ) -> Result<Inspection, WorkError> {
        let (core, policy, context) = (&self.core, &planner.policy, &self.context);
        let dataset = if context.has_swapped_names { backup_name(&context.dataset) } else { context.dataset.clone() };
        let migration = self.migration()?;
        let inferred = (migration.step() == skein_ledger::Phase::Preparation).then(|| migration.inferred.clone());
        let target = planner.index.rules.target.name.clone();
        let subject =
            Subject { dataset, target, inferred, observation, ..Subject::of_tables(&migration, sources.datasets()) };
        let known = Known::Published(&planner.index.rules, purpose);
        let mut inspection = subject.inspect_sources(core, policy, reach, known).await?;
        inspection.dataset.clone_from(&context.dataset);
        if !sources.keeps_labels() {
            inspection.remove_labels();
        }
        if planner.index.rules.rejects.is_none() {
            inspection.inputs.rejects = subject.rejects_state(core, policy, false).await?;
        }
        if let Some(table) = planner.table_to_change().filter(|_| planner.is_upsert()) {
            let rivals = inspect_rivals(core, &context.target_connection, &context.target, &table).await?;
            inspection.inputs.existing_rows = rivals.ok_or_else(|| moving_target(&context.target))?;
        }
        Ok(inspection)
    }

    /// A source that cannot be read may be in the middle of an overwrite, so that is worth another attempt.
    pub(in crate::work) async fn list(
        &self,
        planner: &RoundPlanner,
        sources: &SourceTables,
        scope: PartitionScope,
    ) -> Result<Arc<SourceListing>, Failure> {
        let sources = &sources.clone().aside(self.context.has_swapped_names);
        let listing = list_to_inspect(&self.core, &planner.policy.metadata.owner, sources, scope).await;
        listing.map(Arc::new).map_err(|failure| match failure.code() {
            Code::SourceUnreadable => Failure::transient(failure.problem),
            _ => failure,
        })
    }

    /// Runs a decision off the async threads: a table can have a million files.
    pub(in crate::work) async fn with<T: Send + 'static>(
        &self,
        planner: &Arc<RoundPlanner>,
        decide: impl FnOnce(&RoundPlanner) -> T + Send + 'static,
    ) -> Result<T, WorkError> {
        let planner = planner.clone();
        Ok(self.core.compute(move || decide(&planner)).await?)
    }
}
