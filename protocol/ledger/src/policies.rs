//! Policies as the ledger keeps them.

use std::collections::BTreeSet;
use std::sync::OnceLock;

use serde::{Deserialize, Serialize};
use skein_model::hash::Hash256;
use skein_model::ids::{Generation, MigrationId, TableName};
use skein_policy::{Approval, Witness};

use super::definitions::Shared;
use super::parts::AppliedPolicy;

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
    #[serde(skip)]
    pub(crate) needs: CachedNeeds,
}

/// Follows from the policy's document, so it is neither stored nor compared.
#[derive(Debug, Clone, Default)]
pub(crate) struct CachedNeeds(OnceLock<BTreeSet<Shared>>);

impl PartialEq for CachedNeeds {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for CachedNeeds {}

impl PolicyRecord {
    /// The connections and masking keys that a node needs for this policy's tables.
    pub fn needs(&self) -> &BTreeSet<Shared> {
        self.needs.0.get_or_init(|| match skein_policy::parse(&self.policy.document) {
            Ok(policy) => Shared::of_policy(&policy),
            // The table's owner reports a document that it cannot read.
            Err(_) => BTreeSet::from([
                Shared::Connection(self.policy.source_connection.clone()),
                Shared::Connection(self.policy.target_connection.clone()),
            ]),
        })
    }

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
