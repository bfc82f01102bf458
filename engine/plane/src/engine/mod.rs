//! The engine: the one implementation of `DataPlane` that moves bytes.
//!
//! In: a node's connections, requests. Out: answers of the parts that do the work. Holds: open catalogs and sources, counters.
//!
//! Everything that blocks runs on threads of the runtime that are made for it. A caller that goes away stops its work
//! between two record batches. A panic in the work becomes a failure of that call alone.
//! What decodes foreign files runs in processes of its own where the engine has workers (`worker`), else here.

mod batch_runner;
mod check;
mod locating;
mod serve;
mod target_catalog;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use async_trait::async_trait;
use skein_engine_batches::batch::{Counters, IdleCodecs};
use skein_engine_batches::checks;
use skein_engine_batches::hiveserver2::{LegacyServer, no_server};
use skein_engine_batches::metrics::EngineMetrics;
use skein_engine_catalogs::glue::{Glue, GlueEntries};
use skein_engine_catalogs::iceberg::catalog::folders::FolderKind;
use skein_engine_catalogs::iceberg::catalog::{self, Catalog};
use skein_engine_catalogs::iceberg::{collect, folder, head, read, round, stage, tombstone};
use skein_engine_sources::{ConnectionStorage, HiveSource, IcebergSource, Source};
use skein_engine_storage::blocking::{blocking, blocking_on};
use skein_engine_storage::cancel::Cancel;
use skein_engine_storage::failure::{OrFailure, internal, of_io};
use skein_engine_storage::files::{BESIDE, Files, Hdfs, MetadataSource, ObjectStores, Vended, path_of, table_bucket};
use skein_engine_storage::io_runtime::IoRuntime;
use skein_engine_storage::progress::ReadProgress;
use skein_model::connection::{CheckOptions, CheckStep, Connection, Connections, StorageIdentity};
use skein_model::data_plane::activity::Activity;
use skein_model::data_plane::{
    CheckAnswer, CheckRequest, Class, ClearRemains, CollectRequest, Collected, Failure, FileReadings, FindRowsRequest,
    FolderContents, FoundRows, InspectRequest, ProbeRequest, PurgeRequest, ReadFilesRequest, ReadRequest,
    SelectRequest, Service, SourceReader, StageRequest, StagedMetadata, Survey, SurveyRequest, TableReading,
    TargetCatalog, TargetStore, TombstoneRequest, WitnessRequest,
};
use skein_model::ids::{ConnectionName, TableName};
use skein_model::inspection::{Inspection, TargetState};
use skein_model::plan::Plan;
use skein_model::plan::change::is_placed;
use skein_model::problem::{Code, Problem};
use skein_model::round::{
    ContentsRequest, EntryFacts, EntryRequest, ListRequest, PartitionScope, SourceContents, SourceEntry, SourceListing,
    SourceViews, TableFootprint,
};
use skein_model::source::{ReadOptions, SourceFiles};
use skein_model::witness::Answer;

use crate::settings::EngineSettings;
use crate::worker::{WorkerProgram, Workers};
pub use serve::serve;

/// Folders that are tried for one table: as many runs may have broken off.
const MOST_FOLDERS: usize = 8;

/// Moves bytes between the connections of one node.
#[derive(Debug)]
pub struct Engine {
    connections: Connections,
    sources: BTreeMap<ConnectionName, Result<Arc<Source>, Failure>>,
    targets: BTreeMap<ConnectionName, Result<Arc<Target>, Failure>>,
    legacy: BTreeMap<ConnectionName, Arc<LegacyServer>>,
    runtime: Arc<IoRuntime>,
    files: Files,
    fsyncs: Arc<AtomicU64>,
    counters: Arc<Counters>,
    codecs: Arc<IdleCodecs>,
    settings: EngineSettings,
    progress: ReadProgress,
    /// Processes that decode foreign files; none: this one does.
    workers: Option<Arc<Workers>>,
    /// The number of the first file that a batch writes. It is 0 unless this is the worker of a retry.
    first_file: u32,
}

/// A target connection.
#[derive(Debug)]
struct Target {
    warehouse: String,
    catalog: Arc<dyn Catalog>,
}

impl Engine {
    /// An engine over `connections` that does everything in this process. Nothing is opened yet.
    #[must_use]
    pub fn new(connections: Connections, settings: EngineSettings) -> Self {
        let fsyncs = Arc::new(AtomicU64::new(0));
        let runtime = Arc::new(IoRuntime::default());
        let mut objects = ObjectStores::new(Arc::clone(&runtime), connections.values());
        for connection in connections.values() {
            if let Connection::Iceberg(config) = connection {
                catalog::connect_stores(config, &runtime, &mut objects);
            }
        }
        let hdfs = Hdfs::new(Arc::clone(&runtime), connections.values(), settings.shared_folder.clone());
        let files = Files::with_objects(Arc::clone(&fsyncs), Arc::new(objects)).with_hdfs(hdfs);
        let (mut sources, mut targets, mut legacy) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        for (name, connection) in connections.clone() {
            let hive = |source: HiveSource| Ok(Arc::new(Source::Hive(source)));
            let source = match connection {
                Connection::HiveFiles(config) => hive(HiveSource::new(name.clone(), config, files.clone())),
                Connection::HiveMetastore(config) => {
                    hive(HiveSource::of_metastore(name.clone(), config, files.clone()))
                }
                Connection::Glue(config) => {
                    hive(HiveSource::of_glue(name.clone(), config, files.clone(), Arc::clone(&runtime)))
                }
                Connection::Iceberg(config) => {
                    let catalog = catalog::of(&config, &files, &runtime);
                    let source = catalog.clone().map(|catalog| {
                        let source = IcebergSource::new(
                            name.clone(),
                            &config,
                            catalog,
                            files.clone(),
                            settings.batch_memory_bytes,
                        );
                        Arc::new(Source::Iceberg(source))
                    });
                    let warehouse = config.warehouse.trim_end_matches('/').to_owned();
                    targets.insert(name.clone(), catalog.map(|catalog| Arc::new(Target { warehouse, catalog })));
                    source
                }
                Connection::HiveServer2(config) => {
                    legacy.insert(name, Arc::new(LegacyServer::new(config, Arc::clone(&runtime))));
                    continue;
                }
                Connection::GitHub(_) | Connection::GitLab(_) | Connection::Gitea(_) => continue,
            };
            sources.insert(name, source);
        }
        let (counters, progress) = (Arc::default(), ReadProgress::default());
        Self {
            connections,
            sources,
            targets,
            legacy,
            runtime,
            files,
            fsyncs,
            counters,
            settings,
            progress,
            codecs: Arc::default(),
            workers: None,
            first_file: 0,
        }
    }

    /// An engine over `connections` that decodes foreign files in processes that run `program`: what ends a decoder fails
    /// the call that it was for. They are started when they are needed.
    ///
    /// # Errors
    /// When the connections cannot be told to another process.
    pub fn isolated(
        connections: Connections,
        settings: EngineSettings,
        program: WorkerProgram,
    ) -> std::io::Result<Self> {
        let workers = Workers::new(program, &connections, settings.clone())?;
        Ok(Self { workers: Some(Arc::new(workers)), ..Self::new(connections, settings) })
    }

    /// The same engine, which tells what it reads.
    #[must_use]
    pub(crate) fn progress(mut self, progress: ReadProgress) -> Self {
        for source in self.sources.values_mut().flatten() {
            if let Some(source) = Arc::get_mut(source) {
                source.tell(progress.clone());
            }
        }
        self.progress = progress;
        self
    }

    /// Looks at a table in this process; `target` is passed on.
    pub(crate) async fn inspect_source(
        &self,
        connection: &ConnectionName,
        dataset: TableName,
        target: TargetState,
        part: (PartitionScope, ReadOptions),
    ) -> Result<Inspection, Failure> {
        let source = self.source(connection)?;
        in_source("inspecting a table", move |_| source.inspect(&dataset, target, (&part.0, &part.1))).await
    }

    /// Inspects a table in a worker, if the engine has workers.
    async fn inspect_isolated(
        &self,
        connection: ConnectionName,
        dataset: TableName,
        target: TargetState,
        part: (PartitionScope, ReadOptions),
    ) -> Result<Inspection, Failure> {
        let Some(workers) = &self.workers else {
            return self.inspect_source(&connection, dataset, target, part).await;
        };
        let (inspection, moved) = workers.inspect(connection, dataset, target, part).await;
        self.count(moved);
        inspection
    }

    /// Takes what a catalog gave out for the table at `location` from the process that asked.
    pub(crate) fn take_credentials(&self, location: &str, vended: Vended) -> std::io::Result<()> {
        self.files.take_credentials(location, vended)
    }

    /// Notes whether Skein has published tables in a lake, so that its local folders must not be created again.
    fn note_tables(&self, connection: &ConnectionName, has_tables: bool) {
        let mut folders = Vec::new();
        if has_tables && let Some(Connection::Iceberg(lake)) = self.connections.get(connection) {
            // A warehouse in a store has no path.
            folders.extend(path_of(&lake.warehouse).ok());
            folders.extend(lake.catalog_file.iter().filter_map(|file| Path::new(file).parent()).map(Path::to_owned));
            folders.dedup();
        }
        self.files.set_in_use(connection.clone(), folders);
    }

    /// The files that its connections reach.
    #[must_use]
    pub fn files(&self) -> &Files {
        &self.files
    }

    /// The files for a call that does not vouch for the metadata that it reads. Read-backs, surveys and retirement ask the store.
    fn files_with_cache(&self) -> Files {
        self.files.sharing_job_downloads().with_metadata_from(MetadataSource::Cache)
    }

    /// Counts what a worker has done.
    fn count(&self, moved: EngineMetrics) {
        self.counters.merge(moved);
        Counters::add(&self.fsyncs, moved.fsyncs);
    }

    /// What the engine has done since it was made.
    #[must_use]
    pub fn metrics(&self) -> EngineMetrics {
        EngineMetrics { fsyncs: self.fsyncs.load(Ordering::Relaxed), ..self.counters.metrics() }
    }

    fn source(&self, name: &ConnectionName) -> Result<Arc<Source>, Failure> {
        self.sources.get(name).cloned().unwrap_or_else(|| Err(self.unknown(name)))
    }

    fn storage(&self, name: &ConnectionName) -> Result<ConnectionStorage, Failure> {
        let connection = self.connections.get(name).ok_or_else(|| self.unknown(name))?;
        Ok(ConnectionStorage { files: self.files.clone(), hadoop: connection.hadoop().clone() })
    }

    fn target(&self, name: &ConnectionName) -> Result<Arc<Target>, Failure> {
        if let Some(target) = self.targets.get(name) {
            return target.clone();
        }
        if !self.connections.contains_key(name) {
            return Err(self.unknown(name));
        }
        Err(Failure::permanent(Problem::new(
            Code::ConnectionKind,
            cannot_be_used(name),
            "it is not of kind iceberg",
            "Name a connection of kind iceberg",
        )))
    }

    fn unknown(&self, name: &ConnectionName) -> Failure {
        let known: Vec<&str> = self.connections.keys().map(|name| name.0.as_str()).collect();
        let why = format!(
            "this node's configuration has only {}",
            if known.is_empty() { "none".to_owned() } else { known.join(", ") }
        );
        Failure::permanent(Problem::new(
            Code::ConnectionUnknown,
            cannot_be_used(name),
            why,
            "Correct the name, or add the connection to the node's configuration",
        ))
    }
}

fn cannot_be_used(name: &ConnectionName) -> String {
    format!("The connection {name} cannot be used here")
}

/// The folder for a new table: `location`, or one beside it. Some catalogs give out credentials for empty folders alone, and an earlier
/// run may have left files whose credentials nobody has any more.
fn folder_with_credentials(files: &Files, location: String) -> Result<String, Failure> {
    let mut refused = None;
    for number in 0..MOST_FOLDERS {
        let folder = if number == 0 { location.clone() } else { format!("{location}{BESIDE}{number}") };
        match files.credentials(&folder) {
            Ok(_) => return Ok(folder),
            Err(error) => {
                let failure = of_io("asking for credentials", &folder, &error);
                if failure.class != Class::Permanent {
                    return Err(failure);
                }
                refused.get_or_insert(failure);
            }
        }
    }
    Err(refused.unwrap_or_else(|| internal("asking for credentials", "no folder was tried")))
}

/// Runs a call to a catalog in a span of its own.
async fn in_catalog<T: Send + 'static>(
    what: &'static str,
    work: impl FnOnce(&Cancel) -> Result<T, Failure> + Send + 'static,
) -> Result<T, Failure> {
    let _span = tracing::info_span!("catalog", call = what);
    blocking_on(Activity::Catalog, what, work).await
}

/// Runs a call to a source. It shares its clients with targets, so only here is it known whose outage a failure is.
async fn in_source<T: Send + 'static>(
    what: &'static str,
    work: impl FnOnce(&Cancel) -> Result<T, Failure> + Send + 'static,
) -> Result<T, Failure> {
    blocking_on(Activity::Source, what, work).await.map_err(|failure| failure.within(Service::Source))
}

/// An effect of which nobody knows whether it happened, if its thread died.
fn unclear<T>(outcome: Result<T, Failure>) -> Result<T, Failure> {
    outcome.map_err(|failure| match failure.code() {
        Code::Internal | Code::Interrupted => Failure::unknown(failure.problem),
        _ => failure,
    })
}

#[async_trait]
impl SourceReader for Engine {
    async fn select(&self, request: SelectRequest) -> Result<Vec<TableName>, Failure> {
        let source = self.source(&request.connection)?;
        in_source("listing tables", move |_| source.select_in(&request.databases)).await
    }

    async fn inspect(&self, request: InspectRequest) -> Result<Inspection, Failure> {
        self.source(&request.connection)?;
        let service = if request.connection == request.target_connection { Service::Target } else { Service::Source };
        let target = match request.known_target {
            Some(known) => known,
            None => self.target_state(request.target_connection, request.target).await?,
        };
        let part = (request.scope, request.reading);
        self.inspect_isolated(request.connection, request.dataset, target, part)
            .await
            .map_err(|failure| failure.within(service))
    }

    async fn inspect_alone(&self, connection: ConnectionName, dataset: TableName) -> Result<Inspection, Failure> {
        let target = TargetState { location: "/none".to_owned(), occupied_by: None };
        let reading = ReadOptions::of_new_table();
        self.inspect_isolated(connection, dataset, target, (PartitionScope::All, reading)).await
    }

    async fn documentation(
        &self,
        connection: ConnectionName,
        tables: Vec<TableName>,
    ) -> Result<Vec<skein_model::source::Documentation>, Failure> {
        let source = self.source(&connection)?;
        in_source("reading owners and properties", move |_| source.documentation(&tables)).await
    }

    async fn entries(&self, connection: ConnectionName, tables: Vec<TableName>) -> Result<Vec<EntryFacts>, Failure> {
        let source = self.source(&connection)?;
        in_source("reading the entries of tables", move |_| source.entries(&tables)).await
    }

    async fn views(&self, request: SelectRequest) -> Result<SourceViews, Failure> {
        let source = self.source(&request.connection)?;
        in_source("reading views", move |_| source.views(&request.databases)).await
    }

    async fn plain_views(&self, connection: ConnectionName, tables: Vec<TableName>) -> Result<Vec<TableName>, Failure> {
        let source = self.source(&connection)?;
        in_source("listing views", move |_| source.plain_views(tables)).await
    }

    async fn spark_tables(
        &self,
        connection: ConnectionName,
        tables: Vec<TableName>,
    ) -> Result<Vec<TableName>, Failure> {
        let source = self.source(&connection)?;
        in_source("reading the entries of tables", move |_| source.spark_tables(tables)).await
    }

    async fn list_source(&self, plan: Arc<Plan>) -> Result<SourceFiles, Failure> {
        let source = self.source(&plan.source.connection)?;
        in_source("listing a source", move |_| source.list_files(&plan)).await
    }

    async fn list_partitions(&self, request: ListRequest) -> Result<SourceListing, Failure> {
        let source = self.source(&request.connection)?;
        in_source("listing a source", move |_| source.list_partitions(&request)).await
    }

    async fn witness(&self, request: WitnessRequest) -> Result<Answer, Failure> {
        let name = request.plan.checks.witness.as_ref().map(|witness| witness.connection.clone()).unwrap_or_default();
        let server = self.legacy.get(&name).cloned().ok_or_else(|| no_server(&name))?;
        let _turn = Activity::Engine.begin();
        server.ask(request).await
    }

    async fn check_connection(&self, name: ConnectionName, options: CheckOptions) -> Result<Vec<CheckStep>, Failure> {
        self.check(&name, options).await
    }

    async fn probe(&self, request: ProbeRequest) -> Result<(), Failure> {
        self.probe_connection(request).await
    }

    async fn identify(&self, connection: ConnectionName) -> Result<StorageIdentity, Failure> {
        self.identify_connection(&connection).await
    }

    async fn identify_file(&self, location: String) -> Result<Option<StorageIdentity>, Failure> {
        let files = self.files.clone();
        blocking("identifying a file", move |_| {
            check::identify_file(&files, &location).or_failure("finding a file", &location)
        })
        .await
    }

    async fn archived(&self, locations: Vec<String>) -> Result<Vec<usize>, Failure> {
        let files = self.files.clone();
        in_source("looking for archived files", move |_| files.archived(&locations)).await
    }

    async fn probe_scratch(&self) -> Result<(), Failure> {
        let files = self.files.clone();
        blocking("probing the temporary folder", move |_| check::probe_scratch(&files, &std::env::temp_dir())).await
    }

    async fn footprints(&self, connection: ConnectionName) -> Result<Vec<TableFootprint>, Failure> {
        let source = self.source(&connection)?;
        let storage = self.storage(&connection)?;
        in_source("reading the locations of tables", move |cancel| source.footprints(&storage, cancel)).await
    }

    async fn source_contents(&self, request: ContentsRequest) -> Result<SourceContents, Failure> {
        let source = self.source(&request.connection)?;
        let storage = self.storage(&request.connection)?;
        in_source("listing the folders of a source", move |_| source.contents(&storage, &request)).await
    }

    async fn change_entry(&self, request: EntryRequest) -> Result<SourceEntry, Failure> {
        let connection =
            self.connections.get(&request.connection).ok_or_else(|| self.unknown(&request.connection))?.clone();
        let runtime = Arc::clone(&self.runtime);
        let files = self.files.clone();
        let change = move |cancel: &Cancel| {
            if let Connection::Glue(source) = &connection {
                let glue = Glue::new(source.catalog(), source.storage.clone(), runtime);
                let uuid_at = |location: String| head::load(&files, location).map(|table| table.uuid);
                return GlueEntries { glue: &glue, request: &request, uuid_at: &uuid_at, cancel }.apply();
            }
            let metastore = if let Connection::HiveMetastore(metastore) = &connection { Some(metastore) } else { None };
            skein_engine_catalogs::metastore::change_entry(metastore, &request)
        };
        unclear(in_source("changing a source's entry", change).await)
    }
}

#[async_trait]
impl TargetStore for Engine {
    async fn require_lake(&self, connection: ConnectionName, has_tables: bool) -> Result<(), Failure> {
        self.note_tables(&connection, has_tables);
        if self.files.in_use(&connection).is_empty() {
            return Ok(());
        }
        let files = self.files.clone();
        blocking("checking the lake's folders", move |_| files.require_in_use(&connection)).await
    }

    async fn stage(&self, mut request: StageRequest) -> Result<StagedMetadata, Failure> {
        let files = if request.base.is_some() {
            self.files_with_cache()
        } else {
            self.prepare_tables(&request.plan).await?;
            self.check_placed_files(&request.plan.target, request.folders.as_ref(), &request.files).await?;
            self.files.sharing_job_downloads()
        };
        // A catalog that places its tables writes and numbers their metadata files itself.
        request.is_draft &= !is_placed(&request.plan.target.location);
        self.locate_target(&mut request.plan, request.folders.as_ref(), FolderKind::Metadata).await?;
        blocking("staging a table", move |_| match &request.base {
            Some(base) => round::stage_round(&files, &request, base),
            None => stage::stage(&files, &request),
        })
        .await
    }

    async fn read_staged(&self, request: ReadRequest) -> Result<TableReading, Failure> {
        // After check batches, the staging may be hours ago.
        let is_late = !request.checked.readings.is_empty() && request.checked.present_stamps.is_empty();
        if is_late && request.snapshot.is_none() {
            self.check_placed_files(&request.plan.target, None, &request.files).await?;
        }
        let from = self.files.sharing_job_downloads();
        blocking("reading a staged table", move |_| read::read_staged(&from, &request)).await
    }

    async fn stage_tombstone(&self, request: TombstoneRequest) -> Result<String, Failure> {
        let files = self.files.clone();
        blocking("staging a tombstone", move |_| tombstone::stage_tombstone(&files, &request)).await
    }

    async fn require_metadata(&self, location: String) -> Result<(), Failure> {
        let files = self.files.clone();
        blocking("reading a table's metadata", move |_| head::require_readable(&files, &location)).await
    }

    async fn folder_contents(&self, location: String) -> Result<FolderContents, Failure> {
        let files = self.files.clone();
        blocking("listing a new table's folder", move |_| folder::folder_contents(&files, &location)).await
    }

    async fn cover_folder(&self, request: TombstoneRequest) -> Result<(), Failure> {
        let files = self.files.clone();
        blocking("covering a table's folder", move |_| tombstone::cover(&files, &request)).await
    }

    async fn survey(&self, request: SurveyRequest) -> Result<Survey, Failure> {
        let files = self.files.clone();
        blocking("reading a published table", move |_| round::survey(&files, &request)).await
    }

    async fn read_files(&self, request: ReadFilesRequest) -> Result<FileReadings, Failure> {
        let files = self.files.sharing_job_downloads();
        blocking("reading data files", move |cancel| round::read_files(&files, &request, cancel)).await
    }

    async fn find_rows(&self, request: FindRowsRequest) -> Result<FoundRows, Failure> {
        let files = self.files.sharing_job_downloads();
        blocking("searching data files", move |cancel| round::find_rows(&files, &request, cancel)).await
    }

    async fn check_table(&self, request: CheckRequest) -> Result<CheckAnswer, Failure> {
        let files = self.files_with_cache();
        blocking("checking a table", move |cancel| checks::check_table(&files, &request, cancel)).await
    }

    async fn purge(&self, mut request: PurgeRequest) -> Result<ClearRemains, Failure> {
        let mut data_place = Some(request.table_location.clone());
        if is_placed(&request.table_location) {
            let folder = |kind| self.placed_folder(&request.connection, &request.name, None, kind);
            let Some(place) = folder(FolderKind::Metadata).await? else { return Ok(ClearRemains::default()) };
            // A table bucket deletes unreferenced files itself, and lets nobody else do it.
            data_place = folder(FolderKind::Data).await?.filter(|folder| table_bucket(folder).is_none());
            request.table_location = place;
        }
        let target = self.target(&request.connection)?;
        let files = self.files.clone();
        let purge = move |_: &_| round::purge(&files, &*target.catalog, &request, data_place.as_deref());
        blocking("deleting files with clear values", purge).await
    }

    async fn collect(&self, mut request: CollectRequest) -> Result<Collected, Failure> {
        if is_placed(&request.table_location) {
            match self.placed_folder(&request.connection, &request.name, None, FolderKind::Data).await {
                Ok(Some(folder)) if table_bucket(&folder).is_none() => request.table_location = folder,
                Err(failure) if failure.code() != Code::LocationForbidden => return Err(failure),
                // The folder is the catalog's to clean, or Skein has never written there.
                _ => return Ok(Collected::default()),
            }
        }
        let target = self.target(&request.connection)?;
        let files = self.files.clone();
        let scratch = self.scratch_of(&request.connection).filter(|folder| *folder == request.table_location);
        blocking("removing staged files", move |_| {
            if let Some((root, _)) = scratch.as_deref().and_then(|folder| folder.rsplit_once('/')) {
                return collect::collect(&files, root, &request, &|| Ok(Some(Vec::new())));
            }
            let live = || round::referenced_files(&files, &*target.catalog, &request);
            collect::collect(&files, &target.warehouse, &request, &live)
        })
        .await
    }
}

#[cfg(test)]
mod tests;
