use super::*;
use crate::glue::marks::{BatchMark, with_batch_marks};
use crate::metastore::Table;

fn request() -> EntryRequest {
    EntryRequest {
        connection: "legacy".into(),
        dataset: TableName::new("d", "t"),
        target: TableName::new("d", "new"),
        uuid: TableUuid(uuid::Uuid::from_u128(7)),
        change: EntryChange::Swap,
    }
}

fn hive() -> Value {
    json!({ "Name": "t", "TableType": "EXTERNAL_TABLE", "CreateTime": 5.0, "VersionId": "1" })
}

fn hive_with(field: &str, value: Value) -> WholeEntry {
    let mut table = hive();
    table[field] = value;
    WholeEntry::of(table).unwrap()
}

fn mark() -> BackupMark {
    BackupMark {
        replaced_by: request().uuid,
        created_at: Some(5),
        has_parameters: false,
        indexes: Default::default(),
        unconfirmed: Vec::new(),
    }
}

/// `h` is the Hive table, `r` one that was created again, `b` the backup, `i` our Iceberg table, `p` the same when it is parked,
/// `o` another Iceberg table, and `d` a draft of the backup.
fn entry(letter: u8) -> Option<WholeEntry> {
    let pointer = ParkedPointer::new("/m.json".to_owned(), &request().dataset);
    let found = match letter {
        b'h' => hive(),
        b'r' => return Some(hive_with("CreateTime", json!(6))),
        b'b' => mark().add_to(json!({ "Name": "t_skein_backup", "TableType": "EXTERNAL_TABLE", "CreateTime": 9 })),
        b'd' => {
            let mut draft = preparation::draft_of(&hive_with("Parameters", json!({ "external.table.purge": "TRUE" })));
            draft["Name"] = json!("t_skein_backup");
            draft
        }
        b'i' | b'o' => pointer.unpark(hive()),
        b'p' => pointer.park(pointer.unpark(hive())),
        _ => return None,
    };
    let mut entry = WholeEntry::of(found).unwrap();
    entry.is_new_table = matches!(letter, b'i' | b'p');
    Some(entry)
}

fn names_of(letters: &str) -> Names {
    let [source, backup, target] = [0, 1, 2].map(|at| entry(letters.as_bytes()[at]));
    Names { source, backup, target }
}

#[test]
fn both_directions_go_on_from_every_state_that_a_crash_can_leave_and_refuse_others() {
    for letters in ["h-i", "hdi", "hbi", "hbp", "ibp", "ib-", "h-p"] {
        let names = names_of(letters);
        assert_eq!(names.pending_swap(&request()).unwrap().is_some(), letters.starts_with('h'), "{letters}");
        assert_eq!(names.check_swap_back(&request()), Ok(()), "{letters}");
    }
    for letters in ["hhi", "h--", "h-h", "h-o", "--i", "-bp", "o-i", "rbi"] {
        assert!(names_of(letters).pending_swap(&request()).is_err(), "{letters}");
    }
    for letters in ["i--", "id-", "ih-", "ibh", "ibi", "ibo", "obp", "rbp", "-bp"] {
        assert!(names_of(letters).check_swap_back(&request()).is_err(), "{letters}");
    }
}

#[test]
fn an_entry_that_cannot_be_replaced_or_restored_is_refused_by_its_cause() {
    for (field, value, cause) in [
        ("TargetTable", json!({ "Name": "shared" }), "resource link"),
        ("FederatedTable", json!({ "Identifier": "x" }), "federated"),
        ("TableType", json!("GOVERNED"), "GOVERNED"),
        ("StorageDescriptor", json!({ "SchemaReference": {} }), "schema registry"),
        ("IsRegisteredWithLakeFormation", json!(true), "Lake Formation"),
        ("VersionId", Value::Null, "VersionId"),
    ] {
        let names = Names { source: Some(hive_with(field, value)), ..names_of("h-i") };
        let why = names.pending_swap(&request()).unwrap_err();
        assert!(why.contains(cause), "{why}");
    }
    let long = EntryRequest { dataset: TableName::new("d", "t".repeat(250)), ..request() };
    assert!(names_of("h-i").pending_swap(&long).unwrap_err().contains("255"));
}

#[test]
fn a_backup_has_the_identity_and_properties_of_its_source_and_gives_its_entry_back() {
    let backup = entry(b'b').unwrap();
    assert_eq!(mark().remove_from(backup.input), hive_with("Owner", json!("")).input);
    let table = Table::from(backup.table);
    assert_eq!(table.created_at, Some(5));
    assert!(table.properties.is_empty());
}

#[test]
fn only_an_external_entry_that_does_not_purge_keeps_its_files() {
    assert_eq!(entry(b'b').unwrap().kind(), SourceEntry::KeepsFiles);
    for (field, value) in [
        ("TableType", json!("MANAGED_TABLE")),
        ("Parameters", json!({ "EXTERNAL": "FALSE" })),
        ("Parameters", json!({ "external.table.purge": "TRUE" })),
    ] {
        assert_eq!(hive_with(field, value).kind(), SourceEntry::OwnsFiles);
    }
}

#[test]
fn a_draft_keeps_the_files_and_blocks_neither_another_migration_nor_a_source_that_was_created_again() {
    assert_eq!(entry(b'd').unwrap().kind(), SourceEntry::KeepsFiles);
    let other = EntryRequest { uuid: TableUuid(uuid::Uuid::from_u128(8)), ..request() };
    assert!(names_of("rdi").pending_swap(&other).unwrap().is_some());
}

#[test]
fn a_batch_is_unconfirmed_until_its_request_has_expired() {
    let marks = [1, 2].map(|until| BatchMark { sender: uuid::Uuid::nil(), until, writes: vec![(json!(["1"]), None)] });
    let draft = WholeEntry::of(with_batch_marks(hive(), &marks)).unwrap();
    assert_eq!(unconfirmed_batches(Some(&draft), 1), marks[1..]);
}
