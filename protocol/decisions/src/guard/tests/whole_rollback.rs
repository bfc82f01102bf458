use skein_model::data_plane::{LoadedTable, Survey};
use skein_model::plan::change::ExistingTable;
use skein_model::round::Output;

use super::*;

fn order() -> RollbackOrder {
    RollbackOrder { uuid: uuid(1), first_location: head().metadata_location, is_cut_over: false }
}

/// An index whose groups have the files 0, 1, 2 and so on.
fn index_of(kinds: &[GroupKind]) -> TableIndex {
    let groups = (0..).zip(kinds).map(|(number, kind)| group(number, "1", &[10]).to_kind(*kind)).collect();
    TableIndex { groups, ..TableIndex::before(&first_copy(), Run(1)) }
}

fn files(numbers: &[u32]) -> Vec<TargetFile> {
    numbers.iter().flat_map(|number| group(*number, "1", &[10]).files).collect()
}

fn why(verdict: Result<(), Problem>) -> String {
    verdict.err().map(|problem| problem.why).unwrap_or_default()
}

#[test]
fn only_the_first_copy_is_dropped_unread() {
    let mut found = LoadedTable { metadata_location: head().metadata_location, ..LoadedTable::of_other_kind("") };
    assert_eq!(why(order().check_unread_drop(&found)), "");
    assert!(why(RollbackOrder { is_cut_over: true, ..order() }.check_unread_drop(&found)).contains("cut over"));
    found.metadata_location = "2.json".to_owned();
    assert!(why(order().check_unread_drop(&found)).contains("not the first copy"));
}

#[test]
fn a_table_is_not_dropped_with_the_work_of_others() {
    let refusal = |head: TargetHead, kind: GroupKind, survey: Survey| {
        why(order()
            .check_drop(DroppedTable { output: Output::Target, head: &head, index: &index_of(&[kind]) }, &survey))
    };
    assert_eq!(refusal(head(), GroupKind::Copied, Survey::default()), "");
    assert!(refusal(TargetHead::of_table(uuid(2)), GroupKind::Copied, Survey::default()).contains("another table"));
    assert!(refusal(head(), GroupKind::Others, Survey::default()).contains("rows of another writer"));

    let appended = Survey { unknown: files(&[7]), ..Survey::default() };
    assert!(refusal(head(), GroupKind::Copied, appended).contains("rows of another writer"));
    let deleted = Survey { objection: Some("rows were deleted".to_owned()), ..Survey::default() };
    assert!(refusal(head(), GroupKind::Copied, deleted).contains("rows were deleted"));
    let mut tagged = head();
    tagged.ownership.refs.insert("audit".to_owned(), 1);
    assert!(refusal(tagged, GroupKind::Copied, Survey::default()).contains("tag audit"));
}

#[test]
fn an_undo_exchanges_exactly_the_files_of_the_migration_for_those_that_it_displaced() {
    let index = index_of(&[GroupKind::Copied, GroupKind::Carried, GroupKind::Others, GroupKind::Displaced]);
    let table = ExistingTable {
        head: head(),
        layout: Err(String::new()),
        files: files(&[0, 1, 2]),
        deletes: Vec::new(),
        odd_file: None,
    };
    let refusal = |removed: &[u32], added: &[u32]| {
        let delta =
            FileDelta { removed: files(removed), added: files(added).iter().map(TargetFile::to_staged).collect() };
        why(order().check_undo(&index, &table, &delta))
    };
    assert_eq!(refusal(&[0, 1], &[3]), "");
    assert!(refusal(&[0], &[3]).contains("would not undo"));
    assert!(refusal(&[0, 1], &[]).contains("would not undo"));
    assert!(refusal(&[0, 1, 2], &[3]).contains("rows of another writer"));
    assert!(refusal(&[0, 1], &[2, 3]).contains("has not lost"));
}
