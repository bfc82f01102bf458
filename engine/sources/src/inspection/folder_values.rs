//! Compares a partition column that the files hold too with the names of their folders, whose values the table gets.

use std::path::Path;

use arrow::array::Scalar;
use arrow::compute::kernels::cmp::distinct;
use skein_engine_formats::schema::decoding::DecodeFailure;
use skein_engine_formats::schema::partitions::constant;
use skein_engine_formats::tails::beside_each_other_numbered;
use skein_engine_rows::dictionaries::TextForm;
use skein_engine_storage::files::Opened;
use skein_model::note::ColumnNote;
use skein_model::omission::{Omission, OmissionKind};
use skein_model::source::{SourceColumn, SourceFile, SourceFormat};
use skein_model::types::DataType;

use super::{Inspector, Seen};
use crate::findings::Findings;
use crate::listing::Listing;
use crate::read::failures::decode_failure;
use crate::read::{DEFAULT_BATCH_ROWS, decoder};

impl Inspector<'_> {
    /// Counts the values that differ. `stored` gives the column that the file at a position has for a partition key.
    pub(super) fn compare_with_folders(
        &self,
        listing: &Listing,
        seen: &Seen,
        stored: impl Fn(usize, &str) -> Option<SourceColumn>,
        findings: &mut Findings,
    ) {
        let Some(format) = &seen.format else { return };
        if findings.prevented() {
            return;
        }
        let mut formats = vec![format; seen.files.len()];
        for other in &seen.other_formats {
            other.files.iter().for_each(|file| formats[*file as usize] = &other.format);
        }
        let places = self.roots.places();
        for (level, key) in listing.keys.iter().enumerate() {
            let holders: Vec<_> = (0..seen.files.len()).filter_map(|file| Some((file, stored(file, key)?))).collect();
            let paths: Vec<&Path> = holders.iter().map(|(file, _)| listing.files[*file].path.as_path()).collect();
            let counts =
                beside_each_other_numbered(places, &paths, findings.progress(), |index, opened, (): &mut ()| {
                    let (file, column) = &holders[index];
                    differing(opened, formats[*file], &seen.files[*file], column, level)
                });
            let mut total = 0;
            let mut first = None;
            for (index, count) in counts.into_iter().enumerate() {
                let file = &seen.files[holders[index].0];
                match count {
                    Ok(Some(0)) => {}
                    Ok(Some(count)) => {
                        total += count;
                        first.get_or_insert(&file.path);
                    }
                    Ok(None) => findings.note(ColumnNote::NotComparedWithFolders { column: key.clone() }),
                    Err(failure) => {
                        findings.add(decode_failure(failure, places, paths[index], file, self.dataset).problem)
                    }
                }
            }
            if let Some(first) = first {
                let omission = Omission::of_column(OmissionKind::OverriddenValues, key).in_file(first);
                findings.omit(Omission { count: total, ..omission });
            }
        }
    }
}

/// The number of values that differ from the file's folder at `level`. None for types that writers spell in several ways.
fn differing(
    opened: Opened,
    format: &SourceFormat,
    file: &SourceFile,
    column: &SourceColumn,
    level: usize,
) -> Result<Option<u64>, DecodeFailure> {
    use DataType as T;
    let folder = constant(file.partition[level].as_deref(), &column.data_type, 1).map(Scalar::new);
    match column.data_type {
        T::TimestampTz | T::Binary | T::Time | T::Uuid | T::Array(_) | T::Map(..) | T::Struct(_) => return Ok(None),
        T::Timestamp | T::Date | T::Boolean if folder.is_none() => return Ok(None),
        _ => {}
    }
    let mut rows =
        decoder(format, opened, file, std::slice::from_ref(column), None, DEFAULT_BATCH_ROWS, TextForm::Plain)?;
    let mut count = 0;
    while let Some(batch) = rows.next_batch(DEFAULT_BATCH_ROWS)? {
        count += match &folder {
            Some(folder) => distinct(batch.column(0), folder)
                .map_err(|error| DecodeFailure::Conflict(error.to_string()))?
                .true_count(),
            None => batch.num_rows(),
        };
    }
    Ok(Some(count as u64))
}
