//! The way in which a plan moves its data.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::ids::{BatchNo, ConnectionName};
use crate::named_enum;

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
    /// Present if Spark does a part of the work.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spark: Option<PlannedSpark>,
}

/// The work that a plan gives to Spark.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlannedSpark {
    /// The connection to its Thrift server.
    pub connection: ConnectionName,
    /// Its part, which decides the proof.
    pub role: SparkRole,
    /// Bytes of source in a range at most, unless one partition has more.
    pub range_bytes: u64,
    /// The time for the statements of one range.
    pub seconds: u64,
}

/// Spark's part in a migration.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum SparkRole {
    /// It applies the rules and writes the data files. Skein compares them with its own reading of the source.
    Writes,
    /// It exports a source that Skein cannot read. Skein compares the export with Spark's checksums of the source, which is the
    /// weaker proof, and does the rest itself.
    Reads,
}

impl SparkRole {
    /// Spark's part and its proof, in a sentence.
    #[must_use]
    pub fn description(self) -> &'static str {
        match self {
            Self::Writes => "Spark writes the first copy, and Skein compares it with its own reading of the source",
            Self::Reads => {
                "Spark exports the source, which Skein cannot read. The proof is the weaker one, against Spark's checksums"
            }
        }
    }
}

named_enum! {
    /// The ways in which data can be moved.
    pub enum StrategyKind {
        /// Every row as it is, in new files.
        Copy = "copy",
        /// Rows are filtered, cleaned or changed on the way.
        Transform = "transform",
        /// Several tables become one.
        Merge = "merge",
        /// The source's files become the table's where they are.
        Adopt = "adopt",
        /// Nothing is moved: an existing table is compared with the source.
        Compare = "compare",
    }
}

impl Strategy {
    /// One in which every batch writes its rows.
    #[must_use]
    pub fn new(kind: StrategyKind, reason: impl Into<String>) -> Self {
        Self { kind, reason: reason.into(), adopting_batches: 0, spark: None }
    }

    /// Whether the batch with this number is one of those that adopt their files.
    #[must_use]
    pub fn adopts(&self, batch: BatchNo) -> bool {
        batch.0 < self.adopting_batches
    }

    /// Spark's part, if it has one.
    #[must_use]
    pub fn spark_role(&self) -> Option<SparkRole> {
        self.spark.as_ref().map(|spark| spark.role)
    }
}

fn is_zero(number: &u32) -> bool {
    *number == 0
}
