//! The effect of a partial rollback on one partition.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::shown;

/// The effect of a rollback on one partition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RestoredPartition {
    /// Its name.
    pub partition: String,
    /// The round whose change is undone.
    pub before_round: Option<u64>,
    /// Whether it leaves the table.
    pub is_removed: bool,
    /// Its rows now. Absent where data files mix partitions.
    pub rows_now: Option<u64>,
    /// Its rows afterwards.
    pub rows_after: Option<u64>,
}

impl RestoredPartition {
    /// What happens to it, in words.
    #[must_use]
    pub fn summary(&self) -> String {
        let rows = |rows: Option<u64>| rows.map_or_else(|| "? rows".to_owned(), |rows| shown::counted(rows, "row"));
        match self.before_round.filter(|_| !self.is_removed) {
            Some(round) => format!(
                "back to its state before round {round}: {} in place of {}",
                rows(self.rows_after),
                self.rows_now.map_or_else(|| "?".to_owned(), shown::number)
            ),
            None => format!("out of the table, with {}", rows(self.rows_now)),
        }
    }
}
