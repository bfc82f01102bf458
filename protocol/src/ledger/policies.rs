//! Policies as the ledger keeps them.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::entry::AppliedPolicy;
use super::state::State;
use crate::hash::Hash256;
use crate::ids::{Generation, MigrationId, PolicyName, TableName};
use crate::policy::{Approval, Witness};

/// Those parts of a policy's document that the ledger looks at.
#[derive(Deserialize)]
struct Document {
    #[serde(default)]
    spec: Spec,
}

#[derive(Default, Deserialize)]
struct Spec {
    #[serde(default)]
    approval: Approval,
    #[serde(default)]
    validate: Validation,
}

#[derive(Default, Deserialize)]
struct Validation {
    #[serde(default)]
    witness: Option<Witness>,
}

/// A policy and its migrations.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PolicyRecord {
    /// As applied last, without its datasets: its migrations are what became of them.
    pub policy: AppliedPolicy,
    /// Hash of the datasets and their targets.
    pub datasets: Hash256,
    /// Grows with each change of the document.
    pub generation: Generation,
    /// Who applied it last.
    pub applied_by: String,
    /// When, milliseconds since 1970.
    pub applied_at: u64,
    /// Its migrations of all generations, in the order of their creation.
    pub migrations: Vec<MigrationId>,
}

impl PolicyRecord {
    /// What the policy wants of approvals.
    ///
    /// # Errors
    /// When the document cannot be read, which no applied one is.
    pub fn approval(&self) -> Result<Approval, serde_json::Error> {
        Ok(self.spec()?.approval)
    }

    /// The legacy engine that must compute the same as the tables hold, if the policy wants one.
    #[must_use]
    pub fn witness(&self) -> Option<Witness> {
        self.spec().ok()?.validate.witness
    }

    fn spec(&self) -> Result<Spec, serde_json::Error> {
        Ok(serde_json::from_str::<Document>(&self.policy.document)?.spec)
    }

    /// The hash of datasets and their targets.
    #[must_use]
    pub fn hash_of(datasets: &[(TableName, TableName)]) -> Hash256 {
        let mut text = String::new();
        for (dataset, target) in datasets {
            for part in [&dataset.database, &dataset.table, &target.database, &target.table] {
                // The length keeps parts apart whatever is in them.
                text.push_str(&part.len().to_string());
                text.push(':');
                text.push_str(part);
            }
        }
        Hash256::of(text.as_bytes())
    }
}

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
