//! The table that gets the rows which break a rule.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::ids::TableUuid;
use crate::plan::{Plan, PlanTarget};

/// Where rejected rows go, and how many may.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlannedRejects {
    /// The table. Its columns are `file`, `row`, `reason`, and the struct `source` of the columns that are neither masked nor
    /// dropped, if there are any.
    pub target: PlanTarget,
    /// Most rejected rows, in percent of the rows read.
    pub max_percent: f64,
}

impl PlannedRejects {
    /// The uuid of a migration's table of rejects. It tells one that an earlier run left from a table of others.
    #[must_use]
    pub fn uuid(migration: crate::ids::MigrationId) -> TableUuid {
        TableUuid(Uuid::new_v5(
            &Uuid::NAMESPACE_OID,
            format!(
                "skein rejects
{migration}"
            )
            .as_bytes(),
        ))
    }
}

impl Plan {
    /// The plan by which the table of rejects is staged and read back.
    #[must_use]
    pub fn of_rejects(&self) -> Option<Self> {
        let target = self.rejects.as_ref()?.target.clone();
        let mut plan = Self { target, ..self.with_source(self.source.without_files()) };
        plan.checks.sql.clear();
        Some(plan)
    }
}
