//! Questions about tables in which a rule that removes duplicates may remove the wrong rows.

use std::collections::BTreeSet;

use skein_model::inspection::Inspection;
use skein_model::note::{NoteKind, StringReason, TextNote};
use skein_model::problem::{Code, Problem};
use skein_model::types::DataType;

/// No number in a folder's name has more digits.
const MOST_DIGITS: usize = 40;

/// A partition column of strings orders duplicates, and the numbers in its values have another order, as in `9` and `10`.
pub(super) fn numbers_in_folder_names(name: &str, inspection: &Inspection) -> Option<Problem> {
    let keys = inspection.columns.iter().filter(|column| column.partition);
    let (position, _) = keys.enumerate().find(|(_, key)| key.name == name && key.data_type == DataType::String)?;
    let partitions = inspection.files.partitions();
    let values: BTreeSet<&str> =
        partitions.iter().filter_map(|partition| partition.get(position)?.as_deref()).collect();
    let are_numbers_sorted = values.iter().filter_map(|value| value.parse::<i128>().ok()).is_sorted();
    let are_parts_sorted = values.iter().map(|value| with_padded_numbers(value)).is_sorted();
    if are_numbers_sorted && (are_parts_sorted || are_codes(&values)) {
        return None;
    }
    Some(Problem::new(
        Code::SchemaConflict,
        format!("Partition column {name:?} orders duplicates, and has numbers as strings"),
        "as strings, 10 comes before 9",
        "cast the column to a number or a time in the policy, or to a string if that order is right",
    ))
}

/// Whether the values have one width, and digits that are no number, as `9f3a` and `10bc` do. `9h` and `10h` are no codes.
fn are_codes(values: &BTreeSet<&str>) -> bool {
    let has_letter_after_digit =
        |value: &&str| value.as_bytes().windows(2).any(|pair| pair[0].is_ascii_digit() && pair[1].is_ascii_lowercase());
    let widths: BTreeSet<usize> = values.iter().map(|value| value.len()).collect();
    widths.len() == 1 && values.iter().any(has_letter_after_digit)
}

/// Puts zeros before each run of digits, so that `2024-1-9` is less than `2024-1-10`.
fn with_padded_numbers(value: &str) -> Vec<u8> {
    let mut padded = Vec::new();
    for run in value.as_bytes().chunk_by(|one, next| one.is_ascii_digit() == next.is_ascii_digit()) {
        if run[0].is_ascii_digit() {
            padded.resize(padded.len() + MOST_DIGITS.saturating_sub(run.len()), b'0');
        }
        padded.extend(run);
    }
    padded
}

/// A column of strings orders duplicates, and an expression of the type `computed` takes its place without just parsing it.
/// The strings and the results then have two orders, and either may be meant.
pub(super) fn computed_without_parsing(name: &str, computed: &DataType, inspection: &Inspection) -> Option<Problem> {
    let seems_typed = |note: &NoteKind| match note.unmerged() {
        NoteKind::Text(TextNote::StaysString { column, why }) if column == name => {
            !matches!(why, StringReason::NoValues | StringReason::IrregularShapes)
        }
        _ => false,
    };
    let has_two_orders = !computed.is_text() || inspection.notes.kinds().any(seems_typed);
    let asks = has_two_orders || numbers_in_folder_names(name, inspection).is_some();
    asks.then(|| {
        Problem::new(
            Code::SchemaConflict,
            format!("Column {name:?} orders duplicates, and its expression does more than parse it"),
            "as strings, 10 comes before 9, and the results may have yet another order",
            "to order by the results, let the expression give a number or a time, and use only casts, trim, coalesce, \
             to_date, to_timestamp, and replacements that keep every digit. To order by the strings, compute the value under a new name, and cast \
             this column to string",
        )
    })
}

/// A file has none of the stored columns of a `key`, so its rows would all count as duplicates of each other.
pub(super) fn file_without_key(key: &[String], inspection: &Inspection) -> Option<Problem> {
    let stored = inspection.columns.iter().filter(|column| !column.partition && key.contains(&column.name));
    let lacking: Vec<_> = stored.map(|column| inspection.absent_columns.get(&column.name)).collect::<Option<_>>()?;
    let positions = lacking.first()?.iter().filter(|position| lacking.iter().all(|files| files.contains(*position)));
    let file = positions.map(|position| inspection.files.at(position as usize)).find(|file| file.rows != Some(0))?;
    Some(Problem::new(
        Code::ColumnMissing,
        format!("keepOne by {}", key.join(", ")),
        format!("the file {:?} lacks the key, so all its rows would be duplicates of each other", file.path),
        "correct the key or the file, or add a filter that removes rows without the key; validate.tolerances.changedKeys keeps one such row",
    ))
}

/// A column is read in a way that can make different values equal, such as `2.1` and `2.10`.
pub(super) fn values_compared_as_one(note: &NoteKind, is_round: bool) -> Option<Problem> {
    let (column, why, otherwise) = match note.unmerged() {
        NoteKind::Text(TextNote::SpellingsComparedAsNumbers { column }) => (
            column,
            "it is read as numbers, and its files may spell one number in two ways, such as 2.1 and 2.10",
            "describe the column as a string",
        ),
        // The table shows both as the same string, so the note is enough once it is published.
        NoteKind::Text(TextNote::QuotesNotCompared { column }) if !is_round => (
            column,
            r#"it is read as strings, and its files may have one value with and without quotes, such as "1" and 1"#,
            "remove duplicates by other columns",
        ),
        _ => return None,
    };
    Some(Problem::new(
        Code::SchemaConflict,
        format!("Removing duplicates by column {column:?}"),
        why,
        format!("set validate.tolerances.changedKeys in the policy if these are equal values; otherwise {otherwise}"),
    ))
}
