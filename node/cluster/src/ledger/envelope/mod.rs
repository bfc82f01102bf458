//! Wraps Raft's calls and their answers in an envelope, which carries the fleet's time and the progress of the voters' disks.
//!
//! A node reads the envelope before its contents. If the envelope shows that its own database is an older copy, it neither answers
//! the call nor counts the answer. So a restored node never forms a quorum with a node that knows better.

mod clock;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::future::join_all;
use openraft::{BasicNode, RaftMetrics};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use skein_model::defects::{self, Defect};
use skein_model::ids::NodeId;
use skein_model::problem::Code;
use skein_wire::{Format, Kind, RawBytes};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::store::{Sighting, StartProgress, Store, Write};
use super::{LedgerError, Peers};
use crate::fabric::CallError;
use crate::host::Clock;
use clock::{FleetClock, HostTime};
use parking_lot::Mutex;

/// After a start, a node neither votes nor takes entries until it has heard every voter, but no longer than this. A restarted follower
/// waits about as long for its leader anyway. The limit does not apply to a database that is known to be a copy.
const ROLL_CALL: Duration = Duration::from_secs(2);
/// The pause between greetings during the roll call.
const GREETING_PAUSE: Duration = Duration::from_millis(100);
/// The pause between the warnings of a copy that waits.
const WARNING_PAUSE: Duration = Duration::from_secs(30);
/// The starts that are remembered of another node. The start of a copy must not displace the evidence against it.
const STARTS_SEEN: usize = 3;

/// A call or an answer, with what its sender knows.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct RaftEnvelope {
    pub(crate) from: NodeId,
    leads: bool,
    last_log_index: Option<u64>,
    wall_millis: u64,
    fleet_millis: Option<u64>,
    /// Of the sender, the receiver and the voters.
    sightings: Vec<Sighting>,
    /// Empty in a greeting and its answer.
    pub(crate) frame: RawBytes,
}

/// Sends and receives the envelopes of one node.
pub(crate) struct Envelopes {
    node: NodeId,
    pub(crate) peers: Arc<Peers>,
    store: Store,
    host_clock: Arc<dyn Clock>,
    raft: OnceLock<watch::Receiver<RaftMetrics<u64, BasicNode>>>,
    knowledge: Mutex<Knowledge>,
    is_outdated: watch::Sender<bool>,
    may_vote: watch::Sender<bool>,
}

struct Knowledge {
    clock: FleetClock,
    starts: BTreeMap<NodeId, Vec<StartProgress>>,
    /// The nodes from which this start has received an envelope.
    heard: BTreeSet<NodeId>,
    /// The last node that claimed to lead.
    leader: Option<NodeId>,
    /// Whether a leader has shown this copy that it has a quorum without it.
    has_proven_leader: bool,
}

impl Knowledge {
    /// Returns whether the sighting adds a start.
    fn merge(&mut self, Sighting { node, start }: Sighting) -> bool {
        let starts = self.starts.entry(node).or_default();
        if let Some(known) = starts.iter_mut().find(|known| known.id == start.id) {
            known.commits = known.commits.max(start.commits);
            return false;
        }
        starts.push(start);
        starts.sort_by_key(|known| std::cmp::Reverse(known.number));
        starts.truncate(STARTS_SEEN);
        starts.contains(&start)
    }

    fn sightings_of(&self, nodes: &[NodeId]) -> Vec<Sighting> {
        let mut sightings = Vec::new();
        for &node in nodes {
            sightings.extend(self.starts.get(&node).into_iter().flatten().map(|&start| Sighting { node, start }));
        }
        sightings
    }
}

impl Envelopes {
    pub(crate) fn new(node: NodeId, peers: Arc<Peers>, store: Store, host_clock: Arc<dyn Clock>) -> Self {
        let stored = store.lineage().clone();
        let clock = FleetClock::new(stored.fleet_millis);
        let mut knowledge = Knowledge {
            clock,
            starts: BTreeMap::new(),
            heard: BTreeSet::new(),
            leader: None,
            has_proven_leader: false,
        };
        for sighting in stored.sightings {
            knowledge.merge(sighting);
        }
        Self {
            node,
            peers,
            store,
            host_clock,
            raft: OnceLock::new(),
            knowledge: Mutex::new(knowledge),
            is_outdated: watch::Sender::new(false),
            may_vote: watch::Sender::new(false),
        }
    }

    /// Follows the leader and the voters. openraft needs its network before it exists, so this comes later.
    pub(crate) fn connect(&self, raft: watch::Receiver<RaftMetrics<u64, BasicNode>>) {
        self.raft.get_or_init(|| raft);
    }

    fn are_used(&self) -> bool {
        self.peers.fabric().is_some() && self.peers.format().get() >= Format::RAFT_ENVELOPES
    }

    fn leads(&self) -> bool {
        self.raft.get().is_some_and(|raft| raft.borrow().current_leader == Some(self.node.0))
    }

    fn voters(&self) -> Vec<NodeId> {
        let Some(raft) = self.raft.get() else { return Vec::new() };
        raft.borrow().membership_config.voter_ids().map(NodeId).collect()
    }

    fn host_time(&self) -> HostTime {
        HostTime { wall_millis: self.host_clock.wall_millis(), monotonic: self.host_clock.monotonic() }
    }

    /// The fleet's time, or the host's while this node has no other.
    pub(crate) fn now(&self) -> u64 {
        self.fleet_millis().unwrap_or_else(|| self.host_clock.wall_millis())
    }

    fn fleet_millis(&self) -> Option<u64> {
        if !self.are_used() {
            // An upgraded fleet continues from the time of its leader.
            self.knowledge.lock().clock.last_millis = self.host_clock.wall_millis();
            return None;
        }
        let led_voters = self.leads().then(|| self.voters());
        let mut knowledge = self.knowledge.lock();
        let host = self.host_time();
        if let Some(voters) = led_voters {
            knowledge.clock.lead(self.node, &voters, host);
        }
        knowledge.clock.read(host)
    }

    /// Ends this node's part in the consensus.
    pub(crate) fn mark_outdated(&self) {
        if !defects::is(Defect::RestoreUnnoticed) {
            self.store.lineage().is_outdated = true;
            self.is_outdated.send_replace(true);
        }
    }

    pub(crate) fn check_not_outdated(&self) -> Result<(), LedgerError> {
        if *self.is_outdated.borrow() { Err(LedgerError::OutdatedCopy) } else { Ok(()) }
    }

    /// Waits until the database is known to be an older copy, and its next start will know that too.
    pub(crate) async fn outdated(&self) -> LedgerError {
        until_set(&self.is_outdated).await;
        self.store.write(Write::Lineage).await.err().unwrap_or(LedgerError::OutdatedCopy)
    }

    pub(crate) fn wrap(&self, to: NodeId, frame: Vec<u8>) -> RaftEnvelope {
        let mut nodes = self.voters();
        if !nodes.contains(&to) {
            nodes.push(to);
        }
        let mut sightings = self.knowledge.lock().sightings_of(&nodes);
        let start = self.store.lineage().current;
        // A start is stored with its first commit. The starts of a waiting copy would displace the evidence against it.
        if start.commits > 0 && !self.refuses_entries() {
            sightings.push(Sighting { node: self.node, start });
        }
        RaftEnvelope {
            from: self.node,
            leads: self.leads(),
            last_log_index: self.raft.get().and_then(|raft| raft.borrow().last_log_index),
            wall_millis: self.host_clock.wall_millis(),
            fleet_millis: self.fleet_millis(),
            sightings,
            frame: RawBytes(frame),
        }
    }

    /// Learns what the sender knows. The contents may be used only if this succeeds.
    pub(crate) async fn receive(&self, envelope: &RaftEnvelope) -> Result<(), LedgerError> {
        let mut own = envelope.sightings.iter().filter(|sighting| sighting.node == self.node);
        if own.any(|sighting| self.store.lineage().lacks(sighting.start)) {
            self.mark_outdated();
        }
        self.check_not_outdated()?;
        if self.learn(envelope) {
            // An idle ledger may not commit again for a long time. A failure stops the whole store, which reports it.
            self.store.submit(Write::Lineage, Box::new(drop)).await;
        }
        Ok(())
    }

    /// Returns whether a voter has started again.
    fn learn(&self, envelope: &RaftEnvelope) -> bool {
        let voters = self.voters();
        let is_from_leader = envelope.leads && !self.leads();
        let mut knowledge = self.knowledge.lock();
        let host = self.host_time();
        knowledge.heard.insert(envelope.from);
        if is_from_leader {
            knowledge.leader = Some(envelope.from);
        }
        knowledge.clock.note_wall_clock(envelope.from, envelope.wall_millis, host);
        if let Some(millis) = envelope.fleet_millis {
            knowledge.clock.follow(millis, is_from_leader, host);
        }
        let mut has_new_start = false;
        for sighting in envelope.sightings.iter().filter(|sighting| sighting.node != self.node) {
            has_new_start |= knowledge.merge(*sighting) && voters.contains(&sighting.node);
        }
        let mut lineage = self.store.lineage();
        lineage.sightings = knowledge.sightings_of(&voters);
        lineage.fleet_millis = knowledge.clock.last_millis;
        has_new_start
    }

    /// Sends one of Raft's calls.
    pub(crate) async fn call<A: DeserializeOwned>(
        &self,
        to: NodeId,
        kind: Kind,
        frame: Vec<u8>,
        deadline: Duration,
    ) -> Result<A, CallError> {
        self.check_not_outdated().map_err(|error| CallError::Refused(error.problem()))?;
        if !self.are_used() {
            return self.peers.call_frame(to, frame, deadline).await.inspect_err(|error| self.note_refusal(error));
        }
        // An older copy must find out before its call changes the peer.
        if !self.has_heard(to) {
            self.exchange(to, Vec::new(), deadline).await?;
        }
        let answer = self.exchange(to, frame, deadline).await?;
        skein_wire::decode_answer(kind, &answer.frame.0).map_err(|error| CallError::Unknown { why: error.to_string() })
    }

    async fn exchange(&self, to: NodeId, frame: Vec<u8>, deadline: Duration) -> Result<RaftEnvelope, CallError> {
        let answer = self.peers.call(to, Kind::RaftEnvelope, &self.wrap(to, frame), deadline).await;
        let answer: RaftEnvelope = answer.inspect_err(|error| self.note_refusal(error))?;
        self.receive(&answer).await.map_err(|error| CallError::Unknown { why: error.to_string() })?;
        Ok(answer)
    }

    /// Only a node that has a successor gets this refusal. Other removed nodes get no connection.
    fn note_refusal(&self, error: &CallError) {
        if matches!(error, CallError::Refused(problem) if problem.code == Code::NodeRemoved) {
            self.mark_outdated();
        }
    }

    fn has_heard(&self, node: NodeId) -> bool {
        node == self.node || self.knowledge.lock().heard.contains(&node)
    }

    /// Asks every voter what it knows of this node. Otherwise a lagging voter could get its vote just by calling first.
    pub(crate) async fn call_roll(self: Arc<Self>) {
        if self.is_unconfirmed_copy() {
            self.confirm_copy().await;
        } else if self.are_used() && timeout(ROLL_CALL, self.greet_voters(GREETING_PAUSE)).await.is_err() {
            tracing::debug!("the roll call ends without some voters");
        }
        self.may_vote.send_replace(true);
        if self.are_used() {
            // Nobody calls a node that has been replaced, so it must keep asking.
            self.greet_voters(ROLL_CALL).await;
        }
    }

    fn is_unconfirmed_copy(&self) -> bool {
        self.store.lineage().is_unconfirmed_copy
    }

    fn refuses_entries(&self) -> bool {
        self.is_unconfirmed_copy() && !self.knowledge.lock().has_proven_leader
    }

    /// Waits until this copy is known to be current. A majority of answers is not enough, since only the leader of the time may
    /// have heard of the original's last commits.
    async fn confirm_copy(&self) {
        // At an older format, no node can tell.
        if self.peers.format().get() >= Format::RAFT_ENVELOPES {
            tokio::select! {
                biased;
                () = self.greet_voters(GREETING_PAUSE) => {}
                () = self.catch_up_with_proven_leader() => {}
                () = self.keep_warning() => {}
            }
        }
        self.store.lineage().is_unconfirmed_copy = false;
        // A failure stops the whole store, which reports it.
        self.store.submit(Write::Lineage, Box::new(drop)).await;
    }

    /// Returns the end of the leader's log. A leader gives a read index only while a quorum follows it, and this copy refuses its
    /// calls until then. So that log has every committed entry that the original has acknowledged.
    async fn prove_leader(&self, leader: NodeId) -> Result<Option<u64>, CallError> {
        // The read index itself counts proposals, and not the log's entries.
        self.peers.call::<_, u64>(leader, Kind::ReadIndex, &(), ROLL_CALL).await?;
        Ok(self.exchange(leader, Vec::new(), ROLL_CALL).await?.last_log_index)
    }

    async fn catch_up_with_proven_leader(&self) {
        let index = loop {
            sleep(GREETING_PAUSE).await;
            let Some(leader) = self.knowledge.lock().leader.take() else { continue };
            match self.prove_leader(leader).await {
                Ok(index) => break index,
                Err(error) => tracing::debug!(%leader, %error, "the leader has shown no quorum without this node"),
            }
        };
        self.knowledge.lock().has_proven_leader = true;
        while self.applied_index() < index {
            sleep(GREETING_PAUSE).await;
        }
    }

    fn applied_index(&self) -> Option<u64> {
        self.raft.get()?.borrow().last_applied.map(|id| id.index)
    }

    async fn keep_warning(&self) {
        sleep(ROLL_CALL).await;
        loop {
            for voter in self.voters().into_iter().filter(|voter| !self.has_heard(*voter)) {
                tracing::warn!(
                    %voter,
                    address = self.peers.address(voter).map(tracing::field::display),
                    "this node's data folder is a copy, so it does not vote until this voter or a leader confirms that it is current; \
                     start the voter, or, if it is lost and the fleet has no leader, use `skein-node recover` (see `skein docs backup`)"
                );
            }
            sleep(WARNING_PAUSE).await;
        }
    }

    async fn greet_voters(&self, pause: Duration) {
        join_all(self.voters().into_iter().map(|voter| self.greet(voter, pause))).await;
    }

    async fn greet(&self, voter: NodeId, pause: Duration) {
        while !self.has_heard(voter) && self.voters().contains(&voter) {
            if let Err(error) = self.exchange(voter, Vec::new(), ROLL_CALL).await {
                tracing::debug!(%voter, %error, "the voter has not answered since this node started");
                sleep(pause).await;
            }
        }
    }

    /// Holds one of Raft's calls back during the roll call. A copy refuses it instead, because its wait has no limit.
    ///
    /// This includes entries: an older copy may have forgotten a term, and would give a deposed leader its majority back.
    pub(crate) async fn admit(&self, kind: Kind) -> Result<(), LedgerError> {
        if !self.is_unconfirmed_copy() {
            self.ready_to_vote().await;
        } else if kind == Kind::RaftVote || self.refuses_entries() {
            let why = "this node's data folder is a copy, and the other voters have not confirmed it yet".to_owned();
            return Err(LedgerError::Unavailable { why });
        }
        self.check_not_outdated()
    }

    /// Waits for the end of the roll call.
    pub(crate) async fn ready_to_vote(&self) {
        until_set(&self.may_vote).await;
    }
}

async fn until_set(flag: &watch::Sender<bool>) {
    // It cannot fail while the sender is borrowed.
    let _ = flag.subscribe().wait_for(|is_set| *is_set).await;
}
