//! Log lines in the HTTP API.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::ids::NodeId;

use skein_ledger::logs::LogLine;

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
    /// The name of that node, or of its machine in the pool. It is still known after the node was removed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node_name: Option<String>,
    /// The line.
    #[serde(flatten)]
    pub line: LogLine,
}

/// A node that did not answer, so that only its stored warnings and errors are shown.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SilentNode {
    /// The node.
    pub node: NodeId,
    /// Its name, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node_name: Option<String>,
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
    /// Whether warnings or errors of this migration were dropped because of the size limits of the stored log.
    pub dropped: bool,
}

/// Which lines are wanted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct LogQuery {
    /// Most lines.
    pub limit: Option<u32>,
    /// Return only warnings and errors.
    pub warnings: Option<bool>,
}
