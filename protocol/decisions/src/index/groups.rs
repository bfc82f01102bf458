//! Makes the groups of an index: those that a plan's batches wrote, and those of other writers that they displace.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::data_plane::{BatchResult, StagedFile};
use skein_model::hash::Hash256;
use skein_model::ids::{Run, TableName};
use skein_model::plan::change::ChangeMode;
use skein_model::plan::{Batch, Plan};
use skein_model::round::{
    FileDigest, FileGroup, FileId, FileShare, GroupChange, GroupId, GroupKind, GroupSource, LocationKey, Partition,
    TargetFile,
};
use skein_model::sums::{RowCounts, RowSum, Sum128};

use super::TableIndex;

// Each step of a run numbers its groups in a range of its own. Batches begin at 0.
pub(crate) const FIRST_UNMIXED: u32 = 1 << 29;
pub(crate) const STRAYS: u32 = (1 << 30) - 1;
pub(crate) const STRAY_REJECTS: u32 = STRAYS - 1;
pub(crate) const FIRST_RESTORED: u32 = 1 << 30;
pub(crate) const FIRST_OF_OTHERS: u32 = 1 << 31;
pub(crate) const FIRST_OF_OTHERS_IN_REJECTS: u32 = 3 << 30;

/// A group for each file, numbered from `first` on.
pub(crate) fn one_for_each<'a>(
    first: GroupId,
    kind: GroupKind,
    files: impl IntoIterator<Item = &'a TargetFile>,
) -> Vec<FileGroup> {
    let group = |(number, file): (u32, &TargetFile)| FileGroup::new(GroupId(first.0, number), kind, vec![file.clone()]);
    (first.1..).zip(files).map(group).collect()
}

/// The change of `index` by the [joined](crate::packing::joined) results of a plan. `taken` are the Iceberg partitions that have Skein's rows
/// already: a replacement displaces others only when it first writes to a partition.
pub(crate) fn change_by_batches(
    index: &TableIndex,
    taken: &BTreeSet<String>,
    plan: &Plan,
    run: Run,
    results: &[BatchResult],
) -> GroupChange {
    let contexts: BTreeMap<Partition, u64> = match &plan.follow {
        Some(follow) => follow.contexts.iter().cloned().collect(),
        None => plan.partitions().into_iter().map(|(partition, files)| (partition, files.context)).collect(),
    };
    let sums = FileSums::of(plan, results);
    let mut added = Vec::new();
    for (batch, result) in crate::packing::units(plan).zip(results) {
        if result.replaced.is_some() {
            let carried = |file| FileGroup::new(GroupId(run, 0), GroupKind::Carried, vec![TargetFile::of(file)]);
            added.extend(result.files.iter().map(carried));
        } else {
            let sums = FileSums::are_in(result).then_some(&sums);
            added.extend(groups_of_batch(plan, sources_of(plan, batch, &contexts, sums), result));
        }
    }
    for (number, group) in (0..).zip(&mut added) {
        group.id = GroupId(run, number);
    }
    let mut change = GroupChange { removed: Vec::new(), added };
    displace(&mut change, index, taken, plan, results);
    change
}

fn displace(
    change: &mut GroupChange,
    index: &TableIndex,
    taken: &BTreeSet<String>,
    plan: &Plan,
    results: &[BatchResult],
) {
    let mut written = BTreeSet::new();
    if plan.write_mode() == ChangeMode::ReplacePartitions {
        let copied = change.added.iter().filter(|group| group.kind == GroupKind::Copied);
        written.extend(copied.flat_map(|group| &group.files).map(|file| file.partition.clone()));
        written.retain(|partition| !taken.contains(partition));
    }
    let positions = results.iter().flat_map(|result| result.replaced.iter().flatten());
    let rewritten: BTreeSet<LocationKey> =
        positions.filter_map(|position| plan.found_files().get(*position as usize)).map(TargetFile::key).collect();
    if written.is_empty() && rewritten.is_empty() {
        return;
    }
    let leaves = |file: &TargetFile| written.contains(&file.partition) || rewritten.contains(&file.key());
    for group in index.groups.iter().filter(|group| !group.kind.is_of_source() && group.files.iter().any(leaves)) {
        match group.kind {
            GroupKind::Others => change.replace(group.to_kind(GroupKind::Displaced)),
            // The displaced files that it was made of have its rows.
            GroupKind::Carried => change.removed.push(group.id),
            _ => {}
        }
    }
}

fn sources_of(
    plan: &Plan,
    batch: &Batch,
    contexts: &BTreeMap<Partition, u64>,
    sums: Option<&FileSums>,
) -> Vec<GroupSource> {
    let mut read: BTreeMap<&Partition, BTreeMap<FileId, u32>> = BTreeMap::new();
    let files = &plan.source.files;
    for input in batch.inputs.iter().filter(|input| (input.file as usize) < files.len()) {
        let position = input.file as usize;
        read.entry(files.partition_at(position)).or_default().insert(files.at(position).id(), input.file);
    }
    let source = |(partition, files): (&Partition, BTreeMap<FileId, u32>)| GroupSource {
        context: contexts.get(partition).copied().unwrap_or(0),
        partition: partition.clone(),
        digests: files.values().filter_map(|position| sums?.digest(plan, *position)).collect(),
        files: files.into_keys().collect(),
        counts: None,
    };
    read.into_iter().map(source).collect()
}

/// The groups of one batch, without their ids.
fn groups_of_batch(plan: &Plan, mut sources: Vec<GroupSource>, result: &BatchResult) -> Vec<FileGroup> {
    let written = |kind, files, shares| Written { kind, files, shares, result };
    let reject_shares = (result.reject_shares.len() == result.rejects.len()).then_some(&result.reject_shares[..]);
    let mut rejected = written(GroupKind::Rejected, &result.rejects, reject_shares).groups(sources.clone(), None);
    rejected.retain(|group| !group.files.is_empty());

    let evidence = &result.evidence;
    let counts: BTreeMap<&Partition, &RowCounts> = result.counts.iter().map(|(one, counts)| (one, counts)).collect();
    for source in &mut sources {
        source.counts = Some(counts.get(&source.partition).copied().cloned().unwrap_or_default());
    }
    // Nodes of format 7 count only the whole batch.
    if let Some(first) = sources.first_mut().filter(|_| counts.is_empty()) {
        let columns = if plan.checks.invalid_utf8_percent.is_some() { &evidence.columns[..] } else { &[] };
        first.counts = Some(RowCounts::of(evidence.source.rows, &evidence.removed, columns));
    }
    let sum = (plan.checks.batch_checksum && evidence.summed).then_some(evidence.found.sum);
    let mut groups = written(GroupKind::Copied, &result.files, result.follow.as_deref()).groups(sources, sum);
    groups.append(&mut rejected);
    groups
}

/// The files that a batch wrote to one output.
struct Written<'a> {
    kind: GroupKind,
    files: &'a [StagedFile],
    /// Absent if the files mix source partitions.
    shares: Option<&'a [FileShare]>,
    result: &'a BatchResult,
}

impl Written<'_> {
    /// One group for each source, or one for all, with `sum`, if the files mix them.
    fn groups(&self, sources: Vec<GroupSource>, sum: Option<Sum128>) -> Vec<FileGroup> {
        let Some(shares) = self.shares else { return vec![self.group(sources, self.files.iter().collect(), sum)] };
        let mut written: BTreeMap<&Partition, (Vec<&StagedFile>, u128)> = BTreeMap::new();
        for (file, FileShare { partition, sum }) in self.files.iter().zip(shares) {
            let (files, total) = written.entry(partition).or_default();
            files.push(file);
            *total = total.wrapping_add(sum.0);
        }
        let group = |source: GroupSource| {
            let (files, sum) = written.remove(&source.partition).unwrap_or_default();
            self.group(vec![source], files, Some(Sum128(sum)))
        };
        sources.into_iter().map(group).collect()
    }

    fn group(&self, sources: Vec<GroupSource>, files: Vec<&StagedFile>, sum: Option<Sum128>) -> FileGroup {
        let file = |file: &StagedFile| TargetFile {
            sum: self.result.adopted_sums.get(&file.location).copied(),
            ..TargetFile::of(file)
        };
        FileGroup {
            sources,
            sum,
            ..FileGroup::new(GroupId(Run(0), 0), self.kind, files.into_iter().map(file).collect())
        }
    }
}

/// The sources of several groups, one for each partition and context.
pub(crate) fn merged_sources<'a>(groups: impl Iterator<Item = &'a FileGroup>) -> Vec<GroupSource> {
    let mut merged: BTreeMap<_, GroupSource> = BTreeMap::new();
    for source in groups.flat_map(|group| &group.sources) {
        let GroupSource { partition, context, .. } = source;
        let empty = || GroupSource { partition: partition.clone(), context: *context, ..GroupSource::default() };
        let all = merged.entry((partition, context)).or_insert_with(empty);
        all.files.extend(&source.files);
        all.digests.extend(&source.digests);
        source.counts.iter().for_each(|own| all.counts.get_or_insert_default().merge(own));
    }
    for all in merged.values_mut() {
        all.files.sort_unstable();
        all.files.dedup();
        all.digests.sort_unstable();
        all.digests.dedup();
    }
    merged.into_values().collect()
}

pub(crate) fn tainted_context(context: u64) -> u64 {
    context.wrapping_add(1)
}

/// The rows that each partition of a table gains or loses.
#[derive(Default)]
pub(crate) struct RowChanges<'a>(pub(crate) BTreeMap<&'a String, i128>);

impl<'a> RowChanges<'a> {
    pub(crate) fn gain(&mut self, files: impl IntoIterator<Item = &'a TargetFile>) {
        for file in files {
            *self.0.entry(&file.partition).or_default() += i128::from(file.rows);
        }
    }

    pub(crate) fn lose(&mut self, files: impl IntoIterator<Item = &'a TargetFile>) {
        for file in files {
            *self.0.entry(&file.partition).or_default() -= i128::from(file.rows);
        }
    }
}

/// The same group with a context that no listing has, so that a round replaces it.
pub(crate) fn tainted(group: &FileGroup) -> FileGroup {
    let mut group = group.clone();
    group.sources.iter_mut().for_each(|source| source.context = tainted_context(source.context));
    group.parts = group.parts.iter().map(tainted).collect();
    group
}

/// A short hash of a row count and a checksum.
pub(crate) fn digest(rows: RowSum) -> u64 {
    Hash256::of(format!("{} {}", rows.rows, rows.sum).as_bytes()).first_word() >> 16
}

pub(crate) fn table_tag(table: &TableName) -> u64 {
    Hash256::of(table.to_string().as_bytes()).first_word() >> 32
}

/// The [`FileDigest::columns`] of the files that `plan` reads.
pub(crate) fn columns_tag(plan: &Plan) -> u64 {
    let source = plan.source.columns.iter().map(|column| (&column.name, &column.data_type));
    let target = plan.target.columns.iter().map(|column| (&column.name, &column.data_type));
    let columns: String = source.chain(target).map(|(name, data_type)| format!("{name}\0{data_type}\0")).collect();
    Hash256::of(columns.as_bytes()).first_word() >> 32
}

/// The sums of the source files that a run has read.
pub(crate) struct FileSums {
    pub(crate) sums: BTreeMap<FileId, RowSum>,
    columns: u64,
}

impl FileSums {
    pub(crate) fn of(plan: &Plan, results: &[BatchResult]) -> Self {
        let mut sums: BTreeMap<FileId, RowSum> = BTreeMap::new();
        for result in results.iter().filter(|result| result.replaced.is_none()) {
            for (file, rows) in &result.file_sums {
                sums.entry(*file).or_default().merge(rows);
            }
        }
        Self { sums, columns: columns_tag(plan) }
    }

    /// Whether a batch has summed its files. One that sums may report none, but only if it has kept no row.
    pub(crate) fn are_in(result: &BatchResult) -> bool {
        result.evidence.summed && (!result.file_sums.is_empty() || result.evidence.kept.rows == 0)
    }

    /// The digest of the file at `position`, whose batch has [summed it](Self::are_in).
    pub(crate) fn digest(&self, plan: &Plan, position: u32) -> Option<FileDigest> {
        let table = table_tag(&plan.table_of(position)?.0.dataset);
        let file = plan.source.files.at(position as usize).id();
        let rows = digest(self.sums.get(&file).copied().unwrap_or_default());
        Some(FileDigest { file, rows, table, columns: self.columns })
    }
}
