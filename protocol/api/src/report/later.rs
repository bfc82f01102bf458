//! Amends the report of a first copy by what the policy and rounds have changed since.

use skein_model::note::{NoteKind, RoundNote, RuleNote, Warning};
use skein_model::omission::Omissions;
use skein_model::plan::Plan;

use crate::api::Report;

/// Replaces the omissions of the first plan by the table's whole `list`, and drops the notes on entries that have changed.
pub fn set_omissions(report: &mut Report, mut list: Omissions) {
    if let Some(comparison) = &report.comparison {
        list.unite(&comparison.omissions);
    }
    report.notes.retain(|kind| !kind.repeats(&report.omissions) || kind.repeats(&list));
    report.omissions = list;
}

/// Says that the table has other rules now than its first copy. Its notes on masks and drops go, since they may no longer hold.
pub fn note_new_rules(report: &mut Report, rules: &Plan) {
    report.notes.retain(|kind| {
        !matches!(
            kind,
            NoteKind::Warning(Warning::MaskLifted { .. })
                | NoteKind::Rule(RuleNote::Masked { .. } | RuleNote::Dropped { .. })
        )
    });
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
