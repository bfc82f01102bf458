//! Runs a batch on this node, with the part that its plan gives to Spark, and removes staging tables.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use skein_decisions::index::SourceTables;
use skein_ledger::Migration;
use skein_ledger::definitions::Shared;
use skein_ledger::entry::Fence;
use skein_model::connection::Connection;
use skein_model::data_plane::{BatchRequest, BatchResult, CheckResult, CheckTask, Failure, SparkRequest, StagingScope};
use skein_model::defects::{self, Defect};
use skein_planner::spark;
use tokio::time::sleep;

use super::{Core, DocumentError};
use crate::task::Task;

const SWEEP_INTERVAL: Duration = Duration::from_secs(30);

impl Core {
    /// Runs a batch of this node or of another.
    pub async fn run_batch(&self, mut request: BatchRequest) -> Result<BatchResult, Failure> {
        request.plan = self.plan_for_batch(request.plan, request.batch).await.map_err(DocumentError::into_transient)?;
        let lake = request.plan.target.connection.clone();
        self.require_lake(&lake).await?;
        let result = self.run_steps(request).await;
        // A verification would report the files of a lake that has just gone as missing.
        self.require_lake(&lake).await?;
        result
    }

    /// Runs a check batch of this node or of another.
    pub async fn run_check(&self, request: BatchRequest, task: CheckTask) -> Result<CheckResult, Failure> {
        let lake = request.plan.target.connection.clone();
        self.require_lake(&lake).await?;
        let result = self.act(|plane| plane.run_check(request, task)).await;
        self.require_lake(&lake).await?;
        result
    }

    async fn run_steps(&self, request: BatchRequest) -> Result<BatchResult, Failure> {
        let migration = request.plan.migration;
        let is_renamed = self.migration_is(migration, Migration::works_under_swapped_names);
        let Some(statements) = spark::request(&request, is_renamed) else {
            return self.act(|plane| plane.run_batch(request)).await;
        };
        let result = Box::pin(self.run_with_spark(statements, is_renamed)).await;
        let handout = Some((request.batch, request.attempt));
        let scope = StagingScope { migration, run: request.run, epoch: request.epoch, handout };
        if !request.plan.keeps_exports()
            && let Err(failure) = self.act(|plane| plane.drop_staging(scope)).await
        {
            tracing::warn!(%failure, "a staging table stays until the end of its run");
        }
        result
    }

    async fn run_with_spark(&self, statements: SparkRequest, is_renamed: bool) -> Result<BatchResult, Failure> {
        let request = statements.batch.clone();
        let outcome = self.act(|plane| plane.run_spark(statements)).await;
        // A changed source also explains a statement that failed.
        if let Some(scope) = spark::unpinned_partitions(&request.plan, request.batch) {
            let sources = SourceTables::of_plan(&request.plan).aside(is_renamed);
            let mut listings = Vec::new();
            for asked in sources.requests(scope.clone(), None) {
                listings.push(self.act(|plane| plane.list_partitions(asked)).await?);
            }
            if let Some(problem) = spark::source_change(&request.plan, &scope, &sources.unite(listings)) {
                return Err(Failure::permanent(problem));
            }
        }
        outcome?;
        self.act(|plane| plane.run_batch(request)).await
    }

    /// Removes the staging tables of a run that has ended, and of the runs before it.
    pub async fn drop_staging(&self, fence: Fence) -> Result<(), Failure> {
        if defects::is(Defect::StagingNotCollected) {
            return Ok(());
        }
        let scope = StagingScope { migration: fence.migration, run: fence.run, epoch: fence.epoch, handout: None };
        self.act(|plane| plane.drop_staging(scope)).await
    }

    /// Starts the fleet's sweep of the staging folders, if there are any. It finds the tables that no collection does: a run that
    /// ends without a failure or without a plan has none, and a node that was cut off can create a table after it.
    pub(crate) fn start_staging_sweep(self: Arc<Self>) -> Option<Task> {
        let has_staging = |one: &Connection| matches!(one, Connection::HiveServer2(server) if server.staging.is_some());
        let staging = self.config.connections.iter().filter(|(_, connection)| has_staging(connection));
        let needs: BTreeSet<Shared> = staging.map(|(name, _)| Shared::Connection(name.clone())).collect();
        if needs.is_empty() {
            return None;
        }
        Some(Task::start(async move {
            loop {
                sleep(SWEEP_INTERVAL).await;
                let is_steward = self
                    .ledger
                    .read(|state| self.steward(state, &needs) == Some(self.node) && self.may_work_on(state, &needs));
                if is_steward && let Err(failure) = self.sweep_staging().await {
                    tracing::warn!(%failure, "staging tables may be left until the next sweep");
                }
            }
        }))
    }

    /// A folder that cannot be removed does not hold up the others.
    async fn sweep_staging(&self) -> Result<(), Failure> {
        let mut outcome = Ok(());
        for id in self.act(|plane| plane.staged_migrations()).await? {
            let ended =
                self.ledger.read(|state| state.migration(id).filter(|one| one.step().is_end()).map(Migration::fence));
            if let Some(fence) = ended {
                outcome = outcome.and(self.drop_staging(fence).await);
            }
        }
        outcome
    }
}
