//! Converts parsed rows of CSV and JSON into the columns of a batch.

use skein_model::source::SourceColumn;

use super::csv::CsvRows;
use super::json::KeyPositions;
use super::values::{self, MisfitRow};
use crate::text::BatchBuilder;
use crate::text::json::tree::Members;

fn of_column(column: &SourceColumn, why: &str) -> String {
    format!("column {:?}: {why}", column.name)
}

/// Adds the block of `rows` to a batch. The error is that of its first row with a value that does not fit.
#[inline]
pub(super) fn push_block(
    batch: &mut BatchBuilder,
    columns: &[SourceColumn],
    positions: &[Option<usize>],
    rows: &CsvRows,
) -> Result<(), MisfitRow> {
    let mut faults = Vec::new();
    for (index, described) in columns.iter().enumerate() {
        let (column, tally) = batch.column(index);
        let Some(position) = positions[index] else {
            rows.lines().iter().for_each(|_| column.push_null());
            continue;
        };
        let pushed = values::push_all(column, rows.column(position), &described.data_type, rows.decimal_mark(), tally);
        if let Err(MisfitRow { row, why }) = pushed {
            faults.push(MisfitRow { row, why: of_column(described, &why) });
        }
    }
    faults.into_iter().min_by_key(|fault| fault.row).map_or(Ok(()), Err)
}

/// Adds the object that `keys` has found to a batch.
#[inline]
pub(super) fn push_object(
    batch: &mut BatchBuilder,
    columns: &[SourceColumn],
    keys: &mut KeyPositions,
    members: &Members<'_>,
) -> Result<(), String> {
    for (index, described) in columns.iter().enumerate() {
        let (column, tally) = batch.column(index);
        keys.push_field(index, members, column, &described.data_type, tally)
            .map_err(|why| of_column(described, &why))?;
    }
    Ok(())
}
