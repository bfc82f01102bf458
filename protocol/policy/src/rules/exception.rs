//! `spec.exceptions`: tables whose column rules extend or replace `spec.schema`.

use std::borrow::Cow;

use skein_model::glob::Glob;
use skein_model::ids::TableName;

use super::projection::same_name;
use super::{ColumnRule, KINDS, SchemaRules};
use crate::error::PolicyCode;
use crate::yaml::decode::{Decode, Decoder};
use crate::yaml::keys::keys;
use crate::yaml::section::section;
use crate::yaml::tree::Node;

section! {
    /// Tables whose columns have rules of their own.
    pub struct Exception {
        /// The tables that the exception applies to.
        #[schemars(length(min = 1))]
        datasets: Vec<Glob> = some(),
        /// Whether the rules of `spec.schema` apply too. By default they do not: `schema` replaces all of them, except
        /// the masks.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        extends: bool = or_default(),
        /// With `extends`: rules of `spec.schema` that do not apply.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        without: Vec<OmittedRule> = or_default(),
        /// The column rules of these tables. With `extends`, a rule replaces the general rule of the same kind for the same
        /// column. A `compute` also replaces the column's `cast`, and a `drop` replaces all of its rules. This `order`
        /// comes first, and `types` are merged key by key.
        #[serde(default)]
        schema: SchemaRules = or_default(),
    }
}

keys! {
    /// A rule of `spec.schema` that an exception leaves out.
    OmittedRule {
        required {
            /// Its key in `spec.schema`, such as `cast`.
            "rule" as "Rule" => rule: String = rule_key,
            /// The column that it names.
            "column" as "Column" => column: String,
        }
    }
}

/// The keys of all kinds of column rules.
pub(crate) fn rule_keys() -> impl Iterator<Item = &'static str> {
    KINDS.iter().map(|(key, _)| *key)
}

fn rule_key(node: &Node, decoder: &mut Decoder<'_>) -> String {
    let key = String::decode(node, decoder);
    if !key.is_empty() && !rule_keys().any(|known| known == key) {
        let hint = format!("write one of {}", rule_keys().collect::<Vec<_>>().join(", "));
        decoder.report(node.at, PolicyCode::PolicyUnknownValue, format!("there is no rule `{key}`"), Some(hint));
    }
    key
}

/// Whether `path` is the column `outer`, or a field of it.
pub fn is_part_of(path: &str, outer: &str) -> bool {
    same_name(path, outer) || path.match_indices('.').any(|(dot, _)| same_name(&path[..dot], outer))
}

/// A rule by its key and its column.
#[derive(Clone, Copy)]
pub(crate) struct RuleName<'a> {
    pub(crate) key: &'a str,
    pub(crate) column: &'a str,
}

impl RuleName<'_> {
    /// Whether this rule of an exception replaces a rule of `spec.schema`. Only a mask or a drop replaces a mask.
    pub(crate) fn overrides(self, general: RuleName<'_>) -> bool {
        match (self.key, general.key) {
            ("drop", _) | ("mask", "mask") => is_part_of(general.column, self.column),
            ("compute", "cast") => same_name(general.column, self.column),
            (own, other) => own == other && same_name(general.column, self.column),
        }
    }
}

impl Exception {
    /// Whether one of its patterns matches a table.
    pub(crate) fn matches(&self, dataset: &TableName) -> bool {
        self.datasets.iter().any(|glob| glob.matches(dataset))
    }

    /// All rules of its tables, if `general` is `spec.schema`.
    pub(crate) fn rules(&self, general: &SchemaRules) -> Cow<'_, SchemaRules> {
        if self.extends { Cow::Owned(general.extended_by(self)) } else { Cow::Borrowed(&self.schema) }
    }

    pub(crate) fn omits(&self, rule: RuleName<'_>) -> bool {
        self.without.iter().any(|omitted| omitted.rule == rule.key && same_name(&omitted.column, rule.column))
    }

    fn overrides(&self, general: RuleName<'_>) -> bool {
        self.schema.all().iter().any(|own| RuleName { key: own.key, column: own.rule.column() }.overrides(general))
    }

    /// Merges the rules of one kind.
    pub(super) fn extend<R: ColumnRule + Clone>(&self, key: &str, general: &[R], own: &[R]) -> Vec<R> {
        // The columns of its own `order` come first, and in that order.
        let (mut merged, mut rest) =
            if key == "order" { (own.to_vec(), Vec::new()) } else { (Vec::new(), own.to_vec()) };
        for rule in general {
            let name = RuleName { key, column: rule.column() };
            if let Some(position) = rest.iter().position(|own| same_name(own.column(), name.column)) {
                merged.push(rest.remove(position));
            } else if !self.omits(name) && !self.overrides(name) {
                merged.push(rule.clone());
            }
        }
        merged.append(&mut rest);
        merged
    }
}
