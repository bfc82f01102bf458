//! Changes a published table: reads its state, compares it with what Skein knows, and stages and commits further snapshots.

mod commit;
mod edits;
mod existing;
mod history;
mod live;
mod purge;
mod reading;
mod referenced;
mod retention;
mod stage;
mod survey;

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;
use skein_engine_storage::files::{Files, MetadataSource};
use skein_model::data_plane::activity::Activity;
use skein_model::data_plane::{Failure, LoadedTable};
use skein_model::ids::TableName;
use skein_model::round::{Ownership, TargetHead, TargetVersion};
use uuid::Uuid;

use super::catalog::Catalog;
use super::placed::{STAGED, known_uuid};
use super::table::{parse, read_decoded};
pub use commit::{commit, tag};
pub use existing::existing_table;
pub use live::{Snapshots, live_table, visit_locations};
pub use purge::purge;
pub use reading::{DataFileReader, find_rows, read_files, reading_data_files};
pub use referenced::referenced_files;
pub use stage::stage_round;
pub use survey::survey;

/// The table property that names the last round.
const MARKER: &str = "skein.round";

/// The few fields of a metadata file that a poll needs.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Head {
    table_uuid: Uuid,
    current_snapshot_id: Option<i64>,
    current_schema_id: i32,
    default_spec_id: i32,
    #[serde(default)]
    last_sequence_number: i64,
    last_column_id: i32,
    #[serde(default)]
    properties: BTreeMap<String, String>,
    #[serde(default)]
    refs: BTreeMap<String, Value>,
    #[serde(default)]
    metadata_log: Option<Vec<IgnoredAny>>,
}

impl Head {
    fn of(&self, table: &LoadedTable) -> TargetHead {
        let snapshot = self.current_snapshot_id.filter(|id| *id != -1);
        TargetHead {
            uuid: known_uuid(self.table_uuid, self.properties.get(STAGED)),
            metadata_location: table.metadata_location.clone(),
            version: TargetVersion { snapshot, schema: self.current_schema_id, spec: self.default_spec_id },
            sequence: self.last_sequence_number,
            last_field_id: self.last_column_id,
            marker: self.properties.get(MARKER).cloned(),
            ownership: self.ownership(),
            is_misreported: table.is_misreported,
            folders: table.folders.clone(),
        }
    }

    fn ownership(&self) -> Ownership {
        let own = self.properties.iter().filter(|(name, _)| name.starts_with("skein."));
        let properties = own.map(|(name, value)| (name.clone(), value.clone())).collect();
        let others = self.refs.iter().filter(|(name, _)| *name != "main");
        let refs = others.map(|(name, one)| (name.clone(), one["snapshot-id"].as_i64().unwrap_or(-1))).collect();
        // Not every catalog keeps a log.
        let has_commits = self.metadata_log.as_ref().is_some_and(|log| !log.is_empty())
            || self.last_sequence_number > super::metadata::FIRST_SEQUENCE_NUMBER;
        Ownership { properties, refs, has_commits }
    }
}

/// The state of the table under `name`; `None` if the name is free.
///
/// # Errors
/// When the catalog or the metadata file cannot be read. That says nothing about whose table it is.
pub fn head(files: &Files, catalog: &dyn Catalog, name: &TableName) -> Result<Option<TargetHead>, Failure> {
    let Some(table) = catalog.load_from(name, MetadataSource::Cache)? else { return Ok(None) };
    let location = &table.metadata_location;
    Ok(Some(read_decoded(files, location, |bytes| parse::<Head>(location, bytes))?.of(&table)))
}

/// Whether the table's files may be shared, so that nobody may expire its snapshots.
fn is_gc_disabled(metadata: &iceberg::spec::TableMetadata) -> bool {
    metadata.properties().get("gc.enabled").is_some_and(|enabled| enabled.eq_ignore_ascii_case("false"))
}

/// Loads a table within a call whose other waits count for the store.
fn ask_catalog(catalog: &dyn Catalog, name: &TableName) -> Result<Option<LoadedTable>, Failure> {
    let _asking = Activity::Catalog.begin();
    catalog.load(name)
}
