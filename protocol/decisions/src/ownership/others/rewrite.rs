//! Tells whether the files that others have written hold the rows of the files that they replaced.

use skein_model::data_plane::{FileMatch, FileReading, FileReadings, FoundRows};
use skein_model::defects::{self, Defect};
use skein_model::round::{FileGroup, GroupId, GroupKind, TargetFile};
use skein_model::sums::{RowSum, Sum128};

use crate::index::groups::merged_sources;

/// Groups of Skein that lost files, and the files that must hold their rows now.
#[derive(Debug, Default)]
pub(super) struct Rewrite<'a> {
    pub(super) groups: Vec<&'a FileGroup>,
    pub(super) lost: Vec<&'a TargetFile>,
    pub(super) kept: Vec<&'a TargetFile>,
    pub(super) new: Vec<&'a TargetFile>,
    /// The result of a search for the lost rows in the new files.
    pub(super) found: Option<FoundRows>,
}

fn rows(files: &[&TargetFile]) -> u64 {
    files.iter().map(|file| file.rows).sum()
}

/// Some of `files` whose rows together have the `wanted` count and checksum.
fn files_with_sum<'a>(
    files: impl Iterator<Item = &'a TargetFile>,
    readings: &FileReadings,
    wanted: RowSum,
) -> Option<Vec<&'a TargetFile>> {
    /// Every subset of so many files is tried.
    const MAX_FILES: usize = 16;
    let small_enough = files.filter(|file| file.rows <= wanted.rows);
    let read: Vec<(&TargetFile, RowSum)> =
        small_enough.filter_map(|file| Some((file, readings.get(&file.location)?.rows()?))).take(MAX_FILES).collect();
    let subset = |bits: u32| (0_u32..).zip(&read).filter(move |(bit, _)| bits >> bit & 1 == 1).map(|(_, one)| *one);
    let bits = (1..1_u32 << read.len()).find(|bits| subset(*bits).map(|(_, rows)| rows).sum::<RowSum>() == wanted)?;
    Some(subset(bits).map(|(file, _)| file).collect())
}

impl<'a> Rewrite<'a> {
    pub(super) fn files(&self) -> impl Iterator<Item = &'a TargetFile> {
        self.kept.iter().chain(&self.new).copied()
    }

    pub(super) fn has_same_count(&self) -> bool {
        rows(&self.lost) == rows(&self.new) || defects::is(Defect::ForeignCommitOverwritten)
    }

    fn recorded_sum(&self) -> Option<Sum128> {
        self.groups.iter().try_fold(0_u128, |total, group| Some(total.wrapping_add(group.sum?.0))).map(Sum128)
    }

    /// The sum of its rows, if it is a compaction.
    pub(super) fn compacted_sum(&self, readings: &FileReadings) -> Result<Sum128, String> {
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
    pub(super) fn mixed(&self, matches: &[FileMatch], id: GroupId) -> Result<(FileGroup, Vec<&'a TargetFile>), String> {
        let place = self.place();
        let lacking = rows(&self.lost).saturating_sub(matches.iter().map(|one| one.found.rows).sum());
        if lacking > 0 {
            let is_mixed = self.groups.iter().any(|group| group.is_mixed());
            let files = if is_mixed { "the files that Skein shares with others" } else { "Skein's files" };
            return Err(format!("{place} lacks {lacking} of the rows that {files} had"));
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

    /// Its group if some new files have exactly the lost rows, and the other new files.
    pub(super) fn compacted_apart(
        &self,
        readings: &FileReadings,
        id: GroupId,
    ) -> Option<(FileGroup, Vec<&'a TargetFile>)> {
        let recorded = RowSum { rows: rows(&self.kept) + rows(&self.lost), sum: self.recorded_sum()? };
        let all: RowSum = self.files().map(|file| readings.get(&file.location)?.rows()).sum::<Option<_>>()?;
        if all.rows <= recorded.rows {
            return None;
        }
        let theirs = files_with_sum(self.new.iter().copied(), readings, all.without(recorded))?;
        let own: Vec<&TargetFile> = self.new.iter().copied().filter(|file| !theirs.contains(file)).collect();
        Some((self.group(id, &own, Some(recorded.sum)), theirs))
    }

    pub(super) fn group(&self, id: GroupId, new: &[&TargetFile], sum: Option<Sum128>) -> FileGroup {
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
    pub(super) fn without_their_files(
        &self,
        mut group: FileGroup,
        readings: &FileReadings,
    ) -> (FileGroup, Vec<&'a TargetFile>) {
        let mut of_others = Vec::new();
        for (partition, theirs) in group.mixed_in.clone() {
            let new = self.new.iter().copied().filter(|file| file.partition == partition);
            if let Some(files) = files_with_sum(new, readings, theirs) {
                of_others.extend(files);
                group.mixed_in.remove(&partition);
                group.sum = group.sum.map(|sum| Sum128(sum.0.wrapping_sub(theirs.sum.0)));
            }
        }
        group.files.retain(|file| !of_others.contains(&file));
        (group, of_others)
    }

    pub(super) fn with_unmixed_files(&self, mut group: FileGroup) -> FileGroup {
        if group.is_mixed() {
            let earlier = self.groups.iter().flat_map(|one| if one.is_mixed() { &one.unmixed } else { &one.files });
            group.unmixed = earlier.cloned().collect();
        }
        group
    }

    pub(super) fn place(&self) -> String {
        match self.new.last().or(self.lost.first()).map(|file| file.partition.as_str()) {
            None | Some("[]") => "the table".to_owned(),
            Some(partition) => format!("partition {partition}"),
        }
    }
}
