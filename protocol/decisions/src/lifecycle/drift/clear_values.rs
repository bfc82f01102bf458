//! Where the clear values of a column remain when it gets its mask after publication, and how to remove them.

use std::collections::BTreeSet;

use skein_model::expr::{quote_identifier, quote_text};
use skein_model::ids::TableName;
use skein_model::note::Warning;
use skein_model::plan::{Plan, StrategyKind, TargetColumn};
use skein_planner::name_in_rules;
use skein_policy::Policy;
use skein_policy::rules::exception::is_part_of;

/// The columns that `before` publishes without a mask, or with masks of some fields only, and that `after` makes in another way.
pub(crate) fn replaced_columns(before: &Plan, after: &Plan) -> BTreeSet<String> {
    let is_replaced = |old: &&TargetColumn| {
        let name = name_in_rules(old);
        let was_masked = before.masking.hides(name) && old.data_type.is_primitive();
        !was_masked && !after.target.columns.iter().any(|new| name_in_rules(new) == name && new.origin == old.origin)
    };
    before.target.columns.iter().filter(is_replaced).map(|column| name_in_rules(column).to_owned()).collect()
}

/// Those of `columns` that the policy masks, in whole or in part.
pub(crate) fn masked_among(policy: &Policy, plan: &Plan, columns: &BTreeSet<String>) -> Vec<String> {
    let rules = policy.spec.schema_of(&plan.source.dataset);
    columns.iter().filter(|column| rules.mask.iter().any(|mask| is_part_of(&mask.column, column))).cloned().collect()
}

/// The warning that a table keeps clear values of `columns` after it is rewritten.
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
