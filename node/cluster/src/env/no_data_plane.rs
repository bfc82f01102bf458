//! A data plane for tests of parts that move no bytes: it refuses every call.

use std::sync::Arc;

use async_trait::async_trait;
use skein_model::connection::{AbilitiesRequest, CatalogAbilities, CheckOptions, CheckStep, StorageIdentity};
use skein_model::data_plane::*;
use skein_model::data_plane::{CheckResult, CheckTask, CheckedFiles};
use skein_model::ids::{ConnectionName, MigrationId, TableName};
use skein_model::inspection::{Inspection, TargetState};
use skein_model::lifecycle::*;
use skein_model::plan::change::{ExistingRequest, ExistingTable};
use skein_model::plan::trial::{Trial, TrialResult};
use skein_model::plan::{Plan, PlanTarget};
use skein_model::problem::{Code, Problem};
use skein_model::source::{Documentation, SourceFiles};
use skein_model::witness::Answer;

/// Refuses every call.
#[derive(Debug, Clone, Copy, Default)]
pub struct NoDataPlane;

fn refused<T>() -> Result<T, Failure> {
    Err(Failure::permanent(Problem::new(
        Code::Internal,
        "the data plane",
        "this node was started without one",
        "start it with an engine, or with a script",
    )))
}

#[async_trait]
impl SourceReader for NoDataPlane {
    async fn select(&self, _: SelectRequest) -> Result<Vec<TableName>, Failure> {
        refused()
    }

    async fn inspect(&self, _: InspectRequest) -> Result<Inspection, Failure> {
        refused()
    }

    async fn inspect_alone(&self, _: ConnectionName, _: TableName) -> Result<Inspection, Failure> {
        refused()
    }

    async fn documentation(&self, _: ConnectionName, _: Vec<TableName>) -> Result<Vec<Documentation>, Failure> {
        refused()
    }

    async fn entries(&self, _: ConnectionName, _: Vec<TableName>) -> Result<Vec<EntryFacts>, Failure> {
        refused()
    }

    async fn views(&self, _: ConnectionName) -> Result<SourceViews, Failure> {
        refused()
    }

    async fn list_source(&self, _: Arc<Plan>) -> Result<SourceFiles, Failure> {
        refused()
    }

    async fn list_partitions(&self, _: ListRequest) -> Result<SourceListing, Failure> {
        refused()
    }

    async fn witness(&self, _: WitnessRequest) -> Result<Answer, Failure> {
        refused()
    }

    async fn check_connection(&self, _: ConnectionName, _: CheckOptions) -> Result<Vec<CheckStep>, Failure> {
        refused()
    }

    async fn probe(&self, _: ProbeRequest) -> Result<(), Failure> {
        refused()
    }

    async fn identify(&self, _: ConnectionName) -> Result<StorageIdentity, Failure> {
        refused()
    }

    async fn identify_file(&self, _: String) -> Result<Option<StorageIdentity>, Failure> {
        refused()
    }

    async fn probe_scratch(&self) -> Result<(), Failure> {
        refused()
    }

    async fn footprints(&self, _: ConnectionName) -> Result<Vec<TableFootprint>, Failure> {
        refused()
    }

    async fn source_contents(&self, _: ContentsRequest) -> Result<SourceContents, Failure> {
        refused()
    }

    async fn change_entry(&self, _: EntryRequest) -> Result<SourceEntry, Failure> {
        refused()
    }
}

#[async_trait]
impl BatchRunner for NoDataPlane {
    async fn run_spark(&self, _: SparkRequest) -> Result<(), Failure> {
        refused()
    }

    async fn staged_migrations(&self) -> Result<Vec<MigrationId>, Failure> {
        refused()
    }

    async fn drop_staging(&self, _: StagingScope) -> Result<(), Failure> {
        refused()
    }

    async fn run_batch(&self, _: BatchRequest) -> Result<BatchResult, Failure> {
        refused()
    }

    async fn run_check(&self, _: BatchRequest, _: CheckTask) -> Result<CheckResult, Failure> {
        refused()
    }

    async fn try_plan(&self, _: Arc<Plan>, _: Trial, _: u64) -> Result<TrialResult, Failure> {
        refused()
    }
}

#[async_trait]
impl TargetStore for NoDataPlane {
    async fn require_lake(&self, _: ConnectionName, _: bool) -> Result<(), Failure> {
        Ok(())
    }

    async fn stage(&self, _: StageRequest) -> Result<(StagedTable, CheckedFiles), Failure> {
        refused()
    }

    async fn read_staged(&self, _: ReadRequest) -> Result<TableReading, Failure> {
        refused()
    }

    async fn stage_round(&self, _: StageRoundRequest) -> Result<(StagedRound, CheckedFiles), Failure> {
        refused()
    }

    async fn read_round(&self, _: ReadRoundRequest) -> Result<TableReading, Failure> {
        refused()
    }

    async fn folder_contents(&self, _: String) -> Result<FolderContents, Failure> {
        refused()
    }

    async fn cover_folder(&self, _: TombstoneRequest) -> Result<(), Failure> {
        refused()
    }

    async fn stage_tombstone(&self, _: TombstoneRequest) -> Result<String, Failure> {
        refused()
    }

    async fn survey(&self, _: SurveyRequest) -> Result<Survey, Failure> {
        refused()
    }

    async fn read_files(&self, _: ReadFilesRequest) -> Result<FileReadings, Failure> {
        refused()
    }

    async fn find_rows(&self, _: FindRowsRequest) -> Result<FoundRows, Failure> {
        refused()
    }

    async fn check_table(&self, _: CheckRequest) -> Result<CheckAnswer, Failure> {
        refused()
    }

    async fn collect(&self, _: CollectRequest) -> Result<Collected, Failure> {
        refused()
    }
}

#[async_trait]
impl TargetCatalog for NoDataPlane {
    async fn load(&self, _: ConnectionName, _: TableName) -> Result<Option<LoadedTable>, Failure> {
        refused()
    }

    async fn target_state(&self, _: ConnectionName, _: TableName) -> Result<TargetState, Failure> {
        refused()
    }

    async fn target_head(&self, _: ConnectionName, _: TableName) -> Result<Option<TargetHead>, Failure> {
        refused()
    }

    async fn existing_table(&self, _: ExistingRequest) -> Result<Option<ExistingTable>, Failure> {
        refused()
    }

    async fn live_table(&self, _: TableName, _: PlanTarget) -> Result<Option<LiveTable>, Failure> {
        refused()
    }

    async fn reserve(&self, _: ReserveRequest) -> Result<(), Failure> {
        refused()
    }

    async fn register(&self, _: RegisterRequest) -> Result<Registered, Failure> {
        refused()
    }

    async fn replace(&self, _: ReplaceRequest) -> Result<Replaced, Failure> {
        refused()
    }

    async fn commit_round(&self, _: CommitRequest) -> Result<(), Failure> {
        refused()
    }

    async fn abilities(&self, _: AbilitiesRequest) -> Result<CatalogAbilities, Failure> {
        refused()
    }

    async fn tag(&self, _: TagRequest) -> Result<(), Failure> {
        refused()
    }
}
