//! What data catalogs are told of a migration, and what is read from them. The node makes the calls.

pub mod datahub;
pub mod glue;
pub mod open_lineage;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_expr::{Expression, Kind};
use skein_model::plan::{Origin, TargetColumn};

/// A configured data catalog, and the state of its outbox.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct DataCatalogRow {
    /// Its name in the configuration.
    pub name: String,
    /// `openlineage` or `datahub`.
    pub kind: String,
    /// Publications, rounds, stops, rollbacks and hand-overs that it has taken.
    pub sent: u64,
    /// Those that wait for it.
    pub waiting: u64,
    /// Why it takes nothing now.
    pub failure: Option<String>,
    /// Those that it refused, or that were dropped.
    pub lost: u64,
    /// Why the last of those was lost.
    pub loss: Option<String>,
}

/// The columns that an expression of a plan reads.
fn columns_of(sql: &str) -> Vec<String> {
    let columns = |sql: Expression| sql.columns().iter().map(|column| column.name.clone()).collect();
    Expression::of_plan(sql, Kind::Row).map(columns).unwrap_or_default()
}

/// The source's columns from which a target column gets its values.
fn inputs_of(column: &TargetColumn) -> Vec<String> {
    match &column.origin {
        Origin::Source { column } => vec![column.clone()],
        Origin::Computed { sql, .. } => columns_of(sql),
        Origin::Constant { .. } | Origin::Table => Vec::new(),
    }
}
