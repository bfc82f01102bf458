//! Published tables under a changed policy.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::Migration;
use skein_model::ids::{Generation, TableName};
use skein_planner::difference::PlanChange;

/// What a version of a policy means for a table that is published, or about to be.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PublishedTable {
    /// The source table; of a merge, the first.
    pub dataset: TableName,
    /// The version of the policy whose rules made its present rows.
    pub generation: Generation,
    /// Whether and how it gets the policy's rules.
    pub effect: RulesEffect,
    /// How they differ from the rules that made its rows.
    pub changes: Vec<PlanChange>,
    /// Masked columns that were published in clear.
    pub masked_late: Vec<String>,
    /// Those of them that the table's present rows still have in clear.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unmasked: Vec<String>,
    /// The consequences in sentences, each with what to do.
    pub warnings: Vec<String>,
}

impl PublishedTable {
    /// A table that has the policy's rules.
    #[must_use]
    pub fn unchanged(migration: &Migration) -> Self {
        Self {
            dataset: migration.dataset.clone(),
            generation: migration.generation,
            effect: RulesEffect::Unchanged,
            changes: Vec::new(),
            masked_late: Vec::new(),
            unmasked: Vec::new(),
            warnings: Vec::new(),
        }
    }
}

/// Whether and how a published table gets the rules of its policy.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum RulesEffect {
    /// It has them.
    Unchanged,
    /// It is followed or gets a new mask, and its next round copies it again.
    Rewritten,
    /// It is followed, and its next round takes them without copying a row.
    Updated,
    /// It keeps the old rules until a sync.
    NeedsSync,
    /// No round can apply them.
    KeepsOldRules,
    /// Its own rules cannot be read now.
    Unknown,
}

impl RulesEffect {
    /// In a few words, unless the table has the rules.
    #[must_use]
    pub fn summary(self) -> Option<&'static str> {
        match self {
            Self::Unchanged => None,
            Self::Rewritten | Self::Updated => Some("rules changed: the next round or sync applies them"),
            Self::NeedsSync => Some("rules changed: sync applies them"),
            Self::KeepsOldRules => Some("rules changed: it keeps the old rules"),
            Self::Unknown => Some("rules not compared"),
        }
    }
}
