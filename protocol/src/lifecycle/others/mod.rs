//! Judges the commits that others have made to an output, by its live files alone.
//!
//! Files that hold exactly the rows of those that they replace are a compaction. Any other change pauses a table that is Skein's
//! alone. In an *open* table, further rows become groups of others, and only the loss of Skein's rows pauses it.

use std::collections::{BTreeMap, BTreeSet};

use super::coupling::Sets;
use super::groups::{self, FIRST_OF_OTHERS, FIRST_OF_OTHERS_IN_REJECTS, merged_sources};
use super::{
    FileGroup, FileMatch, FileReading, FileReadings, FoundRows, GroupChange, GroupId, GroupKind, LocationKey, Output,
    Survey, SurveyRequest, TableIndex, TargetFile,
};
use crate::defects::{self, Defect};
use crate::evidence::{RowSum, Sum128};
use crate::ids::{MigrationId, Run, TableName};
use crate::problem::{Code, Problem};

/// An output of a migration, and who else may write it.
#[derive(Debug, Clone, Copy)]
pub struct JudgedTable<'a> {
    /// The migration's index.
    pub index: &'a TableIndex,
    /// The output.
    pub output: Output,
    /// Other migrations that change the target.
    pub guests: &'a [MigrationId],
}

impl JudgedTable<'_> {
    /// Whether others may add rows.
    #[must_use]
    pub fn is_open(&self) -> bool {
        let Self { index, output, guests } = self;
        *output == Output::Target && (index.is_guest() || !guests.is_empty() || index.has_rows_of_others())
    }

    /// The request to compare the table at a metadata file with the index. `None` if the migration has no such output.
    #[must_use]
    pub fn survey(&self, metadata_location: &str, checks_files: bool) -> Option<SurveyRequest> {
        let locations = |of_others: bool| {
            let groups = self.index.groups.iter().filter(|group| (group.kind == GroupKind::Others) == of_others);
            groups.flat_map(|group| group.files_in(self.output)).map(|file| file.location.clone()).collect()
        };
        Some(SurveyRequest {
            target: self.index.rules.table(self.output)?.clone(),
            metadata_location: metadata_location.to_owned(),
            known: locations(false),
            others: self.is_open().then(|| locations(true)),
            checks_files,
        })
    }
}

/// Groups of Skein that lost files, and the files that must hold their rows now.
#[derive(Debug, Default)]
struct Rewrite<'a> {
    groups: Vec<&'a FileGroup>,
    lost: Vec<&'a TargetFile>,
    kept: Vec<&'a TargetFile>,
    new: Vec<&'a TargetFile>,
    /// The result of a search for the lost rows in the new files.
    found: Option<FoundRows>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Key<'a> {
    Group(GroupId),
    Partition(&'a str),
}

/// The changes of others while they are judged. Read [`Self::files_to_sum`], make the [searches](Self::searches), then
/// [conclude](Self::conclude).
#[derive(Debug)]
pub struct Changes<'a> {
    table: JudgedTable<'a>,
    survey: &'a Survey,
    rewrites: Vec<Rewrite<'a>>,
    /// Groups without rows of the source that the table has lost.
    gone: Vec<&'a FileGroup>,
    /// Mixed groups whose compaction was undone.
    undone: Vec<&'a FileGroup>,
    /// Files of the migration itself that the index does not have, as after a rollback by the table's owners.
    returned: Vec<&'a TargetFile>,
}

/// Asks for the rows of Skein's lost files in the new ones.
#[derive(Debug)]
pub struct RowSearch {
    /// Tells [`Changes::found`] which search it was.
    pub number: usize,
    /// The lost files.
    pub wanted: Vec<TargetFile>,
    /// The new files.
    pub candidates: Vec<TargetFile>,
}

/// The verdict on the changes of others.
#[derive(Debug, Default)]
pub struct Accepted {
    /// The change of the index that records those that have kept Skein's rows.
    pub change: GroupChange,
    /// Why the rest pauses the table, if there is a rest.
    pub refusal: Option<String>,
    /// Why a repair of the rest could remove rows that others are entitled to.
    pub against_repair: Option<String>,
    /// Whether others may add rows.
    pub is_open: bool,
    /// Whether others have added or removed rows of their own.
    pub has_other_rows: bool,
}

impl<'a> Changes<'a> {
    /// Pairs lost and new files by their Iceberg partitions, which a compaction never mixes.
    #[must_use]
    pub fn of(table: JudgedTable<'a>, survey: &'a Survey) -> Self {
        let mut changes =
            Self { table, survey, rewrites: Vec::new(), gone: Vec::new(), undone: Vec::new(), returned: Vec::new() };
        if survey.objection.is_some() {
            return changes;
        }
        let missing: BTreeSet<&str> = survey.missing.iter().map(String::as_str).collect();
        let is_lost = |file: &&TargetFile| missing.contains(file.location.as_str());
        let touched =
            table.index.groups.iter().filter(|group| group.files_in(table.output).iter().any(|file| is_lost(&file)));
        let (own, gone): (Vec<&FileGroup>, _) = touched.partition(|group| group.kind.is_of_source());
        let mut unknown: BTreeMap<LocationKey, &TargetFile> =
            survey.unknown.iter().map(|file| (file.key(), file)).collect();
        let (undone, own): (Vec<&FileGroup>, Vec<_>) = own.into_iter().partition(|group| {
            let kept: BTreeSet<_> = group.files.iter().filter(|file| !is_lost(file)).map(TargetFile::key).collect();
            let earlier: BTreeSet<_> = group.unmixed.iter().map(TargetFile::key).collect();
            group.is_mixed()
                && kept.is_subset(&earlier)
                && earlier.difference(&kept).all(|key| unknown.contains_key(key))
        });
        for file in undone.iter().flat_map(|group| &group.unmixed) {
            unknown.remove(&file.key());
        }
        let mut sets = Sets::new();
        for group in &own {
            for file in group.files.iter().filter(is_lost) {
                sets.join(Key::Group(group.id), Key::Partition(&file.partition));
            }
        }
        let mut rewrites: BTreeMap<usize, Rewrite<'_>> = BTreeMap::new();
        for group in own {
            let rewrite = rewrites.entry(sets.find(Key::Group(group.id))).or_default();
            rewrite.groups.push(group);
            for file in &group.files {
                if is_lost(&file) { &mut rewrite.lost } else { &mut rewrite.kept }.push(file);
            }
        }
        let is_open = table.is_open();
        for file in unknown.into_values() {
            if is_open && file.is_written_by(table.index.rules.migration) {
                changes.returned.push(file);
            } else {
                rewrites.entry(sets.find(Key::Partition(&file.partition))).or_default().new.push(file);
            }
        }
        Self { rewrites: rewrites.into_values().collect(), gone, undone, ..changes }
    }

    /// The files whose rows tell a compaction.
    #[must_use]
    pub fn files_to_sum(&self) -> Vec<TargetFile> {
        let candidates = self.rewrites.iter().filter(|rewrite| !rewrite.groups.is_empty() && rewrite.has_same_count());
        candidates.flat_map(Rewrite::files).map(TargetFile::to_be_summed).collect()
    }

    /// The searches that tell which new files of an open table have Skein's rows.
    #[must_use]
    pub fn searches(&self, readings: &FileReadings) -> Vec<RowSearch> {
        if !self.table.is_open() {
            return Vec::new();
        }
        let is_unexplained = |rewrite: &Rewrite<'_>| {
            !rewrite.lost.is_empty() && !rewrite.new.is_empty() && rewrite.compacted_sum(readings).is_err()
        };
        let search = |(number, rewrite): (usize, &Rewrite<'_>)| RowSearch {
            number,
            wanted: rewrite.lost.iter().copied().cloned().collect(),
            candidates: rewrite.new.iter().copied().cloned().collect(),
        };
        self.rewrites.iter().enumerate().filter(|(_, rewrite)| is_unexplained(rewrite)).map(search).collect()
    }

    /// Takes the answer to a search.
    pub fn found(&mut self, number: usize, found: FoundRows) {
        self.rewrites[number].found = Some(found);
    }

    /// Judges each rewrite.
    #[must_use]
    pub fn conclude(&self, readings: &FileReadings, run: Run) -> Accepted {
        let returned = self.returned.first().map(|file| format!("it has the earlier file {} again", file.location));
        let is_open = self.table.is_open();
        let mut accepted =
            Accepted { refusal: self.survey.objection.clone().or(returned), is_open, ..Accepted::default() };
        let mut next = GroupId(
            run,
            if self.table.output == Output::Target { FIRST_OF_OTHERS } else { FIRST_OF_OTHERS_IN_REJECTS },
        );
        let mut of_others: Vec<&TargetFile> = Vec::new();
        let mut balance: BTreeMap<&String, i128> = BTreeMap::new();
        for rewrite in &self.rewrites {
            let verdict = match &rewrite.found {
                _ if is_open && rewrite.groups.is_empty() => Ok((None, rewrite.new.clone())),
                Some(found) => rewrite.mixed(found, next).map(|(group, rest)| (Some(group), rest)),
                None => rewrite
                    .compacted_sum(readings)
                    .map(|sum| rewrite.without_their_files(rewrite.group(next, &rewrite.new, Some(sum)), readings))
                    .map(|(group, rest)| (Some(group), rest)),
            };
            match verdict {
                Ok((group, rest)) => {
                    rewrite
                        .new
                        .iter()
                        .for_each(|file| *balance.entry(&file.partition).or_default() += i128::from(file.rows));
                    rewrite
                        .lost
                        .iter()
                        .for_each(|file| *balance.entry(&file.partition).or_default() -= i128::from(file.rows));
                    accepted.change.removed.extend(rewrite.groups.iter().map(|group| group.id));
                    accepted.change.added.extend(group.map(|group| rewrite.with_unmixed_files(group)));
                    of_others.extend(rest);
                    next.1 += 1;
                }
                Err(why) => {
                    accepted.refusal.get_or_insert(why);
                    if !is_open {
                        continue;
                    }
                    let RepairEffect { kept, is_harmful } = self.sort_for_repair(rewrite);
                    if is_harmful {
                        let place = rewrite.place();
                        let why = format!("the files of {place} may have rows of other writers, which it would remove");
                        accepted.against_repair.get_or_insert(why);
                    } else {
                        kept.iter()
                            .for_each(|file| *balance.entry(&file.partition).or_default() += i128::from(file.rows));
                        of_others.extend(kept);
                    }
                }
            }
        }
        for group in &self.gone {
            group.files.iter().for_each(|file| *balance.entry(&file.partition).or_default() -= i128::from(file.rows));
            accepted.change.removed.push(group.id);
            accepted.change.added.extend((group.kind == GroupKind::Carried).then(|| group.to_kind(GroupKind::Lost)));
        }
        for group in &self.undone {
            let mut sum = group.sum;
            for (partition, theirs) in &group.mixed_in {
                *balance.entry(partition).or_default() -= i128::from(theirs.rows);
                sum = sum.map(|sum| Sum128(sum.0.wrapping_sub(theirs.sum.0)));
            }
            let earlier = FileGroup::new(group.id, group.kind, group.unmixed.clone());
            accepted.change.replace(FileGroup { sources: group.sources.clone(), sum, ..earlier });
        }
        let back: BTreeSet<LocationKey> = of_others.iter().map(|file| file.key()).collect();
        let displaced = self.table.index.of_kind(GroupKind::Displaced);
        let returned = displaced.filter(|group| group.files.iter().any(|file| back.contains(&file.key())));
        accepted.change.removed.extend(returned.map(|group| group.id));
        accepted.change.added.extend(groups::one_for_each(next, GroupKind::Others, of_others));
        accepted.has_other_rows = balance.values().any(|rows| *rows != 0);
        accepted
    }

    /// Sorts the new files of a refused rewrite in an open table. A repair may remove a file that has only Skein's rows, or
    /// that was written over Skein's files. One that has none of their rows belongs to its writer.
    fn sort_for_repair(&self, rewrite: &Rewrite<'a>) -> RepairEffect<'a> {
        let carried = self.gone.iter().filter(|group| group.kind == GroupKind::Carried).flat_map(|group| &group.files);
        let carried: BTreeSet<&String> = carried.map(|file| &file.partition).collect();
        let matches = rewrite.found.as_ref().and_then(|found| found.as_ref().ok());
        let mut spare_rows: BTreeMap<&String, i128> = BTreeMap::new();
        for file in &rewrite.lost {
            *spare_rows.entry(&file.partition).or_default() += i128::from(file.rows);
        }
        let mut effect = RepairEffect { kept: Vec::new(), is_harmful: rewrite.groups.iter().any(|one| one.is_mixed()) };
        for (position, file) in rewrite.new.iter().copied().enumerate() {
            let own_rows = matches.and_then(|matches| matches.get(position)).map(|one| one.found.rows);
            let is_of_guest = self.table.guests.iter().any(|guest| file.is_written_by(*guest));
            let is_written_over =
                self.survey.written_over.contains(&file.location) && !carried.contains(&file.partition);
            if !is_of_guest && (is_written_over || own_rows == Some(file.rows)) {
                *spare_rows.entry(&file.partition).or_default() -= i128::from(file.rows);
            } else if own_rows == Some(0) && !effect.is_harmful {
                effect.kept.push(file);
            } else {
                effect.is_harmful = true;
            }
        }
        effect.is_harmful |= spare_rows.values().any(|rows| *rows < 0);
        effect
    }
}

/// The effect of a repair on the new files of a rewrite.
struct RepairEffect<'a> {
    /// Files of others, which stay.
    kept: Vec<&'a TargetFile>,
    /// Whether the other files may have rows of others too.
    is_harmful: bool,
}

fn rows(files: &[&TargetFile]) -> u64 {
    files.iter().map(|file| file.rows).sum()
}

impl<'a> Rewrite<'a> {
    fn files(&self) -> impl Iterator<Item = &'a TargetFile> {
        self.kept.iter().chain(&self.new).copied()
    }

    fn has_same_count(&self) -> bool {
        rows(&self.lost) == rows(&self.new) || defects::is(Defect::ForeignCommitOverwritten)
    }

    fn recorded_sum(&self) -> Option<Sum128> {
        self.groups.iter().try_fold(0_u128, |total, group| Some(total.wrapping_add(group.sum?.0))).map(Sum128)
    }

    /// The sum of its rows, if it is a compaction.
    fn compacted_sum(&self, readings: &FileReadings) -> Result<Sum128, String> {
        let place = self.place();
        let expected = rows(&self.kept) + rows(&self.lost);
        if !self.has_same_count() {
            let found = rows(&self.kept) + rows(&self.new);
            return Err(format!("{place} has {found} rows in place of {expected} that Skein wrote"));
        }
        let mut found = RowSum::default();
        for file in self.files() {
            let reading = readings.get(&file.location);
            if let Some(FileReading::Damaged(why)) = reading {
                return Err(format!(
                    "{place} was rewritten, and needs `skein verify --repair`: {}: {why}",
                    file.location
                ));
            }
            found.merge(&reading.and_then(FileReading::rows).unwrap_or_default());
        }
        let Some(sum) = self.recorded_sum() else {
            return Err(format!("{place} was rewritten, and the policy computed no checksums to compare with"));
        };
        if found != (RowSum { rows: expected, sum }) && !defects::is(Defect::ForeignCommitOverwritten) {
            return Err(format!("{place} has other rows than Skein wrote"));
        }
        Ok(sum)
    }

    /// Its group if the new files have all lost rows, and the new files that have none of them.
    fn mixed(&self, found: &FoundRows, id: GroupId) -> Result<(FileGroup, Vec<&'a TargetFile>), String> {
        let place = self.place();
        let matches = found.as_ref().map_err(|why| format!("{place} was rewritten, and cannot be compared: {why}"))?;
        let lacking = rows(&self.lost).saturating_sub(matches.iter().map(|one| one.found.rows).sum());
        if lacking > 0 {
            return Err(format!("{place} lacks {lacking} of the rows that Skein's files had"));
        }
        let files = self.new.iter().copied().zip(matches);
        let (with, without): (Vec<_>, Vec<_>) = files.partition(|(_, one)| one.found.rows > 0);
        let mut group = self.group(id, &Vec::from_iter(with.iter().map(|(file, _)| *file)), self.recorded_sum());
        for (file, FileMatch { all, found }) in with.into_iter().filter(|(_, one)| one.all != one.found) {
            let theirs = all.without(*found);
            group.mixed_in.entry(file.partition.clone()).or_default().merge(&theirs);
            group.sum = group.sum.map(|sum| Sum128(sum.0.wrapping_add(theirs.sum.0)));
        }
        Ok((group, without.into_iter().map(|(file, _)| file).collect()))
    }

    fn group(&self, id: GroupId, new: &[&TargetFile], sum: Option<Sum128>) -> FileGroup {
        let kind = self.groups.first().map_or(GroupKind::Copied, |group| group.kind);
        let mut group = FileGroup::new(id, kind, self.kept.iter().chain(new).copied().cloned().collect());
        group.sources = merged_sources(self.groups.iter().copied());
        group.sum = sum;
        for (partition, rows) in self.groups.iter().flat_map(|group| &group.mixed_in) {
            group.mixed_in.entry(partition.clone()).or_default().merge(rows);
        }
        group
    }

    /// Takes the new files out of a mixed group that have exactly the rows of others. That happens when a compaction is undone,
    /// and the table returns to files that the index never had.
    fn without_their_files(&self, mut group: FileGroup, readings: &FileReadings) -> (FileGroup, Vec<&'a TargetFile>) {
        /// Every subset of so many files of a partition is tried.
        const MAX_FILES: usize = 16;
        let mut of_others = Vec::new();
        for (partition, theirs) in group.mixed_in.clone() {
            let new = self.new.iter().filter(|file| file.partition == partition);
            let read: Vec<(&TargetFile, RowSum)> =
                new.filter_map(|file| Some((*file, readings.get(&file.location)?.rows()?))).take(MAX_FILES).collect();
            let subset =
                |bits: u32| (0_u32..).zip(&read).filter(move |(bit, _)| bits >> bit & 1 == 1).map(|(_, one)| *one);
            if let Some(bits) =
                (1..1_u32 << read.len()).find(|bits| subset(*bits).map(|(_, rows)| rows).sum::<RowSum>() == theirs)
            {
                of_others.extend(subset(bits).map(|(file, _)| file));
                group.mixed_in.remove(&partition);
                group.sum = group.sum.map(|sum| Sum128(sum.0.wrapping_sub(theirs.sum.0)));
            }
        }
        group.files.retain(|file| !of_others.contains(&file));
        (group, of_others)
    }

    fn with_unmixed_files(&self, mut group: FileGroup) -> FileGroup {
        if group.is_mixed() {
            let earlier = self.groups.iter().flat_map(|one| if one.is_mixed() { &one.unmixed } else { &one.files });
            group.unmixed = earlier.cloned().collect();
        }
        group
    }

    fn place(&self) -> String {
        match self.new.last().or(self.lost.first()).map(|file| file.partition.as_str()) {
            None | Some("[]") => "the table".to_owned(),
            Some(partition) => format!("partition {partition}"),
        }
    }
}

/// The problem of a table that another writer has changed.
#[must_use]
pub fn modified(target: &TableName, why: &str) -> Problem {
    let next = "Skein overwrites nothing. Undo that commit (in Spark: CALL system.rollback_to_snapshot), then resume; or let \
        `skein verify --repair` undo it. To keep it, leave the table paused, or remove spec.follow from the policy";
    Problem::new(Code::TargetModified, format!("target {target} was changed by somebody else"), why, next)
}

/// Whether a table of rejects that differs from the index has the commit of a round that was then given up. `number` is that
/// of the next round.
#[must_use]
pub fn is_round_ahead(index: &TableIndex, marker: Option<&str>, survey: &Survey, number: u64) -> bool {
    let has_other_files = !survey.missing.is_empty() || !survey.unknown.is_empty();
    let is_marked =
        marker.and_then(|marker| marker.split_once(':')).is_some_and(|(round, _)| round.parse() == Ok(number));
    survey.last_writer == Some(index.rules.migration.to_string()) && (has_other_files || is_marked)
}

#[cfg(test)]
mod tests;
