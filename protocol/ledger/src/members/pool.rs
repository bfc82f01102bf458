//! The pool as the ledger keeps it: the nodes that scaling adds and removes. All other nodes are fixed.

use std::collections::{BTreeSet, VecDeque};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Points of the curve that are kept: about five waves to fifty nodes and back.
const POINTS_KEPT: usize = 500;

/// The bounds of a join token that admits many nodes, into the pool.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PoolLimits {
    /// The token admits a node only while the pool has fewer members than this.
    pub nodes: u32,
    /// The networks from which a node may ask, such as `10.0.0.0/16`.
    pub networks: Vec<String>,
}

/// The leader's decision about the pool.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct PoolTarget {
    /// Machines that the pool shall have.
    pub machines: u32,
    /// Whether that number last went down.
    pub shrinking: bool,
    /// When it last changed its direction, milliseconds since 1970.
    pub turned_at: u64,
    /// Machines that did not join in time. One that joins after all gets no work, because the provider is stopping it.
    pub abandoned: BTreeSet<String>,
    /// What keeps the pool from reaching the target, and what to do.
    pub trouble: Option<String>,
}

/// The size of the fleet from one moment on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SizePoint {
    /// Milliseconds since 1970.
    pub at: u64,
    /// Nodes that were wanted.
    pub wanted: u32,
    /// Nodes that had a session.
    pub nodes: u32,
}

/// What is recorded of scaling.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Pool {
    /// The last decision.
    pub target: PoolTarget,
    /// The last changes of the fleet's size, the oldest first.
    pub curve: VecDeque<SizePoint>,
}

impl Pool {
    /// Whether `point` differs from the end of the curve.
    #[must_use]
    pub fn is_change(&self, point: SizePoint) -> bool {
        self.curve.back().is_none_or(|last| (last.wanted, last.nodes) != (point.wanted, point.nodes))
    }

    pub(crate) fn record(&mut self, target: PoolTarget, point: SizePoint) {
        self.target = target;
        if self.is_change(point) {
            if self.curve.len() == POINTS_KEPT {
                self.curve.pop_front();
            }
            self.curve.push_back(point);
        }
    }
}
