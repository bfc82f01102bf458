//! Sources of kind `hive-files`, `hive-metastore` and `iceberg`: what tables there are, what is known of each, and reading them.
//!
//! In: a connection's configuration, folders and files. Out: names, inspections, listings, record batches.
//! Not here: planning (the protocol), rules and sums (`transform`, `checksum`).
//!
//! Start at [`Source`] and [`read_input`]. Everything blocks; callers hold threads for it.

mod any;
mod delta;
mod description;
mod entries;
mod findings;
mod footprint;
mod formats;
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) mod fuzzing;
mod iceberg;
mod inspection;
mod listing;
mod location;
mod opaque;
mod poll;
mod probe;
mod read;
mod schema;
mod table_roots;
mod unlisted;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use skein_model::connection::{GlueSource, HiveFiles, HiveMetastore, HiveVersion};
use skein_model::data_plane::Failure;
use skein_model::ids::{ConnectionName, TableName};
use skein_model::inspection::{
    AvroFormat, DescribedBy, Inspection, ReadOptions, SourceFile, SourceFormat, TargetState,
};
use skein_model::lifecycle::{PartitionScope, original_name};
use skein_model::omission::Omission;
use skein_model::plan::Plan;
use skein_model::plan::source_changes;
use skein_model::problem::{Code, Problem};
use skein_model::time::zone::Zone;

use crate::files::Files;
use crate::io_runtime::IoRuntime;
use crate::progress::ReadProgress;
pub use any::Source;
use delta::DeltaTable;
use description::metastore::{self, GlueTables, MetastoreTables};
use description::{Description, TableDescription, table_reading};
use findings::Findings;
pub(crate) use footprint::ConnectionStorage;
pub(crate) use formats::avro::{AvroFile, AvroRecord, AvroValue};
pub(crate) use formats::parquet::audit::{Audited, AuditedFile};
pub use iceberg::IcebergSource;
use inspection::{avro_table, seen_files};
use listing::{Coverage, Subfolders, described_partitions};
use location::beside::BesideTables;
pub(crate) use location::fingerprint::Identity;
use location::layout::FolderLayout;
pub(crate) use location::places::Places;
use location::places::is_below_its_table;
use location::{Located, Roots, unreadable};
use opaque::OpaqueTable;
pub(crate) use read::read_input_as;
pub use read::{DEFAULT_BATCH_ROWS, InputReader, read_input};
pub(crate) use schema::calendar::{day_from_julian, micros_from_julian};
pub(crate) use schema::stray_bytes;
pub(crate) use table_roots::{is_vacant_root, vacant_root};

/// The locations that a metastore has for the tables that `include` selects.
///
/// # Errors
/// When the metastore cannot be asked.
pub fn table_locations(
    config: HiveMetastore,
    include: &[skein_model::glob::Glob],
) -> Result<BTreeSet<String>, Failure> {
    MetastoreTables { config, glue: None }.locations(|name| include.iter().any(|pattern| pattern.matches(name)))
}

/// The absolute location of a file of a plan's source.
#[must_use]
pub fn location_of(source: &skein_model::plan::PlanSource, file: &skein_model::inspection::SourceFile) -> String {
    location::places::place_of(&source.location, &file.path).to_string_lossy().into_owned()
}

/// A connection of kind `hive-files`, `hive-metastore` or `glue`.
#[derive(Debug)]
pub struct HiveSource {
    connection: ConnectionName,
    origin: Origin,
    places: Places,
    progress: ReadProgress,
    /// Detected once: it takes listings, and every table needs it.
    layout: OnceLock<FolderLayout>,
    /// Found once after each selection, because that takes a listing of each database.
    beside: Mutex<Option<BesideTables>>,
}

/// Who knows of the tables.
#[derive(Debug)]
enum Origin {
    /// Folders, and a description file perhaps. Its contents are kept while the file does not change, because a selection of
    /// thousands of tables asks for it thousands of times.
    Files { config: HiveFiles, cached: Mutex<Option<(Identity, Arc<Description>)>> },
    /// A metastore, which is asked each time.
    Metastore(MetastoreTables),
}

impl HiveSource {
    /// The connection `connection` to folders, configured by `config` and read through `files`. Nothing is opened yet.
    #[must_use]
    pub fn new(connection: ConnectionName, config: HiveFiles, files: Files) -> Self {
        let origin = Origin::Files { config, cached: Mutex::new(None) };
        Self {
            connection,
            origin,
            places: files.into(),
            progress: ReadProgress::default(),
            layout: OnceLock::new(),
            beside: Mutex::default(),
        }
    }

    /// From now on, inspections tell which files they read.
    pub(crate) fn tell(&mut self, progress: ReadProgress) {
        self.progress = progress;
    }

    /// The connection `connection` to a metastore. Nothing is opened yet.
    #[must_use]
    pub fn of_metastore(connection: ConnectionName, config: HiveMetastore, files: Files) -> Self {
        Self::of_tables(connection, MetastoreTables { config, glue: None }, files)
    }

    /// The connection `connection` to Glue. Nothing is opened yet.
    pub(crate) fn of_glue(
        connection: ConnectionName,
        config: GlueSource,
        files: Files,
        runtime: Arc<IoRuntime>,
    ) -> Self {
        let glue = GlueTables::new(&config, runtime);
        Self::of_tables(connection, MetastoreTables { config: config.reading(), glue: Some(Box::new(glue)) }, files)
    }

    fn of_tables(connection: ConnectionName, tables: MetastoreTables, files: Files) -> Self {
        let origin = Origin::Metastore(tables);
        Self {
            connection,
            origin,
            places: files.into(),
            progress: ReadProgress::default(),
            layout: OnceLock::new(),
            beside: Mutex::default(),
        }
    }

    /// All tables: described ones, and those that have a folder; or those of the metastore. Sorted.
    ///
    /// # Errors
    /// `SOURCE_UNREADABLE` or `DESCRIPTION_INVALID`; `CATALOG_UNAVAILABLE` (transient).
    pub fn select(&self) -> Result<Vec<TableName>, Failure> {
        let (config, cached) = match &self.origin {
            Origin::Files { config, cached } => (config, cached),
            Origin::Metastore(metastore) => return Ok(metastore.names()?.into_iter().collect()),
        };
        let mut names: BTreeSet<TableName> = match description_file(&self.places, config, cached)? {
            Some(description) => description.tables.keys().cloned().collect(),
            None => BTreeSet::new(),
        };
        *self.beside.lock().unwrap_or_else(PoisonError::into_inner) = None;
        let warehouse = Path::new(&config.warehouse);
        let failed = |error| location::failure(unreadable(warehouse, &error));
        let layout = self.layout(config).map_err(failed)?;
        if !matches!(layout, FolderLayout::Hive | FolderLayout::Warehouse) {
            // A description may be of a whole warehouse, of which this folder is a part.
            names.clear();
        }
        names.extend(layout.tables(&self.places, warehouse, &config.table_paths).map_err(failed)?);
        Ok(names.into_iter().collect())
    }

    /// A table that nothing describes has no owner and no properties.
    fn documentation(&self, tables: &[TableName]) -> Result<Vec<skein_model::inspection::Documentation>, Failure> {
        let description = match &self.origin {
            Origin::Files { config, cached } => description_file(&self.places, config, cached)?.unwrap_or_default(),
            Origin::Metastore(metastore) => Arc::new(metastore.without_partitions(tables)?),
        };
        let of = |table| description.tables.get(table).map(|table| table.documentation.clone()).unwrap_or_default();
        Ok(tables.iter().map(of).collect())
    }

    /// Looks at one table. What prevents a migration is among the inspection's problems; `target` is passed on.
    ///
    /// # Errors
    /// When it cannot even be looked at: the description file is missing or damaged, the metastore or a store does not answer.
    pub fn inspect(&self, dataset: &TableName, target: TargetState) -> Result<Inspection, Failure> {
        self.inspect_part(dataset, target, (&PartitionScope::All, &ReadOptions::default()))
    }

    /// Inspects the partitions in `scope`.
    pub(crate) fn inspect_part(
        &self,
        dataset: &TableName,
        target: TargetState,
        (scope, reading): (&PartitionScope, &ReadOptions),
    ) -> Result<Inspection, Failure> {
        let (mut description, described_by) = self.told(dataset, true, scope)?;
        if let Some(encoding) = &reading.encoding
            && let Some(mut table) = description.as_ref().and_then(|all| all.tables.get(dataset)).cloned()
        {
            table.properties.insert("serialization.encoding".to_owned(), encoding.clone());
            description = Some(Arc::new(Description { tables: [(dataset.clone(), table)].into() }));
        }
        let mut findings = Findings::new(dataset).with_telling(self.progress.clone());
        let look = inspection::Inspector {
            source: self,
            dataset,
            description: description.as_deref(),
            described_by,
            roots: self.roots(),
            coverage: Coverage { scope, finds_signs: false },
            reading,
        };
        let seen = look.at_table(&mut findings);
        let described = look.description.and_then(|description| description.tables.get(dataset));
        if let Err(problem) = self.require_roots(dataset, described, &look.roots) {
            findings.add(problem);
        }
        let location = described.and_then(|table| table.location.as_deref());
        if let Some(note) = location.and_then(|location| look.roots.note_on_move(location)) {
            findings.note(note);
        }
        match self.beside_tables(dataset) {
            Ok(omissions) => omissions.into_iter().for_each(|omission| findings.omit(omission)),
            Err(problem) => findings.add(problem),
        }
        let omissions = findings.omissions().clone();
        let (problems, notes) = findings.finish();
        let problems = findings::whole(problems)?;
        let partitioning = match &seen.format {
            Some(SourceFormat::Delta(format)) => format.partitioning(),
            _ => Vec::new(),
        };
        let inspection = Inspection {
            dataset: dataset.clone(),
            connection: self.connection.clone(),
            location: seen.location,
            described_by: seen.described_by,
            format: seen.format,
            columns: seen.columns,
            files: seen.files,
            other_formats: seen.other_formats,
            partitioning,
            partitioned_columns: Default::default(),
            documentation: seen.documentation,
            absent_columns: seen.absent_columns,
            adoption: skein_model::inspection::Adoptability {
                owns_files: described.is_some_and(|table| table.owns_files()),
                misread: seen.misread,
            },
            view: described.filter(|table| table.is_view()).map(|view| description::views::definition(dataset, view)),
            problems,
            notes,
            omissions,
            target,
            inputs: Default::default(),
        };
        let Some(table) = described else { return Ok(inspection) };
        let mut inspection = self.with_spark(inspection, table, scope, reading)?;
        if inspection.format.as_ref().is_some_and(SourceFormat::is_opaque) {
            inspection.described_by = look.described_by;
        }
        Ok(inspection)
    }

    /// Lists the files of a planned table again, by the same rules and without opening them: rows are absent.
    ///
    /// # Errors
    /// `SOURCE_CHANGED` if the table is described no longer or differently, or lies elsewhere; what the walk over its folder
    /// finds.
    pub fn list_files(&self, plan: &Plan) -> Result<Vec<SourceFile>, Failure> {
        let source = &plan.source;
        let dataset = &source.dataset;
        let (description, described_by) =
            self.told(dataset, false, &PartitionScope::All).map_err(|failure| match failure.code() {
                Code::NotFound => changed(dataset, "the metastore has no such table"),
                _ => failure,
            })?;
        let described = description.as_ref().and_then(|description| description.tables.get(dataset));
        if let (Some(table), SourceFormat::Opaque(_)) = (described, &source.format) {
            let opaque = OpaqueTable::open(self, dataset, table);
            return opaque
                .map_err(|problem| location::failure(problem.of(dataset)))?
                .list_planned(source, &described_by);
        }
        if matches!(source.described_by, DescribedBy::Delta { .. }) {
            let roots = self.roots();
            let found = DeltaTable::find(self, dataset, described, &roots);
            let found = found.map_err(|problem| location::failure(problem.of(dataset)))?;
            return found.ok_or_else(|| changed(dataset, "it is no longer a Delta table"))?.list_planned(source);
        }
        let (snapshot, planned_by) = (source.described_by.acid(), source.described_by.without_acid());
        let acid = described.and_then(|table| table.acid.as_ref());
        if std::mem::discriminant(&planned_by) != std::mem::discriminant(&described_by)
            || snapshot.is_some() != acid.is_some()
        {
            return Err(changed(dataset, "the table description has changed"));
        }
        if let (Some(snapshot), Some(now)) = (snapshot, acid)
            && let Some(write) = now.write_ids.committed_since(&snapshot.state.write_ids)
        {
            return Err(changed(dataset, &format!("write id {write} was committed after the plan was made")));
        }
        let roots = self.roots();
        let located =
            self.locate(dataset, described, &roots).map_err(|problem| location::failure(problem.of(dataset)))?;
        if located.path != Path::new(&source.location) {
            return Err(changed(dataset, &format!("it lies in {} now", located.path.display())));
        }
        if !located.exists && source.files.iter().any(|file| is_below_its_table(&file.path)) {
            return Err(changed(dataset, "its folder is gone"));
        }
        if let (Some(table), SourceFormat::Avro(AvroFormat { schema: Some(planned), .. })) = (described, &source.format)
        {
            let schema = avro_table::schema_text(table, &roots, &self.description_folder());
            if schema.map_err(|problem| location::failure(problem.of(dataset)))?.as_ref() != Some(planned) {
                return Err(changed(dataset, "its Avro schema has changed"));
            }
        }
        let mut findings = Findings::new(dataset);
        let columns = source.columns.iter().filter(|column| column.partition);
        let columns = columns.map(|column| (column.name.clone(), column.data_type.clone())).collect();
        let partitions = described_partitions::of(described, &located.path, columns, &mut findings);
        let listing = listing::list(
            &located,
            &roots,
            (&partitions, Coverage::ALL),
            &self.subfolders(dataset, described, &source.reading),
            acid,
            &mut findings,
        );
        let (problems, _) = findings.finish();
        if let Some(problem) = problems.into_iter().next() {
            return Err(location::failure(problem));
        }
        let files: Vec<SourceFile> = listing.files.iter().map(|found| seen_files::source_file(found, None)).collect();
        if let Some(snapshot) = snapshot {
            let deletes = listing.acid.deletes.values().map(|found| seen_files::source_file(found, None));
            let of_deletes = || source_changes::differences(&snapshot.delete_files, &deletes.collect::<Vec<_>>());
            if let Some(Problem { why, .. }) = source_changes::changes(plan, &files).or_else(of_deletes) {
                return Err(changed(
                    dataset,
                    &format!("its files have changed without a write, as by a compaction: {why}"),
                ));
            }
        }
        // Files that differ are told one by one; here all are the same, and what they mean is not.
        if described_by != planned_by && source_changes::changes(plan, &files).is_none() {
            let why = "what the metastore says of its columns, its format or its partitions has changed";
            return Err(changed(dataset, why));
        }
        Ok(files)
    }

    /// What is told of a table, and by whom.
    fn told(
        &self,
        dataset: &TableName,
        with_attachments: bool,
        scope: &PartitionScope,
    ) -> Result<(Option<Arc<Description>>, DescribedBy), Failure> {
        match &self.origin {
            Origin::Files { config, cached } => {
                let description = description_file(&self.places, config, cached)?;
                let has = description.as_ref().is_some_and(|description| description.tables.contains_key(dataset));
                Ok((description, if has { DescribedBy::Description } else { DescribedBy::Footers }))
            }
            Origin::Metastore(metastore) => {
                let said = metastore.describe(dataset, with_attachments, scope)?.ok_or_else(|| {
                    let next = "Check its name. If it was dropped, apply the policy again; `skein unfollow` keeps a table that is published already";
                    let why = "the metastore does not have it";
                    Failure::permanent(Problem::no_such_table(Code::NotFound, why, next).of(dataset))
                })?;
                let tables = [(dataset.clone(), said.table)].into();
                Ok((Some(Arc::new(Description { tables })), DescribedBy::Metastore { said: said.hash }))
            }
        }
    }

    /// The zone of the writers of a table's files, where these do not name it.
    fn writer_zone(&self, dataset: &TableName) -> Option<&Zone> {
        let dataset = &original_name(dataset);
        match &self.origin {
            Origin::Files { config, .. } => config.writer_zones().of(dataset),
            Origin::Metastore(metastore) => metastore.config.writer_zones().of(dataset),
        }
    }

    /// Which folders of a table hold data although they are no partitions.
    fn subfolders(
        &self,
        dataset: &TableName,
        described: Option<&TableDescription>,
        reading: &ReadOptions,
    ) -> Subfolders {
        let patterns = match &self.origin {
            Origin::Files { config, .. } => &config.subfolders,
            Origin::Metastore(metastore) => &metastore.config.subfolders,
        };
        let is_told = described.is_some_and(|table| table.is_skewed || table_reading::is_recursive(&table.properties));
        Subfolders {
            folder_columns: self.free_layout().map(|config| config.folder_columns.clone()),
            all: is_told
                || reading.subfolders
                || patterns.iter().any(|pattern| pattern.matches(&original_name(dataset))),
            columns: described
                .iter()
                .flat_map(|table| &table.columns.columns)
                .map(|column| column.name.clone())
                .collect(),
        }
    }

    /// The configuration of a connection whose folders need not follow Hive's conventions.
    fn free_layout(&self) -> Option<&HiveFiles> {
        match &self.origin {
            Origin::Files { config, .. } if config.has_free_layout() => Some(config),
            _ => None,
        }
    }

    fn csv_header(&self) -> Option<bool> {
        match &self.origin {
            Origin::Files { config, .. } => config.csv_header,
            Origin::Metastore(_) => None,
        }
    }

    fn layout(&self, config: &HiveFiles) -> std::io::Result<&FolderLayout> {
        if !config.has_free_layout() {
            return Ok(&FolderLayout::Hive);
        }
        if let Some(known) = self.layout.get() {
            return Ok(known);
        }
        // Every caller has read the description before, and has reported its faults.
        let is_described = |table: &TableName| {
            config.csv_header == Some(false)
                || matches!(self.told(table, false, &PartitionScope::All), Ok((_, DescribedBy::Description)))
        };
        let found = FolderLayout::detect(&self.places, Path::new(&config.warehouse), config.layout, is_described)?;
        Ok(self.layout.get_or_init(|| found))
    }

    /// The files around a table that belong to no table. In a folder that Hive has laid out, no such file is taken for data.
    fn beside_tables(&self, dataset: &TableName) -> Result<Vec<Omission>, Problem> {
        let Some(config) = self.free_layout() else { return Ok(Vec::new()) };
        let root = Path::new(&config.warehouse);
        let failed = |error: std::io::Error| unreadable(root, &error);
        let layout = self.layout(config).map_err(failed)?;
        if matches!(layout, FolderLayout::Table(_)) {
            return Ok(Vec::new());
        }
        let mut known = self.beside.lock().unwrap_or_else(PoisonError::into_inner);
        if known.is_none() {
            let tables = layout.table_paths(&self.places, root, &config.table_paths).map_err(failed)?;
            let description = config.description.as_deref().map(Path::new);
            *known = Some(BesideTables::find(&self.places, root, tables, description).map_err(failed)?);
        }
        Ok(known.as_ref().map(|beside| beside.of(dataset)).unwrap_or_default())
    }

    /// The roots for one call: they remember what a store has answered.
    fn roots(&self) -> Roots {
        let places = self.places.for_one_inspection();
        match &self.origin {
            Origin::Files { config, .. } => Roots::of(config, &places),
            Origin::Metastore(metastore) => Roots::of_metastore(&metastore.config, &places),
        }
    }

    /// By whose rules text and ORC are read.
    fn hive_version(&self) -> HiveVersion {
        match &self.origin {
            Origin::Files { config, .. } => config.hive_version,
            Origin::Metastore(metastore) => metastore.config.hive_version,
        }
    }

    /// The folder that relative locations of the description start from.
    fn description_folder(&self) -> PathBuf {
        let Origin::Files { config, .. } = &self.origin else { return metastore::root().to_owned() };
        let description = config.description.as_deref().unwrap_or(&config.warehouse);
        Path::new(description).parent().map(Path::to_owned).unwrap_or_default()
    }

    /// Where a table lies: as described, else its folder in the warehouse.
    fn locate(
        &self,
        dataset: &TableName,
        described: Option<&TableDescription>,
        roots: &Roots,
    ) -> Result<Located, Problem> {
        if let Some(location) = described.and_then(|table| table.location.as_deref()) {
            return roots.resolve(&roots.path_of(location, &self.description_folder())?);
        }
        let Origin::Files { config, .. } = &self.origin else {
            let next = "Set the table's location in the metastore";
            return Err(Problem::new(
                Code::SourceUnreadable,
                "The table cannot be located",
                "it has no location",
                next,
            ));
        };
        let warehouse = Path::new(&config.warehouse);
        let folder = self
            .layout(config)
            .and_then(|layout| layout.folder_of(roots.places(), warehouse, &config.table_paths, dataset));
        match folder.map_err(|error| unreadable(warehouse, &error))? {
            Some(folder) => {
                let mut located = roots.resolve(&folder)?;
                located.exists = located.exists || roots.places().single_file(&located.path).is_some();
                Ok(located)
            }
            None if described.is_some() => {
                roots.resolve(&warehouse.join(format!("{}.db", dataset.database)).join(&dataset.table))
            }
            None => Err(Problem::no_such_table(
                Code::SourceUnreadable,
                &format!("neither the table description nor {} has it", warehouse.display()),
                "Check the name, and the description file of the connection",
            )),
        }
    }
}

fn changed(dataset: &TableName, why: &str) -> Failure {
    let what = "The table is not what was planned";
    Failure::permanent(Problem::new(Code::SourceChanged, what, why, "Plan again, and approve the new plan").of(dataset))
}

/// The description, if one is configured.
fn description_file(
    places: &Places,
    config: &HiveFiles,
    cached: &Mutex<Option<(Identity, Arc<Description>)>>,
) -> Result<Option<Arc<Description>>, Failure> {
    let Some(path) = &config.description else { return Ok(None) };
    let path = Path::new(path);
    let failed = |error: &std::io::Error| location::failure(unreadable(path, error));
    let identity = places.identity(path).map_err(|error| failed(&error))?;
    // Held while the file is read, so that others wait for the result instead of reading it, too.
    let mut cached = cached.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some((known, description)) = cached.as_ref()
        && *known == identity
    {
        return Ok(Some(Arc::clone(description)));
    }
    if identity.bytes > description::MAX_DESCRIPTION_BYTES {
        let why = format!("it has {} bytes; the limit is {}", identity.bytes, description::MAX_DESCRIPTION_BYTES);
        return Err(Failure::permanent(description::invalid("The table description", &why)));
    }
    let bytes = places.read(path).map_err(|error| failed(&error))?;
    let description = Arc::new(description::parse(&bytes).map_err(Failure::permanent)?);
    *cached = Some((identity, Arc::clone(&description)));
    Ok(Some(description))
}

#[cfg(test)]
mod aged_tests;
#[cfg(test)]
mod legacy_tests;
#[cfg(test)]
mod omission_tests;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod undescribed_tests;
