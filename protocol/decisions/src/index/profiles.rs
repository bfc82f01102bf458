//! The profiles of a published table's partitions, as a round changes them.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::anomaly::{PartitionProfile, Period};
use skein_model::round::{GroupId, GroupKind, Partition, PlannedRound};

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
    let groups =
        index.groups.loaded().iter().filter(|group| !regrouped.contains(&group.id)).chain(&round.regrouped.added);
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
    let history: BTreeMap<&Partition, &PartitionProfile> =
        index.profiles.iter().map(|profile| (&profile.partition, profile)).collect();
    for (partition, rows) in kept {
        let earlier = history.get(partition).copied().filter(|_| round.restored.is_none());
        let Some(profile) = changed.get_mut(partition) else { continue };
        match earlier {
            Some(earlier) => profile.merge(&PartitionProfile { rows: rows.unwrap_or(earlier.rows), ..earlier.clone() }),
            None => *profile = none(partition),
        }
    }
    changed.into_values().filter(|profile| profile.rows > 0 || history.contains_key(&profile.partition)).collect()
}

/// The partitions that have rows or were rolled back. The history can lack the profile of any of them.
///
/// Gaps are only sought after a profile of the history or of the `new` ones, so sections that end before all of these are left out.
#[must_use]
pub(crate) fn present(index: &TableIndex, new: &[PartitionProfile]) -> Vec<Partition> {
    let sources = index.groups.loaded().iter().filter(|group| group.rows() > 0).flat_map(|group| &group.sources);
    let mut present: Vec<Partition> = sources.map(|source| &source.partition).chain(&index.held).cloned().collect();
    let profiled = index.profiles.iter().chain(new).filter(|profile| profile.rows > 0);
    let periods = profiled.filter_map(|profile| Period::of(&index.rules.source.columns, &profile.partition));
    let Some(first_day) = periods.map(|period| period.day).min() else { return present };
    for outline in index.groups.unloaded().filter(|outline| outline.totals.last_day >= Some(first_day)) {
        let partitions = outline.partitions.iter().flat_map(|chunk| chunk.unpack());
        present.extend(partitions.filter(|(_, known)| known.has_rows).map(|(partition, _)| partition));
    }
    present
}
