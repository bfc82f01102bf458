//! Log lines in the HTTP API.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::ids::NodeId;

use crate::rpc::calls::LogLine;

/// Log lines of an answer, unless asked otherwise.
pub const DEFAULT_LOG_LINES: u32 = 200;
/// Most log lines of an answer.
pub const MAX_LOG_LINES: u32 = 2000;

/// A log line and where it was written.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct NodeLogLine {
    /// The node that wrote it.
    pub node: NodeId,
    /// The line.
    #[serde(flatten)]
    pub line: LogLine,
}

/// A node whose lines are missing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SilentNode {
    /// The node.
    pub node: NodeId,
    /// Why it did not answer.
    pub why: String,
}

/// The log lines of one migration, from all nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct MigrationLog {
    /// The newest lines, by their time, the oldest first. Clocks of nodes differ a little.
    pub lines: Vec<NodeLogLine>,
    /// The nodes that did not answer in time.
    pub silent: Vec<SilentNode>,
}

/// How many lines are wanted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct LogQuery {
    /// Most lines.
    pub limit: Option<u32>,
}
