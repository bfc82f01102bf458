//! Reads which rows of a data file are deleted.

use roaring::RoaringTreemap;
use skein_engine_formats::vector;
use skein_engine_storage::files::try_side_by_side;
use skein_engine_storage::places::place_of;
use skein_model::data_plane::Failure;
use skein_model::problem::{Code, Problem};
use skein_model::source::{DeletionVector, SourceFile};

use super::failures::io_failure;
use super::transactional::TableFiles;

/// Checks the vectors of `files`, and lowers their footers' counts to the rows that are left.
pub(crate) fn subtract_deleted(table: &TableFiles<'_>, files: &mut [SourceFile]) -> Result<(), Failure> {
    // A file without a count is a problem already.
    let affected: Vec<&mut SourceFile> =
        files.iter_mut().filter(|file| file.deleted.is_some() && file.rows.is_some()).collect();
    let counts = try_side_by_side(table.location, &affected, |file| live_rows(table, file))?;
    for (file, (rows, row_groups)) in affected.into_iter().zip(counts) {
        file.rows = Some(rows);
        file.row_groups = row_groups;
    }
    Ok(())
}

/// The rows that are left in a file, and in each of its row groups.
fn live_rows(table: &TableFiles<'_>, file: &SourceFile) -> Result<(u64, Vec<u64>), Failure> {
    let positions = positions(table, file)?;
    let stored = file.rows.unwrap_or_default();
    if let Some(last) = positions.max().filter(|last| *last >= stored) {
        return Err(damaged(table, file, format!("position {last} is deleted, and the file has {stored} rows")));
    }
    let deleted_before = |row: u64| row.checked_sub(1).map_or(0, |last| positions.rank(last));
    let mut start = 0;
    let mut row_groups = file.row_groups.clone();
    for rows in &mut row_groups {
        let end = start + *rows;
        *rows -= deleted_before(end) - deleted_before(start);
        start = end;
    }
    Ok((stored - positions.len(), row_groups))
}

/// The positions of all deleted rows of `file`.
pub(super) fn positions(table: &TableFiles<'_>, file: &SourceFile) -> Result<RoaringTreemap, Failure> {
    let mut all = RoaringTreemap::new();
    for vector in file.deleted.iter().flat_map(|deleted| deleted.vector.iter().chain(&deleted.matched)) {
        all |= read(table, file, vector)?;
    }
    Ok(all)
}

fn read(table: &TableFiles<'_>, file: &SourceFile, vector: &DeletionVector) -> Result<RoaringTreemap, Failure> {
    match vector {
        DeletionVector::Inline { bitmap, cardinality } => vector::decode(bitmap, *cardinality)
            .map_err(|why| damaged(table, file, format!("the inline deletion vector is damaged: {why}"))),
        DeletionVector::Stored { path, offset, bytes, cardinality } => {
            let place = place_of(table.location, path);
            let failed = |error| io_failure(&place, &error, table.dataset);
            let invalid = |why: String| {
                damaged(table, file, format!("the deletion vector at byte {offset} of {path:?} is damaged: {why}"))
            };
            table.progress.reading(0, path);
            let opened = table.places.open(&place).map_err(failed)?;
            let end = offset.saturating_add(*bytes).saturating_add(vector::FRAME_BYTES);
            if end > opened.length() {
                return Err(invalid(format!("it ends at byte {end}, and the file has {}", opened.length())));
            }
            let stored = opened.range(*offset..end).map_err(failed)?;
            vector::unframe(&stored).and_then(|bitmap| vector::decode(bitmap, *cardinality)).map_err(invalid)
        }
    }
}

fn damaged(table: &TableFiles<'_>, file: &SourceFile, why: String) -> Failure {
    let what = format!("The deletes of {:?} cannot be applied", file.path);
    let next = "Check the table with its engine; restore the damaged file from its origin, and retry";
    Failure::permanent(Problem::new(Code::FileDamaged, what, why, next).of(table.dataset))
}
