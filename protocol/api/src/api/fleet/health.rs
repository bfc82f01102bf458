//! Says why a fleet is not healthy. A healthy fleet can work, and can lose a node.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_decisions::fleet::conditions::CLOCK_TOLERANCE_MILLIS;
use skein_ledger::fitness::{Confirmation, Obstacle};
use skein_ledger::fold::Fold;
use skein_ledger::members::HostFault;
use skein_ledger::outage::{Outage, Resource};
use skein_ledger::{Phase, Standing, State};
use skein_model::ids::NodeId;
use skein_model::problem::{Code, Problem};
use skein_model::shown;

use super::{FleetView, NodeRow};
use crate::course::is_all_drained;

/// The causes that fit into the status line.
const MOST_SHOWN: usize = 5;

/// The kinds of a fleet's trouble, the most urgent first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum FleetCauseKind {
    /// A certificate has expired, expires soon, or cannot be renewed.
    Certificate,
    /// A node's copy of the ledger does not keep up.
    Stalled,
    /// Nothing can be recorded.
    NoQuorum,
    /// Every node is drained, so no work begins.
    Drained,
    /// A node does not answer.
    Unreachable,
    /// A node has another release, or does not match the fleet's definition of a connection or a masking key.
    Differs,
    /// A node cannot use a connection that another node can use.
    Connection,
    /// A node cannot write temporary files.
    Scratch,
    /// A node's clock is wrong.
    Clock,
    /// The loss of one voter would end the quorum.
    NoSpareVoter,
}

/// One reason why a fleet is not healthy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FleetCause {
    /// Its kind.
    pub kind: FleetCauseKind,
    /// The node, if it concerns one.
    pub node: Option<NodeId>,
    /// The cause and its remedy, in one line.
    pub summary: String,
}

impl FleetCause {
    /// The cause for a node's obstacle.
    #[must_use]
    pub fn of_obstacle(state: &State, node: NodeId, obstacle: &Obstacle) -> Self {
        let kind = match obstacle {
            Obstacle::Differs(..) => FleetCauseKind::Differs,
            Obstacle::Sick(HostFault::Clock { .. }) => FleetCauseKind::Clock,
            Obstacle::Sick(HostFault::Scratch(_)) => FleetCauseKind::Scratch,
            Obstacle::Sick(HostFault::Connection(..)) => FleetCauseKind::Connection,
            Obstacle::Sick(HostFault::Stalled) => FleetCauseKind::Stalled,
        };
        let Problem { why, next, .. } = state.obstacle_problem(node, obstacle);
        Self { kind, node: Some(node), summary: format!("{why}; {next}") }
    }

    /// The recorded faults and differences of the nodes that run, and those that only a table has shown.
    #[must_use]
    pub fn of_members(state: &State) -> Vec<Self> {
        let of_upgrade = |summary| Self { kind: FleetCauseKind::Differs, node: None, summary };
        let mut causes = Vec::from_iter(state.pending_upgrade().map(of_upgrade));
        for member in state.active() {
            let differences = state.mismatches(member.node).into_iter().map(|(item, how)| Obstacle::Differs(item, how));
            let obstacles = differences.chain(member.faults.iter().cloned().map(Obstacle::Sick));
            causes.extend(obstacles.map(|obstacle| Self::of_obstacle(state, member.node, &obstacle)));
        }
        if is_all_drained(state) {
            let summary = "every node is drained, so no work begins; `skein node drain NAME --cancel` ends a drain";
            causes.push(Self { kind: FleetCauseKind::Drained, node: None, summary: summary.to_owned() });
        }
        if state.checks_fitness() {
            causes.extend(Self::of_paused_table(state));
            causes.extend(Self::of_missing_second_node(state));
        }
        causes
    }

    /// The first table that is paused because hosts see it differently. Skein cannot tell which host is wrong.
    fn of_paused_table(state: &State) -> Option<Self> {
        let mut problems = state.in_phase(Phase::Paused).filter_map(|table| table.problem.as_deref());
        let Problem { what, why, next, .. } = problems.find(|problem| problem.code == Code::ConnectionUnknown)?;
        let summary = format!("a table is paused ({what}): {why}; {next}");
        Some(Self { kind: FleetCauseKind::Differs, node: None, summary })
    }

    fn of_missing_second_node(state: &State) -> Option<Self> {
        let Problem { what, why, next, .. } = state.outages().find_map(|(resource, spell)| {
            let Resource::Connection(connection) = resource else { return None };
            let mut tables = spell.migrations.iter().filter_map(|id| state.migration(*id));
            let table = tables.find(|table| state.outage_of(table).is_some_and(Outage::lacks_second_node))?;
            state.second_nodes(table.owner, connection, Confirmation::Required)?.shortage
        })?;
        Some(Self { kind: FleetCauseKind::Unreachable, node: None, summary: format!("{what}: {why}; {next}") })
    }

    /// The cause for a fleet's own time that is this far from the hosts' clocks, if that is too far. It comes from a leader's wrong clock.
    #[must_use]
    pub fn of_fleet_time(offset_millis: u64) -> Option<Self> {
        (offset_millis > 2 * CLOCK_TOLERANCE_MILLIS).then(|| {
            let summary = format!(
                "the fleet's time is {} off this host's clock; synchronise the clocks, and if this stays, stop and start the whole fleet while no cut-over runs",
                shown::seconds(offset_millis / 1000)
            );
            Self { kind: FleetCauseKind::Clock, node: None, summary }
        })
    }

    /// Some causes in one line; `None` if there are none.
    #[must_use]
    pub fn line(causes: &[Self]) -> Option<String> {
        let mut parts: Vec<String> = causes.iter().take(MOST_SHOWN).map(|cause| cause.summary.clone()).collect();
        if causes.len() > MOST_SHOWN {
            parts.push(format!("`skein fleet show` names {} more", causes.len() - MOST_SHOWN));
        }
        (!parts.is_empty()).then(|| parts.join(". Also, "))
    }
}

impl FleetView {
    /// Sets the causes: those that the node has `found`, and those that follow from the view itself.
    #[must_use]
    pub fn with_causes(mut self, found: Vec<FleetCause>) -> Self {
        for row in &mut self.nodes {
            row.limited = found.iter().any(|cause| cause.node == Some(row.node));
        }
        let mut causes = found;
        causes.extend(self.nodes.iter().filter_map(|row| self.unreachable(row)));
        let of_voters = if self.quorum { self.no_spare_voter(&causes) } else { Some(self.no_quorum()) };
        causes.extend(of_voters);
        causes.sort_by_key(|cause| cause.kind);
        let mut seen = std::collections::BTreeSet::new();
        causes.retain(|cause| seen.insert(cause.summary.clone()));
        Self { causes, ..self }
    }

    /// The fleet's trouble and its remedy, in one line; `None` if the fleet is healthy.
    #[must_use]
    pub fn trouble(&self) -> Option<String> {
        FleetCause::line(&self.causes)
    }

    fn unreachable(&self, row: &NodeRow) -> Option<FleetCause> {
        let name = self.listed(&[row.node]);
        let error = row.dial_fault.map(|fault| fault.describe(&row.address));
        let summary = match (row.standing, error) {
            (Standing::Left, _) if self.voters.contains(&row.node) => {
                format!("node {name} is a voter, and has stopped; start it, or remove it with `skein node remove`")
            }
            // Scaling replaces a machine of the pool that does not arrive.
            (Standing::Admitted, Some(error)) if row.machine.is_none() => {
                format!("node {name} cannot finish joining: {error}")
            }
            _ if !row.is_silent() => return None,
            (_, Some(error)) => format!("node {name} does not answer: {error}"),
            (_, None) => format!("node {name} does not answer: check its host and its log, or remove it"),
        };
        Some(FleetCause { kind: FleetCauseKind::Unreachable, node: Some(row.node), summary })
    }

    fn no_quorum(&self) -> FleetCause {
        let summary = format!(
            "no quorum: nothing can be recorded, and no migration goes on, until most of the voters ({}) run and reach each other",
            self.listed(&self.voters)
        );
        FleetCause { kind: FleetCauseKind::NoQuorum, node: None, summary }
    }

    fn no_spare_voter(&self, causes: &[FleetCause]) -> Option<FleetCause> {
        let is_fixed =
            |row: &&NodeRow| row.machine.is_none() && matches!(row.standing, Standing::Active | Standing::Expired);
        let is_lost = |voter: NodeId| {
            let mut own = causes.iter().filter(|cause| cause.node == Some(voter));
            let is_removed = self.nodes.iter().any(|row| row.node == voter && row.standing == Standing::Removed);
            is_removed || own.any(|cause| matches!(cause.kind, FleetCauseKind::Unreachable | FleetCauseKind::Stalled))
        };
        let voters = self.voters.len();
        let working = self.voters.iter().filter(|voter| !is_lost(**voter)).count();
        let summary = if voters > 1 {
            if working > voters / 2 + 1 {
                return None;
            }
            format!("{working} of {voters} voters work, so the fleet cannot lose another")
        } else {
            let fixed = self.nodes.iter().filter(|row| row.machine.is_none() && row.standing.reads_ledger());
            let away = fixed.filter(|row| row.draining || row.standing == Standing::Left);
            let away: Vec<NodeId> = away.map(|row| row.node).collect();
            let advice = match self.nodes.iter().filter(is_fixed).count() {
                // A single node, with or without a pool, is a choice.
                0 | 1 => return None,
                _ if !away.is_empty() => format!(
                    "stopped and drained nodes do not vote, so bring {} back (`skein node drain NAME --cancel` ends a drain), or add a node",
                    self.listed(&away)
                ),
                2 => "add a third node".to_owned(),
                _ => "the others vote once they have run for `fleet.stableSeconds`, if `fleet.voters` allows it"
                    .to_owned(),
            };
            format!("node {} is the only voter, so the fleet cannot lose it; {advice}", self.listed(&self.voters))
        };
        Some(FleetCause { kind: FleetCauseKind::NoSpareVoter, node: None, summary })
    }
}

#[cfg(test)]
mod tests {
    use FleetCauseKind::{NoQuorum, NoSpareVoter, Stalled, Unreachable};
    use Standing::{Active, Admitted, Expired, Left, Removed};

    use super::*;
    use crate::api::DialFault;

    /// The first nodes vote.
    fn view(voters: u64, standings: &[Standing]) -> FleetView {
        let row = |(node, standing): (u64, &Standing)| -> NodeRow {
            let json = serde_json::json!({
                "node": node, "name": format!("host{node}"), "address": "", "api": "", "zone": "", "version": "", "slots": 2,
                "standing": standing, "draining": false, "role": "voter", "session": 1, "lastHeardMillis": 0, "owned": 0,
                "unstarted": 0, "note": "", "format": 11,
            });
            serde_json::from_value(json).unwrap()
        };
        let nodes = (0..).zip(standings).map(row).collect();
        FleetView { quorum: true, voters: (0..voters).map(NodeId).collect(), nodes, ..FleetView::default() }
    }

    fn kinds(view: &FleetView) -> Vec<FleetCauseKind> {
        view.clone().with_causes(view.causes.clone()).causes.iter().map(|cause| cause.kind).collect()
    }

    #[test]
    fn a_healthy_fleet_can_lose_a_node() {
        assert_eq!(view(3, &[Active; 3]).with_causes(Vec::new()).trouble(), None);
        assert_eq!(kinds(&view(1, &[Active; 2])), [NoSpareVoter]);
        assert_eq!(kinds(&view(3, &[Active, Active, Left])), [Unreachable, NoSpareVoter]);
        assert_eq!(kinds(&view(3, &[Active, Active, Removed, Active])), [NoSpareVoter]);
        assert_eq!(kinds(&view(5, &[Active, Active, Active, Active, Expired])), [Unreachable]);

        let stalled = FleetCause { kind: Stalled, node: Some(NodeId(2)), summary: String::new() };
        let fleet = view(3, &[Active; 3]).with_causes(vec![stalled]);
        assert_eq!(kinds(&fleet), [Stalled, NoSpareVoter]);
        assert_eq!(fleet.nodes[2].standing_word(), "limited");
    }

    #[test]
    fn a_sole_voter_names_the_node_that_is_stopped_or_drained() {
        for standing in [Active, Left] {
            let mut fleet = view(1, &[Active, Active, standing]);
            fleet.nodes[2].draining = standing == Active;
            let said = fleet.with_causes(Vec::new()).trouble().unwrap();
            assert!(said.contains("bring host2 back"), "{said}");
        }
    }

    #[test]
    fn a_single_node_is_healthy_also_with_a_pool_or_former_members() {
        let mut fleet = view(1, &[Active, Active, Left, Removed, Admitted]);
        fleet.nodes[1].machine = Some("worker".to_owned());
        assert_eq!(fleet.with_causes(Vec::new()).trouble(), None);
    }

    #[test]
    fn silent_nodes_are_named_with_their_connection_errors() {
        let mut fleet = FleetView { quorum: false, ..view(3, &[Active, Active, Active, Admitted]) };
        fleet.nodes[1].last_heard_millis = None;
        fleet.nodes[2].last_heard_millis = Some(60_000);
        fleet.nodes[3].dial_fault = Some(DialFault::NoAnswer);
        assert_eq!(kinds(&fleet), [NoQuorum, Unreachable, Unreachable, Unreachable]);
        assert_eq!(fleet.nodes[2].standing_word(), "silent");
        let said = fleet.with_causes(Vec::new()).trouble().unwrap();
        for part in ["no quorum", "node host1 does not answer", "node host3 cannot finish joining", "UDP"] {
            assert!(said.contains(part), "{said}");
        }
    }
}
