//! Decides in which columns of JSON the strings keep their quotes. If one table of a merge has `5` and another has `"5"`, both are
//! read as JSON text, as two files of one folder are. A column that a rule replaces is read without quotes.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::inspection::Inspection;
use skein_model::note::{NoteKind, TextNote};
use skein_model::problem::{Code, Problem};
use skein_model::source::{PlainFormat, SourceFormat};

use super::TableFacts;
use super::demands::Demands;

fn json_formats(table: &mut Inspection) -> impl Iterator<Item = &mut PlainFormat> {
    let all = table.format.iter_mut().chain(table.other_formats.iter_mut().map(|other| &mut other.format));
    all.filter_map(|format| match format {
        SourceFormat::Plain(plain) if plain.csv.is_none() => Some(plain),
        _ => None,
    })
}

/// Returns a refusal for each rule that would take the quotes for a part of the value.
pub(super) fn settle(
    tables: &mut [Inspection],
    facts: &[TableFacts],
    demands: &BTreeMap<String, Demands>,
) -> Vec<Problem> {
    let demands_on = |path: &str| demands.get(path).or(demands.get(&format!("{path}[]"))).cloned().unwrap_or_default();
    let mut mixed = BTreeSet::new();
    for (table, facts) in tables.iter_mut().zip(facts) {
        for format in json_formats(table) {
            mixed.extend(format.json_text.iter().chain(&facts.become_strings).cloned());
        }
    }
    let (unquoted, quoted): (Vec<String>, Vec<String>) =
        mixed.into_iter().partition(|path| demands_on(path).is_replaced);
    let mut with_strings = BTreeSet::new();
    let mut others = Vec::new();
    for table in tables {
        let mut is_json = false;
        for format in json_formats(table) {
            format.json_text.clone_from(&quoted);
            is_json = true;
        }
        let Some(reading) = table.readings.first_mut().filter(|_| is_json) else {
            others.extend(table.columns.iter().filter(|_| !table.files.is_empty()).map(|one| one.name.to_lowercase()));
            continue;
        };
        for path in reading.columns_in(PlainFormat::PLAIN_STRINGS).filter(|path| quoted.contains(path)) {
            table.notes.push(TextNote::JsonText { column: path.clone() });
        }
        for (paths, notation) in [(&quoted, PlainFormat::JSON_TEXT), (&unquoted, PlainFormat::PLAIN_STRINGS)] {
            reading.notations.extend(paths.iter().map(|path| (path.clone(), [notation.to_owned()].into())));
        }
        table.notes.retain(|note| match note {
            NoteKind::Text(TextNote::JsonText { column }) if unquoted.contains(column) => false,
            NoteKind::Text(TextNote::JsonText { column }) => {
                with_strings.insert(column.clone());
                true
            }
            _ => true,
        });
    }
    with_strings.retain(|path| demands_on(path).is_evaluated || demands_on(path).is_order || others.contains(path));
    let refusal = |path: &String| {
        Problem::new(
            Code::RuleInapplicable,
            format!("Column {path:?} has strings and other JSON values"),
            "its strings keep their quotes, so rules and other formats' strings would not match them",
            "Cast the column in the policy, to string or to another type. It is then read without quotes",
        )
    };
    with_strings.iter().map(refusal).collect()
}
