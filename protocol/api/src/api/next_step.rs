//! The one thing to do next about a table or a policy. `crate::next_step` chooses it, and clients only show it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::ids::{MigrationId, PolicyName, TableName};

use super::Verb;

/// The kind of a next step. Later releases may add kinds, of which a client shows the summary and the command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum NextKind {
    /// Skein is working.
    Wait,
    /// Review plans, and approve them.
    Approve,
    /// Review the agent's `proposal`.
    ReviewFix,
    /// Read about a problem for which no action is safe to suggest.
    Inspect,
    /// Retry the `migrations`.
    Retry,
    /// Resume the `migrations`.
    Resume,
    /// Sync the `migrations`.
    Sync,
    /// Verify the `migrations` in full.
    Verify,
    /// Scan the code that uses the tables.
    ScanConsumers,
    /// Change the code that still uses the old tables.
    MoveConsumers,
    /// Request a cut-over of the `migrations`. Its dry run judges the gates that depend on a metastore or a catalog.
    CutOver,
    /// Approve the `cutover`.
    ApproveCutover,
    /// Stop the writers of the `cutover`, and confirm that.
    ConfirmWriters,
    /// Watch the `cutover`.
    WatchCutover,
    /// Copy the late writes of the `migrations`.
    CopyLate,
    /// Wait for the end of the probation.
    Probation,
    /// Retire the sources of the `migrations`.
    Retire,
    /// Nothing is left to do.
    Done,
    /// A kind of a later release. Nodes never send this value.
    #[serde(other)]
    Unknown,
}

impl NextKind {
    /// The action that a step of this kind takes on its tables, if it takes one.
    #[must_use]
    pub fn verb(self) -> Option<Verb> {
        match self {
            Self::CopyLate => Some(Verb::CopyLate),
            Self::Retry => Some(Verb::Retry),
            Self::Resume => Some(Verb::Resume),
            Self::Sync => Some(Verb::Sync),
            Self::Verify => Some(Verb::Verify),
            Self::CutOver => Some(Verb::CutOver),
            Self::Retire => Some(Verb::Retire),
            _ => None,
        }
    }
}

/// The one thing to do next, whatever the caller's rights.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct NextStep {
    /// Its kind.
    pub kind: NextKind,
    /// The text of its button.
    pub label: String,
    /// Its reason, in sentences. Commands are in backticks.
    pub summary: String,
    /// The step's effect on the tables. Null if the step changes nothing.
    pub confirmation: Option<String>,
    /// The arguments of its `skein` command.
    pub command: Vec<String>,
    /// The policy.
    pub policy: PolicyName,
    /// The migration, if the step is about one table or leads to one.
    pub migration: Option<MigrationId>,
    /// The source table of that migration.
    pub table: Option<TableName>,
    /// The migrations that the step changes.
    pub migrations: Vec<MigrationId>,
    /// The number of the agent's proposal for the problem.
    pub proposal: Option<u64>,
    /// The number of the cut-over.
    pub cutover: Option<u64>,
    /// The end of the quiet time or of the probation, in milliseconds since 1970.
    pub until: Option<u64>,
}

/// Whether a name can be pasted as it is. Others could be read as an option, as shell syntax, or as several parts of a URL.
pub(crate) fn is_plain_name(name: &TableName) -> bool {
    let mut characters = name.database.chars().chain(name.table.chars());
    !name.database.starts_with('-') && characters.all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '-'))
}
