//! The batches of a verification. They read source and target, sum the rows of each Iceberg partition, and write no data file.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{FileReading, FileReadings, RowSketch};
use crate::evidence::RuleCheck;
use crate::round::{Partition, TargetFile};
use crate::sums::{RowSum, SignedSum, Sum128};

/// The result of a verification's batch.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct VerifiedBatch {
    /// The rows that it read, after the rules.
    pub sums: Vec<PartitionSum>,
    /// Each target file that it read. Nodes of format 7 leave it empty.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub readings: FileReadings,
    /// The damaged ones among them, as nodes of format 7 expect them.
    pub damaged: Vec<DamagedFile>,
    /// The answer to a [`Probe`](crate::round::Probe), by Iceberg partition.
    pub details: BTreeMap<String, RowDetails>,
    /// In a comparison, the results of the policy's checks.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub checks: Vec<RuleCheck>,
    /// In a comparison, the source's values that reading has changed.
    #[serde(default, skip_serializing_if = "crate::omission::Omissions::is_empty")]
    pub omissions: crate::omission::Omissions,
}

impl VerifiedBatch {
    /// Records the reading of a target file.
    pub fn record(&mut self, file: &TargetFile, reading: FileReading) {
        if let FileReading::Damaged(why) = &reading {
            self.damaged.push(DamagedFile::of(file, why));
        }
        self.readings.insert(file.location.clone(), reading);
    }
}

/// The rows of one Iceberg partition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionSum {
    /// The source partition that they come from. Absent for rows of the target, and empty in a comparison.
    pub source: Option<Partition>,
    /// The Iceberg partition.
    pub target: String,
    /// Their count and sum, as [`crate::round::FileShare::sum`].
    pub sum: RowSum,
    /// In a comparison, the number of their file in the plan, unless the batch has too many sums.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file: Option<u32>,
}

/// A data file that is missing or has other bytes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DamagedFile {
    /// Its Iceberg partition.
    pub partition: String,
    /// Its location, and what is wrong with it.
    pub why: String,
    /// Its location, if it is a file of a table that Skein has written to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub location: Option<String>,
}

impl DamagedFile {
    /// A finding about `file`.
    #[must_use]
    pub fn of(file: &TargetFile, why: &str) -> Self {
        let why = format!("{}: {why}", file.location);
        Self { partition: file.partition.clone(), why, location: Some(file.location.clone()) }
    }
}

/// One side of a partition, in enough detail to explain a difference.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct RowDetails {
    /// The sum of each target column.
    pub columns: Vec<RowSum>,
    /// The hashes of its rows.
    pub sketch: RowSketch,
    /// The values of the rows that were asked for; `None` is null.
    pub rows: BTreeMap<Sum128, Vec<Option<String>>>,
    /// In a comparison, the values of each date and timestamp column, by its name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub times: BTreeMap<String, TimeSums>,
}

/// The values of a column that are not null, as days or microseconds since 1970.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimeSums {
    /// Their number.
    pub count: u64,
    /// The least.
    pub least: i64,
    /// The greatest.
    pub greatest: i64,
    /// Their sum.
    pub sum: SignedSum,
    /// Their sum after a conversion from the Julian to the Gregorian calendar.
    pub rebased: SignedSum,
}

impl TimeSums {
    /// The sums of one value.
    #[must_use]
    pub fn of(value: i64, rebased: i64) -> Self {
        Self {
            count: 1,
            least: value,
            greatest: value,
            sum: SignedSum(value.into()),
            rebased: SignedSum(rebased.into()),
        }
    }

    /// The sums of both.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        Self {
            count: self.count + other.count,
            least: self.least.min(other.least),
            greatest: self.greatest.max(other.greatest),
            sum: SignedSum(self.sum.0 + other.sum.0),
            rebased: SignedSum(self.rebased.0 + other.rebased.0),
        }
    }
}

impl RowDetails {
    /// Adds the rows of another batch.
    pub fn merge(&mut self, other: Self) {
        self.columns.resize(self.columns.len().max(other.columns.len()), RowSum::default());
        self.columns.iter_mut().zip(&other.columns).for_each(|(sum, other)| sum.merge(other));
        self.sketch.merge(&other.sketch);
        self.rows.extend(other.rows);
        other.times.into_iter().for_each(|(column, sums)| self.add_times(column, sums));
    }

    /// Adds values of a date or timestamp column.
    pub fn add_times(&mut self, column: String, sums: TimeSums) {
        self.times.entry(column).and_modify(|known| *known = known.and(sums)).or_insert(sums);
    }
}
