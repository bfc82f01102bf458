//! Parts of a plan's script, for the code that writes and reads its table from then on.

use skein_expr::{Expression, Kind};
use skein_model::plan::{Origin, Plan, TargetColumn};
use skein_model::text::sql::KEYED_HASH;
use skein_model::types::DataType;

use super::spark_sql::{Script, type_name};
pub use super::target::{iceberg_type as new_type, partition_field};
use super::{SOURCE, rule_query, target};

/// The type that Spark shows for a column of a Hive table.
pub fn old_type(data_type: &DataType) -> String {
    type_name(data_type, "timestamp")
}

/// A column's value over the source's columns, unless it needs a masking key.
pub fn value(plan: &Plan, column: &TargetColumn) -> Option<String> {
    let needs_key = matches!(&column.origin, Origin::Computed { sql, .. }
        if Expression::of_plan(sql, Kind::Row).is_ok_and(|expression| expression.calls(KEYED_HASH)));
    (!needs_key).then(|| target::value(&mut Script::default(), plan, column).1)
}

/// The query of the rows of [`SOURCE`] that the rules keep, if there are rules.
pub fn kept_rows(plan: &Plan) -> Option<String> {
    plan.rules.iter().fold(None, |rows, rule| {
        let from = rows.as_ref().map_or_else(|| SOURCE.to_owned(), |rows| format!("({rows})"));
        rule_query(&mut Script::default(), plan, rule, &from).or(rows)
    })
}
