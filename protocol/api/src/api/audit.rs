//! The audit log in the HTTP API. Its records are [`skein_ledger::audit::Record`], its head is [`skein_ledger::audit::Head`].

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::audit::{Action, Record};

/// A filter of the audit log. All given conditions must hold. Letter case does not matter.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct AuditFilter {
    /// The whole name of the caller that made the change.
    pub actor: Option<String>,
    /// Comma-separated actions, as records have them.
    pub action: Option<String>,
    /// A part of the subject, of the reason, or of the name of a table, partition or node.
    pub text: Option<String>,
    /// Not earlier: a day (`2026-03-01`) or a moment (`2026-03-01T14:30:00Z`), in UTC.
    pub since: Option<String>,
    /// Earlier than this moment, or not later than this day.
    pub until: Option<String>,
    /// The oldest first; otherwise the newest.
    pub oldest_first: Option<bool>,
    /// Records on a page.
    pub limit: Option<u32>,
    /// The cursor of the previous page.
    pub cursor: Option<String>,
}

/// A page of the audit log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AuditPage<A = Action> {
    /// The records. A filter that matches little may leave a page short, or empty, although more follow.
    pub items: Vec<Record<A>>,
    /// Ask for the next page with it; absent at the end.
    pub next: Option<String>,
}

/// The query for a head of the audit log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct AuditHeadQuery {
    /// As it was right after the record with this sequence number; absent, or of a record to come: the present one.
    pub at: Option<u64>,
}
