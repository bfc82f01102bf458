//! The jobs of a data plane. No method has a default, so a test double that lacks a call does not compile.

use std::sync::Arc;

use async_trait::async_trait;

use super::{
    AbilitiesRequest, BatchRequest, BatchResult, CollectRequest, Collected, Failure, FolderContents, InspectRequest,
    LoadedTable, ProbeRequest, ReadRequest, RegisterRequest, Registered, ReplaceRequest, Replaced, ReserveRequest,
    SelectRequest, SparkRequest, StageRequest, StagedMetadata, StagingScope, TableReading, TombstoneRequest,
    WitnessRequest,
};
use crate::connection::{CatalogAbilities, CheckOptions, CheckStep, StorageIdentity};
use crate::data_plane::{
    CheckAnswer, CheckRequest, CheckResult, CheckTask, ClearRemains, CommitRequest, FileReadings, FindRowsRequest,
    FoundRows, PurgeRequest, ReadFilesRequest, Survey, SurveyRequest,
};
use crate::evidence::testimonies::testimony::Answer;
use crate::ids::{ConnectionName, MigrationId, TableName};
use crate::inspection::{Inspection, TargetState};
use crate::plan::change::{ExistingRequest, ExistingTable};
use crate::plan::trial::{Trial, TrialResult};
use crate::plan::{Plan, PlanTarget};
use crate::round::{
    ContentsRequest, EntryFacts, EntryRequest, ListRequest, LiveTable, SourceContents, SourceEntry, SourceListing,
    SourceViews, TableFootprint, TagRequest, TargetHead,
};
use crate::source::{Documentation, SourceFiles};

/// Moves bytes. Implemented by the engine; scripted in tests and simulations.
pub trait DataPlane: SourceReader + BatchRunner + TargetStore + TargetCatalog {}

impl<P: SourceReader + BatchRunner + TargetStore + TargetCatalog> DataPlane for P {}

/// Reads sources and their metastores. Only `change_entry` changes anything there.
#[async_trait]
pub trait SourceReader: Send + Sync + 'static {
    /// Lists all tables of a source connection, sorted.
    async fn select(&self, request: SelectRequest) -> Result<Vec<TableName>, Failure>;

    /// Looks at one dataset and at its target's name. Whatever prevents a migration is in
    /// [`Inspection::problems`]; a failure means that it could not even be looked at.
    async fn inspect(&self, request: InspectRequest) -> Result<Inspection, Failure>;

    /// Inspects a table that has no target yet, for an assessment.
    async fn inspect_alone(&self, connection: ConnectionName, dataset: TableName) -> Result<Inspection, Failure>;

    /// The owner and properties of each table, without reading its files.
    async fn documentation(
        &self,
        connection: ConnectionName,
        tables: Vec<TableName>,
    ) -> Result<Vec<Documentation>, Failure>;

    /// The entry of each table, as far as a cut-over depends on it.
    async fn entries(&self, connection: ConnectionName, tables: Vec<TableName>) -> Result<Vec<EntryFacts>, Failure>;

    /// At least the views that a connection's metastore or description has in these databases.
    async fn views(&self, request: SelectRequest) -> Result<SourceViews, Failure>;

    /// Those of these tables that are views without rows of their own. A materialized view of Hive has rows.
    async fn plain_views(&self, connection: ConnectionName, tables: Vec<TableName>) -> Result<Vec<TableName>, Failure>;

    /// Those of these tables that Spark made with `USING`, and that it writes by its own rules instead of Hive's.
    async fn spark_tables(&self, connection: ConnectionName, tables: Vec<TableName>)
    -> Result<Vec<TableName>, Failure>;

    /// Lists the source's files again, in the form of the plan's fingerprint (row counts may be absent).
    async fn list_source(&self, plan: Arc<Plan>) -> Result<SourceFiles, Failure>;

    /// Lists a source that may be changing. Anything that cannot be read fails the whole listing.
    async fn list_partitions(&self, request: ListRequest) -> Result<SourceListing, Failure>;

    /// Lets the legacy engine compute what the plan's source holds. Waits for its turn, and for an engine that is away.
    async fn witness(&self, request: WitnessRequest) -> Result<Answer, Failure>;

    /// Tries each step that a migration needs of a connection. A step that fails is part of the answer.
    async fn check_connection(&self, name: ConnectionName, options: CheckOptions) -> Result<Vec<CheckStep>, Failure>;

    /// Makes the cheapest calls that show whether a connection works at all. A transient failure means that it does not.
    async fn probe(&self, request: ProbeRequest) -> Result<(), Failure>;

    /// Tells which storage and catalog this host finds behind a connection. It writes and creates nothing.
    async fn identify(&self, connection: ConnectionName) -> Result<StorageIdentity, Failure>;

    /// The same for one file of a target, which may still be a draft. `None` if this host does not find it.
    async fn identify_file(&self, location: String) -> Result<Option<StorageIdentity>, Failure>;

    /// The positions of those objects that are in an archive storage class. It takes a request for each.
    async fn archived(&self, locations: Vec<String>) -> Result<Vec<usize>, Failure>;

    /// Fails if this host cannot write temporary files.
    async fn probe_scratch(&self) -> Result<(), Failure>;

    /// The locations that each table of a connection uses.
    async fn footprints(&self, connection: ConnectionName) -> Result<Vec<TableFootprint>, Failure>;

    /// Lists everything in the folders of a source.
    async fn source_contents(&self, request: ContentsRequest) -> Result<SourceContents, Failure>;

    /// Changes a source's entry in its metastore.
    async fn change_entry(&self, request: EntryRequest) -> Result<SourceEntry, Failure>;
}

/// Moves rows through a plan's rules.
#[async_trait]
pub trait BatchRunner: Send + Sync + 'static {
    /// Creates a batch's staging tables and has Spark fill them. Dropping the call cancels its statement. After a failure the
    /// statement may have been applied, or may still be.
    async fn run_spark(&self, request: SparkRequest) -> Result<(), Failure>;

    /// The migrations that have a folder of staging tables, also those of other fleets.
    async fn staged_migrations(&self) -> Result<Vec<MigrationId>, Failure>;

    /// Removes staging tables with their files. A late statement cannot commit to a removed table.
    async fn drop_staging(&self, scope: StagingScope) -> Result<(), Failure>;

    /// Runs one batch, read-back included. It reads the staging tables of its hand-out, if Spark has a part in it.
    async fn run_batch(&self, request: BatchRequest) -> Result<BatchResult, Failure>;

    /// Runs one batch of a validation. The request's plan has only the rules.
    async fn run_check(&self, request: BatchRequest, task: CheckTask) -> Result<CheckResult, Failure>;

    /// Tries a plan's rules, and writes nothing.
    async fn try_plan(&self, plan: Arc<Plan>, trial: Trial, memory_bytes: u64) -> Result<TrialResult, Failure>;
}

/// Writes and reads the files of targets. None of its calls makes anything visible.
#[async_trait]
pub trait TargetStore: Send + Sync + 'static {
    /// Tells whether Skein has published tables in a connection's warehouse. If it has, a local folder of the connection that is
    /// missing or empty is an outage: this call fails, and so does any later one that would create a file there.
    async fn require_lake(&self, connection: ConnectionName, has_tables: bool) -> Result<(), Failure>;

    /// Writes the metadata of a new table or of a further snapshot, durable when it returns. Nothing becomes visible.
    async fn stage(&self, request: StageRequest) -> Result<StagedMetadata, Failure>;

    /// Reads that back: metadata, manifests, files. The reading's counts are of the files that it adds.
    async fn read_staged(&self, request: ReadRequest) -> Result<TableReading, Failure>;

    /// Writes a tombstone's metadata file, durable when it returns; its location.
    async fn stage_tombstone(&self, request: TombstoneRequest) -> Result<String, Failure>;

    /// Fails if a published table's metadata file is missing or damaged in the store.
    async fn require_metadata(&self, location: String) -> Result<(), Failure>;

    /// Lists a new table's folder for the data of another kind of table.
    async fn folder_contents(&self, location: String) -> Result<FolderContents, Failure>;

    /// Makes the folder of a table that was rolled back look empty to readers that have no catalog. It can be repeated.
    async fn cover_folder(&self, request: TombstoneRequest) -> Result<(), Failure>;

    /// Compares a published table's live files, schema and partitioning with what is known of it.
    async fn survey(&self, request: SurveyRequest) -> Result<Survey, Failure>;

    /// Reads data files of a published table. A damaged file is a reading; a store that cannot be asked is a failure.
    async fn read_files(&self, request: ReadFilesRequest) -> Result<FileReadings, Failure>;

    /// Looks for the rows of some data files in others.
    async fn find_rows(&self, request: FindRowsRequest) -> Result<FoundRows, Failure>;

    /// Runs a plan's SQL checks over data files of a table.
    async fn check_table(&self, request: CheckRequest) -> Result<CheckAnswer, Failure>;

    /// Removes staged files that nothing refers to.
    async fn collect(&self, request: CollectRequest) -> Result<Collected, Failure>;

    /// Deletes the files with clear values that no snapshot lists, and reports what is left.
    async fn purge(&self, request: PurgeRequest) -> Result<ClearRemains, Failure>;
}

/// Reads and changes what the names of targets point at. Every change is conditional.
#[async_trait]
pub trait TargetCatalog: Send + Sync + 'static {
    /// What the name points at; `None` when it is free.
    async fn load(&self, connection: ConnectionName, name: TableName) -> Result<Option<LoadedTable>, Failure>;

    /// Where a new table of this name would be stored, and whether the name is taken.
    async fn target_state(&self, connection: ConnectionName, name: TableName) -> Result<TargetState, Failure>;

    /// Asks what the catalog can do with a table. Nothing becomes visible.
    async fn abilities(&self, request: AbilitiesRequest) -> Result<CatalogAbilities, Failure>;

    /// The state of the table under a name; `None` when the name is free.
    async fn target_head(&self, connection: ConnectionName, name: TableName) -> Result<Option<TargetHead>, Failure>;

    /// The table that a change is about; `None` when the name is free.
    async fn existing_table(&self, request: ExistingRequest) -> Result<Option<ExistingTable>, Failure>;

    /// Reads the table that was published as `target` and is now called `name`, and checks its files. `None` if the name is free.
    async fn live_table(&self, name: TableName, target: PlanTarget) -> Result<Option<LiveTable>, Failure>;

    /// Has the catalog create an empty table at a location of its choice. Only the table tells whether it did.
    async fn reserve(&self, request: ReserveRequest) -> Result<(), Failure>;

    /// Points the target's name at a metadata file if the name is free, or commits that file's snapshot to a reservation. The one
    /// step that makes a target's rows visible.
    async fn register(&self, request: RegisterRequest) -> Result<Registered, Failure>;

    /// Points a name elsewhere if it points at what is expected; one atomic step.
    async fn replace(&self, request: ReplaceRequest) -> Result<Replaced, Failure>;

    /// Sends a round's conditional commit. Whatever the answer, only the table tells whether it was applied.
    /// Fails with `STAGED_FILE_CHANGED`, and sends nothing, if a file of the snapshot is gone.
    async fn commit_round(&self, request: CommitRequest) -> Result<(), Failure>;

    /// Sends a conditional commit of properties, a tag or an expiry. Only the table tells whether it was applied.
    async fn tag(&self, request: TagRequest) -> Result<(), Failure>;
}
