//! Counts the tables that `spec.run.after` keeps from starting.

use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::State;
use skein_model::ids::PolicyName;

/// For each unfinished policy, the policies that wait for it directly, each with its number of waiting tables.
pub(crate) struct Dependants<'a>(BTreeMap<&'a PolicyName, Vec<(&'a PolicyName, u64)>>);

impl<'a> Dependants<'a> {
    pub(crate) fn of(state: &'a State) -> Self {
        let mut direct: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for name in state.policies().keys() {
            let tables = state.count_unstarted(name);
            if tables > 0 {
                for awaited in state.awaited_by(name) {
                    direct.entry(awaited).or_default().push((name, tables));
                }
            }
        }
        Self(direct)
    }

    pub(crate) fn wait_for(&self, policy: &PolicyName) -> bool {
        self.0.contains_key(policy)
    }

    /// The number of tables that wait for `policy`. One that waits along several paths counts once.
    pub(crate) fn tables_behind(&self, policy: &PolicyName) -> u64 {
        let mut total = 0;
        let mut seen = BTreeSet::new();
        let mut open = self.0.get(policy).cloned().unwrap_or_default();
        while let Some((name, tables)) = open.pop() {
            if seen.insert(name) {
                total += tables;
                open.extend(self.0.get(name).into_iter().flatten().copied());
            }
        }
        total
    }
}
