//! Reports the dates in the names of files as a loss, unless a column has them too.

use arrow::array::{Array, AsArray};
use arrow::compute::cast;
use arrow::datatypes::DataType as ArrowType;
use skein_engine_formats::schema::decoding::DecodeFailure;
use skein_engine_rows::dictionaries::TextForm;
use skein_model::loss::LossKind;
use skein_model::omission::Omission;
use skein_model::source::{SourceColumn, SourceFile, SourceFormat};
use skein_model::types::DataType;

use super::{Inspector, Seen};
use crate::findings::Findings;
use crate::listing::Listing;
use crate::location::{names, unrelated};
use crate::read::decoder;

/// The rows of a file that are compared with its name.
const SAMPLED_ROWS: usize = 256;

impl Inspector<'_> {
    /// Reads the first rows of two files whose names have different dates. `columns` are those that the files hold.
    pub(super) fn check_file_dates(
        &self,
        listing: &Listing,
        seen: &Seen,
        columns: &[(String, DataType)],
        findings: &mut Findings,
    ) {
        if findings.prevented() {
            return;
        }
        let Some(paths) = unrelated::with_other_dates(listing.files.iter().map(|found| found.relative)) else { return };
        let columns = super::with_partitions(columns.to_vec(), Vec::new());
        let has_date = |path: &String| {
            let file = seen.files.iter().find(|file| file.path == *path);
            // The batch that reads a damaged file reports it. Until then, nothing shows that the date is kept.
            file.zip(seen.format.as_ref())
                .is_some_and(|(file, format)| self.has_own_date(listing, format, &file, &columns).unwrap_or(false))
        };
        if !paths.iter().all(has_date) {
            let omission = Omission::other("the dates in the names of files").losing(LossKind::FileNames);
            findings.omit(omission.in_file(&paths[0]).in_file(&paths[1]));
        }
    }

    fn has_own_date(
        &self,
        listing: &Listing,
        format: &SourceFormat,
        file: &SourceFile,
        columns: &[SourceColumn],
    ) -> Result<bool, DecodeFailure> {
        let conflict = |error: &dyn ToString| DecodeFailure::Conflict(error.to_string());
        let Some(date) = names::date(file.path.rsplit('/').next().unwrap_or_default()) else { return Ok(false) };
        let opened = self.roots.places().open(&listing.files.place(file)).map_err(|error| conflict(&error))?;
        let mut rows = decoder(format, opened, file, columns, None, SAMPLED_ROWS, TextForm::Plain)?;
        let Some(batch) = rows.next_batch(SAMPLED_ROWS)? else { return Ok(true) };
        for (values, _) in batch.columns().iter().zip(columns).filter(|(_, column)| may_hold(column, &date)) {
            let strings = cast(values, &ArrowType::Utf8).map_err(|error| conflict(&error))?;
            let matching = strings.as_string::<i32>().iter().flatten().filter(|value| is_on(value, &date)).count();
            // A few matches may be chance, as in a column with the day of the last change.
            if matching * 2 > strings.len() {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

fn may_hold(column: &SourceColumn, date: &str) -> bool {
    match column.data_type {
        DataType::Date | DataType::Timestamp | DataType::TimestampTz | DataType::String => true,
        // Many columns have the number of a month by chance.
        DataType::Int | DataType::BigInt | DataType::SmallInt => {
            date.len() > 2 || column.name.to_lowercase().contains("month")
        }
        _ => false,
    }
}

/// Whether `value` begins with `date`, or has all of its parts in another order.
fn is_on(value: &str, date: &str) -> bool {
    let digits = |text: &str| -> String { text.chars().filter(char::is_ascii_digit).collect() };
    let numbers = |text: &str| -> Vec<u64> {
        text.split(|one: char| !one.is_ascii_digit()).filter_map(|part| part.parse().ok()).take(3).collect()
    };
    let of_value = numbers(&names::with_month_numbers(value));
    digits(value).starts_with(&digits(date)) || numbers(date).iter().all(|part| of_value.contains(part))
}

#[cfg(test)]
mod tests {
    use super::is_on;

    #[test]
    fn a_value_has_the_date_of_a_name_in_any_usual_form() {
        for (value, date) in [
            ("2024-01-31T10:00:00", "2024-01-31"),
            ("2024-01-31", "202401"),
            ("20240131", "2024-01-31"),
            ("1/31/2024", "2024-01-31"),
            ("2024", "2024"),
            ("February", "02"),
        ] {
            assert!(is_on(value, date), "{value} {date}");
        }
        for (value, date) in [("2024-01-30", "2024-01-31"), ("nut", "2024"), ("12024", "2024")] {
            assert!(!is_on(value, date), "{value} {date}");
        }
    }
}
