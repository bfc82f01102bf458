use std::collections::BTreeSet;
use std::sync::Arc;

use super::RoundPlanner;
use crate::ids::Generation;
use crate::lifecycle::fixture::{head, index, plan};
use crate::lifecycle::rules::RulesChange;
use crate::lifecycle::{GroupChange, GroupId, GroupKind, GroupSource, SourceListing};
use crate::plan::change::ChangeMode;

/// An upsert whose source is unchanged. Its rows are in one group, and its rejects in another.
fn upsert_with_rejects() -> (RoundPlanner, SourceListing) {
    let listing = SourceListing { files: plan(None).source.files, ..SourceListing::default() };
    let mut index = index(Some(ChangeMode::Upsert), &[(GroupKind::Copied, "a1"), (GroupKind::Rejected, "r1")]);
    for (partition, listed) in listing.partitions() {
        let files = listed.files.into_iter().collect();
        let source = GroupSource { partition, files, context: listed.context, counts: None };
        index.groups.iter_mut().for_each(|group| group.sources.push(source.clone()));
    }
    let planner = RoundPlanner {
        policy: Arc::new(crate::planner::tests::policy("")),
        generation: Generation(1),
        number: 1,
        index,
        regrouped: GroupChange::default(),
        base: head(),
        existing: None,
        last_rejects_field: 0,
        is_always_recorded: false,
        settled: None,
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
    let (replaced, _) = planner.replaced(&choice, &listing.partitions(), &RulesChange::default(), None);
    assert_eq!(replaced.len(), 2);
}

#[test]
fn a_round_may_leave_out_only_those_files_of_a_replaced_group_that_have_left_the_source() {
    let (planner, SourceListing { files, .. }) = upsert_with_rejects();
    let replaced: BTreeSet<GroupId> = planner.index.groups.iter().map(|group| group.id).collect();
    assert_eq!(planner.forgotten_file(&replaced, &files, &files), None);
    assert_eq!(planner.forgotten_file(&replaced, &files[1..], &files[1..]), None);
    assert_eq!(planner.forgotten_file(&replaced, &files, &files[1..]), files.first());
}
