//! The nodes of the fleet as the ledger keeps them.
//!
//! A member is admitted once, by a join token or as the founder, and opens a session whenever it starts or comes back. What
//! it offers stands in its seat. Who is alive at the moment is gossip's hint; who owns what is said here alone.

pub mod names;
pub mod pool;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::defects::{self, Defect};
use skein_model::hash::Hash256;
use skein_model::ids::{ConnectionName, NodeId, SessionNo};
use skein_model::named_enum;
use skein_model::problem::Problem;
use skein_wire::Format;

/// Between the version of a program and the newest format that it reads.
const READS: &str = "+format.";

/// A node's addresses and capacity, which it states when it opens a session.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
pub struct Seat {
    /// Its node-to-node address, `ip:port`; empty if it has none.
    pub address: String,
    /// The address of its API, `ip:port`.
    pub api: String,
    /// Batches and final work at once.
    pub slots: u32,
    /// Its failure zone.
    pub zone: String,
    /// The version of its program, and the newest format that it reads: `0.2.0+format.3`. Version 0.1.0 did not say it.
    pub version: String,
    /// SHA-256 of its own API token: every node accepts it.
    pub token_sha256: Hash256,
    /// The provider's name for its machine; empty for a fixed node.
    pub machine: String,
}

impl Seat {
    /// A program's version as a seat has it.
    #[must_use]
    pub fn version_of(program: &str, reads: Format) -> String {
        format!("{program}{READS}{}", reads.0)
    }

    /// The version of its program alone.
    #[must_use]
    pub fn program(&self) -> &str {
        self.version.split_once(READS).map_or(self.version.as_str(), |(program, _)| program)
    }

    /// The newest format that it reads.
    #[must_use]
    pub fn reads(&self) -> Format {
        let said = self.version.split_once(READS).and_then(|(_, format)| format.parse().ok());
        said.map_or(Format::OLDEST, Format)
    }
}

named_enum! {
    /// Where a node stands.
    pub enum Standing {
        /// The node may open a session, and has not yet.
        Admitted = "admitted",
        /// It has a session.
        Active = "active",
        /// It was silent for too long.
        Expired = "expired",
        /// The node has shut down cleanly.
        Left = "left",
        /// It is no member any more.
        Removed = "removed",
    }
}

impl Standing {
    /// Whether such a node may come back and read the ledger as its program does. One that was only let in has not said yet
    /// what it reads.
    #[must_use]
    pub fn reads_ledger(self) -> bool {
        !matches!(self, Self::Admitted | Self::Removed)
    }
}

/// A fault of one host that the other hosts do not share.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum HostFault {
    /// No majority of the nodes agrees with its clock.
    Clock {
        /// How far it is ahead of the others; negative if it is behind.
        offset_millis: i64,
    },
    /// It cannot write temporary files.
    Scratch(Problem),
    /// It cannot use a connection that another node can use.
    Connection(ConnectionName, Problem),
    /// Its copy of the ledger does not keep up.
    Stalled,
}

/// A node of the fleet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// The node.
    pub node: NodeId,
    /// Where it stands.
    pub standing: Standing,
    /// It shall own nothing.
    pub draining: bool,
    /// Its last session.
    pub session: SessionNo,
    /// What it offered last.
    pub seat: Seat,
    /// When it was admitted, milliseconds since 1970.
    pub admitted_at: u64,
    /// When its standing changed last, milliseconds since 1970.
    pub changed_at: u64,
    /// Who admitted, drained or removed it, and why.
    pub note: String,
    /// The member that it takes the place of when it opens its first session: that one has lost its ledger.
    pub replaces: Option<NodeId>,
    /// The node that took its place after its ledger was lost or restored.
    pub replaced_by: Option<NodeId>,
    /// It joined with a token for the pool, so scaling may remove it.
    pub pooled: bool,
    /// What people call it.
    pub name: Option<String>,
    /// The faults of its host, as the leader last found them.
    pub faults: Vec<HostFault>,
}

impl Member {
    /// Its configured name, or else the name of its machine in the pool.
    #[must_use]
    pub fn name_or_machine(&self) -> Option<String> {
        self.name.clone().or_else(|| (!self.seat.machine.is_empty()).then(|| self.seat.machine.clone()))
    }

    /// Whether migrations may be given to it.
    #[must_use]
    pub fn takes_work(&self) -> bool {
        self.standing == Standing::Active && (!self.draining || defects::is(Defect::DrainedTakesWork))
    }
}

/// A token that admits one node, or many into the pool.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinToken {
    /// It is of no use from this time on, milliseconds since 1970.
    pub expires_at: u64,
    /// Who made it.
    pub issued_by: String,
    /// The node that it admitted.
    pub used_by: Option<NodeId>,
    /// It was taken back.
    pub revoked: bool,
    /// Its bounds, if it is for the pool.
    pub pool: Option<pool::PoolLimits>,
}
