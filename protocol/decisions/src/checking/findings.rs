//! Combines the results of check batches, and decides which reading they save.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::data_plane::{
    CheckPart, CheckPiece, CheckResult, CheckedFiles, FileReadings, PartialChecks, RangeCount, StagedFile,
};
use skein_model::evidence::RuleCheck;
use skein_model::plan::SqlCheck;
use skein_model::sums::RowSum;

/// The facts that a validation has about its new files without check batches.
#[derive(Debug, Default)]
pub struct KnownFiles {
    /// The readings of the batches that wrote the files. The ledger keeps them.
    pub read_back: FileReadings,
    /// The findings of the staging. They are lost if the validation stops for check batches.
    pub staging: CheckedFiles,
}

impl KnownFiles {
    /// Whether the store still has the version that the file's batch has read back.
    pub(super) fn is_read_back(&self, file: &StagedFile) -> bool {
        self.read_back.get(&file.location).is_some_and(|reading| self.staging.shows_version(file, reading))
    }

    /// The latest finding about each file.
    #[must_use]
    pub fn with_check_batches(self, checked: CheckedFiles) -> CheckedFiles {
        let mut all = CheckedFiles { readings: self.read_back, ..CheckedFiles::default() };
        all.add(checked);
        all.add(self.staging);
        all
    }
}

/// The results of all check batches of a validation. It is empty if there were none.
#[derive(Debug, Default)]
pub struct CheckFindings {
    /// The findings about single files.
    pub files: CheckedFiles,
    /// The files of batches that met a missing or undecodable file.
    pub suspects: BTreeSet<String>,
    /// By the position of their part.
    pieces: BTreeMap<usize, Vec<(CheckPiece, PartialChecks)>>,
    /// For each `count(distinct …)`, the hashes in all scratch files.
    written: Vec<RowSum>,
    ranges: Vec<Vec<RangeCount>>,
}

impl CheckFindings {
    /// Adds the result of one batch.
    pub fn add(&mut self, result: CheckResult) {
        match result {
            CheckResult::Read(readings) => self.files.readings.extend(readings),
            CheckResult::Partition(rows) => self.files.partition_rows.extend(rows),
            CheckResult::Aggregate { pieces, hashes } => {
                for (piece, checks) in pieces {
                    self.pieces.entry(piece.part).or_default().push((piece, checks));
                }
                if let Some(file) = hashes {
                    self.written.resize(file.written.len(), RowSum::default());
                    self.written.iter_mut().zip(&file.written).for_each(|(all, own)| all.merge(own));
                }
            }
            CheckResult::Distinct(counts) => self.ranges.push(counts),
            CheckResult::Unreadable { files, .. } => self.suspects.extend(files),
        }
    }

    /// Puts partial results in the place of the files that they are about. Returns the counts of distinct values, if the
    /// batches have read exactly the files of `parts`.
    pub fn apply(&self, parts: &mut Vec<CheckPart>) -> Option<Vec<u64>> {
        if self.written.is_empty() {
            for (position, part) in parts.iter_mut().enumerate().filter(|(_, part)| part.known.is_none()) {
                self.cover(position, part);
            }
            return None;
        }
        let files = parts.drain(..).flat_map(|part| part.files).collect();
        let mut whole = CheckPart { files, known: None, partial: Vec::new() };
        let mut covered = whole.clone();
        self.cover(0, &mut covered);
        let pieces: usize = self.pieces.values().map(Vec::len).sum();
        if covered.files.is_empty()
            && covered.partial.len() == pieces
            && let Some(counts) = self.distinct()
        {
            parts.push(covered);
            return Some(counts);
        }
        // The owner must count by itself, and meets a damaged file first if there is one.
        whole.files.sort_by_key(|file| !self.suspects.contains(&file.location));
        parts.push(whole);
        None
    }

    /// A piece counts only if the part has each of its files, and no other piece has counted one of them.
    fn cover(&self, position: usize, part: &mut CheckPart) {
        let Some(pieces) = self.pieces.get(&position) else { return };
        let mut unread: BTreeSet<String> = part.files.iter().map(|file| file.location.clone()).collect();
        for (piece, checks) in pieces {
            if piece.files.iter().all(|file| unread.contains(&file.location)) {
                for file in &piece.files {
                    unread.remove(&file.location);
                }
                part.partial.push(checks.clone());
            }
        }
        part.files.retain(|file| unread.contains(&file.location));
    }

    /// `None` unless the ranges together have read the hashes that were written, in number and in sum.
    fn distinct(&self) -> Option<Vec<u64>> {
        let count = |(position, written): (usize, &RowSum)| {
            let counts = self.ranges.iter().filter_map(|range| range.get(position));
            let read: RowSum = counts.clone().map(|count| count.read).sum();
            (read == *written).then(|| counts.map(|count| count.distinct).sum())
        };
        self.written.iter().enumerate().map(count).collect()
    }
}

/// The verdicts on all `checks`, if `earlier` has each of them. The caller must know that they are about the same rows.
#[must_use]
pub fn earlier_verdicts(checks: &[SqlCheck], earlier: &[RuleCheck]) -> Option<Vec<RuleCheck>> {
    let verdict =
        |check: &SqlCheck| earlier.iter().find(|one| one.rule == check.name && one.checked == check.sql).cloned();
    checks.iter().map(verdict).collect()
}
