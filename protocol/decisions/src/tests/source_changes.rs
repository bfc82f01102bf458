//! Sources whose partition specs or columns change after their first copy.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::json;
use skein_ledger::following::TableState;
use skein_ledger::tasks::Restore;
use skein_model::data_plane::{StagedRound, StagedTable};
use skein_model::evidence::TableEvidence;
use skein_model::hash::Hash256;
use skein_model::ids::{Generation, Run, TableName};
use skein_model::inspection::Inspection;
use skein_model::plan::Planned;
use skein_model::round::{
    FileGroup, GroupChange, GroupId, GroupKind, GroupSource, Partition, PartitionChanges, SourceListing,
};
use skein_model::source::{DescribedBy, IcebergField, IcebergFormat, SourceColumn, SourceFile, SourceFormat};
use skein_planner::merge;
use skein_planner::samples::{inspection, policy};

use crate::fixture::{files, head, migration};
use crate::index::sources::can_share_rows;
use crate::index::{RoundRecord, SourceTables, TableIndex};
use crate::rollback::Rollback;
use crate::round::rules_change::{self, NewColumn, Outdated};
use crate::round::{RoundPlanner, RoundPlanning};
use crate::rules;
use crate::rules::{TableRules, source_columns};

/// Labels as `skein rollback` takes them.
fn labels(name: &str) -> Partition {
    name.split_terminator('/').map(|label| Some(label.to_owned())).collect()
}

fn source_file(path: &str, partition: &str) -> SourceFile {
    SourceFile { path: path.to_owned(), partition: labels(partition), ..inspection().files.at(0) }
}

/// An Iceberg table. Each column has a name, a type, its own id, and the ids of its fields.
fn iceberg(table: &str, columns: &[(&str, &str, i32, &[i32])]) -> Inspection {
    let field = |id: &i32| IcebergField { id: *id, ..IcebergField::default() };
    let mut found = Inspection { dataset: TableName::new("music", table), columns: Vec::new(), ..inspection() };
    let mut format = IcebergFormat::default();
    for (name, data_type, id, parts) in columns {
        let data_type = data_type.parse().unwrap();
        found.columns.push(SourceColumn { name: (*name).to_owned(), data_type, partition: false });
        format.fields.push(IcebergField { parts: parts.iter().map(field).collect(), ..field(id) });
    }
    found.format = Some(SourceFormat::Iceberg(format));
    found.described_by = DescribedBy::Iceberg { snapshot: None, said: Hash256::default() };
    found.files = vec![source_file("a", "")].into();
    found
}

/// An Iceberg table of strings, by their names and ids.
fn flat(table: &str, columns: &[(&str, i32)]) -> Inspection {
    iceberg(table, &columns.iter().map(|(name, id)| (*name, "string", *id, &[][..])).collect::<Vec<_>>())
}

fn rules_of(spec: &str, source: &Inspection) -> TableRules {
    match skein_planner::plan(&policy(spec), migration(), Generation(1), &source.dataset, source) {
        Planned::Ready(plan) => TableRules::from_plan(&plan),
        Planned::Refused(refusal) => panic!("{:?}", refusal.problems),
    }
}

fn united(first: &Inspection, second: &Inspection) -> Inspection {
    merge::unite(&policy(""), vec![first.clone(), second.clone()], &Default::default())
}

fn outdated(before: &Inspection, after: &Inspection) -> Outdated {
    let (before_rules, after_rules) = (rules_of("", before), rules_of("", after));
    let outdated = rules_change::compare(&before_rules, &after_rules, true).unwrap().outdated;
    let has_changed = !source_columns::changed_tables(&before_rules, after).is_empty();
    assert_eq!(has_changed, outdated != Outdated::Nothing, "a quick verification must agree with a round");
    outdated
}

/// An index with one group for each of these source files.
fn index_of(spec: &str, copied: &[SourceFile]) -> TableIndex {
    let mut index = TableIndex::before(&rules_of(spec, &flat("t", &[("dt", 1), ("email", 2)])), Run(1));
    for (number, file) in (0..).zip(copied) {
        let source = GroupSource {
            partition: file.partition.clone(),
            files: vec![file.id()],
            context: 0,
            ..GroupSource::default()
        };
        let group = FileGroup::new(GroupId(Run(1), number), GroupKind::Copied, files(&file.path));
        index.groups.push(FileGroup { sources: vec![source], ..group });
    }
    index
}

fn listing_of(files: Vec<SourceFile>) -> SourceListing {
    SourceListing { files: files.into(), is_atomic: true, has_labels: true, ..SourceListing::default() }
}

#[test]
fn labels_separate_rows_only_by_a_field_that_both_have_with_one_meaning() {
    let mut source = rules_of("", &flat("t", &[("dt", 1)])).into_plan().source;
    for (one, other, can_share) in [
        ("dt=1", "dt=1", true),
        ("dt=1", "dt=2", false),
        ("dt=1", "dt=null", false),
        ("dt=2", "dt=2/region=eu", true),
        ("dt=1", "region=eu/dt=2", false),
        ("dt=1", "region=eu", true),
        ("", "dt=1", true),
    ] {
        assert_eq!(can_share_rows(&source, &labels(one), &labels(other)), can_share, "{one} {other}");
        assert_eq!(can_share_rows(&source, &labels(other), &labels(one)), can_share, "{other} {one}");
    }
    let SourceFormat::Iceberg(format) = &mut source.format else { unreachable!() };
    format.reused_fields.insert("dt".to_owned());
    assert!(can_share_rows(&source, &labels("dt=1"), &labels("dt=null")));
    let hive = rules_of("", &inspection()).into_plan().source;
    assert!(!can_share_rows(&hive, &labels("a=1"), &labels("b=1")));
}

#[test]
fn an_index_keeps_its_labels_whichever_of_its_groups_have_none() {
    let copied = [source_file("a", ""), source_file("b", "dt=2")];
    let mut index = index_of("", &copied);
    let listed = |index: &TableIndex| SourceTables::of_index(index, &[]).unite(vec![listing_of(copied.to_vec())]);
    assert_eq!(index.behind(&listed(&index)), 0);
    index.change(&GroupChange { removed: vec![index.groups[1].id], added: Vec::new() });
    assert_eq!(Vec::from_iter(index.changed(&listed(&index)).into_keys()), [labels("dt=2")]);
    // An index that was made without labels has the files of all partitions under the empty name.
    assert!(!SourceTables::of_index(&index_of("", &copied[..1]), &[]).keeps_labels());
}

/// The planner of a round while a rollback holds `dt=2`.
fn planner_with_held_day(mut index: TableIndex) -> RoundPlanner {
    index.hold([labels("dt=2")].into());
    RoundPlanner {
        policy: Arc::new(policy("")),
        generation: Generation(1),
        number: 2,
        index,
        regrouped: GroupChange::default(),
        base: head(),
        existing: None,
        last_rejects_field: 0,
        is_always_recorded: false,
        is_late: false,
        settled: None,
        awaits_settling: false,
        behind: 0,
        broken: BTreeSet::new(),
        now: 0,
    }
}

#[test]
fn a_round_takes_both_ends_of_a_move_between_partition_specs_or_neither() {
    let copied = [source_file("a", "dt=1"), source_file("b", "dt=2")];
    let pauses = |planner: &RoundPlanner, files: Vec<SourceFile>| {
        let listing = listing_of(files);
        planner.inspection_scope(&listing, false).is_none()
            && matches!(planner.plan(&listing, None, false), RoundPlanning::Paused(_))
    };
    // The new partition waits for dt=2, so dropping dt=1 would lose its rows.
    assert!(pauses(&planner_with_held_day(index_of("", &copied)), vec![source_file("c", "email=x")]));

    // dt=1 shares a data file with dt=2 and stays, so adding the new partition would double its rows.
    let mut mixed = index_of("", &copied);
    let second = mixed.groups.remove(1);
    mixed.groups[0].sources.extend(second.sources);
    let planner = planner_with_held_day(mixed);
    assert!(pauses(&planner, vec![source_file("c", "dt=1/email=x"), copied[1].clone()]));
    assert!(!pauses(&planner, vec![source_file("c", "dt=3/email=x"), copied[1].clone()]));
}

#[test]
fn a_round_does_not_drop_rows_that_have_moved_into_a_held_partition() {
    let copied = [source_file("a", "dt=2/email=x"), source_file("b", "dt=2")];
    let rewritten = listing_of(vec![copied[1].clone(), source_file("c", "dt=2")]);
    // The second index is that after `--remove`.
    for files in [&copied[..], &copied[..1]] {
        let planner = planner_with_held_day(index_of("", files));
        assert!(matches!(planner.plan(&rewritten, None, false), RoundPlanning::Paused(_)));
    }
}

#[test]
fn a_round_does_not_copy_rows_that_have_moved_out_of_a_held_partition() {
    let held = source_file("a", "dt=2");
    let planner = planner_with_held_day(index_of("", std::slice::from_ref(&held)));
    let rewritten = listing_of(vec![source_file("b", "dt=2/email=x")]);
    assert!(matches!(planner.plan(&rewritten, None, false), RoundPlanning::Paused(_)));
    let appended = listing_of(vec![held, source_file("b", "dt=2/email=x")]);
    let elsewhere = listing_of(vec![source_file("b", "dt=3/email=x")]);
    assert!([appended, elsewhere].iter().all(|listing| planner.inspection_scope(listing, false).is_some()));
}

/// The index after `rollback --partition dt=2 --remove`, as it is stored.
fn without_second_day(copied: &[SourceFile]) -> TableIndex {
    let mut index = index_of("", copied);
    let of_day = index.groups.iter().filter(|group| group.sources[0].partition == labels("dt=2"));
    let changes = vec![GroupChange { removed: of_day.map(|group| group.id).collect(), added: Vec::new() }];
    let record = RoundRecord { changes, held: vec![labels("dt=2")], ..record_between(&index, &index) };
    record.apply(&mut index);
    serde_json::from_str(&serde_json::to_string(&index).unwrap()).unwrap()
}

/// Whether a round pauses for `dt=2` if its inspection finds these files.
fn pauses_for_second_day(index: &TableIndex, listing: &SourceListing, inspected: &[SourceFile]) -> bool {
    let inspection = Inspection { files: inspected.to_vec().into(), ..flat("t", &[("dt", 1), ("email", 2)]) };
    match planner_with_held_day(index.clone()).plan(listing, Some(inspection), true) {
        RoundPlanning::Paused(problem) if problem.why.contains("of dt=2, which a rollback holds") => true,
        RoundPlanning::Ready(..) => false,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_removed_partition_pauses_the_table_only_if_rows_may_have_left_or_entered_it() {
    let removed = source_file("a", "dt=2");
    let other = source_file("b", "email=x");
    let apart = source_file("c", "dt=1");
    let new = source_file("d", "email=x");
    let relabelled = source_file("a", "day=2");
    let mut index = without_second_day(&[removed.clone(), other.clone(), apart.clone()]);
    for (change, files, pauses) in [
        ("its rows move", vec![&other, &apart, &new], true),
        ("its field is renamed", vec![&relabelled, &other, &apart], true),
        ("an append elsewhere", vec![&removed, &other, &apart, &new], false),
        ("a compaction elsewhere", vec![&removed, &apart, &new], false),
        ("deletes in both", vec![&apart], false),
    ] {
        let files: Vec<SourceFile> = files.into_iter().cloned().collect();
        assert_eq!(pauses_for_second_day(&index, &listing_of(files.clone()), &files), pauses, "{change}");
    }
    index.held_files.clear();
    let moved = [other, apart, new];
    assert!(pauses_for_second_day(&index, &listing_of(moved.to_vec()), &moved), "an earlier release has removed it");
}

#[test]
fn a_move_between_the_listing_and_the_inspection_pauses_the_table() {
    let copied = [source_file("a", "dt=2"), source_file("b", "dt=2/email=x")];
    let index = index_of("", &copied);
    let listing = listing_of(copied.to_vec());
    assert!(pauses_for_second_day(&index, &listing, &[copied[1].clone(), source_file("c", "dt=2/email=y")]));
    assert!(pauses_for_second_day(&index, &listing, &[copied[0].clone(), source_file("c", "dt=2")]));
}

#[test]
fn a_hive_source_with_a_further_partition_column_is_inspected_whole_and_waits_for_held_partitions() {
    let hive = TableIndex { rules: rules_of("", &inspection()), ..index_of("", &[source_file("a", "1")]) };
    let mut planner = planner_with_held_day(hive);
    planner.policy = Arc::new(policy("  target: { connection: lake, partitioning: [{ column: dt }] }\n"));
    let mut deeper = Inspection { files: vec![source_file("b", "1/x")].into(), ..inspection() };
    deeper.columns.push(SourceColumn {
        name: "hour".to_owned(),
        data_type: "string".parse().unwrap(),
        partition: true,
    });
    let listing = SourceListing { files: deeper.files.clone(), ..SourceListing::default() };
    rules::mark(&mut planner.index.rules, &planner.policy, &listing, &Default::default());
    assert!(!planner.needs_all(&SourceListing { files: inspection().files, ..listing.clone() }));
    assert!(planner.needs_all(&listing));
    let planning = planner.plan(&listing, Some(deeper), true);
    assert!(
        matches!(&planning, RoundPlanning::Paused(problem) if problem.why.contains("partition columns")),
        "{planning:?}"
    );
}

#[test]
fn a_field_that_has_just_lost_its_meaning_separates_no_rows() {
    let index = index_of("", &[source_file("a", "dt=2")]);
    let moved = [source_file("b", "dt=null")];
    let listing = SourceListing { reused_fields: ["dt".to_owned()].into(), ..listing_of(moved.to_vec()) };
    assert!(pauses_for_second_day(&index, &listing, &moved));
}

#[test]
fn labels_that_two_partitions_of_the_source_share_select_neither() {
    let copied = [source_file("a", "dt=null"), source_file("b", "dt=null")];
    let index = index_of("", &copied);
    let names = ["dt=null".to_owned()];
    assert!(index.has_doubtful_name(&names));
    assert!(!index.has_doubtful_name(&["dt=1".to_owned()]));

    let of_one = listing_of(copied.to_vec());
    assert_eq!(index.ambiguity_of_rollback(&names, &of_one), None);
    let of_two = SourceListing { ambiguous_labels: [labels("dt=null")].into(), ..of_one };
    assert!(index.ambiguity_of_rollback(&names, &of_two).unwrap().contains("several partitions have"));
    assert!(index.ambiguity_of_rollback(&names, &listing_of(copied[..1].to_vec())).unwrap().contains("skein sync"));

    let before = index_of("", &copied[..1]);
    assert!(crate::cutover::late::partitions(&before, &of_two, &names).unwrap_err().why.contains("several partitions"));
    assert_eq!(crate::cutover::late::partitions(&before, &of_two, &[]).unwrap().len(), 1);
}

/// The record of round 1, which has turned `before` into `after`.
fn record_between(before: &TableIndex, after: &TableIndex) -> RoundRecord {
    let undo =
        GroupChange { removed: after.groups.iter().map(|group| group.id).collect(), added: before.groups.to_vec() };
    let table = StagedTable {
        metadata_location: String::new(),
        metadata_hash: Hash256::default(),
        uuid: head().uuid,
        files: 0,
        rows: 0,
        bytes: 0,
    };
    let staged =
        StagedRound { table, base: head(), version: head().version, marker: String::new(), updates: Vec::new() };
    let record = json!({
        "number": 1, "openedAt": 0, "partitions": PartitionChanges::default(), "postponed": 0, "changesSchema": false,
        "hasCompaction": false, "rowsRemoved": 0, "table": TableState::default(), "evidence": TableEvidence::default(),
        "staged": staged, "follow": [], "undo": [undo],
    });
    serde_json::from_value(record).unwrap()
}

#[test]
fn a_partition_is_not_rolled_back_alone_after_its_rows_have_moved_to_another_spec() {
    let before = index_of("", &[source_file("a", "dt=1"), source_file("b", "dt=2")]);
    let after = index_of("", &[source_file("c", "dt=1"), source_file("d", "dt=2/email=x")]);
    let records = [record_between(&before, &after)];
    let roll_back = |wanted: Restore| {
        Rollback::of(&after, &GroupChange::default(), &records, &Restore { seen: 1, ..wanted })
            .map(|one| one.preview().len())
    };
    let alone = |name: &str| roll_back(Restore { partitions: vec![name.to_owned()], ..Restore::default() });
    assert!(alone("dt=2").unwrap_err().contains("dt=2/email=x"));
    assert!(alone("dt=2/email=x").is_err());
    assert_eq!(alone("dt=1"), Ok(1));
    assert_eq!(roll_back(Restore { round: Some(1), ..Restore::default() }), Ok(3));
}

#[test]
fn a_dropped_partition_does_not_return_by_a_name_that_two_may_have_had() {
    let kept = source_file("c", "dt=1");
    let after = index_of("", std::slice::from_ref(&kept));
    let roll_back = |dropped: &[&str], wanted: &Restore| {
        let dropped = dropped.iter().map(|path| source_file(path, "dt=null"));
        let before = index_of("", &Vec::from_iter([kept.clone()].into_iter().chain(dropped)));
        Rollback::of(&after, &GroupChange::default(), &[record_between(&before, &after)], wanted).map(drop)
    };
    let by_name = Restore { partitions: vec!["dt=null".to_owned()], seen: 1, ..Restore::default() };
    assert!(roll_back(&["a", "b"], &by_name).unwrap_err().contains("several partitions may have had"));
    assert_eq!(roll_back(&["a"], &by_name), Ok(()));
    assert_eq!(roll_back(&["a", "b"], &Restore { round: Some(1), seen: 1, ..Restore::default() }), Ok(()));
}

#[test]
fn a_file_that_was_rewritten_under_another_spec_is_no_late_write() {
    let index = index_of("", &[source_file("a", "dt=2")]);
    let listing = listing_of(vec![source_file("b", "dt=2/email=x"), source_file("c", "dt=3/email=x")]);
    let copy = |name: &str| crate::cutover::late::partitions(&index, &listing, &[name.to_owned()]);
    assert!(copy("dt=2/email=x").unwrap_err().why.contains("another partition spec"));
    assert_eq!(copy("dt=3/email=x").unwrap().len(), 1);
}

#[test]
fn a_name_that_two_partitions_share_selects_neither() {
    let with_slash = SourceFile { partition: vec![Some("dt=1/email=x".to_owned())], ..source_file("a", "") };
    let all = [with_slash, source_file("b", "dt=1/email=x"), source_file("c", "dt=2")];
    let index = index_of("", &all);
    let remove = |name: &str| {
        let wanted = Restore { partitions: vec![name.to_owned()], remove: true, ..Restore::default() };
        Rollback::of(&index, &GroupChange::default(), &[], &wanted).map(|one| one.preview().len())
    };
    assert!(remove("dt=1/email=x").unwrap_err().contains("several partitions have the name dt=1/email=x"));
    assert_eq!(remove("dt=2"), Ok(1));

    let before = index_of("", &all[2..]);
    let listing = listing_of(all.to_vec());
    let copy = |names: &[String]| crate::cutover::late::partitions(&before, &listing, names);
    assert!(copy(&["dt=1/email=x".to_owned()]).unwrap_err().why.contains("several partitions"));
    assert_eq!(copy(&[]).unwrap().len(), 2);
}

#[test]
fn a_masked_table_shows_only_the_form_of_a_new_partition_field() {
    let index = index_of("  schema: { mask: [{ column: email, with: redact }] }\n", &[source_file("a", "dt=1")]);
    assert_eq!(index.shown_name(&labels("dt=2/email=Bo")), "dt=2/email=Aa");
}

#[test]
fn any_change_of_one_merged_table_but_a_new_column_outdates_the_rows() {
    let first = flat("t1", &[("a", 1), ("b", 2), ("c", 3)]);
    let before = united(&first, &flat("t2", &[("a", 1), ("b", 2)]));
    let gained = NewColumn { name: "c".to_owned(), table: Some(TableName::new("music", "t2")) };
    for (second, expected) in [
        (vec![("a", 1), ("b", 2)], Outdated::Nothing),
        (vec![("a", 1)], Outdated::Everything),
        (vec![("b", 1), ("a", 2)], Outdated::Everything),
        (vec![("a", 1), ("b", 3)], Outdated::Everything),
        (vec![("a", 1), ("b", 2), ("c", 3)], Outdated::FilesWith(vec![gained])),
    ] {
        assert_eq!(outdated(&before, &united(&first, &flat("t2", &second))), expected, "{second:?}");
    }
}

#[test]
fn a_described_table_of_a_merge_outdates_its_rows_and_an_inferred_one_does_not() {
    for (described_by, expected) in
        [(DescribedBy::Description, Outdated::Everything), (DescribedBy::Footers, Outdated::Nothing)]
    {
        let first = Inspection { described_by, ..inspection() };
        let mut second = Inspection { dataset: TableName::new("music", "t2"), ..first.clone() };
        let before = united(&first, &second);
        second.columns.remove(1);
        assert_eq!(outdated(&before, &united(&first, &second)), expected);
    }
}

#[test]
fn a_nested_field_that_is_added_again_outdates_the_rows_also_beside_a_new_column() {
    let who = "struct<name:string,email:string>";
    let before = iceberg("t", &[("who", who, 1, &[2, 3])]);
    let after = iceberg("t", &[("who", who, 1, &[2, 4]), ("more", "int", 5, &[])]);
    assert_eq!(outdated(&before, &after), Outdated::Everything);
    let extended = iceberg("t", &[("who", who, 1, &[2, 3]), ("more", "int", 5, &[])]);
    assert!(matches!(outdated(&before, &extended), Outdated::FilesWith(_)));
}
