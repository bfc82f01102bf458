//! The index of a published table: its approved rules, and which data files hold the rows of which source files.

mod checks;
pub(super) mod copied;
pub(super) mod groups;
pub(crate) mod hidden_values;
mod labels;
mod names;
pub mod omissions;
pub(crate) mod outline_cache;
pub(super) mod packed;
pub(crate) mod paged;
pub(crate) mod profiles;
pub(super) mod record;
pub(super) mod sets;
pub mod small_files;
pub(super) mod sources;

pub use copied::CopiedPartitions;
pub use hidden_values::HiddenValues;
pub use outline_cache::OutlineCache;
pub use paged::{Groups, SectionOutline, WantedSections};
pub use record::{RoundRecord, is_transient_document};
pub use sources::SourceTables;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use skein_model::anomaly::PartitionProfile;
use skein_model::data_plane::{Aggregates, BatchResult, Survey};
use skein_model::defects::{self, Defect};
use skein_model::ids::Run;
use skein_model::loss::AcceptedLosses;
use skein_model::omission::Omissions;
use skein_model::plan::{Plan, StrategyKind};
use skein_model::round::{
    FileGroup, FileId, Fingerprint, GroupChange, GroupId, GroupKind, GroupSource, Output, Partition, SourceListing,
    TargetFile,
};
use skein_model::sums::RowCounts;

use super::rules::TableRules;
use crate::anomaly::{self, history};

/// The index of a published table. Its [groups](Groups) may be loaded only in part.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct TableIndex {
    /// The rules by which its rows were made.
    #[serde(rename = "follow", deserialize_with = "skein_planner::format::understood")]
    pub rules: TableRules,
    /// Every live data file is in exactly one of them.
    pub groups: Groups,
    /// Partitions that were rolled back. Rounds leave them alone.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub held: BTreeSet<Partition>,
    /// The source files that each held partition with [labels](Partition) had before its rollback. A partition has no entry if
    /// a release up to 0.5 has stored the index since.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub held_files: Vec<(Partition, BTreeSet<FileId>)>,
    /// The profiles of its newest partitions.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub profiles: Vec<PartitionProfile>,
    /// Columns whose values a change of the rules has replaced. Earlier snapshots have them as they were.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub replaced_columns: BTreeSet<String>,
    /// What the plans of its first copy and its rounds have left in the source. [`omissions::of_table`] completes it.
    #[serde(default, skip_serializing_if = "Omissions::is_empty")]
    pub omissions: Omissions,
    /// The consent to the losses of its rounds. That of the first copy is in its evidence.
    #[serde(default, skip_serializing_if = "AcceptedLosses::is_empty")]
    pub accepted_losses: AcceptedLosses,
    /// Whether one round has read the whole source again, so that the losses of the first copy no longer count.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_read_again: bool,
    /// The values that the rounds of releases up to 0.6 have left in the source.
    #[serde(default, skip_serializing_if = "HiddenValues::is_empty")]
    pub hidden_values: HiddenValues,
    /// The aggregates of the checks over each group's files, by a hash of both.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub aggregates: BTreeMap<String, Aggregates>,
    /// The names of the partitions that the last copying round changed, and of the last one that it added.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub last_changed: BTreeSet<String>,
    /// Whether a partition with [labels](Partition) was ever copied. Earlier releases did not record that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub had_labels: bool,
    /// The modification time of the newest source file that was ever copied. Absent if a release up to 0.5 stored the index.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_modified_nanos: Option<u64>,
    /// The rows by which rounds have shrunk the table since a person last approved one. Rows that they add reduce it.
    #[serde(default)]
    pub unapproved_loss: u64,
}

/// What the index knows of a source partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Known {
    pub(crate) fingerprint: Fingerprint,
    /// The last run that changed it.
    pub(crate) run: Run,
    /// Whether any of its groups has a row.
    pub(crate) has_rows: bool,
}

impl TableIndex {
    /// The index on which the plan of a first copy builds. It has the files of a table that exists.
    #[must_use]
    pub fn before(plan: &Plan, run: Run) -> Self {
        let files = plan.found_files();
        Self {
            rules: TableRules::from_plan(plan),
            groups: groups::one_for_each(GroupId(run, groups::FIRST_OF_OTHERS), GroupKind::Others, files).into(),
            held: BTreeSet::new(),
            held_files: Vec::new(),
            profiles: Vec::new(),
            replaced_columns: BTreeSet::new(),
            omissions: plan.omissions.clone(),
            accepted_losses: AcceptedLosses::new(),
            is_read_again: false,
            hidden_values: HiddenValues::default(),
            aggregates: BTreeMap::new(),
            last_changed: BTreeSet::new(),
            had_labels: false,
            last_modified_nanos: last_modified_nanos(plan),
            unapproved_loss: 0,
        }
    }

    /// The index of a first publication, from the results of its last stage.
    #[must_use]
    pub fn of_first(plan: &Plan, run: Run, results: Vec<BatchResult>) -> Self {
        let mut results = crate::packing::joined(plan, results);
        let mut index = Self::before(plan, run);
        let GroupChange { removed, added } = groups::change_by_batches(&index, &BTreeSet::new(), plan, run, &results);
        // The new groups are the whole table, so they are moved and not copied.
        index.change(&GroupChange { removed, added: Vec::new() });
        index.groups.extend(added);
        history::update(&mut index.profiles, &plan.source.columns, &anomaly::take_profiles(&mut results));
        index
    }

    /// Applies a change.
    pub fn change(&mut self, change: &GroupChange) {
        // The change may remove the last group that shows them.
        self.had_labels = self.has_labels();
        self.groups.apply(change);
    }

    /// Applies a change, and returns the one that undoes it.
    pub(crate) fn change_undoably(&mut self, change: &GroupChange) -> GroupChange {
        let added = self.groups_of(&change.removed).cloned().collect();
        self.change(change);
        GroupChange { removed: change.added.iter().map(|group| group.id).collect(), added }
    }

    /// Puts their parts in the place of the groups that have some, and returns these groups.
    pub(crate) fn take_apart(&mut self) -> Vec<FileGroup> {
        let compacted: Vec<FileGroup> = self.groups.extract_if(.., |group| !group.parts.is_empty()).collect();
        self.groups.extend(compacted.iter().flat_map(|group| &group.parts).cloned());
        compacted
    }

    /// The partitions of a complete listing that differ from the table, each with its fingerprint.
    #[must_use]
    pub fn changed(&self, listing: &SourceListing) -> BTreeMap<Partition, Fingerprint> {
        differences(&self.partitions(), listing)
    }

    /// Takes out of an earlier `survey` of an output what the index has learned since.
    pub fn strike_known(&self, output: Output, survey: &mut Survey) {
        if survey.missing.is_empty() && survey.unknown.is_empty() {
            return;
        }
        let known: BTreeSet<&String> = self.files(output).map(|file| &file.location).collect();
        survey.missing.retain(|location| known.contains(location));
        survey.unknown.retain(|file| !known.contains(&file.location));
    }

    /// The partitions that no round copies.
    pub(crate) fn left_alone(&self) -> &BTreeSet<Partition> {
        static NONE: BTreeSet<Partition> = BTreeSet::new();
        if defects::is(Defect::RollbackUndone) { &NONE } else { &self.held }
    }

    /// A source partition's name.
    #[must_use]
    pub fn name(&self, partition: &Partition) -> String {
        skein_model::round::partition_name(&self.rules.source.columns, partition)
    }

    /// The data files that an output lists.
    pub fn files(&self, output: Output) -> impl Iterator<Item = &TargetFile> {
        self.groups.with_output(output).iter().flat_map(move |group| group.files_in(output))
    }

    /// The groups of one kind.
    pub fn of_kind(&self, kind: GroupKind) -> impl Iterator<Item = &FileGroup> + Clone {
        let groups = if kind == GroupKind::Copied { self.groups.as_slice() } else { self.groups.with_other_kinds() };
        groups.iter().filter(move |group| group.kind == kind)
    }

    /// The target's files with rows of the source.
    pub fn copied_files(&self) -> impl Iterator<Item = &TargetFile> {
        self.files_of_kind(GroupKind::Copied)
    }

    /// The files of the groups of one kind.
    pub(crate) fn files_of_kind(&self, kind: GroupKind) -> impl Iterator<Item = &TargetFile> + Clone {
        self.of_kind(kind).flat_map(|group| &group.files)
    }

    /// What the groups were made from. It needs the whole index.
    pub(crate) fn sources(&self) -> impl Iterator<Item = &GroupSource> + Clone {
        self.groups.iter().flat_map(|group| &group.sources)
    }

    /// The source files from which the groups were made. It needs the whole index.
    pub(crate) fn source_files(&self) -> BTreeSet<FileId> {
        self.sources().flat_map(|source| &source.files).copied().collect()
    }

    /// Whether the target is known to have rows of other writers.
    #[must_use]
    pub fn has_rows_of_others(&self) -> bool {
        self.groups.with_other_kinds().iter().any(|group| group.kind == GroupKind::Others || group.is_mixed())
    }

    /// Whether any source file was copied.
    #[must_use]
    pub fn has_sources(&self) -> bool {
        self.groups.loaded().iter().any(|group| !group.sources.is_empty())
            || self.groups.unloaded().any(|outline| !outline.partitions.is_empty())
    }

    /// The counts of the whole table. A group that an earlier release has copied counts as if no rule had removed a row.
    #[must_use]
    pub fn totals(&self) -> RowCounts {
        let mut totals = counts_of(self.groups.loaded());
        self.groups.unloaded().for_each(|outline| totals.merge(&outline.totals.counts));
        totals
    }

    /// The rows and the bytes of the whole target.
    pub(crate) fn size(&self) -> (u64, u64) {
        let (mut rows, mut bytes) = size_of_target(self.groups.loaded());
        for outline in self.groups.unloaded() {
            rows += outline.totals.rows;
            bytes += outline.totals.bytes;
        }
        (rows, bytes)
    }

    /// Whether a data file is one of the source's, which the table has adopted.
    #[must_use]
    pub fn is_shared(&self, file: &TargetFile) -> bool {
        let path = |location: &'_ str| location.split_once("://").map_or(location, |(_, path)| path).to_owned();
        let is_adopting = self.rules.strategy.kind == StrategyKind::Adopt;
        is_adopting && !path(&file.location).starts_with(&format!("{}/", path(&self.rules.target.location)))
    }

    /// The groups with these ids.
    pub fn groups_of(&self, ids: &[GroupId]) -> impl Iterator<Item = &FileGroup> + use<'_> {
        let ids: BTreeSet<GroupId> = ids.iter().copied().collect();
        self.groups.with_ids(&ids).iter().filter(move |group| ids.contains(&group.id))
    }

    /// The source partitions as they were when they were copied.
    pub(crate) fn partitions(&self) -> BTreeMap<Partition, Known> {
        partitions_of(&self.groups)
    }

    /// The same for the loaded sections.
    pub(crate) fn loaded_partitions(&self) -> BTreeMap<Partition, Known> {
        partitions_of(self.groups.loaded())
    }

    /// The published fingerprints of the partitions that a round finds changed or dropped. Empty if it only adds rows.
    #[must_use]
    pub fn rewritten_by(&self, plan: &Plan) -> BTreeMap<Partition, Fingerprint> {
        let Some(round) = plan.round().filter(|round| !round.replaced.is_empty()) else { return BTreeMap::new() };
        let names: BTreeSet<&String> = round.partitions.changed.iter().chain(&round.partitions.dropped).collect();
        let mut rewritten = BTreeMap::new();
        for (partition, known) in self.loaded_partitions() {
            if names.contains(&skein_model::round::partition_name(&plan.source.columns, &partition)) {
                rewritten.insert(partition, known.fingerprint);
            }
        }
        rewritten
    }

    /// Whether the table may have been copied from a later state of the source than a listing whose newest file has this time.
    ///
    /// Only a file that is newer than all copied ones shows that the listing is the later state. An equal time does not: the last
    /// file to arrive may have been moved in with an old time, and a stale mount then lacks only that file.
    #[must_use]
    pub fn may_be_newer_than(&self, listed_nanos: u64) -> bool {
        self.last_modified_nanos.is_none_or(|copied_nanos| listed_nanos <= copied_nanos)
    }

    /// The number of source partitions in the other sections.
    pub(crate) fn unloaded_partitions(&self) -> usize {
        self.groups.unloaded().flat_map(|outline| &outline.partitions).map(|chunk| chunk.len()).sum()
    }

    /// How many partitions of a complete listing differ from the table.
    #[must_use]
    pub fn behind(&self, listing: &SourceListing) -> usize {
        copied::CopiedPartitions::of(self).differences(listing).len()
    }
}

/// The modification time of the newest file that a plan copies, if its source has such times.
pub(crate) fn last_modified_nanos(plan: &Plan) -> Option<u64> {
    Some(plan.source.files.last_modified_nanos()).filter(|nanos| *nanos > 0)
}

fn counts_of(groups: &[FileGroup]) -> RowCounts {
    let mut totals = RowCounts::default();
    for group in groups.iter().filter(|group| group.kind == GroupKind::Copied) {
        let mut known = group.sources.iter().filter_map(|source| source.counts.as_ref()).peekable();
        if known.peek().is_none() {
            totals.read += group.rows();
        }
        known.for_each(|counts| totals.merge(counts));
    }
    totals
}

/// The rows and the bytes that some groups have in the target.
fn size_of_target(groups: &[FileGroup]) -> (u64, u64) {
    let files = groups.iter().flat_map(|group| group.files_in(Output::Target));
    (files.clone().map(|file| file.rows).sum(), files.map(|file| file.bytes).sum())
}

fn partitions_of(groups: &[FileGroup]) -> BTreeMap<Partition, Known> {
    // A file that was cut between row groups is in several groups, and counts once.
    let mut parts: BTreeMap<&Partition, (Vec<u64>, Run, bool)> = BTreeMap::new();
    for group in groups {
        let rows = group.rows();
        for source in &group.sources {
            let (words, run, has_rows) = parts.entry(&source.partition).or_default();
            words.extend(source.files.iter().chain([&source.context]));
            *run = group.id.0.max(*run);
            *has_rows |= rows > 0;
        }
    }
    let known = parts.into_iter().map(|(partition, (mut words, run, has_rows))| {
        words.sort_unstable();
        words.dedup();
        (partition.clone(), Known { fingerprint: words.into_iter().fold(0, u64::wrapping_add), run, has_rows })
    });
    known.collect()
}

/// The partitions that a listing shows otherwise than they were copied, each with its new fingerprint: 0 if it has no files.
pub(crate) fn differences(
    known: &BTreeMap<Partition, Known>,
    listing: &SourceListing,
) -> BTreeMap<Partition, Fingerprint> {
    let listed = listing.partitions();
    let skipped: BTreeSet<&Partition> = listing.skipped.iter().collect();
    let skips_all = skipped.contains(&Partition::new());
    let gone = known.keys().filter(|one| !skips_all && !skipped.contains(one) && !listed.contains_key(*one));
    let mut differing: BTreeMap<Partition, Fingerprint> = gone.map(|partition| (partition.clone(), 0)).collect();
    for (partition, files) in listed {
        let fingerprint = files.fingerprint();
        if known.get(&partition).is_none_or(|known| known.fingerprint != fingerprint) {
            differing.insert(partition, fingerprint);
        }
    }
    differing
}
