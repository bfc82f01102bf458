//! Checks, from outside the nodes, that the voters' disks hold the documents that the ledger refers to.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, ensure};
use futures::FutureExt;
use skein_ledger::State;
use skein_model::hash::Hash256;
use skein_model::ids::NodeId;
use skein_node::NodeHandle;

use crate::fleet::Fleet;

/// The documents on each node's disk, including the disks of machines that are down.
#[derive(Default)]
pub(super) struct Holdings {
    stored: BTreeMap<NodeId, BTreeSet<Hash256>>,
    /// Every node that has voted so far.
    voted: BTreeSet<NodeId>,
    /// The leader's index and voters at the last check.
    checked: Option<(u64, Vec<BTreeSet<NodeId>>)>,
}

impl Holdings {
    /// Reads the disks of the running nodes.
    pub(super) fn read(&mut self, fleet: &Fleet) -> Result<()> {
        for node in fleet.machines.iter().filter_map(|machine| machine.node()) {
            let hashes = node.ledger().blobs().hashes().now_or_never().context("a simulated read has to wait")??;
            self.stored.insert(node.id(), hashes.into_iter().collect());
        }
        Ok(())
    }

    pub(super) fn holds(&self, node: NodeId, document: &Hash256) -> bool {
        self.stored.get(&node).is_some_and(|stored| stored.contains(document))
    }

    /// Fails unless a majority of each set of voters holds each document and page, and a node that has just got its vote holds all of them.
    pub(super) fn check(&mut self, leader: &NodeHandle) -> Result<()> {
        let sets = leader.ledger().raft_view().voter_sets;
        let present = Some((leader.read_at(|index, _| index), sets.clone()));
        if self.checked == present {
            return Ok(());
        }
        self.checked = present;
        let documents = leader.ledger().blobs().with_parts(leader.read(State::documents));
        for document in documents.now_or_never().context("a simulated read has to wait")?? {
            for set in &sets {
                let (holders, lacking): (Vec<NodeId>, Vec<NodeId>) =
                    set.iter().partition(|voter| self.holds(**voter, &document));
                ensure!(
                    holders.len() > lacking.len(),
                    "a minority of the voters holds document {}: {holders:?} of {set:?}",
                    document.short()
                );
                let promoted = lacking.iter().find(|voter| !self.voted.contains(voter));
                ensure!(promoted.is_none(), "{promoted:?} got its vote without document {}", document.short());
            }
        }
        self.voted.extend(sets.into_iter().flatten());
        Ok(())
    }
}
