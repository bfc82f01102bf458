//! Divides a policy's datasets into those that need a plan and those that keep their migration, and gathers the facts about each.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::FutureExt;
use futures::stream::{self, Stream, StreamExt};
use skein_decisions::cutover::groups::TableFlow;
use skein_decisions::round::drift::PublishedTable;
use skein_ledger::entry::AppliedPolicy;
use skein_ledger::{Joining, Kept, Migration, State};
use skein_model::ids::{Generation, TableName};
use skein_node_runtime::core::Core;
use skein_node_runtime::cutover::readiness::{self, Freshness};
use skein_node_runtime::planning::inputs::Subject;
use skein_node_runtime::planning::{drift, masks};
use skein_node_runtime::published::Published;
use skein_policy::{Policy, UnusedMask};
use skein_protocol::api::{BehindTable, PlanDiff, PlannedDataset};
use skein_protocol::readiness::{ReadinessItem, ReadinessTable};

use super::dataset;
use crate::error::ApiError;
use crate::handlers::policies::{may_apply, select};
use crate::request::auth::Caller;
use crate::selecting::named_views;

/// Tables at once for each slot, unless they are sampled. Each holds a whole listing or plan in memory.
const WHOLE_TABLES_PER_SLOT: usize = 2;

/// A policy and the datasets that it selects, ready to be planned.
pub struct Planning {
    core: Arc<Core>,
    pub(super) policy: Arc<Policy>,
    /// The warnings about the document, and about the views that it names.
    pub warnings: Vec<String>,
    generation: Generation,
    /// Whether it is a new version of an applied policy.
    pub(super) revises: bool,
    /// How it differs from the version in force, if it would wait for an approval.
    pub pending: Option<PlanDiff>,
    /// All selected datasets, each with its target.
    datasets: Vec<(TableName, TableName)>,
    /// The datasets that need a plan, each with its target, sorted. A merge is listed under its first table.
    pub open: Vec<(TableName, TableName)>,
    /// All tables of each merge, by the first.
    merged: BTreeMap<TableName, Vec<TableName>>,
    /// Datasets that an applied generation has published or is publishing already.
    pub settled: u32,
    /// Datasets for which the policy changes nothing.
    pub unchanged: u32,
    /// Whether each plan is made from a few files.
    pub(super) is_sampled: bool,
    /// Whether large plans include the encoded pages of their sources, and do not only name them.
    pub(super) has_pages: bool,
}

impl Planning {
    /// Selects the datasets of a policy that the caller may apply.
    pub async fn of(core: &Arc<Core>, caller: &Caller, policy: Policy) -> Result<Self, ApiError> {
        may_apply(core, caller, &policy)?;
        let applied = select(core, caller, &policy).await?;
        let PolicyEffect { generation, revises, kept } = core.ledger.read(|state| PolicyEffect::of(state, &applied));
        let pending = core.ledger.read(|state| {
            let in_force = &state.policies().get(&applied.name)?.policy;
            state.would_wait(&applied).then(|| PlanDiff::of_versions(&in_force.document, &applied.document))
        });
        let mut warnings = policy.spec.warnings();
        warnings.extend(named_views(core, &policy).await?);

        let mut open = Vec::new();
        let mut merged = BTreeMap::new();
        for (dataset, target, tables) in applied.migrations(|dataset| !kept.contains_key(dataset)) {
            open.push((dataset.clone(), target.clone()));
            merged.insert(dataset.clone(), tables);
        }
        let kept_as = |reason: Kept| {
            count(applied.datasets.iter().filter(|(dataset, _)| kept.get(dataset) == Some(&reason)).count())
        };
        Ok(Self {
            core: core.clone(),
            policy: Arc::new(policy),
            warnings,
            generation,
            revises,
            pending,
            open,
            merged,
            settled: kept_as(Kept::Settled),
            unchanged: kept_as(Kept::Unchanged),
            is_sampled: false,
            has_pages: false,
            datasets: applied.datasets,
        })
    }

    /// The number of datasets that the policy selects. A merge that needs a plan counts as one.
    pub(super) fn selected(&self) -> u32 {
        count(self.open.len()) + self.settled + self.unchanged
    }

    /// The masks that match no selected table. One that looks like a typo is an error.
    pub async fn unused_masks(&self) -> Result<Vec<UnusedMask>, ApiError> {
        Ok(masks::unused(&self.core, &self.policy, &self.datasets).await?)
    }

    /// The published tables that get a warning under the policy.
    pub async fn published(&self) -> Vec<PublishedTable> {
        drift::of_policy(&self.core, &self.policy.metadata.name, self.revises.then_some(&self.policy)).await
    }

    /// Plans these datasets, several at once, in their order.
    pub fn plans(&self, datasets: Vec<(TableName, TableName)>) -> impl Stream<Item = PlannedDataset> + Send + use<> {
        let subjects: Vec<Subject> =
            datasets.into_iter().map(|(dataset, target)| self.subject(dataset, target)).collect();
        let core = self.core.clone();
        let policy = self.policy.clone();
        let generation = self.generation;
        let is_sampled = self.is_sampled;
        let has_pages = self.has_pages;
        let flow = Arc::new(core.ledger.read(|state| TableFlow::of(state, &policy.metadata.owner)));
        self.run_all(subjects.into_iter().map(move |subject| {
            let flow = flow.clone();
            let core = core.clone();
            let policy = policy.clone();
            async move {
                let mut planned =
                    dataset::plan(core.clone(), policy.clone(), generation, subject, is_sampled, has_pages).await;
                dataset::add_questions(&core, &policy, &mut planned).await;
                dataset::add_downstream(&flow, &mut planned);
                planned
            }
        }))
    }

    /// The readiness of the newly planned `tables`, and of the policy's migrations that stay.
    pub(super) async fn readiness(&self, mut tables: Vec<ReadinessTable>) -> Vec<ReadinessItem> {
        let staying = self.core.ledger.read(|state| {
            let staying = self.migrations(state).filter(|migration| !self.is_open(&migration.dataset));
            staying.map(|migration| migration.id).collect()
        });
        tables.extend(readiness::tables(&self.core, staying).await);
        readiness::judge(&self.core, &self.policy, &tables, Freshness::Now).await.items
    }

    /// Lists the sources of the policy's published tables, and yields those that are behind.
    pub(super) fn behind(&self) -> impl Stream<Item = BehindTable> + Send + use<> {
        let tables: Vec<(TableName, Published)> = self.core.ledger.read(|state| {
            self.migrations(state)
                .filter(|migration| migration.is_published() && !migration.is_handed_over())
                .filter_map(|migration| Some((migration.dataset.clone(), Published::of(migration)?)))
                .collect()
        });
        let core = self.core.clone();
        let team = self.policy.metadata.owner.clone();
        let lags =
            tables.into_iter().map(move |(dataset, published)| lag_of(core.clone(), team.clone(), dataset, published));
        self.run_all(lags).filter_map(std::future::ready)
    }

    /// The policy's migrations whose datasets this version of it selects, without those that are left out.
    fn migrations<'a>(&'a self, state: &'a State) -> impl Iterator<Item = &'a Migration> {
        let all = state.migrations_of_policy(&self.policy.metadata.name);
        all.filter(|migration| migration.left_out().is_none() && self.policy.spec.source.selects(&migration.dataset))
    }

    fn is_open(&self, dataset: &TableName) -> bool {
        self.open.binary_search_by_key(&dataset, |(dataset, _)| dataset).is_ok()
    }

    /// The id is the one that the migration gets when the policy is applied, so that the plan's hash stays the same.
    fn subject(&self, dataset: TableName, target: TableName) -> Subject {
        let id =
            self.core.ledger.read(|state| state.migration_id(&self.policy.metadata.name, self.generation, &dataset));
        let merged = self.merged.get(&dataset).cloned().unwrap_or_default();
        Subject { id, merged, dataset, target, inferred: None, observation: None }
    }

    /// Runs the work of each table within the source's budget, and yields the results in order. Each is a task of its own, so a
    /// client that stops reading holds no permit and no worker. Dropping the stream cancels them.
    fn run_all<I, F>(&self, tables: I) -> impl Stream<Item = F::Output> + Send + use<I, F>
    where
        I: Iterator<Item = F> + Send,
        F: Future<Output: Send> + Send + 'static,
    {
        let core = self.core.clone();
        let source = self.policy.spec.source.connection.clone();
        let spawn = move |work: F| {
            let (task, result) = core.budget.run_for_caller(&source, work).remote_handle();
            tokio::spawn(task.boxed());
            result
        };
        let width = if self.is_sampled {
            self.core.budget.size()
        } else {
            (self.core.config.slots * WHOLE_TABLES_PER_SLOT).max(1)
        };
        stream::iter(tables).map(spawn).buffered(width)
    }
}

/// The effect that applying a policy would have on the ledger.
struct PolicyEffect {
    generation: Generation,
    /// Whether the generation follows an applied one.
    revises: bool,
    /// The datasets that get no plan, each with the reason.
    kept: BTreeMap<TableName, Kept>,
}

impl PolicyEffect {
    fn of(state: &State, policy: &AppliedPolicy) -> Self {
        let generation = state.generation_of(&policy.name, policy.hash, &policy.datasets);
        let revises = state.policies().get(&policy.name).is_some_and(|record| record.generation != generation);

        let mut kept = BTreeMap::new();
        for (id, reason) in state.kept_by(policy) {
            // A caller who asks about a policy as it was applied wants to see its plans, although none of them changes.
            if (revises || reason == Kept::Settled)
                && let Some(migration) = state.migration(id)
            {
                kept.extend(migration.datasets().map(|dataset| (dataset.clone(), reason)));
            }
        }
        // A table that joins a published merge is planned by the next round of that merge.
        for (_, target, tables) in policy.migrations(|_| true) {
            let joins = match state.joining(policy, target) {
                Some(Joining::Now(_)) => true,
                Some(Joining::Later(_)) => policy.follows && tables.iter().any(|table| kept.contains_key(table)),
                Some(Joining::Never(_)) | None => false,
            };
            if joins {
                kept.extend(tables.into_iter().map(|table| (table, Kept::Settled)));
            }
        }
        Self { generation, revises, kept }
    }
}

/// `None` if the table has every change of its source. A source that cannot be listed is reported with its problem.
async fn lag_of(core: Arc<Core>, team: String, dataset: TableName, published: Published) -> Option<BehindTable> {
    match published.behind(&core, &team).await {
        Ok(0) => None,
        Ok(partitions) => Some(BehindTable { dataset, partitions: partitions as u64, problem: None }),
        Err(error) => Some(BehindTable { dataset, partitions: 0, problem: Some(error.into_problem()) }),
    }
}

fn count(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}
