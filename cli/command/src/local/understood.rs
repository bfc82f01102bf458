//! Tells how `copy` has understood its source: the tables, their columns, the plans' notes and the values that changed.

use itertools::Itertools;
use skein_model::ids::TableName;
use skein_model::note::Notes;
use skein_model::omission::{OmissionKind, Omissions};
use skein_model::plan::PlanSource;
use skein_model::source::{SourceColumn, SourceFormat};
use skein_protocol::api::Report;
use skein_protocol::notes::{notable, sentences_beside};

use crate::output::{self, Tone, counted, one_line, some_of};

/// Tables that are listed one by one. `--verbose` and `-o json` have all.
pub(super) const LISTED: usize = 20;
const LABEL_WIDTH: usize = 14;

/// The tables that the source was taken for.
pub(super) fn tables<'a>(source: &str, names: impl Iterator<Item = &'a TableName>) -> String {
    let names = names.map(ToString::to_string).sorted();
    format!("{} is read as {}: {}\n", one_line(source), counted(names.len() as u64, "table"), some_of(names))
}

/// The files and columns of each table.
pub(super) fn sources(sources: &[&PlanSource]) -> String {
    let mut text = String::new();
    for source in sources {
        let files = counted(source.files.len() as u64, "file");
        let head = format!("{}: {}, {files}, from {}", source.dataset, source.format.name(), source.location);
        text += &output::fitted(&format!("{}\n", one_line(&head)));
        for (label, is_partition) in [("  columns", false), ("  partitions", true)] {
            let columns = source.columns.iter().filter(|column| is_partition_of(source, column) == is_partition);
            let columns = columns.map(|column| format!("{} {}", column.name, column.data_type)).join(", ");
            if !columns.is_empty() {
                text += &output::field(label, LABEL_WIDTH, &columns);
            }
        }
    }
    text
}

/// Warns if the tables look like the partitions of one table.
pub(super) fn layout_warning(sources: &[&PlanSource]) -> String {
    let may_be_partition = |source: &&PlanSource| {
        !source.described_by.is_table_format()
            && source.columns == sources[0].columns
            && !source.location.contains(".db/")
    };
    if sources.len() < 2 || !sources.iter().all(may_be_partition) {
        return String::new();
    }
    output::hanging(
        "note: ",
        "These tables have the same columns. If they are the partitions of one table, copy them to a new TARGET with --folder-columns NAME.",
    )
}

fn is_partition_of(source: &PlanSource, column: &SourceColumn) -> bool {
    match &source.format {
        SourceFormat::Delta(format) => format.partition_columns.contains(&column.name),
        _ => column.partition,
    }
}

/// The notes that are shown, beside the `omissions`.
pub(super) fn sentences(notes: &Notes, omissions: &Omissions) -> Vec<String> {
    if output::is_verbose() { sentences_beside(notes, omissions) } else { sentences_beside(&notable(notes), omissions) }
}

/// Each note once, with its tables.
pub(super) fn notes<'a>(tables: impl Iterator<Item = (&'a TableName, Vec<String>)>) -> String {
    output::notes_by_table(tables, |names, note| format!("{names}: {note}"))
}

/// What the tables lack of their sources, and then their other notes.
pub(super) fn omissions_and_notes(reports: &[&Report]) -> String {
    let omissions = reports.iter().map(|report| (&report.migration.row.dataset, &report.omissions));
    let others =
        reports.iter().map(|report| (&report.migration.row.dataset, sentences(&report.notes, &report.omissions)));
    output::omissions(omissions) + &notes(others)
}

/// The count of values that are not as their files have them.
pub(super) fn changed_values(reports: &[&Report]) -> String {
    let columns = reports.iter().flat_map(|report| &report.table).flat_map(|table| &table.columns);
    let readings = columns.map(|column| &column.reading);
    let misfits: u64 =
        readings.map(|read| read.nulled + read.shortened + read.replaced + read.rebased + read.skipped).sum();
    let entries = reports.iter().flat_map(|report| report.omissions.entries());
    let overridden: u64 =
        entries.filter(|omission| omission.kind == OmissionKind::OverriddenValues).map(|omission| omission.count).sum();
    let changed = misfits + overridden;
    let line = format!("Values changed in reading: {}.", output::number(changed));
    format!("{}\n", if changed == 0 { line } else { output::tinted(Tone::Attention, &line) })
}

/// The notes that fit into `lines`.
pub(super) fn first_lines(lines: usize, notes: &str) -> String {
    output::limited(lines, "lines of notes", notes.split_inclusive('\n').map(str::to_owned))
}
