//! Questions about tables in which a rule that removes duplicates may remove the wrong rows.

use skein_model::note::{NoteKind, TextNote};
use skein_model::problem::{Code, Problem};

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
