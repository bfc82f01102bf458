//! Finds the masks that a table loses because an earlier exception matches it first.

use skein_model::glob::Glob;
use skein_model::ids::TableName;
use skein_model::note::{LossCause, LostMask};

use super::Spec;
use crate::error::Path;
use crate::rules::exception::{Exception, is_part_of};
use crate::yaml::scalar::Meaning;
use crate::yaml::tree::{Node, Value};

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
            let tables = skein_model::shown::shortened(&tables.join(", "), 200);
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
    pub(crate) fn inherit_types(&mut self, document: &Node) {
        let general = &self.schema.types;
        for (index, exception) in self.exceptions.iter_mut().enumerate().filter(|(_, one)| one.extends) {
            let path = Path::of("spec.exceptions").item(index).key("schema").key("types");
            let is_unset = |key: &'static str| match &document.locate(&path.key(key)).0.value {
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
