//! Connections and the tables that they list, in the HTTP API. Nothing of them is secret.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::ids::{ConnectionName, PolicyName, TableName};

/// A connection of the answering node's configuration.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ConnectionRow {
    /// As policies name it.
    pub name: ConnectionName,
    /// `hive-files`, `hive-metastore`, `glue` or `iceberg`.
    pub kind: String,
    /// Its kind and location, in a few words.
    pub about: String,
    /// Whether datasets can come from it.
    pub source: bool,
    /// Whether datasets can go to it.
    pub target: bool,
}

/// A table that a connection lists.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SourceTable {
    /// Its name.
    pub name: TableName,
    /// Policies that migrate it or have done so, of those that the caller sees.
    pub policies: Vec<PolicyName>,
    /// Present if the caller's last assessment has the table.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub assessed: Option<TableSize>,
}

/// The size and the status of an assessed table.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TableSize {
    /// Bytes of its data files.
    pub bytes: u64,
    /// Whether it can be migrated.
    pub status: crate::assess::TableStatus,
}

/// A filter of a connection's tables.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct TableFilter {
    /// A part of `database.table`.
    pub text: Option<String>,
    /// Only tables that no policy migrates.
    pub free: Option<bool>,
    /// Items on a page.
    pub limit: Option<u32>,
    /// The cursor of the previous page.
    pub cursor: Option<String>,
}
