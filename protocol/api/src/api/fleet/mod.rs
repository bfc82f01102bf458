//! The fleet as people see and operate it: nodes, join tokens, draining, digests.
//!
//! Holds: types only. Not here: who decides any of it (`fleet`, the ledger).

pub(crate) mod bottleneck;
pub(crate) mod demand;
pub(crate) mod health;
pub(crate) mod history;

use std::collections::BTreeMap;

use itertools::Itertools;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::members::pool::PoolLimits;
use skein_ledger::{Phase, Standing};
use skein_model::hash::Hash256;
use skein_model::ids::{NodeId, SessionNo};

use super::MigrationRow;
use health::FleetCause;
use skein_model::named_enum;
use skein_rpc::dial::DialFault;

/// How long a join token is valid unless asked otherwise: long enough to walk to the next machine.
pub const DEFAULT_TOKEN_SECONDS: u64 = 60 * 60;
/// Longest validity of a join token: a secret that is longer on its way has been forgotten somewhere.
pub const MAX_TOKEN_SECONDS: u64 = 7 * 24 * 60 * 60;

/// A node that is not heard for this long does not answer: live ones are heard every second or two.
const SILENT_MILLIS: u64 = 10_000;

/// The fleet as one node sees it.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FleetView {
    /// The fleet's name: the beginning of its authority's hash; the same on every node.
    pub fleet: String,
    /// The node that answers.
    pub answered_by: NodeId,
    /// The node that orders the ledger's entries; none during an election.
    pub leader: Option<NodeId>,
    /// Grows with every election.
    pub term: u64,
    /// The nodes whose majority makes an entry a fact.
    pub voters: Vec<NodeId>,
    /// Whether the answering node knows of a leader that a majority of voters follows. Without it nothing is recorded.
    pub quorum: bool,
    /// The format in which the fleet stores and sends: the newest that all of its nodes read.
    pub format: u8,
    /// All nodes that are or were members, by id.
    pub nodes: Vec<NodeRow>,
    /// Why the fleet is not healthy, the most urgent cause first. A healthy fleet can work, and can lose a node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub causes: Vec<FleetCause>,
}

impl FleetView {
    /// Some nodes by their names, or by their numbers where they have none.
    fn listed(&self, nodes: &[NodeId]) -> String {
        let name = |node: &NodeId| self.nodes.iter().find(|row| row.node == *node)?.name.clone();
        nodes.iter().map(|node| name(node).unwrap_or_else(|| node.to_string())).join(", ")
    }
}

/// A node of the fleet.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct NodeRow {
    /// The node.
    pub node: NodeId,
    /// Its `node.name`, if it has one.
    pub name: Option<String>,
    /// Where other nodes reach it: address and port.
    pub address: String,
    /// The address and port of its API.
    pub api: String,
    /// Nodes of one zone tend to fail together.
    pub zone: String,
    /// For a node of the pool, the provider's name for its machine.
    pub machine: Option<String>,
    /// Its version.
    pub version: String,
    /// The newest format that it reads.
    pub format: u8,
    /// Batches and final work that it runs at once.
    pub slots: u32,
    /// Slots in use, as last reported; absent without a report.
    #[serialize_always]
    pub slots_busy: Option<u32>,
    /// Estimated seconds of the work that waits for it, as heard last; absent when nothing was heard.
    #[serialize_always]
    pub backlog_seconds: Option<u64>,
    /// Its membership.
    pub standing: Standing,
    /// A person wants it to own nothing.
    pub draining: bool,
    /// Its role in the ledger.
    pub role: NodeRole,
    /// Its last session: grows with each start and each return.
    pub session: SessionNo,
    /// Milliseconds since it was heard last; absent when it was never heard by the answering node.
    #[serialize_always]
    pub last_heard_millis: Option<u64>,
    /// Migrations that it owns and that have not come to their end.
    pub owned: u32,
    /// Migrations without a started batch, which other nodes may take.
    pub unstarted: u32,
    /// The last admission, drain or removal, with caller and reason.
    pub note: String,
    /// The answering node's last error in connecting to it.
    pub dial_fault: Option<DialFault>,
    /// Whether its host has a fault, or differs from the fleet. The fleet's `causes` have the details.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub limited: bool,
}

impl NodeRow {
    /// Its standing in one word, as people read it.
    #[must_use]
    pub fn standing_word(&self) -> &'static str {
        match self.standing {
            Standing::Active if self.is_silent() => "silent",
            Standing::Active if self.draining => "draining",
            Standing::Active if self.limited => "limited",
            standing => standing.as_str(),
        }
    }

    /// True of a node that should work and does not answer. Without a quorum the ledger cannot say so: nothing is recorded.
    #[must_use]
    pub fn is_silent(&self) -> bool {
        match self.standing {
            Standing::Expired => true,
            Standing::Active => self.last_heard_millis.is_none_or(|millis| millis > SILENT_MILLIS),
            _ => false,
        }
    }
}

named_enum! {
    /// A node's role in the ledger.
    #[derive(Default)]
    pub enum NodeRole {
        /// The leader, which orders the entries.
        Leader = "leader",
        /// Its copy counts for the majority.
        Voter = "voter",
        /// It has a copy that does not count.
        Learner = "learner",
        /// It has no copy.
        #[default]
        None = "none",
    }
}

/// One node, whole.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct NodeDetail {
    /// The node's row.
    pub row: NodeRow,
    /// Migrations that it owns by phase, ended ones left out.
    pub phases: BTreeMap<Phase, u32>,
    /// The migrations that it works on (the first hundred).
    pub running: Vec<MigrationRow>,
}

/// Asks a node to hand over its work, or to take work again.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct DrainRequest {
    /// True to end the draining.
    pub cancel: bool,
    /// The reason, for the fleet's log.
    pub reason: String,
}

/// Why a node is removed; the query of `DELETE /v1/nodes/{id}`.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct RemoveQuery {
    /// The reason, for the fleet's log.
    pub reason: String,
}

/// Asks for a join token.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct TokenRequest {
    /// How long it is valid, seconds; an hour by default, a week at most.
    pub valid_seconds: Option<u64>,
    /// With these bounds the token admits many nodes into the pool; without them, one fixed node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pool: Option<PoolLimits>,
    /// The reason, for the audit log.
    pub reason: String,
}

/// A token with which one node may join, once.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema, derive_more::Debug)]
#[serde(rename_all = "camelCase")]
// Without the secret.
#[debug("JoinToken(expires at {expires_at})")]
pub struct JoinToken {
    /// The token: shown once and kept nowhere.
    pub token: String,
    /// Valid until then, milliseconds since 1970.
    pub expires_at: u64,
}

/// A join token as the fleet knows it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TokenRow {
    /// SHA-256 of its secret.
    pub token: Hash256,
    /// Valid until then, milliseconds since 1970.
    pub expires_at: u64,
    /// Its creator.
    pub issued_by: String,
    /// The node that it let in.
    pub used_by: Option<NodeId>,
    /// It was made worthless.
    pub revoked: bool,
    /// Its bounds, if it admits many nodes into the pool.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pool: Option<PoolLimits>,
}

/// A revoked join token.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RevokedToken {
    /// SHA-256 of its secret.
    pub token: Hash256,
}

/// The state of a replica in one number: equal on all nodes at the same index.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Digest {
    /// Index of the last applied entry.
    pub index: u64,
    /// SHA-256 of the state after it.
    pub digest: Hash256,
}
