//! A connection to Hive's tables, in folders, a metastore or Glue: which tables it has, what describes them, and where they are
//! stored. Inspecting and listing a table build on this, in `inspection`, `relisting` and `poll`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock};

use skein_engine_formats::kind::Format;
use skein_engine_formats::text::plain::PlainSettings;
use skein_engine_storage::files::Files;
use skein_engine_storage::fingerprint::Identity;
use skein_engine_storage::io_runtime::IoRuntime;
use skein_engine_storage::places::Places;
use skein_engine_storage::progress::ReadProgress;
use skein_engine_storage::threads::lock;
use skein_model::connection::{CsvSettings, GlueSource, HiveFiles, HiveMetastore, HiveVersion};
use skein_model::data_plane::Failure;
use skein_model::ids::{ConnectionName, TableName};
use skein_model::omission::Omission;
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_model::round::{PartitionScope, original_name};
use skein_model::source::{DescribedBy, InspectionPurpose, ReadOptions};
use skein_model::time::zone::Zone;

use super::description::metastore::{self, AskedPartitions, GlueTables, MetastoreTables, TableEntry};
use super::description::{self, DescribedColumn, Description, TableDescription, declared_format, table_reading};
use super::listing::beside::BesideTables;
use super::listing::{Subfolders, described_partitions};
use super::location::layout::{FolderLayout, FolderReader};
use super::location::recent::RecentDatabases;
use super::location::{self, Located, OrUnreadable, Roots, unreadable};

/// A connection of kind `hive-files`, `hive-metastore` or `glue`.
#[derive(Debug)]
pub struct HiveSource {
    pub(super) connection: ConnectionName,
    pub(super) origin: Origin,
    pub(super) places: Places,
    pub(super) progress: ReadProgress,
    /// Detected once: it takes listings, and every table needs it.
    layout: OnceLock<FolderLayout>,
    /// Found once after each selection, because that takes a listing of each database.
    beside: Mutex<Option<BesideTables>>,
    pub(super) databases: RecentDatabases,
}

/// Who knows of the tables.
#[derive(Debug)]
pub(super) enum Origin {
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
        Self::of(connection, Origin::Files { config, cached: Mutex::new(None) }, files)
    }

    /// From now on, inspections tell which files they read.
    pub fn tell(&mut self, progress: ReadProgress) {
        self.progress = progress;
    }

    /// The connection `connection` to a metastore. Nothing is opened yet.
    #[must_use]
    pub fn of_metastore(connection: ConnectionName, config: HiveMetastore, files: Files) -> Self {
        Self::of(connection, Origin::Metastore(MetastoreTables { config, glue: None }), files)
    }

    /// The connection `connection` to Glue. Nothing is opened yet.
    pub fn of_glue(connection: ConnectionName, config: GlueSource, files: Files, runtime: Arc<IoRuntime>) -> Self {
        let glue = GlueTables::new(&config, runtime);
        let tables = MetastoreTables { config: config.reading(), glue: Some(Box::new(glue)) };
        Self::of(connection, Origin::Metastore(tables), files)
    }

    fn of(connection: ConnectionName, origin: Origin, files: Files) -> Self {
        Self {
            connection,
            origin,
            places: files.into(),
            progress: ReadProgress::default(),
            layout: OnceLock::new(),
            beside: Mutex::default(),
            databases: RecentDatabases::default(),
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
        *lock(&self.beside) = None;
        let warehouse = Path::new(&config.warehouse);
        let failed = |error| location::failure(unreadable(warehouse, &error));
        let layout = self.layout(config).map_err(failed)?;
        if !matches!(layout, FolderLayout::Hive | FolderLayout::Warehouse) {
            // A description may be of a whole warehouse, of which this folder is a part.
            names.clear();
        }
        names.extend(
            layout.tables(&self.folder_reader(config, &self.places), warehouse, &config.table_paths).map_err(failed)?,
        );
        Ok(names.into_iter().collect())
    }

    /// A table that nothing describes has no owner and no properties.
    pub(super) fn documentation(
        &self,
        tables: &[TableName],
    ) -> Result<Vec<skein_model::source::Documentation>, Failure> {
        let description = match &self.origin {
            Origin::Files { config, cached } => description_file(&self.places, config, cached)?.unwrap_or_default(),
            Origin::Metastore(metastore) => Arc::new(metastore.without_partitions(tables)?),
        };
        let of = |table| description.tables.get(table).map(|table| table.documentation.clone()).unwrap_or_default();
        Ok(tables.iter().map(of).collect())
    }

    /// What is told of a table, and by whom.
    pub(super) fn told(
        &self,
        dataset: &TableName,
        with_attachments: bool,
        scope: &PartitionScope,
    ) -> Result<(Option<Arc<Description>>, DescribedBy), Failure> {
        let entry = self.entry(dataset, AskedPartitions { scope, window: None })?;
        self.described(dataset, entry, with_attachments)
    }

    /// Asks the metastore for a table; none for a connection to folders.
    pub(super) fn entry(&self, dataset: &TableName, asked: AskedPartitions<'_>) -> Result<Option<TableEntry>, Failure> {
        let Origin::Metastore(metastore) = &self.origin else { return Ok(None) };
        let entry = metastore.entry(dataset, asked)?.ok_or_else(|| {
            let next = "Check its name. If it was dropped, apply the policy again; `skein unfollow` keeps a table that is published already";
            Failure::permanent(no_such_table(Code::NotFound, "the metastore does not have it", next).of(dataset))
        })?;
        Ok(Some(entry))
    }

    /// The description of a table, from the result of [`Self::entry`] or from the description file.
    pub(super) fn described(
        &self,
        dataset: &TableName,
        entry: Option<TableEntry>,
        with_attachments: bool,
    ) -> Result<(Option<Arc<Description>>, DescribedBy), Failure> {
        match &self.origin {
            Origin::Files { config, cached } => {
                let description = description_file(&self.places, config, cached)?;
                let table = description.as_ref().and_then(|description| description.tables.get(dataset));
                let has = table.is_some_and(|table| !table.leaves_files_open);
                Ok((description, if has { DescribedBy::Description } else { DescribedBy::Footers }))
            }
            Origin::Metastore(metastore) => {
                let (mut table, said) = entry.expect("a metastore has an entry or fails").describe();
                if with_attachments {
                    metastore.add_attachments(dataset, &mut table)?;
                }
                let tables = [(dataset.clone(), table)].into();
                Ok((Some(Arc::new(Description { tables })), DescribedBy::Metastore { said }))
            }
        }
    }

    /// The zone of the writers of a table's files, where these do not name it.
    pub(super) fn writer_zone(&self, dataset: &TableName) -> Option<&Zone> {
        let dataset = &original_name(dataset);
        match &self.origin {
            Origin::Files { config, .. } => config.writer_zones().of(dataset),
            Origin::Metastore(metastore) => metastore.config.writer_zones().of(dataset),
        }
    }

    /// Which folders of a table hold data although they are no partitions.
    pub(super) fn subfolders(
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
        // Hive shows the lines of a side file as rows of a text table.
        let is_hives_text = described.is_some_and(|table| {
            table.plain.is_none()
                && !matches!(declared_format::described(table), None | Some(Format::SelfDescribing(_)))
        });
        let is_compared = reading.known.as_ref().is_some_and(|known| known.purpose == InspectionPurpose::Comparison);
        let mut excluded = reading.exclude_files.clone();
        if let Origin::Files { config, .. } = &self.origin {
            excluded.extend(config.exclude_files.iter().cloned());
        }
        // A transactional table without one of its files would show rows that were deleted.
        if described.is_some_and(|table| table.acid.is_some()) {
            excluded.clear();
        }
        Subfolders {
            excluded,
            may_be_migrated: is_compared && described.is_some(),
            may_be_export: self.free_layout().is_some()
                || (matches!(self.origin, Origin::Files { .. }) && !is_hives_text),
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

    /// The partition columns of a described table. The folders add those that a description file without Hive's classes leaves out.
    pub(super) fn partition_keys(
        &self,
        table: &TableDescription,
        located: &Located,
        places: &Places,
        reading: &ReadOptions,
    ) -> Result<Vec<DescribedColumn>, Problem> {
        match &self.origin {
            Origin::Files { config, .. } if reading.is_strict && declared_format::described(table).is_none() => {
                described_partitions::completed_keys(table, located, places, &config.folder_columns)
            }
            _ => described_partitions::ordered_keys(table, located, places),
        }
    }

    /// The configuration of a connection whose folders need not follow Hive's conventions.
    pub(super) fn free_layout(&self) -> Option<&HiveFiles> {
        match &self.origin {
            Origin::Files { config, .. } if config.has_free_layout() => Some(config),
            _ => None,
        }
    }

    pub(super) fn csv_header(&self) -> Option<bool> {
        match &self.origin {
            Origin::Files { config, .. } => config.csv_header,
            Origin::Metastore(_) => None,
        }
    }

    /// The connection's settings for CSV, if it has any.
    pub(super) fn csv(&self) -> Option<&CsvSettings> {
        match &self.origin {
            Origin::Files { config, .. } if !config.csv.is_empty() => Some(&config.csv),
            _ => None,
        }
    }

    /// A table's `own` settings for CSV, and the connection's for those that it leaves out.
    pub(super) fn with_csv(&self, own: &PlainSettings) -> PlainSettings {
        let csv = self.csv().cloned().unwrap_or_default();
        let own = own.clone();
        PlainSettings {
            header: own.header.or(self.csv_header()),
            separator: own.separator.or(csv.separator),
            quote: own.quote.or(csv.quote),
            escape: own.escape.or(csv.escape),
            skip_lines: own.skip_lines.or(csv.skip_lines),
            null_text: if own.null_text.is_empty() { csv.null_text.unwrap_or_default() } else { own.null_text },
            ..own
        }
    }

    pub(super) fn folder_reader<'a>(&self, config: &'a HiveFiles, places: &'a Places) -> FolderReader<'a> {
        FolderReader { places, excluded: &config.exclude_files, csv: self.with_csv(&PlainSettings::default()) }
    }

    pub(super) fn layout(&self, config: &HiveFiles) -> std::io::Result<&FolderLayout> {
        if !config.has_free_layout() {
            return Ok(&FolderLayout::Hive);
        }
        if let Some(known) = self.layout.get() {
            return Ok(known);
        }
        // Every caller has read the description before, and has reported its faults.
        let is_described = |table: &TableName| matches!(self.told(table, false, &PartitionScope::All), Ok((Some(all), _)) if all.tables.contains_key(table));
        let found = FolderLayout::detect(
            &self.folder_reader(config, &self.places),
            Path::new(&config.warehouse),
            config.layout,
            is_described,
        )?;
        Ok(self.layout.get_or_init(|| found))
    }

    /// The files around a table that belong to no table. In a folder that Hive has laid out, no such file is taken for data.
    pub(super) fn beside_tables(&self, dataset: &TableName) -> Result<Vec<Omission>, Problem> {
        let Some(config) = self.free_layout() else { return Ok(Vec::new()) };
        let root = Path::new(&config.warehouse);
        let failed = |error: std::io::Error| unreadable(root, &error);
        let layout = self.layout(config).map_err(failed)?;
        let is_outside = config.table_paths.get(dataset).is_some_and(|path| !Path::new(path).starts_with(root));
        if is_outside || matches!(layout, FolderLayout::Table(_)) {
            return Ok(Vec::new());
        }
        let mut known = lock(&self.beside);
        if known.is_none() {
            let tables = layout
                .paths(&self.folder_reader(config, &self.places), root, &config.table_paths, None)
                .map_err(failed)?;
            let description = config.description.as_deref().map(Path::new);
            *known = Some(BesideTables::find(&self.places, root, tables, description).map_err(failed)?);
        }
        let Some(beside) = known.as_ref() else { return Ok(Vec::new()) };
        beside.require_complete(dataset)?;
        Ok(beside.of(dataset))
    }

    /// The roots for one call: they remember what a store has answered.
    pub(super) fn roots(&self) -> Roots {
        let places = self.places.for_one_inspection();
        match &self.origin {
            Origin::Files { config, .. } => Roots::of(config, &places),
            Origin::Metastore(metastore) => Roots::of_metastore(&metastore.config, &places),
        }
    }

    /// By whose rules text and ORC are read.
    pub(super) fn hive_version(&self) -> HiveVersion {
        match &self.origin {
            Origin::Files { config, .. } => config.hive_version,
            Origin::Metastore(metastore) => metastore.config.hive_version,
        }
    }

    /// The folder that relative locations of the description start from.
    pub(super) fn description_folder(&self) -> PathBuf {
        let Origin::Files { config, .. } = &self.origin else { return metastore::root().to_owned() };
        let description = config.description.as_deref().unwrap_or(&config.warehouse);
        Path::new(description).parent().map(Path::to_owned).unwrap_or_default()
    }

    /// Where a table lies: as described, else its folder in the warehouse.
    pub(super) fn locate(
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
        let folder = self.layout(config).and_then(|layout| {
            layout.folder_of(
                &self.folder_reader(config, roots.places()),
                warehouse,
                &config.table_paths,
                dataset,
                &self.databases,
            )
        });
        match folder.or_unreadable(warehouse)? {
            Some(folder) => {
                let mut located = roots.resolve(&folder)?;
                located.exists =
                    located.exists || roots.places().single_file(&located.path).or_unreadable(&folder)?.is_some();
                Ok(located)
            }
            None if described.is_some() => {
                roots.resolve(&warehouse.join(format!("{}.db", dataset.database)).join(&dataset.table))
            }
            None => Err(no_such_table(
                Code::SourceUnreadable,
                &format!("neither the table description nor {} has it", warehouse.display()),
                "Check the name, and the description file of the connection",
            )),
        }
    }
}

/// The description, if one is configured.
pub(super) fn description_file(
    places: &Places,
    config: &HiveFiles,
    cached: &Mutex<Option<(Identity, Arc<Description>)>>,
) -> Result<Option<Arc<Description>>, Failure> {
    let Some(path) = &config.description else { return Ok(None) };
    let path = Path::new(path);
    let failed = |error| location::failure(unreadable(path, &error));
    let identity = places.identity(path).map_err(failed)?;
    // Held while the file is read, so that others wait for the result instead of reading it, too.
    let mut cached = lock(cached);
    if let Some((known, description)) = cached.as_ref()
        && *known == identity
    {
        return Ok(Some(Arc::clone(description)));
    }
    if identity.bytes > description::MAX_DESCRIPTION_BYTES {
        let why = format!("it has {} bytes; the limit is {}", identity.bytes, description::MAX_DESCRIPTION_BYTES);
        return Err(Failure::permanent(description::invalid("The table description", &why)));
    }
    let bytes = places.read(path).map_err(failed)?;
    let description = Arc::new(description::parse(&bytes).map_err(Failure::permanent)?);
    *cached = Some((identity, Arc::clone(&description)));
    Ok(Some(description))
}

/// A source has no table of some name. The code says whether a metastore or a folder lacks it.
fn no_such_table(code: Code, why: &str, next: &str) -> Problem {
    Problem::new(code, "There is no such table", why, next).with_kind(ProblemKind::NoSuchTable)
}
