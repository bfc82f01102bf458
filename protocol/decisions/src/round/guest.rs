//! The parts of a round's planning that concern the rows of other writers.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::ids::Run;
use skein_model::note::{NoteKind, RoundNote};
use skein_model::plan::Plan;
use skein_model::plan::change::{ChangeMode, ExistingTable};
use skein_model::problem::{Code, Problem};
use skein_model::round::{
    FileGroup, GroupChange, GroupId, GroupKind, LocationKey, Partition, PartitionFiles, SourceListing, TargetFile,
};
use skein_model::sums::Sum128;

use super::RoundPlanner;
use crate::index::groups::{FIRST_UNMIXED, one_for_each, tainted_context};
use crate::ownership::loads::has_file_of_another;

impl RoundPlanner {
    /// Whether it upserts into a table that existed before.
    #[must_use]
    pub fn is_upsert(&self) -> bool {
        self.index.rules.write_mode() == ChangeMode::Upsert
    }

    /// Makes an upsert run again, because others have changed rows against which the source's rows win or lose.
    pub fn upsert_again(&mut self) {
        self.broken.extend(self.index.of_kind(GroupKind::Copied).map(|group| group.id));
    }

    /// Lets an upsert treat its files that also have rows of others as theirs: the source's rows then displace their own earlier
    /// copies. That is right only while the source has all files that it had.
    pub fn unmix(&mut self, listing: &SourceListing, run: Run) {
        let mixed: Vec<&FileGroup> = self.index.groups.iter().filter(|group| group.is_mixed()).collect();
        if !self.is_upsert() || mixed.is_empty() {
            return;
        }
        let has_work =
            !self.broken.is_empty() || self.index.changed(listing).keys().any(|one| !self.index.held.contains(one));
        let listed = listing.partitions();
        if !has_work || !self.index.of_kind(GroupKind::Copied).all(|group| is_listed(group, &listed)) {
            return;
        }
        let mut change = GroupChange::default();
        let mut next = GroupId(run, FIRST_UNMIXED);
        for group in mixed {
            change.replace(FileGroup {
                files: Vec::new(),
                sum: Some(Sum128(0)),
                mixed_in: BTreeMap::new(),
                unmixed: Vec::new(),
                ..group.clone()
            });
            change.added.push(FileGroup::new(next, GroupKind::Lost, Vec::new()));
            // These tell the upsert's earlier copies from the table's own rows, when it later counts the keys that it displaced.
            change.added.extend(one_for_each(GroupId(run, next.1 + 1), GroupKind::Lost, &group.unmixed));
            next.1 = change.added.last().map_or(next.1, |last| last.id.1);
            change.added.extend(one_for_each(GroupId(run, next.1 + 1), GroupKind::Others, &group.files));
            next.1 = change.added.last().map_or(next.1, |last| last.id.1) + 1;
        }
        self.regroup(change);
        self.upsert_again();
    }

    /// The existing table as a plan sees it. An upsert compares the source only with the rows of others.
    #[must_use]
    pub fn table_to_change(&self) -> Option<ExistingTable> {
        let mut table = self.existing.clone()?;
        if self.is_upsert() {
            let theirs = self.index.of_kind(GroupKind::Others).chain(self.index.of_kind(GroupKind::Carried));
            let theirs: BTreeSet<LocationKey> = theirs.flat_map(|group| &group.files).map(TargetFile::key).collect();
            table.files.retain(|file| theirs.contains(&file.key()));
        }
        Some(table)
    }

    /// The files that an upsert's round replaces, if it may thereby delete a key that the table had before. That cannot happen while
    /// the upsert has displaced no row, or while the rules stay and the source only gains files.
    #[must_use]
    pub fn files_with_endangered_keys(&self, plan: &Plan, listing: &SourceListing) -> Vec<TargetFile> {
        let has = |kind| self.index.of_kind(kind).next().is_some();
        if !self.is_upsert() || !has(GroupKind::Displaced) && !has(GroupKind::Lost) {
            return Vec::new();
        }
        let ids: BTreeSet<&GroupId> = plan.round().into_iter().flat_map(|round| &round.replaced).collect();
        let replaced = self
            .index
            .groups
            .loaded()
            .iter()
            .filter(|group| group.kind == GroupKind::Copied && ids.contains(&group.id));
        let has_new_rules =
            plan.notes.kinds().any(|kind| matches!(kind, NoteKind::Round(RoundNote::CopiesEveryPartition)));
        let listed = listing.partitions();
        // A repair taints the groups that it replaces, although their source files are unchanged.
        let mut as_tainted = listing.partitions();
        as_tainted.values_mut().for_each(|files| files.context = tainted_context(files.context));
        if !has_new_rules && replaced.clone().all(|group| is_listed(group, &listed) || is_listed(group, &as_tainted)) {
            return Vec::new();
        }
        replaced.flat_map(|group| &group.files).cloned().collect()
    }

    /// Why a round would remove or hide rows of others, if it would.
    pub(super) fn harm_to_others(
        &self,
        plan: &Plan,
        replaced: &BTreeSet<GroupId>,
        is_rewritten: bool,
    ) -> Option<Problem> {
        let problem = |why: &str, next: &str| {
            Some(Problem::new(Code::TargetModified, format!("target {}", plan.target.name), why, next))
        };
        let is_unmixed =
            self.regrouped.added.iter().any(|group| group.kind == GroupKind::Lost && group.files.is_empty());
        let is_mixed =
            self.index.groups.with_other_kinds().iter().any(|group| group.is_mixed() && replaced.contains(&group.id));
        let mut leaving = self
            .index
            .groups
            .loaded()
            .iter()
            .filter(|group| group.kind == GroupKind::Copied && replaced.contains(&group.id));
        if !is_mixed && leaving.any(|group| has_file_of_another(&self.base.ownership, plan.migration, &group.files)) {
            return problem(
                "another load has replaced rows that Skein must replace",
                "roll that load back, then resume",
            );
        }
        if is_mixed || is_unmixed && is_rewritten {
            return problem(
                "rows that Skein must replace are in files that others have compacted together with rows of their own",
                "undo that compaction (in Spark: CALL system.rollback_to_snapshot) or the change of the source, then resume",
            );
        }
        let ids: BTreeSet<i32> = plan.target.field_ids().iter().map(|ids| ids.id).collect();
        if self.index.has_rows_of_others()
            && self.index.rules.target.field_ids().iter().any(|old| !ids.contains(&old.id))
        {
            return problem(
                "the round would drop a column or change its type, and the table has rows of others with values in it",
                "undo that change of the policy or the source, or roll back the other migration; then resume",
            );
        }
        None
    }
}

/// Whether a listing has all source files of a group as they were read.
fn is_listed(group: &FileGroup, listed: &BTreeMap<Partition, PartitionFiles>) -> bool {
    group.sources.iter().all(|source| {
        let now = listed.get(&source.partition).filter(|now| now.context == source.context);
        now.is_some_and(|now| source.files.iter().all(|file| now.files.contains(file)))
    })
}
