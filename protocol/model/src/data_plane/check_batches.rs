//! Check batches: the reading of data files that a large validation leaves to the fleet.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{CheckFile, FileReading, FileReadings, PartialChecks, StagedFile, TableView};
use crate::round::{Output, TargetFile};
use crate::sums::RowSum;

/// The work of one check batch.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum CheckTask {
    /// Reads files as a [`super::ReadFilesRequest`] does.
    Read {
        /// The table that has the files.
        output: Output,
        /// Its metadata file.
        metadata_location: String,
        /// The files to read.
        files: Vec<TargetFile>,
    },
    /// Computes the partition of each row.
    Partition {
        /// The table that has the files.
        output: Output,
        /// Its metadata.
        table: TableView,
        /// The partition that is recorded for all of the files.
        partition: Vec<Value>,
        /// The files to read.
        files: Vec<CheckFile>,
    },
    /// Computes the aggregates of the SQL checks.
    Aggregate {
        /// The target's metadata.
        table: TableView,
        /// Exactly one if there are `ranges`.
        pieces: Vec<CheckPiece>,
        /// The number of ranges into which it sorts the hashes of distinct values; 0 if no check counts any.
        ranges: u32,
    },
    /// Counts the distinct hashes in one range.
    Distinct {
        /// The range.
        range: u32,
        /// The number of ranges.
        ranges: u32,
        /// The scratch files of all aggregating batches.
        files: Vec<HashFile>,
    },
}

/// Some files of one [`super::CheckPart`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckPiece {
    /// The part's position.
    pub part: usize,
    /// The files.
    pub files: Vec<CheckFile>,
}

/// A scratch file with the hashes of the distinct values of one batch.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HashFile {
    /// Absolute location.
    pub location: String,
    /// The count and sum of its hashes, for each `count(distinct …)`.
    pub written: Vec<RowSum>,
}

/// One `count(distinct …)` within one range of hashes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RangeCount {
    /// The count and sum of all hashes that were read.
    pub read: RowSum,
    /// How many of them differ.
    pub distinct: u64,
}

/// The result of a [`CheckTask`]. It names the files that it is about, so it never depends on its position for its meaning.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum CheckResult {
    /// A reading of each file.
    Read(FileReadings),
    /// The row count of each file whose rows are all in the partition.
    Partition(BTreeMap<String, u64>),
    /// The aggregates of the SQL checks.
    Aggregate {
        /// The files, and the checks over them.
        pieces: Vec<(CheckPiece, PartialChecks)>,
        /// Present if distinct values are counted.
        hashes: Option<HashFile>,
    },
    /// One count for each `count(distinct …)`.
    Distinct(Vec<RangeCount>),
    /// A file is missing or cannot be decoded. The consequence depends on the kind of run, so the validation decides it.
    Unreadable {
        /// The batch's files.
        files: Vec<String>,
        /// The error.
        why: String,
    },
}

/// The findings of batches and of a staging about single files, by the locations that the ledger has.
#[derive(Debug, Clone, Default)]
pub struct CheckedFiles {
    /// A reading saves hashing its file as long as the file has the same stamp.
    pub readings: FileReadings,
    /// The row counts of files whose rows are all in their recorded partition.
    pub partition_rows: BTreeMap<String, u64>,
    /// The stamps with which the staging has just found files at their recorded lengths. They are never stored for a later job.
    pub present_stamps: BTreeMap<String, String>,
}

impl CheckedFiles {
    /// Adds later findings, which replace earlier ones about the same file.
    pub fn add(&mut self, mut later: Self) {
        self.readings.append(&mut later.readings);
        self.partition_rows.append(&mut later.partition_rows);
        self.present_stamps.append(&mut later.present_stamps);
    }

    /// Whether the staging has found the version of the file that `reading` is about.
    #[must_use]
    pub fn shows_version(&self, file: &StagedFile, reading: &FileReading) -> bool {
        matches!(reading, FileReading::Read { stamp, .. } if self.present_stamps.get(&file.location) == Some(stamp))
    }
}

/// The files of the smallest partition that has rows. A validation reads it through a filter.
#[must_use]
pub fn smallest_partition(files: &[StagedFile]) -> Vec<&StagedFile> {
    let mut partitions: BTreeMap<String, Vec<&StagedFile>> = BTreeMap::new();
    for file in files {
        partitions.entry(Value::from(file.partition.clone()).to_string()).or_default().push(file);
    }
    let rows = |files: &Vec<&StagedFile>| files.iter().map(|file| file.rows).sum::<u64>();
    partitions.into_values().filter(|files| rows(files) > 0).min_by_key(rows).unwrap_or_default()
}
