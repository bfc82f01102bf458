//! The fleet's definition of each connection and masking key, and how a node differs from it.
//!
//! In every session, a node declares its settings and the identity of the storage that it finds. The definitions follow from these
//! declarations alone.

mod agreement;
mod settings;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use skein_model::connection::StorageIdentity;
use skein_model::ids::{ConnectionName, NodeId, SessionNo};
use skein_policy::{Policy, Repositories};

use crate::members::{Member, Standing};
pub use settings::{DifferentKey, SharedSettings};

/// A part of the configuration on which the nodes must agree.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, derive_more::Display)]
pub enum Shared {
    /// A connection with its rules.
    #[display("connection {_0}")]
    Connection(ConnectionName),
    /// A key of keyed hashes.
    #[display("masking key {_0}")]
    MaskingKey(String),
}

impl Shared {
    /// The connections and keys that a policy's tables need.
    #[must_use]
    pub fn of_policy(policy: &Policy) -> BTreeSet<Self> {
        let spec = &policy.spec;
        let mut connections = vec![&spec.source.connection, &spec.target.connection];
        connections.extend(spec.validate.witness.iter().map(|witness| &witness.connection));
        connections.extend(spec.spark.iter().map(|spark| &spark.connection));
        let mut all: BTreeSet<Self> = connections.into_iter().cloned().map(Self::Connection).collect();
        for schema in spec.exceptions.iter().map(|exception| &exception.schema).chain([&spec.schema]) {
            let masked = schema.mask.iter().filter_map(|mask| mask.key.as_deref());
            let computed = schema.compute.iter().flat_map(|column| column.sql.keys());
            all.extend(masked.chain(computed).map(|key| Self::MaskingKey(key.to_owned())));
        }
        all
    }

    /// The forge and the engine of a policy's repositories. They are not in [`Self::of_policy`], so that no table waits for them.
    #[must_use]
    pub fn of_repositories(repositories: &Repositories) -> BTreeSet<Self> {
        let engine = repositories.verify.iter().map(|verify| &verify.connection);
        engine.chain([&repositories.connection]).cloned().map(Self::Connection).collect()
    }
}

/// A node's connections and masking keys in one session.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Declaration {
    /// The session. The node may have another configuration in the next one.
    pub session: SessionNo,
    /// Everything that the node has.
    pub items: BTreeMap<Shared, Definition>,
    /// The connections that each host reaches in its own way, by a local path or a loopback address.
    #[serde(default)]
    pub host_bound: BTreeSet<ConnectionName>,
}

/// A connection or a masking key, as one node or the whole fleet has it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Definition {
    /// The settings that affect results or guards.
    pub settings: SharedSettings,
    /// The storage and the catalog behind it. A key has none, which is the default identity.
    pub identity: Identification,
}

/// The outcome of identifying a connection's storage and catalog.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Identification {
    /// The node is still reading it. In the fleet's definition: no majority has agreed yet.
    Pending,
    /// The node could not read it since it started.
    Failed,
    /// The last identity that was read.
    Known(StorageIdentity),
}

impl Identification {
    pub(crate) fn known(&self) -> Option<&StorageIdentity> {
        match self {
            Self::Known(identity) => Some(identity),
            Self::Pending | Self::Failed => None,
        }
    }
}

/// Why a member may not use a connection or a masking key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Mismatch {
    /// A declaration is still to come. The member keeps its tables, but starts no work on them.
    Pending,
    /// It is not in the member's configuration.
    Missing,
    /// The members disagree: no majority supports a first definition, or a majority finds other storage than was agreed.
    NoMajority,
    /// The member has other values for these keys.
    Settings(Vec<DifferentKey>),
    /// The member finds other storage at this path or service.
    OtherData(String),
    /// The member cannot identify the storage, although another one can.
    Unidentified,
}

/// The last declaration of each member, and the definitions that follow from them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Definitions {
    agreed: BTreeMap<Shared, Definition>,
    declared: BTreeMap<NodeId, Declaration>,
}

impl Definitions {
    /// The fleet's definitions.
    #[must_use]
    pub fn agreed(&self) -> &BTreeMap<Shared, Definition> {
        &self.agreed
    }

    /// A node's last declaration, which may be from an earlier session.
    #[must_use]
    pub fn declaration(&self, node: NodeId) -> Option<&Declaration> {
        self.declared.get(&node)
    }

    pub(crate) fn declared_by(&self, node: NodeId, item: &Shared) -> Option<&Definition> {
        self.declaration(node)?.items.get(item)
    }
}

/// Whether a member's declaration counts. A fixed node counts while it is down, so that a failure never changes a definition.
/// A node of the pool is not expected back.
pub(crate) fn counts(member: &Member) -> bool {
    if member.pooled { member.standing == Standing::Active } else { member.standing.reads_ledger() }
}
