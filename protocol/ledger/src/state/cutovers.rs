//! Cut-overs, and the progress of their tables.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::defects::{self, Defect};
use skein_model::ids::PolicyName;

use super::State;
use crate::cutover::{Cutover, CutoverStep};
use crate::repositories::FollowedRepository;
use crate::tasks::{Comparison, Depth};
use crate::{Migration, Phase};

impl Cutover {
    /// Its tables.
    pub fn migrations<'a>(&'a self, state: &'a State) -> impl Iterator<Item = &'a Migration> + Clone {
        self.tables.iter().filter_map(|id| state.migration(*id))
    }

    /// Whether it is this table's last cut-over.
    #[must_use]
    pub fn is_last_of(&self, table: &Migration) -> bool {
        table.following.as_ref().is_some_and(|following| following.cutover == Some(self.number))
    }

    /// Its step for one of its tables. Only a revert ends a hand-over, or lets the table have another cut-over.
    #[must_use]
    pub fn step_for(&self, table: &Migration) -> CutoverStep {
        let is_handed_over = self.is_last_of(table) && table.handover().is_some();
        if self.step == CutoverStep::Done && !is_handed_over { CutoverStep::Reverted } else { self.step }
    }

    /// Its step, with the reverts since its end.
    #[must_use]
    pub fn shown_step(&self, state: &State) -> CutoverStep {
        match self.migrations(state).filter(|table| self.step_for(table) == CutoverStep::Reverted).count() {
            0 => self.step,
            reverted if reverted == self.tables.len() => CutoverStep::Reverted,
            _ => CutoverStep::PartlyReverted,
        }
    }

    /// The repositories whose pull requests were opened, changed or closed since its last approval. An early merge is no change.
    #[must_use]
    pub fn changed_repositories(&self, state: &State) -> Vec<String> {
        let was_never_approved = self.lacks_any_approval() && self.problem.is_none();
        if was_never_approved || self.step >= CutoverStep::HandOver {
            return Vec::new();
        }
        let open = state.reviewed_commits(&self.policy);
        let is_merged = |name: &str| state.followed(&self.policy, name).is_some_and(FollowedRepository::is_merged);
        let repositories: BTreeSet<&String> = open.keys().chain(self.commits.keys()).collect();
        let changed =
            repositories.into_iter().filter(|name| open.get(*name) != self.commits.get(*name) && !is_merged(name));
        changed.cloned().collect()
    }

    /// Whether it has not begun, and has no approval that a commit could end.
    #[must_use]
    pub fn lacks_any_approval(&self) -> bool {
        self.step == CutoverStep::Approval && self.approved_by.is_empty()
    }

    /// Whether the code of its writers must be checked before they go back to the old tables.
    pub(crate) fn has_code(&self, state: &State) -> bool {
        !self.commits.is_empty() || state.follows_repositories(&self.policy)
    }

    /// The step that gives it up. Stopped writers must not go on with the new code.
    #[must_use]
    pub fn way_out(&self, state: &State) -> CutoverStep {
        if self.stopped_at.is_some() && self.has_code(state) { CutoverStep::MergeBack } else { self.release() }
    }

    /// How many rounds its tables have had.
    #[must_use]
    pub fn rounds_now(&self, state: &State) -> u64 {
        self.migrations(state).filter_map(|table| table.following.as_ref()).map(|following| following.rounds).sum()
    }

    /// Whether no table has a round, a sync or a task that waits or runs.
    #[must_use]
    pub fn is_idle(&self, state: &State) -> bool {
        self.migrations(state).all(|table| {
            let is_synced = table.following.as_ref().is_some_and(|one| one.syncs_answered == one.syncs_requested);
            table.step() == Phase::Committed && table.task().is_none() && is_synced
        })
    }

    /// Whether the final proof holds for every table as it is now.
    #[must_use]
    pub fn is_proved(&self, state: &State) -> bool {
        let is_proved = |table: &Migration| {
            let rounds = table.following.as_ref().filter(|one| one.task_problem.is_none()).map(|one| one.rounds);
            table.verified().is_some_and(|one| {
                (one.depth, one.result, Some(one.rounds)) == (Depth::Final, Comparison::Equal, rounds)
            })
        };
        let mut tables = self.migrations(state);
        self.is_idle(state)
            && if defects::is(Defect::AnyProofCounts) { tables.any(is_proved) } else { tables.all(is_proved) }
    }
}

impl State {
    /// All cut-overs, by number.
    #[must_use]
    pub fn cutovers(&self) -> &BTreeMap<u64, Cutover> {
        &self.cutovers
    }

    /// The window of partitions in the version of a policy that is in force.
    #[must_use]
    pub fn window_of(&self, policy: &PolicyName) -> Option<String> {
        skein_policy::window_of_document(&self.policies.get(policy)?.policy.document)
    }

    /// A table's last cut-over.
    #[must_use]
    pub fn cutover_of(&self, migration: &Migration) -> Option<&Cutover> {
        self.cutovers.get(&migration.following.as_ref()?.cutover?)
    }

    /// Whether no round may change the table any more, because its final proof has begun.
    #[must_use]
    pub fn is_frozen(&self, migration: &Migration) -> bool {
        migration.is_handed_over() && !defects::is(Defect::RoundAfterHandover)
            || self.cutover_of(migration).is_some_and(|cutover| cutover.step == CutoverStep::Proof)
    }
}
