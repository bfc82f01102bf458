//! Catalogs: which metadata file a table's name points at.
//!
//! In: names and metadata locations. Out: what a name points at; names that were moved. Holds: [`Catalog`], and one module
//! for each kind. Not here: metadata files, decisions about unclear outcomes (the control plane).
//!
//! Calls block; callers keep them off their async threads.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};

use iceberg::spec::TableMetadata;
use serde_json::{Value, json};
use skein_engine_storage::failure::{self, OrFailure, OrInternal};
use skein_engine_storage::files::{Files, MetadataSource, ObjectStores};
use skein_engine_storage::io_runtime::IoRuntime;
use skein_engine_storage::threads::lock;
use skein_model::connection::{Ability, CatalogAbilities, IcebergCatalog, IcebergTarget};
use skein_model::data_plane::{
    Failure, LoadedTable, RegisterRequest, Registered, ReplaceRequest, Replaced, ReserveRequest,
};
use skein_model::glob::DatabaseScope;
use skein_model::ids::TableName;
use skein_model::plan::PlanTarget;
use skein_model::round::TableFolders;

use super::names::{lost_reservation, table_place};
use super::table::{metadata_at, updated};
use crate::glue::Glue;
pub use commit::TableCommit;
use glue::GlueCatalog;
use hive::HiveCatalog;
use postgres::PostgresCatalog;
use rest::{RestCatalog, Vending};
use sqlite::SqliteCatalog;

mod commit;
pub mod folders;
mod glue;
mod hive;
mod located;
mod postgres;
mod rest;
pub mod selection;
mod sql;
mod sqlite;
pub mod trial;
mod widths;

/// Table properties that name further folders with files of the table.
pub const LOCATION_PROPERTIES: [&str; 4] =
    ["write.data.path", "write.metadata.path", "write.object-storage.path", "write.folder-storage.path"];

/// A catalog of Iceberg tables. What its steps promise is in `docs/reference/limits.md`, and what each kind cannot promise.
pub trait Catalog: Send + Sync + std::fmt::Debug {
    /// What a name points at, with the uuid and the tombstone mark of its metadata; none when it is free. Creates nothing.
    ///
    /// # Errors
    /// When the catalog or a metadata file cannot be read.
    fn load(&self, name: &TableName) -> Result<Option<LoadedTable>, Failure> {
        self.load_from(name, MetadataSource::Store)
    }

    /// The same with a choice of where the metadata file comes from. The catalog itself is always asked.
    ///
    /// # Errors
    /// As [`Catalog::load`].
    fn load_from(&self, name: &TableName, source: MetadataSource) -> Result<Option<LoadedTable>, Failure>;

    /// The same for a table whose rows will be copied or shown.
    ///
    /// # Errors
    /// Also when the catalog has access rules for the table that reading its files would bypass.
    fn load_source(&self, name: &TableName) -> Result<Option<LoadedTable>, Failure> {
        self.load(name)
    }

    /// All tables, tombstones among them, in no order. A REST catalog lists namespaces of one level only. Creates nothing.
    ///
    /// # Errors
    /// When the catalog cannot be read.
    fn tables(&self) -> Result<Vec<Listed>, Failure>;

    /// At least the tables that the scope selects.
    ///
    /// # Errors
    /// When the catalog cannot be read.
    fn tables_in(&self, _databases: &DatabaseScope) -> Result<Vec<Listed>, Failure> {
        self.tables()
    }

    /// The nested namespaces whose tables [`Catalog::tables_in`] does not list. It may take a request for each namespace.
    ///
    /// # Errors
    /// When the catalog cannot be read.
    fn unlisted_namespaces(&self, _databases: &DatabaseScope) -> Result<Vec<String>, Failure> {
        Ok(Vec::new())
    }

    /// Whether the catalog can do all that a migration to `name` asks of it. Some catalogs tell; of others nothing is known before.
    ///
    /// # Errors
    /// When it cannot, or cannot be asked.
    fn fit_for(&self, _name: &TableName) -> Result<(), Failure> {
        Ok(())
    }

    /// Asks what the catalog can do with a table that exists, or with a new one of the version `new_format`. A catalog that only
    /// keeps a pointer takes any metadata; only a trial finds a missing right there.
    ///
    /// # Errors
    /// When the catalog cannot be asked.
    fn abilities(&self, _name: &TableName, _new_format: Option<u8>) -> Result<CatalogAbilities, Failure> {
        Ok(CatalogAbilities::all(Ability::Present))
    }

    /// The same for a planned table, whose schema or location the catalog may refuse. Nothing becomes visible.
    ///
    /// # Errors
    /// When the catalog cannot be asked.
    fn abilities_for(&self, table: &PlanTarget) -> Result<CatalogAbilities, Failure> {
        self.abilities(&table.name, Some(table.format_version))
    }

    /// Makes sure, before files of a table are written, that the catalog accepts the table and has said how to encrypt them.
    /// It sends no request if this process has learned both while planning.
    ///
    /// # Errors
    /// When the catalog refuses the table, or cannot be asked.
    fn accept(&self, table: &PlanTarget, _is_new: bool) -> Result<(), Failure> {
        require_accepted(self, table)
    }

    /// Asks for a name that does not exist, to hear whether the catalog answers at all.
    ///
    /// # Errors
    /// When the catalog fails. A refusal of this one name is permanent, or no error.
    fn probe_read(&self, name: &TableName) -> Result<(), Failure> {
        self.load(name).map(drop)
    }

    /// Asks whether Skein may still read these tables or, with `writes`, commit to them. Only REST can tell without a change.
    ///
    /// # Errors
    /// When there are some, and the catalog forbids every one.
    fn probe_rights(&self, _tables: &[TableName], _writes: bool) -> Result<(), Failure> {
        Ok(())
    }

    /// Sends a commit that cannot be applied, to hear whether the catalog handles commits at all. REST and PostgreSQL have one.
    ///
    /// # Errors
    /// When the catalog fails instead of refusing it.
    fn probe_commit(&self, _name: &TableName) -> Result<(), Failure> {
        Ok(())
    }

    /// A value that tells the catalog's server from others at the same address. Only PostgreSQL has one.
    ///
    /// # Errors
    /// When the catalog cannot be asked.
    fn server_id(&self) -> Result<Option<String>, Failure> {
        Ok(None)
    }

    /// Whether the catalog is known to refuse or drop the tags of snapshots.
    ///
    /// # Errors
    /// When the catalog cannot be asked.
    fn lacks_tags(&self) -> Result<bool, Failure> {
        Ok(false)
    }

    /// Creates an empty table for a trial, if tables get into this catalog in another way than as a file. Says whether it did.
    ///
    /// # Errors
    /// As [`Catalog::register`].
    fn create_scratch(&self, _name: &TableName, _format: u8) -> Result<bool, Failure> {
        Ok(false)
    }

    /// Sees to it that files of a table may be written: some catalogs own their stores, and want to know a namespace before
    /// anything lies in it. Others need nothing.
    ///
    /// # Errors
    /// When the catalog refuses.
    fn prepare(&self, _name: &TableName) -> Result<(), Failure> {
        Ok(())
    }

    /// False if [`Catalog::prepare`] and [`Catalog::accept`] do nothing, so that no thread is needed for them. It never blocks.
    fn needs_preparation(&self) -> bool {
        true
    }

    /// Whether the catalog chooses the locations of new tables.
    ///
    /// # Errors
    /// When it cannot be asked.
    fn places_tables(&self) -> Result<bool, Failure> {
        Ok(false)
    }

    /// Creates a table without rows at a location of the catalog's choice, if the name is free.
    ///
    /// # Errors
    /// As [`Catalog::register`].
    fn reserve(&self, request: &ReserveRequest) -> Result<(), Failure> {
        Err(lost_reservation(&request.plan.target.name, "the connection has another catalog than at the planning"))
    }

    /// Lets this process reach the files of a table, where only the catalog knows their bucket or keys.
    ///
    /// # Errors
    /// When it cannot be asked.
    fn reach_files(&self, _name: &TableName) -> Result<(), Failure> {
        Ok(())
    }

    /// The same without a request, for a table whose folders are known.
    fn note_folders(&self, _name: &TableName, _folders: &TableFolders) {}

    /// Points a free name, or one that points at the tombstone `replacing`, at a metadata file.
    ///
    /// # Errors
    /// When the catalog refuses, or when nobody knows whether it did it.
    fn register(&self, request: &RegisterRequest) -> Result<Registered, Failure>;

    /// Points a name at another metadata file, or at nothing, if it points at what is expected.
    ///
    /// # Errors
    /// As [`Catalog::register`].
    fn replace(&self, request: &ReplaceRequest) -> Result<Replaced, Failure>;

    /// Applies a commit if its conditions hold, and says whether it did. The table stays visible throughout.
    ///
    /// # Errors
    /// As [`Catalog::register`].
    fn commit(&self, commit: &TableCommit<'_>) -> Result<bool, Failure>;
}

fn require_accepted(catalog: &(impl Catalog + ?Sized), table: &PlanTarget) -> Result<(), Failure> {
    match catalog.abilities_for(table)?.refusal_of(&table.name) {
        Some(problem) => Err(Failure::permanent(problem)),
        None => Ok(()),
    }
}

/// Reads a metadata file, for a catalog that repeats parts of it.
fn metadata(files: &Files, location: &str) -> Result<TableMetadata, Failure> {
    const DOING: &str = "reading a table's metadata";
    let files = files.with_metadata_from(MetadataSource::Cache);
    let bytes = files.read_metadata(&table_place(location)?).or_failure(DOING, location)?;
    super::metadata::file::parse(&bytes).inspect_err(|_| files.forget_download(location)).or_internal(DOING)
}

/// The commit of a catalog whose `replace` is one conditional update.
fn swap(catalog: &dyn Catalog, commit: &TableCommit<'_>) -> Result<bool, Failure> {
    let (name, expected, replacement) = (commit.name.clone(), commit.base.to_owned(), Some(commit.write_metadata()?));
    let request = ReplaceRequest { connection: Default::default(), name, expected, replacement };
    Ok(catalog.replace(&request)? == Replaced::Now)
}

/// A table as a catalog lists it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Listed {
    /// Its name.
    pub name: TableName,
    /// What its name points at, where the list tells.
    pub metadata_location: Option<String>,
}

/// The table of an SQL catalog's row.
fn of_row(namespace: String, table: String, metadata_location: String) -> Listed {
    Listed { name: TableName::new(namespace, table), metadata_location: Some(metadata_location) }
}

/// Names for which a step is known to be done, such as namespaces that exist.
#[derive(Debug, Default)]
struct Known(BTreeSet<String>);

impl Known {
    /// Makes a namespace unless it is known; it is from then on. Two may make it beside each other.
    fn once(known: &Mutex<Self>, name: &str, make: impl FnOnce() -> Result<(), Failure>) -> Result<(), Failure> {
        let names = || lock(known);
        if names().0.contains(name) {
            return Ok(());
        }
        make()?;
        names().0.insert(name.to_owned());
        Ok(())
    }
}

/// The catalog of a connection. Nothing is opened or created yet.
///
/// # Errors
/// When the connection names none or several, which no checked configuration does.
pub fn of(target: &IcebergTarget, files: &Files, runtime: &Arc<IoRuntime>) -> Result<Arc<dyn Catalog>, Failure> {
    Ok(match target.catalog() {
        Some(IcebergCatalog::Sqlite(file)) => {
            Arc::new(SqliteCatalog::new(files.clone(), PathBuf::from(file), &target.catalog_name))
        }
        Some(IcebergCatalog::Rest(config)) => {
            Arc::new(RestCatalog::new(files.clone(), config.clone(), target, Arc::clone(runtime)))
        }
        Some(IcebergCatalog::Postgres(config)) => {
            Arc::new(PostgresCatalog::new(files.clone(), config.clone(), &target.catalog_name, Arc::clone(runtime)))
        }
        Some(IcebergCatalog::Hive(config)) => {
            Arc::new(HiveCatalog::new(files.clone(), config.clone(), target.hadoop.kerberos.clone()))
        }
        Some(IcebergCatalog::Glue(config)) => {
            let glue = Glue::new(config.clone(), target.storage.clone(), Arc::clone(runtime));
            Arc::new(GlueCatalog::new(files.clone(), glue))
        }
        Some(IcebergCatalog::At(place)) => Arc::new(located::LocatedTables::new(files.clone(), place)),
        None => return Err(failure::internal("opening a catalog", "the connection does not name exactly one")),
    })
}

/// Lets the REST catalog of `target` give out the credentials for its warehouse, or else only the encryption.
pub fn connect_stores(target: &IcebergTarget, runtime: &Arc<IoRuntime>, stores: &mut ObjectStores) {
    let Some(config) = &target.rest else { return };
    let catalog = Arc::new(Vending::new(config.clone(), &target.storage, Arc::clone(runtime)));
    if config.vended_credentials {
        stores.vend(&target.warehouse, &target.storage, catalog);
    } else {
        stores.encrypt(&target.warehouse, catalog);
    }
}

/// Commits updates to the table whose metadata file is `base`. Only the table tells whether they were applied.
pub(super) fn send_updates(
    files: &Files,
    catalog: &dyn Catalog,
    name: &TableName,
    base: &str,
    updates: &[Value],
) -> Result<(), Failure> {
    let metadata = metadata_at(&files.with_metadata_from(MetadataSource::Cache), base)?;
    let next = updated(&metadata, base, updates)?.metadata;
    let requirements = json!([
        {"type": "assert-table-uuid", "uuid": metadata.uuid()},
        {"type": "assert-ref-snapshot-id", "ref": "main", "snapshot-id": metadata.current_snapshot_id()},
    ]);
    let body = json!({"requirements": requirements, "updates": updates});
    catalog.commit(&TableCommit { name, base, request: body, files, next: &next }).map(drop)
}
