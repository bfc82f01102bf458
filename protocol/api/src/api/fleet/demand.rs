//! Demand for nodes, as people and autoscalers read it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::members::pool::SizePoint;
use skein_model::ids::NodeId;

/// How many nodes the fleet has and wants.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FleetDemand {
    /// Whether the answering node has the section `scaling`. Without it `neededNodes` is advice by the defaults.
    pub enabled: bool,
    /// Nodes with a session.
    pub nodes: u32,
    /// Nodes that the work needs at this moment.
    pub needed_nodes: u32,
    /// The reasons for that number, in words.
    pub reason: String,
    /// Nodes that the leader has decided on. It follows `neededNodes` with hysteresis.
    pub wanted_nodes: u32,
    /// The replicas that an autoscaler shall run, without the fixed nodes. It goes down only after a node is drained.
    pub machines: u32,
    /// Estimated seconds of one slot that could run now.
    pub runnable_seconds: u64,
    /// Estimated seconds that wait for a person, another policy or a retry.
    pub blocked_seconds: u64,
    /// Nodes of the pool that neither work nor vote at this moment.
    pub idle: Vec<NodeId>,
    /// The reason why the fleet cannot scale, and the cure.
    pub trouble: Option<String>,
    /// The last changes of the fleet's size, the oldest first. The last point is the present.
    pub curve: Vec<SizePoint>,
}

impl FleetDemand {
    /// The curve from the time `since` on, in `steps` equal steps. Each step has its greatest values, so no peak is lost.
    #[must_use]
    pub fn sampled(&self, since: u64, steps: u64) -> Vec<SizePoint> {
        let (Some(first), Some(last)) = (self.curve.first(), self.curve.last()) else { return Vec::new() };
        let start = first.at.max(since).min(last.at);
        let at = |step: u64| start + (last.at - start) * step / steps.saturating_sub(1).max(1);
        let sample = |step: u64| {
            let before = self.curve.iter().rfind(|point| point.at <= at(step));
            let within = self.curve.iter().filter(|point| (at(step) + 1..at(step + 1)).contains(&point.at));
            before.into_iter().chain(within).fold(SizePoint { at: at(step), wanted: 0, nodes: 0 }, |most, point| {
                SizePoint { wanted: most.wanted.max(point.wanted), nodes: most.nodes.max(point.nodes), ..most }
            })
        };
        (0..steps).map(sample).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_peak_shorter_than_a_step_stays_in_the_curve() {
        let curve =
            [(0, 1), (41, 6), (42, 1), (90, 1)].map(|(at, nodes)| SizePoint { at, wanted: nodes, nodes }).into();
        let sampled = FleetDemand { curve, ..FleetDemand::default() }.sampled(0, 4);
        assert_eq!(sampled.iter().map(|point| point.nodes).collect::<Vec<_>>(), [1, 6, 1, 1]);
    }
}
