//! Logs every quarantine. Many kinds of entry can cause one, so it is found in the state and not where the entry is made.

use std::sync::{Arc, OnceLock};

use skein_ledger::fold::Proposal;
use skein_ledger::{Answer, Entry, Migration, Phase, State};
use skein_model::ids::{MigrationId, NodeId};
use skein_model::problem::Problem;
use skein_node_cluster::ledger::Witness;

/// Writes one line for each quarantine of a migration that this node owns.
pub struct QuarantineLog {
    /// Set once the ledger is open, so that the entries which it replays are not logged again.
    node: Arc<OnceLock<NodeId>>,
    /// The quarantined migrations after the last entry, in order.
    known: Vec<MigrationId>,
}

impl QuarantineLog {
    /// `node` is set later, because a node learns its id when its ledger opens.
    pub fn new(node: Arc<OnceLock<NodeId>>) -> Self {
        Self { node, known: Vec::new() }
    }

    /// The migrations that `entry` has just quarantined.
    fn added_by<'a>(&mut self, entry: &Entry, state: &'a State) -> Vec<&'a Migration> {
        // Only a policy's new version can end some quarantines and begin as many others.
        if state.count(Phase::Quarantined) == self.known.len() && !matches!(entry, Entry::PolicyApplied { .. }) {
            return Vec::new();
        }
        let before = std::mem::replace(&mut self.known, state.ids_in_phase(Phase::Quarantined).collect());
        let added = self.known.iter().filter(|id| before.binary_search(id).is_err());
        added.filter_map(|id| state.migration(*id)).collect()
    }
}

impl Witness<State> for QuarantineLog {
    fn applied(&mut self, _: u64, proposal: &Proposal<Entry>, _: &Answer, state: &State) {
        for migration in self.added_by(&proposal.entry, state) {
            if let Some(problem) = migration.problem.as_deref()
                && self.node.get() == Some(&migration.owner)
            {
                let Migration { id, dataset, .. } = migration;
                let Problem { code, what, why, .. } = problem;
                tracing::warn!(migration = %id, %dataset, %code, %what, %why, "quarantined");
            }
        }
    }

    fn replaced(&mut self, _: u64, state: &State) {
        self.known = state.ids_in_phase(Phase::Quarantined).collect();
    }
}
