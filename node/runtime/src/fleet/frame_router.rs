//! Takes every frame that peers send to where it is answered.
//!
//! In: frames. Out: answers. Holds: nothing but the way to the node's core, once there is one; calls that come before are
//! refused. Not here: what is answered.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use async_trait::async_trait;
use skein_ledger::{Entry, Member, Standing};
use skein_model::ids::NodeId;
use skein_model::problem::{Code, Problem};
use skein_node_cluster::fabric::{Answering, Peer};
use skein_node_cluster::ledger::{Notice, decode_call, encode_answer, malformed};
use skein_rpc::calls::Heartbeat;
use skein_rpc::peer::{Gossip, RenewRequest};
use skein_wire::Kind;
use tokio::sync::mpsc;
use tokio::time::sleep;

use super::{admission, guests, log, observe, session, steal};
use crate::core::Core;

/// A node that was replaced or removed hears its last answer within this time; then its connections are closed.
const LAST_ANSWER: Duration = Duration::from_secs(5);

/// Takes frames to where they are answered.
pub struct FrameRouter {
    core: OnceLock<Weak<Core>>,
    gossip: mpsc::Sender<(SocketAddr, Vec<u8>)>,
}

impl FrameRouter {
    /// Nothing is answered yet; gossip goes to `gossip`.
    pub fn new(gossip: mpsc::Sender<(SocketAddr, Vec<u8>)>) -> Arc<Self> {
        Arc::new(Self { core: OnceLock::new(), gossip })
    }

    /// From now on calls are answered.
    pub fn connect(&self, core: &Arc<Core>) {
        // It is connected once, by the start of its node.
        let _ = self.core.set(Arc::downgrade(core));
    }

    fn core(&self) -> Option<Arc<Core>> {
        self.core.get().and_then(Weak::upgrade)
    }
}

#[async_trait]
impl Answering for FrameRouter {
    async fn answer(&self, from: Peer, frame: Vec<u8>) -> Result<Vec<u8>, Problem> {
        let Some(core) = self.core() else {
            let why = "this node is starting or stopping";
            return Err(Problem::new(Code::ShuttingDown, "the call", why, "try again, or ask another node"));
        };
        let kind = skein_wire::kind_of(&frame).map_err(|error| malformed(&error))?;
        let Some(node) = from.node else {
            return match kind {
                Kind::Join => admission::join(&core, from.at.ip(), &frame).await,
                _ => Err(Problem::new(Code::Unauthorized, "the call", "the peer has no certificate", "join the fleet")),
            };
        };
        if is_removed(&core, node) && !asks_to_rejoin(node, &frame) {
            let why = "it has been replaced, so its data folder is an older copy";
            return Err(Problem::new(Code::NodeRemoved, format!("node {node}"), why, "rejoin as a new node"));
        }
        if let Some(answer) = core.ledger.answer(kind, &frame).await {
            return answer;
        }
        match kind {
            Kind::Heartbeat => {
                let heartbeat: Heartbeat = decode_call(kind, &frame)?;
                if heartbeat.node != node || !session::may_answer(&core) {
                    let why = "this node does not lead";
                    return Err(Problem::new(Code::LedgerUnavailable, "the heartbeat", why, "send it to the leader"));
                }
                encode_answer(&frame, &session::beat(&core, &heartbeat))
            }
            Kind::Observe => observe::answer(&core, &frame).await,
            Kind::Probe => session::health::answer(&core, &frame).await,
            Kind::Steal => steal::answer(&core, from, &frame).await,
            Kind::RunBatch => guests::answer(&core, from, &frame).await,
            Kind::Renew => admission::renew(&core, node, &frame).await,
            Kind::Sign => admission::sign(&core, &frame).await,
            Kind::Polls => {
                let after: u64 = decode_call(kind, &frame)?;
                encode_answer(&frame, &core.poll_times.since(after))
            }
            Kind::LogLines => log::answer(&core, &frame),
            Kind::SlotTimes => encode_answer(&frame, &core.slot_meter.report()),
            Kind::AuthorityKey => admission::key_sharing::receive(&core, node, &frame).await,
            Kind::SignApi => admission::sign_api_of(&core, node, &frame).await,
            _ => {
                Err(Problem::new(Code::FrameInvalid, "the call", format!("{kind:?} is not a call"), "report this bug"))
            }
        }
    }

    fn heard(&self, peer: Peer, frame: Vec<u8>) {
        if self.core().zip(peer.node).is_some_and(|(core, node)| is_removed(&core, node)) {
            return;
        }
        let Ok(gossip) = skein_wire::decode::<Gossip>(Kind::Gossip, &frame) else { return };
        if gossip.check().is_ok()
            && let Ok(mut from) = gossip.from.parse::<SocketAddr>()
        {
            // The sender listens on all interfaces, and its own name does not tell it its address.
            if from.ip().is_unspecified() {
                from.set_ip(peer.at.ip().to_canonical());
                if let (Some(core), Some(node)) = (self.core(), peer.node) {
                    core.fleet.peers.learn(node, from);
                }
            }
            // A full inbox drops it: gossip comes again.
            let _ = self.gossip.try_send((from, gossip.message));
        }
    }

    fn admits(&self, node: NodeId) -> bool {
        // A node that this one has not heard of has a certificate of the authority: it may be newer than this copy.
        self.core().is_none_or(|core| {
            // The backup of a replaced node may be restored again, and must be able to rejoin.
            !is_removed(&core, node) || core.ledger.read(|state| state.successor(node).is_some())
        })
    }

    fn was_removed(&self) {
        if let Some(core) = self.core() {
            core.fleet.session.removed(core.monotonic());
        }
    }
}

fn is_removed(core: &Core, node: NodeId) -> bool {
    core.ledger.read(|state| state.standing_of(node) == Some(Standing::Removed))
}

fn asks_to_rejoin(node: NodeId, frame: &[u8]) -> bool {
    skein_wire::decode::<RenewRequest>(Kind::Renew, frame).is_ok_and(|request| request.node != node)
}

/// Learns where members are and forgets those that were removed, for as long as the node runs.
pub(super) async fn follow(core: Arc<Core>) {
    let mut notices = core.ledger.subscribe();
    learn_all(&core);
    while let Some(notice) = notices.next().await {
        let applied = match notice {
            Notice::Missed => {
                learn_all(&core);
                continue;
            }
            Notice::Applied(applied) => applied,
        };
        match &applied.proposal.entry {
            Entry::SessionOpened { node, .. } => {
                // It may have taken the place of another, which is forgotten then.
                learn_all(&core);
                if *node != core.node {
                    session::remember_peers(&core).await;
                }
            }
            Entry::MemberAdmitted { node, .. } => {
                if let Some(member) = core.ledger.read(|state| state.member(*node).cloned()) {
                    learn(&core, &member);
                }
            }
            Entry::MemberRemoved { .. } => {
                // It shall hear of it.
                let core = core.clone();
                tokio::spawn(async move {
                    sleep(LAST_ANSWER).await;
                    learn_all(&core);
                });
            }
            _ => {}
        }
    }
}

fn learn_all(core: &Core) {
    let members: Vec<Member> = core.ledger.read(|state| state.members().values().cloned().collect());
    members.iter().for_each(|member| learn(core, member));
}

fn learn(core: &Core, member: &Member) {
    if member.node == core.node {
        return;
    }
    if member.standing == Standing::Removed {
        core.fleet.peers.forget(member.node);
    } else if let Ok(address) = member.seat.address.parse() {
        core.fleet.peers.learn_advertised(member.node, address);
    }
}
