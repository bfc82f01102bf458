//! The keys in which two versions of a policy differ, and which of them need no approval.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use crate::{Policy, is_within};

/// The keys that cannot weaken a guard. A change of any other key needs an approval.
///
/// The ledger's state depends on this list, so it may change only with the stored format.
pub const EXEMPT_KEYS: [&str; 12] = [
    "metadata.description",
    "metadata.labels",
    "spec.follow.every",
    "spec.follow.rescan",
    "spec.repositories.every",
    "spec.run.after",
    "spec.run.attempts",
    "spec.run.maxParallel",
    "spec.run.memory",
    "spec.run.priority",
    "spec.validate.witness.atOnce",
    "spec.validate.witness.partitionsAtATime",
];

/// The keys that select tables, or that can give each table rules of its own.
const KEYS_OF_TABLES: [&str; 6] = [
    "spec.exceptions",
    "spec.schema",
    "spec.source",
    "spec.spark",
    "spec.target.name",
    "spec.validate.tolerances.onlyNulls",
];

/// A key that has another value in a later version. A list is one value, and so is a section that was added or removed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeyChange {
    /// For example `spec.follow.newColumns`.
    pub path: String,
    /// `None` if the key was not set.
    pub before: Option<Value>,
    /// `None` if the key is no longer set.
    pub after: Option<Value>,
    /// Whether the change needs no approval.
    pub is_exempt: bool,
}

impl KeyChange {
    /// Whether the change can concern some of the policy's tables and leave the others alone.
    #[must_use]
    pub fn is_per_table(&self) -> bool {
        KEYS_OF_TABLES.iter().any(|key| is_within(&self.path, key))
    }
}

/// Compares two stored documents, in the order of their keys.
#[must_use]
pub fn changed_keys(before: &str, after: &str) -> Vec<KeyChange> {
    let mut changes = Vec::new();
    compare(String::new(), Some(&with_defaults(before)), Some(&with_defaults(after)), &mut changes);
    changes
}

/// Whether `later` keeps any of the changes that `earlier` made to `base` and that need an approval.
///
/// The ledger's state depends on the answer, so it may change only with the stored format.
#[must_use]
pub fn keeps_changes(base: &str, earlier: &str, later: &str) -> bool {
    shares_change("", &with_defaults(base), &with_defaults(earlier), &with_defaults(later))
}

fn shares_change(path: &str, base: &Value, one: &Value, other: &Value) -> bool {
    if one == base || other == base || EXEMPT_KEYS.iter().any(|key| is_within(path, key)) {
        return false;
    }
    if one == other {
        return true;
    }
    let values = [base, one, other];
    // Both have added the same item to a list, or removed the same one.
    let has = |list: &Value, item: &Value| list.as_array().is_some_and(|items| items.contains(item));
    let mut items = values.into_iter().filter_map(Value::as_array).flatten();
    if items.any(|item| has(one, item) != has(base, item) && has(other, item) != has(base, item)) {
        return true;
    }
    let keys: BTreeSet<&String> = values.into_iter().filter_map(Value::as_object).flat_map(Map::keys).collect();
    keys.into_iter().any(|key| shares_change(&path_of(path, key), &base[key], &one[key], &other[key]))
}

/// Releases differ in the defaults that they write. A document that is no policy is compared as it is.
pub(crate) fn with_defaults(document: &str) -> Value {
    serde_json::from_str::<Policy>(document)
        .and_then(serde_json::to_value)
        .or_else(|_| serde_json::from_str(document))
        .unwrap_or_else(|_| Value::from(document))
}

fn compare(path: String, before: Option<&Value>, after: Option<&Value>, changes: &mut Vec<KeyChange>) {
    if let (Some(Value::Object(before)), Some(Value::Object(after))) = (before, after) {
        let keys: BTreeSet<&String> = before.keys().chain(after.keys()).collect();
        for key in keys {
            compare(path_of(&path, key), before.get(key), after.get(key), changes);
        }
    } else if before != after {
        let is_exempt = EXEMPT_KEYS.iter().any(|key| is_within(&path, key));
        changes.push(KeyChange { path, before: before.cloned(), after: after.cloned(), is_exempt });
    }
}

/// The path of `key` within `outer`, which is empty for the whole document.
pub(crate) fn path_of(outer: &str, key: &str) -> String {
    if outer.is_empty() { key.to_owned() } else { format!("{outer}.{key}") }
}
