//! Cut-overs, and the progress of their tables.

use std::collections::BTreeMap;

use skein_model::defects::{self, Defect};
use skein_model::ids::PolicyName;

use super::State;
use crate::consumers::PullState;
use crate::cutover::{Cutover, CutoverStep};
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

    /// A repository whose pull request was opened, changed or closed since the approval. An early merge keeps the approval.
    #[must_use]
    pub fn unapproved_repository(&self, state: &State) -> Option<String> {
        let has_no_approval = self.step == CutoverStep::Approval && self.approved_by.is_empty();
        if has_no_approval || self.step >= CutoverStep::HandOver {
            return None;
        }
        let open = state.reviewed_commits(&self.policy);
        let is_merged = |repository: &str| {
            let reading = state.followed(&self.policy, repository).and_then(|followed| followed.reading.as_ref());
            reading.and_then(|reading| reading.pull.as_ref()).is_some_and(|pull| pull.state == PullState::Merged)
        };
        let mut repositories = open.keys().chain(self.commits.keys());
        repositories.find(|name| open.get(*name) != self.commits.get(*name) && !is_merged(name)).cloned()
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
