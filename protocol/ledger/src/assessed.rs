//! The totals of assessments, which say how much there is before any policy selects it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::ids::{ConnectionName, TableName};

use crate::access::Rights;
use crate::access::tables::ConnectionRules;

/// The ledger keeps so many; the oldest go first.
pub const MAX_DATABASES: usize = 10_000;

/// One database at its last complete assessment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AssessedDatabase {
    /// The source connection.
    pub connection: ConnectionName,
    /// Its name.
    pub database: String,
    /// When it was assessed, milliseconds since 1970.
    pub at_millis: u64,
    /// Its tables, without views.
    pub tables: u64,
    /// Those that need a decision or are refused.
    pub held_up: u64,
    /// Bytes of their data files.
    pub bytes: u64,
}

impl AssessedDatabase {
    /// Whether a caller may see every table of it. Only a pattern for all tables matches this name.
    #[must_use]
    pub fn is_shown(&self, rules: &ConnectionRules, rights: &Rights) -> bool {
        rules.show(rights, &TableName::new(&self.database, "\0".repeat(300)))
    }
}
