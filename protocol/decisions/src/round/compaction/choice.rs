//! Chooses the files of a compaction. Groups that share a file are copied again together when one of them changes, so they are
//! joined only up to about one file for each partition that one of them has rows in.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::plan::pack::equal_bins;
use skein_model::round::{FileBin, FileGroup, GroupKind, Partition, TargetFile};
use skein_policy::Policy;

use super::bytes_of;
use crate::index::TableIndex;
use crate::index::sets::Sets;
use crate::index::small_files::{HANDOVER_FILES, Occasion, is_small, small_files, smallest_pile};

/// Most bytes that are rewritten while writers wait.
const LAST_ROUND_BYTES: u64 = 1 << 30;
/// While a table is followed, a file above this size is not rewritten for others that have less than a quarter of it.
const CHEAP_BYTES: u64 = 8 << 20;
/// The plan of a round names each file. Further ones are left to the next compaction.
const MAX_FILES: usize = 100_000;

/// Groups that may share files.
#[derive(Debug, Clone)]
struct Cluster<'a> {
    bytes: u64,
    /// The most Iceberg partitions that one of them was written to.
    width: u64,
    /// Their source partitions that are likely to change again. These share files with no others.
    changing: BTreeSet<&'a Partition>,
}

impl<'a> Cluster<'a> {
    fn of(index: &TableIndex, group: &'a FileGroup) -> Self {
        let width = |group: &FileGroup| group.files.iter().map(|file| &file.partition).collect::<BTreeSet<_>>().len();
        let partitions = group.sources.iter().map(|source| &source.partition);
        Self {
            bytes: bytes_of(&group.files),
            width: group.uncompacted().iter().map(width).max().unwrap_or(1) as u64,
            changing: partitions.filter(|partition| index.last_changed.contains(&index.name(partition))).collect(),
        }
    }

    fn takes(&self, other: &Self, file_bytes: u64) -> bool {
        let enough = file_bytes.saturating_mul(self.width.max(other.width));
        self.changing == other.changing && self.bytes < enough && self.bytes + other.bytes <= enough / 4 * 7
    }
}

/// The small files of a partition, each with the position of its group.
type Pile<'a> = Vec<(usize, &'a TargetFile)>;

/// The files to rewrite; none if no compaction is due. Each bin becomes one file, so repeated compactions come to an end.
///
/// The index must have the [sections for that](TableIndex::sections_to_compact).
#[must_use]
pub fn bins(index: &TableIndex, policy: &Policy, occasion: Occasion) -> Vec<FileBin> {
    let Some(pile_files) = smallest_pile(policy, occasion) else { return Vec::new() };
    let file_bytes = index.rules.target.file_bytes;
    let is_free = |group: &&FileGroup| {
        !group.is_mixed() && !group.sources.iter().any(|source| index.held.contains(&source.partition))
    };
    let copied = index.groups.loaded().iter().filter(|group| group.kind == GroupKind::Copied);
    let mut groups: Vec<&FileGroup> = copied.filter(is_free).collect();
    groups.sort_by_key(|group| (group.sources.first().map(|source| &source.partition), group.id));
    let mut piles = piles(&groups, file_bytes);
    piles.retain(|pile| match occasion {
        Occasion::Following => pile.len() >= pile_files,
        Occasion::Cutover | Occasion::LastRound => {
            pile.len() >= HANDOVER_FILES || bytes_of(pile.iter().map(|(_, file)| *file)) > file_bytes
        }
    });

    let cluster_of = match occasion {
        Occasion::Following | Occasion::Cutover if !piles.is_empty() => clusters(index, &groups, &piles),
        _ => vec![0; groups.len()],
    };
    let mut bins: Vec<FileBin> = Vec::new();
    for pile in piles {
        let mut by_cluster: BTreeMap<usize, Vec<&TargetFile>> = BTreeMap::new();
        pile.into_iter().for_each(|(group, file)| by_cluster.entry(cluster_of[group]).or_default().push(file));
        bins.extend(by_cluster.values().flat_map(|files| in_equal_bins(files, file_bytes)));
    }
    if occasion == Occasion::Following {
        bins.iter_mut().for_each(spare_largest);
        bins.retain(|bin| bin.len() >= pile_files / 2 || !is_small(bytes_of(bin), file_bytes));
    }
    let mut files = 0;
    bins.retain(|bin| {
        let is_taken = bin.len() > 1 && files < MAX_FILES;
        files += if is_taken { bin.len() } else { 0 };
        is_taken
    });
    if occasion == Occasion::LastRound && bytes_of(bins.iter().flatten()) > LAST_ROUND_BYTES {
        bins.clear();
    }
    bins
}

fn piles<'a>(groups: &[&'a FileGroup], file_bytes: u64) -> Vec<Pile<'a>> {
    let mut piles: BTreeMap<&String, Pile<'a>> = BTreeMap::new();
    for (position, group) in groups.iter().enumerate() {
        for file in small_files(group, file_bytes) {
            piles.entry(&file.partition).or_default().push((position, file));
        }
    }
    piles.into_values().collect()
}

/// For each group, the number of its cluster.
fn clusters(index: &TableIndex, groups: &[&FileGroup], piles: &[Pile<'_>]) -> Vec<usize> {
    let mut sets = Sets::new();
    let mut all: BTreeMap<usize, Cluster<'_>> = BTreeMap::new();
    for (position, group) in groups.iter().enumerate() {
        all.insert(sets.find(position), Cluster::of(index, group));
    }
    for pile in piles {
        let mut members: Vec<usize> = pile.iter().map(|(group, _)| *group).collect();
        members.sort_by_cached_key(|group| all[&sets.find(*group)].changing.clone());
        for pair in members.windows(2) {
            let [one, other] = [pair[0], pair[1]].map(|group| sets.find(group));
            if one != other && all[&one].takes(&all[&other], index.rules.target.file_bytes) {
                let mut joined = all[&one].clone();
                joined.bytes += all[&other].bytes;
                joined.width = joined.width.max(all[&other].width);
                sets.join(pair[0], pair[1]);
                all.insert(sets.find(pair[0]), joined);
            }
        }
    }
    (0..groups.len()).map(|position| sets.find(position)).collect()
}

fn in_equal_bins(files: &[&TargetFile], file_bytes: u64) -> Vec<FileBin> {
    equal_bins(files.iter().copied().cloned().collect(), |file| file.bytes, file_bytes)
}

/// Keeps the bytes that are written again and again in proportion to those that rounds add.
fn spare_largest(bin: &mut FileBin) {
    while let Some((position, largest)) = bin.iter().enumerate().max_by_key(|(_, file)| file.bytes)
        && largest.bytes > CHEAP_BYTES.max(4 * (bytes_of(bin.iter()) - largest.bytes))
    {
        bin.remove(position);
    }
}
