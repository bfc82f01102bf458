//! Logs the problems that quarantine or pause a migration, or that hold up its cut-over. Many kinds of entry can stop a
//! migration, so that is found in the state and not where the entry is made.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use skein_ledger::fold::Proposal;
use skein_ledger::{Answer, Entry, Migration, Phase, State};
use skein_model::ids::{MigrationId, NodeId};
use skein_model::problem::{Code, Problem};
use skein_node_cluster::ledger::Witness;

const STOPPED: [Phase; 2] = [Phase::Quarantined, Phase::Paused];

/// Writes one line for each failure of a migration that this node owns.
pub struct FailureLog {
    /// Set once the ledger is open, so that the entries which it replays are not logged again.
    node: Arc<OnceLock<NodeId>>,
    /// The stopped migrations after the last entry, in order.
    known: BTreeMap<Phase, Vec<MigrationId>>,
}

impl FailureLog {
    /// `node` is set later, because a node learns its id when its ledger opens.
    pub fn new(node: Arc<OnceLock<NodeId>>) -> Self {
        Self { node, known: BTreeMap::new() }
    }

    /// The migrations that `entry` has just moved to `phase`.
    fn added_by<'a>(&mut self, entry: &Entry, phase: Phase, state: &'a State) -> Vec<&'a Migration> {
        let known = self.known.entry(phase).or_default();
        // Only a policy's new version can release some migrations and stop as many others.
        if state.count(phase) == known.len()
            && !matches!(entry, Entry::PolicyApplied { .. } | Entry::VersionDecided { .. })
        {
            return Vec::new();
        }
        let before = std::mem::replace(known, state.ids_in_phase(phase).collect());
        let added = known.iter().filter(|id| before.binary_search(id).is_err());
        added.filter_map(|id| state.migration(*id)).collect()
    }

    fn log(&self, migration: &Migration, problem: &Problem, message: &str) {
        if self.node.get() == Some(&migration.owner) {
            let Migration { id, dataset, .. } = migration;
            let Problem { code, what, why, .. } = problem;
            tracing::warn!(migration = %id, %dataset, %code, %what, %why, "{message}");
        }
    }
}

impl Witness<State> for FailureLog {
    fn applied(&mut self, _: u64, proposal: &Proposal<Entry>, answer: &Answer, state: &State) {
        for phase in STOPPED {
            for migration in self.added_by(&proposal.entry, phase, state) {
                if let Some(problem) = migration.problem.as_deref()
                    && (phase == Phase::Quarantined || problem.code != Code::ByRequest)
                {
                    self.log(migration, problem, phase.as_str());
                }
            }
        }
        if let Entry::CutoverAdvanced { migrations, problem: Some(problem), .. } = &proposal.entry
            && *answer == Answer::Applied
        {
            for migration in migrations.iter().filter_map(|id| state.migration(*id)) {
                self.log(migration, problem, "its cut-over has a problem");
            }
        }
    }

    fn replaced(&mut self, _: u64, state: &State) {
        self.known = STOPPED.into_iter().map(|phase| (phase, state.ids_in_phase(phase).collect())).collect();
    }
}
