//! Plainer sentences for common notes, which views show in place of the stored ones.
//!
//! A stored plan keeps its sentences, because its hash covers them. Rewording them here also reaches the plans of earlier releases.

use skein_model::note::{
    ColumnNote, FILE_TYPES, IcebergNote, ListingNote, Note, NoteKind, Notes, RoundNote, RuleNote, SourceNote,
    StringReason, TargetNote, TextNote, TimestampNote, WorkNote,
};
use skein_model::omission::Omissions;
use skein_model::shown::{counted, value_like};
use skein_model::wording;

/// The note for people to read.
#[must_use]
pub fn shown_note(note: &Note) -> String {
    reworded(note.kind()).map_or_else(|| note.to_string(), wording::sentence)
}

/// The [shown](shown_note) sentences that do not repeat one of `omissions`, for a view that shows both.
#[must_use]
pub fn sentences_beside(notes: &Notes, omissions: &Omissions) -> Vec<String> {
    notes.iter().filter(|note| !note.kind().repeats(omissions)).map(shown_note).collect()
}

/// The notes that a brief result shows.
#[must_use]
pub fn notable(notes: &Notes) -> Notes {
    let mut shown = notes.clone();
    shown.retain(|kind| !is_routine(kind));
    shown.extend(type_hint(notes));
    shown
}

/// One hint for all tables of a merge, without the columns whose values a rule replaces.
fn type_hint(notes: &Notes) -> Option<TextNote> {
    let mut hinted: Vec<String> = Vec::new();
    let mut ruled = Vec::new();
    let mut may_be_null = false;
    for kind in notes.kinds() {
        match kind.unmerged() {
            NoteKind::Text(TextNote::MayConvert { columns, has_null_words }) => {
                hinted.extend_from_slice(columns);
                may_be_null |= has_null_words;
            }
            NoteKind::Rule(
                RuleNote::Computed { column, .. } | RuleNote::Dropped { column } | RuleNote::Masked { column, .. },
            ) => ruled.push(column),
            _ => {}
        }
    }
    hinted.sort();
    hinted.dedup();
    hinted.retain(|column| !ruled.contains(&column));
    (!hinted.is_empty()).then_some(TextNote::MayConvert { columns: hinted, has_null_words: may_be_null })
}

/// Notes that a sound table has too. Any other kind, including a future one, is always shown.
fn is_routine(kind: &NoteKind) -> bool {
    match kind.unmerged() {
        NoteKind::Text(TextNote::Csv { encoding, has_header, has_decimal_commas, .. }) => {
            encoding == "UTF-8" && *has_header && !has_decimal_commas
        }
        NoteKind::Text(TextNote::JsonLines { encoding, .. }) => encoding == "UTF-8",
        NoteKind::Source(SourceNote::Undescribed)
        | NoteKind::Rule(RuleNote::Widened { .. })
        // One hint stands for these.
        | NoteKind::Text(TextNote::StaysString { .. } | TextNote::MayConvert { .. })
        | NoteKind::Text(TextNote::TypesInferred { .. } | TextNote::MoreStayStrings { .. } | TextNote::JsonBeyondLines { .. })
        // Values that do lose nanoseconds are counted as an omission.
        | NoteKind::Timestamps(TimestampNote::CutToMicroseconds { .. } | TimestampNote::InstantsKept { .. })
        | NoteKind::Work(WorkNote::CarriedShare { .. })
        | NoteKind::Work(WorkNote::ExpectedFiles { .. } | WorkNote::DeduplicationStages { .. }) => true,
        _ => false,
    }
}

fn reworded(kind: &NoteKind) -> Option<String> {
    Some(match kind {
        NoteKind::MergedTable { table, note } => format!("{table}: {}", reworded(note)?),
        NoteKind::Timestamps(note) => timestamps(note)?,
        NoteKind::Columns(note) => columns(note)?,
        NoteKind::Rule(note) => rule(note)?,
        NoteKind::Round(note) => round(note)?,
        NoteKind::Source(SourceNote::Undescribed) => {
            "the schema is inferred from the files, and partition columns are strings".to_owned()
        }
        NoteKind::Iceberg(IcebergNote::Snapshot { id }) => format!(
            "The rows are those of snapshot {id}. The table's history is not copied: no earlier snapshots, branches or tags."
        ),
        NoteKind::Listing(ListingNote::EmptyFiles { files, first_file }) => {
            format!("Skein skips {} ({first_file:?}).", counted(*files as u64, "empty file"))
        }
        NoteKind::Listing(ListingNote::DescribedPartitionsWithoutFolder { partitions: 1, location }) => {
            format!("One described partition has no folder under {location} and holds no rows.")
        }
        NoteKind::Listing(ListingNote::PartitionsWithoutFolder { partitions: 1, first_partition }) => {
            format!("The partition {first_partition:?} has no folder and holds no rows.")
        }
        NoteKind::Listing(ListingNote::PartitionsOutside { partitions: 1, first_partition }) => {
            format!("The partition {first_partition:?} is stored outside of the table's folder: its rows are migrated.")
        }
        NoteKind::Source(SourceNote::PartitionsWithFewerColumns { partitions: 1 }) => {
            "One partition has only the first of the table's columns in the metastore: the others are null in its rows, \
             unless its files have them (Spark shows those, Hive does not)."
                .to_owned()
        }
        NoteKind::Work(WorkNote::BatchesKept { batches: 1 }) => {
            "one batch of the last run is kept: its source files are unchanged".to_owned()
        }
        NoteKind::Text(TextNote::StaysString { column, why: StringReason::UnclearForm { form } }) => {
            format!("Column {column:?} stays a string: {} is not clearly a number or a date.", value_like(form))
        }
        NoteKind::Text(TextNote::StaysString { column, why: StringReason::StringsAmongOthers { form } }) => {
            format!("Column {column:?} stays a string: among its numbers, times or booleans is {}.", value_like(form))
        }
        NoteKind::Text(TextNote::RepeatedNames { file, columns }) => {
            format!("{file:?} repeats names, so these have a suffix: {columns}. schema.rename gives them other names.")
        }
        NoteKind::Target(TargetNote::RoundsChangeExistingTable { may_displace }) => {
            let displaced = if *may_displace { "; a row that it replaced returns only with a rollback" } else { "" };
            format!("later rounds keep these rows in sync, and delete a row that is deleted from the source{displaced}")
        }
        NoteKind::Work(WorkNote::DeduplicationStages { has_keys }) => {
            let why = if *has_keys { "a key may occur in any file" } else { "a partition is too large for one batch" };
            format!("finding duplicates takes extra stages, because {why}")
        }
        NoteKind::Work(WorkNote::WitnessBeforeRules { .. }) => {
            "the witness checks all source rows, because its SQL cannot express every rule that removes rows".to_owned()
        }
        _ => return None,
    })
}

fn timestamps(note: &TimestampNote) -> Option<String> {
    let (sentence, columns) = match note {
        TimestampNote::ZoneDropped { columns } => {
            return Some(format!(
                "UTC timestamps lose their time zone ({}). {FILE_TYPES} keeps them as timestamptz.",
                columns.join(", ")
            ));
        }
        TimestampNote::CutToMicroseconds { columns } => {
            ("Timestamps are truncated to microseconds if the files have nanoseconds", columns)
        }
        TimestampNote::WallClocksAsUtc { columns } => {
            ("Some files have timestamps without a time zone, which timestamptz reads as UTC", columns)
        }
        TimestampNote::ZoneAssumed { columns } => (
            "The files do not name their writer's time zone, so Skein assumes UTC. If Hive runs in another zone, set \
             writerTimeZone in the connection and plan again",
            columns,
        ),
        _ => return None,
    };
    Some(format!("{sentence} ({}).", columns.join(", ")))
}

fn columns(note: &ColumnNote) -> Option<String> {
    Some(match note {
        ColumnNote::UntypedNulls { column } => format!(
            "Column {column:?} has nulls or empty lists without a type. They become strings, unless the table has a \
             type for them."
        ),
        ColumnNote::TimesOfDay { column } => format!(
            "Column {column:?} has times of day. Spark cannot read a table with the type time: if you use Spark, \
             convert the column with schema.cast to string."
        ),
        _ => return None,
    })
}

fn rule(note: &RuleNote) -> Option<String> {
    Some(match note {
        RuleNote::Filter { sql } => format!("the filter keeps only rows where {sql}"),
        // The planner makes this note only for `keepOne`.
        RuleNote::SkippedWithoutColumns { columns, .. } => {
            format!("keepOne is skipped: the table has no column {}", columns.join(", "))
        }
        RuleNote::PaddingKept { column, from } => {
            format!("column {column}: {from} becomes string, and keeps its trailing spaces")
        }
        _ => return None,
    })
}

fn round(note: &RoundNote) -> Option<String> {
    Some(match note {
        RoundNote::ApprovalOfRules => "the approval also covers later rounds with the same rules".to_owned(),
        RoundNote::CopiesWholeTable => {
            "every change of the source copies the whole table again, because deduplication or the witness needs all rows".to_owned()
        }
        RoundNote::PartitionsLeftToRounds { partitions, first_partition } => format!(
            "a job is still writing to {} ({first_partition}), which a later round will copy",
            counted(*partitions as u64, "partition")
        ),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use skein_model::omission::Omission;

    use super::*;

    #[test]
    fn a_note_that_repeats_an_omission_is_not_shown_beside_it() {
        let in_files = |count| Omission { count, ..Omission::logical_type("id", "UUID") };
        let changed = |count| Omission::changed_values("n", "read as null", count);
        let notes = Notes::from_iter([in_files(1), changed(1)]);
        let list = Omissions::from_iter([in_files(2), changed(2)]);
        assert_eq!(sentences_beside(&notes, &list), [changed(1).to_string()]);
    }

    #[test]
    fn routine_notes_are_not_notable_but_a_hint_on_types_is() {
        assert!(notable(&Notes::from_iter([SourceNote::Undescribed])).is_empty());
        let carried = WorkNote::CarriedShare { percent: 94, rules_remove_rows: false };
        assert!(notable(&Notes::from_iter([carried])).is_empty());

        let hint = Notes::from_iter([TextNote::MayConvert { columns: vec!["n".to_owned()], has_null_words: false }]);
        assert_eq!(notable(&hint), hint);
    }

    #[test]
    fn a_view_names_a_rule_while_the_document_keeps_its_released_sentence() {
        let skipped = RuleNote::SkippedWithoutColumns { rule: "clean[0]".to_owned(), columns: vec!["id".to_owned()] };
        let notes = Notes::from_iter([skipped]);
        assert_eq!(json!(notes)["notes"][0], "the rule clean[0] does nothing: there is no column id");
        assert_eq!(sentences_beside(&notes, &Omissions::default()), ["keepOne is skipped: the table has no column id"]);
    }
}
