//! The lines of a diff for what the target will lack, and for the notes that an approver must not miss.

use skein_model::note::{ColumnNote, Note, NoteKind, RoundNote, RuleNote, TextNote, TrialNote, Warning};
use skein_model::plan::Plan;

use super::{DiffKind, DiffLine, DiffSign};
use crate::notes::shown_note;

pub(super) fn lines(plan: &Plan) -> Vec<DiffLine> {
    let mut lines: Vec<DiffLine> = plan.omissions.sentences().into_iter().map(omitted).collect();
    for note in plan.notes.iter().filter(|note| !note.kind().repeats(&plan.omissions)) {
        lines.extend(quoted(note));
    }
    lines
}

fn omitted(sentence: String) -> DiffLine {
    DiffLine::new(DiffSign::Warning, DiffKind::Omission, "omitted", sentence)
}

/// The line that has the note's own sentence, if the note tells of a loss or a risk.
fn quoted(note: &Note) -> Option<DiffLine> {
    match note.kind().unmerged() {
        // A plan of format 8 has its omissions only as notes.
        NoteKind::Omission(_) => Some(omitted(note.to_string())),
        NoteKind::Warning(Warning::MaskLifted { column }) => {
            Some(DiffLine::new(DiffSign::Warning, DiffKind::Mask, column, "published in clear: its mask is lifted"))
        }
        // The first two are among the warnings of the table's row, and the last only affects speed.
        NoteKind::Warning(Warning::ClearValuesRemain { .. } | Warning::HistoryRemoved { .. } | Warning::TinyPartitions { .. }) => None,
        // An unknown kind may be a warning of another release.
        NoteKind::Warning(_)
        | NoteKind::Unknown(_)
        | NoteKind::Columns(
            ColumnNote::AbsentFromFiles { .. }
            | ColumnNote::InvalidBytes { .. }
            | ColumnNote::NoValueFits { .. }
            | ColumnNote::ValuesNulled { .. }
            | ColumnNote::ValuesShortened { .. }
            | ColumnNote::MoreMisfits { .. }
            | ColumnNote::OtherCaseInOrc { .. }
            | ColumnNote::OtherCaseInAvro { .. },
        )
        | NoteKind::Rule(RuleNote::PersonalDataUnmasked { .. } | RuleNote::PersonalDataUnknown)
        // A misspelt column in a mask looks like this.
        | NoteKind::Rule(RuleNote::Skipped { .. } | RuleNote::SkippedWithoutColumns { .. })
        | NoteKind::Text(TextNote::MayConvert { .. } | TextNote::JsonText { .. } | TextNote::JsonQuotesDropped { .. })
        | NoteKind::Round(RoundNote::CopiesEveryPartition)
        | NoteKind::Trial(TrialNote::BrokenSample { .. } | TrialNote::PartitionsReplaced { .. }) => {
            Some(DiffLine::new(DiffSign::Warning, DiffKind::Other, "", shown_note(note)))
        }
        _ => None,
    }
}

/// Whether the note only says why a column is a string.
pub(super) fn is_on_string_column(note: &Note) -> bool {
    matches!(note.kind().unmerged(), NoteKind::Text(TextNote::StaysString { .. } | TextNote::MoreStayStrings { .. }))
}

/// Whether the plan's diff says all that the note says.
pub(super) fn is_in_diff(plan: &Plan, note: &Note) -> bool {
    let has_own_line = matches!(
        note.kind(),
        NoteKind::Rule(
            RuleNote::Added { .. }
                | RuleNote::Cast { .. }
                | RuleNote::Computed { .. }
                | RuleNote::Dropped { .. }
                | RuleNote::Filter { .. }
                | RuleNote::Masked { .. }
                | RuleNote::PaddingTrimmed { .. }
                | RuleNote::Parsed { .. }
                | RuleNote::Renamed { .. }
                | RuleNote::Widened { .. }
        )
    );
    has_own_line || note.kind().repeats(&plan.omissions) || quoted(note).is_some()
}
