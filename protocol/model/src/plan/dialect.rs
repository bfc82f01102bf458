//! The meaning that a plan gives its expressions.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The SQL dialect of a plan. A plan without expressions has the first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Dialect {
    /// Their meaning in release 0.1. A plan with such expressions is [outdated](super::Plan::outdated).
    #[default]
    DataFusion,
    /// The meaning that Hive and Spark give.
    Hive,
}

impl Dialect {
    pub(super) fn is_data_fusion(&self) -> bool {
        *self == Self::DataFusion
    }
}
