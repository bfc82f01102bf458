//! Scaling: how many nodes the work needs, and which nodes can go.
//!
//! `work` measures what could run now, [`demand`] turns it into nodes, and the [`Scaler`] moves the pool there with hysteresis.
//! The leader records the scaler's entries, and then gives its [`Order`] to a provider.

mod demand;
mod leaving;
mod scaler;
#[cfg(test)]
mod tests;
mod work;

use std::collections::BTreeMap;

use skein_ledger::State;
use skein_model::ids::ConnectionName;

pub use demand::{Demand, demand};
pub use leaving::{idle_nodes, working_nodes};
pub use scaler::{Order, Scaler};

/// Gossip carries no more identities.
pub const MAX_NODES: u32 = 1000;

/// What an operator wants of scaling.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settings {
    /// Fewest nodes, fixed ones included.
    pub min_nodes: u32,
    /// Most nodes, fixed ones included.
    pub max_nodes: u32,
    /// A migration shall end within this time after it stopped waiting for a person.
    pub finish_within_millis: u64,
    /// From asking for a machine until its node works.
    pub startup_millis: u64,
    /// Least time between two changes of direction.
    pub cooldown_millis: u64,
    /// What a node costs in an hour, in thousandths of any currency.
    pub node_hour_cost: Option<u64>,
    /// What all nodes together may cost in an hour, in the same unit.
    pub max_hour_cost: Option<u64>,
    /// Slots of a new node, until the pool has had one.
    pub slots: u32,
    /// Most batches at once, by connection.
    pub connections: BTreeMap<ConnectionName, u32>,
    /// The provider can only stop the machines that it lists last.
    pub stops_in_order: bool,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            min_nodes: 1,
            max_nodes: MAX_NODES,
            finish_within_millis: 3_600_000,
            startup_millis: 120_000,
            cooldown_millis: 300_000,
            node_hour_cost: None,
            max_hour_cost: None,
            slots: 1,
            connections: BTreeMap::new(),
            stops_in_order: false,
        }
    }
}

impl Settings {
    /// Most nodes that the limit and the budget allow.
    #[must_use]
    pub fn node_limit(&self) -> u32 {
        let affordable = self.max_hour_cost.zip(self.node_hour_cost).and_then(|(all, one)| all.checked_div(one));
        self.max_nodes.min(affordable.and_then(|nodes| u32::try_from(nodes).ok()).unwrap_or(u32::MAX))
    }

    /// Most machines of the pool. Fixed nodes that are away count, because they may come back.
    #[must_use]
    pub fn machine_limit(&self, state: &State) -> u32 {
        self.node_limit().saturating_sub(state.fixed_size())
    }

    /// How often the leader decides.
    #[must_use]
    pub fn interval_millis(&self) -> u64 {
        (self.startup_millis / 20).clamp(250, 5000)
    }
}

/// Machines that shall exist now. A node counts until it is drained and removed, so this never asks to stop one that works.
#[must_use]
pub fn machines(state: &State) -> u32 {
    state.pool().target.machines.max(state.pool_size())
}

/// Who may vote in a fleet that scales.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Voting {
    /// Most voters.
    pub most: usize,
    /// Whether nodes of the pool may vote.
    pub pool: bool,
}

/// A fleet has no more voters than it has nodes at its smallest, so shrinking never costs its quorum. Fixed nodes are preferred.
#[must_use]
pub fn voting(state: &State, min_nodes: u32, configured: usize) -> Voting {
    let fixed = state.fixed_size() as usize;
    let most = crate::fleet::voters::wanted(fixed.max(min_nodes as usize), configured);
    Voting { most, pool: fixed < most }
}
