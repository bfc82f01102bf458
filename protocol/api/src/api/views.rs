//! Saved views in the HTTP API.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::views::{Audience, ViewId};

/// Longest name of a view: a few words.
pub const MAX_VIEW_NAME_CHARS: usize = 60;
/// Longest query of a view.
pub const MAX_VIEW_QUERY_CHARS: usize = 2_000;

/// Gives a name to what a list of migrations shows; the same name again changes what it stands for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ViewRequest {
    /// The name.
    pub name: String,
    /// Filter and order, as in the query of `GET /v1/migrations`.
    pub query: String,
    /// The callers that see it.
    pub audience: Audience,
}

/// A saved view.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ViewRow {
    /// Its number.
    pub id: ViewId,
    /// Its name.
    pub name: String,
    /// Filter and order, as in the query of `GET /v1/migrations`.
    pub query: String,
    /// The callers that see it.
    pub audience: Audience,
    /// The caller that saved it.
    pub saved_by: String,
    /// When, milliseconds since 1970.
    pub saved_at: u64,
    /// Whether the caller may delete it.
    pub deletable: bool,
}
