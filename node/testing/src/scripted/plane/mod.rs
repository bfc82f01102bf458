//! The data plane over a [`World`]. Time passes before, between and after the steps of a call.

mod catalog;

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use skein_model::connection::{CheckOptions, CheckStep, StorageIdentity};
use skein_model::data_plane::activity::{Activity, ActivityGauge};
use skein_model::data_plane::traffic::{StoreCounts, TrafficSide};
use skein_model::data_plane::{
    BatchRequest, BatchResult, BatchRunner, CheckAnswer, CheckRequest, CheckResult, CheckTask, ClearRemains,
    CollectRequest, Collected, Failure, FileReadings, FindRowsRequest, FolderContents, FoundRows, InspectRequest,
    ProbeRequest, PurgeRequest, ReadFilesRequest, ReadRequest, SelectRequest, SourceReader, SparkRequest, StageRequest,
    StagedMetadata, StagingScope, Survey, SurveyRequest, TableReading, TargetStore, TombstoneRequest, WitnessRequest,
};
use skein_model::ids::{ConnectionName, MigrationId, TableName};
use skein_model::inspection::Inspection;
use skein_model::plan::trial::{Trial, TrialResult};
use skein_model::plan::{Plan, SparkRole};
use skein_model::problem::Code;
use skein_model::round::{
    ContentsRequest, EntryFacts, EntryRequest, ListRequest, SourceContents, SourceEntry, SourceListing, SourceViews,
    TableFootprint,
};
use skein_model::source::{Documentation, SourceFiles};
use skein_model::witness::Answer;
use tokio::time::sleep;

use super::batch;
use super::data::rows::refuse;
use super::faults::Strike;
use super::faults::fault::{Call, Effect};
use super::operations::{checks, existing, footprints, rounds, tables};
use super::state::source::Change;
use super::state::{Inner, NameChange, entries, spark};
use super::statements::AwaitedStatement;
use super::world::World;

/// A call in an ambush waits for so long, so that whoever laid it can stop the machine right there.
const AMBUSHED: Duration = Duration::from_millis(10);
/// What a source that grows under a call gets.
const GROWN: u64 = 4711;

/// Moves rows in a scripted world.
#[derive(Debug, Clone)]
pub struct ScriptedPlane {
    world: World,
    machine: Option<usize>,
}

impl ScriptedPlane {
    /// A data plane in this world.
    #[must_use]
    pub fn new(world: World) -> Self {
        Self { world, machine: None }
    }

    /// The data plane of a machine in this world.
    #[must_use]
    pub fn at(world: World, machine: usize) -> Self {
        Self { world, machine: Some(machine) }
    }

    /// Waits to be stopped.
    async fn wait_in_ambush(&self) {
        self.world.lock().kill(self.machine.unwrap_or_default());
        sleep(AMBUSHED).await;
    }

    /// Begins a call: lets time pass; what goes wrong with it, and whether its machine is to be stopped after it.
    async fn enter(&self, call: Call, table: Option<&TableName>) -> (Option<Strike>, bool) {
        sleep(self.world.duration()).await;
        self.world.wait_for_mounts(self.machine).await;
        let (before, after) = self.world.lock().ambushed(call, self.machine);
        if before {
            self.wait_in_ambush().await;
        }
        (self.strike(call, table).await, after)
    }

    /// A batch costs one write, and an inspection one listing. Every other call costs one read of the target.
    fn count(call: Call) {
        let Some(meter) = ActivityGauge::current_meter() else { return };
        let none = StoreCounts::default();
        match call {
            Call::RunBatch => meter.count(TrafficSide::Target, StoreCounts { writes: 1, ..none }),
            Call::Inspect => meter.count(TrafficSide::Source, StoreCounts { listings: 1, ..none }),
            _ => meter.count(TrafficSide::Target, StoreCounts { reads: 1, ..none }),
        }
    }

    async fn strike(&self, call: Call, table: Option<&TableName>) -> Option<Strike> {
        Self::count(call);
        let strike = self.world.lock().enter(self.machine, call, table)?;
        match &strike.effect {
            Effect::Hold(gate) => gate.clone().pass().await,
            Effect::Slow(longer) => {
                self.world.lock().faults.count(strike.name);
                sleep(*longer).await;
            }
            Effect::WaitFor(activity, time) => {
                // As in the engine, a throttle holds a batch up only while it reads its source.
                let _reading = (*activity == Activity::ReadLimit).then(|| Activity::Source.begin());
                let _mark = activity.begin();
                sleep(*time).await;
            }
            Effect::Kill => {
                self.kill(call, table, strike.name);
                // The machine goes down with this call under way.
                return pending().await;
            }
            _ => {}
        }
        Some(strike)
    }

    fn kill(&self, call: Call, table: Option<&TableName>, name: &'static str) {
        let mut inner = self.world.lock();
        inner.faults.count(name);
        inner.note(self.machine, &format!("{call:?} {}: takes its machine down", shown(table)));
        inner.kill(self.machine.unwrap_or_default());
    }

    /// Makes one call in one step, with whatever goes wrong.
    async fn call<T>(
        &self,
        call: Call,
        table: Option<&TableName>,
        act: impl FnOnce(&mut Inner, Option<&Strike>) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let _mark = call.activity().begin();
        let (strike, stops) = self.enter(call, table).await;
        let outcome = {
            let mut inner = self.world.lock();
            let outcome = match self.begin(&mut inner, call, table, strike.as_ref()) {
                Ok(()) => inner.seen_from(self.machine, call, |inner| act(inner, strike.as_ref())),
                Err(failure) => Err(failure),
            };
            self.end(&mut inner, call, table, strike.as_ref(), outcome)
        };
        if stops {
            self.wait_in_ambush().await;
        }
        sleep(self.world.duration()).await;
        outcome
    }

    /// What a fault does before anything else.
    fn begin(
        &self,
        inner: &mut Inner,
        call: Call,
        table: Option<&TableName>,
        strike: Option<&Strike>,
    ) -> Result<(), Failure> {
        match strike {
            Some(Strike { effect: Effect::Fail(failure), name }) => {
                inner.faults.count(name);
                Err(failure.clone())
            }
            Some(Strike { effect: Effect::Panic, name }) => {
                inner.faults.count(name);
                inner.note(self.machine, &format!("{call:?} {}: panic", shown(table)));
                panic!("a scripted panic");
            }
            _ => Ok(()),
        }
    }

    /// What a fault does afterwards, and the call's line in the trace.
    fn end<T>(
        &self,
        inner: &mut Inner,
        call: Call,
        table: Option<&TableName>,
        strike: Option<&Strike>,
        outcome: Result<T, Failure>,
    ) -> Result<T, Failure> {
        let outcome = match (strike, outcome) {
            (Some(Strike { effect: Effect::FailAfter(failure), name }), Ok(_)) => {
                inner.faults.count(name);
                if call == Call::Register {
                    inner.record.mark("answer to a registration lost");
                }
                Err(failure.clone())
            }
            (_, outcome) => outcome,
        };
        let said = match &outcome {
            Ok(_) => "done".to_owned(),
            Err(failure) => format!("{} {:?}", failure.code(), failure.outcome),
        };
        inner.note(self.machine, &format!("{call:?} {}: {said}", shown(table)));
        if let (Some(Strike { effect: Effect::GrowSource, .. }), Some(table)) = (strike, table)
            && let Some(source) = inner.sources.get_mut(table)
        {
            source.change(&Change::Append(vec![GROWN]));
        }
        outcome
    }

    /// Asks the catalog to change what a name points at; `None` when the answer is lost and the change comes later.
    fn change_name(&self, inner: &mut Inner, change: NameChange, strike: Option<&Strike>) -> Result<bool, Failure> {
        let change = NameChange { machine: self.machine, ..change };
        match strike {
            Some(Strike { effect: Effect::Late(failure), name }) => {
                inner.later(change, None, name);
                Err(failure.clone())
            }
            Some(Strike { effect: Effect::LateBy(failure, after), name }) => {
                inner.later(change, Some(*after), name);
                Err(failure.clone())
            }
            Some(Strike { effect: Effect::Conflict, name }) => {
                inner.faults.count(name);
                Ok(false)
            }
            _ => Ok(inner.change_name(&change)),
        }
    }
}

fn unscripted<T>(what: &str) -> Result<T, Failure> {
    Err(refuse(Code::ConnectionKind, what, "the scripted world has none"))
}

fn shown(table: Option<&TableName>) -> String {
    table.map_or_else(|| "-".to_owned(), ToString::to_string)
}

#[async_trait]
impl SourceReader for ScriptedPlane {
    async fn select(&self, _: SelectRequest) -> Result<Vec<TableName>, Failure> {
        let names = |inner: &Inner| inner.sources.keys().filter(|name| inner.source(name).is_some()).cloned().collect();
        self.call(Call::Select, None, |inner, _| Ok(names(inner))).await
    }

    async fn inspect(&self, request: InspectRequest) -> Result<Inspection, Failure> {
        let dataset = request.dataset.clone();
        self.call(Call::Inspect, Some(&dataset), |inner, _| tables::inspect(inner, request)).await
    }

    async fn inspect_alone(&self, connection: ConnectionName, dataset: TableName) -> Result<Inspection, Failure> {
        let target = dataset.clone();
        let target_connection = ConnectionName::from(super::LAKE);
        let (scope, reading) = Default::default();
        self.inspect(InspectRequest {
            connection,
            dataset,
            target_connection,
            target,
            scope,
            reading,
            known_target: None,
        })
        .await
    }

    async fn documentation(&self, _: ConnectionName, tables: Vec<TableName>) -> Result<Vec<Documentation>, Failure> {
        Ok(vec![Documentation::default(); tables.len()])
    }

    async fn entries(&self, _: ConnectionName, tables: Vec<TableName>) -> Result<Vec<EntryFacts>, Failure> {
        Ok(vec![EntryFacts { can_rename: Some(true), has_grants: Some(false) }; tables.len()])
    }

    async fn spark_tables(&self, _: ConnectionName, _: Vec<TableName>) -> Result<Vec<TableName>, Failure> {
        Ok(Vec::new())
    }

    async fn plain_views(&self, _: ConnectionName, _: Vec<TableName>) -> Result<Vec<TableName>, Failure> {
        Ok(Vec::new())
    }

    async fn views(&self, _: SelectRequest) -> Result<SourceViews, Failure> {
        Ok(SourceViews::new())
    }

    async fn list_source(&self, plan: Arc<Plan>) -> Result<SourceFiles, Failure> {
        let dataset = &plan.source.dataset;
        self.call(Call::ListSource, Some(dataset), |inner, _| tables::list_source(inner, &plan)).await
    }

    async fn list_partitions(&self, request: ListRequest) -> Result<SourceListing, Failure> {
        self.call(Call::ListSource, Some(&request.dataset), |inner, _| rounds::list_partitions(inner, &request)).await
    }

    async fn witness(&self, _: WitnessRequest) -> Result<Answer, Failure> {
        unscripted("a witness")
    }

    async fn check_connection(&self, _: ConnectionName, _: CheckOptions) -> Result<Vec<CheckStep>, Failure> {
        unscripted("a check of a connection")
    }

    async fn probe(&self, request: ProbeRequest) -> Result<(), Failure> {
        self.world.wait_for_mounts(self.machine).await;
        self.world.lock().hosts.probe(self.machine, &request)?;
        self.world.lock().faults.probe(&request)
    }

    async fn identify(&self, connection: ConnectionName) -> Result<StorageIdentity, Failure> {
        self.world.wait_for_mounts(self.machine).await;
        self.world.lock().hosts.identify(self.machine, &connection)
    }

    async fn identify_file(&self, _: String) -> Result<Option<StorageIdentity>, Failure> {
        self.world.wait_for_mounts(self.machine).await;
        Ok(Some(StorageIdentity::default()))
    }

    async fn archived(&self, _: Vec<String>) -> Result<Vec<usize>, Failure> {
        Ok(Vec::new())
    }

    async fn probe_scratch(&self) -> Result<(), Failure> {
        self.world.lock().hosts.probe_scratch(self.machine)
    }

    async fn footprints(&self, connection: ConnectionName) -> Result<Vec<TableFootprint>, Failure> {
        self.call(Call::Select, None, |inner, _| Ok(footprints::footprints(inner, &connection))).await
    }

    async fn source_contents(&self, request: ContentsRequest) -> Result<SourceContents, Failure> {
        self.call(Call::ListSource, Some(&request.dataset), |inner, _| footprints::contents(inner, &request)).await
    }

    async fn change_entry(&self, request: EntryRequest) -> Result<SourceEntry, Failure> {
        self.call(Call::Replace, Some(&request.dataset), |inner, strike| entries::change(inner, &request, strike)).await
    }
}

#[async_trait]
impl BatchRunner for ScriptedPlane {
    async fn run_spark(&self, request: SparkRequest) -> Result<(), Failure> {
        let table = Some(&request.batch.plan.source.dataset);
        let create = |inner: &mut Inner, _: Option<&Strike>| {
            inner.spark.create_tables(&request);
            Ok(())
        };
        self.call(Call::SparkSession, table, create).await?;
        let mut statement = AwaitedStatement::start(&self.world, &request);
        let execute = |inner: &mut Inner, strike: Option<&Strike>| {
            statement.end();
            spark::execute(inner, &request, strike)
        };
        let outcome = self.call(Call::SparkStatement, table, execute).await;
        // A refused statement has ended too.
        statement.end();
        outcome
    }

    async fn staged_migrations(&self) -> Result<Vec<MigrationId>, Failure> {
        self.call(Call::ListStaging, None, |inner, _| Ok(inner.spark.migrations())).await
    }

    async fn drop_staging(&self, scope: StagingScope) -> Result<(), Failure> {
        let remove = |inner: &mut Inner, _: Option<&Strike>| {
            spark::drop_staging(inner, scope);
            Ok(())
        };
        self.call(Call::DropStaging, None, remove).await
    }

    async fn run_batch(&self, request: BatchRequest) -> Result<BatchResult, Failure> {
        let (call, plan) = (Call::RunBatch, request.plan.clone());
        let _mark = call.activity().begin();
        let table = Some(&plan.source.dataset);
        let (strike, stops) = self.enter(call, table).await;
        let strike = strike.as_ref();
        let begun = {
            let mut inner = self.world.lock();
            let begun = self.begin(&mut inner, call, table, strike);
            begun.and_then(|()| inner.seen_from(self.machine, call, |inner| batch::read(inner, &request, strike)))
        };
        let outcome = match begun {
            Err(failure) => Err(failure),
            Ok(mut running) => loop {
                sleep(self.world.duration()).await;
                let mut inner = self.world.lock();
                match batch::write_one(&mut inner, self.machine, &request, &mut running, strike) {
                    Ok(true) => {}
                    Ok(false) => break batch::finish(&mut inner, &request, running, strike),
                    Err(failure) => break Err(failure),
                }
            },
        };
        let outcome = self.end(&mut self.world.lock(), call, table, strike, outcome);
        if stops {
            self.wait_in_ambush().await;
        }
        sleep(self.world.duration()).await;
        outcome
    }

    async fn run_check(&self, request: BatchRequest, task: CheckTask) -> Result<CheckResult, Failure> {
        let dataset = &request.plan.source.dataset;
        self.call(Call::RunCheck, Some(dataset), |inner, _| Ok(checks::run(inner, self.machine, &request, task))).await
    }

    async fn try_plan(&self, plan: Arc<Plan>, trial: Trial, _: u64) -> Result<TrialResult, Failure> {
        let answer = |inner: &mut Inner, _: Option<&Strike>| match trial {
            Trial::Touched if plan.strategy.spark_role() == Some(SparkRole::Reads) => Ok(TrialResult::default()),
            Trial::Touched => Ok(TrialResult { touched: existing::touched(inner, &plan)?, ..TrialResult::default() }),
            Trial::Sample { shown: 0 } => Ok(TrialResult::default()),
            Trial::Scan(_) if inner.allows_scans => Ok(TrialResult::default()),
            _ => unscripted("a trial that shows rows"),
        };
        self.call(Call::Inspect, Some(&plan.source.dataset), answer).await
    }
}

#[async_trait]
impl TargetStore for ScriptedPlane {
    async fn require_lake(&self, _: ConnectionName, _: bool) -> Result<(), Failure> {
        Ok(())
    }

    async fn stage(&self, request: StageRequest) -> Result<StagedMetadata, Failure> {
        let plan = request.plan.clone();
        let stage = |inner: &mut Inner, strike: Option<&Strike>| {
            if let Some(base) = &request.base {
                return Ok(rounds::stage(inner, self.machine, &request, base).into());
            }
            let staged = tables::stage(inner, self.machine, &request);
            if let Some(Strike { effect: Effect::DamageFile, name }) = strike
                && !inner.record.vouched_for(&inner.store, &request.files)
                && inner.store.damage(&request.files)
            {
                inner.faults.count(name);
            }
            Ok(staged.into())
        };
        self.call(Call::Stage, Some(&plan.source.dataset), stage).await
    }

    async fn read_staged(&self, request: ReadRequest) -> Result<TableReading, Failure> {
        let plan = request.plan.clone();
        let read = |inner: &mut Inner, strike: Option<&Strike>| tables::read_staged(inner, &request, strike);
        self.call(Call::ReadStaged, Some(&plan.source.dataset), read).await
    }

    async fn require_metadata(&self, location: String) -> Result<(), Failure> {
        let exists = self.world.lock().store.metadata(&location).is_some();
        if exists { Ok(()) } else { Err(refuse(Code::Io, &location, "it is missing")) }
    }

    async fn folder_contents(&self, _: String) -> Result<FolderContents, Failure> {
        // Scripted lakes have only Iceberg tables.
        Ok(FolderContents::Free)
    }

    async fn cover_folder(&self, request: TombstoneRequest) -> Result<(), Failure> {
        // Scripted tables have no readers but those of the catalog, so the call can only fail.
        let table = Some(&request.plan.source.dataset);
        let mut inner = self.world.lock();
        let strike = inner.faults.strike(Call::CoverFolder, table, Duration::ZERO);
        self.begin(&mut inner, Call::CoverFolder, table, strike.as_ref())
    }

    async fn stage_tombstone(&self, request: TombstoneRequest) -> Result<String, Failure> {
        let plan = request.plan.clone();
        let stage = |inner: &mut Inner, _: Option<&Strike>| Ok(tables::stage_tombstone(inner, self.machine, &request));
        self.call(Call::StageTombstone, Some(&plan.source.dataset), stage).await
    }

    async fn survey(&self, request: SurveyRequest) -> Result<Survey, Failure> {
        self.call(Call::ReadStaged, Some(&request.target.name), |inner, _| rounds::survey(inner, &request)).await
    }

    async fn read_files(&self, request: ReadFilesRequest) -> Result<FileReadings, Failure> {
        self.call(Call::ReadStaged, Some(&request.target.name), |inner, _| Ok(rounds::read_files(inner, &request)))
            .await
    }

    async fn find_rows(&self, request: FindRowsRequest) -> Result<FoundRows, Failure> {
        self.call(Call::ReadStaged, Some(&request.target.name), |inner, _| Ok(existing::find_rows(inner, &request)))
            .await
    }

    async fn check_table(&self, request: CheckRequest) -> Result<CheckAnswer, Failure> {
        let dataset = request.plan.source.dataset.clone();
        self.call(Call::ReadStaged, Some(&dataset), |inner, _| Ok(checks::check(inner, request))).await
    }

    async fn purge(&self, request: PurgeRequest) -> Result<ClearRemains, Failure> {
        self.call(Call::Collect, None, |inner, _| Ok(super::operations::purge::purge(inner, self.machine, &request)))
            .await
    }

    async fn collect(&self, request: CollectRequest) -> Result<Collected, Failure> {
        self.call(Call::Collect, None, |inner, _| Ok(tables::collect(inner, self.machine, &request))).await
    }
}
