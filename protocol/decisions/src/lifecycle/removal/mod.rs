//! Counts the rows that a round takes out of a table, and decides which removals a person must approve.

mod displacement;
mod keys;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use skein_ledger::entry::RulesApproval;
use skein_model::data_plane::FileDelta;
use skein_model::hash::Hash256;
use skein_model::lifecycle::{FileGroup, GroupKind, GroupSource, Partition, PlannedRound, TargetFile};
use skein_model::shown;
use skein_policy::{Approval, Percent};

pub use displacement::Displacement;
pub use keys::{DisplacedKeys, KeyCounts};

/// The rows that a round takes out of a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RowRemoval {
    /// The rows by which the table's partitions shrink.
    pub rows: u64,
    /// The table's rows before the round.
    pub rows_before: u64,
    /// Whether a rollback of the round brings them back.
    pub is_reversible: bool,
}

impl RowRemoval {
    /// Compares each Iceberg partition before and after. The result is at least `lost_in_source`, by which the source's
    /// partitions shrink, because the table may be partitioned otherwise. `None` if no row is removed.
    ///
    /// Suppose that a round rewrites Monday from 100 rows to 90, drops Tuesday's 100, and adds 500 for Wednesday. It removes 110
    /// rows: those that are written again do not count, and a new partition does not make up for a lost one.
    pub(super) fn of(delta: &FileDelta, lost_in_source: u64, rows_after: u64, is_reversible: bool) -> Option<Self> {
        let mut losses: BTreeMap<&str, u64> = BTreeMap::new();
        let mut rows_before = rows_after;
        for file in &delta.removed {
            *losses.entry(&file.partition).or_default() += file.rows;
            rows_before += file.rows;
        }
        for file in delta.added.iter().map(TargetFile::of) {
            if let Some(loss) = losses.get_mut(file.partition.as_str()) {
                *loss = loss.saturating_sub(file.rows);
            }
            rows_before = rows_before.saturating_sub(file.rows);
        }
        let rows = losses.values().sum::<u64>().max(lost_in_source);
        (rows > 0).then_some(Self { rows, rows_before, is_reversible })
    }

    /// Whether people are told of it, whatever the policy allows.
    #[must_use]
    pub fn is_large(&self) -> bool {
        u128::from(self.rows) * 100 > u128::from(self.rows_before) * u128::from(Approval::LARGE_REMOVAL_PERCENT)
    }

    /// For example, `950 of 1,000 rows (95 %)`.
    #[must_use]
    pub fn share(&self) -> String {
        let percent = u128::from(self.rows) * 100 / u128::from(self.rows_before.max(1));
        format!("{} of {} ({percent} %)", shown::number(self.rows), shown::counted(self.rows_before, "row"))
    }

    /// The approval that `round` needs under `limit`, besides `planned`, the approval of its plan. An approval holds for one round
    /// and these counts, also if that round is planned again.
    #[must_use]
    pub fn approval(&self, round: &PlannedRound, limit: Percent, planned: &RulesApproval) -> Option<RulesApproval> {
        // A person who has approved the dropped partitions is not asked again about their rows.
        let only_drops =
            self.is_reversible && round.partitions.changed.is_empty() && !round.partitions.dropped.is_empty();
        if limit.allows(self.rows, self.rows_before) || only_drops && planned.question.is_some() {
            return None;
        }
        let key = Hash256::of_document(&(round.base.uuid, round.number, self)).expect("numbers have a JSON form");
        let question = format!("it would remove {}, and approval.maxRemovedPercent is {}", self.share(), limit.value());
        Some(RulesApproval { key, are_new: false, question: Some(question) })
    }
}

/// The rows by which changed source partitions shrink when the `added` groups replace the `removed` ones.
pub(super) fn shrunk_rows(removed: &[FileGroup], added: &[FileGroup], is_changed: impl Fn(&Partition) -> bool) -> u64 {
    let after = rows_by_partition(added);
    let changed = rows_by_partition(removed).into_iter().filter(|(partition, _)| is_changed(partition));
    changed.map(|(partition, rows)| rows.saturating_sub(after.get(partition).copied().unwrap_or(0))).sum()
}

fn rows_by_partition(groups: &[FileGroup]) -> BTreeMap<&Partition, u64> {
    let mut rows = BTreeMap::new();
    for group in groups.iter().filter(|group| group.kind == GroupKind::Copied) {
        for source in &group.sources {
            *rows.entry(&source.partition).or_default() +=
                if group.sources.len() == 1 { group.rows() } else { kept_rows(source) };
        }
    }
    rows
}

fn kept_rows(source: &GroupSource) -> u64 {
    source.counts.as_ref().map_or(0, |one| one.read.saturating_sub(one.filtered + one.cleaned + one.rejected))
}

/// The rows that a group has of dropped source partitions.
pub(super) fn dropped_rows(group: &FileGroup, is_dropped: impl Fn(&Partition) -> bool) -> u64 {
    if group.kind != GroupKind::Copied {
        return 0;
    }
    let dropped: Vec<_> = group.sources.iter().filter(|source| is_dropped(&source.partition)).collect();
    if !dropped.is_empty() && dropped.len() == group.sources.len() {
        return group.rows();
    }
    dropped.into_iter().map(kept_rows).sum::<u64>().min(group.rows())
}
