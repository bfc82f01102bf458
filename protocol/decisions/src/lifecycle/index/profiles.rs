//! The profiles of a published table's partitions, as a round changes them.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::anomaly::PartitionProfile;
use skein_model::lifecycle::{GroupId, GroupKind, Partition, PlannedRound};

use super::TableIndex;

/// The profiles of the partitions that a round changes, as they are afterwards, sorted. `new` are those of the rows that it read.
/// A profile without rows says that the partition has none any more.
#[must_use]
pub(crate) fn after_round(
    index: &TableIndex,
    round: &PlannedRound,
    new: Vec<PartitionProfile>,
) -> Vec<PartitionProfile> {
    let replaced: BTreeSet<&GroupId> = round.replaced.iter().collect();
    let regrouped: BTreeSet<&GroupId> = round.regrouped.removed.iter().collect();
    let groups = index.groups.iter().filter(|group| !regrouped.contains(&group.id)).chain(&round.regrouped.added);
    let groups = groups.filter(|group| group.kind == GroupKind::Copied);
    let (leaving, staying): (Vec<_>, Vec<_>) = groups.partition(|group| replaced.contains(&group.id));
    let sources = leaving.into_iter().chain(round.restored.iter().flatten()).flat_map(|group| &group.sources);
    let none = |partition: &Partition| PartitionProfile { partition: partition.clone(), rows: 0, columns: Vec::new() };
    let mut changed: BTreeMap<Partition, PartitionProfile> =
        sources.map(|source| (source.partition.clone(), none(&source.partition))).collect();
    changed.extend(new.into_iter().map(|profile| (profile.partition.clone(), profile)));

    // The rows that stay in a changed partition; unknown where they share files with other partitions.
    let mut kept: BTreeMap<&Partition, Option<u64>> = BTreeMap::new();
    for group in staying {
        for source in group.sources.iter().filter(|source| changed.contains_key(&source.partition)) {
            let rows = kept.entry(&source.partition).or_insert(Some(0));
            *rows = rows.filter(|_| group.sources.len() == 1).map(|rows| rows + group.rows());
        }
    }
    for (partition, rows) in kept {
        let earlier =
            index.profiles.iter().find(|one| one.partition == *partition).filter(|_| round.restored.is_none());
        let Some(profile) = changed.get_mut(partition) else { continue };
        match earlier {
            Some(earlier) => profile.merge(&PartitionProfile { rows: rows.unwrap_or(earlier.rows), ..earlier.clone() }),
            None => *profile = none(partition),
        }
    }
    let is_known = |partition: &Partition| index.profiles.iter().any(|one| one.partition == *partition);
    changed.into_values().filter(|profile| profile.rows > 0 || is_known(&profile.partition)).collect()
}

/// The partitions that have rows or were rolled back. The history can lack the profile of any of them.
#[must_use]
pub(crate) fn present(index: &TableIndex) -> Vec<&Partition> {
    let sources = index.groups.iter().filter(|group| group.rows() > 0).flat_map(|group| &group.sources);
    sources.map(|source| &source.partition).chain(&index.held).collect()
}
