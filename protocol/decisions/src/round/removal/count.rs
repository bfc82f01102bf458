//! Counts the rows that the finished batches of a run take out of their table.

use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::entry::{RemovalBound, RulesApproval};
use skein_model::data_plane::FileDelta;
use skein_model::hash::Hash256;
use skein_model::note::{NoteKind, RoundNote};
use skein_model::plan::change::ChangeMode;
use skein_model::plan::{Plan, PlanKind};
use skein_model::round::{
    FileGroup, FileId, GroupKind, GroupSource, Partition, SourceListing, TargetFile, partition_name,
};
use skein_model::source::SourceFiles;
use skein_policy::Policy;

use super::RowBalance;
use crate::index::CopiedPartitions;
use crate::index::record::RowRemoval;
use crate::round::outcome::RoundOutcome;

/// Limits the size of an approval in the ledger. The losses of further partitions must stay exactly as they were approved.
const MAX_RECORDED_LOSSES: usize = 1_000;

impl RoundOutcome {
    /// `None` for a run that copies nothing from the source, such as a rollback or a compaction.
    #[must_use]
    pub fn balance(&self, plan: &Plan, policy: &Policy) -> Option<RowBalance> {
        let round = match plan.kind() {
            PlanKind::FirstCopy => None,
            PlanKind::Update(round) => Some(round),
            _ => return None,
        };
        // The plan has no mode if the migration has created its table, but an append is one all the same.
        let mode = plan.change_mode().or(policy.spec.target.change_mode());
        let removed: u64 = self.target.removed.iter().map(|file| file.rows).sum();
        let added: u64 = self.target.added.iter().map(|file| file.rows).sum();
        let (rows_after, _) = self.index.size();
        let displaced = if mode == Some(ChangeMode::ReplacePartitions) { self.displaced_rows() } else { 0 };
        let mut balance = RowBalance {
            removal: RowRemoval {
                rows: displaced,
                rows_before: (rows_after + removed).saturating_sub(added),
                ..RowRemoval::default()
            },
            net_loss: removed.saturating_sub(added),
            net_gain: added.saturating_sub(removed),
            mode,
            earlier_loss: self.index.unapproved_loss,
            ..RowBalance::default()
        };
        let Some(round) = round else {
            // The partitions that a load adds do not make up for those of others that it shrinks.
            if displaced > 0 {
                balance.net_loss = lost_in_partitions(&self.target);
                balance.net_gain = 0;
            }
            return Some(balance);
        };
        balance.displaced = displaced;

        let names: BTreeSet<&String> = round.partitions.dropped.iter().collect();
        let is_dropped = |partition: &Partition| !names.is_empty() && names.contains(&self.index.name(partition));
        let dropped: u64 = self.removed_groups.iter().map(|group| dropped_rows(group, is_dropped)).sum();
        // The table may be partitioned otherwise than its source, so both are compared.
        let lost_in_source = dropped + self.source_losses(&round.partitions.changed).values().sum::<u64>();
        let removal = &mut balance.removal;
        removal.rows = lost_in_partitions(&self.target).max(lost_in_source).max(displaced);
        if mode == Some(ChangeMode::Append) && removed > 0 {
            let is_returning = self.loaded.returning();
            let vanished = vanished_rows(&self.removed_groups, self.added_groups(), &plan.source.files, &is_returning);
            removal.is_upper_bound = vanished.is_upper_bound && vanished.rows > removal.rows;
            removal.rows = removal.rows.max(vanished.rows);
        }
        // An adopted file leaves the table because the source has deleted or overwritten it.
        let has_adopted = self.target.removed.iter().any(|file| self.index.is_shared(file));
        removal.is_reversible = self.can_be_undone() && round.partitions.count() > 0 && !has_adopted;

        // A plan with a question has run only because a person has approved it, with its dropped partitions.
        if plan.notes.kinds().any(|kind| matches!(kind, NoteKind::Round(RoundNote::Question { .. }))) {
            balance.approved = dropped;
            balance.earlier_loss = 0;
        }
        Some(balance)
    }

    /// The rows by which each of the `changed` source partitions shrinks, if it does.
    fn source_losses(&self, changed: &[String]) -> BTreeMap<&Partition, u64> {
        let changed = BTreeSet::from_iter(changed);
        let after = rows_by_partition(self.added_groups());
        let mut losses = rows_by_partition(&self.removed_groups);
        losses.retain(|partition, rows| {
            *rows = rows.saturating_sub(after.get(partition).copied().unwrap_or(0));
            *rows > 0 && changed.contains(&self.index.name(partition))
        });
        losses
    }

    /// The approval of the run's removal. If the run is planned again, it holds for the same files and partitions, provided
    /// that no partition loses more rows.
    #[must_use]
    pub fn removal_approval(&self, plan: &Plan, question: String) -> RulesApproval {
        let files: BTreeSet<&String> = self.target.removed.iter().map(|file| &file.location).collect();
        let number = plan.round().map(|round| round.number);
        let in_target = target_losses(&self.target);
        let in_source = plan.round().map(|round| self.source_losses(&round.partitions.changed)).unwrap_or_default();
        let dropped = plan.round().map(|round| &round.partitions.dropped);
        let partitions = (Vec::from_iter(in_target.keys()), Vec::from_iter(in_source.keys()), dropped);
        let mut fixed_losses: [Vec<u64>; 2] =
            [in_source.values().copied().collect(), in_target.values().copied().collect()];
        let mut losses = Vec::new();
        for of_side in &mut fixed_losses {
            losses.extend(of_side.split_off(of_side.len().saturating_sub(MAX_RECORDED_LOSSES)));
        }
        let bound = RemovalBound {
            files: Hash256::of_document(&(number, files, partitions, fixed_losses))
                .expect("locations and numbers have a JSON form"),
            rows: self.removal.map_or(0, |removal| removal.rows),
            losses,
        };
        let added: u64 = self.target.added.iter().map(|file| file.rows).sum();
        let key = Hash256::of_document(&(&bound, added)).expect("locations and numbers have a JSON form");
        RulesApproval { key, are_new: false, question: Some(question), removal: Some(bound) }
    }

    /// Whether the source has changed again in a partition from which the run may remove rows, as when a dropped one is back.
    #[must_use]
    pub fn is_overtaken(&self, plan: &Plan, listing: &SourceListing) -> bool {
        let mut differing = CopiedPartitions::of(&self.index).changed(listing).into_iter();
        let Some(round) = plan.round() else {
            let read = plan.source.files.partitions();
            return differing.any(|partition| read.contains(&partition));
        };
        let names: BTreeSet<&String> = round.partitions.changed.iter().chain(&round.partitions.dropped).collect();
        differing.any(|partition| names.contains(&partition_name(&plan.source.columns, &partition)))
    }
}

/// The rows by which the Iceberg partitions shrink.
///
/// Suppose that a round rewrites Monday from 100 rows to 90, drops Tuesday's 100, and adds 500 for Wednesday. That is 110 rows.
pub(super) fn lost_in_partitions(delta: &FileDelta) -> u64 {
    target_losses(delta).values().sum()
}

fn target_losses(delta: &FileDelta) -> BTreeMap<&str, u64> {
    let mut losses: BTreeMap<&str, u64> = BTreeMap::new();
    for file in &delta.removed {
        *losses.entry(&file.partition).or_default() += file.rows;
    }
    if losses.is_empty() {
        return losses;
    }
    for file in delta.added.iter().map(TargetFile::of) {
        if let Some(loss) = losses.get_mut(file.partition.as_str()) {
            *loss = loss.saturating_sub(file.rows);
        }
    }
    losses.retain(|_, rows| *rows > 0);
    losses
}

/// The rows of the source files that a round no longer copies, because they are gone or have changed. A file that was only renamed
/// or written again has the checksum of its earlier rows.
pub(super) fn vanished_rows(
    removed: &[FileGroup],
    added: &[FileGroup],
    read: &SourceFiles,
    is_returning: &dyn Fn(FileId) -> bool,
) -> RowRemoval {
    let is_copied = |group: &&FileGroup| group.kind == GroupKind::Copied;
    let removed = removed.iter().filter(is_copied);
    let added = added.iter().filter(is_copied);
    let known: BTreeSet<&FileId> = removed.clone().flat_map(FileGroup::source_files).collect();
    let mut staying: BTreeSet<&FileId> = added.clone().flat_map(FileGroup::source_files).collect();
    staying.extend(known.iter().copied().filter(|file| is_returning(**file)));
    let with_new_files = added.clone().filter(|group| group.source_files().any(|file| !known.contains(file)));
    let mut new_sums: Vec<_> = with_new_files.filter_map(|group| group.sum).collect();
    let mut incomplete = Vec::new();
    for group in removed.clone().filter(|group| group.source_files().any(|file| !staying.contains(file))) {
        match new_sums.iter().position(|sum| Some(*sum) == group.sum) {
            Some(equal) => _ = new_sums.swap_remove(equal),
            None => incomplete.push(group),
        }
    }
    let mut vanished = RowRemoval { rows: incomplete.iter().map(|group| group.rows()).sum(), ..RowRemoval::default() };
    if !incomplete.into_iter().flat_map(FileGroup::source_files).any(|file| staying.contains(file)) {
        return vanished;
    }
    // A group does not count the rows of each source file. But the rows that are copied again are all that are written, less
    // those of the new files.
    let new_rows: Option<u64> = read.iter().filter(|file| !known.contains(&file.id())).map(|file| file.rows).sum();
    match new_rows {
        Some(new_rows) => {
            let copied_again = added.map(FileGroup::rows).sum::<u64>().saturating_sub(new_rows);
            vanished.rows = vanished.rows.min(removed.map(FileGroup::rows).sum::<u64>().saturating_sub(copied_again));
        }
        None => vanished.is_upper_bound = true,
    }
    vanished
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
pub(crate) fn dropped_rows(group: &FileGroup, is_dropped: impl Fn(&Partition) -> bool) -> u64 {
    if group.kind != GroupKind::Copied {
        return 0;
    }
    let dropped: Vec<_> = group.sources.iter().filter(|source| is_dropped(&source.partition)).collect();
    if !dropped.is_empty() && dropped.len() == group.sources.len() {
        return group.rows();
    }
    dropped.into_iter().map(kept_rows).sum::<u64>().min(group.rows())
}
