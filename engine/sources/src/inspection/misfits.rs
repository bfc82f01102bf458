//! Reads a few rows of a table while it is planned: which columns have values that do not fit their type?
//!
//! In: an inspected table. Out: notes with shares and the form of a value. Not here: counting all values (the readers do, batch by batch).

use std::path::Path;

use skein_engine_formats::schema::decoding::{DecodeFailure, guarded};
use skein_engine_formats::schema::file_schema::with_unread_hidden;
use skein_engine_formats::schema::reading::Reading;
use skein_engine_rows::dictionaries::TextForm;
use skein_engine_storage::places::place_of;
use skein_model::evidence::ColumnReading;
use skein_model::note::ColumnNote;
use skein_model::source::{OtherFormat, SourceColumn, SourceFile, SourceFiles, SourceFormat};
use skein_model::types::DataType;

use super::{Inspector, Seen};
use crate::columns::{Unreadable, conflict};
use crate::findings::Findings;
use crate::listing::Listing;
use crate::read::failures::decode_failure;
use crate::read::{DEFAULT_BATCH_ROWS, decoder};

/// Most files that are looked at: the first, the last, and one between them. A policy may have thousands of tables.
const MAX_FILES: usize = 3;
/// Most rows of a file that are looked at.
const MAX_ROWS: usize = 400;
/// Rows that are read at once, and bytes of them after which no more are read: rows may be long.
const STEP_ROWS: usize = 100;
const MAX_BYTES: usize = 1 << 20;
/// Most columns that get a note: with a wrong separator, all have such values.
const MAX_NOTED: usize = 20;

impl Inspector<'_> {
    /// Notes the columns whose values do not fit, as far as a few rows tell.
    pub(crate) fn note_misfits(&self, seen: &Seen, findings: &mut Findings) {
        let columns: Vec<SourceColumn> = seen.columns.iter().filter(|column| !column.partition).cloned().collect();
        let Some(format) = seen.format.as_ref().filter(|format| may_misfit(format, &columns)) else { return };
        let format_of = |file: usize| {
            let is_of = |other: &&OtherFormat| other.files.iter().any(|number| *number as usize == file);
            seen.other_formats.iter().find(is_of).map_or(format, |other| &other.format)
        };
        let mut readings = vec![ColumnReading::default(); columns.len()];
        let read = with_unread_hidden(&columns, &findings.unread());
        for (number, file) in chosen(&seen.files) {
            let path = place_of(&seen.location, &file.path);
            findings.progress().reading(0, &file.path);
            if let Err(failure) = self.sample(format_of(number), &read, &file, &path, &mut readings) {
                // The batch that reads this file would fail as well.
                let failure = decode_failure(failure, self.roots.places(), &path, &file, self.dataset);
                return findings.add(failure.problem);
            }
        }
        for (_, reading) in columns.iter().zip(&mut readings).filter(|(column, _)| findings.is_unread(&column.name)) {
            *reading = ColumnReading::default();
        }
        note(&columns, &readings, findings);
    }

    /// Refuses a column that Hive cannot read from these files, unless they have only nulls in it.
    pub(super) fn expect_only_nulls(
        &self,
        unreadable: &Unreadable,
        format: &SourceFormat,
        columns: &[(String, DataType)],
        listing: &Listing,
        files: &[u32],
        findings: &mut Findings,
    ) {
        let (name, data_type) = columns[unreadable.column].clone();
        // Columns may be found by position, so those before it are read, too.
        let first = if Reading::of(format).positional_levels > 0 { 0 } else { unreadable.column };
        let column = |(name, data_type): &(String, DataType)| SourceColumn {
            name: name.clone(),
            data_type: data_type.clone(),
            partition: false,
        };
        let read: Vec<SourceColumn> = columns[first..=unreadable.column].iter().map(column).collect();
        let read = with_unread_hidden(&read, &findings.unread());
        let paths = files.iter().map(|number| listing.files.place(&listing.files.list.at(*number as usize)));
        let places = self.roots.places().opening(paths);
        for number in files {
            let file = &listing.files.list.at(*number as usize);
            let path = &listing.files.place(file);
            findings.progress().reading(0, &file.path);
            let all = guarded(|| {
                let mut decoder =
                    decoder(format, places.open(path)?, file, &read, None, DEFAULT_BATCH_ROWS, TextForm::Plain)?;
                while decoder.next_batch(DEFAULT_BATCH_ROWS)?.is_some() {}
                Ok::<_, DecodeFailure>(())
            });
            match all {
                Ok(()) => {}
                Err(DecodeFailure::Value(_)) => {
                    return findings.add(conflict(&name, &file.path, files.len(), &unreadable.why));
                }
                Err(failure) => {
                    return findings
                        .add(decode_failure(failure, self.roots.places(), path, file, self.dataset).problem);
                }
            }
        }
        findings.note(ColumnNote::OnlyNullsInOtherType {
            column: name.to_string(),
            data_type: data_type.clone(),
            first_file: listing.files.list.at(files[0] as usize).path,
        });
    }

    fn sample(
        &self,
        format: &SourceFormat,
        columns: &[SourceColumn],
        file: &SourceFile,
        path: &Path,
        readings: &mut [ColumnReading],
    ) -> Result<(), DecodeFailure> {
        let opened = self.roots.places().open(path)?;
        let mut decoder = guarded(|| decoder(format, opened, file, columns, None, STEP_ROWS, TextForm::Plain))?;
        if let Some(account) = decoder.account().filter(|_| self.reading.rules.rejects_lines) {
            account.set_bad_lines_aside();
        }
        let (mut rows, mut bytes) = (0, 0);
        while rows < MAX_ROWS && bytes < MAX_BYTES {
            let Some(batch) = guarded(|| decoder.next_batch(STEP_ROWS))? else { break };
            rows += batch.num_rows() + decoder.take_bad_lines()?.len();
            bytes += batch.get_array_memory_size();
        }
        readings.iter_mut().zip(decoder.unparsable()).for_each(|(all, one)| all.merge(&one));
        Ok(())
    }
}

/// Whether values may be there that are none of their column's type: text, SequenceFile and RCFile store no types.
fn may_misfit(format: &SourceFormat, columns: &[SourceColumn]) -> bool {
    let has_other_types = columns.iter().any(|column| !matches!(column.data_type, DataType::String | DataType::Binary));
    match format.base() {
        SourceFormat::Lines(_) | SourceFormat::Plain(_) => true,
        SourceFormat::Text(_)
        | SourceFormat::JsonLines(_)
        | SourceFormat::SequenceFile(_)
        | SourceFormat::RcFile(_) => has_other_types,
        _ => false,
    }
}

/// A few files, spread over all of them.
fn chosen(files: &SourceFiles) -> impl Iterator<Item = (usize, SourceFile)> {
    let last = files.len().saturating_sub(1);
    let number = files.len().min(MAX_FILES);
    (0..number).map(move |index| index * last / (number - 1).max(1)).map(|index| (index, files.at(index)))
}

fn note(columns: &[SourceColumn], readings: &[ColumnReading], findings: &mut Findings) {
    let replaced = columns.iter().zip(readings).filter(|(_, reading)| reading.replaced > 0);
    for (SourceColumn { name, .. }, reading) in replaced.take(MAX_NOTED) {
        findings.note(ColumnNote::InvalidBytes { column: name.clone(), values: reading.replaced });
    }
    let mut misfits: Vec<(&SourceColumn, &ColumnReading)> =
        columns.iter().zip(readings).filter(|(_, reading)| reading.nulled + reading.shortened > 0).collect();
    misfits.sort_by_key(|(_, reading)| (reading.fitting > 0, reading.nulled == 0));
    for (SourceColumn { name, data_type, .. }, reading) in misfits.iter().take(MAX_NOTED) {
        let example_form = reading.nulled_form();
        if reading.fitting == 0 {
            findings.first_note(ColumnNote::NoValueFits {
                column: name.clone(),
                data_type: data_type.clone(),
                sampled: reading.values(),
                example_form,
            });
        } else if reading.nulled > 0 {
            findings.note(ColumnNote::ValuesNulled {
                column: name.clone(),
                data_type: data_type.clone(),
                sampled: reading.values(),
                values: reading.nulled,
                example_form,
            });
        }
        if reading.shortened > 0 {
            findings.note(ColumnNote::ValuesShortened {
                column: name.clone(),
                data_type: data_type.clone(),
                sampled: reading.values(),
                values: reading.shortened,
            });
        }
    }
    if misfits.len() > MAX_NOTED {
        findings.note(ColumnNote::MoreMisfits { columns: misfits.len() - MAX_NOTED });
    }
}
