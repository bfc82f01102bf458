//! Judges commits that others made to a followed table. A commit is a compaction if the files that it added hold exactly the
//! rows of those that it removed. Any other commit pauses the table.

use std::collections::{BTreeMap, BTreeSet};

use super::coupling::Sets;
use super::{FileGroup, FileReading, FileReadings, GroupChange, GroupId, GroupSource, Survey, TableIndex, TargetFile};
use crate::defects::{self, Defect};
use crate::evidence::{RowSum, Sum128};
use crate::ids::{Run, TableName};
use crate::problem::{Code, Problem};

/// Groups of a compaction get numbers from here on, so that none has the id of a batch's group.
pub(super) const FIRST_NUMBER: u32 = 1 << 31;

/// Groups that lost files, and the files that must hold their rows now.
#[derive(Debug, Default)]
struct Rewrite<'a> {
    groups: Vec<&'a FileGroup>,
    files: Vec<&'a TargetFile>,
}

/// A change of the table's files that may be a compaction.
#[derive(Debug)]
pub struct Compaction<'a>(Vec<Rewrite<'a>>);

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Key<'a> {
    Group(GroupId),
    Partition(&'a str),
}

impl<'a> Compaction<'a> {
    /// Pairs lost and new files by their Iceberg partitions, which a compaction never mixes.
    ///
    /// # Errors
    /// The reason why it is no compaction, if that shows without reading a file.
    pub fn of(index: &'a TableIndex, survey: &'a Survey) -> Result<Self, String> {
        if let Some(objection) = &survey.objection {
            return Err(objection.clone());
        }
        let missing: BTreeSet<&str> = survey.missing.iter().map(String::as_str).collect();
        let is_lost = |file: &&TargetFile| missing.contains(file.location.as_str());
        let touched: Vec<&FileGroup> =
            index.groups.iter().filter(|group| group.files.iter().any(|file| is_lost(&file))).collect();
        let mut sets = Sets::new();
        for group in &touched {
            group
                .files
                .iter()
                .filter(is_lost)
                .for_each(|file| sets.join(Key::Group(group.id), Key::Partition(&file.partition)));
        }
        let mut rewrites: BTreeMap<usize, Rewrite<'_>> = BTreeMap::new();
        for group in touched {
            let rewrite = rewrites.entry(sets.find(Key::Group(group.id))).or_default();
            rewrite.groups.push(group);
            rewrite.files.extend(group.files.iter().filter(|file| !is_lost(file)));
        }
        for file in &survey.unknown {
            rewrites.entry(sets.find(Key::Partition(&file.partition))).or_default().files.push(file);
        }
        for rewrite in rewrites.values().filter(|_| !defects::is(Defect::ForeignCommitOverwritten)) {
            let expected: u64 = rewrite.groups.iter().map(|group| group.rows()).sum();
            let found: u64 = rewrite.files.iter().map(|file| file.rows).sum();
            if expected != found {
                return Err(format!("{} has {found} rows in place of {expected} that Skein wrote", rewrite.place()));
            }
        }
        Ok(Self(rewrites.into_values().collect()))
    }

    /// The files whose rows must be summed.
    #[must_use]
    pub fn files(&self) -> Vec<TargetFile> {
        self.0.iter().flat_map(|rewrite| &rewrite.files).map(|file| file.to_be_summed()).collect()
    }

    /// Judges each rewrite by the readings of [`Self::files`].
    #[must_use]
    pub fn accept(&self, readings: &FileReadings, run: Run) -> Accepted {
        let mut accepted = Accepted::default();
        for (number, rewrite) in (FIRST_NUMBER..).zip(&self.0) {
            match rewrite.proved_sum(readings) {
                Ok(sum) => {
                    accepted.change.removed.extend(rewrite.groups.iter().map(|group| group.id));
                    accepted.change.added.push(FileGroup {
                        id: GroupId(run, number),
                        sources: merged_sources(rewrite.groups.iter().copied()),
                        files: rewrite.files.iter().copied().cloned().collect(),
                        sum: Some(sum),
                    });
                }
                Err(why) => accepted.refusal = accepted.refusal.or(Some(why)),
            }
        }
        accepted
    }
}

/// The part of others' commits that has kept the rows.
#[derive(Debug, Default)]
pub struct Accepted {
    /// The change of the index that records it.
    pub change: GroupChange,
    /// Why the rest is no compaction, if there is a rest.
    pub refusal: Option<String>,
}

impl Accepted {
    /// The change of the index, if all commits were compactions.
    ///
    /// # Errors
    /// The reason why one was none.
    pub fn whole(self) -> Result<GroupChange, String> {
        self.refusal.map_or(Ok(self.change), Err)
    }
}

impl Rewrite<'_> {
    fn proved_sum(&self, readings: &FileReadings) -> Result<Sum128, String> {
        let mut found = RowSum::default();
        for file in &self.files {
            let reading = readings.get(&file.location);
            if let Some(FileReading::Damaged(why)) = reading {
                return Err(format!(
                    "{} was rewritten, and needs `skein verify --repair`: {}: {why}",
                    self.place(),
                    file.location
                ));
            }
            found.merge(&reading.and_then(FileReading::rows).unwrap_or_default());
        }
        let add = |total: u128, group: &&FileGroup| Some(total.wrapping_add(group.sum?.0));
        let Some(sum) = self.groups.iter().try_fold(0, add).map(Sum128) else {
            return Err(format!(
                "{} was rewritten, and the policy computed no checksums to compare with",
                self.place()
            ));
        };
        let rows = self.groups.iter().map(|group| group.rows()).sum();
        if found != (RowSum { rows, sum }) && !defects::is(Defect::ForeignCommitOverwritten) {
            return Err(format!("{} has other rows than Skein wrote", self.place()));
        }
        Ok(sum)
    }

    fn place(&self) -> String {
        let lost = self.groups.iter().flat_map(|group| &group.files);
        match self.files.last().copied().into_iter().chain(lost).next().map(|file| file.partition.as_str()) {
            None | Some("[]") => "the table".to_owned(),
            Some(partition) => format!("partition {partition}"),
        }
    }
}

/// The sources of several groups, one for each partition and context.
pub(super) fn merged_sources<'a>(groups: impl Iterator<Item = &'a FileGroup>) -> Vec<GroupSource> {
    let mut merged: BTreeMap<_, BTreeSet<u64>> = BTreeMap::new();
    for source in groups.flat_map(|group| &group.sources) {
        merged.entry((&source.partition, source.context)).or_default().extend(&source.files);
    }
    let sources = merged.into_iter().map(|((partition, context), files)| GroupSource {
        partition: partition.clone(),
        files: files.into_iter().collect(),
        context,
    });
    sources.collect()
}

/// The problem of a table that somebody else has changed.
#[must_use]
pub fn modified(target: &TableName, why: &str) -> Problem {
    let next = "Skein overwrites nothing. Undo that commit (in Spark: CALL system.rollback_to_snapshot), then resume. To keep it, \
        leave the table paused, or remove spec.follow from the policy";
    Problem::new(Code::TargetModified, format!("target {target} was changed by somebody else"), why, next)
}
