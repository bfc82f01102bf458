//! Which policies wait for which, by `spec.run.after`. The tally answers, so no question here scans the tables of a policy.

use std::collections::BTreeSet;

use skein_model::ids::{MigrationId, PolicyName};
use skein_wire::Format;

use super::State;
use crate::fold::Fold;
use crate::migration::Phase;

impl State {
    /// The unfinished policies that keep the tables of `policy` from starting, in the order in which it names them.
    ///
    /// A named policy whose tables are all cancelled is skipped, and those that it names take its place.
    #[must_use]
    pub fn awaited_by(&self, policy: &PolicyName) -> Vec<&PolicyName> {
        let mut awaited = Vec::new();
        let mut seen = BTreeSet::new();
        let mut open: Vec<&PolicyName> = self.named_by(policy).iter().rev().collect();
        while let Some(name) = open.pop() {
            if !seen.insert(name) {
                continue;
            }
            if !self.is_finished(name) {
                awaited.push(name);
            } else if self.phases_of(name).all(|(phase, _)| phase.is_abandoned()) {
                open.extend(self.named_by(name).iter().rev());
            }
        }
        awaited
    }

    /// A policy that `policy` waits for, directly or through others, and that cannot finish until a person acts.
    #[must_use]
    pub fn blocker_of(&self, policy: &PolicyName) -> Option<&PolicyName> {
        let mut seen = BTreeSet::new();
        let mut open = self.awaited_by(policy);
        while let Some(name) = open.pop() {
            if !self.policies.contains_key(name) || self.unfinished_of(name).any(|(phase, _)| !phase.is_active()) {
                return Some(name);
            }
            if seen.insert(name) && self.count_unstarted(name) > 0 {
                open.extend(self.awaited_by(name));
            }
        }
        None
    }

    /// A policy's [unfinished](crate::Migration::is_unfinished) migrations that are not superseded, by phase. No set is empty.
    pub fn unfinished_of(&self, policy: &PolicyName) -> impl Iterator<Item = (Phase, &BTreeSet<MigrationId>)> {
        let newest = self.policies.get(policy).map(|record| record.generation);
        let all = self.tally.policies.get(policy).into_iter().flat_map(|policy| &policy.unfinished);
        all.filter(move |((phase, generation), _)| !phase.is_abandoned() || Some(*generation) == newest)
            .map(|((phase, _), ids)| (*phase, ids))
    }

    /// How many tables of a policy are on their way to the first batch of their first copy.
    #[must_use]
    pub fn count_unstarted(&self, policy: &PolicyName) -> u64 {
        self.unfinished_of(policy).filter(|(phase, _)| *phase < Phase::Execution).map(|(_, ids)| ids.len() as u64).sum()
    }

    fn named_by(&self, policy: &PolicyName) -> &[PolicyName] {
        self.policies.get(policy).map(|record| record.policy.after.as_slice()).unwrap_or_default()
    }

    /// A policy that nobody has applied is not finished: it may be applied later.
    fn is_finished(&self, policy: &PolicyName) -> bool {
        let Some(record) = self.policies.get(policy) else { return false };
        if self.format() >= Format::SHORTER_WAITS {
            return self.unfinished_of(policy).next().is_none();
        }
        // Nodes of earlier releases check this stricter rule as an invariant, and would stop a table that started sooner.
        self.phases_of(policy)
            .all(|(phase, generation)| phase.is_success() || phase.is_abandoned() && generation < record.generation)
    }
}

/// The policies that wait for each other in a circle, where `policy` stands in it or waits for one that does: none of them
/// ever begins. Each waits for the one that follows, the last one for the first.
#[must_use]
pub fn cycle(state: &State, policy: &PolicyName) -> Option<Vec<PolicyName>> {
    cycle_with(state, policy, state.named_by(policy))
}

/// The circle that there would be if `policy` waited for `after`: to be asked before it is applied.
#[must_use]
pub fn cycle_with(state: &State, policy: &PolicyName, after: &[PolicyName]) -> Option<Vec<PolicyName>> {
    let named = |name: &PolicyName| -> Vec<PolicyName> {
        if name == policy {
            return after.to_vec();
        }
        let Some(record) = state.policies().get(name) else { return Vec::new() };
        let pending = record.pending().into_iter().flat_map(|pending| &pending.policy.after);
        record.policy.after.iter().chain(pending).cloned().collect()
    };
    // The way down, each with what it names and has not been looked at; without recursion: chains may be long.
    let mut way: Vec<(PolicyName, Vec<PolicyName>)> = vec![(policy.clone(), named(policy))];
    let mut seen: BTreeSet<PolicyName> = BTreeSet::from([policy.clone()]);
    while let Some((_, open)) = way.last_mut() {
        let Some(next) = open.pop() else {
            way.pop();
            continue;
        };
        if let Some(start) = way.iter().position(|(name, _)| *name == next) {
            return Some(way.drain(start..).map(|(name, _)| name).collect());
        }
        if seen.insert(next.clone()) {
            let names = named(&next);
            way.push((next, names));
        }
    }
    None
}
