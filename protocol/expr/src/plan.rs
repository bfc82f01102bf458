//! Facts about a plan's target columns that follow from their expressions.

use skein_model::anomaly::MAX_PROFILED_COLUMNS;
use skein_model::plan::{Origin, Plan, TargetColumn};
use skein_model::source::SourceColumn;
use skein_model::types::DataType;

use crate::{Expression, Kind};

/// Whether `target` parses a source column of strings as numbers or times, by a cast or by an expression in the column's place.
#[must_use]
pub fn parses(target: &TargetColumn, source: &SourceColumn) -> bool {
    let is_time = matches!(target.data_type, DataType::Date | DataType::Timestamp | DataType::TimestampTz);
    let changes_order = target.origin.source_column() == Some(&source.name)
        && matches!(source.data_type, DataType::String | DataType::Varchar { .. } | DataType::Char { .. })
        && (target.data_type.is_number() || is_time);
    match &target.origin {
        Origin::Computed { sql, .. } if changes_order => {
            Expression::of_plan(sql, Kind::Row).is_ok_and(|expression| expression.only_parses(&source.name))
        }
        _ => changes_order,
    }
}

/// The target column that [`parses`] the strings of a source column, with its position.
#[must_use]
pub fn parsed_column<'a>(plan: &'a Plan, source: &str) -> Option<(usize, &'a TargetColumn)> {
    let source = plan.source.columns.iter().find(|column| column.name == source)?;
    plan.target.columns.iter().enumerate().find(|(_, target)| parses(target, source))
}

/// Whether `keepOne` orders some column as strings, although the target has it in another type.
#[must_use]
pub fn orders_before_casts(plan: &Plan) -> bool {
    plan.keep_one_order().any(|term| !term.is_cast && parsed_column(plan, &term.column).is_some())
}

/// The target's columns that have profiles, with their positions. The others are the same in every row of a partition.
pub fn profiled_columns(plan: &Plan) -> impl Iterator<Item = (usize, &TargetColumn)> {
    let is_key = |name: &String| plan.source.columns.iter().any(|source| source.partition && source.name == *name);
    let varies = move |(_, column): &(usize, &TargetColumn)| match &column.origin {
        Origin::Source { column } => !is_key(column),
        Origin::Computed { sql, .. } => {
            !Expression::of_plan(sql, Kind::Row).is_ok_and(|sql| sql.columns().iter().all(|one| is_key(&one.name)))
        }
        Origin::Constant { .. } | Origin::Table => false,
    };
    plan.target.columns.iter().enumerate().filter(varies).take(MAX_PROFILED_COLUMNS)
}
