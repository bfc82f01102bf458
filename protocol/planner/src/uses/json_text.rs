//! Makes the JSON tables of a merge agree on the columns in which strings keep their quotes. If one table has `5` and another has
//! `"5"`, both must be read as JSON text, as two files of one folder are.

use std::collections::BTreeSet;

use skein_model::inspection::Inspection;
use skein_model::source::{PlainFormat, SourceFormat};

use super::TableFacts;

fn json_formats(table: &mut Inspection) -> impl Iterator<Item = &mut PlainFormat> {
    let all = table.format.iter_mut().chain(table.other_formats.iter_mut().map(|other| &mut other.format));
    all.filter_map(|format| match format {
        SourceFormat::Plain(plain) if plain.csv.is_none() => Some(plain),
        _ => None,
    })
}

pub(super) fn share(tables: &mut [Inspection], facts: &[TableFacts]) {
    let mut paths = BTreeSet::new();
    for (table, facts) in tables.iter_mut().zip(facts) {
        for format in json_formats(table) {
            paths.extend(format.json_text.iter().chain(&facts.become_strings).cloned());
        }
    }
    for table in tables {
        if json_formats(table).next().is_none() {
            continue;
        }
        for format in json_formats(table) {
            format.json_text = paths.iter().cloned().collect();
        }
        for reading in &mut table.readings {
            for path in &paths {
                reading.notations.insert(path.clone(), [PlainFormat::JSON_TEXT.to_owned()].into());
            }
        }
    }
}
