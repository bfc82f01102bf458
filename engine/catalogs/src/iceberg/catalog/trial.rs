//! Tries a catalog with an empty table, through the calls that migrations use.

use std::collections::BTreeSet;

use iceberg::spec::TableMetadata;
use serde_json::{Value, json};
use skein_engine_storage::failure::OrFailure;
use skein_engine_storage::files::{Files, Unpublished, table_bucket};
use skein_model::data_plane::{Failure, RegisterRequest, ReplaceRequest};
use skein_model::ids::TableName;
use skein_model::problem::{Code, Problem};
use uuid::Uuid;

use super::folders::{self, FolderKind};
use super::{Catalog, metadata, send_updates};
use crate::iceberg::folder::write_metadata_files;
use crate::iceberg::names::{METADATA_FOLDER, table_place};

/// Begins the name of a scratch table, and names its property and its tag.
pub(super) const SCRATCH: &str = "skein_check";
/// Why Skein sets no tag there, although the service accepts one.
pub(super) const TAGS_IN_S3_TABLES: &str =
    "S3 Tables expires no snapshot of a table that has a tag, so Skein sets none";

pub(super) fn scratch_schema() -> Value {
    json!({"type": "struct", "schema-id": 0, "fields": [{"id": 1, "name": "id", "required": false, "type": "long"}]})
}

/// A table without rows, under a random name.
pub struct ScratchTable<'a> {
    /// Chosen at random, so that trials at the same time do not collide.
    pub name: TableName,
    files: &'a Files,
    catalog: &'a dyn Catalog,
    warehouse: String,
    folder: String,
    metadata_files: BTreeSet<String>,
}

impl<'a> ScratchTable<'a> {
    /// Chooses a name in `database`. Nothing is created yet.
    pub fn new(files: &'a Files, catalog: &'a dyn Catalog, warehouse: &str, database: &str) -> Self {
        let name = TableName::new(database, format!("{SCRATCH}_{}", Uuid::new_v4().simple()));
        let folder = files.published(&format!("{warehouse}/{database}/{}", name.table));
        Self { name, files, catalog, warehouse: warehouse.to_owned(), folder, metadata_files: BTreeSet::new() }
    }

    /// Creates the table in the catalog, with this format version.
    pub fn create(&mut self, format: u8) -> Result<(), Failure> {
        self.catalog.fit_for(&self.name)?;
        self.catalog.prepare(&self.name)?;
        if self.catalog.create_scratch(&self.name, format)? {
            if let Some(found) = folders::load(self.catalog, &self.name)? {
                folders::folder(self.files, &self.warehouse, &self.name, &found, FolderKind::Data)?;
            }
        } else {
            self.register(format)?;
        }
        let (_, table) = self.load()?;
        self.expect(table.format_version() as u8 == format, "has another format version")
    }

    fn register(&mut self, format: u8) -> Result<(), Failure> {
        let uuid = Uuid::new_v4();
        let mut document = json!({
            "format-version": format,
            "table-uuid": uuid,
            "location": self.folder,
            "last-sequence-number": 0,
            "last-updated-ms": 1,
            "last-column-id": 1,
            "current-schema-id": 0,
            "schemas": [scratch_schema()],
            "default-spec-id": 0,
            "partition-specs": [{"spec-id": 0, "fields": []}],
            "last-partition-id": 999,
            "default-sort-order-id": 0,
            "sort-orders": [{"order-id": 0, "fields": []}],
            "properties": {},
            "current-snapshot-id": -1,
        });
        if format == 3 {
            document["next-row-id"] = json!(0);
        }
        let metadata_location = format!("{}/{METADATA_FOLDER}/00000-{uuid}.metadata.json", self.folder);
        write_metadata_files(self.files, &[(metadata_location.clone(), document.to_string().into_bytes())])?;
        self.metadata_files.insert(metadata_location.clone());
        let name = self.name.clone();
        let request = RegisterRequest { connection: Default::default(), name, metadata_location, replacing: None };
        self.catalog.register(&request).map(drop)
    }

    /// Commits a property, and checks that the table then shows it.
    pub fn commit(&mut self) -> Result<(), Failure> {
        let table = self.update(&[json!({"action": "set-properties", "updates": {SCRATCH: "true"}})])?;
        self.expect(table.properties().contains_key(SCRATCH), "does not show the property")
    }

    /// Tries whether the catalog accepts a snapshot with a tag.
    pub fn tag(&mut self) -> Result<(), Failure> {
        let (_, table) = self.load()?;
        if table_bucket(table.location()).is_some() {
            return Err(Failure::permanent(Problem::new(
                Code::CatalogUnavailable,
                "setting a tag",
                TAGS_IN_S3_TABLES,
                "Nothing",
            )));
        }
        // Nobody reads the snapshot, so its manifest list is not written.
        let snapshot = json!({
            "snapshot-id": 1,
            "sequence-number": table.next_sequence_number(),
            "timestamp-ms": table.last_updated_ms(),
            "manifest-list": format!("{}/{METADATA_FOLDER}/snap-1.avro", table.location()),
            "summary": {"operation": "append"},
            "schema-id": table.current_schema_id(),
        });
        let set_ref = |name: &str, kind: &str| json!({"action": "set-snapshot-ref", "ref-name": name, "type": kind, "snapshot-id": 1});
        let added = json!({"action": "add-snapshot", "snapshot": snapshot});
        let table = self.update(&[added, set_ref("main", "branch"), set_ref(SCRATCH, "tag")])?;
        self.expect(table.snapshot_for_ref(SCRATCH).is_some(), "does not show the tag")
    }

    /// Drops the table if it exists, and removes its files. Those in a folder that the catalog chose are left to the catalog.
    pub fn remove(mut self) -> Result<(), Failure> {
        if let Some(table) = self.catalog.load(&self.name)? {
            let expected = table.metadata_location;
            self.metadata_files.insert(expected.clone());
            let name = self.name.clone();
            self.catalog.replace(&ReplaceRequest {
                connection: Default::default(),
                name,
                expected,
                replacement: None,
            })?;
            self.expect(self.catalog.load(&self.name)?.is_none(), "is still there")?;
        }
        for location in self.metadata_files.iter().filter(|location| location.starts_with(&self.folder)) {
            let removed = self.files.delete(&table_place(location)?, Unpublished::ProbeFile);
            removed.or_failure("removing a metadata file", location)?;
        }
        // Only a disk has folders to remove.
        let folder = table_place(&self.folder)?;
        if std::path::Path::new(&folder).is_dir() {
            self.files.delete(&folder, Unpublished::ProbeTable).or_failure("removing a folder", &folder)?;
        }
        Ok(())
    }

    fn update(&mut self, updates: &[Value]) -> Result<TableMetadata, Failure> {
        let (base, _) = self.load()?;
        send_updates(self.files, self.catalog, &self.name, &base, updates)?;
        Ok(self.load()?.1)
    }

    fn load(&mut self) -> Result<(String, TableMetadata), Failure> {
        let location = self.catalog.load(&self.name)?.ok_or_else(|| self.ignored("is not there"))?.metadata_location;
        self.metadata_files.insert(location.clone());
        let table = metadata(self.files, &location)?;
        Ok((location, table))
    }

    fn expect(&self, holds: bool, otherwise: &str) -> Result<(), Failure> {
        if holds { Ok(()) } else { Err(self.ignored(otherwise)) }
    }

    fn ignored(&self, found: &str) -> Failure {
        let why = format!("it accepted the request, but {} {found}", self.name);
        Failure::permanent(Problem::new(Code::CatalogUnavailable, "using the catalog failed", why, "Check its log"))
    }
}
