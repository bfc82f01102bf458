//! Amends the report of a first copy by what the policy and rounds have changed since.

use skein_model::note::{NoteKind, RoundNote, TrialNote, Warning};
use skein_model::omission::Omissions;
use skein_model::plan::Plan;
use skein_planner::name_in_rules;

use crate::api::Report;

/// Removes the values that the evidence of the plan `first` has of columns that were masked later.
pub fn hide_values(report: &mut Report, first: &Plan, masked: &[String]) {
    if masked.is_empty() {
        return;
    }
    let columns = first.target.columns.iter().filter(|column| masked.iter().any(|name| name == name_in_rules(column)));
    let in_target: Vec<&String> = columns.map(|column| &column.name).collect();
    let of_batches = report.batches.iter_mut().flat_map(|(_, batch)| &mut batch.columns);
    for column in report.table.iter_mut().flat_map(|table| &mut table.columns).chain(of_batches) {
        column.reading = std::mem::take(&mut column.reading).with_forms();
        if in_target.contains(&&column.column) {
            (column.min_expected, column.min_found, column.max_expected, column.max_found) = Default::default();
        }
    }
    for witness in report.table.iter_mut().flat_map(|table| &mut table.witness) {
        witness.expected.columns.retain(|column| !masked.contains(&column.column));
        witness.found.columns.retain(|column| !masked.contains(&column.column));
    }
    for (_, batch) in &mut report.batches {
        batch.witness = None;
    }
    report.notes.retain(|kind| !matches!(kind, NoteKind::Trial(TrialNote::BrokenSample { .. })));
}

/// Replaces the omissions of the first plan by the table's whole `list`, and drops the notes on entries that have changed.
pub fn set_omissions(report: &mut Report, mut list: Omissions) {
    if let Some(comparison) = &report.comparison {
        list.unite(&comparison.omissions);
    }
    report.notes.retain(|kind| !kind.repeats(&report.omissions) || kind.repeats(&list));
    report.omissions = list;
}

/// Says that the table has other rules now than its first copy.
pub fn note_new_rules(report: &mut Report, rules: &Plan) {
    report.notes.retain(|kind| !matches!(kind, NoteKind::Warning(Warning::LostMask { .. })));
    let note = RoundNote::RulesChanged { generation: rules.generation };
    report.notes.push_front(note);
}

/// Makes the migration's warnings the first notes.
pub fn lead_with_warnings(report: &mut Report) {
    let warnings = &report.migration.row.warnings;
    // The row's warnings were rendered just now, so the facts of a note are rendered alike, whatever its stored sentence is.
    report.notes.retain(|kind| !matches!(kind, NoteKind::Warning(warning) if warnings.contains(&warning.to_string())));
    report.notes.extend_front(warnings.iter().map(|text| Warning::Other { text: text.clone() }));
}
