//! Compares the rows of the source with those of the table, and decides whether a difference is a fault or only a lag.

use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::tasks::Comparison;
use skein_model::data_plane::{BatchResult, Survey, VerifiedBatch};
use skein_model::plan::Rule;
use skein_model::round::{FileGroup, GroupKind, Output, Partition, PlannedVerification};
use skein_model::shown;
use skein_model::sums::RowSum;
use skein_planner::coupling::Coupling;

use super::{Findings, counts, foreign_changes, integrity, target_name};
use crate::index::TableIndex;

/// The rows of one Iceberg partition on both sides.
#[derive(Default)]
struct BothSums {
    /// The rows that the rules make of the source.
    source: RowSum,
    /// The rows in the table.
    target: RowSum,
    /// The source partitions that have rows in it.
    sources: BTreeSet<Partition>,
}

/// Whether the table seems to have rounds of this migration that its index lacks, as after a recovery from a backup.
///
/// This proves nothing. It only says that all rows in doubt come from the source, so that reading both sides in full decides.
#[must_use]
pub fn has_forgotten_rounds(index: &TableIndex, survey: &Survey) -> bool {
    let migration = index.rules.migration;
    let is_own = survey.last_writer == Some(migration.to_string())
        || survey.unknown.iter().any(|file| file.is_written_by(migration));
    if !is_own || survey.missing.is_empty() && survey.unknown.is_empty() {
        return false;
    }
    let copied = index.of_kind(GroupKind::Copied).filter(|group| !group.is_mixed());
    let of_source: BTreeSet<&String> =
        copied.flat_map(|group| group.files_in(Output::Target)).map(|file| &file.location).collect();
    survey.missing.iter().all(|location| of_source.contains(location))
}

impl Findings {
    /// Lets equal sums outweigh the index. The batches must have read the whole source and the whole table.
    pub fn allow_forgotten_rounds(&mut self) {
        self.has_forgotten_rounds = true;
    }

    /// The second comparison: the sums of the source against those of the table, partition by partition.
    pub fn compare_with_source(&mut self, planned: &PlannedVerification, survey: &Survey, batches: &[&VerifiedBatch]) {
        let mut sums = self.sums_by_partition(planned, batches);
        self.rows = Some(sums.values().map(|sums| sums.target.rows).sum());
        self.archived = planned.archived;
        sums.retain(|_, sums| sums.source != sums.target);

        // Under a rule such as `keepOne`, a change of one partition changes the rows of all that are tied to it.
        let coupling = Coupling::of(&self.index.rules.source.columns, &self.index.rules.rules, false);
        let class =
            |partition: &Partition| coupling.as_ref().map_or_else(|| partition.clone(), |by| by.class(partition));
        let changed: BTreeSet<Partition> = planned.changed.iter().map(class).collect();
        let is_read_changed = |partition: &Partition| planned.reads_changed && changed.contains(&class(partition));
        let mut explained_by_source: BTreeSet<String> = BTreeSet::new();
        for group in self.index.of_kind(GroupKind::Copied) {
            if group.sources.iter().any(|source| is_read_changed(&source.partition)) {
                explained_by_source.extend(group.files.iter().map(|file| file.partition.clone()));
            }
        }

        let is_unchanged_and_read = planned.changed.is_empty() && planned.archived.is_none();
        let is_source_read = planned.reads_changed || is_unchanged_and_read;
        let mut foreign = foreign_changes(&self.index, survey);
        for (partition, BothSums { source, target, sources }) in sums {
            if self.suspects.targets.contains(partition) {
                continue;
            }
            if !is_source_read
                && sources.is_empty()
                && let Some(what) = foreign.remove(partition)
            {
                // The source may have these rows in files that were not read.
                self.suspect(partition, what, false);
                continue;
            }
            let what = counts(source, target);
            let has_changed = explained_by_source.contains(partition) || sources.iter().any(is_read_changed);
            if (has_changed || planned.has_new_rivals) && !planned.foreign.contains(partition) {
                let cause =
                    if has_changed { "the source has changed" } else { "others have changed rows with its keys" };
                let what = format!("{cause} since it was copied: {what}");
                self.add_of(Comparison::Behind, target_name(&self.index, partition), what, Some(partition.to_owned()));
            } else {
                self.suspects.sources.extend(sources);
                self.suspect(partition, what, true);
            }
        }

        // Commits of others differ from the index even where the source is not read, or has changed in the same way. Only a table
        // without checksums needs its source to tell a compaction.
        let has_checksums = self.index.of_kind(GroupKind::Copied).all(|group| group.sum.is_some());
        if !self.has_difference() && !self.has_forgotten_rounds && (has_checksums || !is_unchanged_and_read) {
            self.foreign(survey);
        }
        if planned.reads_changed {
            self.changed(&self.adopted_without_checksum(&planned.changed));
        } else {
            self.changed(&planned.changed);
        }
    }

    /// Adds up the batches' sums for each Iceberg partition. Rows that other writers have mixed into Skein's files are left out.
    fn sums_by_partition<'a>(
        &self,
        planned: &PlannedVerification,
        batches: &[&'a VerifiedBatch],
    ) -> BTreeMap<&'a str, BothSums> {
        let mut all: BTreeMap<&str, BothSums> = BTreeMap::new();
        for share in batches.iter().flat_map(|batch| &batch.sums) {
            let sums = all.entry(&share.target).or_default();
            match &share.source {
                Some(partition) => {
                    sums.source.merge(&share.sum);
                    sums.sources.insert(partition.clone());
                }
                None => sums.target.merge(&share.sum),
            }
        }
        let read: BTreeSet<&String> = planned.files.iter().flatten().map(|file| &file.location).collect();
        let compared =
            self.index.groups.iter().filter(|group| group.files.iter().any(|file| read.contains(&file.location)));
        for (partition, theirs) in compared.flat_map(|group| &group.mixed_in) {
            if let Some(sums) = all.get_mut(partition.as_str()) {
                sums.target = sums.target.without(*theirs);
            }
        }
        all
    }

    /// Notes rows of others that an upsert would displace now: the table then has their keys twice. `resolved` are the results of
    /// the resolving stage, which finds the losing rows of both sides, and `read` those of the last one, which leaves out the source's.
    pub fn compare_keys(&mut self, planned: &PlannedVerification, resolved: &[BatchResult], read: &[BatchResult]) {
        let rules = self.index.rules.rules.iter().filter(|one| !matches!(one.rule, Rule::Filter { .. }));
        let rules: BTreeSet<&String> = rules.map(|one| &one.id).collect();
        let removed = read.iter().flat_map(|result| &result.evidence.removed);
        let of_source: u64 = removed.filter(|one| rules.contains(&one.rule)).map(|one| one.rows.rows).sum();
        let losing: u64 = resolved.iter().flat_map(|result| &result.files).map(|file| file.rows).sum();
        if losing <= of_source {
            return;
        }
        let what =
            format!("the source has the keys of {} of the rows that others wrote", shown::number(losing - of_source));
        if planned.has_new_rivals || !planned.changed.is_empty() {
            self.add(Comparison::Behind, what);
        } else {
            // Others have updated rows in place. No round is due for that, so a repair must upsert again.
            self.suspects.sources.extend(self.index.partitions().into_keys());
            self.add(Comparison::Differs, what);
        }
    }

    /// Those of `partitions` in which equal sums prove nothing, because both sides read the same files.
    fn adopted_without_checksum(&self, partitions: &[Partition]) -> Vec<Partition> {
        let is_unproved = |group: &&FileGroup| {
            integrity::lacks_checksum(group) && group.files.iter().any(|file| self.index.is_shared(file))
        };
        let sources = self.index.groups.iter().filter(is_unproved).flat_map(|group| &group.sources);
        let unproved: BTreeSet<&Partition> = sources.map(|source| &source.partition).collect();
        partitions.iter().filter(|partition| unproved.contains(partition)).cloned().collect()
    }
}
