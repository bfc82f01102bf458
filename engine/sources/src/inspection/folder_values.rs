//! Compares a partition column that the files hold too with the names of their folders, whose values the table gets.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use arrow::array::Scalar;
use arrow::compute::kernels::cmp::distinct;
use skein_engine_formats::schema::decoding::{DecodeFailure, conflict};
use skein_engine_formats::schema::partitions::constant;
use skein_engine_formats::tails::beside_each_other;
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
use crate::seen_files::FILES_AT_ONCE;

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
        if findings.prevented() || self.reading.sampled_files.is_some() {
            return;
        }
        let mut formats = BTreeMap::new();
        for other in &seen.other_formats {
            formats.extend(other.files.iter().map(|file| (*file as usize, &other.format)));
        }
        let places = self.roots.places();
        for (level, key) in listing.keys.iter().enumerate() {
            let mut all_holders = (0..seen.files.len()).filter_map(|file| Some((file, stored(file, key)?))).peekable();
            let mut total = 0;
            let mut first = None;
            while all_holders.peek().is_some() {
                let holders: Vec<_> = all_holders.by_ref().take(FILES_AT_ONCE).collect();
                let files: Vec<SourceFile> = holders.iter().map(|(position, _)| seen.files.at(*position)).collect();
                let paths: Vec<PathBuf> = files.iter().map(|file| listing.files.place(file)).collect();
                let paths: Vec<&Path> = paths.iter().map(PathBuf::as_path).collect();
                let counts = beside_each_other(places, &paths, findings.progress(), |index, opened, (): &mut ()| {
                    let (position, column) = &holders[index];
                    differing(opened, formats.get(position).unwrap_or(&format), &files[index], column, level)
                });
                for (index, count) in counts.into_iter().enumerate() {
                    let file = &files[index];
                    match count {
                        Ok(Some(0)) => {}
                        Ok(Some(count)) => {
                            total += count;
                            first.get_or_insert_with(|| file.path.clone());
                        }
                        Ok(None) => findings.note(ColumnNote::NotComparedWithFolders { column: key.clone() }),
                        Err(failure) => {
                            findings.add(decode_failure(failure, places, paths[index], file, self.dataset).problem)
                        }
                    }
                }
            }
            if let Some(first) = &first {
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
            Some(folder) => distinct(batch.column(0), folder).map_err(conflict)?.true_count(),
            None => batch.num_rows(),
        };
    }
    Ok(Some(count as u64))
}
