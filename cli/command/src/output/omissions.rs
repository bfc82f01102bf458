//! Prints what the targets of many tables lack of their sources.

use skein_model::ids::TableName;
use skein_model::omission::Omissions;

use super::{by_key, hanging, some_of};

/// Each entry once, with its tables. The list is not cut, because any entry may be the one that matters.
pub(crate) fn omissions<'a>(tables: impl Iterator<Item = (&'a TableName, &'a Omissions)>) -> String {
    let sentences = tables.map(|(table, list)| (table, list.sentences()));
    notes_by_table(sentences, |names, sentence| format!("omitted from {names}: {sentence}"))
}

/// One note for each sentence. `worded` joins the names of the tables that have a sentence with it.
pub(crate) fn notes_by_table<'a>(
    tables: impl Iterator<Item = (&'a TableName, Vec<String>)>,
    worded: fn(String, String) -> String,
) -> String {
    let by_sentence =
        by_key(tables.flat_map(|(table, sentences)| sentences.into_iter().map(move |sentence| (sentence, table))));
    let mut lines: Vec<String> =
        by_sentence.into_iter().map(|(sentence, names)| worded(some_of(names), sentence)).collect();
    lines.sort();
    // Any of them may be the one warning that matters, so the list is not cut.
    lines.iter().map(|line| hanging("note: ", line)).collect()
}
