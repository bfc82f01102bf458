//! The demand for nodes, for people and autoscalers. Whatever an autoscaler acts on comes from the ledger.

use skein_decisions::scaling;
use skein_protocol::api::FleetDemand;

use crate::core::Core;

/// The fleet's work, and the size that it calls for.
pub fn demand(core: &Core) -> FleetDemand {
    let (settings, voters, now) = (core.config.scaling_settings(), core.ledger.raft_view().voters, core.now());
    let enabled = core.config.scaling.is_some();
    core.ledger.read(|state| {
        let (demand, pool) = (scaling::demand(state, &settings, now), state.pool());
        let present = state.size_point(pool.target.machines, now);
        FleetDemand {
            enabled,
            nodes: present.nodes,
            needed_nodes: demand.nodes,
            reason: demand.reason,
            wanted_nodes: present.wanted,
            machines: scaling::machines(state),
            runnable_seconds: demand.runnable_seconds,
            blocked_seconds: demand.blocked_seconds,
            idle: scaling::idle_nodes(state, &voters),
            trouble: pool.target.trouble.clone().filter(|_| enabled),
            curve: pool.curve.iter().copied().chain([present]).collect(),
        }
    })
}
