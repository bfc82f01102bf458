//! The index of a published table: its approved rules, and which data files hold the rows of which source files.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{
    FileGroup, FileShare, Fingerprint, GroupChange, GroupId, GroupSource, HiddenValues, Partition, SourceListing,
    TargetFile, rules,
};
use crate::anomaly::{self, PartitionProfile, history};
use crate::data_plane::{BatchResult, StagedFile};
use crate::defects::{self, Defect};
use crate::evidence::Sum128;
use crate::ids::Run;
use crate::plan::Plan;

/// The index of a published table.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct TableIndex {
    /// The plan of its rows, without files and batches.
    #[serde(rename = "follow", deserialize_with = "crate::planner::format::understood")]
    pub rules: Box<Plan>,
    /// Every live data file is in exactly one of them.
    pub groups: Vec<FileGroup>,
    /// Partitions that were rolled back. Rounds leave them alone.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub held: BTreeSet<Partition>,
    /// The profiles of its newest partitions.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub profiles: Vec<PartitionProfile>,
    /// Columns whose values a change of the rules has replaced. Earlier snapshots have them as they were.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub replaced_columns: BTreeSet<String>,
    /// The values that rounds have left in the source. The first copy's are found in its plan and evidence.
    #[serde(default, skip_serializing_if = "HiddenValues::is_empty")]
    pub hidden_values: HiddenValues,
}

/// What the index knows of a source partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Known {
    pub(super) fingerprint: Fingerprint,
    /// The last run that changed it.
    pub(super) run: Run,
}

impl TableIndex {
    /// The index of a first publication, from the results of its last stage.
    #[must_use]
    pub fn of_first(plan: &Plan, run: Run, mut results: Vec<BatchResult>) -> Self {
        let (groups, mut profiles) = (groups_of(plan, run, &results), Vec::new());
        history::update(&mut profiles, &plan.source.columns, &anomaly::take_profiles(&mut results));
        Self {
            rules: Box::new(rules::of(plan)),
            groups,
            held: BTreeSet::new(),
            profiles,
            replaced_columns: BTreeSet::new(),
            hidden_values: HiddenValues::default(),
        }
    }

    /// Applies a change.
    pub fn change(&mut self, change: &GroupChange) {
        if !change.removed.is_empty() {
            let removed: BTreeSet<&GroupId> = change.removed.iter().collect();
            self.groups.retain(|group| !removed.contains(&group.id));
        }
        self.groups.extend_from_slice(&change.added);
    }

    /// Applies a change, and returns the one that undoes it.
    pub(super) fn change_undoably(&mut self, change: &GroupChange) -> GroupChange {
        let added = self.groups_of(&change.removed).cloned().collect();
        self.change(change);
        GroupChange { removed: change.added.iter().map(|group| group.id).collect(), added }
    }

    /// The partitions of a complete listing that differ from the table, each with its fingerprint.
    #[must_use]
    pub fn changed(&self, listing: &SourceListing) -> BTreeMap<Partition, Fingerprint> {
        differences(&self.partitions(), listing)
    }

    /// The partitions that no round copies.
    pub(super) fn left_alone(&self) -> &BTreeSet<Partition> {
        static NONE: BTreeSet<Partition> = BTreeSet::new();
        if defects::is(Defect::RollbackUndone) { &NONE } else { &self.held }
    }

    /// A source partition's name.
    #[must_use]
    pub fn name(&self, partition: &Partition) -> String {
        super::partition_name(&self.rules.source.columns, partition)
    }

    /// All live data files.
    pub fn files(&self) -> impl Iterator<Item = &TargetFile> {
        self.groups.iter().flat_map(|group| &group.files)
    }

    /// Whether a data file is one of the source's, which the table has adopted.
    #[must_use]
    pub fn is_shared(&self, file: &TargetFile) -> bool {
        let path = |location: &'_ str| location.split_once("://").map_or(location, |(_, path)| path).to_owned();
        let is_adopting = self.rules.strategy.kind == crate::plan::StrategyKind::Adopt;
        is_adopting && !path(&file.location).starts_with(&format!("{}/", path(&self.rules.target.location)))
    }

    /// The groups with these ids.
    pub fn groups_of(&self, ids: &[GroupId]) -> impl Iterator<Item = &FileGroup> + use<'_> {
        let ids: BTreeSet<GroupId> = ids.iter().copied().collect();
        self.groups.iter().filter(move |group| ids.contains(&group.id))
    }

    /// The source partitions as they were when they were copied.
    pub(super) fn partitions(&self) -> BTreeMap<Partition, Known> {
        // A file that was cut between row groups is in several groups, and counts once.
        let mut parts: BTreeMap<&Partition, (Vec<u64>, Run)> = BTreeMap::new();
        for group in &self.groups {
            for source in &group.sources {
                let (words, run) = parts.entry(&source.partition).or_default();
                words.extend(source.files.iter().chain([&source.context]));
                *run = group.id.0.max(*run);
            }
        }
        let known = parts.into_iter().map(|(partition, (mut words, run))| {
            words.sort_unstable();
            words.dedup();
            (partition.clone(), Known { fingerprint: words.into_iter().fold(0, u64::wrapping_add), run })
        });
        known.collect()
    }

    /// How many partitions of a complete listing differ from the table.
    #[must_use]
    pub fn behind(&self, listing: &SourceListing) -> usize {
        differences(&self.partitions(), listing).len()
    }
}

/// The partitions that a listing shows otherwise than they were copied, each with its new fingerprint: 0 if it has no files.
pub(super) fn differences(
    known: &BTreeMap<Partition, Known>,
    listing: &SourceListing,
) -> BTreeMap<Partition, Fingerprint> {
    let listed = listing.partitions();
    let skipped: BTreeSet<&Partition> = listing.skipped.iter().collect();
    let gone = known.keys().filter(|partition| !skipped.contains(partition) && !listed.contains_key(*partition));
    let mut differing: BTreeMap<Partition, Fingerprint> = gone.map(|partition| (partition.clone(), 0)).collect();
    for (partition, files) in listed {
        let fingerprint = files.fingerprint();
        if known.get(&partition).is_none_or(|known| known.fingerprint != fingerprint) {
            differing.insert(partition, fingerprint);
        }
    }
    differing
}

/// The groups that a plan's last stage wrote: one for each partition of a batch, or one for each batch if its files mix them.
pub(super) fn groups_of(plan: &Plan, run: Run, results: &[BatchResult]) -> Vec<FileGroup> {
    let contexts = plan.partitions();
    let mut groups = Vec::new();
    let sums: BTreeMap<&String, &Sum128> = results.iter().flat_map(|result| &result.adopted_sums).collect();
    let mut add = |sources: Vec<GroupSource>, files: Vec<&StagedFile>, sum: Option<Sum128>| {
        let id = GroupId(run, u32::try_from(groups.len()).expect("a plan has fewer than 2^31 files"));
        let files = files.into_iter().map(|file| target_file(file, sums.get(&file.location).map(|sum| **sum)));
        groups.push(FileGroup { id, sources, files: files.collect(), sum });
    };
    for (batch, result) in plan.stages.last().into_iter().flat_map(|stage| &stage.batches).zip(results) {
        let mut read: BTreeMap<&Partition, BTreeSet<u64>> = BTreeMap::new();
        for file in batch.inputs.iter().filter_map(|input| plan.source.files.get(input.file as usize)) {
            read.entry(&file.partition).or_default().insert(file.id());
        }
        let sources = read.into_iter().map(|(partition, files)| GroupSource {
            context: contexts.get(partition).map_or(0, |files| files.context),
            partition: partition.clone(),
            files: files.into_iter().collect(),
        });
        let Some(shares) = &result.follow else {
            let sum = Some(result.evidence.found.sum).filter(|_| plan.checks.batch_checksum && result.evidence.summed);
            add(sources.collect(), result.files.iter().collect(), sum);
            continue;
        };
        let mut written: BTreeMap<&Partition, (Vec<&StagedFile>, u128)> = BTreeMap::new();
        for (file, FileShare { partition, sum }) in result.files.iter().zip(shares) {
            let (files, total) = written.entry(partition).or_default();
            files.push(file);
            *total = total.wrapping_add(sum.0);
        }
        for source in sources {
            let (files, sum) = written.remove(&source.partition).unwrap_or_default();
            add(vec![source], files, Some(Sum128(sum)));
        }
    }
    groups
}

fn target_file(file: &StagedFile, sum: Option<Sum128>) -> TargetFile {
    let partition = serde_json::Value::from(file.partition.clone()).to_string();
    TargetFile {
        location: file.location.clone(),
        rows: file.rows,
        bytes: file.bytes,
        partition,
        content: file.adopted.is_none().then_some(file.content),
        sum,
    }
}
