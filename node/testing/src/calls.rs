//! The signatures of a data plane, for test doubles that treat many calls alike. A double still names every call, so it does not
//! compile until a new one is added to it.

/// The traits of a data plane and the types in their signatures, which `data_plane_method!` needs in scope.
pub mod prelude {
    pub use std::sync::Arc;

    pub use skein_model::connection::{CatalogAbilities, CheckOptions, CheckStep, StorageIdentity};
    pub use skein_model::data_plane::AbilitiesRequest;
    pub use skein_model::data_plane::{
        BatchRequest, BatchResult, BatchRunner, CheckAnswer, CheckRequest, CheckResult, CheckTask, ClearRemains,
        CollectRequest, Collected, CommitRequest, DataPlane, Failure, FileReadings, FindRowsRequest, FolderContents,
        FoundRows, InspectRequest, LoadedTable, ProbeRequest, PurgeRequest, ReadFilesRequest, ReadRequest,
        RegisterRequest, Registered, ReplaceRequest, Replaced, ReserveRequest, SelectRequest, SourceReader,
        SparkRequest, StageRequest, StagedMetadata, StagingScope, Survey, SurveyRequest, TableReading, TargetCatalog,
        TargetStore, TombstoneRequest, WitnessRequest,
    };
    pub use skein_model::ids::{ConnectionName, MigrationId, TableName};
    pub use skein_model::inspection::{Inspection, TargetState};
    pub use skein_model::plan::change::{ExistingRequest, ExistingTable};
    pub use skein_model::plan::trial::{Trial, TrialResult};
    pub use skein_model::plan::{Plan, PlanTarget};
    pub use skein_model::round::{
        ContentsRequest, EntryFacts, EntryRequest, ListRequest, LiveTable, SourceContents, SourceEntry, SourceListing,
        SourceViews, TableFootprint, TagRequest, TargetHead,
    };
    pub use skein_model::source::{Documentation, SourceFiles};
    pub use skein_model::witness::Answer;
}

// `$d` stands for the dollar sign of the inner macro.
macro_rules! signatures {
    ($d:tt $($name:ident($($argument:ident: $kind:ty),*) -> $output:ty;)*) => {
        /// `data_plane_method!(select, body MORE)` writes the method `select` as `async_trait` would. Its body is
        /// `body!(self, select(request) MORE)`.
        #[macro_export]
        macro_rules! data_plane_method {
            $(($name, $d body:ident $d($d more:tt)*) => {
                fn $name<'life0, 'async_trait>(
                    &'life0 self,
                    $($argument: $kind),*
                ) -> std::pin::Pin<Box<dyn Future<Output = Result<$output, Failure>> + Send + 'async_trait>>
                where
                    'life0: 'async_trait,
                    Self: 'async_trait,
                {
                    Box::pin(async move { $d body!(self, $name($($argument),*) $d($d more)*) })
                }
            };)*
        }
    };
}

signatures! { $
    select(request: SelectRequest) -> Vec<TableName>;
    inspect(request: InspectRequest) -> Inspection;
    inspect_alone(connection: ConnectionName, dataset: TableName) -> Inspection;
    documentation(connection: ConnectionName, tables: Vec<TableName>) -> Vec<Documentation>;
    plain_views(connection: ConnectionName, tables: Vec<TableName>) -> Vec<TableName>;
    spark_tables(connection: ConnectionName, tables: Vec<TableName>) -> Vec<TableName>;
    entries(connection: ConnectionName, tables: Vec<TableName>) -> Vec<EntryFacts>;
    views(request: SelectRequest) -> SourceViews;
    list_source(plan: Arc<Plan>) -> SourceFiles;
    list_partitions(request: ListRequest) -> SourceListing;
    witness(request: WitnessRequest) -> Answer;
    check_connection(name: ConnectionName, options: CheckOptions) -> Vec<CheckStep>;
    probe(request: ProbeRequest) -> ();
    identify(connection: ConnectionName) -> StorageIdentity;
    identify_file(location: String) -> Option<StorageIdentity>;
    archived(locations: Vec<String>) -> Vec<usize>;
    probe_scratch() -> ();
    footprints(connection: ConnectionName) -> Vec<TableFootprint>;
    source_contents(request: ContentsRequest) -> SourceContents;
    change_entry(request: EntryRequest) -> SourceEntry;
    run_spark(request: SparkRequest) -> ();
    staged_migrations() -> Vec<MigrationId>;
    drop_staging(scope: StagingScope) -> ();
    run_batch(request: BatchRequest) -> BatchResult;
    run_check(request: BatchRequest, task: CheckTask) -> CheckResult;
    try_plan(plan: Arc<Plan>, trial: Trial, memory_bytes: u64) -> TrialResult;
    require_lake(connection: ConnectionName, has_tables: bool) -> ();
    stage(request: StageRequest) -> StagedMetadata;
    read_staged(request: ReadRequest) -> TableReading;
    stage_tombstone(request: TombstoneRequest) -> String;
    require_metadata(location: String) -> ();
    folder_contents(location: String) -> FolderContents;
    cover_folder(request: TombstoneRequest) -> ();
    survey(request: SurveyRequest) -> Survey;
    read_files(request: ReadFilesRequest) -> FileReadings;
    find_rows(request: FindRowsRequest) -> FoundRows;
    check_table(request: CheckRequest) -> CheckAnswer;
    collect(request: CollectRequest) -> Collected;
    purge(request: PurgeRequest) -> ClearRemains;
    load(connection: ConnectionName, name: TableName) -> Option<LoadedTable>;
    target_state(connection: ConnectionName, name: TableName) -> TargetState;
    abilities(request: AbilitiesRequest) -> CatalogAbilities;
    target_head(connection: ConnectionName, name: TableName) -> Option<TargetHead>;
    existing_table(request: ExistingRequest) -> Option<ExistingTable>;
    live_table(name: TableName, target: PlanTarget) -> Option<LiveTable>;
    reserve(request: ReserveRequest) -> ();
    register(request: RegisterRequest) -> Registered;
    replace(request: ReplaceRequest) -> Replaced;
    commit_round(request: CommitRequest) -> ();
    tag(request: TagRequest) -> ();
}
