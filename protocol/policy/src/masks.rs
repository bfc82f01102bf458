//! Decides which masks a table has. A mask follows its column's values through exceptions, new names and expressions.
//!
//! Take a policy that redacts `email`, with an exception that drops `email` and computes `login` as `lower(email)`. The exception
//! inherits the mask of `email`, and `login` inherits it from there. Only `{ column: login, with: none }` publishes `login` in clear.

use std::borrow::Cow;

use skein_expr::Expression;
use skein_expr::typed::ValueUse;
use skein_model::ids::TableName;

use super::Spec;
use crate::rules::exception::{RuleName, is_part_of};
use crate::rules::{ComputeColumn, IfMissing, MaskColumn, MaskWith, SchemaRules};

impl Spec {
    /// The column rules of `dataset`, with exactly the masks that apply to its published columns.
    #[must_use]
    pub fn schema_of(&self, dataset: &TableName) -> Cow<'_, SchemaRules> {
        let mut rules = self.written_schema_of(dataset);
        let mut masks = self.masks_of(dataset);
        let is_dropped = |column: &str| rules.drop.iter().any(|rule| is_part_of(column, &rule.column));
        masks.retain(|mask| !mask.is_lifted() && !is_dropped(&mask.column));
        if masks != rules.mask {
            rules.to_mut().mask = masks;
        }
        rules
    }

    /// The written and inherited masks of `dataset`, including lifted ones and those of dropped columns.
    #[must_use]
    pub fn masks_of(&self, dataset: &TableName) -> Vec<MaskColumn> {
        let rules = self.written_schema_of(dataset);
        let mut masks = rules.mask.clone();
        let mut matching = self.exceptions.iter().filter(|exception| exception.matches(dataset));
        let first = matching.next();
        let wider: Vec<&SchemaRules> = matching.map(|later| &later.schema).chain([&self.schema]).collect();
        for mask in wider.iter().flat_map(|schema| &schema.mask).filter(|mask| !mask.is_lifted()) {
            let is_omitted = first.is_some_and(|own| own.omits(RuleName { key: "mask", column: &mask.column }));
            let with = if is_omitted { MaskWith::Lifted } else { mask.with };
            inherit(&mut masks, MaskColumn { with, ..mask.clone() });
        }
        if masks.is_empty() {
            return masks;
        }
        for schema in wider.into_iter().chain([&*rules]) {
            inherit_by_inputs(&mut masks, schema);
        }
        for (in_files, name) in &self.source.reading_of(dataset).names {
            inherit_by_name(&mut masks, in_files, name);
        }
        for rule in &rules.rename {
            // If the old owner of that name is renamed too, the mask has gone with it.
            let new_name = rule.new_path();
            if !rules.rename.iter().any(|other| is_part_of(&new_name, &other.from)) {
                inherit_by_name(&mut masks, &new_name, &rule.from);
            }
        }
        // Expressions read only the source's columns, so one pass finds them all.
        let computed: Vec<MaskColumn> = rules.compute.iter().filter_map(|rule| of_computed(rule, &masks)).collect();
        computed.into_iter().for_each(|mask| inherit(&mut masks, mask));
        masks
    }
}

/// Adds a mask, unless a closer rule masks or lifts its column. The table need not have that column.
fn inherit(masks: &mut Vec<MaskColumn>, mask: MaskColumn) {
    if !masks.iter().any(|closer| is_part_of(&mask.column, &closer.column)) {
        masks.push(MaskColumn { if_missing: IfMissing::Skip, ..mask });
    }
}

/// Redacts the columns that `schema` drops in favour of a masked column which it computes from them.
fn inherit_by_inputs(masks: &mut Vec<MaskColumn>, schema: &SchemaRules) {
    for rule in &schema.compute {
        if masks.iter().any(|mask| !mask.is_lifted() && is_part_of(&rule.name, &mask.column)) {
            for column in read_paths(&rule.sql) {
                if schema.drop.iter().any(|dropped| is_part_of(&column, &dropped.column)) {
                    inherit(masks, redacted(column));
                }
            }
        }
    }
}

fn redacted(column: String) -> MaskColumn {
    MaskColumn { column, with: MaskWith::Redact, key: None, last: None, if_missing: IfMissing::Skip }
}

/// Passes the masks of `other_name` and its fields to the same column under the `name` that rules use.
fn inherit_by_name(masks: &mut Vec<MaskColumn>, other_name: &str, name: &str) {
    for mask in masks.clone() {
        if !mask.is_lifted() && is_part_of(&mask.column, other_name) {
            let field = mask.column.get(other_name.len()..).unwrap_or_default();
            inherit(masks, MaskColumn { column: format!("{name}{field}"), ..mask });
        }
    }
}

/// The mask of a computed column that reads masked values. It keeps a hash on which they all agree, and is redacted otherwise: an
/// expression can move any characters to the end that `keepLast` shows.
fn of_computed(rule: &ComputeColumn, masks: &[MaskColumn]) -> Option<MaskColumn> {
    let paths = read_paths(&rule.sql);
    let is_read = |column: &str| paths.iter().any(|path| is_part_of(path, column) || is_part_of(column, path));
    let mut read = masks.iter().filter(|mask| !mask.is_lifted() && is_read(&mask.column));
    let first = read.next()?;
    let differs = read.any(|other| other.with != first.with || other.key != first.key);
    if differs || first.with == MaskWith::KeepLast || rule.data_type.is_some() {
        return Some(redacted(rule.name.clone()));
    }
    Some(MaskColumn { column: rule.name.clone(), ..first.clone() })
}

/// The columns and fields that an expression reads.
fn read_paths(sql: &Expression) -> Vec<String> {
    // The path of an element does not tell which columns its subscript reads.
    if sql.functions().iter().any(|(name, _)| *name == "[]") {
        return sql.columns().into_iter().map(|column| column.name.clone()).collect();
    }
    sql.uses(ValueUse::AsPublished).into_iter().map(|(path, _)| path).collect()
}
