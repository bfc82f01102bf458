use skein_model::connection::{Connection, HiveFiles, StorageIdentity};
use skein_model::hash::Hash256;
use skein_model::ids::SessionNo;
use skein_wire::Format;

use super::*;
use crate::definitions::{Definition, Identification, Mismatch, Shared, SharedSettings};
use crate::members::Seat;
use crate::scenario::Scenario;

fn legacy() -> Shared {
    Shared::Connection("legacy".into())
}

/// A connection at `warehouse` whose services have these identities.
fn seeing(warehouse: &str, services: &[&str]) -> Definition {
    let settings = SharedSettings::of_connection(&Connection::HiveFiles(HiveFiles::at(warehouse)), &Default::default());
    let services =
        services.iter().enumerate().map(|(index, id)| (format!("store {index}"), (*id).to_owned())).collect();
    Definition { settings, identity: Identification::Known(StorageIdentity { services, ..Default::default() }) }
}

fn at(warehouse: &str) -> Definition {
    seeing(warehouse, &["shared"])
}

/// The nodes 1, 2 and 3.
struct ThreeNodes(Scenario);

impl ThreeNodes {
    fn reading(format: Format) -> Self {
        let mut fleet = Self(Scenario::default());
        fleet.start(1, format);
        for node in [2_u64, 3] {
            let token = Hash256::of(&node.to_le_bytes());
            fleet.0.fact(Entry::JoinTokenIssued { token, expires_at: u64::MAX, pool: None, reason: String::new() });
            fleet.0.fact(Entry::MemberAdmitted { node: NodeId(node), token, address: String::new() });
            fleet.start(node, format);
        }
        fleet
    }

    fn agreeing() -> Self {
        let mut fleet = Self::reading(Format::DEFINITIONS);
        fleet.declare(&[1, 2, 3], Some(&at("/old")));
        fleet
    }

    fn start(&mut self, node: u64, format: Format) {
        let seat = Seat { version: Seat::version_of("test", format), slots: 1, ..Seat::default() };
        self.0.fact(Entry::SessionOpened { node: NodeId(node), session: SessionNo(self.0.entries + 1), seat });
    }

    fn stop(&mut self, node: u64) {
        let node = NodeId(node);
        self.0.fact(Entry::SessionClosed { node, session: self.0.state.members[&node].session });
    }

    fn declare(&mut self, nodes: &[u64], definition: Option<&Definition>) {
        for node in nodes.iter().copied().map(NodeId) {
            let items = definition.into_iter().map(|definition| (legacy(), definition.clone())).collect();
            let session = self.0.state.members[&node].session;
            self.0
                .fact(Entry::Declared(node, Box::new(Declaration { session, items, host_bound: Default::default() })));
        }
    }

    fn mismatch(&self, node: u64) -> Option<Mismatch> {
        self.0.state.mismatch(NodeId(node), &legacy())
    }

    fn matching(&self) -> Vec<u64> {
        self.0.state.active().map(|member| member.node.0).filter(|node| self.mismatch(*node).is_none()).collect()
    }

    fn problem(&self, node: u64) -> Problem {
        self.0.state.mismatch_problem(NodeId(node), &legacy(), &self.mismatch(node).unwrap())
    }
}

#[test]
fn after_an_upgrade_the_majority_defines_and_not_the_first_node() {
    let mut fleet = ThreeNodes::reading(Format(9));
    for node in 1..=3 {
        assert_eq!(fleet.matching(), [1, 2, 3]);
        fleet.start(node, Format::DEFINITIONS);
    }
    fleet.declare(&[1], Some(&at("/typo")));
    fleet.declare(&[2], Some(&at("/old")));
    for node in 1..=3 {
        assert_eq!(fleet.mismatch(node), Some(Mismatch::Pending));
    }
    fleet.declare(&[3], Some(&at("/old")));
    assert_eq!(fleet.matching(), [2, 3]);
    assert_eq!(fleet.problem(1).why, "node 1 differs in connection legacy: warehouse is /typo, but the fleet has /old");
}

#[test]
fn a_declaration_holds_for_one_session() {
    let mut fleet = ThreeNodes::agreeing();
    let earlier = fleet.0.state.definitions.declaration(NodeId(3)).unwrap().clone();
    fleet.start(3, Format::DEFINITIONS);
    assert!(matches!(fleet.0.apply(Entry::Declared(NodeId(3), Box::new(earlier))), Answer::Refused(_)));
    assert_eq!(fleet.mismatch(3), Some(Mismatch::Pending));
    assert_eq!(fleet.matching(), [1, 2]);
}

#[test]
fn a_node_that_is_down_prevents_a_change_until_it_is_removed() {
    for changed in [at("/new"), seeing("/old", &["copy"])] {
        let mut fleet = ThreeNodes::agreeing();
        fleet.declare(&[1, 2], Some(&changed));
        fleet.stop(3);
        assert!(fleet.matching().is_empty());
        assert!(fleet.problem(1).next.contains("Node 3 is down"));
        fleet.0.fact(Entry::MemberRemoved { node: NodeId(3), reason: String::new() });
        assert_eq!(fleet.matching(), [1, 2]);
    }
}

#[test]
fn a_node_of_the_pool_counts_only_while_it_runs() {
    let mut fleet = ThreeNodes::agreeing();
    fleet.0.state.members.get_mut(&NodeId(3)).unwrap().pooled = true;
    fleet.declare(&[1, 2], Some(&at("/new")));
    assert_eq!(fleet.matching(), [3]);
    fleet.stop(3);
    assert_eq!(fleet.matching(), [1, 2]);
}

#[test]
fn a_connection_is_removed_by_all_and_added_by_a_majority() {
    let mut fleet = ThreeNodes::agreeing();
    fleet.declare(&[1, 2], None);
    assert_eq!(fleet.mismatch(1), Some(Mismatch::Missing));
    fleet.declare(&[3], None);
    assert!(fleet.0.state.definitions.agreed().is_empty());
    assert!(fleet.0.state.mismatches(NodeId(1)).is_empty());
    fleet.declare(&[1], Some(&at("/new")));
    assert_eq!(fleet.problem(1).why, "the nodes disagree about connection legacy: node 1 has it, and node 2 does not");
    fleet.declare(&[2], Some(&at("/new")));
    assert_eq!(fleet.matching(), [1, 2]);
}

#[test]
fn a_majority_adds_the_identity_that_the_first_write_creates() {
    let mut fleet = ThreeNodes::agreeing();
    fleet.declare(&[1], Some(&seeing("/old", &["shared", "own"])));
    fleet.declare(&[2, 3], Some(&seeing("/old", &["shared", "catalog"])));
    assert_eq!(fleet.matching(), [2, 3]);
    assert_eq!(fleet.mismatch(1), Some(Mismatch::OtherData("store 1".to_owned())));
}

#[test]
fn storage_that_no_node_can_identify_is_an_outage_and_no_difference() {
    let mut fleet = ThreeNodes::agreeing();
    let unreachable = Definition { identity: Identification::Failed, ..at("/old") };
    fleet.declare(&[1], Some(&unreachable));
    assert_eq!(fleet.mismatch(1), Some(Mismatch::Unidentified));
    fleet.declare(&[2, 3], Some(&unreachable));
    assert_eq!(fleet.matching(), [1, 2, 3]);
}

#[test]
fn the_last_host_with_the_old_mount_does_not_take_over() {
    let mut fleet = ThreeNodes::agreeing();
    let moved = seeing("/old", &["new export"]);
    fleet.declare(&[1, 2], Some(&moved));
    assert!(fleet.matching().is_empty());
    assert!(fleet.problem(1).why.ends_with("node 1 and node 3 see different data at store 0"));
    fleet.declare(&[3], Some(&moved));
    assert_eq!(fleet.matching(), [1, 2, 3]);
}

#[test]
fn settings_that_most_nodes_contradict_allow_work_but_no_final_step() {
    let mut fleet = ThreeNodes::agreeing();
    fleet.declare(&[1], Some(&at("/new")));
    assert_eq!(fleet.0.state.check_undisputed(&legacy()), Ok(()));
    fleet.declare(&[2], Some(&at("/new")));
    assert_eq!(fleet.matching(), [3]);
    assert!(fleet.0.state.check_undisputed(&legacy()).unwrap_err().why.contains("2 of 3 nodes"));
}
