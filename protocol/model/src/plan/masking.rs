//! Which values a plan keeps secret, and under which keys.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::hash::Hash256;

/// The part of a plan that keeps values secret.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Masking {
    /// Source columns whose values no message, sample or reject may show.
    pub hidden: Vec<String>,
    /// The fingerprint of each key of a keyed hash. A node with another key under that name refuses the work.
    pub keys: BTreeMap<String, String>,
}

impl Masking {
    /// Whether nothing is masked.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.hidden.is_empty() && self.keys.is_empty()
    }

    /// Whether a source column is masked.
    #[must_use]
    pub fn hides(&self, column: &str) -> bool {
        self.hidden.iter().any(|hidden| hidden == column)
    }

    /// The fingerprint of a key.
    #[must_use]
    pub fn fingerprint(key: &crate::secret::Secret) -> String {
        Hash256::of(format!("skein masking key\n{}", key.expose()).as_bytes()).short()
    }
}
