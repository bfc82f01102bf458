//! Requests to run a policy's SQL checks over a table, part by part, so that a round reads only its own files.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::evidence::RuleCheck;
use crate::plan::Plan;
use crate::round::TargetFile;

/// The state of each aggregate of a plan's checks over some files, in the engine's own form.
pub type Aggregates = Vec<String>;

/// For each check, its aggregates over some files, or why it cannot be evaluated on them.
pub type PartialChecks = Vec<Result<Aggregates, String>>;

/// A table, or the table that a staged commit will make of it.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct TableView {
    /// The table's metadata file.
    pub metadata_location: String,
    /// The [updates](super::StagedRound::updates) of a commit that is staged on it. They may change the schema.
    pub updates: Vec<serde_json::Value>,
}

/// Asks to run the plan's checks over the files of all parts together.
#[derive(Debug, Clone)]
pub struct CheckRequest {
    /// The plan with the checks.
    pub plan: Arc<Plan>,
    /// The table.
    pub table: TableView,
    /// The data files.
    pub parts: Vec<CheckPart>,
    /// The result of each `count(distinct …)`, if batches have counted the values of all files.
    pub distinct: Option<Vec<u64>>,
    /// Most bytes of working memory.
    pub memory_bytes: u64,
}

/// Data files that come and go together.
#[derive(Debug, Clone)]
pub struct CheckPart {
    /// The files whose rows are not yet in `partial`.
    pub files: Vec<CheckFile>,
    /// Their aggregates from an earlier answer. With these, the files are not read.
    pub known: Option<Aggregates>,
    /// The results of batches over its other files.
    pub partial: Vec<PartialChecks>,
}

/// A data file whose rows are read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckFile {
    /// Absolute location.
    pub location: String,
    /// Length in bytes.
    pub bytes: u64,
    /// Rows.
    pub rows: u64,
}

impl From<&TargetFile> for CheckFile {
    fn from(file: &TargetFile) -> Self {
        Self { location: file.location.clone(), bytes: file.bytes, rows: file.rows }
    }
}

/// The results of checks.
#[derive(Debug, Clone, Default)]
pub struct CheckAnswer {
    /// One for each check.
    pub checks: Vec<RuleCheck>,
    /// The aggregates of the parts that were read, by position. `count(distinct …)` has none.
    pub aggregates: Vec<(usize, Aggregates)>,
}
