//! The sentences here are those of the releases, and must not follow a rewording.

use skein_model::ids::TableName;
use skein_model::note::{ComparisonNote, NoteKind, Notes, RoundNote, TimestampNote, TrialNote, Warning};
use skein_model::omission::{Omission, OmissionKind};

const NOT_SHOWN: &str = "Hive does not show it, and it is NOT migrated";

#[track_caller]
fn assert_kind(sentence: &str, expected: impl Into<NoteKind>) {
    let stored = serde_json::json!({ "notes": [sentence] });
    let notes: Notes = serde_json::from_value(stored.clone()).unwrap();
    assert_eq!(Vec::from_iter(notes.kinds()), [&expected.into()]);
    assert_eq!(serde_json::to_value(&notes).unwrap(), stored, "the document keeps its hash");
}

#[test]
fn a_warning_stays_a_warning() {
    assert_kind(
        "warning: column a is computed from the original values of the masked column b",
        Warning::Other { text: "column a is computed from the original values of the masked column b".to_owned() },
    );
}

#[test]
fn a_missing_column_of_release_0_4_is_found() {
    assert_kind(
        r#"Files have a field "s.x" that the table lacks: Hive does not show it, and it is NOT migrated ("a.avro")."#,
        Omission::missing_column("s.x", NOT_SHOWN).in_file("a.avro").with_recovered_loss(),
    );
    assert_kind(
        r#"2 of 3 files have a column "x" that the description lacks: Hive does not show it, and it is NOT migrated ("f0")."#,
        Omission { count: 2, ..Omission::missing_column("x", NOT_SHOWN).in_file("f0").with_recovered_loss() },
    );
}

#[test]
fn a_missing_column_in_a_fleet_of_format_8_is_found() {
    let omission = Omission::missing_column("i", "it is the index of a pandas DataFrame");
    assert_kind(
        r#"Files have a column "i" that the table lacks: it is the index of a pandas DataFrame."#,
        omission.clone(),
    );
    assert_kind(
        r#"Files have a column "i" that the table lacks: it is the index of a pandas DataFrame. Found in "a", "b" and 1,200 more."#,
        Omission { count: 1202, ..omission.in_file("a").in_file("b") },
    );
}

#[test]
fn an_unread_column_is_found_whatever_its_name() {
    assert_kind(
        r#"Column "a\"b\\\n\u{7}é" is dropped, and is not read: no Iceberg type holds its values, and no other rule sees them."#,
        Omission::of_column(OmissionKind::UnreadColumn, "a\"b\\\n\u{7}é"),
    );
}

#[test]
fn overridden_values_are_found() {
    assert_kind(
        "Column \"dt\" has values in the files that differ from their partition folder: 1200 (the first in \"dt=1/a\"). The table \
         has the folders' values. To keep both, give the folders another key than the column's name.",
        Omission { count: 1200, ..Omission::of_column(OmissionKind::OverriddenValues, "dt").in_file("dt=1/a") },
    );
}

#[test]
fn every_meaning_of_timestamps_is_found() {
    use TimestampNote as N;
    let columns = || vec!["at".to_owned(), "sum(x)".to_owned()];
    let zone = || "Europe/Rome".to_owned();
    for (words, note) in [
        (
            "Timestamps are kept to the microsecond; the files could hold nanoseconds",
            N::CutToMicroseconds { columns: columns() },
        ),
        (
            "Timestamps keep the instants that the files hold. Filters, casts and computed columns see them in UTC",
            N::InstantsKept { columns: columns() },
        ),
        (
            "Some files hold timestamps as wall clocks, which timestamptz takes as UTC",
            N::WallClocksAsUtc { columns: columns() },
        ),
        (
            "Spark wrote these timestamps as instants: set schema.types.timestamp to timestamptz, which keeps them. As wall \
             clocks they move in a session of another zone, and two instants become one when summer time ends",
            N::SparkInstants { columns: columns() },
        ),
        (
            "Timestamps are taken as written in the time zone UTC, and lose their zone: 01:00+01:00 reads 00:00. `skein copy \
             --file-types` (in a policy, source.read.fileTypes) keeps them as timestamptz",
            N::ZoneDropped { columns: columns() },
        ),
        (
            "Timestamps are taken as written in the time zone UTC, for neither the files nor the connection name their \
             writer's zone: if Hive's machines are in another, set writerTimeZone of the connection and plan again",
            N::ZoneAssumed { columns: columns() },
        ),
        (
            "Timestamps are taken as written in the time zone UTC: if Hive 2 or Spark wrote them in another, set \
             writerTimeZone and hiveVersion of the connection and plan again",
            N::BinaryZoneAssumed { columns: columns() },
        ),
        (
            "Timestamps are read as the wall clock in Europe/Rome, which the connection says of its writers",
            N::ZoneOfConnection { zone: zone(), columns: columns() },
        ),
        (
            "Timestamps are read as the wall clock in Europe/Rome, as their writer noted in the files",
            N::ZoneOfFiles { zone: zone(), columns: columns() },
        ),
        (
            "Timestamps are read as the wall clock in Europe/Rome, the connection's writerTimeZone",
            N::BinaryZoneOfConnection { zone: zone(), columns: columns() },
        ),
    ] {
        assert_kind(&format!("{words} (at, sum(x))."), note);
    }
}

#[test]
fn a_broken_sample_is_found() {
    for (harm, are_rejected) in
        [("they will be rejected", true), ("they stop the migration unless they are removed as duplicates", false)]
    {
        let first_problem = "\"x1\" is no int".to_owned();
        assert_kind(
            &format!("2 of 1000 sampled rows break a rule, and {harm}. The first: \"x1\" is no int"),
            TrialNote::BrokenSample { broken_rows: 2, sampled_rows: 1000, are_rejected, first_problem },
        );
    }
}

#[test]
fn the_note_for_approvers_is_found() {
    assert_kind("an approval is of these rules, and holds for later changes of the rows", RoundNote::ApprovalOfRules);
}

#[test]
fn the_metadata_file_of_a_comparison_is_found() {
    assert_kind(
        "the table is read through /lake/t/metadata/v1.metadata.json",
        ComparisonNote::ReadThrough { location: "/lake/t/metadata/v1.metadata.json".to_owned() },
    );
}

#[test]
fn a_note_on_one_table_of_a_merge_is_found() {
    let table = TableName::new("shop", "eu");
    assert_kind(
        "shop.eu: Timestamps are kept to the microsecond; the files could hold nanoseconds (at).",
        NoteKind::from(TimestampNote::CutToMicroseconds { columns: vec!["at".to_owned()] }).of_table(&table),
    );
    assert_kind(
        r#"shop.eu: 1 of 3 files have a column "x" that the description lacks: Hive does not show it, and it is NOT migrated ("f0")."#,
        NoteKind::from(Omission::missing_column("x", NOT_SHOWN).in_file("f0").with_recovered_loss()).of_table(&table),
    );
}

#[test]
fn any_other_sentence_is_legacy_text() {
    for text in ["", "column a is renamed to b", "shop.eu: The table has no snapshot, and so no rows.", "Column \"a"] {
        assert_kind(text, NoteKind::LegacyText { text: text.to_owned() });
    }
}
