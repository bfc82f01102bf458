//! Prints what the targets of many tables lack of their sources.

use skein_model::ids::TableName;
use skein_model::omission::Omissions;

use super::{hanging, largest_first, limited, some_of};

const NOTE_LINES: usize = 10;

/// Each entry once, with its tables.
pub(crate) fn omissions<'a>(tables: impl Iterator<Item = (&'a TableName, &'a Omissions)>) -> String {
    let sentences = tables.map(|(table, list)| (table, list.sentences()));
    notes_by_table(sentences, |names, sentence| format!("omitted from {names}: {sentence}"))
}

/// One note for each sentence. `worded` joins the names of the tables that have a sentence with it.
pub(crate) fn notes_by_table<'a>(
    tables: impl Iterator<Item = (&'a TableName, Vec<String>)>,
    worded: fn(String, String) -> String,
) -> String {
    let pairs = tables.flat_map(|(table, sentences)| sentences.into_iter().map(move |sentence| (sentence, table)));
    let notes = largest_first(pairs).into_iter().map(|(sentence, names)| worded(some_of(names), sentence));
    limited(NOTE_LINES, "notes", notes.map(|note| hanging("note: ", &note)))
}
