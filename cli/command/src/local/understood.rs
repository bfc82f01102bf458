//! Tells how `copy` has understood its source: the tables, their columns, the plans' notes and the values that changed.

use std::collections::BTreeMap;

use skein_model::ids::TableName;
use skein_model::omission::OmissionKind;
use skein_model::plan::PlanSource;
use skein_model::source::{SourceColumn, SourceFormat};
use skein_protocol::api::Report;

use crate::output::{self, counted, one_line, some_of};

const LABEL_WIDTH: usize = 14;

/// The first line of the command.
pub(super) fn tables<'a>(source: &str, names: impl Iterator<Item = &'a TableName>) -> String {
    let mut names: Vec<String> = names.map(ToString::to_string).collect();
    names.sort();
    format!("{} is read as {}: {}\n", one_line(source), counted(names.len() as u64, "table", "tables"), some_of(&names))
}

/// The files and columns of each table.
pub(super) fn sources(sources: &[PlanSource]) -> String {
    let mut text = String::new();
    for source in sources {
        let files = counted(source.files.len() as u64, "file", "files");
        let head = format!("{}: {}, {files}, from {}", source.dataset, source.format.name(), source.location);
        text += &output::fitted(&format!("{}\n", one_line(&head)));
        for (label, is_partition) in [("  columns", false), ("  partitions", true)] {
            let columns = source.columns.iter().filter(|column| is_partition_of(source, column) == is_partition);
            let columns: Vec<String> = columns.map(|column| format!("{} {}", column.name, column.data_type)).collect();
            if !columns.is_empty() {
                text += &output::field(label, LABEL_WIDTH, &one_line(&columns.join(", ")));
            }
        }
    }
    let may_be_partition =
        |source: &PlanSource| source.columns == sources[0].columns && !source.location.contains(".db/");
    if sources.len() > 1 && sources.iter().all(may_be_partition) {
        text += &output::fitted(
            "These tables have the same columns. If they are the partitions of one table, copy them to a new TARGET with --folder-columns NAME.\n",
        );
    }
    text + "\n"
}

fn is_partition_of(source: &PlanSource, column: &SourceColumn) -> bool {
    match &source.format {
        SourceFormat::Delta(format) => format.partition_columns.contains(&column.name),
        _ => column.partition,
    }
}

/// Each note once, with its tables.
pub(super) fn notes<'a>(tables: impl Iterator<Item = (&'a TableName, Vec<String>)>) -> String {
    let mut by_note: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (table, notes) in tables {
        for note in notes {
            by_note.entry(note).or_default().push(table.to_string());
        }
    }
    let mut lines: Vec<String> = by_note.iter().map(|(note, names)| format!("{}: {note}", some_of(names))).collect();
    lines.sort();
    // Any of them may be the one warning that matters, so the list is not cut.
    lines.iter().map(|line| output::hanging("note: ", &one_line(line))).collect()
}

/// What the tables lack of their sources, and then their other notes.
pub(super) fn omissions_and_notes(reports: &[&Report]) -> String {
    let omissions = reports.iter().map(|report| (&report.migration.row.dataset, &report.omissions));
    let others =
        reports.iter().map(|report| (&report.migration.row.dataset, report.notes.sentences_beside(&report.omissions)));
    output::omissions(omissions) + &notes(others)
}

/// The count of values that are not as their files have them.
pub(super) fn changed_values(reports: &[&Report]) -> String {
    let columns = reports.iter().flat_map(|report| &report.table).flat_map(|table| &table.columns);
    let readings = columns.map(|column| &column.reading);
    let misfits: u64 = readings.map(|read| read.nulled + read.shortened + read.replaced + read.rebased).sum();
    let entries = reports.iter().flat_map(|report| report.omissions.entries());
    let overridden: u64 =
        entries.filter(|omission| omission.kind == OmissionKind::OverriddenValues).map(|omission| omission.count).sum();
    format!("Values changed in reading: {}.\n", output::number(misfits + overridden))
}

/// The last line of a list that is cut.
pub(super) fn rest(all: usize, listed: usize) -> String {
    match all.saturating_sub(listed) {
        0 => String::new(),
        more => format!("and {} more; -o json lists all\n", output::number(more as u64)),
    }
}
