//! Finds the columns and fields that a file of a Delta or Iceberg table has and the table lacks, such as dropped ones.

use arrow::datatypes::{DataType as ArrowType, Field, Fields};
use skein_engine_rows::types::is_same_name;
use skein_model::omission::Omission;
use skein_model::source::IcebergField;

use super::{UNMATCHED, id_of};

/// Iceberg reserves the ids from this one on for its metadata columns.
const FIRST_RESERVED_ID: i32 = i32::MAX - 200;
/// The beginnings of the names of the columns that Delta's writers add for row tracking and the change data feed.
const DELTA_COLUMNS: [&str; 4] = ["_row-id-col-", "_row-commit-version-col-", "_change_type", "__is_cdc"];

/// An entry for each of the `stored` fields that got no name of the table in `matched`. A file's copies of the `partitions` are
/// not read on purpose, and get none.
pub fn unmatched(stored: &Fields, matched: &Fields, partitions: &[&IcebergField]) -> Vec<Omission> {
    let mut paths = Vec::new();
    for (stored, matched) in stored.iter().zip(matched) {
        let mut partition_names = partitions.iter().flat_map(|field| &field.names);
        let is_no_data = id_of(stored).is_some_and(|id| id >= FIRST_RESERVED_ID)
            || DELTA_COLUMNS.iter().any(|prefix| stored.name().starts_with(prefix))
            || partitions.iter().any(|field| id_of(stored) == Some(field.id))
            || partition_names.any(|name| is_same_name(name, stored.name()));
        if !is_no_data {
            in_field("", stored, matched, &mut paths);
        }
    }
    let why = "the table's current schema does not have it, for example because it was dropped";
    paths.iter().map(|path| Omission::missing_column(path, why)).collect()
}

fn in_field(prefix: &str, stored: &Field, matched: &Field, paths: &mut Vec<String>) {
    if matched.name().starts_with(UNMATCHED) {
        paths.push(format!("{prefix}{}", stored.name()));
    } else {
        in_type(&format!("{prefix}{}.", matched.name()), stored.data_type(), matched.data_type(), paths);
    }
}

fn in_type(prefix: &str, stored: &ArrowType, matched: &ArrowType, paths: &mut Vec<String>) {
    match (stored, matched) {
        (ArrowType::Struct(stored), ArrowType::Struct(matched)) => {
            for (stored, matched) in stored.iter().zip(matched) {
                in_field(prefix, stored, matched, paths);
            }
        }
        (ArrowType::List(stored), ArrowType::List(matched))
        | (ArrowType::Map(stored, _), ArrowType::Map(matched, _)) => {
            in_type(prefix, stored.data_type(), matched.data_type(), paths);
        }
        _ => {}
    }
}
