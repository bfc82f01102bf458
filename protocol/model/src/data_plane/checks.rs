//! Requests to run a policy's SQL checks over a table, part by part, so that a round reads only its own files.

use std::sync::Arc;

use crate::evidence::RuleCheck;
use crate::plan::Plan;

/// The state of each aggregate of a plan's checks over some files, in the engine's own form.
pub type Aggregates = Vec<String>;

/// Asks to run the plan's checks over the files of all parts together.
#[derive(Debug, Clone)]
pub struct CheckRequest {
    /// The plan with the checks.
    pub plan: Arc<Plan>,
    /// The table's metadata file.
    pub metadata_location: String,
    /// The [updates](super::StagedRound::updates) of a commit that is staged on it. They may change the schema.
    pub updates: Vec<serde_json::Value>,
    /// The data files.
    pub parts: Vec<CheckPart>,
    /// Most bytes of working memory.
    pub memory_bytes: u64,
}

/// Data files that come and go together.
#[derive(Debug, Clone)]
pub struct CheckPart {
    /// Their locations.
    pub files: Vec<String>,
    /// Their aggregates from an earlier answer. With these, the files are not read.
    pub known: Option<Aggregates>,
}

/// The results of checks.
#[derive(Debug, Clone, Default)]
pub struct CheckAnswer {
    /// One for each check.
    pub checks: Vec<RuleCheck>,
    /// The aggregates of the parts that were read, by position. `count(distinct …)` has none.
    pub aggregates: Vec<(usize, Aggregates)>,
}
