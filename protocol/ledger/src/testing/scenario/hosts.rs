//! Fleets whose nodes must qualify for their work.

use skein_model::hash::Hash256;
use skein_model::ids::{NodeId, SessionNo};
use skein_model::problem::{Code, Problem};
use skein_wire::Format;

use super::{NODE, Scenario};
use crate::definitions::{Declaration, Definition, Identification, Shared};
use crate::entry::Entry;
use crate::members::{HostFault, Seat};

/// The nodes of [`fleet`].
pub const HOSTS: [NodeId; 3] = [NODE, NodeId(8), NodeId(9)];
/// The connections that each of them has.
pub const CONNECTIONS: &[&str] = &["legacy", "lake", "other"];

/// Three nodes that are alike.
pub fn fleet() -> Scenario {
    let mut scenario = Scenario::default();
    for node in HOSTS {
        if node != NODE {
            let token = Hash256::of(&node.0.to_le_bytes());
            scenario.fact(Entry::JoinTokenIssued { token, expires_at: u64::MAX, reason: String::new(), pool: None });
            scenario.fact(Entry::MemberAdmitted { node, token, address: String::new() });
        }
        start(&mut scenario, node);
        declare(&mut scenario, node, CONNECTIONS);
    }
    scenario
}

/// Opens a node's next session.
pub fn start(scenario: &mut Scenario, node: NodeId) {
    let seat = Seat { slots: 2, version: Seat::version_of("test", Format::NEWEST), ..Seat::default() };
    scenario.fact(Entry::SessionOpened { node, session: SessionNo(scenario.entries + 1), seat });
}

/// Closes a node's session.
pub fn stop(scenario: &mut Scenario, node: NodeId) {
    scenario.fact(Entry::SessionClosed { node, session: scenario.state.members()[&node].session });
}

/// Declares a node's connections.
pub fn declare(scenario: &mut Scenario, node: NodeId, connections: &[&str]) {
    let definition = Definition { settings: Default::default(), identity: Identification::Known(Default::default()) };
    let items = connections.iter().map(|name| (Shared::Connection((*name).into()), definition.clone())).collect();
    let session = scenario.state.members()[&node].session;
    scenario.fact(Entry::Declared(node, Box::new(Declaration { session, items, host_bound: Default::default() })));
}

/// The entry for a node that cannot write to the lake.
pub fn read_only_lake(node: NodeId) -> Entry {
    let problem = Problem::new(Code::Io, "writing failed", "read-only file system", "");
    Entry::FaultsFound(node, vec![HostFault::Connection("lake".into(), problem)])
}
