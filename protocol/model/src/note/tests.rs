use serde_json::json;

use super::*;
use crate::omission::OmissionKind;

fn cut() -> TimestampNote {
    TimestampNote::CutToMicroseconds { columns: vec!["at".to_owned(), "seen".to_owned()] }
}

fn read(json: &Value) -> Notes {
    serde_json::from_value(json.clone()).expect("these are notes")
}

#[test]
fn a_document_has_the_kinds_beside_the_sentences() {
    let notes = Notes::from_iter([cut()]);
    let expected = json!({
        "notes": ["Timestamps are kept to the microsecond; the files could hold nanoseconds (at, seen)."],
        "noteKinds": [{"topic": "timestamps", "kind": "cutToMicroseconds", "columns": ["at", "seen"]}],
    });
    assert_eq!(json!(notes), expected);
    assert_eq!(read(&expected), notes);
    assert_eq!(json!(Notes::default()), json!({"notes": []}));
}

#[test]
fn nested_kinds_are_read_back() {
    let table = TableName::new("shop", "orders");
    let notes = Notes::from_iter([
        NoteKind::from(cut()).of_table(&table),
        NoteKind::from(Omission::file(OmissionKind::HiddenFiles, "_old/")).of_table(&table),
        Warning::MaskLifted { column: "ssn".to_owned() }.into(),
        RoundNote::Compaction.into(),
        NoteKind::LegacyText { text: "a sentence".to_owned() },
    ]);
    assert_eq!(read(&json!(notes)), notes);
    assert!(notes.sentences()[0].starts_with("shop.orders: Timestamps are kept"), "{notes:?}");
}

#[test]
fn a_stored_note_keeps_its_sentence_and_is_judged_by_its_kind() {
    let stored = json!({"notes": ["other words"], "noteKinds": [NoteKind::from(cut())]});
    assert!(read(&stored).has(&cut().into()));
    assert_eq!(json!(read(&stored)), stored);
    assert_eq!(read(&stored).missing_in(&Notes::from_iter([cut()])).count(), 0);
}

#[test]
fn a_document_without_kinds_is_written_back_without_them() {
    let stored = json!({"notes": Notes::from_iter([cut()]).sentences()});
    assert!(read(&stored).has(&cut().into()));
    assert_eq!(json!(read(&stored)), stored);
}

#[test]
fn kinds_and_facts_of_a_later_release_are_kept() {
    let stored = json!({
        "notes": ["one", "two", "three"],
        "noteKinds": [
            {"topic": "weather", "kind": "rain"},
            {"topic": "round", "kind": "shuffle", "rows": 3},
            {"topic": "round", "kind": "compaction", "files": 3},
        ],
    });
    assert!(read(&stored).kinds().all(|kind| matches!(kind, NoteKind::Unknown(_))));
    assert_eq!(json!(read(&stored)), stored);
}

#[test]
fn the_warnings_of_release_0_6_about_masks_are_written_back_unchanged() {
    let mask = json!({"column": "ssn", "exception": 0, "cause": {"kind": "replaced"}});
    let stored = json!({
        "notes": ["warning: one", "warning: two"],
        "noteKinds": [
            {"topic": "warning", "kind": "lostMask", "mask": mask},
            {"topic": "warning", "kind": "computedFromMasked", "column": "a", "maskedColumn": "b"},
        ],
    });
    assert_eq!(json!(read(&stored)).to_string(), stored.to_string());
}

#[test]
fn a_name_is_redacted_in_the_facts_too() {
    let mut notes = Notes::from_iter([TextNote::ColumnOrder {
        columns: vec!["id".to_owned()],
        has_more: false,
        evidence: OrderEvidence::Hint { origin: "hr.salaries".to_owned() },
        sampled_rows: 2,
        sampled_files: 1,
        types_of: Some("hr.salaries".to_owned()),
    }]);
    notes.redact(&|text| text.replace("hr.salaries", "another table"));
    assert!(!json!(notes).to_string().contains("salaries"), "{notes:?}");
    assert!(notes.kinds().all(|kind| matches!(kind, NoteKind::Text(_))), "{notes:?}");
}

#[cfg(debug_assertions)]
#[test]
fn placeholders_replace_sentences_and_leave_kinds() {
    let _placeholders = wording::Placeholders::on_this_thread();
    let notes = read(&json!(Notes::from_iter([cut()])));
    assert_eq!(notes.sentences(), [wording::PLACEHOLDER]);
    assert!(notes.has(&cut().into()));
}
