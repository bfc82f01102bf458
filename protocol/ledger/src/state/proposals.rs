//! The agent's proposals, and the tables that still need one.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::ids::{MigrationId, PolicyName, Run};

use super::State;
use crate::cause::Cause;
use crate::proposals::{ProposalKind, ProposalRecord, ProposalState};
use crate::{Migration, Phase};

impl ProposalRecord {
    /// Its state.
    #[must_use]
    pub fn state(&self, state: &State) -> ProposalState {
        let made = &self.made;
        let is_stuck =
            |(id, run): &(MigrationId, Run)| state.migration(*id).is_some_and(|one| one.run == *run && one.is_stuck());
        match (&self.decided_by, self.generation) {
            (Some(_), Some(_)) => ProposalState::Accepted,
            (Some(_), None) => ProposalState::Dismissed,
            _ if made.body.is_none() => ProposalState::Working,
            _ if made.kind != ProposalKind::Stuck && (made.is_of_file || made.effect.is_none()) => {
                ProposalState::Answered
            }
            _ if made.runs.iter().all(is_stuck) => ProposalState::Open,
            _ => ProposalState::Obsolete,
        }
    }

    /// Its state for people. The agent's answer about a stuck table stays open in the ledger, so that the table is not studied
    /// again. Without a change, it waits for nobody.
    #[must_use]
    pub fn shown_state(&self, state: &State) -> ProposalState {
        match self.state(state) {
            ProposalState::Open if self.made.effect.is_none() => ProposalState::Answered,
            other => other,
        }
    }
}

impl State {
    /// The agent's proposals by number.
    #[must_use]
    pub fn proposals(&self) -> &BTreeMap<u64, ProposalRecord> {
        &self.proposals
    }

    /// The stuck migrations that need a proposal, by policy and cause. An open or dismissed one rules that out, and so does an
    /// accepted one whose version has not taken effect.
    #[must_use]
    pub fn unhelped(&self) -> BTreeMap<(PolicyName, String), Vec<&Migration>> {
        let standing = self.proposals.values().filter(|record| match record.state(self) {
            ProposalState::Open | ProposalState::Dismissed => true,
            ProposalState::Accepted => self
                .policies
                .get(&record.made.policy)
                .is_some_and(|policy| policy.is_deferred() && record.generation > Some(policy.generation_in_force())),
            _ => false,
        });
        let covered: BTreeSet<_> = standing
            .flat_map(|record| {
                record.made.tables.iter().map(|table| (&record.made.policy, record.made.cause.as_str(), table))
            })
            .collect();
        let stopped = self.in_phase(Phase::Quarantined).chain(self.in_phase(Phase::Paused));
        let mut all: BTreeMap<_, Vec<&Migration>> = BTreeMap::new();
        for migration in stopped.filter(|migration| migration.is_stuck()) {
            let cause = migration.problem.as_ref().map(|problem| Cause::of(problem).key()).unwrap_or_default();
            if !covered.contains(&(&migration.policy, cause.as_str(), &migration.dataset)) {
                all.entry((migration.policy.clone(), cause)).or_default().push(migration);
            }
        }
        all
    }
}
