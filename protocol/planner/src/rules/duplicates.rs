//! Questions about tables in which a rule that removes duplicates may remove the wrong rows.

use skein_model::note::{NoteKind, TextNote};
use skein_model::problem::{Code, Problem};

/// A column is read in a way that can make different values equal, such as `2.1` and `2.10`.
pub(super) fn values_compared_as_one(note: &NoteKind) -> Option<Problem> {
    let NoteKind::Text(TextNote::SpellingsComparedAsNumbers { column }) = note.unmerged() else { return None };
    Some(Problem::new(
        Code::SchemaConflict,
        format!("Removing duplicates by column {column:?}"),
        "it is read as numbers, and its files may spell one number in two ways, such as 2.1 and 2.10",
        "set validate.tolerances.changedKeys in the policy if these are equal values; otherwise describe the column as a string",
    ))
}
