//! Which policies wait for which: `spec.run.after`.
//!
//! A policy's migrations are planned, and their plans can be approved, while it waits. Only their first batches are held back.

use std::collections::BTreeMap;

use skein_ledger::migration::{Migration, Phase};
use skein_ledger::state::State;
use skein_model::defects::{self, Defect};
use skein_model::ids::PolicyName;

/// The unfinished policies that `migration` waits for. `None` when it waits for none, or has begun already: such work goes on,
/// whatever becomes of the others.
#[must_use]
pub fn waits_for(state: &State, migration: &Migration) -> Option<Vec<PolicyName>> {
    if migration.phase.is_end() || has_begun(migration.phase) || migration.is_published() {
        return None;
    }
    let awaited = state.awaited_by(&migration.policy);
    (!awaited.is_empty()).then(|| awaited.into_iter().cloned().collect())
}

fn has_begun(phase: Phase) -> bool {
    matches!(phase, Phase::Execution | Phase::Validation | Phase::Commit | Phase::RollingBack)
}

/// Answers who waits, and remembers its answers for the time of one decision.
pub(crate) struct Waits<'a> {
    state: &'a State,
    answers: BTreeMap<&'a PolicyName, bool>,
}

impl<'a> Waits<'a> {
    pub(crate) fn new(state: &'a State) -> Self {
        Self { state, answers: BTreeMap::new() }
    }

    /// Whether the migrations of `policy` have to wait.
    pub(crate) fn waits(&mut self, policy: &PolicyName) -> bool {
        let state = self.state;
        let Some(record) = state.policies().get(policy) else { return false };
        !record.policy.after.is_empty()
            && *self.answers.entry(&record.policy.name).or_insert_with(|| !state.awaited_by(policy).is_empty())
            && !defects::is(Defect::DependenciesIgnored)
    }
}

#[cfg(test)]
mod tests {
    use skein_ledger::entry::{Answer, AppliedPolicy, Entry, Request};
    use skein_ledger::scenario::{NODE, Scenario};
    use skein_ledger::state::{cycle, cycle_with};
    use skein_model::hash::Hash256;

    use super::*;

    fn names(names: &[&str]) -> Vec<PolicyName> {
        names.iter().map(|name| (*name).into()).collect()
    }

    fn after(others: &'static [&'static str]) -> impl FnOnce(&mut AppliedPolicy) {
        move |policy| policy.after = names(others)
    }

    #[test]
    fn a_migration_waits_until_every_migration_of_the_named_policy_is_committed() {
        let mut scenario = Scenario::default();
        let users = scenario.policy("users", &["a", "b"], |_| ());
        let id = scenario.policy("playlists", &["a"], after(&["users"]))[0];
        let waits = |scenario: &Scenario| waits_for(&scenario.state, scenario.migration(id));
        assert_eq!(waits(&scenario), Some(names(&["users"])));
        scenario.commit(users[0]);
        assert_eq!(waits(&scenario), Some(names(&["users"])));
        scenario.commit(users[1]);
        assert_eq!(waits(&scenario), None);
        assert_eq!(waits_for(&scenario.state, scenario.migration(users[0])), None);
    }

    #[test]
    fn a_policy_that_nobody_has_applied_is_waited_for() {
        let mut scenario = Scenario::default();
        let id = scenario.policy("p", &["a"], after(&["later", "never"]))[0];
        assert_eq!(waits_for(&scenario.state, scenario.migration(id)), Some(names(&["later", "never"])));
        let later = scenario.policy("later", &["b"], |_| ());
        scenario.commit(later[0]);
        assert_eq!(waits_for(&scenario.state, scenario.migration(id)), Some(names(&["never"])));
    }

    #[test]
    fn beside_older_nodes_a_cancelled_table_is_waited_for_until_it_is_superseded() {
        let mut scenario = Scenario::default();
        scenario.policy("users", &["a", "b"], |_| ());
        let present = scenario.policy("users", &["a"], |policy| policy.hash = Hash256::of(b"changed"));
        let id = scenario.policy("p", &["a"], after(&["users"]))[0];
        scenario.request(present[0], Request::Cancel);
        assert!(waits_for(&scenario.state, scenario.migration(id)).is_some());
        scenario.request(present[0], Request::Retry);
        scenario.commit(present[0]);
        assert_eq!(waits_for(&scenario.state, scenario.migration(id)), None);
    }

    #[test]
    fn what_has_begun_waits_no_more() {
        let mut scenario = Scenario::default();
        let users = scenario.policy("users", &["a"], |_| ());
        scenario.commit(users[0]);
        let id = scenario.policy("p", &["a"], after(&["users"]))[0];
        scenario.plan(id, 2, 2);
        scenario.start(id, 0);
        scenario.request(users[0], Request::Rollback);
        assert_eq!(waits_for(&scenario.state, scenario.migration(id)), None);
    }

    #[test]
    fn circles_are_found_from_within_and_from_outside_and_refused() {
        let mut scenario = Scenario::default();
        scenario.policy("a", &["x"], after(&["b"]));
        scenario.policy("b", &["x"], after(&["nobody", "c"]));
        scenario.policy("d", &["x"], after(&["a"]));
        let state = &scenario.state;
        assert_eq!(["a", "d", "unknown"].map(|name| cycle(state, &name.into())), [None, None, None]);
        let with = |name: &str, after: &[&str]| cycle_with(state, &name.into(), &names(after));
        assert_eq!(with("c", &["a"]), Some(names(&["c", "a", "b"])));
        assert_eq!(with("c", &["x", "d"]), Some(names(&["c", "d", "a", "b"])));
        assert_eq!(with("b", &["b"]), Some(names(&["b"])));
        assert_eq!(with("c", &["x"]), None);
        // Somebody who waits for those in the circle, without being in it.
        assert_eq!(with("b", &["a"]), Some(names(&["b", "a"])));
        let mut policy = state.policies()[&"a".into()].policy.clone();
        (policy.name, policy.after) = ("c".into(), names(&["a"]));
        let answer = scenario.apply(Entry::PolicyApplied {
            policy,
            owner: NODE,
            key: None,
            reason: String::new(),
            accepts: None,
            base: None,
        });
        let Answer::Refused(problem) = answer else { panic!("{answer:?}") };
        assert!(problem.to_string().contains("c → a → b → c"), "{problem}");
    }

    #[test]
    fn two_ways_to_the_same_policy_are_no_circle() {
        let mut scenario = Scenario::default();
        scenario.policy("top", &["x"], after(&["left", "right"]));
        scenario.policy("left", &["x"], after(&["end"]));
        scenario.policy("right", &["x"], after(&["end"]));
        scenario.policy("end", &["x"], |_| ());
        assert_eq!(cycle(&scenario.state, &"top".into()), None);
    }
}
