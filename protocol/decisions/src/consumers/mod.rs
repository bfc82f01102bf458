//! The description of a policy's changes for the code that uses its tables, and the requests by which that code is edited.

mod delivery;
mod mapping;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use delivery::{DeliveryRequest, ForgeFailure, NewPull, PreparedDelivery, PullStatus, RepositoryRef};
pub use mapping::{ColumnFate, Mapping, NewColumn, OldColumn, TableMapping, ViewMapping};

/// Asks the agent's model to rewrite a statement that no rule can.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RewriteQuestion {
    /// The statement.
    pub sql: String,
    /// Why no rule can.
    pub reasons: Vec<String>,
    /// The catalog of the new tables.
    pub catalog: String,
    /// The tables that it uses.
    pub tables: Vec<TableMapping>,
}

/// The model's reply. Nothing has checked it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct RewriteReply {
    /// The new statement; empty if there is none.
    pub sql: String,
    /// Why there is none.
    pub cannot: String,
}
