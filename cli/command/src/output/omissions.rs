//! Prints what the targets of many tables lack of their sources.

use std::collections::BTreeMap;

use skein_model::ids::TableName;
use skein_model::omission::Omissions;

use super::{hanging, one_line, some_of};

/// Each entry once, with its tables. The list is not cut, because any entry may be the one that matters.
pub(crate) fn omissions<'a>(tables: impl Iterator<Item = (&'a TableName, &'a Omissions)>) -> String {
    let mut by_sentence: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (table, list) in tables {
        for sentence in list.sentences() {
            by_sentence.entry(sentence).or_default().push(table.to_string());
        }
    }
    let mut lines: Vec<String> =
        by_sentence.iter().map(|(sentence, names)| format!("omitted from {}: {sentence}", some_of(names))).collect();
    lines.sort();
    lines.iter().map(|line| hanging("note: ", &one_line(line))).collect()
}
