use std::collections::BTreeSet;
use std::sync::Arc;

use skein_model::hash::Hash256;
use skein_model::ids::Generation;
use skein_model::inspection::Inspection;
use skein_model::plan::Plan;
use skein_model::plan::change::ChangeMode;
use skein_model::problem::{Code, Problem};
use skein_model::round::{
    ArchivedFiles, FileDigest, FileId, GroupChange, GroupId, GroupKind, GroupSource, PartitionScope, PlannedRound,
    SourceListing,
};
use skein_model::source::{AcidSnapshot, SourceFile};
use skein_model::sums::Sum128;

use super::RoundPlanner;
use super::rules_change::RulesChange;
use crate::cutover::late;
use crate::fixture::{head, index, plan};
use crate::index::groups;
use crate::rules;

/// An upsert whose source is unchanged. Its rows are in one group, and its rejects in another.
fn upsert_with_rejects() -> (RoundPlanner, SourceListing) {
    let listing = SourceListing { files: plan(None).source.files, ..SourceListing::default() };
    let mut index = index(Some(ChangeMode::Upsert), &[(GroupKind::Copied, "a1"), (GroupKind::Rejected, "r1")]);
    for (partition, listed) in listing.partitions() {
        let files = listed.files.into_iter().collect();
        let source = GroupSource { partition, files, context: listed.context, ..GroupSource::default() };
        index.groups.iter_mut().for_each(|group| group.sources.push(source.clone()));
    }
    let planner = RoundPlanner {
        policy: Arc::new(skein_planner::samples::policy("")),
        generation: Generation(1),
        number: 1,
        index,
        regrouped: GroupChange::default(),
        base: head(),
        existing: None,
        last_rejects_field: 0,
        is_always_recorded: false,
        settled: None,
        awaits_settling: false,
        is_late: false,
        behind: 0,
        broken: BTreeSet::new(),
        now: 0,
    };
    (planner, listing)
}

#[test]
fn an_upsert_that_runs_again_also_replaces_the_rejects_of_its_source_files() {
    let (mut planner, listing) = upsert_with_rejects();
    planner.upsert_again();
    let choice = planner.choose(&listing, &planner.index.partitions(), &BTreeSet::new());
    assert!(choice.ready.is_empty());
    let replaced = planner.replacement(&choice, &listing.partitions(), &RulesChange::default(), None).replaced;
    assert_eq!(replaced.len(), 2);
}

#[test]
fn a_question_about_the_source_or_the_window_also_names_a_small_drop() {
    let (planner, _) = upsert_with_rejects();
    assert_eq!(planner.question(&RulesChange::default(), None, 1, 1, 2), None);
    let question = planner.question(&RulesChange::default(), Some("the window is narrower".to_owned()), 1, 1, 2);
    assert_eq!(question.unwrap(), "1 of 2 partitions are gone from the source; the window is narrower");
    let change = RulesChange { of_source: Some("it has changed".to_owned()), ..RulesChange::default() };
    let question = planner.question(&change, None, 1, 1, 2).unwrap();
    assert_eq!(question, "it has changed; 1 of 2 partitions are gone from the source");
}

#[test]
fn a_round_may_leave_out_only_those_files_of_a_replaced_group_that_have_left_the_source() {
    let (planner, SourceListing { files, .. }) = upsert_with_rejects();
    let replaced: BTreeSet<GroupId> = planner.index.groups.iter().map(|group| group.id).collect();
    assert_eq!(planner.forgotten_file(&replaced, &files, &files), None);
    assert_eq!(
        planner.forgotten_file(&replaced, &files.iter().skip(1).collect(), &files.iter().skip(1).collect()),
        None
    );
    assert_eq!(planner.forgotten_file(&replaced, &files, &files.iter().skip(1).collect()), files.first());
}

/// A table with the two days of the sample, whose data file has rows of both, and the listing of a source with atomic writes.
fn copied_from_atomic_source() -> (RoundPlanner, SourceListing) {
    let (mut planner, listing) = upsert_with_rejects();
    let sources = planner.index.groups[0].sources.clone();
    planner.index = index(None, &[(GroupKind::Copied, "a1")]);
    planner.index.groups[0].sources = sources;
    (planner, SourceListing { is_atomic: true, ..listing })
}

fn add_late_file(listing: &mut SourceListing, beside: usize) {
    let mut file = listing.files.at(beside);
    file.path.push_str("-late");
    listing.files.push(file);
}

#[test]
fn an_append_reads_a_file_without_a_digest_again_if_a_new_file_has_its_size() {
    let today = crate::index::groups::columns_tag(&plan(None));
    let replaced = |mode, extra_bytes: u64, digested_with: Option<u64>| {
        let (mut planner, mut listing) = copied_from_atomic_source();
        *planner.index.rules = plan(mode);
        for source in &mut planner.index.groups[0].sources {
            let digest = |file: &u64| Some(FileDigest { file: *file, rows: 1, table: 1, columns: digested_with? });
            source.digests = source.files.iter().filter_map(digest).collect();
        }
        let mut copy = listing.files.at(0);
        copy.path.push_str(" (1)");
        copy.bytes += extra_bytes;
        listing.files.push(copy);
        let inspection = Inspection { files: listing.files.clone(), ..skein_planner::samples::inspection() };
        let choice = planner.choose(&listing, &planner.index.partitions(), &BTreeSet::new());
        planner.replacement(&choice, &listing.partitions(), &RulesChange::default(), Some(&inspection)).replaced.len()
    };
    assert_eq!(replaced(Some(ChangeMode::Append), 0, None), 1);
    assert_eq!(replaced(Some(ChangeMode::Append), 0, Some(today + 1)), 1);
    assert_eq!(replaced(Some(ChangeMode::Append), 1, None), 0);
    assert_eq!(replaced(Some(ChangeMode::Append), 0, Some(today)), 0);
    assert_eq!(replaced(None, 0, None), 0);
}

#[test]
fn a_late_round_takes_only_the_named_partition_of_a_source_with_atomic_writes() {
    let (mut planner, mut listing) = copied_from_atomic_source();
    listing.files.update_at(0, |file| file.version = "rewritten by a delete".to_owned());
    add_late_file(&mut listing, 1);
    let named = late::partitions(&planner.index, &listing, &["dt=2024-01-02".to_owned()]).unwrap();
    planner.settled = Some(named.clone());
    planner.is_late = true;
    let choice = planner.choose(&listing, &planner.index.partitions(), &BTreeSet::new());
    assert_eq!(choice.ready, named);
    let replaced = planner.replacement(&choice, &listing.partitions(), &RulesChange::default(), None).replaced;
    assert_eq!(replaced, BTreeSet::new());
}

#[test]
fn a_late_update_in_a_transactional_table_is_refused_although_no_data_file_is_gone() {
    let (planner, mut listing) = copied_from_atomic_source();
    let mut delete_file = listing.files.at(0);
    delete_file.path = "dt=2024-01-01/delete_delta_0000002_0000002_0000/bucket_00000".to_owned();
    listing.acid = Some(AcidSnapshot {
        state: Default::default(),
        delete_files: vec![delete_file],
        deletions: Default::default(),
    });
    add_late_file(&mut listing, 0);
    add_late_file(&mut listing, 1);
    let copy = |names: &[String]| late::partitions(&planner.index, &listing, names);
    for names in [vec![], vec!["dt=2024-01-01".to_owned()]] {
        assert!(copy(&names).unwrap_err().why.contains("rows of dt=2024-01-01 were deleted or updated"));
    }
    assert_eq!(copy(&["dt=2024-01-02".to_owned()]).unwrap().len(), 1);
}

#[test]
fn another_folder_under_the_name_needs_an_approval_unless_it_has_the_copied_files() {
    let (planner, mut listing) = upsert_with_rejects();
    let mut new = plan(None);
    new.source.described_by = skein_model::source::DescribedBy::Footers;
    new.source.location.push_str("_other");
    assert_eq!(planner.relocation(&new, &listing), None);
    listing.files.update(|file| file.bytes += 1);
    assert!(planner.relocation(&new, &listing).unwrap().contains("_other"));
    new.source.location.clone_from(&planner.index.rules.source.location);
    assert_eq!(planner.relocation(&new, &listing), None);
}

#[test]
fn keys_are_endangered_only_if_the_upsert_has_displaced_rows_and_a_source_file_has_left() {
    let (mut planner, listing) = upsert_with_rejects();
    let mut plan = plan(Some(ChangeMode::Upsert));
    rules::into_round(
        &mut plan,
        PlannedRound { replaced: vec![planner.index.groups[0].id], ..PlannedRound::empty(1, head()) },
    );
    let shrunk = SourceListing { files: listing.files.iter().skip(1).collect(), ..SourceListing::default() };
    assert_eq!(planner.files_with_endangered_keys(&plan, &shrunk), []);
    planner.index.groups[1].kind = GroupKind::Displaced;
    assert_eq!(planner.files_with_endangered_keys(&plan, &shrunk).len(), 1);
    assert_eq!(planner.files_with_endangered_keys(&plan, &listing), []);
    planner.index.groups[0] = groups::tainted(&planner.index.groups[0]);
    assert_eq!(planner.files_with_endangered_keys(&plan, &listing), [], "in a repair");
}

/// An unchanged table in a store, and an inspection of it without files.
fn recorded_table() -> (RoundPlanner, SourceListing, Inspection) {
    let (mut planner, listing) = upsert_with_rejects();
    let rules = &mut planner.index.rules;
    rules.change = None;
    rules.source.location = "s3://old/plays".to_owned();
    rules.source.reading.is_strict = true;
    let mut declared = Inspection::of_source(&rules.source, Default::default());
    declared.format = None;
    declared.columns.clear();
    declared.problems.push(Problem::new(Code::NoSchema, "the table", "it has no file", "describe it"));
    declared.readings = vec![skein_planner::samples::reading()];
    rules.readings.clone_from(&declared.readings);
    rules.readings[0].formats = [Hash256::of_document(&rules.source.format).unwrap()].into();
    (planner, listing, declared)
}

#[test]
fn the_rules_stand_only_for_copied_files_of_their_one_format() {
    let (mut planner, mut listing, _) = recorded_table();
    assert!(planner.may_verify_as_recorded(&listing, true));
    listing.files.update(|file| file.bytes += 1);
    assert!(!planner.may_verify_as_recorded(&listing, true));
    assert!(planner.may_verify_as_recorded(&listing, false));
    let changes: [fn(&mut Plan); 4] = [
        |rules| rules.readings[0].formats.extend([Hash256::of(b"another dialect")]),
        |rules| rules.readings[0].formats = [Hash256::of(b"another dialect")].into(),
        |rules| rules.readings.clear(),
        |rules| rules.source.reading.is_strict = false,
    ];
    let recorded = planner.index.rules.clone();
    for (number, change) in changes.into_iter().enumerate() {
        planner.index.rules.clone_from(&recorded);
        change(&mut planner.index.rules);
        assert!(!planner.may_verify_as_recorded(&listing, false), "change {number}");
    }
}

#[test]
fn files_that_batches_would_divide_need_their_footers() {
    let (planner, mut listing, _) = recorded_table();
    listing.files.update(|file| file.bytes = 100 << 20);
    assert!(!planner.may_verify_as_recorded(&listing, false));
}

#[test]
fn an_inspection_that_differs_from_the_record_is_not_completed() {
    let (planner, listing, declared) = recorded_table();
    let completed = planner.completed_as_recorded(&listing, declared.clone()).unwrap();
    assert_eq!(completed.files, listing.files);
    assert_eq!(completed.columns, planner.index.rules.source.columns);
    let changes: [fn(&mut Inspection); 5] = [
        |declared| declared.location.push('2'),
        |declared| declared.readings[0].definition = Hash256::of(b"other columns"),
        |declared| declared.readings[0].settings = Hash256::of(b"another zone"),
        |declared| declared.inputs.reading.subfolders = true,
        |declared| declared.problems[0].code = Code::LocationForbidden,
    ];
    for (number, change) in changes.into_iter().enumerate() {
        let mut changed = declared.clone();
        change(&mut changed);
        assert!(planner.completed_as_recorded(&listing, changed).is_none(), "change {number}");
    }
}

/// A table with one group for each of its two partitions.
fn two_groups() -> (RoundPlanner, SourceListing) {
    let (mut planner, mut listing) = upsert_with_rejects();
    let file = listing.files.iter().next().unwrap();
    let of_day =
        |day: &str| SourceFile { path: format!("dt={day}/a"), partition: vec![Some(day.to_owned())], ..file.clone() };
    listing.files = ["1", "2"].into_iter().map(of_day).collect();
    planner.index = index(None, &[(GroupKind::Copied, "a1"), (GroupKind::Copied, "a2")]);
    planner.index.rules.rules.clear();
    for (group, (partition, listed)) in planner.index.groups.iter_mut().zip(listing.partitions()) {
        let files = listed.files.into_iter().collect();
        group.sources = vec![GroupSource { partition, files, context: listed.context, ..GroupSource::default() }];
        group.sum = Some(Sum128(1));
    }
    (planner, listing)
}

fn first_file(listing: &SourceListing) -> BTreeSet<FileId> {
    listing.files.iter().take(1).map(|file| file.id()).collect()
}

#[test]
fn an_archived_file_keeps_its_proof_with_all_that_was_copied_with_it() {
    let (mut planner, listing) = two_groups();
    assert_eq!(planner.unread_groups(&listing, &BTreeSet::new()).archived, None);
    let unread = planner.unread_groups(&listing, &first_file(&listing));
    assert_eq!(unread.archived, Some(ArchivedFiles { files: 1, unread_files: 1 }));
    assert_eq!(unread.scope, PartitionScope::Except([vec![Some("1".to_owned())]].into()));

    let second = planner.index.groups.loaded()[1].sources.clone();
    planner.index.groups.iter_mut().next().unwrap().sources.extend(second);
    let unread = planner.unread_groups(&listing, &first_file(&listing));
    assert_eq!(unread.archived, Some(ArchivedFiles { files: 1, unread_files: 2 }));
}

#[test]
fn an_archived_file_with_another_length_or_tag_or_without_a_checksum_keeps_no_proof() {
    let changes: [fn(&mut SourceFile); 2] = [|file| file.bytes += 1, |file| file.version.push('2')];
    for change in changes {
        let (planner, mut listing) = two_groups();
        listing.files.update(change);
        assert_eq!(planner.unread_groups(&listing, &first_file(&listing)).archived, None);
        assert!(!planner.index.changed(&listing).is_empty());
    }
    let (mut planner, listing) = two_groups();
    let group = planner.index.groups.iter_mut().next().unwrap();
    group.sum = None;
    group.files.iter_mut().for_each(|file| (file.content, file.sum) = (None, None));
    let unread = planner.unread_groups(&listing, &first_file(&listing));
    assert_eq!(unread.archived, None);
    assert_eq!(unread.scope, PartitionScope::All);
}
