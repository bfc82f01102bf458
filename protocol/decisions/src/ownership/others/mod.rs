//! Judges the commits that others have made to an output, by its live files alone.
//!
//! Files that hold exactly the rows of those that they replace are a compaction. Any other change pauses a table that is Skein's
//! alone. In an *open* table, further rows become groups of others, and only the loss of Skein's rows pauses it.

pub mod problems;
mod rewrite;

use std::collections::{BTreeMap, BTreeSet};

use skein_model::data_plane::{FileReadings, FoundRows, Survey, SurveyRequest};
use skein_model::ids::{MigrationId, Run};
use skein_model::round::{FileGroup, GroupChange, GroupId, GroupKind, LocationKey, Output, TargetFile};
use skein_model::sums::Sum128;

use crate::index::TableIndex;
use crate::index::groups::{self, FIRST_OF_OTHERS, FIRST_OF_OTHERS_IN_REJECTS, RowChanges};
use crate::index::sets::Sets;
use rewrite::Rewrite;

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
        *output == Output::Target && (!guests.is_empty() || index.has_other_writers())
    }

    /// The request to compare the table at a metadata file with the index. `None` if the migration has no such output.
    #[must_use]
    pub fn survey(&self, metadata_location: &str, checks_files: bool) -> Option<SurveyRequest> {
        let locations = |of_others: bool| {
            let groups = self
                .index
                .groups
                .with_output(self.output)
                .iter()
                .filter(|group| (group.kind == GroupKind::Others) == of_others);
            groups.flat_map(|group| group.files_in(self.output)).map(|file| file.location.clone()).collect()
        };
        Some(SurveyRequest {
            target: self.index.rules.table(self.output)?.clone(),
            metadata_location: metadata_location.to_owned(),
            as_committed_by: None,
            known: locations(false),
            others: self.is_open().then(|| locations(true)),
            checks_files,
        })
    }
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Key<'a> {
    Group(GroupId),
    Partition(&'a str),
}

/// The changes of others while they are judged. Read [`Self::files_to_sum`], make the [searches](Self::searches), read
/// [`Self::files_of_failed_searches`], then [conclude](Self::conclude).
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
        let groups = table.index.groups.with_output(table.output);
        let touched = groups.iter().filter(|group| group.files_in(table.output).iter().any(|file| is_lost(&file)));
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
        // These return when others undo only the last of several compactions. Their sums then judge them.
        let unmixed: BTreeSet<LocationKey> = own.iter().flat_map(|group| &group.unmixed).map(TargetFile::key).collect();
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
            if is_open && file.is_written_by(table.index.rules.migration) && !unmixed.contains(&file.key()) {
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

    /// The files whose sums must tell where Skein's rows are, because the replaced files are gone.
    #[must_use]
    pub fn files_of_failed_searches(&self) -> Vec<TargetFile> {
        let failed = self.rewrites.iter().filter(|rewrite| matches!(rewrite.found, Some(Err(_))));
        failed.flat_map(Rewrite::files).map(TargetFile::to_be_summed).collect()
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
        let mut balance = RowChanges::default();
        for rewrite in &self.rewrites {
            let verdict = if is_open && rewrite.groups.is_empty() {
                Ok((None, rewrite.new.clone()))
            } else {
                self.regroup(rewrite, readings, next).map(|(group, rest)| (Some(group), rest))
            };
            match verdict {
                Ok((group, rest)) => {
                    balance.gain(rewrite.new.iter().copied());
                    balance.lose(rewrite.lost.iter().copied());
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
                    } else if let Some(file) = kept.iter().find(|file| self.is_of_unknown_origin(file)) {
                        accepted.against_repair.get_or_insert(format!(
                            "{} may have updated rows of Skein, and the snapshot that would tell has expired. Delete such rows, \
                             or rewrite that file to keep all of its rows",
                            file.location
                        ));
                    } else {
                        balance.gain(kept.iter().copied());
                        of_others.extend(kept);
                    }
                }
            }
        }
        for group in &self.gone {
            balance.lose(&group.files);
            accepted.change.removed.push(group.id);
            accepted.change.added.extend((group.kind == GroupKind::Carried).then(|| group.to_kind(GroupKind::Lost)));
        }
        for group in &self.undone {
            let mut sum = group.sum;
            for (partition, theirs) in &group.mixed_in {
                *balance.0.entry(partition).or_default() -= i128::from(theirs.rows);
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
        accepted.has_other_rows = balance.0.values().any(|rows| *rows != 0);
        accepted
    }

    /// The group that has Skein's rows after a rewrite, and the new files that have none of them.
    fn regroup(
        &self,
        rewrite: &Rewrite<'a>,
        readings: &FileReadings,
        id: GroupId,
    ) -> Result<(FileGroup, Vec<&'a TargetFile>), String> {
        let place = rewrite.place();
        let (group, rest) = match &rewrite.found {
            Some(Err(why)) => rewrite
                .compacted_apart(readings, id)
                .ok_or_else(|| format!("{place} was rewritten, and cannot be compared: {why}"))?,
            Some(Ok(matches)) => rewrite.mixed(matches, id)?,
            None => {
                let sum = rewrite.compacted_sum(readings)?;
                rewrite.without_their_files(rewrite.group(id, &rewrite.new, Some(sum)), readings)
            }
        };
        // Equal rows do not make a file ours if another load wrote it, or if we displaced it. A rollback would remove it.
        let displaced: BTreeSet<_> =
            self.table.index.files_of_kind(GroupKind::Displaced).map(TargetFile::key).collect();
        if group.files.iter().any(|file| displaced.contains(&file.key())) {
            return Err(format!("{place} has the files again that Skein had replaced"));
        }
        if !group.is_mixed() && group.files.iter().any(|file| self.is_of_guest(file)) {
            return Err(format!("another load has replaced rows of {place} by equal ones; roll that load back first"));
        }
        Ok((group, rest))
    }

    fn is_of_unknown_origin(&self, file: &TargetFile) -> bool {
        self.survey.without_history.contains(&file.location) && !self.is_of_guest(file)
    }

    fn is_of_guest(&self, file: &TargetFile) -> bool {
        self.table.guests.iter().any(|guest| file.is_written_by(*guest))
    }

    /// Sorts the new files of a refused rewrite in an open table. A repair may remove a file that has only Skein's rows, or
    /// that was written over Skein's files. One that has none of their rows belongs to its writer.
    fn sort_for_repair(&self, rewrite: &Rewrite<'a>) -> RepairEffect<'a> {
        let carried = self.gone.iter().filter(|group| group.kind == GroupKind::Carried).flat_map(|group| &group.files);
        let carried: BTreeSet<&String> = carried.map(|file| &file.partition).collect();
        let matches = rewrite.found.as_ref().and_then(|found| found.as_ref().ok());
        let mut spare_rows = RowChanges::default();
        spare_rows.gain(rewrite.lost.iter().copied());
        let mut effect = RepairEffect { kept: Vec::new(), is_harmful: rewrite.groups.iter().any(|one| one.is_mixed()) };
        for (position, file) in rewrite.new.iter().copied().enumerate() {
            let own_rows = matches.and_then(|matches| matches.get(position)).map(|one| one.found.rows);
            let is_written_over =
                self.survey.written_over.contains(&file.location) && !carried.contains(&file.partition);
            if !self.is_of_guest(file) && (is_written_over || own_rows == Some(file.rows)) {
                spare_rows.lose([file]);
            } else if own_rows == Some(0) && !effect.is_harmful {
                effect.kept.push(file);
            } else {
                effect.is_harmful = true;
            }
        }
        effect.is_harmful |= spare_rows.0.values().any(|rows| *rows < 0);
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
