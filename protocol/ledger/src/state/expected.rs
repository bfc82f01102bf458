//! The anomalies that people have marked as expected.

use skein_model::anomaly::Pattern;

use super::State;
use crate::Migration;
use crate::expected::ExpectedPattern;

impl State {
    /// What is expected of a migration's table, and who said so.
    #[must_use]
    pub fn expected(&self, migration: &Migration) -> &[ExpectedPattern] {
        self.expected.get(&(migration.policy.clone(), migration.dataset.clone())).map_or(&[], Vec::as_slice)
    }

    /// The same without the names.
    #[must_use]
    pub fn expected_patterns(&self, migration: &Migration) -> Vec<Pattern> {
        self.expected(migration).iter().map(|one| one.pattern.clone()).collect()
    }
}
