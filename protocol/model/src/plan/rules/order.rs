//! The order by which `keepOne` chooses a row, where the policy also casts a column of that order.

use crate::expr::{Expression, Kind};
use crate::plan::{OrderBy, Origin, Plan, Rule, TargetColumn};
use crate::source::SourceColumn;
use crate::types::DataType;

impl TargetColumn {
    /// Whether it parses a source column of strings as numbers or times, by a cast or by an expression in the column's place.
    #[must_use]
    pub fn parses(&self, source: &SourceColumn) -> bool {
        let is_time = matches!(self.data_type, DataType::Date | DataType::Timestamp | DataType::TimestampTz);
        let changes_order = self.origin.source_column() == Some(&source.name)
            && matches!(source.data_type, DataType::String | DataType::Varchar { .. } | DataType::Char { .. })
            && (self.data_type.is_number() || is_time);
        match &self.origin {
            Origin::Computed { sql, .. } if changes_order => {
                Expression::of_plan(sql, Kind::Row).is_ok_and(|expression| expression.only_parses(&source.name))
            }
            _ => changes_order,
        }
    }
}

impl Plan {
    /// The terms of the order of its `keepOne` rule.
    pub fn keep_one_order(&self) -> impl Iterator<Item = &OrderBy> {
        self.rules.iter().flat_map(|planned| match &planned.rule {
            Rule::KeepOne { order, .. } => order.as_slice(),
            _ => &[],
        })
    }

    /// The target column that [parses](TargetColumn::parses) the strings of a source column, with its position.
    #[must_use]
    pub fn parsed_column(&self, source: &str) -> Option<(usize, &TargetColumn)> {
        let source = self.source.columns.iter().find(|column| column.name == source)?;
        self.target.columns.iter().enumerate().find(|(_, target)| target.parses(source))
    }

    /// Whether `keepOne` orders some column as strings, although the target has it in another type.
    #[must_use]
    pub fn orders_before_casts(&self) -> bool {
        self.keep_one_order().any(|term| !term.is_cast && self.parsed_column(&term.column).is_some())
    }
}
