//! `spec.exceptions`: tables whose column rules extend or replace `spec.schema`, and the masks that they lose by it.

use std::borrow::Cow;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::projection::same_name;
use super::{ColumnRule, KINDS, SchemaRules};
use crate::ids::TableName;
use crate::note::{LossCause, LostMask};
use crate::policy::error::{Path, PolicyCode};
use crate::policy::yaml::decode::{Decode, Decoder};
use crate::policy::yaml::keys::keys;
use crate::policy::yaml::scalar::Meaning;
use crate::policy::yaml::tree::{Node, Value};
use crate::policy::{Glob, Spec};
use crate::wire::Format;

/// The first stored format whose nodes know `extends`.
pub(crate) const EXTENDS_SINCE: Format = Format(8);

/// Datasets whose columns have rules of their own.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Exception {
    /// The datasets: those that match at least one of these patterns.
    #[schemars(length(min = 1))]
    pub datasets: Vec<Glob>,
    /// Whether the rules of `spec.schema` apply too. If not, `schema` replaces all of them, masks included.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub extends: bool,
    /// With `extends`: rules of `spec.schema` that do not apply.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub without: Vec<OmittedRule>,
    /// Their own rules about columns.
    #[serde(default)]
    pub schema: SchemaRules,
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
pub(crate) fn is_part_of(path: &str, outer: &str) -> bool {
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

    fn omits(&self, rule: RuleName<'_>) -> bool {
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

impl Decode for Exception {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        decoder.object(node, |fields| Self {
            datasets: fields.some("datasets"),
            extends: fields.or("extends", false),
            without: fields.or("without", Vec::new()),
            schema: fields.or("schema", SchemaRules::default()),
        })
    }

    fn blank() -> Self {
        Self { datasets: Vec::new(), extends: false, without: Vec::new(), schema: SchemaRules::default() }
    }
}

impl Spec {
    /// The masks that a table loses by its exception, whether or not it has their columns.
    #[must_use]
    pub fn lost_masks(&self, dataset: &TableName) -> Vec<LostMask> {
        let first = self.exceptions.iter().position(|exception| exception.matches(dataset));
        first.map(|index| self.masks_lost_by(index, |later| later.matches(dataset))).unwrap_or_default()
    }

    /// A warning for each mask that an exception drops without saying so.
    #[must_use]
    pub fn mask_warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        for (index, exception) in self.exceptions.iter().enumerate() {
            let overlaps = |other: &Glob| exception.datasets.iter().any(|own| own.covers(other) || other.covers(own));
            let tables: Vec<String> = exception.datasets.iter().map(ToString::to_string).collect();
            let tables = crate::shown::shortened(&tables.join(", "), 200);
            for lost in self.masks_lost_by(index, |later| later.datasets.iter().any(overlaps)) {
                if lost.cause != LossCause::Omitted {
                    warnings.push(format!("{tables}: {lost}"));
                }
            }
        }
        warnings
    }

    fn masks_lost_by(&self, index: usize, is_shadowed: impl Fn(&Exception) -> bool) -> Vec<LostMask> {
        let exception = &self.exceptions[index];
        let cause = if exception.extends { LossCause::Omitted } else { LossCause::Replaced };
        let mut masks: Vec<_> = self.schema.mask.iter().map(|mask| (mask, cause)).collect();
        for (number, later) in self.exceptions.iter().enumerate().skip(index + 1) {
            if !later.schema.mask.is_empty() && is_shadowed(later) {
                masks.extend(later.schema.mask.iter().map(|mask| (mask, LossCause::Shadowed { later: number })));
            }
        }
        let rules = exception.rules(&self.schema);
        let mut covered: Vec<&String> = rules.mask.iter().map(|rule| &rule.column).collect();
        covered.extend(rules.drop.iter().map(|rule| &rule.column));
        let mut lost = Vec::new();
        for (mask, cause) in masks {
            if !covered.iter().any(|outer| is_part_of(&mask.column, outer)) {
                lost.push(LostMask { column: mask.column.clone(), exception: index, cause });
                covered.push(&mask.column);
            }
        }
        lost
    }

    /// Gives extending exceptions those `types` of `spec.schema` that they do not set. Only the document tells a default from a
    /// key that is left out.
    pub(in crate::policy) fn inherit_types(&mut self, document: &Node) {
        let general = &self.schema.types;
        for (index, exception) in self.exceptions.iter_mut().enumerate().filter(|(_, one)| one.extends) {
            let path = Path::of("spec.exceptions").item(index).key("schema").key("types");
            let is_unset = |key: &'static str| match &document.locate(&path.key(key)).value {
                Value::Scalar(scalar) => scalar.meaning() == Meaning::Null,
                _ => true,
            };
            let own = &mut exception.schema.types;
            if is_unset("char") {
                own.char = general.char;
            }
            if is_unset("tinyint") {
                own.tinyint = general.tinyint;
            }
            if is_unset("smallint") {
                own.smallint = general.smallint;
            }
            if is_unset("timestamp") {
                own.timestamp = general.timestamp;
            }
        }
    }
}
