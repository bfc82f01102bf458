//! The one reader of manifests and manifest lists, for sources, targets and comparisons.
//!
//! Every field is found by its id, as Java Iceberg does. Names say nothing: a partition field `sales-region` is stored as
//! `sales_x2Dregion`, and writers differ in which characters they escape. iceberg-rust's reader goes by name, so only its types
//! are used here.

mod fields;
mod spec;
#[cfg(test)]
mod tests;

use iceberg::spec::{
    DataContentType, DataFile, DataFileBuilder, DataFileFormat, FieldSummary, ManifestContentType, ManifestEntry,
    ManifestFile, ManifestStatus, Struct, TableMetadata,
};

use fields::Fields;
use skein_engine_formats::avro::AvroFile;
pub use spec::ManifestSpec;

/// The contents of a manifest.
#[derive(Debug)]
pub struct Manifest {
    /// The partition spec of its files.
    pub spec: ManifestSpec,
    /// All entries, those of deleted files too. Inherited numbers are absent. Partition values are in the spec's order and
    /// have the table's current types. Bounds are the stored bytes, as binary values.
    pub entries: Vec<ManifestEntry>,
}

/// Reads a manifest list of any format version. A table that was upgraded keeps the lists of its earlier version.
///
/// # Errors
/// The reason why the bytes are no manifest list.
pub fn read_list(bytes: &[u8]) -> Result<Vec<ManifestFile>, String> {
    AvroFile::open(bytes)?.records(|record| manifest_file(Fields(record)))
}

/// Reads the manifest that a manifest list of `table` describes as `listed`.
///
/// # Errors
/// The reason why the bytes are no manifest of that table.
pub fn read_manifest(bytes: &[u8], table: &TableMetadata, listed: &ManifestFile) -> Result<Manifest, String> {
    let file = AvroFile::open(bytes)?;
    let spec = ManifestSpec::of(table, listed.partition_spec_id, &file)?;
    let entries = file.records(|record| entry(Fields(record), &spec))?;
    Ok(Manifest { spec, entries })
}

/// The locations in all entries of a manifest. It needs no table, so the manifest's snapshot may be gone.
///
/// # Errors
/// The reason why the bytes are no manifest.
pub fn read_locations(bytes: &[u8]) -> Result<Vec<String>, String> {
    AvroFile::open(bytes)?.records(|record| {
        let file: Fields<'_> = Fields(record).required(2, "data_file")?;
        file.required(100, "file_path")
    })
}

fn manifest_file(fields: Fields<'_>) -> Result<ManifestFile, String> {
    let content: i32 = fields.optional(517, "content")?.unwrap_or(0);
    let summaries: Option<Vec<Fields<'_>>> = fields.optional(507, "partitions")?;
    let partitions = match summaries {
        Some(summaries) => Some(summaries.into_iter().map(field_summary).collect::<Result<_, _>>()?),
        None => None,
    };
    Ok(ManifestFile {
        manifest_path: fields.required(500, "manifest_path")?,
        manifest_length: fields.required(501, "manifest_length")?,
        partition_spec_id: fields.required(502, "partition_spec_id")?,
        content: ManifestContentType::try_from(content).map_err(|error| error.to_string())?,
        sequence_number: fields.optional(515, "sequence_number")?.unwrap_or(0),
        min_sequence_number: fields.optional(516, "min_sequence_number")?.unwrap_or(0),
        added_snapshot_id: fields.required(503, "added_snapshot_id")?,
        added_files_count: fields.optional(504, "added_files_count")?,
        existing_files_count: fields.optional(505, "existing_files_count")?,
        deleted_files_count: fields.optional(506, "deleted_files_count")?,
        added_rows_count: fields.optional(512, "added_rows_count")?,
        existing_rows_count: fields.optional(513, "existing_rows_count")?,
        deleted_rows_count: fields.optional(514, "deleted_rows_count")?,
        partitions,
        key_metadata: fields.bytes(519, "key_metadata")?,
        first_row_id: fields.optional(520, "first_row_id")?,
    })
}

fn field_summary(fields: Fields<'_>) -> Result<FieldSummary, String> {
    Ok(FieldSummary {
        contains_null: fields.optional(509, "contains_null")?.unwrap_or(true),
        contains_nan: fields.optional(518, "contains_nan")?,
        lower_bound: fields.bytes(510, "lower_bound")?.map(Into::into),
        upper_bound: fields.bytes(511, "upper_bound")?.map(Into::into),
    })
}

fn entry(fields: Fields<'_>, spec: &ManifestSpec) -> Result<ManifestEntry, String> {
    let status: i32 = fields.required(0, "status")?;
    Ok(ManifestEntry {
        status: ManifestStatus::try_from(status).map_err(|error| error.to_string())?,
        snapshot_id: fields.optional(1, "snapshot_id")?,
        sequence_number: fields.optional(3, "sequence_number")?,
        file_sequence_number: fields.optional(4, "file_sequence_number")?,
        data_file: data_file(fields.required(2, "data_file")?, spec)?,
    })
}

fn data_file(fields: Fields<'_>, spec: &ManifestSpec) -> Result<DataFile, String> {
    let content: i32 = fields.optional(134, "content")?.unwrap_or(0);
    let format: String = fields.required(101, "file_format")?;
    let partition: Struct = spec.partition(fields.optional(102, "partition")?)?;
    let mut file = DataFileBuilder::default();
    file.content(DataContentType::try_from(content).map_err(|error| error.to_string())?)
        .file_path(fields.required(100, "file_path")?)
        .file_format(format.parse::<DataFileFormat>().map_err(|error| error.to_string())?)
        .partition(partition)
        .partition_spec_id(spec.id)
        .record_count(fields.required(103, "record_count")?)
        .file_size_in_bytes(fields.required(104, "file_size_in_bytes")?)
        .column_sizes(fields.counts(108, "column_sizes", 117)?)
        .value_counts(fields.counts(109, "value_counts", 119)?)
        .null_value_counts(fields.counts(110, "null_value_counts", 121)?)
        .nan_value_counts(fields.counts(137, "nan_value_counts", 138)?)
        .lower_bounds(fields.bounds(125, "lower_bounds", 126)?)
        .upper_bounds(fields.bounds(128, "upper_bounds", 129)?)
        .key_metadata(fields.bytes(131, "key_metadata")?)
        .split_offsets(fields.optional(132, "split_offsets")?)
        .equality_ids(fields.optional(135, "equality_ids")?)
        .first_row_id(fields.optional(142, "first_row_id")?)
        .referenced_data_file(fields.optional(143, "referenced_data_file")?)
        .content_offset(fields.optional(144, "content_offset")?)
        .content_size_in_bytes(fields.optional(145, "content_size_in_bytes")?);
    if let Some(sort_order) = fields.optional::<i32>(140, "sort_order_id")? {
        file.sort_order_id(sort_order);
    }
    file.build().map_err(|error| error.to_string())
}
