//! Finds policies that wait for each other.

use std::collections::BTreeSet;

use skein_model::ids::PolicyName;

use super::State;

/// The policies that wait for each other in a circle, where `policy` stands in it or waits for one that does: none of them
/// ever begins. Each waits for the one that follows, the last one for the first.
#[must_use]
pub fn cycle(state: &State, policy: &PolicyName) -> Option<Vec<PolicyName>> {
    let after = state.policies().get(policy).map(|record| record.policy.after.as_slice()).unwrap_or_default();
    cycle_with(state, policy, after)
}

/// The circle that there would be if `policy` waited for `after`: to be asked before it is applied.
#[must_use]
pub fn cycle_with(state: &State, policy: &PolicyName, after: &[PolicyName]) -> Option<Vec<PolicyName>> {
    let named = |name: &PolicyName| -> Vec<PolicyName> {
        if name == policy {
            return after.to_vec();
        }
        state.policies().get(name).map(|record| record.policy.after.clone()).unwrap_or_default()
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
