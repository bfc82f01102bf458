//! Compares the table that a fix would publish with the names, types and partitioning that the policy states.
//!
//! Each difference becomes a doubt of the proposal, and the ledger refuses to accept a proposal with a doubt unattended.
//!
//! Take a policy that renames `usr` to `user_id`, and a table that has both columns. The fix renames the table's own `user_id` to
//! `user_id_source`. No value is lost, but the policy leaves that column its name, so the fix differs from the policy.

use itertools::Itertools;
use skein_model::partitioning::Transform;
use skein_model::plan::{Origin, Plan, TargetColumn};
use skein_model::source::SourceColumn;
use skein_model::types::DataType;
use skein_policy::{IfMissing, Policy, SchemaRules};

use crate::values::{computed, find, same_name};

/// How the target of `plan`, which was made under the `fixed` policy, differs from what `policy` states. Each is a clause.
pub(super) fn differences(policy: &Policy, fixed: &Policy, plan: &Plan) -> Vec<String> {
    let rules = policy.spec.schema_of(&plan.source.dataset);
    let mut all = other_names(policy, &rules, plan);
    all.extend(missing_columns(&rules, plan));
    for column in &plan.target.columns {
        let name = name_in_rules(column);
        let Some(stated) = stated_type(&rules, name).filter(|stated| **stated != column.data_type) else { continue };
        all.push(other_type(&column.name, &column.data_type, stated));
        let mut fields = plan.target.partitioning.iter();
        if fields.any(|field| field.column == column.name && field.transform == Transform::Identity) {
            all.push(format!("each {} of {} would get its own partition", column.data_type, column.name));
        }
    }
    if fixed.spec.target.partitioning != policy.spec.target.partitioning {
        let fields = plan.target.partitioning.iter().map(|field| &field.name).join(", ");
        all.push(if fields.is_empty() {
            "the table would not be partitioned".to_owned()
        } else {
            format!("the table would be partitioned by {fields}")
        });
    }
    all
}

/// The type that the rules give a source column or a new column, if they state one.
pub(super) fn stated_type<'a>(rules: &'a SchemaRules, column: &str) -> Option<&'a DataType> {
    let cast = rules.cast.iter().map(|rule| (&rule.column, Some(&rule.data_type)));
    let computed = rules.compute.iter().map(|rule| (&rule.name, rule.data_type.as_ref()));
    let added = rules.add.iter().map(|rule| (&rule.name, Some(&rule.data_type)));
    cast.chain(computed).chain(added).find(|(name, _)| same_name(name, column))?.1
}

pub(super) fn other_type(column: &str, found: &DataType, stated: &DataType) -> String {
    format!("{column} would be {found}, not {stated}")
}

/// Rules name a column as the source does, unless it is new.
fn name_in_rules(column: &TargetColumn) -> &str {
    column.origin.source_column().unwrap_or(&column.name)
}

/// A source column keeps its name unless the policy renames or drops it, and a new column must be one of the policy's.
fn other_names(policy: &Policy, rules: &SchemaRules, plan: &Plan) -> Vec<String> {
    let mut all = Vec::new();
    let stated_in_files = policy.spec.source.reading_of(&plan.source.dataset).names;
    for (from, to) in &plan.source.reading.names {
        if stated_in_files.get(from) != Some(to) {
            all.push(format!("{from} would be named {to}"));
        }
    }
    for SourceColumn { name, .. } in &plan.source.columns {
        if rules.drop.iter().any(|rule| same_name(&rule.column, name)) {
            continue;
        }
        let stated = rules.rename.iter().find(|rule| same_name(&rule.from, name)).map_or(name, |rule| &rule.to);
        match plan.target.columns.iter().find(|column| column.origin.source_column() == Some(name)) {
            Some(column) if same_name(&column.name, stated) => {}
            Some(column) => all.push(format!("{stated} would be named {}", column.name)),
            None => all.push(no_column(stated)),
        }
    }
    for column in &plan.target.columns {
        let is_new = matches!(column.origin, Origin::Computed { replaces: None, .. });
        if is_new && computed(rules, &column.name).is_none() {
            all.push(format!("there would be a further column {}", column.name));
        }
    }
    all
}

/// The columns that a rule requires, and that neither the source nor the target has.
fn missing_columns(rules: &SchemaRules, plan: &Plan) -> Vec<String> {
    let mut all = Vec::new();
    for listed in rules.all() {
        let path = listed.rule.column();
        if listed.key == "drop" || listed.rule.if_missing() == IfMissing::Skip || has_path(&plan.source.columns, path) {
            continue;
        }
        let name = rules.rename.iter().find(|rule| same_name(&rule.from, path)).map_or(path, |rule| &rule.to);
        let is_there = |column: &TargetColumn| same_name(&column.name, name);
        let clause = no_column(name);
        if !plan.target.columns.iter().any(is_there) && !all.contains(&clause) {
            all.push(clause);
        }
    }
    all
}

fn no_column(name: &str) -> String {
    format!("there would be no column {name}")
}

/// Whether the source has this column, or this field of a struct.
fn has_path(columns: &[SourceColumn], path: &str) -> bool {
    find(columns, path).is_some() || columns.iter().any(|column| has_field(&column.name, &column.data_type, path))
}

fn has_field(parent: &str, data_type: &DataType, path: &str) -> bool {
    let DataType::Struct(fields) = data_type else { return false };
    fields.iter().any(|field| {
        let own = format!("{parent}.{}", field.name);
        same_name(&own, path) || has_field(&own, &field.data_type, path)
    })
}
