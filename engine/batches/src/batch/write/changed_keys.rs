//! Stops a batch whose rules may have removed a row because reading changed the values that they compare.
//!
//! For example, two versions of a key are 500 nanoseconds apart. Reading cuts both times to the same microsecond, so `keepOne`
//! could keep the older version. Or the keys `a1` and `b2` do not fit an `int` column, so both become null, and look like one key.

use arrow::array::{Array, RecordBatch};
use skein_model::evidence::RuleCheck;
use skein_model::plan::{Plan, Rule};

use super::removal::RemovedRow;
use crate::batch::input::Readings;

/// A source column that a rule compares.
struct Compared<'a> {
    rule: &'a str,
    name: &'a str,
    position: usize,
    is_null_in_removed_row: bool,
}

pub(super) struct ChangedKeys<'a> {
    compared: Vec<Compared<'a>>,
    has_removed_rows: bool,
}

impl<'a> ChangedKeys<'a> {
    pub(super) fn of(plan: &'a Plan) -> Self {
        let mut compared = Vec::new();
        for planned in plan.rules.iter().filter(|_| !plan.checks.tolerates_changed_keys) {
            let names: Vec<&str> = match &planned.rule {
                Rule::Filter { .. } => continue,
                Rule::DropExactDuplicates => plan.source.columns.iter().map(|column| column.name.as_str()).collect(),
                Rule::KeepOne { key, order } => {
                    key.iter().chain(order.iter().map(|term| &term.column)).map(String::as_str).collect()
                }
                Rule::Upsert { key, order } => {
                    let names = key.iter().chain(order.iter().map(|term| &term.column));
                    let targets = names.filter_map(|name| plan.target.columns.iter().find(|one| one.name == *name));
                    targets.filter_map(|column| column.origin.source_column()).collect()
                }
            };
            for (position, column) in plan.source.columns.iter().enumerate() {
                if names.contains(&column.name.as_str()) {
                    let name = &column.name;
                    compared.push(Compared { rule: &planned.id, name, position, is_null_in_removed_row: false });
                }
            }
        }
        Self { compared, has_removed_rows: false }
    }

    pub(super) fn add_removed(&mut self, batch: &RecordBatch, removed: &[RemovedRow]) {
        self.has_removed_rows = true;
        for column in self.compared.iter_mut().filter(|column| !column.is_null_in_removed_row) {
            let values = batch.column(column.position);
            // A part of a nested value may be null, too.
            column.is_null_in_removed_row =
                values.data_type().is_nested() || removed.iter().any(|removed| values.is_null(removed.row));
        }
    }

    /// The failed check for the first compared column whose changes may have mattered.
    pub(super) fn failed_check(&self, readings: &Readings) -> Option<RuleCheck> {
        self.compared.iter().find_map(|column| {
            let reading = readings.get(column.name)?;
            let mut changed = 0;
            if self.has_removed_rows {
                changed += reading.shortened + reading.replaced + reading.skipped;
            }
            if column.is_null_in_removed_row {
                changed += reading.nulled;
            }
            (changed > 0).then(|| RuleCheck {
                rule: column.rule.to_owned(),
                checked: format!(
                    "it compares column {} as the files store it (validate.tolerances.changedKeys accepts the values as read)",
                    column.name
                ),
                holds: false,
                found: format!("reading has cut, replaced or nulled {changed} of its values"),
            })
        })
    }
}
