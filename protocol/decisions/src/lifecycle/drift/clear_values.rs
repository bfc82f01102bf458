//! Where the clear values of a column remain when it gets its mask after publication, and how to remove them.

use std::collections::BTreeSet;

use crate::expr::{quote_identifier, quote_text};
use crate::ids::TableName;
use crate::plan::{Plan, StrategyKind, TargetColumn};
use crate::planner::name_in_rules;
use crate::policy::Policy;
use crate::policy::rules::exception::is_part_of;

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
pub(crate) fn in_history(published: &Plan, table: &TableName, columns: &[String]) -> String {
    let name = quote_text(&format!("{}.{}", quote_identifier(&table.database), quote_identifier(&table.table)));
    let mut text = format!(
        "clear values of {} remain in the earlier snapshots of {table} and their data files until its owners remove them: \
         Skein never deletes a published file, and does not check whether they have. Once the table has the mask, run in Spark: \
         CALL system.expire_snapshots(table => {name}, older_than => TIMESTAMP '2999-01-01 00:00:00', retain_last => 1); \
         and three days later, for the files of snapshots that were gone already: CALL system.remove_orphan_files(table => {name});",
        columns.join(", ")
    );
    if published.strategy.kind == StrategyKind::Adopt {
        text.push_str(
            " Both need gc.enabled=true, and then delete the adopted files of the source: retire that first.",
        );
    }
    if let Some(rejects) = &published.rejects {
        text.push_str(&format!(" Do the same for {}.", rejects.target.name));
    }
    text + " Tags, branches and earlier evidence keep values too: see `skein docs mask`"
}
