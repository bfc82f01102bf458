//! How busy the fleet was, as programs and charts read it.
//!
//! Holds: types only. Not here: who measures it (the node's `fleet/history`).

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::ids::NodeId;
use skein_model::named_enum;

named_enum! {
    /// The length of a history.
    #[derive(Default)]
    pub enum HistorySpan {
        /// The last quarter of an hour, in steps of 5 seconds.
        #[default]
        Minutes = "minutes",
        /// The last 4 hours, in steps of a minute.
        Hours = "hours",
        /// The last 3 days, in steps of 10 minutes.
        Days = "days",
    }
}

impl HistorySpan {
    /// Seconds of a step, and how many steps there are.
    #[must_use]
    pub fn steps(self) -> (u64, usize) {
        match self {
            Self::Minutes => (5, 180),
            Self::Hours => (60, 240),
            Self::Days => (600, 432),
        }
    }
}

/// The query of `GET /v1/fleet/history`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct HistoryQuery {
    /// The last minutes by default.
    pub span: HistorySpan,
}

/// How many slots were in use, as the answering node heard it; it remembers nothing from before its start.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FleetHistory {
    /// The node that answers.
    pub answered_by: NodeId,
    /// Its length.
    pub span: HistorySpan,
    /// Seconds of a step.
    pub step_seconds: u64,
    /// When each step began, milliseconds since 1970, the oldest first.
    pub at: Vec<u64>,
    /// All nodes together.
    pub fleet: Usage,
    /// Each node that was heard of.
    pub nodes: Vec<NodeUsage>,
}

/// Slots step by step, on the average of each; absent where nothing was heard.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Usage {
    /// Slots in use.
    pub busy: Vec<Option<f64>>,
    /// All slots.
    pub slots: Vec<Option<f64>>,
}

/// One node's slots.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct NodeUsage {
    /// The node.
    pub node: NodeId,
    /// Its slots step by step.
    #[serde(flatten)]
    pub usage: Usage,
}
