//! The little of a metadata file that tells whose table it is.
//!
//! In: a metadata location. Out: uuid and tombstone mark. Holds: nothing. Not here: the rest (`read`).

use std::collections::HashMap;
use std::io::ErrorKind;

use serde::Deserialize;
use serde::de::IgnoredAny;
use skein_engine_storage::failure;
use skein_engine_storage::files::Files;
use skein_model::data_plane::{Failure, LoadedTable, Placement};
use skein_model::problem::{Code, Problem};
use skein_model::round::TableFolders;
use uuid::Uuid;

use super::metadata::TOMBSTONE_PROPERTY;
use super::names::table_place;
use super::placed;

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Head {
    table_uuid: Option<Uuid>,
    location: Option<String>,
    #[serde(default)]
    properties: HashMap<String, String>,
    current_snapshot_id: Option<i64>,
    refs: Option<HashMap<String, serde_json::Value>>,
    #[serde(default)]
    schemas: Vec<IgnoredAny>,
    #[serde(default)]
    partition_specs: Vec<IgnoredAny>,
}

/// The uuid and current snapshot of a table, as a REST catalog's response gives them to readers.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Reported {
    pub(crate) uuid: Uuid,
    pub(crate) snapshot: Option<i64>,
}

impl Head {
    /// Whether readers of the response see another table. The same snapshot has the same rows under any uuid, but tables without
    /// a snapshot can only be told apart by their uuids.
    fn contradicts(&self, reported: Reported) -> bool {
        let present = |snapshot: Option<i64>| snapshot.filter(|id| *id != -1);
        match (present(self.current_snapshot_id), present(reported.snapshot)) {
            (None, None) => self.table_uuid.is_some_and(|uuid| uuid != reported.uuid),
            (in_file, in_response) => in_file != in_response,
        }
    }

    /// An empty table whose columns or partitions another writer has changed is no longer a reservation.
    fn placement(&self, uuid: Uuid) -> Option<Placement> {
        match placed::placement(uuid, &self.properties, &self.heads())? {
            Placement::Reserved(_) if self.schemas.len() > 1 || self.partition_specs.len() > 1 => None,
            placement => Some(placement),
        }
    }

    fn folders(&self) -> Option<TableFolders> {
        Some(TableFolders { location: self.location.clone()?, data: self.properties.get(placed::DATA_PATH).cloned() })
    }

    /// The snapshots of its branches and tags.
    fn heads(&self) -> Vec<i64> {
        let others = self.refs.iter().flatten().filter(|(name, _)| *name != "main");
        let others = others.filter_map(|(_, one)| one["snapshot-id"].as_i64());
        others.chain(self.current_snapshot_id.filter(|id| *id != -1)).collect()
    }
}

/// What the metadata file at `metadata_location` says. One that is missing, out of reach or damaged gives a table that
/// [is unreadable](LoadedTable::is_unreadable): its name is taken, and nobody knows by whom.
///
/// # Errors
/// When the file is there and cannot be read.
pub fn load(files: &Files, metadata_location: String) -> Result<LoadedTable, Failure> {
    load_reported(files, metadata_location, None)
}

/// Fails unless the metadata file at `location` can be read.
///
/// # Errors
/// When it is missing or damaged, or the store fails.
pub fn require_readable(files: &Files, location: &str) -> Result<(), Failure> {
    if load(files, location.to_owned())?.is_unreadable() { Err(missing_or_damaged(location)) } else { Ok(()) }
}

pub(super) fn missing_or_damaged(location: &str) -> Failure {
    let why = format!("{location} is missing or damaged");
    let next = "Restore that file; Skein retries automatically";
    Failure::transient(Problem::new(Code::Io, "reading the published table failed", why, next))
}

/// Like [`load`], and compares the file with what the catalog has `reported` of it.
pub(crate) fn load_reported(
    files: &Files,
    metadata_location: String,
    reported: Option<Reported>,
) -> Result<LoadedTable, Failure> {
    let head = match table_place(&metadata_location) {
        Ok(place) => match files.read_metadata(&place) {
            Ok(bytes) => super::metadata::file::parse::<Head>(&bytes).ok(),
            // The bucket may be one that no connection of this node has.
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::InvalidInput) => None,
            Err(error) => return Err(failure::of_io("reading a table's metadata", &metadata_location, &error)),
        },
        Err(_) => None,
    };
    if head.is_none() {
        files.forget_download(&metadata_location);
        tracing::info!(metadata_location, "a table's metadata cannot be read");
    }
    let uuid = head.as_ref().and_then(|head| head.table_uuid).unwrap_or(Uuid::nil());
    let placement = head.as_ref().and_then(|head| head.placement(uuid));
    let uuid = placed::known_uuid(uuid, head.as_ref().and_then(|head| head.properties.get(placed::STAGED)));
    let is_misreported = head.as_ref().zip(reported).is_some_and(|(head, reported)| head.contradicts(reported));
    let folders = head.as_ref().and_then(Head::folders);
    let tombstone = matches!(placement, Some(Placement::Reserved(_)))
        || head.is_some_and(|head| head.properties.get(TOMBSTONE_PROPERTY).is_some_and(|mark| mark == "true"));
    Ok(LoadedTable { uuid, metadata_location, tombstone, placement, is_misreported, folders })
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use skein_model::hash::Hash256;

    use super::*;

    #[test]
    fn a_response_contradicts_a_file_by_its_snapshot_or_else_by_its_uuid() {
        let (same, other) = (Uuid::nil(), Uuid::max());
        for (in_file, uuid, snapshot, expected) in [
            (Some(7), same, Some(7), false),
            (Some(7), other, Some(7), false),
            (Some(7), same, Some(6), true),
            (Some(7), other, None, true),
            (None, same, Some(7), true),
            (Some(-1), same, None, false),
            (None, same, Some(-1), false),
            (None, other, None, true),
        ] {
            let head: Head =
                serde_json::from_value(json!({"table-uuid": same, "current-snapshot-id": in_file})).unwrap();
            assert_eq!(head.contradicts(Reported { uuid, snapshot }), expected, "{in_file:?} {uuid} {snapshot:?}");
        }
    }

    #[test]
    fn a_reservation_ends_when_another_writer_changes_its_columns() {
        let mark = json!({"migration": Uuid::nil(), "created_at": 1, "run": 1, "shape": Hash256::of(b"")}).to_string();
        for (schemas, is_reserved) in [(json!([{}]), true), (json!([{}, {}]), false)] {
            let head: Head =
                serde_json::from_value(json!({"properties": {"skein.reserved": mark}, "schemas": schemas})).unwrap();
            assert_eq!(head.placement(Uuid::nil()).is_some(), is_reserved);
        }
    }
}
