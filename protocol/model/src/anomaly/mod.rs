//! Anomalies: partitions that are unlike their table's history. The engine makes [profiles](PartitionProfile), and validation
//! turns them into [findings](Anomaly).

mod content;
mod period;
mod profile;

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::plan::Plan;
use crate::round::Partition;
pub use content::{ColumnContent, CommonValues};
pub use period::Period;
pub use profile::{ColumnProfile, DistinctSketch, MAX_PROFILED_COLUMNS, PartitionProfile, SAMPLE_ROWS, ValueKind};

/// Other partitions of its series that a partition needs to be scored.
pub const MIN_HISTORY: usize = 14;

impl Plan {
    /// The periods of the source's partitions that have a date.
    pub fn periods(&self) -> impl Iterator<Item = Period> {
        let partitions: BTreeSet<&Partition> = self.source.files.partitions();
        partitions.into_iter().filter_map(|partition| Period::of(&self.source.columns, partition))
    }
}

/// The outcome of scoring the partitions of a first copy or of a round.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
pub struct Scoring {
    /// Partitions that were compared with their history.
    pub scored: u64,
    /// Partitions without a date, or with too little history.
    pub unscored: u64,
    /// The oddest first.
    pub findings: Vec<Anomaly>,
    /// Further findings that are left out.
    pub more: u64,
}

/// A partition that is unlike its history.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Anomaly {
    /// Its name.
    pub partition: String,
    /// One for each odd column, the oddest first. Never empty.
    pub signals: Vec<Signal>,
}

/// One odd figure of a partition.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Signal {
    /// Which figure, and how it deviates.
    pub pattern: Pattern,
    /// The deviation, in multiples of the table's limit for it.
    pub score: f64,
    /// The figure. Shares are from 0 to 1, and times are hours since the start of the partition's day.
    pub value: f64,
    /// The least figure of the comparable partitions.
    pub low: f64,
    /// Their greatest.
    pub high: f64,
    /// How many partitions after it are alike.
    pub lasts: u32,
    /// The figure in the partitions around it, the oldest first; null where it has none.
    pub chart: Vec<Option<f64>>,
    /// Its own position in the chart.
    pub at: u32,
    /// The earlier partition whose rows it repeats.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repeats: Option<String>,
}

// Its figures come from profiles, which have no NaN.
impl Eq for Signal {}

/// A kind of deviation. A person can mark it as expected.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "AnomalyPattern", rename_all = "camelCase")]
pub struct Pattern {
    /// The target's column; null for the partition as a whole.
    pub column: Option<String>,
    /// The figure.
    pub statistic: Statistic,
    /// Whether it is above the usual.
    pub is_higher: bool,
    /// How far, in thousandths of the model's unit for the statistic.
    pub size: u32,
}

impl Pattern {
    /// Whether both are the same deviation, whatever their sizes.
    #[must_use]
    pub fn is_like(&self, other: &Self) -> bool {
        // A change of unit moves all three, and chance decides which of them is shown.
        let kind = |statistic| match statistic {
            Statistic::Spread | Statistic::Magnitude => Statistic::Mean,
            other => other,
        };
        (&self.column, kind(self.statistic), self.is_higher) == (&other.column, kind(other.statistic), other.is_higher)
    }

    /// Whether `other` is expected once this is. A quiet holiday does not excuse an empty day.
    #[must_use]
    pub fn covers(&self, other: &Self) -> bool {
        self.is_like(other) && other.size <= self.size.saturating_add(self.size / 2)
    }
}

/// A figure of a profile. Variants are stored by their position.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Statistic {
    /// Rows.
    Rows,
    /// Share of nulls and NaN.
    Nulls,
    /// Share of zeros, or of false.
    Zeros,
    /// Share of empty strings, and of placeholders such as `unknown`.
    Empty,
    /// Share of the commonest value.
    Commonest,
    /// Distinct values.
    Distinct,
    /// Mean.
    Mean,
    /// Standard deviation.
    Spread,
    /// Geometric mean of the absolute values that are not zero.
    Magnitude,
    /// Mean length in bytes.
    Length,
    /// Share of strings that are not ASCII.
    NonAscii,
    /// Share of strings that look like UTF-8 which was decoded as another encoding.
    Garbled,
    /// Mean time.
    MeanTime,
    /// Earliest time.
    Earliest,
    /// Latest time.
    Latest,
    /// Share of negative numbers.
    Negative,
    /// Share of strings in upper case.
    UpperCase,
    /// Share of strings in lower case.
    LowerCase,
    /// Share of one value that is common in the other partitions.
    UsualValue,
    /// The partition is missing or empty. Its figures are rows.
    Missing,
    /// The partition has the rows of an earlier one. Its figures are rows.
    Repeated,
}
