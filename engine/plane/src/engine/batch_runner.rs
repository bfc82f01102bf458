//! The engine's calls that move rows: batches and trials, in a worker if it has workers, and Spark's statements.

use std::sync::Arc;

use async_trait::async_trait;
use skein_engine_batches::batch::{self, Counters, IdleCodecs, Work};
use skein_engine_batches::checks;
use skein_engine_batches::hiveserver2::LegacyServer;
use skein_engine_batches::spark::{self, StagingFolder};
use skein_engine_storage::blocking::{blocking, blocking_on};
use skein_engine_storage::failure::OrFailure;
use skein_engine_storage::files::{Files, Throttle, Vended};
use skein_model::connection::is_object;
use skein_model::data_plane::activity::Activity;
use skein_model::data_plane::{
    BatchRequest, BatchResult, BatchRunner, CheckResult, CheckTask, Failure, Service, SparkRequest, StagingScope,
};
use skein_model::ids::{Attempt, BatchId, BatchNo, Epoch, MigrationId, Run, StageNo};
use skein_model::plan::change::is_placed;
use skein_model::plan::trial::{Trial, TrialResult};
use skein_model::plan::{Plan, Rule};
use skein_model::problem::Code;

use super::{Engine, in_catalog};

/// A sample reads only the first rows of a file, so it must not download whole row groups.
const SAMPLED_BYTES: u64 = 8 << 20;

impl Engine {
    /// The files of a batch. Its transfers get half of its memory and an eighth, unless it needs that memory for rows.
    fn files_of(&self, request: &BatchRequest) -> Files {
        let plan = &request.plan;
        let has_set = plan.rules.iter().any(|planned| planned.rule == Rule::DropExactDuplicates);
        let only_streams = plan.stages.len() == 1 && plan.target.sort.is_empty() && !has_set;
        let downloads = request.memory_bytes / if only_streams { 2 } else { 4 };
        self.files.with_budgets(downloads, request.memory_bytes / 8)
    }

    fn throttle_of(&self, plan: &Plan) -> Option<Arc<Throttle>> {
        self.settings.batch_read_rates.get(&plan.source.connection).map(|rate| Arc::new(Throttle::new(*rate)))
    }

    fn spark_of(&self, plan: &Plan) -> Option<Arc<LegacyServer>> {
        self.legacy.get(&plan.strategy.spark.as_ref()?.connection).cloned()
    }

    /// Only the node's own process asks the catalog, so that each new worker does not ask again. A placed table exists already.
    pub(super) async fn prepare_tables(&self, plan: &Arc<Plan>) -> Result<(), Failure> {
        let target = self.target(&plan.target.connection)?;
        if !target.catalog.needs_preparation() {
            return Ok(());
        }
        let plan = Arc::clone(plan);
        in_catalog("preparing a table", move |_| {
            for table in plan.written_tables().filter(|table| !is_placed(&table.location)) {
                target.catalog.prepare(&table.name)?;
                target.catalog.accept(table, !plan.kind().is_round() && table.existing.is_none())?;
            }
            Ok(())
        })
        .await
    }

    /// The vended keys or encryption settings of the folders that a batch writes to.
    async fn credentials(&self, request: &BatchRequest) -> Result<Vec<(String, Vended)>, Failure> {
        // A worker does not load a placed table whose folders it is told.
        let placed = request.folders.values().flat_map(|folders| folders.data.iter().chain([&folders.location]));
        let noted = |folder: &String| Some((folder.clone(), Vended::Encryption(self.files.noted_encryption(folder)?)));
        let mut given: Vec<_> = placed.filter_map(noted).collect();
        for table in request.plan.written_tables().filter(|table| is_object(&table.location)) {
            let files = self.files.clone();
            let location = table.location.clone();
            let ask = move |_: &_| files.credentials(&location).or_failure("asking for credentials", &location);
            let vended = blocking_on(Activity::Catalog, "asking for credentials", ask).await?;
            given.extend(vended.map(|vended| (table.location.clone(), vended)));
        }
        Ok(given)
    }

    pub(super) async fn run_batch_here(&self, mut request: BatchRequest) -> Result<BatchResult, Failure> {
        self.locate_data(&mut request).await?;
        let keys = self.settings.masking_keys.clone();
        let counted = Arc::new(Counters::default());
        let mut files = self.files_of(&request).noting_created();
        // The final checksum compares each object in the store with the hash of the bytes that were sent.
        if request.plan.checks.final_checksum {
            files = files.keeping_small_uploads(request.memory_bytes / 32);
        }
        let (counters, batch_rows) = (Arc::clone(&counted), self.settings.batch_rows);
        let first_file = self.first_file;
        let codecs = Arc::clone(&self.codecs);
        let threads = batch::threads_for(&request, self.settings.slots);
        let progress = self.progress.clone();
        let witness = request.plan.checks.witness.as_ref();
        let legacy = witness.and_then(|witness| self.legacy.get(&witness.connection)).cloned();
        let throttle = self.throttle_of(&request.plan);
        let staging = self.spark_of(&request.plan).and_then(|server| server.config().staging.clone());
        let result = blocking("running a batch", move |cancel| {
            let (request, files, counters, progress) = (&request, &files, &counters, &progress);
            let legacy_engine = legacy.and_then(|legacy| legacy.engine());
            let work = Work {
                request,
                files,
                cancel,
                counters,
                progress,
                batch_rows,
                first_file,
                threads,
                codecs: &codecs,
                legacy_engine,
                keys: &keys,
                throttle: throttle.as_ref(),
                staging: staging.as_deref(),
            };
            let result = batch::run_batch(&work);
            // Nothing is collected before the run ends, so each attempt would take the space that was freed for it.
            if result.as_ref().is_err_and(|failure| failure.code() == Code::DiskFull)
                && let Err(error) = files.delete_created(request.plan.migration)
            {
                tracing::warn!(%error, "files of a failed batch stay until the end of its run");
            }
            result
        })
        .await;
        self.count(counted.metrics());
        counted.metrics().trace();
        result
    }

    pub(super) async fn run_check_here(
        &self,
        mut request: BatchRequest,
        task: CheckTask,
    ) -> Result<CheckResult, Failure> {
        self.locate_data(&mut request).await?;
        let files = self.files_of(&request);
        blocking("running a check batch", move |cancel| checks::run_check(&files, &request, &task, cancel)).await
    }
}

#[async_trait]
impl BatchRunner for Engine {
    /// Never in a worker: one that is stopped could not cancel its statement.
    async fn run_spark(&self, request: SparkRequest) -> Result<(), Failure> {
        let server = self.spark_of(&request.batch.plan);
        let files = self.files.clone();
        let outcome = blocking_on(Activity::Engine, "running Spark", move |cancel| {
            spark::run(server.as_deref(), &files, &request, cancel)
        })
        .await;
        outcome.map_err(|failure| failure.within(Service::Staging))
    }

    async fn staged_migrations(&self) -> Result<Vec<MigrationId>, Failure> {
        let roots: Vec<String> = self.legacy.values().filter_map(|server| server.config().staging.clone()).collect();
        let files = self.files.clone();
        blocking("listing staging tables", move |_| spark::staged_migrations(&files, &roots)).await
    }

    async fn drop_staging(&self, scope: StagingScope) -> Result<(), Failure> {
        let roots: Vec<String> = self.legacy.values().filter_map(|server| server.config().staging.clone()).collect();
        let files = self.files.clone();
        blocking("removing staging tables", move |_| {
            roots.iter().try_for_each(|root| StagingFolder::new(&files, root, scope.migration).remove(scope))
        })
        .await
        .map_err(|failure| failure.within(Service::Staging))
    }

    async fn run_batch(&self, request: BatchRequest) -> Result<BatchResult, Failure> {
        self.prepare_tables(&request.plan).await?;
        if let Some(workers) = &self.workers {
            let has_tables = !self.files.in_use(&request.plan.target.connection).is_empty();
            let (result, moved) = workers.run_batch(&request, self.credentials(&request).await?, has_tables).await;
            self.count(moved);
            moved.trace();
            return result;
        }
        self.run_batch_here(request).await
    }

    async fn run_check(&self, request: BatchRequest, task: CheckTask) -> Result<CheckResult, Failure> {
        self.prepare_tables(&request.plan).await?;
        if let Some(workers) = &self.workers {
            let has_tables = !self.files.in_use(&request.plan.target.connection).is_empty();
            return workers.run_check(&request, task, self.credentials(&request).await?, has_tables).await;
        }
        self.run_check_here(request, task).await
    }

    async fn try_plan(&self, plan: Arc<Plan>, trial: Trial, memory_bytes: u64) -> Result<TrialResult, Failure> {
        // Nothing is written, so the hand-out needs no name of its own.
        let (run, epoch, batch, attempt) =
            (Run(0), Epoch(0), BatchId { stage: StageNo(0), batch: BatchNo(0) }, Attempt(0));
        let mut request = BatchRequest {
            plan,
            run,
            epoch,
            batch,
            attempt,
            prior: Arc::default(),
            memory_bytes,
            effort: Default::default(),
            folders: Default::default(),
        };
        if let Some(workers) = &self.workers {
            let vended = if trial == Trial::Touched { self.credentials(&request).await? } else { Vec::new() };
            return workers.try_plan(&request, trial, vended).await;
        }
        self.locate_data(&mut request).await?;
        // Lake Formation may have begun to govern a table since its plan was made.
        if matches!(trial, Trial::Sample { shown: 1.. }) {
            let source = self.source(&request.plan.source.connection)?;
            let plan = request.plan.clone();
            let check =
                move |_: &_| plan.sources().iter().try_for_each(|table| source.check_lake_formation(&table.dataset));
            blocking_on(Activity::Catalog, "checking the access to a table", check).await?;
        }
        let files = match trial {
            Trial::Touched | Trial::Measure => self.files_of(&request),
            _ => self.files.with_budgets(SAMPLED_BYTES, 0),
        };
        // This trial reads the whole source.
        let throttle = if trial == Trial::Touched { self.throttle_of(&request.plan) } else { None };
        let settings = self.settings.clone();
        let progress = self.progress.clone();
        blocking_on(Activity::Source, "trying the rules", move |cancel| {
            let (request, files, counters, progress) = (&request, &files, &Counters::default(), &progress);
            let (batch_rows, keys) = (settings.batch_rows, &settings.masking_keys);
            batch::try_plan(
                &Work {
                    request,
                    files,
                    cancel,
                    counters,
                    progress,
                    batch_rows,
                    first_file: 0,
                    threads: 1,
                    codecs: &IdleCodecs::default(),
                    legacy_engine: None,
                    keys,
                    throttle: throttle.as_ref(),
                    staging: None,
                },
                &trial,
            )
        })
        .await
    }
}
