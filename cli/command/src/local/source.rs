//! Makes the connection `legacy` for the source that a user names.
//!
//! A connection reads either Iceberg tables or all other kinds. It is of kind `iceberg` if every wanted table is an Iceberg table.
//! Otherwise the node refuses each Iceberg table by name.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;
use std::path::Path;

use anyhow::{Context, Result, bail};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use skein_model::connection::{CatalogTable, SourceLookup, is_hdfs, is_metadata_file, is_object};
use skein_model::glob::DatabaseScope;
use skein_model::ids::TableName;
use skein_model::round::BACKUP_SUFFIX;

use super::address::CatalogAddress;
use super::connections::{absolute, with_storage};
use super::node::refuse_references;
use crate::args::SourceArgs;
use crate::output::{self, note};
use crate::{node_process, node_program};

/// Stands in where a configuration needs a folder that nothing reads or writes.
const UNUSED_FOLDER: &str = "/nonexistent/skein";

/// The connection to the `wanted` tables of `source`, which is [`absolute`].
pub(super) fn legacy(source: &str, arguments: &SourceArgs, wanted: &DatabaseScope) -> Result<Value> {
    legacy_with_roots(source, arguments, wanted, &|tables| tables.iter().filter_map(root_of).collect())
}

/// The same with another choice of roots for the tables of a catalog.
pub(super) fn legacy_with_roots(
    source: &str,
    arguments: &SourceArgs,
    wanted: &DatabaseScope,
    roots_of: &dyn Fn(&[CatalogTable]) -> BTreeSet<String>,
) -> Result<Value> {
    let roots = arguments.root.iter().map(|root| absolute(root)).collect::<Result<_>>()?;
    let named = NamedSource { source, arguments, wanted, roots, roots_of };
    let mut connection = match CatalogAddress::parse(source)? {
        Some(address) => named.at_address(&address)?,
        None => named.at_path()?,
    };
    if is_iceberg(&connection) && arguments.describes_files() {
        bail!(
            "--folder-columns, --subfolders, --description or a flag for CSV is for plain files, and Iceberg tables describe themselves\nnext: leave it out"
        );
    }
    if arguments.subfolders {
        connection["subfolders"] = json!(["*.*"]);
    }
    // No value of an Iceberg table depends on these.
    if let Some(zone) = arguments.writer_time_zone.as_ref().filter(|_| !is_iceberg(&connection)) {
        connection["writerTimeZone"] = json!(zone);
    }
    if let Some(version) = arguments.hive_version.filter(|_| !is_iceberg(&connection)) {
        connection["hiveVersion"] = json!(version);
    }
    Ok(with_storage(connection, arguments))
}

pub(super) fn is_iceberg(connection: &Value) -> bool {
    connection["kind"] == "iceberg"
}

/// The table's folder for a file in its `metadata` folder, and any other place as it is.
pub(super) fn table_of(place: &str) -> &str {
    let folder = place.rsplit_once('/').and_then(|(folder, _)| folder.strip_suffix("/metadata"));
    if is_metadata_file(place) { folder.unwrap_or(place) } else { place }
}

/// Refuses to write into a folder of Iceberg sources. For the other kinds, the node's configuration does that.
pub(super) fn check_outside(connection: &Value, written: &Path) -> Result<()> {
    let mut roots = connection["allowedRoots"].as_array().into_iter().flatten().filter_map(Value::as_str);
    if is_iceberg(connection)
        && let Some(root) = roots.find(|root| written.starts_with(root))
    {
        bail!(
            "{} is inside the source {root}, which is never written to\nnext: name a folder beside it",
            written.display()
        );
    }
    Ok(())
}

/// Says how the tables of a folder were found, because the user has not chosen that.
pub(super) fn tell_assumption(source: &str, connection: &Value) {
    match connection["tablesAt"].as_str() {
        Some(file) if file != source => note!("note: the source's tables are those of the catalog {file}."),
        Some(folder) if !is_metadata_file(folder) && !Path::new(folder).is_file() => note!(
            "note: unless its warehouse has a catalog.db, an Iceberg table is read at the highest version in its folder. A failed commit can leave such a version, so name the catalog if there is one."
        ),
        _ => {}
    }
}

struct NamedSource<'a> {
    source: &'a str,
    arguments: &'a SourceArgs,
    wanted: &'a DatabaseScope,
    /// The folders of `--root`.
    roots: BTreeSet<String>,
    roots_of: &'a dyn Fn(&[CatalogTable]) -> BTreeSet<String>,
}

impl NamedSource<'_> {
    fn at_address(&self, address: &CatalogAddress) -> Result<Value> {
        if self.arguments.describes_folders() || self.arguments.describes_csv() {
            bail!(
                "--layout, --folder-columns, --exclude-files, --description or a flag for CSV is for folders, and a metastore or catalog describes its tables itself\nnext: leave it out"
            );
        }
        let mut iceberg = address.iceberg_connection();
        iceberg["warehouse"] = json!(UNUSED_FOLDER);
        let hive = address.hive_connection();
        let mut tables = self.tables_of(hive.as_ref().unwrap_or(&iceberg))?;
        // No policy selects the entries that cut-overs have set aside.
        tables.retain(|table| !table.name.table.ends_with(BACKUP_SUFFIX));
        // A view has no location.
        let has_hive_tables = tables.iter().any(|table| !table.is_iceberg && table.location.is_some());
        match hive {
            Some(hive) if has_hive_tables => self.with_roots(hive, &tables),
            _ => self.with_roots(iceberg, &tables),
        }
    }

    fn at_path(&self) -> Result<Value> {
        let Self { source, arguments, .. } = *self;
        let path = Path::new(source);
        if !is_object(source) && !path.is_dir() && !path.is_file() {
            let found = if path.exists() { "is neither a file nor a folder" } else { "does not exist" };
            bail!("{source} {found}\nnext: name a data file, or the folder of a table, a database or a warehouse");
        }
        if is_metadata_file(source) {
            return Ok(self.tables_at(source));
        }
        if is_sqlite(path) {
            let connection = self.tables_at(source);
            let tables = self.tables_of(&connection)?;
            return self.with_roots(connection, &tables);
        }
        let files = self.files()?;
        if path.is_file() || arguments.describes_files() {
            return Ok(files);
        }
        match self.look_up(&files) {
            Ok(SourceLookup::IcebergFolders) => self.iceberg_folders(),
            Ok(SourceLookup::PartOfIcebergTable(table)) if arguments.layout.is_none() => bail!(
                "{source} is a part of an Iceberg table, whose metadata says which files and rows count\nnext: name {table}; or add --layout table to read every file, with deleted and replaced rows"
            ),
            // The node reports a folder that cannot be listed, and never reads an Iceberg table through this connection.
            Ok(_) | Err(_) => Ok(files),
        }
    }

    /// The folder stays the only root, because the catalog in a copy of a warehouse still points to the original.
    fn iceberg_folders(&self) -> Result<Value> {
        let catalog = format!("{}/catalog.db", self.source);
        if !is_sqlite(Path::new(&catalog)) {
            return Ok(self.tables_at(self.source));
        }
        let connection = self.tables_at(&catalog);
        warn_of_unlisted(&self.tables_of(&connection)?);
        Ok(connection)
    }

    fn tables_at(&self, place: &str) -> Value {
        let folder = table_of(self.source);
        json!({ "kind": "iceberg", "tablesAt": place, "warehouse": folder, "allowedRoots": self.roots_with(folder) })
    }

    fn roots_with(&self, folder: &str) -> BTreeSet<String> {
        self.roots.iter().cloned().chain([folder.to_owned()]).collect()
    }

    fn files(&self) -> Result<Value> {
        let arguments = self.arguments;
        let mut connection = json!({ "kind": "hive-files", "warehouse": self.source, "layout": "auto" });
        if let Some(header) = arguments.header {
            connection["csvHeader"] = json!(header);
        }
        if !arguments.csv().is_empty() {
            connection["csv"] = json!(arguments.csv());
        }
        if !arguments.folder_columns.is_empty() {
            connection["folderColumns"] = json!(arguments.folder_columns);
            connection["layout"] = json!("table");
        }
        if !arguments.exclude_files.is_empty() {
            connection["excludeFiles"] = json!(arguments.exclude_files);
        }
        if let Some(layout) = &arguments.layout {
            connection["layout"] = json!(layout);
        }
        if let Some(description) = &arguments.description {
            connection["description"] = absolute(description)?.into();
        }
        if !self.roots.is_empty() {
            connection["allowedRoots"] = json!(self.roots_with(self.source));
        }
        Ok(connection)
    }

    /// Lets a connection read the folders of these tables, or of their databases.
    fn with_roots(&self, mut connection: Value, tables: &[CatalogTable]) -> Result<Value> {
        let source = self.source;
        if is_iceberg(&connection) {
            warn_of_unlisted(tables);
        }
        if !tables.iter().any(|table| table.is_iceberg || table.location.is_some()) {
            bail!(
                "{source} has no table that --include selects\nnext: write patterns over database.table, such as 'sales.*'"
            );
        }
        let mut roots = (self.roots_of)(tables);
        roots.retain(|root| !(is_hdfs(root) && connection["kind"] == "glue"));
        roots.extend(self.roots.clone());
        connection["allowedRoots"] = json!(roots);
        Ok(connection)
    }

    fn tables_of(&self, catalog: &Value) -> Result<Vec<CatalogTable>> {
        let mut connection = catalog.clone();
        connection["allowedRoots"] = json!([UNUSED_FOLDER]);
        match self.look_up(&connection)? {
            SourceLookup::Catalog(tables) => Ok(tables),
            other => bail!("skein-node took {} for a folder: {other:?}", self.source),
        }
    }

    fn look_up(&self, connection: &Value) -> Result<SourceLookup> {
        ask_node(&with_storage(connection.clone(), self.arguments), Some(self.wanted))
    }
}

/// The file or folder of each table that a connection of kind `hive-files` lists.
pub(super) fn list_paths(connection: &Value) -> Result<BTreeMap<TableName, String>> {
    ask_node(connection, None)
}

/// Asks `skein-node`, which has the clients of stores and catalogs.
fn ask_node<T: DeserializeOwned>(legacy: &Value, wanted: Option<&DatabaseScope>) -> Result<T> {
    let node = json!({ "listen": "127.0.0.1:0", "tls": "off", "dataDir": format!("{UNUSED_FOLDER}-node") });
    let config = json!({ "node": node, "connections": { "legacy": legacy } });
    refuse_references(&config)?;
    let question = serde_json::to_vec(&(serde_yaml_ng::to_string(&config)?, wanted))?;
    let answer = node_process::run(node_program::command()?.arg("look-up"), &question)?;
    serde_json::from_slice(&answer).context("the answer of skein-node is not understood")
}

/// Names the entries of a catalog that a connection of kind `iceberg` does not list.
fn warn_of_unlisted(tables: &[CatalogTable]) {
    let unlisted = tables.iter().filter(|table| !table.is_iceberg || table.name.database.contains('.'));
    let unlisted = output::some_of(unlisted.map(|table| &table.name));
    if !unlisted.is_empty() {
        note!("warning: views and the tables of nested namespaces are left out: {unlisted}");
    }
}

/// The folder of a table, or its database's `NAME.db`. None if Skein reads no such location.
pub(super) fn root_of(table: &CatalogTable) -> Option<String> {
    let location = table.location.as_deref()?;
    let location = match location.strip_prefix("file:") {
        Some(path) => format!("/{}", path.trim_start_matches('/')),
        None => location.to_owned(),
    };
    let database = location.rsplit_once('/').map(|(above, _)| above).filter(|above| above.ends_with(".db"));
    let root = database.unwrap_or(&location);
    (root.starts_with('/') || is_object(root)).then(|| root.to_owned())
}

fn is_sqlite(path: &Path) -> bool {
    let mut head = [0; 16];
    // The node reports a file that cannot be read.
    path.is_file()
        && std::fs::File::open(path).and_then(|mut file| file.read_exact(&mut head)).is_ok()
        && head == *b"SQLite format 3\0"
}
