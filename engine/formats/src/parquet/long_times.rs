//! Finds `TIME` columns with values outside of a day. fastparquet stores durations so, and Iceberg's `time` cannot hold them.

use parquet::basic::{ConvertedType, LogicalType, TimeUnit};
use parquet::errors::ParquetError;
use parquet::file::metadata::{ParquetMetaData, ParquetMetaDataOptions};
use parquet::file::statistics::Statistics;
use parquet::schema::types::ColumnDescriptor;
use skein_engine_storage::files::Opened;

const DAY_MILLIS: i64 = 86_400_000;

/// The top-level columns whose statistics show such a value. In a file without statistics, the reader refuses the value.
pub(super) fn columns(file: &Opened, metadata: &ParquetMetaData) -> Result<Vec<String>, ParquetError> {
    if metadata.file_metadata().schema_descr().columns().iter().all(|column| day_length(column).is_none()) {
        return Ok(Vec::new());
    }
    // `metadata` was read without statistics.
    let footer = super::footer::parse(file, ParquetMetaDataOptions::new())?;
    let mut found = Vec::new();
    for chunk in footer.row_groups().iter().flat_map(|group| group.columns()) {
        let Some(day) = day_length(chunk.column_descr()) else { continue };
        let bounds = match chunk.statistics() {
            Some(Statistics::Int32(values)) => {
                [values.min_opt(), values.max_opt()].map(|bound| bound.copied().map(i64::from))
            }
            Some(Statistics::Int64(values)) => [values.min_opt().copied(), values.max_opt().copied()],
            _ => continue,
        };
        if bounds.into_iter().flatten().any(|bound| !(0..day).contains(&bound)) {
            found.extend(chunk.column_path().parts().first().cloned());
        }
    }
    found.sort();
    found.dedup();
    Ok(found)
}

/// A day in the unit of a `TIME` column.
fn day_length(column: &ColumnDescriptor) -> Option<i64> {
    match (column.logical_type_ref(), column.converted_type()) {
        (Some(LogicalType::Time { unit: TimeUnit::NANOS, .. }), _) => Some(DAY_MILLIS * 1_000_000),
        (_, ConvertedType::TIME_MICROS) => Some(DAY_MILLIS * 1_000),
        (_, ConvertedType::TIME_MILLIS) => Some(DAY_MILLIS),
        _ => None,
    }
}
