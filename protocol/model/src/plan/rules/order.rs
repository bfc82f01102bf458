//! The order by which `keepOne` chooses a row.

use crate::plan::{OrderBy, Plan, Rule};

impl Plan {
    /// The terms of the order of its `keepOne` rule.
    pub fn keep_one_order(&self) -> impl Iterator<Item = &OrderBy> {
        self.rules.iter().flat_map(|planned| match &planned.rule {
            Rule::KeepOne { order, .. } => order.as_slice(),
            _ => &[],
        })
    }
}
