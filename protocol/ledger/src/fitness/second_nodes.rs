//! Decides which nodes can confirm that a table's owner sees the right data, and when the owner may act alone.

use std::collections::BTreeSet;

use skein_model::defects::{self, Defect};
use skein_model::ids::{ConnectionName, NodeId};
use skein_model::problem::{Code, Problem};

use super::Obstacle;
use crate::definitions::{Mismatch, Shared, counts};
use crate::members::{HostFault, Standing};
use crate::migration::Migration;
use crate::state::State;

/// How much a step depends on other nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Confirmation {
    /// One other node is enough. If none qualifies, the owner acts alone.
    IfAvailable,
    /// The step can lose rows. It needs a majority and no dissent, and waits while no other member with the connection can be asked.
    Required,
    /// The step can lose rows, and the answer of one host may be the only right one. Every member that has the connection and
    /// is not drained must confirm, so the step waits while one of them is down or cannot read.
    Unanimous,
}

impl Confirmation {
    /// The confirmation that a final proof needs of its source.
    #[must_use]
    pub fn of_final_source(depends_on_host: bool) -> Self {
        if depends_on_host { Self::Unanimous } else { Self::Required }
    }

    /// The most nodes that are asked.
    #[must_use]
    pub fn most_asked(self) -> usize {
        match self {
            Self::IfAvailable => 2,
            Self::Required => 4,
            Self::Unanimous => usize::MAX,
        }
    }
}

/// The nodes that an owner can ask.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SecondNodes {
    /// If it is empty, the step waits.
    pub nodes: Vec<NodeId>,
    /// Set if too few nodes qualify. `nodes` then include the sick ones, which may still be able to read.
    pub shortage: Option<Problem>,
}

impl State {
    /// The nodes that are down, if a table's final proof would wait for them. A node that is starting does not count.
    #[must_use]
    pub fn absence_from_proof(&self, table: &Migration) -> Option<Problem> {
        let mut expected = self.members.values().filter(|member| counts(member) && !member.draining);
        if expected.all(|member| member.standing == Standing::Active) {
            return None;
        }
        let source = &self.record_of(table)?.policy.source_connection;
        let declared = self.definitions().declaration(table.owner);
        let of_source = Confirmation::of_final_source(declared.is_some_and(|one| one.host_bound.contains(source)));
        let absence = |connection, confirmation| {
            self.second_nodes(table.owner, connection, confirmation).filter(|others| others.nodes.is_empty())?.shortage
        };
        absence(source, of_source).or_else(|| absence(&table.target_connection, Confirmation::Required))
    }

    /// The nodes that can confirm what `owner` sees behind a connection; `None` if it acts alone.
    #[must_use]
    pub fn second_nodes(
        &self,
        owner: NodeId,
        connection: &ConnectionName,
        confirmation: Confirmation,
    ) -> Option<SecondNodes> {
        if !self.checks_fitness() || defects::is(Defect::DifferenceIgnored) {
            return None;
        }
        let item = Shared::Connection(connection.clone());
        let needs = BTreeSet::from([item.clone()]);
        let mut qualified = Vec::new();
        let mut sick = Vec::new();
        let mut reasons = Vec::new();
        let mut is_any_pending = false;
        let mut absences = Vec::new();
        for member in self.members.values().filter(|member| member.node != owner && counts(member)) {
            let node = member.node;
            let has_connection = self.definitions().declared_by(node, &item).is_some();
            if member.standing != Standing::Active {
                // Draining a node and then stopping it scales the fleet down.
                if has_connection && !member.draining {
                    let down = format!("node {} is down", self.node_label(node));
                    absences.push(down.clone());
                    reasons.push(down);
                }
                continue;
            }
            match self.obstacle(node, &needs) {
                // A listing needs neither the clock nor scratch space.
                None | Some(Obstacle::Sick(HostFault::Clock { .. } | HostFault::Scratch(_))) => qualified.push(node),
                Some(obstacle) => {
                    is_any_pending |= obstacle.is_pending();
                    if has_connection || obstacle.is_pending() {
                        reasons.push(self.obstacle_problem(node, &obstacle).why);
                    }
                    match self.mismatch(node, &item) {
                        None => sick.push(node),
                        Some(Mismatch::Pending) if !member.draining => {
                            absences.push(self.obstacle_problem(node, &obstacle).why);
                        }
                        Some(_) => {}
                    }
                }
            }
        }
        let is_kept = |node: &NodeId| self.member(*node).is_some_and(|member| !member.draining);
        if confirmation == Confirmation::Unanimous {
            let what = format!("not every node can confirm what node {} sees in {item}", self.node_label(owner));
            let next = "bring these nodes back. If the other hosts see the current source, `skein node drain` lets them go on without these nodes";
            let shortage =
                |reasons: &[String]| Problem::new(Code::PeerUnreachable, &what, reasons.join(", and "), next);
            if !absences.is_empty() {
                return Some(SecondNodes { nodes: Vec::new(), shortage: Some(shortage(&absences)) });
            }
            let nodes: Vec<NodeId> = qualified.iter().chain(&sick).copied().filter(is_kept).collect();
            if !nodes.is_empty() {
                return Some(SecondNodes { nodes, shortage: sick.iter().any(is_kept).then(|| shortage(&reasons)) });
            }
        }
        if confirmation != Confirmation::IfAvailable && qualified.is_empty() && !reasons.is_empty() {
            let what = format!("no second node can confirm what node {} sees in {item}", self.node_label(owner));
            let next = "bring one of these nodes back, or remove them with `skein node remove`";
            let shortage = Problem::new(Code::PeerUnreachable, what, reasons.join(", and "), next);
            return Some(SecondNodes { nodes: sick, shortage: Some(shortage) });
        }
        (is_any_pending || !qualified.is_empty()).then_some(SecondNodes { nodes: qualified, shortage: None })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::entry::Entry;
    use crate::scenario::Scenario;
    use crate::scenario::hosts::{CONNECTIONS, HOSTS, declare, fleet, read_only_lake, start, stop};

    const A: NodeId = HOSTS[0];
    const B: NodeId = HOSTS[1];
    const C: NodeId = HOSTS[2];

    fn required(scenario: &Scenario) -> Option<SecondNodes> {
        scenario.state.second_nodes(A, &"lake".into(), Confirmation::Required)
    }

    #[test]
    fn only_a_required_confirmation_waits_for_members_that_are_down() {
        let mut scenario = fleet();
        stop(&mut scenario, B);
        stop(&mut scenario, C);
        assert_eq!(scenario.state.second_nodes(A, &"lake".into(), Confirmation::IfAvailable), None);
        assert_eq!(required(&scenario).unwrap().shortage.unwrap().why, "node 8 is down, and node 9 is down");

        start(&mut scenario, B);
        let pending = required(&scenario).unwrap();
        assert!(pending.nodes.is_empty());
        assert!(pending.shortage.is_some());
        declare(&mut scenario, B, CONNECTIONS);
        assert_eq!(required(&scenario), Some(SecondNodes { nodes: vec![B], shortage: None }));
    }

    #[test]
    fn a_sick_node_is_asked_only_if_no_other_qualifies() {
        let mut scenario = fleet();
        scenario.fact(read_only_lake(B));
        assert_eq!(required(&scenario).unwrap().nodes, [C]);
        stop(&mut scenario, C);
        let others = required(&scenario).unwrap();
        assert_eq!(others.nodes, [B]);
        assert!(others.shortage.unwrap().why.contains("node 8 cannot use connection lake"));
    }

    #[test]
    fn a_unanimous_confirmation_needs_every_member_that_is_not_drained() {
        let unanimous =
            |scenario: &Scenario| scenario.state.second_nodes(A, &"lake".into(), Confirmation::Unanimous).unwrap();
        let mut scenario = fleet();
        assert_eq!(unanimous(&scenario), SecondNodes { nodes: vec![B, C], shortage: None });

        scenario.fact(read_only_lake(C));
        assert_eq!(unanimous(&scenario).nodes, [B, C]);
        assert!(unanimous(&scenario).shortage.is_some());

        stop(&mut scenario, C);
        assert_eq!(unanimous(&scenario).nodes, []);
        assert_eq!(unanimous(&scenario).shortage.unwrap().why, "node 9 is down");

        scenario.fact(Entry::MemberRemoved { node: C, reason: String::new() });
        assert_eq!(unanimous(&scenario), SecondNodes { nodes: vec![B], shortage: None });
    }

    #[test]
    fn a_fleet_that_was_scaled_down_to_one_node_acts_alone() {
        let mut scenario = fleet();
        scenario.fact(Entry::DrainRequested { node: B, drain: true, reason: String::new() });
        stop(&mut scenario, B);
        stop(&mut scenario, C);
        scenario.fact(Entry::MemberRemoved { node: C, reason: String::new() });
        assert_eq!(required(&scenario), None);
    }

    #[test]
    fn the_only_node_with_a_connection_acts_alone() {
        let mut scenario = fleet();
        declare(&mut scenario, B, &["legacy"]);
        declare(&mut scenario, C, &["legacy"]);
        stop(&mut scenario, C);
        assert_eq!(required(&scenario), None);
    }
}
