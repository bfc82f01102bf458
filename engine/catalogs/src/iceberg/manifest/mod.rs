//! Manifests and manifest lists of format versions 2 and 3, as bytes.
//!
//! In: data files with their statistics. Out: Avro files. Holds: their Avro schemas. Not here: names, the disk
//! (`stage`), reading (`manifest_reader`).

use iceberg::spec::{
    DataFileFormat, FieldSummary, ManifestContentType, ManifestFile, PrimitiveLiteral, PrimitiveType, Schema,
};
use serde_json::{Value, json};

use super::avro::{Encoder, Marker, container};
use super::bounds;
use super::schema::{SPEC_ID, TableShape};
use super::statistics::FileStatistics;
use super::value::{NotAValue, shortest_big_endian, to_bytes};

mod schemas;
#[cfg(test)]
mod tests;

/// Status of an entry: added by the snapshot that the manifest belongs to.
const ADDED: i64 = 1;
/// Status of an entry: added earlier, and kept or deleted by that snapshot.
const EXISTING: i64 = 0;
const DELETED: i64 = 2;
/// Content of a manifest and of a file: rows, not deletions.
const DATA: i64 = 0;

/// Number of the first row of a new table, where rows have numbers.
pub(super) const FIRST_ROW_ID: u64 = 0;
/// Fields that format version 3 adds to a data file.
const LINEAGE_FIELDS: usize = 4;

/// A data file as a manifest lists it.
#[derive(Debug, Clone)]
pub(super) struct Entry {
    /// Its location.
    pub(super) location: String,
    /// Length in bytes.
    pub(super) bytes: u64,
    /// Its partition, in the order of the spec's fields.
    pub(super) partition: Vec<Option<PrimitiveLiteral>>,
    /// What its footer tells.
    pub(super) statistics: FileStatistics,
    /// Absent if the manifest's own snapshot adds it.
    pub(super) history: Option<EntryHistory>,
}

/// The numbers of a data file that an earlier snapshot added.
#[derive(Debug, Clone, Copy)]
pub(super) struct EntryHistory {
    /// Whether the manifest's own snapshot deletes it.
    pub(super) is_deleted: bool,
    pub(super) added_by: i64,
    pub(super) sequence: i64,
    pub(super) file_sequence: i64,
    /// Other writers may have added ORC or Avro files.
    pub(super) format: DataFileFormat,
    pub(super) sort_order: Option<i32>,
    pub(super) first_row_id: Option<i64>,
}

/// The snapshot that a manifest list belongs to.
#[derive(Debug, Clone, Copy)]
pub(super) struct ListHeader {
    pub(super) snapshot_id: i64,
    pub(super) parent: Option<i64>,
    pub(super) sequence: i64,
    pub(super) first_row_id: u64,
}

/// A manifest that is to be named in a manifest list.
#[derive(Debug, Clone)]
pub(super) struct Listed {
    /// Its location.
    pub(super) location: String,
    /// Length in bytes.
    pub(super) bytes: usize,
    /// Files that it adds.
    pub(super) files: usize,
    /// Rows of these files.
    pub(super) rows: u64,
    /// The range of each partition field.
    pub(super) partitions: Vec<FieldSummary>,
}

/// A manifest that adds `entries` in snapshot `snapshot_id`.
///
/// # Errors
/// When a partition value is not of its field's type.
pub(super) fn manifest(
    shape: &TableShape,
    entries: &[Entry],
    snapshot_id: i64,
    marker: Marker,
) -> Result<Vec<u8>, NotAValue> {
    let kinds = shape.partition_primitives();
    let mut encoder = Encoder::default();
    for entry in entries {
        let (status, by) = match entry.history {
            None => (ADDED, snapshot_id),
            Some(history) if history.is_deleted => (DELETED, snapshot_id),
            Some(history) => (EXISTING, history.added_by),
        };
        encoder.long(status);
        encoder.optional_long(Some(by));
        // An added file inherits both sequence numbers from the manifest list.
        encoder.optional_long(entry.history.map(|history| history.sequence));
        encoder.optional_long(entry.history.map(|history| history.file_sequence));
        data_file(&mut encoder, entry, &kinds, shape)?;
    }
    let spec = json!(shape.spec.fields()).to_string();
    let (schema_id, spec_id) = (shape.schema.schema_id().to_string(), shape.spec.spec_id().to_string());
    let version = shape.format_version.to_string();
    let metadata: [(&str, &[u8]); 6] = [
        ("schema", &schema_json(&shape.schema)),
        ("schema-id", schema_id.as_bytes()),
        ("partition-spec", spec.as_bytes()),
        ("partition-spec-id", spec_id.as_bytes()),
        ("format-version", version.as_bytes()),
        ("content", b"data"),
    ];
    let schema = schemas::manifest_entry(shape);
    Ok(container(&schema, &metadata, marker, entries.len(), &encoder.into_bytes()))
}

/// The range of each partition field over `entries`.
///
/// # Errors
/// When a partition value is not of its field's type.
pub(super) fn summaries(shape: &TableShape, entries: &[Entry]) -> Result<Vec<FieldSummary>, NotAValue> {
    let kinds = shape.partition_primitives();
    kinds
        .iter()
        .enumerate()
        .map(|(field, kind)| summary(kind, entries.iter().map(|entry| entry.partition[field].as_ref())))
        .collect()
}

/// A manifest list over `manifests`, all added by `snapshot_id`. With row lineage, rows are numbered in their order.
#[must_use]
pub(super) fn manifest_list(
    shape: &TableShape,
    manifests: &[Listed],
    snapshot_id: i64,
    sequence_number: i64,
    marker: Marker,
) -> Vec<u8> {
    let header = ListHeader { snapshot_id, parent: None, sequence: sequence_number, first_row_id: FIRST_ROW_ID };
    let mut next_row_id = FIRST_ROW_ID;
    let listed: Vec<_> = manifests.iter().map(|manifest| listed_in(&header, manifest, &[], &mut next_row_id)).collect();
    list_of(shape, &listed, &header, marker)
}

/// A new manifest as its snapshot lists it. Of its files, those of `entries` with a history are not added.
pub(super) fn listed_in(
    header: &ListHeader,
    listed: &Listed,
    entries: &[Entry],
    next_row_id: &mut u64,
) -> ManifestFile {
    let earlier = |is_deleted: bool| {
        let of = entries.iter().filter(|entry| entry.history.is_some_and(|history| history.is_deleted == is_deleted));
        of.fold((0_u32, 0), |(files, rows), entry| (files + 1, rows + entry.statistics.rows))
    };
    let (existing, deleted) = (earlier(false), earlier(true));
    let kept = entries.iter().filter_map(|entry| entry.history).filter(|history| !history.is_deleted);

    let first_row_id = *next_row_id;
    *next_row_id += listed.rows - deleted.1;
    ManifestFile {
        manifest_path: listed.location.clone(),
        manifest_length: signed(listed.bytes as u64),
        partition_spec_id: SPEC_ID,
        content: ManifestContentType::Data,
        sequence_number: header.sequence,
        min_sequence_number: kept.map(|history| history.sequence).min().unwrap_or(header.sequence),
        added_snapshot_id: header.snapshot_id,
        added_files_count: u32::try_from(listed.files).ok().map(|files| files - existing.0 - deleted.0),
        existing_files_count: Some(existing.0),
        deleted_files_count: Some(deleted.0),
        added_rows_count: Some(listed.rows - existing.1 - deleted.1),
        existing_rows_count: Some(existing.1),
        deleted_rows_count: Some(deleted.1),
        partitions: Some(listed.partitions.clone()),
        key_metadata: None,
        first_row_id: Some(first_row_id),
    }
}

/// Gives row ids to the data manifests that were written before their table's upgrade to format 3.
pub(super) fn assign_row_ids(manifests: &mut [ManifestFile], next_row_id: &mut u64) {
    for manifest in manifests {
        if manifest.content == ManifestContentType::Data && manifest.first_row_id.is_none() {
            manifest.first_row_id = Some(*next_row_id);
            *next_row_id += manifest.added_rows_count.unwrap_or(0) + manifest.existing_rows_count.unwrap_or(0);
        }
    }
}

/// A manifest list over data manifests of any snapshot.
pub(super) fn list_of(shape: &TableShape, manifests: &[ManifestFile], header: &ListHeader, marker: Marker) -> Vec<u8> {
    let mut encoder = Encoder::default();
    for one in manifests {
        encoder.string(&one.manifest_path);
        let files = [one.added_files_count, one.existing_files_count, one.deleted_files_count];
        let rows = [one.added_rows_count, one.existing_rows_count, one.deleted_rows_count];
        [
            one.manifest_length,
            one.partition_spec_id.into(),
            one.content as i64,
            one.sequence_number,
            one.min_sequence_number,
            one.added_snapshot_id,
        ]
        .into_iter()
        .chain(files.map(|count| count.unwrap_or(0).into()))
        .chain(rows.map(|count| signed(count.unwrap_or(0))))
        .for_each(|number| encoder.long(number));
        match &one.partitions {
            Some(partitions) => {
                encoder.present();
                encoder.array(partitions.iter(), field_summary);
            }
            None => encoder.null(),
        }
        // No key metadata.
        encoder.null();
        if shape.has_row_lineage() {
            encoder.optional_long(one.first_row_id.map(signed));
        }
    }
    let (snapshot, sequence) = (header.snapshot_id.to_string(), header.sequence.to_string());
    let (version, first_row_id) = (shape.format_version.to_string(), header.first_row_id.to_string());
    let parent = header.parent.map_or_else(|| "null".to_owned(), |parent| parent.to_string());
    let mut metadata: Vec<(&str, &[u8])> = vec![
        ("snapshot-id", snapshot.as_bytes()),
        ("parent-snapshot-id", parent.as_bytes()),
        ("sequence-number", sequence.as_bytes()),
        ("format-version", version.as_bytes()),
    ];
    if shape.has_row_lineage() {
        metadata.push(("first-row-id", first_row_id.as_bytes()));
    }
    let schema = schemas::manifest_file(shape);
    container(&schema, &metadata, marker, manifests.len(), &encoder.into_bytes())
}

/// The schema in its JSON form.
#[must_use]
pub(super) fn schema_value(schema: &Schema) -> Value {
    let mut value = serde_json::to_value(schema).expect("a schema has text keys only, so it always has a JSON form");
    // The library keeps them in a hash set, and a repeated write must give the same bytes.
    if let Some(Value::Array(ids)) = value.get_mut("identifier-field-ids") {
        ids.sort_by_key(Value::as_i64);
    }
    value
}

fn schema_json(schema: &Schema) -> Vec<u8> {
    schema_value(schema).to_string().into_bytes()
}

fn data_file(
    encoder: &mut Encoder,
    entry: &Entry,
    kinds: &[PrimitiveType],
    shape: &TableShape,
) -> Result<(), NotAValue> {
    let statistics = &entry.statistics;
    encoder.long(DATA);
    encoder.string(&entry.location);
    let format = entry.history.map_or(DataFileFormat::Parquet, |history| history.format);
    encoder.string(&format.to_string().to_ascii_uppercase());
    for (kind, value) in kinds.iter().zip(&entry.partition) {
        partition_value(encoder, kind, value.as_ref())?;
    }
    encoder.long(signed(statistics.rows));
    encoder.long(signed(entry.bytes));
    let FileStatistics { column_sizes, value_counts, null_counts, nan_counts, .. } = statistics;
    for counts in [column_sizes, value_counts, null_counts, nan_counts] {
        encoder.present();
        encoder.array(counts.iter(), |encoder, (id, count)| {
            encoder.long(i64::from(*id));
            encoder.long(signed(*count));
        });
    }
    for bounds in [&statistics.lower, &statistics.upper] {
        encoder.present();
        encoder.array(bounds.iter(), |encoder, (id, bytes)| {
            encoder.long(i64::from(*id));
            encoder.bytes(bytes);
        });
    }
    // No key metadata.
    encoder.null();
    encoder.present();
    encoder.array(statistics.split_offsets.iter(), |encoder, offset| encoder.long(*offset));
    // No equality ids.
    encoder.null();
    let sort_order = (!shape.sort.is_unsorted()).then_some(shape.sort.order_id);
    encoder.optional_long(entry.history.map_or(sort_order, |history| history.sort_order.map(i64::from)));
    if shape.has_row_lineage() {
        // An added file's rows are numbered from the manifest's first. There is no deletion vector.
        encoder.optional_long(entry.history.and_then(|history| history.first_row_id));
        (1..LINEAGE_FIELDS).for_each(|_| encoder.null());
    }
    Ok(())
}

fn partition_value(
    encoder: &mut Encoder,
    kind: &PrimitiveType,
    value: Option<&PrimitiveLiteral>,
) -> Result<(), NotAValue> {
    use PrimitiveLiteral as L;
    let Some(value) = value else {
        encoder.null();
        return Ok(());
    };
    encoder.present();
    match value {
        L::Boolean(truth) => encoder.boolean(*truth),
        L::Int(number) => encoder.long(i64::from(*number)),
        L::Long(number) => encoder.long(*number),
        L::Float(number) => encoder.float(number.0),
        L::Double(number) => encoder.double(number.0),
        L::String(text) => encoder.string(text),
        L::Binary(bytes) => encoder.bytes(bytes),
        L::Int128(unscaled) => {
            let length = schemas::decimal_bytes(kind);
            let wide = unscaled.to_be_bytes();
            if shortest_big_endian(*unscaled).len() > length {
                return Err(NotAValue { value: unscaled.to_string(), kind: kind.to_string() });
            }
            encoder.fixed(&wide[wide.len() - length..]);
        }
        other => return Err(NotAValue { value: format!("{other:?}"), kind: kind.to_string() }),
    }
    Ok(())
}

fn summary<'a>(
    kind: &PrimitiveType,
    values: impl Iterator<Item = Option<&'a PrimitiveLiteral>>,
) -> Result<FieldSummary, NotAValue> {
    let mut found = FieldSummary { contains_nan: Some(false), ..FieldSummary::default() };
    let mut range: Option<(&PrimitiveLiteral, &PrimitiveLiteral)> = None;
    for value in values {
        match value {
            None => found.contains_null = true,
            Some(value) if value.is_nan() => found.contains_nan = Some(true),
            Some(value) => {
                let (low, high) = range.unwrap_or((value, value));
                range = Some((
                    if bounds::compare(value, low).is_lt() { value } else { low },
                    if bounds::compare(value, high).is_gt() { value } else { high },
                ));
            }
        }
    }
    if let Some((low, high)) = range {
        found.lower_bound = Some(to_bytes(kind, low)?.into());
        found.upper_bound = Some(to_bytes(kind, high)?.into());
    }
    Ok(found)
}

fn field_summary(encoder: &mut Encoder, summary: &FieldSummary) {
    encoder.boolean(summary.contains_null);
    encoder.present();
    encoder.boolean(summary.contains_nan.unwrap_or(true));
    for bound in [&summary.lower_bound, &summary.upper_bound] {
        match bound {
            Some(bytes) => {
                encoder.present();
                encoder.bytes(bytes);
            }
            None => encoder.null(),
        }
    }
}

fn signed(count: u64) -> i64 {
    i64::try_from(count).expect("no file has 2^63 bytes or rows")
}
