//! Who votes: what the consensus says about itself, and the changes of its membership that a leader makes.
//!
//! In: decisions. Out: views, changes. Holds: the ledger's side of them. Not here: deciding (`skein_decisions::fleet`).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use openraft::error::{ClientWriteError, RaftError};
use openraft::{BasicNode, ChangeMembers, RaftMetrics};
use skein_ledger::fold::Fold;
use skein_model::defects::{self, Defect};
use skein_model::hash::Hash256;
use skein_model::ids::NodeId;
use skein_wire::Kind;
use tokio::time::timeout;

use super::{Ledger, LedgerError, SlowNetwork};
use crate::fabric::CallError;

/// A current read waits so long for a quorum and for this node.
const READ_DEADLINE: Duration = Duration::from_secs(10);
/// A leader that cannot reach its quorum says so after this time.
const QUORUM_DEADLINE: Duration = Duration::from_secs(5);
/// A change of the membership takes at most so long; the leader completes one that stopped half-way.
const CHANGE_DEADLINE: Duration = Duration::from_secs(10);
/// Entries with documents wait at most this long for a change of voters to begin. Then the change is prepared again.
const LAST_DOCUMENTS_DEADLINE: Duration = Duration::from_secs(2);

/// Another voter leads within this time: it waits for two election timeouts, and then needs an answer.
const HAND_OVER_DEADLINE: Duration = Duration::from_secs(5);

/// What the consensus says about itself.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct RaftView {
    /// Who leads, as far as this node knows.
    pub leader: Option<NodeId>,
    /// Its term.
    pub term: u64,
    /// Who votes.
    pub voters: BTreeSet<NodeId>,
    /// The sets of which each needs a majority: one, or the old and the new one during a change.
    pub voter_sets: Vec<BTreeSet<NodeId>>,
    /// Who learns.
    pub learners: BTreeSet<NodeId>,
    /// How far peers are: the last entry that each is known to have. Only a leader knows.
    pub matched: BTreeMap<NodeId, u64>,
    /// The last entry in this node's log.
    pub last_log: u64,
    /// For a leader: milliseconds since a quorum answered. openraft does not update this while it waits for the disk.
    pub quorum_silent_millis: Option<u64>,
}

/// See [`RaftView::voter_sets`].
pub(super) fn voter_sets(seen: &RaftMetrics<u64, BasicNode>) -> Vec<BTreeSet<NodeId>> {
    let sets = seen.membership_config.membership().get_joint_config().iter();
    sets.map(|set| set.iter().copied().map(NodeId).collect()).collect()
}

/// Future voters that hold the documents.
#[derive(Debug)]
pub struct PreparedVoters {
    voters: BTreeSet<NodeId>,
    /// The documents of the state when the preparation began.
    copied: BTreeSet<Hash256>,
}

impl<F: Fold> Ledger<F> {
    /// What the consensus says about itself.
    #[must_use]
    pub fn raft_view(&self) -> RaftView {
        let metrics = self.0.raft.metrics();
        let seen = metrics.borrow();
        let membership = &seen.membership_config;
        let matched = seen.replication.iter().flatten();
        RaftView {
            leader: seen.current_leader.map(NodeId),
            term: seen.current_term,
            voters: membership.voter_ids().map(NodeId).collect(),
            voter_sets: voter_sets(&seen),
            learners: membership.membership().learner_ids().map(NodeId).collect(),
            matched: matched.map(|(node, log)| (NodeId(*node), log.map_or(0, |log| log.index))).collect(),
            last_log: seen.last_log_index.unwrap_or_default(),
            quorum_silent_millis: seen.millis_since_quorum_ack,
        }
    }

    /// Whether this node leads.
    #[must_use]
    pub fn is_leader(&self) -> bool {
        self.0.raft.metrics().borrow().current_leader == Some(self.0.boot.node.0)
    }

    /// Who leads, as far as this node knows.
    #[must_use]
    pub fn leader(&self) -> Option<NodeId> {
        self.0.raft.metrics().borrow().current_leader.map(NodeId)
    }

    /// Waits until something about the consensus has changed: the leader, the voters, the progress.
    pub async fn raft_changed(&self) {
        let mut metrics = self.0.raft.server_metrics();
        metrics.borrow_and_update();
        // If it is gone, whoever waits finds out by asking.
        let _ = metrics.changed().await;
    }

    /// Whether this node has applied an entry of the current term, and so everything that earlier leaders committed.
    #[must_use]
    pub fn has_applied_earlier_terms(&self) -> bool {
        let metrics = self.0.raft.metrics();
        let seen = metrics.borrow();
        seen.last_applied.is_some_and(|id| id.leader_id.term == seen.current_term)
    }

    /// Waits until [`Self::leader`] differs from `before`. Never returns once the ledger has stopped.
    pub async fn leader_changed(&self, before: Option<NodeId>) {
        let mut metrics = self.0.raft.metrics();
        let has_stopped = metrics.wait_for(|now| now.current_leader.map(NodeId) != before).await.is_err();
        if has_stopped {
            std::future::pending::<()>().await;
        }
    }

    /// Makes sure that this node has applied everything that was acknowledged anywhere before this call.
    ///
    /// # Errors
    /// When there is no leader with a quorum, or this node does not get there in time.
    pub async fn catch_up(&self) -> Result<(), LedgerError> {
        let index = self.current_index().await.map_err(|error| error.explained_by(self.slow_network()))?;
        let mut applied = self.watch();
        match timeout(READ_DEADLINE, applied.wait_for(|applied| *applied >= index)).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(_)) => Err(LedgerError::Stopping),
            Err(_) => Err(LedgerError::unavailable("this node is behind")),
        }
    }

    async fn current_index(&self) -> Result<u64, LedgerError> {
        match self.leader() {
            None => Err(LedgerError::unavailable("the ledger has no leader")),
            Some(leader) if leader == self.0.boot.node => self.confirmed_index().await,
            Some(leader) => match self.0.peers.call(leader, Kind::ReadIndex, &(), READ_DEADLINE).await {
                Ok(index) => Ok(index),
                Err(CallError::Refused(_)) => Err(LedgerError::unavailable("the leader has no quorum")),
                Err(error) => Err(LedgerError::unavailable(error)),
            },
        }
    }

    /// The index of the last acknowledged proposal, once a quorum has confirmed that this node leads.
    pub(super) async fn confirmed_index(&self) -> Result<u64, LedgerError> {
        let why = "no quorum has confirmed the leader in time";
        let confirmed = timeout(QUORUM_DEADLINE, self.0.raft.ensure_linearizable()).await;
        confirmed.map_err(|_| LedgerError::unavailable(why))?.map_err(|error| LedgerError::of_raft(error, why))?;
        Ok(self.read_at(|index, _| index))
    }

    /// The voter that is too far from this node, if there is one.
    #[must_use]
    pub fn slow_network(&self) -> Option<SlowNetwork> {
        let voters = self.raft_view().voters.into_iter().filter(|voter| *voter != self.0.boot.node);
        SlowNetwork::among(voters.filter_map(|voter| Some((voter, self.0.peers.round_trip(voter)?))))
    }

    /// Lets a node learn the log. Only a leader can.
    ///
    /// # Errors
    /// When this node does not lead, or another change is under way.
    pub async fn add_learner(&self, node: NodeId, address: &str) -> Result<(), LedgerError> {
        let adding = self.0.raft.add_learner(node.0, BasicNode::new(address), false);
        changed(adding).await
    }

    /// Copies the state's documents to the nodes that are going to vote. This can take minutes, and holds up nothing else.
    ///
    /// # Errors
    /// When a new voter, or a majority of `voters`, does not take them.
    pub async fn prepare_voters(&self, voters: BTreeSet<NodeId>) -> Result<PreparedVoters, LedgerError> {
        let documents = self.read(Fold::blobs);
        self.copy_to_voters(&documents, &voters).await?;
        Ok(PreparedVoters { voters, copied: documents.into_iter().collect() })
    }

    /// Replaces the voters; those who voted until now go on as learners. Only a leader can.
    ///
    /// Entries with documents wait meanwhile, so every document is either copied here or checked against the new voters.
    ///
    /// # Errors
    /// When this node does not lead, another change is under way, a new voter is not a learner yet, or the newest documents
    /// cannot be copied in time.
    pub async fn change_voters(&self, prepared: PreparedVoters) -> Result<(), LedgerError> {
        let closing = timeout(LAST_DOCUMENTS_DEADLINE, async {
            let closed = self.0.funnel.gate.close().await;
            self.copy_last_documents(&prepared).await.map(|()| closed)
        });
        let too_slow = |_| LedgerError::unavailable("the newest documents were not copied in time");
        let _closed = closing.await.map_err(too_slow)??;
        let ids: BTreeSet<u64> = prepared.voters.into_iter().map(|node| node.0).collect();
        let changing = self.0.raft.change_membership(ids, true);
        changed(changing).await
    }

    /// Copies the documents that were recorded since the preparation.
    async fn copy_last_documents(&self, prepared: &PreparedVoters) -> Result<(), LedgerError> {
        let RaftView { term, last_log, .. } = self.raft_view();
        // The log may end with entries of an earlier leader, or with entries whose proposers have given up.
        let mut metrics = self.0.raft.metrics();
        let is_applied =
            metrics.wait_for(|now| now.last_applied.is_some_and(|log| log.index >= last_log)).await.is_ok();
        if !is_applied {
            return Err(LedgerError::Stopping);
        }
        let mut documents = self.read(Fold::blobs);
        documents.retain(|hash| !prepared.copied.contains(hash));
        self.copy_to_voters(&documents, &prepared.voters).await?;
        if self.raft_view().term != term {
            return Err(LedgerError::unavailable("the leader changed meanwhile"));
        }
        Ok(())
    }

    /// Copies documents to a majority of `voters`, and to each of them that does not vote yet.
    async fn copy_to_voters(&self, documents: &[Hash256], voters: &BTreeSet<NodeId>) -> Result<(), LedgerError> {
        if defects::is(Defect::VoterWithoutDocuments) {
            return Ok(());
        }
        let promoted = voters - &self.raft_view().voters;
        self.0.blobs.replicate(documents, std::slice::from_ref(voters), &promoted).await
    }

    /// Lets another voter lead. Until one does, this node takes nothing into the log and is silent, so that the others elect. Only a leader
    /// can.
    ///
    /// # Errors
    /// When nobody leads in time; then this node goes on.
    pub async fn hand_over(&self) -> Result<(), LedgerError> {
        let own = self.0.boot.node.0;
        let silence = |silent: bool| {
            self.0.funnel.hand_over(silent);
            self.0.raft.runtime_config().heartbeat(!silent);
        };
        silence(true);
        let mut metrics = self.0.raft.metrics();
        let other = metrics.wait_for(|now| now.current_leader.is_some_and(|leader| leader != own));
        let outcome = timeout(HAND_OVER_DEADLINE, other).await.map(|seen| seen.is_ok());
        silence(false);
        match outcome {
            Ok(true) => Ok(()),
            Ok(false) => Err(LedgerError::Stopping),
            Err(_) => Err(LedgerError::unavailable("no other voter leads")),
        }
    }

    /// Sends the log no more to nodes that do not vote. Only a leader can.
    ///
    /// # Errors
    /// When this node does not lead, or another change is under way.
    pub async fn remove_learners(&self, nodes: BTreeSet<NodeId>) -> Result<(), LedgerError> {
        let ids: BTreeSet<u64> = nodes.into_iter().map(|node| node.0).collect();
        let changing = self.0.raft.change_membership(ChangeMembers::RemoveNodes(ids), true);
        changed(changing).await
    }

    /// The other nodes.
    #[must_use]
    pub fn peers(&self) -> &std::sync::Arc<super::Peers> {
        &self.0.peers
    }

    /// A digest of the state, and the index that it is of: equal on all nodes at the same index.
    ///
    /// # Errors
    /// When the state does not encode.
    pub fn digest(&self) -> Result<(u64, skein_model::hash::Hash256), LedgerError> {
        self.0.view.digest().map_err(|source| LedgerError::NotStorable { source })
    }
}

async fn changed<T>(
    change: impl Future<Output = Result<T, RaftError<u64, ClientWriteError<u64, BasicNode>>>>,
) -> Result<(), LedgerError> {
    match timeout(CHANGE_DEADLINE, change).await {
        Ok(Ok(_)) => Ok(()),
        Ok(Err(error)) => Err(LedgerError::of_raft(error, "this node does not lead, or the voters are being changed")),
        Err(_) => Err(LedgerError::Unknown { why: "the change takes longer".to_owned() }),
    }
}
