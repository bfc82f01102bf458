//! Finds and edits the column rules of a table, which an extending exception inherits in part from `spec.schema`.
//!
//! A place is the path of a set of rules: `spec.schema`, or the `schema` of an exception.

use super::mapping::GENERAL_RULES;
use super::{Draft, Part};
use crate::rules::exception::{RuleName, rule_keys};
use crate::rules::projection::same_name;

/// The key by which a kind of rule names its column.
pub(super) fn column_key(rule: &str) -> &'static str {
    match rule {
        "rename" => "from",
        "add" | "compute" => "name",
        _ => "column",
    }
}

impl Draft {
    /// The exception that `place` belongs to, if it extends `spec.schema`.
    fn extending<'a>(&self, place: &'a str) -> Option<&'a str> {
        let exception = place.strip_suffix(".schema")?;
        self.text(&format!("{exception}.extends"))?.eq_ignore_ascii_case("true").then_some(exception)
    }

    /// The columns of the rules of a kind that are written at `place`.
    pub(super) fn columns_at(&self, place: &str, key: &str) -> Vec<&str> {
        let list = format!("{place}.{key}");
        let column = |item: String| self.text(&format!("{item}.{}", column_key(key))).or_else(|| self.text(&item));
        (0..self.len(&list)).map(|index| column(format!("{list}[{index}]")).unwrap_or_default()).collect()
    }

    fn written_rule(&self, place: &str, key: &str, column: &str) -> Option<String> {
        let index = self.columns_at(place, key).iter().position(|name| same_name(name, column))?;
        Some(format!("{place}.{key}[{index}]"))
    }

    /// The item of `without` that names a rule.
    fn omission(&self, exception: &str, key: &str, column: &str) -> Option<String> {
        let list = format!("{exception}.without");
        (0..self.len(&list)).map(|index| format!("{list}[{index}]")).find(|item| {
            self.text(&format!("{item}.rule")) == Some(key)
                && self.text(&format!("{item}.column")).is_some_and(|name| same_name(name, column))
        })
    }

    /// The path of the rule of `spec.schema` that `place` inherits.
    pub(super) fn inherited_rule(&self, place: &str, key: &str, column: &str) -> Option<String> {
        let exception = self.extending(place)?;
        let general = RuleName { key, column };
        let is_overridden = rule_keys().any(|key| {
            self.columns_at(place, key).into_iter().any(|column| RuleName { key, column }.overrides(general))
        });
        if is_overridden || self.omission(exception, key, column).is_some() {
            return None;
        }
        self.written_rule(GENERAL_RULES, key, column)
    }

    /// The path of the rule about a column that applies at `place`.
    pub(super) fn rule_in_force(&self, place: &str, key: &str, column: &str) -> Option<String> {
        self.written_rule(place, key, column).or_else(|| self.inherited_rule(place, key, column))
    }

    /// The same, for an edit: an inherited rule is copied to `place` first.
    pub(super) fn rule_to_edit(&mut self, place: &str, key: &str, column: &str) -> Option<String> {
        if let Some(inherited) = self.inherited_rule(place, key, column) {
            self.put(&self.next_rule(place, key), self.at(&inherited).cloned());
        }
        self.written_rule(place, key, column)
    }

    /// The path of a new rule.
    pub(super) fn next_rule(&self, place: &str, key: &str) -> String {
        format!("{place}.{key}[{}]", self.len(&format!("{place}.{key}")))
    }

    /// Makes a rule no longer apply at `place`.
    pub(super) fn remove_rule(&mut self, place: &str, key: &str, column: &str) {
        if let Some(own) = self.written_rule(place, key, column) {
            self.remove(&own);
        }
        if let Some(exception) = self.extending(place)
            && self.inherited_rule(place, key, column).is_some()
        {
            let omitted = vec![("rule".to_owned(), Part::said(key)), ("column".to_owned(), Part::said(column))];
            self.put(&self.next_rule(exception, "without"), Some(Part::Map(omitted)));
        }
    }

    /// Removes the rules about a column that only repeat `spec.schema`, so that later changes of that reach `place`.
    pub(super) fn inherit_repeated(&mut self, place: &str, column: &str) {
        let Some(exception) = self.extending(place) else { return };
        // An `order` says something by its position, too.
        for key in rule_keys().filter(|key| *key != "order") {
            if let Some(own) = self.written_rule(place, key, column)
                && let Some(general) = self.written_rule(GENERAL_RULES, key, column)
                && self.at(&own) == self.at(&general)
            {
                self.remove(&own);
                if let Some(omission) = self.omission(exception, key, column) {
                    self.remove(&omission);
                }
            }
        }
    }
}
