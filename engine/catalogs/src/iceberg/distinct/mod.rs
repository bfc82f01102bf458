//! Writes a snapshot's Puffin file, with the number of distinct values of each primitive column.

mod sketch;

use std::collections::BTreeMap;
use std::io::ErrorKind;

use iceberg::spec::{ManifestStatus, PrimitiveType, Snapshot, TableMetadata};
use serde_json::{Value, json};
use skein_engine_storage::failure::{internal, of_io};
use skein_engine_storage::files::Files;
use skein_model::data_plane::Failure;

use super::folder::write_metadata_files;
use super::read::Scan;
use super::table::{entries_of, manifests_of, spelt};
use super::value;
use sketch::ThetaSketch;

const MAGIC: &[u8] = b"PFA1";
const BLOB_TYPE: &str = "apache-datasketches-theta-v1";
/// The footer's length, its flags and the magic.
const TRAILER_BYTES: usize = 12;

/// By field id.
type Sketches = BTreeMap<i32, ThetaSketch>;

/// Writes the file of the current snapshot of `metadata`, and returns its entry for the table's `statistics`. It goes on from
/// the parent's sketches if it can, so values that have left the table count until every file is replaced.
pub(super) fn publish(files: &Files, metadata: &TableMetadata, location: String) -> Result<Value, Failure> {
    let snapshot =
        metadata.current_snapshot().ok_or_else(|| internal("counting distinct values", "there is no snapshot"))?;
    let manifests = manifests_of(files, metadata, Some(snapshot.snapshot_id()))?;
    let keeps_files =
        manifests.iter().any(|one| one.added_snapshot_id != snapshot.snapshot_id() || one.has_existing_files());
    let earlier = if keeps_files { of_parent(files, metadata, snapshot)? } else { None };
    let mut uncounted = Vec::new();
    for manifest in manifests.iter().filter(|one| earlier.is_none() || one.added_snapshot_id == snapshot.snapshot_id())
    {
        let live = entries_of(files, metadata, manifest)?.into_iter().filter(|entry| entry.is_alive());
        let new = live.filter(|entry| earlier.is_none() || entry.status() == ManifestStatus::Added);
        uncounted.extend(new.map(|entry| spelt(files, entry.file_path())));
    }
    let sketches = counted(files, metadata, uncounted, earlier.unwrap_or_default())?;

    let mut bytes = MAGIC.to_vec();
    let mut listed = Vec::new();
    let mut placed = Vec::new();
    for (id, sketch) in sketches {
        let mut blob = json!({
            "type": BLOB_TYPE,
            "fields": [id],
            "snapshot-id": snapshot.snapshot_id(),
            "sequence-number": snapshot.sequence_number(),
            "properties": { "ndv": sketch.estimate().to_string() },
        });
        listed.push(blob.clone());
        let sketch = sketch.to_bytes();
        blob["offset"] = json!(bytes.len());
        blob["length"] = json!(sketch.len());
        placed.push(blob);
        bytes.extend(sketch);
    }
    let payload = json!({ "blobs": placed, "properties": { "created-by": "Skein" } }).to_string();
    let length = u32::try_from(payload.len()).expect("it has a line for each column").to_le_bytes();
    let footer = [MAGIC, payload.as_bytes(), &length, &[0; 4], MAGIC].concat();
    bytes.extend_from_slice(&footer);
    let entry = json!({
        "snapshot-id": snapshot.snapshot_id(),
        "statistics-path": location,
        "file-size-in-bytes": bytes.len(),
        "file-footer-size-in-bytes": footer.len(),
        "blob-metadata": listed,
    });
    write_metadata_files(files, &[(location, bytes)])?;
    Ok(entry)
}

/// The sketches of the table's columns after these data files.
fn counted(
    files: &Files,
    metadata: &TableMetadata,
    locations: Vec<String>,
    mut earlier: Sketches,
) -> Result<Sketches, Failure> {
    let mut names = Vec::new();
    let mut columns: Vec<(i32, &PrimitiveType, ThetaSketch)> = Vec::new();
    for field in metadata.current_schema().as_struct().fields() {
        if let Some(kind) = field.field_type.as_primitive_type() {
            names.push(field.name.as_str());
            columns.push((field.id, kind, earlier.remove(&field.id).unwrap_or_default()));
        }
    }
    let refused = |error: value::NotAValue| internal("counting distinct values", error);
    for rows in Scan::of_files(files, metadata, locations, Some(&names))? {
        for ((_, kind, sketch), array) in columns.iter_mut().zip(rows?.columns()) {
            for row in 0..array.len() {
                if let Some(value) = value::from_arrow(kind, array, row).map_err(refused)? {
                    sketch.add(&value::to_bytes(kind, &value).map_err(refused)?);
                }
            }
        }
    }
    Ok(columns.into_iter().map(|(id, _, sketch)| (id, sketch)).collect())
}

/// The sketches that Skein wrote for the snapshot's parent, if they are still there.
fn of_parent(files: &Files, metadata: &TableMetadata, snapshot: &Snapshot) -> Result<Option<Sketches>, Failure> {
    let Some(file) = snapshot.parent_snapshot_id().and_then(|id| metadata.statistics_for_snapshot(id)) else {
        return Ok(None);
    };
    match files.read(&spelt(files, &file.statistics_path)) {
        Ok(bytes) => Ok(own_sketches(&bytes)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(of_io("reading a table's statistics", &file.statistics_path, &error)),
    }
}

fn own_sketches(file: &[u8]) -> Option<Sketches> {
    let (body, trailer) = file.split_last_chunk::<TRAILER_BYTES>()?;
    let start = body.len().checked_sub(u32::from_le_bytes(*trailer.first_chunk()?) as usize)?;
    let footer: Value = serde_json::from_slice(&body[start..]).ok()?;
    if footer["properties"]["created-by"] != "Skein" {
        return None;
    }
    let sketch = |blob: &Value| {
        let number = |name: &str| usize::try_from(blob[name].as_u64()?).ok();
        let bytes = body.get(number("offset")?..)?.get(..number("length")?)?;
        Some((i32::try_from(blob["fields"][0].as_i64()?).ok()?, ThetaSketch::from_bytes(bytes)?))
    };
    footer["blobs"].as_array()?.iter().map(sketch).collect()
}
