//! Compares and merges versions of a policy, key by key and item by item.
//!
//! Suppose that version 1 masks `email`. Ann adds a mask of `phone`, and Bo, who also began with version 1, adds a description.
//! The list `spec.schema.mask` has the items `email` and `phone`, which are known by their columns. Ann's change is therefore
//! one added item, and merging it into Bo's edit gives both masks and the description.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use super::of_policy::{SAYING, part, without, written};
use super::write::Layout;
use crate::changes::{path_of, with_defaults};
use crate::yaml::decode::Decode as _;
use crate::{CutoverRules, Follow, Policy, Repositories, SparkEngine, Verify, Witness};

/// The keys that name an item of a list. The first that an item has counts.
const NAMING_KEYS: [&str; 4] = ["datasets", "column", "from", "name"];

/// A value that differs between two versions, in YAML's flow style and without the defaults within it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WrittenChange {
    /// For example `spec.schema.mask[email].with`. An added or removed item has the path of its list.
    pub path: String,
    /// `None` if the value is new.
    pub before: Option<String>,
    /// `None` if the value is gone.
    pub after: Option<String>,
}

/// Compares two stored documents for a person.
#[must_use]
pub fn written_changes(before: &str, after: &str) -> Vec<WrittenChange> {
    let mut changes = Vec::new();
    let before = Side { full: &with_defaults(before), short: &shortest(before) };
    let after = Side { full: &with_defaults(after), short: &shortest(after) };
    compare("", before, after, &mut changes);
    changes
}

/// A value of one version, with and without its defaults. Both are null if the version lacks it.
#[derive(Clone, Copy)]
struct Side<'a> {
    full: &'a Json,
    short: &'a Json,
}

impl Side<'_> {
    fn at(self, index: impl serde_json::value::Index) -> Self {
        Self { full: &self.full[&index], short: &self.short[&index] }
    }

    fn shown(self) -> Option<String> {
        flow(if self.short.is_null() { self.full } else { self.short })
    }
}

/// A document without defaults, even in the optional sections, whose values a form shows. Null if it is no policy.
fn shortest(document: &str) -> Json {
    let Ok(mut short) = serde_json::from_str(document).and_then(|policy| written(&policy)) else { return Json::Null };
    for (section, usual) in [
        ("/spec/follow", json!(Follow::blank())),
        ("/spec/verify", json!(Verify::blank())),
        ("/spec/cutover", json!(CutoverRules::blank())),
        ("/spec/repositories", json!(Repositories::blank())),
        ("/spec/spark", json!(SparkEngine::blank())),
        ("/spec/validate/witness", json!(Witness::blank())),
    ] {
        if let Some(value) = short.pointer_mut(section) {
            without(value, &usual);
        }
    }
    short
}

pub(super) fn flow(value: &Json) -> Option<String> {
    part(value, false).map(|part| Layout::Compact.flow(None, &part))
}

fn compare(path: &str, before: Side<'_>, after: Side<'_>, changes: &mut Vec<WrittenChange>) {
    let change = |before, after| WrittenChange { path: path.to_owned(), before, after };
    if before.full == after.full {
        return;
    }
    if let Some(keys) = keys_of(before.full, after.full) {
        for key in keys {
            compare(&path_of(path, key), before.at(key), after.at(key), changes);
        }
    } else if are_lists(path, before.full, after.full) {
        let old = item_names(before.full);
        let new = item_names(after.full);
        if is_reordered(&old, &new) {
            changes.push(change(Some(old.join(", ")), Some(format!("in the order {}", new.join(", ")))));
        }
        for (index, name) in old.iter().enumerate() {
            match position(&new, name) {
                Some(now) => compare(&format!("{path}[{name}]"), before.at(index), after.at(now), changes),
                None => changes.push(change(before.at(index).shown(), None)),
            }
        }
        for (index, _) in new.iter().enumerate().filter(|(_, name)| !old.contains(name)) {
            // The order of rules matters: only the first exception that matches a table applies to it.
            let next = new[index..].iter().find(|name| old.contains(name));
            let place = next.map(|next| format!(" (before {next})")).unwrap_or_default();
            changes.push(change(None, after.at(index).shown().map(|item| item + &place)));
        }
    } else {
        changes.push(change(before.shown(), after.shown()));
    }
}

/// An edit that has taken in the changes which others made after it began.
#[derive(Debug)]
pub struct MergedEdit {
    /// The edit with their changes.
    pub policy: Policy,
    /// The paths that both sides changed in different ways. The edit's values stay there.
    pub overridden: Vec<String>,
    /// Whether the edit already had all of their changes, so that applying it undoes none.
    pub undoes_nothing: bool,
}

impl MergedEdit {
    /// Merges the changes from the stored document `base` to the stored document `theirs` into `edit`.
    ///
    /// # Errors
    /// When the merged values are no policy.
    pub fn of(base: &str, theirs: &str, edit: &Policy) -> Result<Self, serde_json::Error> {
        let mut overridden = Vec::new();
        let own = serde_json::to_value(edit)?;
        let merged = merge("", &with_defaults(base), &with_defaults(theirs), &own, &mut overridden);
        let undoes_nothing = merged == own && overridden.is_empty();
        Ok(Self { policy: serde_json::from_str(&merged.to_string())?, overridden, undoes_nothing })
    }
}

fn merge(path: &str, base: &Json, theirs: &Json, own: &Json, overridden: &mut Vec<String>) -> Json {
    if theirs == base || theirs == own {
        return own.clone();
    }
    if own == base {
        return theirs.clone();
    }
    if let Some(keys) = keys_of(own, theirs) {
        let mut merged = serde_json::Map::new();
        for key in keys {
            let value = merge(&path_of(path, key), &base[key], &theirs[key], &own[key], overridden);
            // The row of an example can state a null.
            if !value.is_null() || own.get(key) == Some(&value) {
                merged.insert(key.clone(), value);
            }
        }
        return Json::Object(merged);
    }
    if !are_lists(path, theirs, own) {
        overridden.push(path.to_owned());
        return own.clone();
    }
    let their_names = item_names(theirs);
    let mut names = item_names(own);
    if is_reordered(&item_names(base), &their_names) && is_reordered(&their_names, &names) {
        overridden.push(path.to_owned());
    }
    // Each of their items follows the one that it follows in their list.
    let mut place = 0;
    for name in their_names {
        place = position(&names, &name).unwrap_or_else(|| {
            names.insert(place, name);
            place
        }) + 1;
    }
    let by_name = |list: &Json| {
        let items = list.as_array().into_iter().flatten().cloned();
        Json::Object(item_names(list).into_iter().zip(items).collect())
    };
    let [base, theirs, own] = [base, theirs, own].map(by_name);
    let item = |name: &String| merge(&format!("{path}[{name}]"), &base[name], &theirs[name], &own[name], overridden);
    names.iter().map(item).filter(|item| !item.is_null()).collect()
}

/// The keys of two mappings, each once.
fn keys_of<'a>(one: &'a Json, other: &'a Json) -> Option<Vec<&'a String>> {
    let one = one.as_object()?;
    Some(one.keys().chain(other.as_object()?.keys().filter(|key| !one.contains_key(*key))).collect())
}

/// A missing list is an empty one, unless the two mean different things.
fn are_lists(path: &str, one: &Json, other: &Json) -> bool {
    let may_be_missing = !SAYING.iter().any(|key| path.ends_with(key));
    [one, other].iter().all(|value| value.is_array() || may_be_missing && value.is_null())
}

/// The names by which a list's items are found in another version. A repeated name gets a number.
fn item_names(list: &Json) -> Vec<String> {
    let mut counts: BTreeMap<String, u32> = BTreeMap::new();
    let name_of = |item: &Json| {
        let name = flow(NAMING_KEYS.iter().find_map(|key| item.get(key)).unwrap_or(item)).unwrap_or_default();
        let name = name.trim_matches(['[', ']']).to_owned();
        let count = counts.entry(name.clone()).or_default();
        *count += 1;
        if *count == 1 { name } else { format!("{name} #{count}") }
    };
    list.as_array().into_iter().flatten().map(name_of).collect()
}

fn position(names: &[String], name: &str) -> Option<usize> {
    names.iter().position(|known| known == name)
}

fn is_reordered(before: &[String], after: &[String]) -> bool {
    !before.iter().filter_map(|name| position(after, name)).is_sorted()
}
