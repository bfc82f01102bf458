//! The way in which a plan moves its data.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The way in which the data is moved.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Strategy {
    /// The strategy.
    pub kind: StrategyKind,
    /// Why this one.
    pub reason: String,
    /// So many batches, from the first on, adopt their files.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub adopting_batches: u32,
}

/// The ways in which data can be moved.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum StrategyKind {
    /// Every row as it is, in new files.
    Copy,
    /// Rows are filtered, cleaned or changed on the way.
    Transform,
    /// Several tables become one.
    Merge,
    /// The source's files become the table's where they are.
    Adopt,
}

impl StrategyKind {
    /// The kind as people write it.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Copy => "copy",
            Self::Transform => "transform",
            Self::Merge => "merge",
            Self::Adopt => "adopt",
        }
    }
}

impl Strategy {
    /// One in which every batch writes its rows.
    #[must_use]
    pub fn new(kind: StrategyKind, reason: impl Into<String>) -> Self {
        Self { kind, reason: reason.into(), adopting_batches: 0 }
    }
}

fn is_zero(number: &u32) -> bool {
    *number == 0
}
