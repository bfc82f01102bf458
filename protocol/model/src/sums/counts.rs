//! The counts by which tolerances are judged. They add up over partitions, so a round is judged as part of its table.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::RowSum;
use crate::ids::TableName;

/// The name under which evidence counts rejected rows, beside those of the rules.
pub const REJECTS: &str = "rejects";

/// How many rows were read, and why some of them are not in the target.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "camelCase")]
pub struct RowCounts {
    /// Rows of the source.
    pub read: u64,
    /// Rows that the filter removed.
    #[serde(skip_serializing_if = "is_zero")]
    pub filtered: u64,
    /// Rows that cleaning rules removed.
    #[serde(skip_serializing_if = "is_zero")]
    pub cleaned: u64,
    /// Rows that broke a rule.
    #[serde(skip_serializing_if = "is_zero")]
    pub rejected: u64,
    /// By column, if the plan limits them: the strings with invalid bytes, and all values.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub invalid_strings: BTreeMap<String, (u64, u64)>,
}

fn is_zero(number: &u64) -> bool {
    *number == 0
}

impl RowCounts {
    /// Counts rows that the rule with this id removed.
    pub fn add_removed(&mut self, rule: &str, rows: u64) {
        match rule {
            "filter" => self.filtered += rows,
            REJECTS => self.rejected += rows,
            _ if rule.starts_with("clean") => self.cleaned += rows,
            _ => {}
        }
    }

    /// Counts values of a column, of which `invalid` have bytes that are no characters.
    pub fn add_strings(&mut self, column: &str, invalid: u64, values: u64) {
        let known = self.invalid_strings.entry(column.to_owned()).or_default();
        *known = (known.0 + invalid, known.1 + values);
    }

    /// Adds those of other rows.
    pub fn merge(&mut self, other: &Self) {
        self.read += other.read;
        self.filtered += other.filtered;
        self.cleaned += other.cleaned;
        self.rejected += other.rejected;
        for (column, (invalid, values)) in &other.invalid_strings {
            self.add_strings(column, *invalid, *values);
        }
    }
}

/// The share of one table in a merge. Sums are over the columns of the union.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SourceEvidence {
    /// The table.
    pub dataset: TableName,
    /// Its rows as read.
    pub read: RowSum,
    /// Rows that no rule removed.
    pub kept: RowSum,
}

impl SourceEvidence {
    /// The entry of `dataset` in `all`, which is sorted by table.
    pub fn of<'a>(all: &'a mut Vec<Self>, dataset: &TableName) -> &'a mut Self {
        let position = all.binary_search_by(|one| one.dataset.cmp(dataset)).unwrap_or_else(|position| {
            all.insert(position, Self { dataset: dataset.clone(), read: RowSum::default(), kept: RowSum::default() });
            position
        });
        &mut all[position]
    }
}
