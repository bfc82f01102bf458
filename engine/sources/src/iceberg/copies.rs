//! Compares the copy of an identity partition column in a data file with the value of the file's partition.
//!
//! Java Iceberg always returns the partition's value. The two can differ in files that another program wrote and `add_files`
//! imported, with or without field ids.

use std::collections::HashMap;
use std::path::{Path, PathBuf};

use arrow::array::Scalar;
use arrow::compute::kernels::cmp::distinct;
use iceberg::spec::{DataFile, Datum, PrimitiveLiteral, PrimitiveType};
use skein_engine_catalogs::iceberg::value::to_bytes;
use skein_engine_formats::kind::SelfDescribing;
use skein_engine_formats::parquet::by_id;
use skein_engine_formats::schema::decoding::{DecodeFailure, conflict};
use skein_engine_formats::schema::partitions::constant;
use skein_engine_formats::tails::beside_each_other;
use skein_engine_rows::dictionaries::TextForm;
use skein_engine_storage::files::Opened;
use skein_engine_storage::places::Places;
use skein_model::ids::TableName;
use skein_model::omission::{Omission, OmissionKind};
use skein_model::source::{IcebergFormat, SourceFile};

use super::check::{is_stored_by_name, partition_text};
use super::data_files::DataFiles;
use super::table::Table;
use crate::findings::Findings;
use crate::read::failures::decode_failure;
use crate::read::{DEFAULT_BATCH_ROWS, IcebergFile};
use crate::seen_files::Tails;

/// By default, writers truncate the bounds of strings to this many characters.
const TRUNCATED_BOUND_LENGTH: usize = 16;

/// A partition column that one file stores, and whose values may differ from the partition's.
pub(super) struct StoredCopy {
    path: PathBuf,
    file: SourceFile,
    stored_as: SelfDescribing,
    /// The position of the column in the table.
    column: usize,
    partition_value: Option<String>,
}

/// Whether a file's statistics suggest that its column `id` has another value than its partition's `value`.
pub(super) fn statistics_disagree(
    file: &DataFile,
    id: i32,
    kind: Option<&PrimitiveType>,
    value: Option<&PrimitiveLiteral>,
) -> bool {
    let bound = |bounds: &HashMap<i32, Datum>| match bounds.get(&id).map(Datum::literal) {
        Some(PrimitiveLiteral::Binary(bytes)) => Some(bytes.clone()),
        _ => None,
    };
    let lower = bound(file.lower_bounds());
    let upper = bound(file.upper_bounds());
    let Some(value) = value else { return lower.is_some() };
    if file.null_value_counts().get(&id).is_some_and(|nulls| *nulls > 0) {
        return true;
    }
    let expected = kind.and_then(|kind| to_bytes(kind, value).ok());
    let (Some(lower), Some(upper), Some(expected)) = (lower, upper, expected) else { return false };
    let is_truncated = (TRUNCATED_BOUND_LENGTH..expected.len()).contains(&lower.len()) && expected.starts_with(&lower);
    !is_truncated && (lower != expected || upper != expected)
}

/// The copies that are worth reading: all in files without field ids, and otherwise those whose statistics disagree.
pub(super) fn doubtful(table: &Table, files: &DataFiles, tails: &Tails) -> Vec<StoredCopy> {
    let mut copies = Vec::new();
    for ((file, promised), tail) in files.listing.files.list.iter().zip(&files.promised).zip(tails.by_file()) {
        let Some(tail) = tail else { continue };
        for (id, value) in &promised.identity {
            let Some(column) = table.fields.iter().position(|field| field.id == *id) else { continue };
            let may_differ = if by_id::is_imported(&tail.schema) {
                is_stored_by_name(&table.fields[column], &tail.schema)
            } else {
                promised.disagreeing.contains(id)
            };
            if may_differ && let Ok(partition_value) = partition_text(table, column, value.as_ref()) {
                copies.push(StoredCopy {
                    path: files.listing.files.place(&file),
                    file: file.clone(),
                    stored_as: promised.stored_as,
                    column,
                    partition_value,
                });
            }
        }
    }
    copies
}

/// Reads the `copies`. Where one differs, `format` gets the partition's value, and the replaced values are counted.
pub(super) fn replace_differing(
    table: &Table,
    copies: &[StoredCopy],
    places: &Places,
    dataset: &TableName,
    format: &mut IcebergFormat,
    findings: &mut Findings,
) {
    if copies.is_empty() || findings.prevented() {
        return;
    }
    let paths: Vec<&Path> = copies.iter().map(|copy| copy.path.as_path()).collect();
    let counts = beside_each_other(places, &paths, findings.progress(), |index, opened, (): &mut ()| {
        differing(table, &copies[index], opened)
    });
    for (copy, count) in copies.iter().zip(counts) {
        let count = match count {
            Ok(count) => count,
            Err(failure @ (DecodeFailure::Io(_) | DecodeFailure::Damaged(_))) => {
                findings.add(decode_failure(failure, places, &copy.path, &copy.file, dataset).problem);
                continue;
            }
            // No batch needs the copy. It may have another type than the column, and then none of its values is kept.
            Err(_) => copy.file.rows.unwrap_or_default(),
        };
        if count > 0 {
            let name = &table.columns[copy.column].name;
            let values = format.partition_values.entry(copy.file.path.clone()).or_default();
            values.insert(name.clone(), copy.partition_value.clone());
            findings.omit(Omission { count, ..Omission::of_column(OmissionKind::OverriddenValues, name) });
        }
    }
}

/// The number of stored values that differ from the partition's.
fn differing(table: &Table, copy: &StoredCopy, opened: Opened) -> Result<u64, DecodeFailure> {
    let column = &table.columns[copy.column];
    let expected = constant(copy.partition_value.as_deref(), &column.data_type, 1)
        .ok_or_else(|| conflict("the partition's value does not have the column's type"))?;
    let expected = Scalar::new(expected);
    let fields = vec![table.fields[copy.column].clone()];
    let format = IcebergFormat { fields, ..IcebergFormat::default() };
    let columns = std::slice::from_ref(column);
    let file = IcebergFile { opened, path: &copy.file.path, stored_as: copy.stored_as };
    let mut rows = file.decoder(columns, &format, None, DEFAULT_BATCH_ROWS, TextForm::Plain)?;
    let mut count = 0;
    while let Some(batch) = rows.next_batch(DEFAULT_BATCH_ROWS)? {
        let differs = distinct(batch.column(0), &expected).map_err(conflict)?;
        count += differs.true_count() as u64;
    }
    Ok(count)
}
