//! Finds the earlier states of a table that a partial rollback goes back to.
//!
//! The record of each kept round has the changes that undo it. Applying these to the index, from the newest round backwards, gives
//! the index as it was before each round. A partition goes back to its state before the last round that changed it, so one request
//! can need several states.

use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::tasks::Restore;
use skein_model::round::{Fingerprint, GroupKind, Partition};

use crate::index::{Known, RoundRecord, TableIndex};

/// An earlier state of the table, and the partitions that go back to it.
#[derive(Debug)]
pub(super) struct EarlierState {
    pub(super) index: TableIndex,
    pub(super) partitions: BTreeSet<Partition>,
    /// The round that followed it. Absent for the table before its first copy.
    pub(super) before_round: Option<u64>,
}

/// The fingerprint of a partition's source files, or `None` if the table does not have the partition.
pub(super) fn fingerprint(partitions: &BTreeMap<Partition, Known>, partition: &Partition) -> Option<Fingerprint> {
    partitions.get(partition).map(|known| known.fingerprint)
}

/// The states for a request, the oldest first. `records` are the kept ones, the newest first; `index` includes them all.
pub(super) fn earlier_states(
    index: &TableIndex,
    records: &[RoundRecord],
    wanted: &Restore,
) -> Result<Vec<EarlierState>, String> {
    // The requested partitions that have no state yet. A request for a round takes them from its record.
    let mut pending = match wanted.round {
        Some(_) => BTreeSet::new(),
        None => requested_partitions(index, records, wanted)?,
    };
    let mut rewind = Rewind::new(index);
    let mut states = Vec::new();

    // Partitions that are removed need no history.
    let records_to_undo = if wanted.remove { &[] } else { records };
    for record in records_to_undo {
        let number = record.number;
        let is_finished = match wanted.round {
            Some(round) => number < round,
            None => pending.is_empty(),
        };
        if is_finished {
            break;
        }
        let changed = rewind.undo(record)?;
        let partitions = if wanted.round == Some(number) { changed.clone() } else { &pending & &changed };
        if let Some((partition, round)) = rewind.later_change(&partitions) {
            return Err(format!("round {round} has changed {} since; roll that back first", index.name(partition)));
        }
        if let Some(partition) = partitions.first() {
            if number > wanted.seen {
                return Err(format!("round {number} has changed {} since the preview", index.name(partition)));
            }
            if wanted.round.is_none()
                && let Some(why) = partitions.iter().find_map(|one| index.ambiguity_of_return(&rewind.index, one))
            {
                return Err(why);
            }
            pending.retain(|partition| !partitions.contains(partition));
            let index = as_round_found_it(&rewind.index, record);
            states.push(EarlierState { index, partitions, before_round: Some(number) });
        }
        rewind.remember(number, changed);
    }

    // The remaining partitions leave the table. Unless the request says so, that is right only if they come from the first copy,
    // which is certain only while the record of every round is kept.
    if let Some(partition) = pending.first() {
        let has_all_records = records.last().is_none_or(|oldest| oldest.number == 1);
        if !wanted.remove && !has_all_records {
            return Err(format!(
                "no kept round has changed {}; --remove takes it out of the table",
                index.name(partition)
            ));
        }
        let mut empty = rewind.index;
        empty.groups.clear();
        states.push(EarlierState { index: empty, partitions: pending, before_round: None });
    }
    if states.is_empty() {
        return Err(format!("round {} is not among the kept ones, or changed no partition", wanted.round.unwrap_or(0)));
    }
    states.reverse();
    Ok(states)
}

/// A copy of the table's index on which rounds are undone, the newest first.
struct Rewind {
    /// The index before the round that was undone last.
    index: TableIndex,
    /// The partitions of `index`.
    partitions: BTreeMap<Partition, Known>,
    /// The partitions of the table as it is now.
    present: BTreeMap<Partition, Known>,
    /// The partitions that the remembered rounds have changed, each with the earliest of the rounds that did so.
    changed_later: BTreeMap<Partition, u64>,
}

impl Rewind {
    fn new(index: &TableIndex) -> Self {
        Self {
            index: index.clone(),
            partitions: index.partitions(),
            present: index.partitions(),
            changed_later: BTreeMap::new(),
        }
    }

    /// Undoes one more round, and returns the partitions that it had added, changed or dropped.
    fn undo(&mut self, record: &RoundRecord) -> Result<BTreeSet<Partition>, String> {
        let number = record.number;
        if record.notes.removes_history() {
            return Err(format!("round {number} masked the table, and its earlier rows have clear values"));
        }
        let undo =
            record.undo.as_ref().ok_or_else(|| format!("round {number} changed the table's columns or rules since"))?;
        for change in undo {
            self.index.change(change);
        }
        let after = std::mem::replace(&mut self.partitions, self.index.partitions());
        // A round without a snapshot has changed no row, even if its partitions have other source files.
        if record.staged.is_none() {
            return Ok(BTreeSet::new());
        }
        let before = &self.partitions;
        let differs = |partition: &&Partition| fingerprint(before, partition) != fingerprint(&after, partition);
        Ok(before.keys().chain(after.keys()).filter(differs).cloned().collect())
    }

    /// One of `partitions` that a later round has changed again, and the number of that round.
    fn later_change<'a>(&self, partitions: &'a BTreeSet<Partition>) -> Option<(&'a Partition, u64)> {
        partitions.iter().find_map(|partition| Some((partition, *self.changed_later.get(partition)?)))
    }

    /// Remembers the changes of the round that was undone last, which stand in the way of rolling back an earlier one.
    fn remember(&mut self, number: u64, changed: BTreeSet<Partition>) {
        self.changed_later.extend(changed.into_iter().map(|partition| (partition, number)));
        // The changes of a partition cancel out if it is now as it was before this round, for example after a rollback.
        self.changed_later
            .retain(|partition, _| fingerprint(&self.present, partition) != fingerprint(&self.partitions, partition));
    }
}

/// The index before a round, with the data files that the round found in the table.
///
/// Before the round, other writers may have compacted files, or undone a compaction that had mixed in their own rows. The round
/// recorded that as its first change. The files that those writers replaced may be deleted, so a rollback must not return to them.
fn as_round_found_it(before: &TableIndex, record: &RoundRecord) -> TableIndex {
    let mut regrouped = before.clone();
    if let Some(change) = record.changes.first() {
        regrouped.change(change);
    }
    let is_compacted = record.has_compaction && mixed_groups(&regrouped) == mixed_groups(before);
    let is_unmixed = mixed_groups(&regrouped) < mixed_groups(before);
    if (is_compacted || is_unmixed) && fingerprints(&regrouped) == fingerprints(before) {
        regrouped
    } else {
        before.clone()
    }
}

/// Counts the groups whose files also have rows of other writers, or whose rows are lost.
fn mixed_groups(index: &TableIndex) -> usize {
    index.groups.iter().filter(|group| group.is_mixed() || group.kind == GroupKind::Lost).count()
}

fn fingerprints(index: &TableIndex) -> Vec<(Partition, Fingerprint)> {
    index.partitions().into_iter().map(|(partition, known)| (partition, known.fingerprint)).collect()
}

/// Resolves the names in a request.
fn requested_partitions(
    index: &TableIndex,
    records: &[RoundRecord],
    wanted: &Restore,
) -> Result<BTreeSet<Partition>, String> {
    let mut groups: Vec<_> = index.groups.iter().collect();
    // A partition that a kept round has dropped can be brought back, but cannot be removed.
    if !wanted.remove {
        let undoing = records.iter().flat_map(|record| record.undo.iter().flatten());
        groups.extend(undoing.flat_map(|change| &change.added));
    }
    let sources = groups.into_iter().flat_map(|group| &group.sources);
    let partitions: BTreeSet<&Partition> = sources.map(|source| &source.partition).collect();
    if let Some(why) = index.ambiguity(&wanted.partitions, partitions.iter().copied()) {
        return Err(format!("{why}; roll back a round with --round, or the whole table"));
    }
    let by_name: BTreeMap<String, &Partition> =
        partitions.into_iter().map(|partition| (index.name(partition), partition)).collect();

    let mut requested = BTreeSet::new();
    for name in &wanted.partitions {
        let Some(&partition) = by_name.get(name) else {
            let example = by_name.keys().next_back().map(|known| format!("; one is {known}"));
            return Err(format!("the table has no partition {name}{}", example.unwrap_or_default()));
        };
        if index.held.contains(partition) && !wanted.remove {
            return Err(format!(
                "{name} is rolled back already; --round goes further back, and --remove takes it out of the table"
            ));
        }
        requested.insert(partition.clone());
    }
    Ok(requested)
}
