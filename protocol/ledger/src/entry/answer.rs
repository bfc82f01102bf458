//! The ledger's answers. They are stored and sent, so a variant is added at the end.

use serde::{Deserialize, Serialize};
use skein_model::ids::{Generation, MigrationId};
use skein_model::problem::Problem;

/// What the ledger says to an entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Answer {
    /// It is a fact now.
    Applied,
    /// It was one already.
    Unchanged,
    /// A policy was applied.
    PolicyApplied {
        /// Its generation.
        generation: Generation,
        /// Migrations that were created.
        created: Vec<MigrationId>,
        /// Migrations of earlier generations that were cancelled.
        superseded: Vec<MigrationId>,
        /// Datasets that an earlier generation has published or is publishing; they stay.
        kept: Vec<MigrationId>,
    },
    /// It was done for some of those that it names, and refused for others.
    Partly(Vec<(MigrationId, Problem)>),
    /// It is refused; nothing changed.
    Refused(Problem),
}
