//! Finds in a table's kept rounds the earlier states that a rollback goes back to.

use std::collections::{BTreeMap, BTreeSet};

use crate::ledger::tasks::Restore;
use crate::lifecycle::index::Known;
use crate::lifecycle::{Fingerprint, GroupKind, Partition, RoundRecord, TableIndex};

/// An earlier state of the table, and the partitions that go back to it.
#[derive(Debug)]
pub(super) struct EarlierState {
    pub(super) index: TableIndex,
    pub(super) partitions: BTreeSet<Partition>,
    /// The round that followed it. Absent for the table before its first copy.
    pub(super) before_round: Option<u64>,
}

pub(super) fn fingerprint(all: &BTreeMap<Partition, Known>, one: &Partition) -> Option<Fingerprint> {
    all.get(one).map(|known| known.fingerprint)
}

/// The states for a request, the oldest first. `records` are the kept ones, the newest first; `index` includes them all.
pub(super) fn earlier_states(
    index: &TableIndex,
    records: &[RoundRecord],
    wanted: &Restore,
) -> Result<Vec<EarlierState>, String> {
    let mut open = if wanted.round.is_some() { BTreeSet::new() } else { find(index, records, wanted)? };
    let mut states = Vec::new();
    let mut before = index.clone();
    let mut later = BTreeMap::<Partition, u64>::new();
    let now = index.partitions();
    for record in if wanted.remove { &[] } else { records } {
        if open.is_empty() && wanted.round.is_none_or(|round| record.number < round) {
            break;
        }
        let number = record.number;
        let after = before.partitions();
        let undo =
            record.undo.as_ref().ok_or_else(|| format!("round {number} changed the table's columns or rules since"))?;
        undo.iter().for_each(|change| before.change(change));
        let earlier = before.partitions();
        let mut changed: BTreeSet<Partition> = BTreeSet::new();
        if record.staged.is_some() {
            let all = earlier.keys().chain(after.keys());
            changed.extend(all.filter(|one| fingerprint(&earlier, one) != fingerprint(&after, one)).cloned());
        }
        let taken = if wanted.round == Some(number) { changed.clone() } else { &open & &changed };
        if let Some((partition, round)) = taken.iter().find_map(|one| Some((one, later.get(one)?))) {
            return Err(format!("round {round} has changed {} since; roll that back first", index.name(partition)));
        }
        if let Some(partition) = taken.first() {
            if number > wanted.seen {
                return Err(format!("round {number} has changed {} since the preview", index.name(partition)));
            }
            open.retain(|partition| !taken.contains(partition));
            states.push(EarlierState {
                index: as_found(&before, record),
                partitions: taken,
                before_round: Some(number),
            });
        }
        // A partition that is back at its state after this round has no later change.
        later.extend(changed.into_iter().map(|one| (one, number)));
        later.retain(|one, _| fingerprint(&now, one) != fingerprint(&earlier, one));
    }
    if let Some(partition) = open.first() {
        if !wanted.remove && records.last().is_some_and(|oldest| oldest.number != 1) {
            return Err(format!(
                "no kept round has changed {}; --remove takes it out of the table",
                index.name(partition)
            ));
        }
        before.groups.clear();
        states.push(EarlierState { index: before, partitions: open, before_round: None });
    }
    if states.is_empty() {
        return Err(format!("round {} is not among the kept ones, or changed no partition", wanted.round.unwrap_or(0)));
    }
    states.reverse();
    Ok(states)
}

/// The index before a round. If others had compacted files, or undone a compaction with their own rows, it has the files that
/// the round found: those that they replaced may be deleted.
fn as_found(before: &TableIndex, record: &RoundRecord) -> TableIndex {
    let mixed = |index: &TableIndex| {
        index.groups.iter().filter(|group| group.is_mixed() || group.kind == GroupKind::Lost).count()
    };
    let fingerprints = |index: &TableIndex| -> Vec<(Partition, Fingerprint)> {
        index.partitions().into_iter().map(|(partition, known)| (partition, known.fingerprint)).collect()
    };
    let mut regrouped = before.clone();
    record.changes.first().into_iter().for_each(|change| regrouped.change(change));
    let is_compacted = record.has_compaction && mixed(&regrouped) == mixed(before);
    let is_unmixed = mixed(&regrouped) < mixed(before);
    if (is_compacted || is_unmixed) && fingerprints(&regrouped) == fingerprints(before) {
        regrouped
    } else {
        before.clone()
    }
}

/// The partitions that a request names: those of the table, or ones that a kept round has dropped.
fn find(index: &TableIndex, records: &[RoundRecord], wanted: &Restore) -> Result<BTreeSet<Partition>, String> {
    let undone = records.iter().flat_map(|record| record.undo.iter().flatten()).flat_map(|change| &change.added);
    let sources = index.groups.iter().chain(undone.filter(|_| !wanted.remove)).flat_map(|group| &group.sources);
    let partitions: BTreeSet<&Partition> = sources.map(|source| &source.partition).collect();
    if let Some(why) = index.ambiguity(&wanted.partitions, partitions.iter().copied()) {
        return Err(format!("{why}; roll back a round with --round, or the whole table"));
    }
    let known: BTreeMap<String, &Partition> =
        partitions.into_iter().map(|partition| (index.name(partition), partition)).collect();
    let one = |name: &String| match known.get(name) {
        Some(partition) if index.held.contains(*partition) && !wanted.remove => Err(format!(
            "{name} is rolled back already; --round goes further back, and --remove takes it out of the table"
        )),
        Some(partition) => Ok((*partition).clone()),
        None => Err(format!(
            "the table has no partition {name}{}",
            known.keys().next_back().map(|one| format!("; one is {one}")).unwrap_or_default()
        )),
    };
    wanted.partitions.iter().map(one).collect()
}
