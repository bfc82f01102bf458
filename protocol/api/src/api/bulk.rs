//! Many migrations at once: first what would be done, then exactly that.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::Phase;
use skein_model::ids::{MigrationId, PolicyName, TableName};
use skein_model::problem::Problem;

use super::Filter;
use super::actions::{Seen, Verb};

/// Asks what an action would do; nothing is recorded. Migrations are named, or selected by a filter (its page is of no matter).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct PreviewRequest {
    /// The action.
    pub action: Verb,
    /// With which, by id.
    #[serde(default)]
    pub migrations: Vec<MigrationId>,
    /// With which, by a filter; an empty one means all.
    #[serde(default)]
    pub filter: Option<Filter>,
}

/// The effect that an action would have.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Preview {
    /// The action.
    pub action: Verb,
    /// What it does to the affected migrations, in sentences for its confirmation.
    pub effect: String,
    /// The phases in which a migration can allow the action. `refused` has the verdict on each table.
    pub allowed_phases: Vec<Phase>,
    /// The affected migrations. Send them back as `seen` to act on exactly these.
    pub seen: Vec<Seen>,
    /// Their number by phase.
    pub phases: BTreeMap<Phase, u64>,
    /// Their number by policy.
    pub policies: BTreeMap<PolicyName, u64>,
    /// Bytes of their sources.
    pub bytes: u64,
    /// The first of them by name.
    pub datasets: Vec<TableName>,
    /// The migrations that would be left alone.
    pub refused: Vec<Refusals>,
    /// Those of them that the action is not meant for, so that leaving them alone is no failure.
    pub skipped: Vec<MigrationId>,
    /// For `resume`: the affected tables that lack rows, and will still lack them afterwards.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub still_missing: Vec<IncompleteTable>,
}

/// A table that lacks rows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct IncompleteTable {
    /// The source table.
    pub dataset: TableName,
    /// The rows that the new table lacks.
    pub missing_rows: super::MissingRows,
}

/// Migrations that are left alone for one reason.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Refusals {
    /// How many.
    pub count: u64,
    /// The problem of the first.
    pub problem: Problem,
    /// Their source tables.
    pub datasets: Vec<TableName>,
    /// Their ids.
    pub migrations: Vec<MigrationId>,
}
