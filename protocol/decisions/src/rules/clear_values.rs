//! Finds the columns that get a new or stronger mask after their publication.

use std::collections::BTreeSet;

use skein_model::ids::TableName;
use skein_model::note::Warning;
use skein_model::plan::{Origin, Plan, StrategyKind, TargetColumn};
use skein_model::text::sql::{quote_identifier, quote_text};
use skein_planner::name_in_rules;
use skein_planner::withheld::Withheld;
use skein_policy::Policy;
use skein_policy::rules::exception::is_part_of;

/// The columns that `before` publishes in clear or with a weaker mask, and that `after` makes in another way.
pub(crate) fn replaced_columns(before: &Plan, after: &Plan) -> BTreeSet<String> {
    let is_replaced = |old: &&TargetColumn| {
        let name = name_in_rules(old);
        let new = || after.target.columns.iter().filter(|new| name_in_rules(new) == name);
        let was_masked = before.masking.hides(name) && old.data_type.is_primitive();
        let is_weaker = |new: &TargetColumn| match (kept_characters(before, old), kept_characters(after, new)) {
            (Some(was), Some(is)) => was > is,
            (was, _) => after.masking.hides(name) && was != Some(0),
        };
        !new().any(|new| new.origin == old.origin) && (!was_masked || new().any(is_weaker))
    };
    before.target.columns.iter().filter(is_replaced).map(|column| name_in_rules(column).to_owned()).collect()
}

/// How many characters a column's mask leaves readable. `None` for a hash, which cannot be ranked.
fn kept_characters(plan: &Plan, column: &TargetColumn) -> Option<u8> {
    let Origin::Computed { sql, .. } = &column.origin else { return None };
    let mask = plan.masking.name_of(name_in_rules(column), sql)?;
    if mask == "redact" { Some(0) } else { mask.strip_prefix("keepLast ")?.parse().ok() }
}

/// The columns whose values `before` exposes and `after`, the plan of `policy`, hides by a mask: its own, or that of an input.
/// `replaced_earlier` are the columns that only the table's history has.
#[must_use]
pub fn newly_masked(policy: &Policy, before: &Plan, after: &Plan, replaced_earlier: &BTreeSet<String>) -> Vec<String> {
    let masks = policy.spec.masks_of(&before.source.dataset);
    let has_mask = |name: &str| masks.iter().any(|mask| !mask.is_lifted() && is_part_of(&mask.column, name));
    let is_newly_guarded = |name: &str| !before.masking.guards(name) && (after.masking.guards(name) || has_mask(name));
    let source = before.source.columns.iter().map(|column| &column.name).filter(|name| is_newly_guarded(name));
    let guarded = Withheld { source: source.cloned().collect(), ..Withheld::default() };
    let replaced = replaced_columns(before, after);
    let mut columns: BTreeSet<&str> = BTreeSet::new();
    for column in before.target.columns.iter().filter(|column| replaced.contains(name_in_rules(column))) {
        if has_mask(name_in_rules(column)) || guarded.is_read_by(column) {
            columns.insert(name_in_rules(column));
        }
    }
    let returning = replaced_earlier.iter().filter(|name| after.masking.guards(name) && !before.masking.guards(name));
    columns.extend(returning.map(String::as_str));
    columns.into_iter().map(str::to_owned).collect()
}

/// Those of `columns` that the policy masks, in whole or in part.
pub(crate) fn masked_among(policy: &Policy, plan: &Plan, columns: &BTreeSet<String>) -> Vec<String> {
    let rules = policy.spec.schema_of(&plan.source.dataset);
    columns.iter().filter(|column| rules.mask.iter().any(|mask| is_part_of(&mask.column, column))).cloned().collect()
}

/// The warning for a history that Skein does not remove: the table is cut over, or was masked by 0.6.
pub(crate) fn in_history(published: &Plan, table: &TableName, columns: &[String]) -> Warning {
    let name = quote_text(&format!("{}.{}", quote_identifier(&table.database), quote_identifier(&table.table)));
    Warning::ClearValuesRemain {
        columns: columns.to_vec(),
        table: table.clone(),
        table_in_sql: name,
        is_adopted: published.strategy.kind == StrategyKind::Adopt,
        rejects: published.rejects.as_ref().map(|rejects| rejects.target.name.clone()),
    }
}
