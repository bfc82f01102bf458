//! The tables that a policy writes. Its selection leaves them out, so that its patterns may match them.

use std::collections::BTreeSet;

use skein_ledger::State;
use skein_model::ids::{TableName, TableUuid};
use skein_model::plan::rejects::PlannedRejects;
use skein_policy::{Policy, Strategy, merge};

/// The targets and tables of rejects of a policy.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PolicyOutputs {
    /// Their names in the target's catalog. A source table of such a name is an output only if it is the same table.
    pub names: BTreeSet<TableName>,
    /// Their uuids, as far as the ledger knows them. These find an output under any name.
    pub uuids: BTreeSet<TableUuid>,
    /// The source tables that have been planned, and so were no outputs under another name.
    pub planned: BTreeSet<TableName>,
}

impl PolicyOutputs {
    /// The outputs that the policy has, and those that it would change or merge into for the `selected` sources.
    ///
    /// A target with the name of its only source is not among them. It is usually in another catalog, and otherwise its plan is
    /// refused, which tells the user more than an empty selection.
    #[must_use]
    pub fn of(state: &State, policy: &Policy, selected: &[TableName]) -> Self {
        let mut outputs = Self::default();
        if policy.spec.strategy == Strategy::Compare {
            return outputs;
        }
        for migration in state.migrations_of_policy(&policy.metadata.name) {
            outputs.uuids.insert(PlannedRejects::uuid(migration.id));
            // Without a plan, the table under the target's name may be a stranger's.
            let is_planned = migration.claims_target() && migration.first_plan().is_some();
            if is_planned {
                outputs.planned.extend(migration.datasets().cloned());
                let intent = migration.first_intent();
                outputs.uuids.extend(intent.map(|intent| intent.table.uuid));
            }
            if is_planned || migration.tombstone.is_some() {
                if migration.datasets().any(|source| *source != migration.target) {
                    outputs.names.insert(migration.target.clone());
                }
                outputs.names.extend(policy.spec.rejects.iter().map(|rejects| rejects.name_for(&migration.target)));
            }
        }
        for target in merge::shared_targets(&policy.spec, selected) {
            outputs.names.extend(policy.spec.rejects.iter().map(|rejects| rejects.name_for(&target)));
            outputs.names.insert(target);
        }
        outputs
    }
}

#[cfg(test)]
mod tests {
    use skein_planner::samples::policy;

    use super::*;

    #[test]
    fn a_merge_knows_its_outputs_without_the_ledger() {
        let merge = policy(
            "  strategy: merge\n  target: { connection: lake, name: music.all }\n  rejects: { maxPercent: 1 }\n",
        );
        let selected = ["plays", "all", "all_rejects"].map(|table| TableName::new("music", table));
        let outputs = PolicyOutputs::of(&State::default(), &merge, &selected);
        assert_eq!(outputs.names, selected[1..].iter().cloned().collect());
    }
}
