//! Finds the agent's fix for a stuck table.

use std::cell::OnceCell;
use std::collections::BTreeMap;

use skein_ledger::proposals::{ProposalEffect, ProposalState};
use skein_ledger::{Migration, State};
use skein_model::ids::MigrationId;

/// The agent's answer about a stuck table.
#[derive(Debug, Clone, Copy)]
pub(crate) struct OpenFix<'a> {
    /// `None` if the agent has found no change.
    pub(crate) effect: Option<ProposalEffect>,
    pub(crate) number: u64,
    pub(crate) summary: &'a str,
}

/// The least harmful fix of each stuck table. They are indexed at the first question, so keep one for a whole answer.
#[derive(Debug)]
pub struct OpenFixes<'a> {
    pub(crate) state: &'a State,
    by_table: OnceCell<BTreeMap<MigrationId, OpenFix<'a>>>,
}

impl<'a> OpenFixes<'a> {
    /// The fixes in this state.
    #[must_use]
    pub fn of(state: &'a State) -> Self {
        Self { state, by_table: OnceCell::new() }
    }

    /// The number of the proposal that fixes a table without dropping anything.
    #[must_use]
    pub fn ready_for(&self, table: &Migration) -> Option<u64> {
        let fix = self.for_table(table)?;
        fix.effect.is_some_and(|effect| effect != ProposalEffect::Loses).then_some(fix.number)
    }

    pub(crate) fn for_table(&self, table: &Migration) -> Option<OpenFix<'a>> {
        if !table.is_stuck() {
            return None;
        }
        self.by_table.get_or_init(|| self.index()).get(&table.id).copied()
    }

    fn index(&self) -> BTreeMap<MigrationId, OpenFix<'a>> {
        let mut by_table = BTreeMap::new();
        let open = self.state.proposals().iter().filter(|(_, one)| one.state(self.state) == ProposalState::Open);
        for (number, proposal) in open {
            let fix = OpenFix { effect: proposal.made.effect, number: *number, summary: &proposal.made.summary };
            for (id, _) in &proposal.made.runs {
                let best = by_table.entry(*id).or_insert(fix);
                *best = std::cmp::min_by_key(*best, fix, |one| (one.effect.is_none(), one.effect));
            }
        }
        by_table
    }
}
