//! Tries a plan's rules without writing anything: on sample rows, on a policy's examples, or against an existing table.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::problem::Problem;

/// What stands for the value of a masked column.
pub const MASKED: &str = "(masked)";

/// The question of a trial.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Trial {
    /// What becomes of the first rows of a few files? `shown` of them, those that break a rule first, are returned.
    Sample {
        /// Rows to return.
        shown: usize,
    },
    /// Do these rows give the expected values?
    Examples(Vec<ExampleRow>),
    /// How much of the existing target does the change touch?
    Touched,
    /// How long does the first batch take, and how much does it write? Its files stay in memory.
    Measure,
    /// Like `Sample`, on more rows.
    Scan(Scan),
    /// How many partitions does the target get, by a sample?
    Partitions,
}

/// The rows that a trial reads, besides the first of a few files.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Scan {
    /// Rows to return.
    pub shown: usize,
    /// Reading goes on until there are so many rows.
    pub rows: u64,
    /// A file that is read to its end.
    pub whole: Option<String>,
    /// Rows that are read and returned, by file and number.
    pub wanted: Vec<(String, u64)>,
}

impl Scan {
    /// The value of `rows` with which every file is read to its end, unless many rows break a rule.
    pub const ALL_ROWS: u64 = u64::MAX;

    /// The scan that reaches the row of a problem whose reason ends with `(row N of FILE)`. A kind cannot tell: it holds no path.
    #[must_use]
    pub fn of_problem(problem: &Problem) -> Option<Self> {
        let (row, file) = problem.why.rsplit_once(" (row ")?.1.strip_suffix(')')?.split_once(" of ")?;
        Some(match file.rsplit_once(", counted from byte ") {
            Some((file, _)) => Self { whole: Some(file.to_owned()), ..Self::default() },
            None => Self { wanted: vec![(file.to_owned(), row.parse().ok()?)], ..Self::default() },
        })
    }
}

/// An example of a policy, with columns as the plan names them. Values are strings, as a cast reads them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExampleRow {
    /// Values of source columns. The others are null.
    pub given: BTreeMap<String, Option<String>>,
    /// Values of target columns. Absent if the row must be filtered or rejected.
    pub expected: Option<BTreeMap<String, Option<String>>>,
}

/// The answer to a trial. Only the parts that were asked for are filled.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct TrialResult {
    /// Rows of the sample.
    pub read: u64,
    /// How many of them break a rule.
    pub broken: u64,
    /// Whether the sample is the whole table.
    pub is_whole: bool,
    /// Why the first of these does.
    pub problem: Option<Problem>,
    /// The rows that are shown, in the order of files and rows.
    pub rows: Vec<TrialRow>,
    /// For each example, how the result differs from it.
    pub examples: Vec<Option<ExampleMismatch>>,
    /// The counts of a change.
    pub touched: Option<Touched>,
    /// The cost of a batch.
    pub measured: Option<MeasuredBatch>,
    /// The estimated number of the target's partitions.
    #[serde(default)]
    pub partitions: u64,
}

/// How the result of the rules differs from an example.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExampleMismatch {
    /// The first target column that differs or fails, unless the whole row does.
    pub column: Option<String>,
    /// The difference, for people.
    pub why: String,
}

impl From<String> for ExampleMismatch {
    fn from(why: String) -> Self {
        Self { column: None, why }
    }
}

/// The cost of a batch, read-back included.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct MeasuredBatch {
    /// Bytes of the source.
    pub bytes_in: u64,
    /// Bytes of the data files.
    pub bytes_out: u64,
    /// Elapsed time in microseconds.
    pub micros: u64,
}

/// How much of an existing table a change touches.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Touched {
    /// Its data files that are affected.
    pub files: u64,
    /// Their rows.
    pub rows: u64,
    /// Those of these rows whose key the source has.
    pub matched: u64,
    /// The partitions that the source's rows fall into, unless the change is an upsert.
    pub partitions: BTreeSet<String>,
}

/// One source row before and after the rules.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TrialRow {
    /// Its file.
    pub file: String,
    /// Its number in the file, from 1.
    pub row: u64,
    /// Its value in each source column. A masked column shows `(masked)`.
    pub before: Vec<Option<String>>,
    /// Its value in each target column. Empty unless it is written.
    pub after: Vec<SampleCell>,
    /// Its outcome.
    pub fate: RowFate,
    /// The rule that it breaks.
    pub reason: Option<String>,
    /// The target column whose cast or expression fails on it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failing_column: Option<String>,
}

/// A value of a transformed row.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SampleCell {
    /// The value; null for null.
    pub value: Option<String>,
    /// Whether the column is new, or the source has another value.
    pub changed: bool,
}

/// The outcome of a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum RowFate {
    /// It is written, unless it is a duplicate.
    Written,
    /// The filter removes it.
    Filtered,
    /// It goes to the table of rejects.
    Rejected,
    /// It stops the migration.
    Stops,
}

impl RowFate {
    /// In words.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Written => "written",
            Self::Filtered => "filtered",
            Self::Rejected => "rejected",
            Self::Stops => "stops the migration",
        }
    }
}
