//! What checking a connection asks for and finds.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::ids::{ConnectionName, TableName};
use crate::problem::Problem;

/// Options of a connection check.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct CheckOptions {
    /// The table of a Hive source to read; by default the first that has a file.
    pub table: Option<TableName>,
    /// The lake to check after a Hive source; by default the node's only one.
    pub target: Option<ConnectionName>,
    /// A database of the lake in which to create, change and drop empty tables. It is created if it is missing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub database: Option<String>,
}

/// One step of a check. A check ends at the first service that fails.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CheckStep {
    /// `identity`, `name`, `port`, `ticket`, `hdfs`, `metastore`, `tables`, `folder`, `engine`, `catalog`, `table`, `file`,
    /// `write`, `create`, `commit`, `tag`, `format3` or `drop`. In a fleet also `node` and `definition`.
    pub step: String,
    /// The address, path or table that was tried.
    pub subject: String,
    /// How it ended.
    pub result: CheckResult,
    /// The result, in words.
    pub found: String,
    /// Why it failed, and what to do.
    pub problem: Option<Problem>,
    /// The name of the node that the step is about, in a fleet of several nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
}

/// How a step of a check ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum CheckResult {
    /// The step works.
    Ok,
    /// The step failed, but migrations may still work.
    Warning,
    /// It was not tried.
    Skipped,
    /// The step failed.
    Failed,
}
