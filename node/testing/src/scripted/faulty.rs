//! Faults round any data plane: what catalogs, stores and sources do wrong, done to a plane that is honest.
//!
//! In: calls, scripted faults, weather. Out: the plane's own answers, or what goes wrong instead. Holds: [`Faulty`]. Faults that
//! change bytes behind a plane's back are for those who know where its bytes are: they never strike here. Not here: the
//! scripted world, which has a plane of its own (`plane`).

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use skein_model::connection::{AbilitiesRequest, CatalogAbilities, CheckOptions, CheckStep, StorageIdentity};
use skein_model::data_plane::{
    BatchRequest, BatchResult, BatchRunner, CheckAnswer, CheckRequest, CheckResult, CheckTask, CheckedFiles,
    ClearRemains, CollectRequest, Collected, CommitRequest, DataPlane, Failure, FileReadings, FindRowsRequest,
    FolderContents, FoundRows, InspectRequest, LoadedTable, ProbeRequest, PurgeRequest, ReadFilesRequest, ReadRequest,
    ReadRoundRequest, RegisterRequest, Registered, ReplaceRequest, Replaced, ReserveRequest, SelectRequest,
    SourceReader, SparkRequest, StageRequest, StageRoundRequest, StagedRound, StagedTable, StagingScope, Survey,
    SurveyRequest, TableReading, TargetCatalog, TargetStore, TombstoneRequest, WitnessRequest,
};
use skein_model::ids::{ConnectionName, MigrationId, TableName};
use skein_model::inspection::{Inspection, TargetState};
use skein_model::plan::change::{ExistingRequest, ExistingTable};
use skein_model::plan::trial::{Trial, TrialResult};
use skein_model::plan::{Plan, PlanTarget};
use skein_model::round::{
    ContentsRequest, EntryFacts, EntryRequest, ListRequest, LiveTable, SourceContents, SourceEntry, SourceListing,
    SourceViews, TableFootprint, TagRequest, TargetHead,
};
use skein_model::source::{Documentation, SourceFiles};
use skein_model::witness::Answer;
use tokio::time::{Instant, sleep};

use super::faults::fault::{Call, Effect, Fault, Hold};
use super::faults::weather::Storm;
use super::faults::{Faults, Strike};

/// Sees the calls that reach the plane within a [`Faulty`]. It can stop a call by never returning, as a loss of power would.
#[async_trait]
pub trait CallWatcher: Send + Sync {
    /// Runs before a call does anything. Returns a number for the call, if the watcher wants to see its end.
    async fn before(&self, call: Call) -> Option<usize>;

    /// Runs after the call with this number has done everything, and before its caller gets the answer.
    async fn after(&self, number: usize);
}

/// A data plane with faults round it. Clones share plane and faults.
pub struct Faulty<P> {
    inner: Arc<P>,
    shared: Arc<Shared>,
    watcher: Option<Arc<dyn CallWatcher>>,
}

struct Shared {
    began: Instant,
    faults: Mutex<Faults>,
}

impl<P> Clone for Faulty<P> {
    fn clone(&self) -> Self {
        Self { inner: self.inner.clone(), shared: self.shared.clone(), watcher: self.watcher.clone() }
    }
}

impl<P> fmt::Debug for Faulty<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Faulty").field("faults", &self.shared.lock()).finish_non_exhaustive()
    }
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, Faults> {
        self.faults.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<P: DataPlane> Faulty<P> {
    /// An honest plane with nothing wrong yet; when it storms follows from `seed`.
    #[must_use]
    pub fn new(inner: P, seed: u64) -> Self {
        let shared = Shared { began: Instant::now(), faults: Mutex::new(Faults::new(seed)) };
        Self { inner: Arc::new(inner), shared: Arc::new(shared), watcher: None }
    }

    /// Shows the calls to a watcher.
    #[must_use]
    pub fn watched_by(self, watcher: Arc<dyn CallWatcher>) -> Self {
        Self { watcher: Some(watcher), ..self }
    }

    /// Lets something go wrong.
    pub fn fault(&self, fault: Fault) {
        self.shared.lock().add(fault);
    }

    /// Holds the calls of this kind for one table, before they do anything, until it is released.
    #[must_use]
    pub fn hold(&self, call: Call, table: Option<&TableName>) -> Hold {
        let (hold, fault) = Hold::of(call, table);
        self.fault(fault);
        hold
    }

    /// Lets the weather turn bad for a while; times are since this was made.
    pub fn storm(&self, storm: Storm) {
        self.shared.lock().storm(storm);
    }

    /// Lets everything go well from now on. What is late still comes.
    pub fn heal(&self) {
        self.shared.lock().heal();
    }

    /// How often each kind of thing went wrong, counted when it took effect.
    #[must_use]
    pub fn inflicted(&self) -> BTreeMap<&'static str, u64> {
        self.shared.lock().inflicted().clone()
    }

    fn count(&self, name: &'static str) {
        self.shared.lock().count(name);
    }

    /// Begins a call: what goes wrong with it, beyond what was done already.
    async fn enter(&self, call: Call, table: Option<&TableName>) -> Result<Option<Strike>, Failure> {
        let strike = self.shared.lock().strike(call, table, self.shared.began.elapsed());
        let Some(Strike { effect, name }) = &strike else { return Ok(None) };
        match effect {
            Effect::Fail(failure) => {
                self.count(name);
                return Err(failure.clone());
            }
            Effect::Panic => {
                self.count(name);
                panic!("a scripted panic");
            }
            Effect::Slow(longer) => {
                self.count(name);
                sleep(*longer).await;
            }
            Effect::Hold(gate) => gate.clone().pass().await,
            _ => {}
        }
        Ok(strike)
    }

    /// Passes a call on to the inner plane, in sight of the watcher.
    async fn forward<T>(&self, call: Call, act: impl Future<Output = T> + Send) -> T {
        let Some(watcher) = &self.watcher else { return act.await };
        let number = watcher.before(call).await;
        let outcome = act.await;
        if let Some(number) = number {
            watcher.after(number).await;
        }
        outcome
    }

    /// Makes a call with whatever goes wrong with any.
    async fn call<T>(
        &self,
        call: Call,
        table: Option<&TableName>,
        act: impl Future<Output = Result<T, Failure>> + Send,
    ) -> Result<(T, Option<Strike>), Failure> {
        let strike = self.enter(call, table).await?;
        let answer = self.forward(call, act).await?;
        match strike {
            Some(Strike { effect: Effect::FailAfter(failure) | Effect::HalfWay(failure), name }) => {
                self.count(name);
                Err(failure)
            }
            strike => Ok((answer, strike)),
        }
    }

    /// What a change of a name meets that other calls do not: an answer without a change, or a change without an answer.
    fn changed<T>(
        &self,
        strike: Option<&Strike>,
        refused: impl FnOnce() -> T,
        late: impl FnOnce(Duration, &'static str),
    ) -> Option<Result<T, Failure>> {
        match strike {
            Some(Strike { effect: Effect::Conflict, name }) => {
                self.count(name);
                Some(Ok(refused()))
            }
            Some(Strike { effect: Effect::LateBy(failure, after), name }) => {
                late(*after, name);
                Some(Err(failure.clone()))
            }
            _ => None,
        }
    }

    fn after<T>(&self, strike: Option<Strike>, answer: T) -> Result<T, Failure> {
        match strike {
            Some(Strike { effect: Effect::FailAfter(failure), name }) => {
                self.count(name);
                Err(failure)
            }
            _ => Ok(answer),
        }
    }
}

#[async_trait]
impl<P: DataPlane> SourceReader for Faulty<P> {
    async fn select(&self, request: SelectRequest) -> Result<Vec<TableName>, Failure> {
        Ok(self.call(Call::Select, None, self.inner.select(request)).await?.0)
    }

    async fn inspect(&self, request: InspectRequest) -> Result<Inspection, Failure> {
        let dataset = request.dataset.clone();
        Ok(self.call(Call::Inspect, Some(&dataset), self.inner.inspect(request)).await?.0)
    }

    async fn inspect_alone(&self, connection: ConnectionName, dataset: TableName) -> Result<Inspection, Failure> {
        Ok(self.call(Call::Inspect, None, self.inner.inspect_alone(connection, dataset)).await?.0)
    }

    async fn documentation(
        &self,
        connection: ConnectionName,
        tables: Vec<TableName>,
    ) -> Result<Vec<Documentation>, Failure> {
        Ok(self.call(Call::Inspect, None, self.inner.documentation(connection, tables)).await?.0)
    }

    async fn entries(&self, connection: ConnectionName, tables: Vec<TableName>) -> Result<Vec<EntryFacts>, Failure> {
        Ok(self.call(Call::Inspect, None, self.inner.entries(connection, tables)).await?.0)
    }

    async fn views(&self, connection: ConnectionName) -> Result<SourceViews, Failure> {
        Ok(self.call(Call::Inspect, None, self.inner.views(connection)).await?.0)
    }

    async fn list_source(&self, plan: Arc<Plan>) -> Result<SourceFiles, Failure> {
        let dataset = plan.source.dataset.clone();
        Ok(self.call(Call::ListSource, Some(&dataset), self.inner.list_source(plan)).await?.0)
    }

    async fn list_partitions(&self, request: ListRequest) -> Result<SourceListing, Failure> {
        let dataset = request.dataset.clone();
        Ok(self.call(Call::ListSource, Some(&dataset), self.inner.list_partitions(request)).await?.0)
    }

    async fn witness(&self, request: WitnessRequest) -> Result<Answer, Failure> {
        Ok(self.call(Call::Inspect, None, self.inner.witness(request)).await?.0)
    }

    async fn check_connection(&self, name: ConnectionName, options: CheckOptions) -> Result<Vec<CheckStep>, Failure> {
        Ok(self.call(Call::Inspect, None, self.inner.check_connection(name, options)).await?.0)
    }

    async fn probe(&self, request: ProbeRequest) -> Result<(), Failure> {
        self.inner.probe(request).await
    }

    async fn identify(&self, connection: ConnectionName) -> Result<StorageIdentity, Failure> {
        self.inner.identify(connection).await
    }

    async fn identify_file(&self, location: String) -> Result<Option<StorageIdentity>, Failure> {
        self.inner.identify_file(location).await
    }

    async fn probe_scratch(&self) -> Result<(), Failure> {
        self.inner.probe_scratch().await
    }

    async fn footprints(&self, connection: ConnectionName) -> Result<Vec<TableFootprint>, Failure> {
        Ok(self.call(Call::Select, None, self.inner.footprints(connection)).await?.0)
    }

    async fn source_contents(&self, request: ContentsRequest) -> Result<SourceContents, Failure> {
        Ok(self.call(Call::ListSource, None, self.inner.source_contents(request)).await?.0)
    }

    async fn change_entry(&self, request: EntryRequest) -> Result<SourceEntry, Failure> {
        Ok(self.call(Call::Replace, None, self.inner.change_entry(request)).await?.0)
    }
}

#[async_trait]
impl<P: DataPlane> BatchRunner for Faulty<P> {
    async fn run_spark(&self, request: SparkRequest) -> Result<(), Failure> {
        let dataset = request.batch.plan.source.dataset.clone();
        self.call(Call::SparkStatement, Some(&dataset), self.inner.run_spark(request)).await.map(drop)
    }

    async fn staged_migrations(&self) -> Result<Vec<MigrationId>, Failure> {
        Ok(self.call(Call::ListStaging, None, self.inner.staged_migrations()).await?.0)
    }

    async fn drop_staging(&self, scope: StagingScope) -> Result<(), Failure> {
        self.call(Call::DropStaging, None, self.inner.drop_staging(scope)).await.map(drop)
    }

    async fn run_batch(&self, request: BatchRequest) -> Result<BatchResult, Failure> {
        let dataset = request.plan.source.dataset.clone();
        let (mut result, strike) = self.call(Call::RunBatch, Some(&dataset), self.inner.run_batch(request)).await?;
        if let Some(Strike { effect: Effect::Misread, name }) = strike
            && let Some(fewer) = result.evidence.found.rows.checked_sub(1)
        {
            self.count(name);
            result.evidence.found.rows = fewer;
        }
        Ok(result)
    }

    async fn run_check(&self, request: BatchRequest, task: CheckTask) -> Result<CheckResult, Failure> {
        let dataset = request.plan.source.dataset.clone();
        Ok(self.call(Call::RunCheck, Some(&dataset), self.inner.run_check(request, task)).await?.0)
    }

    async fn try_plan(&self, plan: Arc<Plan>, trial: Trial, memory_bytes: u64) -> Result<TrialResult, Failure> {
        Ok(self.call(Call::Inspect, None, self.inner.try_plan(plan, trial, memory_bytes)).await?.0)
    }
}

#[async_trait]
impl<P: DataPlane> TargetStore for Faulty<P> {
    async fn require_lake(&self, connection: ConnectionName, has_tables: bool) -> Result<(), Failure> {
        self.inner.require_lake(connection, has_tables).await
    }

    async fn stage(&self, request: StageRequest) -> Result<(StagedTable, CheckedFiles), Failure> {
        let dataset = request.plan.source.dataset.clone();
        Ok(self.call(Call::Stage, Some(&dataset), self.inner.stage(request)).await?.0)
    }

    async fn read_staged(&self, request: ReadRequest) -> Result<TableReading, Failure> {
        let (dataset, location) = (request.plan.source.dataset.clone(), request.table.metadata_location.clone());
        let (mut reading, strike) =
            self.call(Call::ReadStaged, Some(&dataset), self.inner.read_staged(request)).await?;
        if let Some(Strike { effect: Effect::Misread, name }) = strike {
            self.count(name);
            reading.file_differences.push(format!("a file of {location} reads with other content than was recorded"));
        }
        Ok(reading)
    }

    async fn stage_round(&self, request: StageRoundRequest) -> Result<(StagedRound, CheckedFiles), Failure> {
        let dataset = request.added.plan.source.dataset.clone();
        Ok(self.call(Call::Stage, Some(&dataset), self.inner.stage_round(request)).await?.0)
    }

    async fn read_round(&self, request: ReadRoundRequest) -> Result<TableReading, Failure> {
        let dataset = request.added.plan.source.dataset.clone();
        Ok(self.call(Call::ReadStaged, Some(&dataset), self.inner.read_round(request)).await?.0)
    }

    async fn folder_contents(&self, location: String) -> Result<FolderContents, Failure> {
        self.inner.folder_contents(location).await
    }

    async fn cover_folder(&self, request: TombstoneRequest) -> Result<(), Failure> {
        self.inner.cover_folder(request).await
    }

    async fn stage_tombstone(&self, request: TombstoneRequest) -> Result<String, Failure> {
        let dataset = request.plan.source.dataset.clone();
        Ok(self.call(Call::StageTombstone, Some(&dataset), self.inner.stage_tombstone(request)).await?.0)
    }

    async fn survey(&self, request: SurveyRequest) -> Result<Survey, Failure> {
        Ok(self.call(Call::ReadStaged, None, self.inner.survey(request)).await?.0)
    }

    async fn read_files(&self, request: ReadFilesRequest) -> Result<FileReadings, Failure> {
        Ok(self.call(Call::ReadStaged, None, self.inner.read_files(request)).await?.0)
    }

    async fn find_rows(&self, request: FindRowsRequest) -> Result<FoundRows, Failure> {
        Ok(self.call(Call::ReadStaged, None, self.inner.find_rows(request)).await?.0)
    }

    async fn check_table(&self, request: CheckRequest) -> Result<CheckAnswer, Failure> {
        Ok(self.call(Call::ReadStaged, None, self.inner.check_table(request)).await?.0)
    }

    async fn purge(&self, request: PurgeRequest) -> Result<ClearRemains, Failure> {
        Ok(self.call(Call::Collect, None, self.inner.purge(request)).await?.0)
    }

    async fn collect(&self, request: CollectRequest) -> Result<Collected, Failure> {
        Ok(self.call(Call::Collect, None, self.inner.collect(request)).await?.0)
    }
}

#[async_trait]
impl<P: DataPlane> TargetCatalog for Faulty<P> {
    async fn load(&self, connection: ConnectionName, name: TableName) -> Result<Option<LoadedTable>, Failure> {
        let target = name.clone();
        Ok(self.call(Call::Load, Some(&target), self.inner.load(connection, name)).await?.0)
    }

    async fn target_state(&self, connection: ConnectionName, name: TableName) -> Result<TargetState, Failure> {
        Ok(self.call(Call::Load, None, self.inner.target_state(connection, name)).await?.0)
    }

    async fn target_head(&self, connection: ConnectionName, name: TableName) -> Result<Option<TargetHead>, Failure> {
        let target = name.clone();
        Ok(self.call(Call::Load, Some(&target), self.inner.target_head(connection, name)).await?.0)
    }

    async fn existing_table(&self, request: ExistingRequest) -> Result<Option<ExistingTable>, Failure> {
        Ok(self.call(Call::Load, None, self.inner.existing_table(request)).await?.0)
    }

    async fn live_table(&self, name: TableName, target: PlanTarget) -> Result<Option<LiveTable>, Failure> {
        Ok(self.call(Call::Load, None, self.inner.live_table(name, target)).await?.0)
    }

    async fn reserve(&self, request: ReserveRequest) -> Result<(), Failure> {
        self.forward(Call::Register, self.inner.reserve(request)).await
    }

    async fn register(&self, request: RegisterRequest) -> Result<Registered, Failure> {
        let target = request.name.clone();
        let strike = self.enter(Call::Register, Some(&target)).await?;
        let late = |after: Duration, name| {
            let (faulty, request) = (self.clone(), request.clone());
            tokio::spawn(async move {
                sleep(after).await;
                faulty.count(name);
                if let Err(failure) = faulty.inner.register(request).await {
                    tracing::debug!(%failure, "a late registration came to nothing");
                }
            });
        };
        if let Some(answer) = self.changed(strike.as_ref(), || Registered::NameTaken, late) {
            return answer;
        }
        let answer = self.forward(Call::Register, self.inner.register(request)).await?;
        self.after(strike, answer)
    }

    async fn replace(&self, request: ReplaceRequest) -> Result<Replaced, Failure> {
        let target = request.name.clone();
        let strike = self.enter(Call::Replace, Some(&target)).await?;
        let late = |after: Duration, name| {
            let (faulty, request) = (self.clone(), request.clone());
            tokio::spawn(async move {
                sleep(after).await;
                faulty.count(name);
                if let Err(failure) = faulty.inner.replace(request).await {
                    tracing::debug!(%failure, "a late replacement came to nothing");
                }
            });
        };
        // Nobody was there: what is found is what was expected.
        let refused = || Replaced::Differs { found: Some(request.expected.clone()) };
        if let Some(answer) = self.changed(strike.as_ref(), refused, late) {
            return answer;
        }
        let answer = self.forward(Call::Replace, self.inner.replace(request)).await?;
        self.after(strike, answer)
    }

    async fn commit_round(&self, request: CommitRequest) -> Result<(), Failure> {
        let strike = self.enter(Call::Replace, Some(&request.name)).await?;
        let late = |after: Duration, name| {
            let (faulty, request) = (self.clone(), request.clone());
            tokio::spawn(async move {
                sleep(after).await;
                faulty.count(name);
                if let Err(failure) = faulty.inner.commit_round(request).await {
                    tracing::debug!(%failure, "a late commit came to nothing");
                }
            });
        };
        if let Some(answer) = self.changed(strike.as_ref(), || (), late) {
            return answer;
        }
        self.forward(Call::Replace, self.inner.commit_round(request)).await?;
        self.after(strike, ())
    }

    async fn abilities(&self, request: AbilitiesRequest) -> Result<CatalogAbilities, Failure> {
        self.inner.abilities(request).await
    }

    async fn tag(&self, request: TagRequest) -> Result<(), Failure> {
        self.call(Call::Replace, None, self.inner.tag(request)).await.map(drop)
    }
}
