//! The guard's rules on partitions and rows.
//!
//! A partition counts as changed when the table has the rows of other source files afterwards. Writing the rows of the same
//! source files again, as a compaction or a rule against duplicates does, changes no partition.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::defects::{self, Defect};
use skein_model::plan::Rule;
use skein_model::plan::change::ChangeMode;
use skein_model::problem::Problem;
use skein_model::round::{FileGroup, FileId, GroupId, GroupKind, Partition};

use super::{CommitOrder, FinishedChange, OrderScope, refuse_for};

/// The source files whose rows some groups hold in one partition.
#[derive(Debug, Default, PartialEq, Eq)]
struct Origins {
    files: BTreeSet<FileId>,
    /// A transactional table deletes rows without changing its data files. Only the context shows that.
    contexts: BTreeSet<u64>,
}

/// A partition with other origins after the change than before.
struct ChangedPartition {
    name: String,
    is_held: bool,
    loses_files: bool,
}

pub(super) fn check(order: &CommitOrder, change: FinishedChange<'_>) -> Result<(), Problem> {
    let why = unseen_partition(change)
        .or_else(|| beyond_scope(&order.scope, change))
        .or_else(|| after_cutover(order, change))
        .or_else(|| harm_to_other_writers(change));
    refuse_for(why)
}

/// Why the other rules cannot judge the change: they need every group of each partition that it touches.
fn unseen_partition(change: FinishedChange<'_>) -> Option<String> {
    let mut touched = change.removed.iter().chain(change.added).flat_map(|group| &group.sources);
    let unseen = touched.find(|source| !change.index.groups.covers(&source.partition))?;
    Some(format!(
        "it touches the partition {}, whose part of the index was not read",
        change.index.name(&unseen.partition)
    ))
}

fn origins<'a>(
    groups: impl Iterator<Item = &'a FileGroup>,
    is_wanted: impl Fn(&Partition) -> bool,
) -> BTreeMap<&'a Partition, Origins> {
    let mut all: BTreeMap<&Partition, Origins> = BTreeMap::new();
    for source in groups.flat_map(|group| &group.sources).filter(|source| is_wanted(&source.partition)) {
        let of_partition = all.entry(&source.partition).or_default();
        of_partition.files.extend(&source.files);
        of_partition.contexts.insert(source.context);
    }
    all
}

fn changed_partitions(change: FinishedChange<'_>) -> Vec<ChangedPartition> {
    let exchanged = change.removed.iter().chain(change.added).flat_map(|group| &group.sources);
    let touched: BTreeSet<&Partition> = exchanged.map(|source| &source.partition).collect();
    let added: BTreeSet<GroupId> = change.added.iter().map(|group| group.id).collect();
    let kept = change.index.groups.loaded().iter().filter(|group| !added.contains(&group.id));
    let before = origins(kept.chain(change.removed), |partition| touched.contains(partition));
    let after = origins(change.index.groups.loaded().iter(), |partition| touched.contains(partition));

    let nothing = Origins::default();
    let mut changed = Vec::new();
    for partition in touched.iter().copied() {
        let old = before.get(partition).unwrap_or(&nothing);
        let new = after.get(partition).unwrap_or(&nothing);
        if old != new {
            changed.push(ChangedPartition {
                name: change.index.name(partition),
                is_held: change.index.held.contains(partition),
                loses_files: !old.files.is_subset(&new.files),
            });
        }
    }
    changed
}

/// Why the change touches a partition that the request, or the round's own description, leaves out.
fn beyond_scope(scope: &OrderScope, change: FinishedChange<'_>) -> Option<String> {
    // A first copy has no partitions that it could spare.
    let round = change.plan.round()?;
    let announced: BTreeSet<&str> = round.partitions.each().map(|(_, name)| name).collect();
    let mut seen = BTreeSet::new();
    for ChangedPartition { name, is_held, loses_files } in changed_partitions(change) {
        let is_requested = match scope {
            OrderScope::All => true,
            OrderScope::NotHeld => !is_held || defects::is(Defect::RollbackUndone),
            OrderScope::Nothing => false,
            OrderScope::RollbackOfRound(names) => names.contains(&name),
            OrderScope::LateWrites(names) if names.is_empty() => true,
            // A name in a request stands for one partition.
            OrderScope::Rollback(names) | OrderScope::LateWrites(names) => {
                names.contains(&name) && seen.insert(name.clone())
            }
        };
        if !is_requested {
            return Some(format!("it would change the partition {name}, which was not requested"));
        }
        // Approvals and the limit on dropped partitions go by what the round announces.
        if loses_files && !announced.contains(name.as_str()) {
            return Some(format!("it would remove rows of the partition {name}, which its plan does not name"));
        }
    }
    None
}

/// Why the change does more than add late rows to a table that has been cut over.
fn after_cutover(order: &CommitOrder, change: FinishedChange<'_>) -> Option<String> {
    if !matches!(order.scope, OrderScope::LateWrites(_)) {
        let changes_files = !change.target.is_empty() || !change.rejects.is_empty();
        let why = "the table has been cut over, and no copy of late writes was requested";
        return (order.is_cut_over && changes_files).then(|| why.to_owned());
    }
    let read_again = origins(change.added.iter(), |_| true);
    for (partition, old) in origins(change.removed.iter(), |_| true) {
        let is_kept = read_again
            .get(partition)
            .is_some_and(|new| old.files.is_subset(&new.files) && old.contexts == new.contexts);
        if !is_kept {
            return Some(format!("it would remove rows of {} after the cut-over", change.index.name(partition)));
        }
    }
    // Under these rules a late row may take the place of an earlier one.
    let replaces_by_key =
        change.plan.rules.iter().any(|planned| matches!(planned.rule, Rule::KeepOne { .. } | Rule::Upsert { .. }));
    let removed = copied_rows(change.removed);
    let added = copied_rows(change.added);
    (added < removed && !replaces_by_key)
        .then(|| format!("it would replace {removed} rows by {added} after the cut-over"))
}

fn copied_rows(groups: &[FileGroup]) -> u64 {
    groups.iter().filter(|group| group.kind == GroupKind::Copied).map(FileGroup::rows).sum()
}

/// Why the change removes a file of another writer that `target.ifExists` does not allow it to replace.
fn harm_to_other_writers(change: FinishedChange<'_>) -> Option<String> {
    let copied = change.added.iter().filter(|group| group.kind == GroupKind::Copied);
    let written: BTreeSet<&String> = copied.flat_map(|group| &group.files).map(|file| &file.partition).collect();
    let of_others = change.removed.iter().filter(|group| group.kind == GroupKind::Others);
    let file = of_others.flat_map(|group| &group.files).find(|file| match change.plan.write_mode() {
        ChangeMode::Append => true,
        ChangeMode::ReplacePartitions => !written.contains(&file.partition),
        ChangeMode::Upsert => false,
    })?;
    Some(format!("it would remove {}, which has rows of another writer", file.location))
}
