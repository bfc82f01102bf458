//! The fleet as this node sees it, for people: what the ledger says of the members, and what is heard of them.

pub(super) mod bottleneck;
mod demand;
pub mod source;

use std::collections::BTreeMap;
use std::time::Duration;

use skein_decisions::fleet::load::PeerLoad;
use skein_ledger::fold::Fold;
use skein_ledger::{Member, Phase, State};
use skein_model::ids::NodeId;
use skein_node_cluster::ledger::{RaftView, SlowNetwork};
use skein_protocol::api::{FleetCause, FleetCauseKind, FleetView, NodeRole, NodeRow};

use crate::core::Core;
use crate::core::membership::gossip::PeerStatus;
use crate::fleet::admission::certificates;

/// A leader whose quorum was silent for longer than this has none.
const QUORUM_SILENCE_MILLIS: u64 = 2500;

/// Whether this node can have facts recorded, as far as it knows.
pub fn has_quorum(core: &Core) -> bool {
    let raft = core.ledger.raft_view();
    match raft.leader {
        None => false,
        Some(_) if core.disk_hangs() => false,
        Some(leader) if leader == core.node => {
            let was_answered = raft.quorum_silent_millis.is_some_and(|millis| millis < QUORUM_SILENCE_MILLIS);
            raft.voters.len() <= 1 || was_answered && !waits_for_disk(core)
        }
        // The leader answers heartbeats only while it has a quorum.
        Some(_) => core.has_session(),
    }
}

/// Whether a write has taken so long that the others may have elected a leader. openraft notices nothing while it waits.
fn waits_for_disk(core: &Core) -> bool {
    core.ledger.write_pending_for() >= Duration::from_millis(QUORUM_SILENCE_MILLIS)
}

/// Milliseconds since this node last knew that it was up to date; 0 for a leader with a quorum.
pub fn age_millis(core: &Core) -> u64 {
    match core.ledger.leader() {
        Some(leader) if leader == core.node && has_quorum(core) => 0,
        _ => core.fleet.session.silence(core.monotonic()),
    }
}

/// The fleet as this node sees it.
pub fn view(core: &Core) -> FleetView {
    let (raft, live) = (core.ledger.raft_view(), core.fleet.gossip.live());
    let view = FleetView {
        fleet: core.fleet_name(),
        answered_by: core.node,
        leader: raft.leader,
        term: raft.term,
        // Until a change of voters is complete, the fleet still depends on the old ones.
        voters: raft.voter_sets.first().unwrap_or(&raft.voters).iter().copied().collect(),
        quorum: has_quorum(core),
        format: core.ledger.read(|state| state.format().0),
        nodes: core.ledger.read(|state| rows(core, state, &raft, &live)),
        causes: Vec::new(),
    };
    let mut found = core.ledger.read(|state| {
        let mut found = FleetCause::of_members(state);
        found.extend(core.host_obstacle(state).map(|own| FleetCause::of_obstacle(state, core.node, &own)));
        found
    });
    if !found.iter().any(|cause| cause.kind == FleetCauseKind::Clock) {
        found.extend(FleetCause::of_fleet_time(core.now().abs_diff(core.env.clock.wall_millis())));
    }
    if !view.quorum
        && let Some(slow) = core.ledger.slow_network()
    {
        let summary = core.ledger.read(|state| state.with_node_names(&format!("{slow}; {}", SlowNetwork::ADVICE)));
        found.push(FleetCause { kind: FleetCauseKind::NoQuorum, node: None, summary });
    }
    let of_certificate = |summary| FleetCause { kind: FleetCauseKind::Certificate, node: None, summary };
    found.extend(certificates::warnings(core).into_iter().map(of_certificate));
    view.with_causes(found)
}

fn rows(core: &Core, state: &State, raft: &RaftView, live: &BTreeMap<NodeId, PeerStatus>) -> Vec<NodeRow> {
    let now = core.monotonic();
    let row = |member: &Member| {
        let own = member.node == core.node;
        let load =
            if own { Some(*core.fleet.load.borrow()) } else { live.get(&member.node).and_then(|said| said.load) };
        let count = |phase| state.count_owned(member.node, phase);
        let owned = Phase::ALL.into_iter().filter(|phase| !phase.is_end()).map(count).sum();
        let unstarted = count(Phase::Queued) + count(Phase::Ready);
        NodeRow {
            node: member.node,
            name: member.name.clone(),
            address: member.seat.address.clone(),
            api: member.seat.api.clone(),
            zone: member.seat.zone.clone(),
            machine: member.pooled.then(|| member.seat.machine.clone()),
            version: member.seat.program().to_owned(),
            format: member.seat.reads().0,
            slots: member.seat.slots,
            slots_busy: load.as_ref().map(|load: &PeerLoad| load.slots.saturating_sub(load.free)),
            backlog_seconds: load.as_ref().map(|load| load.backlog_seconds),
            standing: member.standing,
            draining: member.draining,
            role: role(raft, member.node),
            session: member.session,
            // Whoever gossips was heard a moment ago, by whichever node; heartbeats are heard by the leader alone.
            last_heard_millis: if own || live.contains_key(&member.node) {
                Some(0)
            } else {
                heard(core, member.node, now)
            },
            owned,
            unstarted,
            dial_fault: core.fleet.peers.fault(member.node),
            limited: false,
            note: state.with_node_names(&member.note),
        }
    };
    state.members().values().map(row).collect()
}

fn role(raft: &RaftView, node: NodeId) -> NodeRole {
    if raft.leader == Some(node) {
        NodeRole::Leader
    } else if raft.voters.contains(&node) {
        NodeRole::Voter
    } else if raft.learners.contains(&node) {
        NodeRole::Learner
    } else {
        NodeRole::None
    }
}

fn heard(core: &Core, node: NodeId, now: Duration) -> Option<u64> {
    let at = core.fleet.heard.at(node)?;
    Some(u64::try_from(now.saturating_sub(at).as_millis()).unwrap_or(u64::MAX))
}
