//! A wire that trips: it lets the machine lose its power at a chosen point of the work.
//!
//! In: calls of the data plane, a point. Out: a crash. Holds: [`Trip`], what was called since it was armed; [`Tripwire`],
//! the data plane with the wire round it. Not here: which points there are (`trial`).

use std::future::pending;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use async_trait::async_trait;
use skein_protocol::connection::{AbilitiesRequest, CatalogAbilities, CheckOptions, CheckStep};
use skein_protocol::data_plane::{
    BatchRequest, BatchResult, BatchRunner, CollectRequest, Collected, Failure, InspectRequest, LoadedTable,
    ProbeRequest, ReadRequest, RegisterRequest, Registered, ReplaceRequest, Replaced, ReserveRequest, SelectRequest,
    SourceReader, SparkRequest, StageRequest, StagedTable, StagingScope, TableReading, TargetCatalog, TargetStore,
    TombstoneRequest, WitnessRequest,
};
use skein_protocol::ids::{ConnectionName, MigrationId, TableName};
use skein_protocol::inspection::{Documentation, Inspection, SourceFile, TargetState};
use skein_protocol::lifecycle::{
    CheckAnswer, CheckRequest, CommitRequest, ContentsRequest, EntryFacts, EntryRequest, FileReadings, FindRowsRequest,
    FoundRows, ListRequest, LiveTable, ReadFilesRequest, ReadRoundRequest, SourceContents, SourceEntry, SourceListing,
    SourceViews, StageRoundRequest, StagedRound, Survey, SurveyRequest, TableFootprint, TagRequest, TargetHead,
};
use skein_protocol::plan::change::{ExistingRequest, ExistingTable};
use skein_protocol::plan::trial::{Trial, TrialResult};
use skein_protocol::plan::{Plan, PlanTarget};
use skein_protocol::witness::Answer;
use skein_testing::memory::MemoryStorage;
use skein_testing::scripted::{Call, ScriptedPlane};

/// Where the power goes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Point {
    /// At the k-th operation of the ledger's disk, from 1, since the wire was armed.
    Disk(u64),
    /// Before the n-th call of the data plane does anything, from 0.
    Before(usize),
    /// After it did everything, before its answer is heard.
    After(usize),
}

/// What the wire knows. Clones are the same wire.
#[derive(Debug, Clone)]
pub(super) struct Trip(Arc<Mutex<Inner>>);

#[derive(Debug)]
struct Inner {
    point: Option<Point>,
    storage: MemoryStorage,
    /// The call that arms it, where a call does.
    armed_by: Option<Call>,
    /// Disk operations when it was armed.
    armed_at: Option<u64>,
    calls: Vec<Call>,
}

impl Trip {
    /// A wire on a machine with this storage that nobody has armed yet. A call of the kind `armed_by` arms it.
    pub(super) fn new(point: Option<Point>, storage: &MemoryStorage, armed_by: Option<Call>) -> Self {
        let inner = Inner { point, storage: storage.clone(), armed_by, armed_at: None, calls: Vec::new() };
        Self(Arc::new(Mutex::new(inner)))
    }

    /// From now on operations and calls count; whether they did not before.
    pub(super) fn arm(&self) -> bool {
        let mut inner = self.lock();
        let first = inner.armed_at.is_none();
        if first {
            inner.arm();
        }
        first
    }

    pub(super) fn is_armed(&self) -> bool {
        self.lock().armed_at.is_some()
    }

    /// Disk operations, and calls of the data plane, since it was armed.
    pub(super) fn counted(&self) -> (u64, Vec<Call>) {
        let inner = self.lock();
        (inner.armed_at.map_or(0, |at| inner.storage.operations() - at), inner.calls.clone())
    }

    /// Counts a call; its number, once the wire is armed.
    fn enter(&self, call: Call) -> Option<usize> {
        let mut inner = self.lock();
        if inner.armed_at.is_none() && inner.armed_by == Some(call) {
            inner.arm();
        }
        inner.armed_at?;
        inner.calls.push(call);
        Some(inner.calls.len() - 1)
    }

    /// Whether the power goes here.
    fn trips(&self, at: Option<Point>) -> bool {
        let inner = self.lock();
        let trips = at.is_some() && at == inner.point;
        if trips {
            inner.storage.crash();
        }
        trips
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Inner {
    fn arm(&mut self) {
        self.armed_at = Some(self.storage.operations());
        if let Some(Point::Disk(k)) = self.point {
            self.storage.crash_at(k);
        }
    }
}

/// A data plane whose machine may lose its power before or after a call.
#[derive(Debug)]
pub(super) struct Tripwire {
    pub(super) inner: ScriptedPlane,
    pub(super) trip: Trip,
}

impl Tripwire {
    async fn pass<T>(&self, call: Call, act: impl Future<Output = Result<T, Failure>> + Send) -> Result<T, Failure> {
        let number = self.trip.enter(call);
        if self.trip.trips(number.map(Point::Before)) {
            return pending().await;
        }
        let outcome = act.await;
        if self.trip.trips(number.map(Point::After)) {
            return pending().await;
        }
        outcome
    }
}

#[async_trait]
impl SourceReader for Tripwire {
    async fn select(&self, request: SelectRequest) -> Result<Vec<TableName>, Failure> {
        self.pass(Call::Select, self.inner.select(request)).await
    }

    async fn inspect(&self, request: InspectRequest) -> Result<Inspection, Failure> {
        self.pass(Call::Inspect, self.inner.inspect(request)).await
    }

    async fn inspect_alone(&self, connection: ConnectionName, dataset: TableName) -> Result<Inspection, Failure> {
        self.pass(Call::Inspect, self.inner.inspect_alone(connection, dataset)).await
    }

    async fn documentation(
        &self,
        connection: ConnectionName,
        tables: Vec<TableName>,
    ) -> Result<Vec<Documentation>, Failure> {
        self.pass(Call::Inspect, self.inner.documentation(connection, tables)).await
    }

    async fn entries(&self, connection: ConnectionName, tables: Vec<TableName>) -> Result<Vec<EntryFacts>, Failure> {
        self.pass(Call::Inspect, self.inner.entries(connection, tables)).await
    }

    async fn views(&self, connection: ConnectionName) -> Result<SourceViews, Failure> {
        self.pass(Call::Inspect, self.inner.views(connection)).await
    }

    async fn list_source(&self, plan: Arc<Plan>) -> Result<Vec<SourceFile>, Failure> {
        self.pass(Call::ListSource, self.inner.list_source(plan)).await
    }

    async fn list_partitions(&self, request: ListRequest) -> Result<SourceListing, Failure> {
        self.pass(Call::ListSource, self.inner.list_partitions(request)).await
    }

    async fn witness(&self, request: WitnessRequest) -> Result<Answer, Failure> {
        self.pass(Call::Inspect, self.inner.witness(request)).await
    }

    async fn check_connection(&self, name: ConnectionName, options: CheckOptions) -> Result<Vec<CheckStep>, Failure> {
        self.pass(Call::Inspect, self.inner.check_connection(name, options)).await
    }

    async fn probe(&self, request: ProbeRequest) -> Result<(), Failure> {
        self.inner.probe(request).await
    }

    async fn footprints(&self, connection: ConnectionName) -> Result<Vec<TableFootprint>, Failure> {
        self.pass(Call::Select, self.inner.footprints(connection)).await
    }

    async fn source_contents(&self, request: ContentsRequest) -> Result<SourceContents, Failure> {
        self.pass(Call::ListSource, self.inner.source_contents(request)).await
    }

    async fn change_entry(&self, request: EntryRequest) -> Result<SourceEntry, Failure> {
        self.pass(Call::Replace, self.inner.change_entry(request)).await
    }
}

#[async_trait]
impl BatchRunner for Tripwire {
    async fn run_spark(&self, request: SparkRequest) -> Result<(), Failure> {
        self.pass(Call::SparkStatement, self.inner.run_spark(request)).await
    }

    async fn staged_migrations(&self) -> Result<Vec<MigrationId>, Failure> {
        self.pass(Call::ListStaging, self.inner.staged_migrations()).await
    }

    async fn drop_staging(&self, scope: StagingScope) -> Result<(), Failure> {
        self.pass(Call::DropStaging, self.inner.drop_staging(scope)).await
    }

    async fn run_batch(&self, request: BatchRequest) -> Result<BatchResult, Failure> {
        self.pass(Call::RunBatch, self.inner.run_batch(request)).await
    }

    async fn try_plan(&self, plan: Arc<Plan>, trial: Trial, memory_bytes: u64) -> Result<TrialResult, Failure> {
        self.pass(Call::Inspect, self.inner.try_plan(plan, trial, memory_bytes)).await
    }
}

#[async_trait]
impl TargetStore for Tripwire {
    async fn require_lake(&self, connection: ConnectionName, has_tables: bool) -> Result<(), Failure> {
        self.inner.require_lake(connection, has_tables).await
    }

    async fn stage(&self, request: StageRequest) -> Result<StagedTable, Failure> {
        self.pass(Call::Stage, self.inner.stage(request)).await
    }

    async fn read_staged(&self, request: ReadRequest) -> Result<TableReading, Failure> {
        self.pass(Call::ReadStaged, self.inner.read_staged(request)).await
    }

    async fn stage_round(&self, request: StageRoundRequest) -> Result<StagedRound, Failure> {
        self.pass(Call::Stage, self.inner.stage_round(request)).await
    }

    async fn read_round(&self, request: ReadRoundRequest) -> Result<TableReading, Failure> {
        self.pass(Call::ReadStaged, self.inner.read_round(request)).await
    }

    async fn cover_folder(&self, request: TombstoneRequest) -> Result<(), Failure> {
        self.inner.cover_folder(request).await
    }

    async fn stage_tombstone(&self, request: TombstoneRequest) -> Result<String, Failure> {
        self.pass(Call::StageTombstone, self.inner.stage_tombstone(request)).await
    }

    async fn survey(&self, request: SurveyRequest) -> Result<Survey, Failure> {
        self.pass(Call::ReadStaged, self.inner.survey(request)).await
    }

    async fn read_files(&self, request: ReadFilesRequest) -> Result<FileReadings, Failure> {
        self.pass(Call::ReadStaged, self.inner.read_files(request)).await
    }

    async fn find_rows(&self, request: FindRowsRequest) -> Result<FoundRows, Failure> {
        self.pass(Call::ReadStaged, self.inner.find_rows(request)).await
    }

    async fn check_table(&self, request: CheckRequest) -> Result<CheckAnswer, Failure> {
        self.pass(Call::ReadStaged, self.inner.check_table(request)).await
    }

    async fn collect(&self, request: CollectRequest) -> Result<Collected, Failure> {
        self.pass(Call::Collect, self.inner.collect(request)).await
    }
}

#[async_trait]
impl TargetCatalog for Tripwire {
    async fn load(&self, connection: ConnectionName, name: TableName) -> Result<Option<LoadedTable>, Failure> {
        self.pass(Call::Load, self.inner.load(connection, name)).await
    }

    async fn target_state(&self, connection: ConnectionName, name: TableName) -> Result<TargetState, Failure> {
        self.pass(Call::Load, self.inner.target_state(connection, name)).await
    }

    async fn target_head(&self, connection: ConnectionName, name: TableName) -> Result<Option<TargetHead>, Failure> {
        self.pass(Call::Load, self.inner.target_head(connection, name)).await
    }

    async fn existing_table(&self, request: ExistingRequest) -> Result<Option<ExistingTable>, Failure> {
        self.pass(Call::Load, self.inner.existing_table(request)).await
    }

    async fn live_table(&self, name: TableName, target: PlanTarget) -> Result<Option<LiveTable>, Failure> {
        self.pass(Call::Load, self.inner.live_table(name, target)).await
    }

    async fn reserve(&self, request: ReserveRequest) -> Result<(), Failure> {
        self.pass(Call::Register, self.inner.reserve(request)).await
    }

    async fn register(&self, request: RegisterRequest) -> Result<Registered, Failure> {
        self.pass(Call::Register, self.inner.register(request)).await
    }

    async fn replace(&self, request: ReplaceRequest) -> Result<Replaced, Failure> {
        self.pass(Call::Replace, self.inner.replace(request)).await
    }

    async fn commit_round(&self, request: CommitRequest) -> Result<(), Failure> {
        self.pass(Call::Replace, self.inner.commit_round(request)).await
    }

    async fn abilities(&self, request: AbilitiesRequest) -> Result<CatalogAbilities, Failure> {
        self.inner.abilities(request).await
    }

    async fn tag(&self, request: TagRequest) -> Result<(), Failure> {
        self.pass(Call::Replace, self.inner.tag(request)).await
    }
}
