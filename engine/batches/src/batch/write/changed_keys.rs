//! Stops a batch whose rules may have removed a row because reading changed the values that they compare.
//!
//! For example, two versions of a key are 500 nanoseconds apart. Reading cuts both times to the same microsecond, so `keepOne`
//! could keep the older version. Or the keys `a1` and `b2` do not fit an `int` column, so both become null, and look like one key.

use arrow::array::{Array, RecordBatch};
use skein_model::evidence::{ChangedKey, RuleCheck};
use skein_model::plan::{Plan, Rule};
use skein_model::types::NameIndex;

use super::removal::RemovedRow;
use crate::batch::input::Readings;

/// A source column that a rule compares.
struct Compared<'a> {
    rule: &'a str,
    name: &'a str,
    position: usize,
    /// Whether it orders rows with nulls first, so that a value that became null makes its row the kept one.
    is_won_by_null: bool,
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
            let names = NameIndex::of(names);
            for (position, column) in plan.source.columns.iter().enumerate() {
                if names.contains(&column.name) {
                    let name = &column.name;
                    let is_won_by_null = plan.keep_one_order().any(|term| term.nulls_first && term.column == *name);
                    compared.push(Compared {
                        rule: &planned.id,
                        name,
                        position,
                        is_won_by_null,
                        is_null_in_removed_row: false,
                    });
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

    /// The failed check for the first compared column whose changes may have mattered within this batch.
    pub(super) fn failed_check(&self, readings: &Readings) -> Option<RuleCheck> {
        self.counts(readings).iter().find_map(|column| column.failed_check(self.has_removed_rows))
    }

    /// The counts that are added up over the table, because the kept row of a key can be in another batch than the removed ones.
    pub(super) fn counts(&self, readings: &Readings) -> Vec<ChangedKey> {
        let mut counts = Vec::new();
        for column in &self.compared {
            let mut key = ChangedKey {
                rule: column.rule.to_owned(),
                column: column.name.to_owned(),
                is_null_in_removed_row: column.is_null_in_removed_row,
                ..ChangedKey::default()
            };
            if let Some(reading) = readings.get(column.name) {
                key.changed = reading.shortened + reading.replaced + reading.skipped;
                if column.is_won_by_null {
                    key.changed += reading.nulled;
                } else {
                    key.nulled = reading.nulled;
                }
            }
            if !key.is_empty() {
                counts.push(key);
            }
        }
        counts
    }
}
