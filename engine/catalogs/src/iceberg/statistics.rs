//! What a manifest says of a data file: sizes, counts and bounds, from the file's own footer.
//!
//! In: a staged Parquet file. Out: [`FileStatistics`]. Holds: which statistics can be trusted.
//! Not here: rounding of bounds (`bounds`), writing manifests (`manifest`).
//!
//! Columns inside lists and maps have sizes and counts of NaN only: their other counts and bounds mean nothing to a row.
//!
//! Bounds leave NaN out. Readers that find bounds and no count take it that all values lie within them, and remove or skip whole files
//! for that. So a column of floats has bounds only where its file counts its NaN, as ours do.

use std::collections::BTreeMap;

use iceberg::spec::{PrimitiveLiteral, PrimitiveType, Schema};
use parquet::basic::Type as PhysicalType;
use parquet::errors::ParquetError;
use parquet::file::metadata::{ColumnChunkMetaData, ParquetMetaData, ParquetMetaDataReader, RowGroupMetaData};
use parquet::schema::types::ColumnDescriptor;
use skein_engine_rows::encode::nan_value_counts;
use skein_engine_storage::files::Opened;
use skein_model::plan::write_properties::{MetricsMode, WriteProperties};

use super::{bounds, value};

/// What a footer tells, by field id.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct FileStatistics {
    /// Rows.
    pub(super) rows: u64,
    /// Compressed bytes of each column.
    pub(super) column_sizes: BTreeMap<i32, u64>,
    /// Values of each column, nulls included.
    pub(super) value_counts: BTreeMap<i32, u64>,
    /// Nulls of each column.
    pub(super) null_counts: BTreeMap<i32, u64>,
    /// Values of each column that are no numbers, for columns of floats at any depth.
    pub(super) nan_counts: BTreeMap<i32, u64>,
    /// Lower bounds in the binary single-value form.
    pub(super) lower: BTreeMap<i32, Vec<u8>>,
    /// Upper bounds likewise.
    pub(super) upper: BTreeMap<i32, Vec<u8>>,
    /// Where row groups begin, ascending.
    pub(super) split_offsets: Vec<i64>,
}

/// Reads the footer of a file.
///
/// # Errors
/// When it cannot be read or is no Parquet file.
pub(super) fn read(file: &Opened, schema: &Schema) -> Result<FileStatistics, ParquetError> {
    let footer = ParquetMetaDataReader::new().parse_and_finish(file)?;
    of_footer(&footer, schema)
}

/// The statistics in a footer. Columns are known by their field ids.
///
/// # Errors
/// When the footer's numbers are impossible.
pub(super) fn of_footer(footer: &ParquetMetaData, schema: &Schema) -> Result<FileStatistics, ParquetError> {
    let mut found = FileStatistics { rows: unsigned(footer.file_metadata().num_rows())?, ..FileStatistics::default() };
    found.nan_counts = nan_value_counts(footer.file_metadata());
    found.split_offsets = footer.row_groups().iter().filter_map(start_of).collect();
    found.split_offsets.sort_unstable();
    let columns = footer.file_metadata().schema_descr();
    for (position, column) in columns.columns().iter().enumerate() {
        let info = column.self_type().get_basic_info();
        if !info.has_id() {
            continue;
        }
        let chunks: Vec<&ColumnChunkMetaData> =
            footer.row_groups().iter().map(|group| group.column(position)).collect();
        found.column(info.id(), column, &chunks, schema)?;
    }
    Ok(found)
}

impl FileStatistics {
    /// Leaves out what the table's metrics modes keep from its manifests.
    pub(super) fn restrict(&mut self, schema: &Schema, properties: WriteProperties<'_>) {
        if !properties.has_metrics_modes() {
            return;
        }
        let mode = |id: &i32| properties.metrics_mode(schema.name_by_field_id(*id).unwrap_or_default());
        for counts in [&mut self.column_sizes, &mut self.value_counts, &mut self.null_counts, &mut self.nan_counts] {
            counts.retain(|id, _| mode(id) != MetricsMode::None);
        }
        let shorten = |all: &mut BTreeMap<i32, Vec<u8>>,
                       within: fn(PrimitiveLiteral, usize) -> Option<PrimitiveLiteral>| {
            let shortened = std::mem::take(all).into_iter().filter_map(|(id, bytes)| {
                let MetricsMode::Truncate(length) = mode(&id) else { return None };
                match schema.field_by_id(id)?.field_type.as_primitive_type()? {
                    kind @ (PrimitiveType::String | PrimitiveType::Binary) => {
                        Some((id, value::to_bytes(kind, &within(bounds::value(kind, &bytes)?, length)?).ok()?))
                    }
                    _ => Some((id, bytes)),
                }
            });
            *all = shortened.collect();
        };
        shorten(&mut self.lower, |value, length| Some(bounds::lower_within(value, length)));
        shorten(&mut self.upper, bounds::upper_within);
    }

    fn column(
        &mut self,
        id: i32,
        column: &ColumnDescriptor,
        chunks: &[&ColumnChunkMetaData],
        schema: &Schema,
    ) -> Result<(), ParquetError> {
        let mut size = 0;
        let mut values = 0;
        for chunk in chunks {
            size += unsigned(chunk.compressed_size())?;
            values += unsigned(chunk.num_values())?;
        }
        self.column_sizes.insert(id, size);
        if column.max_rep_level() > 0 {
            return Ok(());
        }
        self.value_counts.insert(id, values);
        let nulls: Option<u64> = chunks.iter().map(|chunk| chunk.statistics()?.null_count_opt()).sum();
        if let Some(nulls) = nulls {
            self.null_counts.insert(id, nulls);
        }
        let kind = schema.field_by_id(id).and_then(|field| field.field_type.as_primitive_type());
        let is_float = |kind: &PrimitiveType| matches!(kind, PrimitiveType::Float | PrimitiveType::Double);
        if let Some(kind) = kind.filter(|kind| !is_float(kind) || self.nan_counts.contains_key(&id))
            && let Some((least, greatest)) = range(kind, chunks)
        {
            self.bounds(id, kind, least, greatest);
        }
        Ok(())
    }

    fn bounds(&mut self, id: i32, kind: &PrimitiveType, least: PrimitiveLiteral, greatest: PrimitiveLiteral) {
        if let Ok(bytes) = value::to_bytes(kind, &bounds::lower(least)) {
            self.lower.insert(id, bytes);
        }
        if let Some(bound) = bounds::upper(greatest)
            && let Ok(bytes) = value::to_bytes(kind, &bound)
        {
            self.upper.insert(id, bytes);
        }
    }
}

/// Least and greatest value over all row groups. None unless every group with values tells both.
fn range(kind: &PrimitiveType, chunks: &[&ColumnChunkMetaData]) -> Option<(PrimitiveLiteral, PrimitiveLiteral)> {
    let mut range: Option<(PrimitiveLiteral, PrimitiveLiteral)> = None;
    for chunk in chunks {
        let statistics = chunk.statistics()?;
        let only_nulls = statistics.null_count_opt() == u64::try_from(chunk.num_values()).ok();
        let (Some(least), Some(greatest)) = (statistics.min_bytes_opt(), statistics.max_bytes_opt()) else {
            // A group of nothing but NaN has no range either; bounds leave NaN out.
            if only_nulls || matches!(kind, PrimitiveType::Float | PrimitiveType::Double) {
                continue;
            }
            return None;
        };
        let (least, greatest) = (parse(kind, chunk, least)?, parse(kind, chunk, greatest)?);
        range = Some(match range {
            None => (least, greatest),
            Some((low, high)) => (
                if bounds::compare(&least, &low).is_lt() { least } else { low },
                if bounds::compare(&greatest, &high).is_gt() { greatest } else { high },
            ),
        });
    }
    range
}

fn parse(kind: &PrimitiveType, chunk: &ColumnChunkMetaData, bytes: &[u8]) -> Option<PrimitiveLiteral> {
    match kind {
        PrimitiveType::Decimal { .. } => {
            let little_endian = matches!(chunk.column_type(), PhysicalType::INT32 | PhysicalType::INT64);
            bounds::decimal(bytes, little_endian)
        }
        _ => bounds::value(kind, bytes),
    }
}

fn start_of(group: &RowGroupMetaData) -> Option<i64> {
    let first = group.columns().first()?;
    Some(first.dictionary_page_offset().unwrap_or_else(|| first.data_page_offset()))
}

fn unsigned(number: i64) -> Result<u64, ParquetError> {
    u64::try_from(number).map_err(|_| ParquetError::General("a count in the footer is negative".to_owned()))
}
