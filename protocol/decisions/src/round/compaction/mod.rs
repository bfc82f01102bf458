//! Skein's own compaction: a round that rewrites small data files into large ones, and reads no source.

mod choice;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use skein_model::data_plane::BatchResult;
use skein_model::note::RoundNote;
use skein_model::plan::{Batch, Plan, Stage, StageKind};
use skein_model::round::{FileBin, FileGroup, GroupChange, GroupId, GroupKind, PlannedRound, TargetFile};
use skein_model::sums::Sum128;

use super::rules;
use crate::index::TableIndex;
use crate::index::groups::{RowChanges, merged_sources};
use crate::index::sets::Sets;
use crate::rollback::cut::owners;
pub use choice::bins;

/// A batch takes further bins up to this size.
const BATCH_BYTES: u64 = 64 << 20;
const BATCH_FILES: usize = 2_000;

fn bytes_of<'a>(files: impl IntoIterator<Item = &'a TargetFile>) -> u64 {
    files.into_iter().map(|file| file.bytes).sum()
}

/// The plan of `round`, which rewrites `bins`.
pub(crate) fn plan(index: &TableIndex, mut round: PlannedRound, bins: Vec<FileBin>) -> Box<Plan> {
    let mut work: Vec<Vec<FileBin>> = Vec::new();
    for bin in bins {
        let has_room = |batch: &&mut Vec<FileBin>| {
            let files = batch.iter().flatten().chain(&bin);
            files.clone().count() <= BATCH_FILES && bytes_of(files) <= BATCH_BYTES
        };
        match work.last_mut().filter(has_room) {
            Some(batch) => batch.push(bin),
            None => work.push(vec![bin]),
        }
    }
    let batches = work.iter().map(|bins| Batch { bytes: bytes_of(bins.iter().flatten()), ..Batch::default() });
    let mut plan = Box::new(index.rules.to_plan());
    plan.stages = vec![Stage { kind: StageKind::Compact, batches: batches.collect() }];
    // These compare with the source. `Compacted::of` has the proof, which no policy turns off.
    plan.checks.final_count = false;
    plan.checks.witness = None;
    plan.notes.push(RoundNote::Compaction);
    round.held = index.held.iter().cloned().collect();
    round.compaction = Some(work);
    rules::into_round(&mut plan, round);
    plan
}

/// The effect of a compaction's batches on the index.
#[derive(Debug, Default)]
pub(crate) struct Compacted {
    pub(crate) change: GroupChange,
    /// Why the new files are not known to have the rows of the old ones.
    pub(crate) differences: Vec<String>,
}

/// Groups that now share data files, and those files with their checksums.
#[derive(Default)]
struct SharingGroups<'a> {
    groups: Vec<&'a FileGroup>,
    written: Vec<(TargetFile, Sum128)>,
}

impl Compacted {
    pub(crate) fn of(index: &TableIndex, work: &[Vec<FileBin>], results: &[BatchResult]) -> Self {
        let copied = index.groups.loaded().iter().filter(|group| group.kind == GroupKind::Copied);
        let group_of: BTreeMap<&String, GroupId> =
            copied.clone().flat_map(|group| group.files.iter().map(|file| (&file.location, group.id))).collect();
        let rewritten: BTreeSet<&String> = work.iter().flatten().flatten().map(|file| &file.location).collect();
        let mut sets = Sets::new();
        for pair in work.iter().flatten().flat_map(|bin| bin.windows(2)) {
            sets.join(group_of[&pair[0].location], group_of[&pair[1].location]);
        }
        let mut all: BTreeMap<usize, SharingGroups<'_>> = BTreeMap::new();
        for group in copied.filter(|group| group.files.iter().any(|file| rewritten.contains(&file.location))) {
            all.entry(sets.find(group.id)).or_default().groups.push(group);
        }

        let mut compacted = Self::default();
        for (bins, result) in work.iter().zip(results) {
            if result.evidence.expected != result.evidence.found {
                compacted.differences.push("the compacted files read back with other rows than were read".to_owned());
            }
            for ((bin, file), share) in bins.iter().zip(&result.files).zip(result.follow.iter().flatten()) {
                let sharing = all.entry(sets.find(group_of[&bin[0].location])).or_default();
                sharing.written.push((TargetFile::of(file), share.sum));
            }
        }
        for sharing in all.into_values() {
            let group = sharing.united(index, &rewritten);
            compacted.differences.extend(sharing.difference(&group));
            compacted.change.removed.extend(sharing.groups.iter().map(|group| group.id));
            compacted.change.added.push(group);
        }
        compacted
    }
}

impl SharingGroups<'_> {
    fn files_before(&self) -> impl Iterator<Item = &TargetFile> {
        self.groups.iter().flat_map(|group| &group.files)
    }

    fn united(&self, index: &TableIndex, rewritten: &BTreeSet<&String>) -> FileGroup {
        // Polls take a group's run for the last change of its partitions.
        let id = self.groups.iter().map(|group| group.id).max().expect("each bin has files of a group");
        let kept = self.files_before().filter(|file| !rewritten.contains(&file.location));
        let files = kept.chain(self.written.iter().map(|(file, _)| file)).cloned().collect();
        let mut group = FileGroup::new(id, GroupKind::Copied, files);
        group.sources = merged_sources(self.groups.iter().copied());
        group.sum = self.groups.iter().try_fold(0_u128, |sum, group| Some(sum.wrapping_add(group.sum?.0))).map(Sum128);
        if owners(index, &group).is_none() {
            group.parts = self.groups.iter().flat_map(|group| group.uncompacted()).cloned().collect();
        }
        group
    }

    /// Compares the united group with what the index has recorded of its members.
    fn difference(&self, united: &FileGroup) -> Option<String> {
        let mut balance = RowChanges::default();
        balance.lose(self.files_before());
        balance.gain(&united.files);
        if let Some((partition, rows)) = balance.0.into_iter().find(|(_, rows)| *rows != 0) {
            return Some(format!("the compaction would change the row count of partition {partition} by {rows}"));
        }
        let found = Sum128(self.written.iter().fold(0, |total, (_, sum)| sum.0.wrapping_add(total)));
        let is_whole = united.files.len() == self.written.len();
        let recorded = united.sum.filter(|recorded| is_whole && *recorded != found)?;
        Some(format!("the compacted files have the checksum {found}, and {recorded} was recorded for their rows"))
    }
}
