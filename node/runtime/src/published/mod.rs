//! A published table, as rounds, polls and the API read it.
//!
//! [`Published`] is a small copy of the ledger's facts, so that no caller holds the ledger while it waits. Everything else is
//! loaded on demand: `index` builds the table's index from blobs, `rounds` reads the records of kept rounds, and `sources` finds
//! the tables that it is kept equal to.

pub mod follow_error;
mod index;
pub mod listing;
pub mod losses;
pub mod others;
pub mod pages;
mod reading;
mod rounds;
pub(super) mod sweep;

pub use follow_error::FollowError;

use std::sync::Arc;

use skein_decisions::ownership::owners;
use skein_ledger::Migration;
use skein_model::connection::{Ability, is_object};
use skein_model::data_plane::AbilitiesRequest;
use skein_model::data_plane::Failure;
use skein_model::hash::Hash256;
use skein_model::ids::{ConnectionName, MigrationId, Run, TableName, TableUuid};
use skein_model::plan::Plan;
use skein_model::problem::Problem;
use skein_model::round::{TargetHead, TargetVersion};

use crate::core::Core;
use index::IndexBlobs;
pub use reading::{condensed_results, documents, read_files};
pub use rounds::RollbackPlanning;

/// The ledger's facts about a published table.
#[derive(Debug, Clone)]
pub struct Published {
    /// Its migration.
    pub migration: MigrationId,
    /// The present run, which names new groups.
    pub run: Run,
    /// How many rounds were recorded.
    pub rounds: u64,
    /// The target's connection.
    pub connection: ConnectionName,
    /// The name under which the open round finds the table. After a cut-over, this can be the source's.
    pub name: TableName,
    /// Tells the table from another one that has taken its name.
    pub uuid: TableUuid,
    /// The version after the last round. `None` before the first one.
    pub version: Option<TargetVersion>,
    /// The first publication's metadata file.
    pub first_location: String,
    /// The source tables after the first one.
    pub(crate) further_sources: Vec<TableName>,
    /// The first copy's whole plan, if the caller has read it strictly. The index then need not read it again.
    pub(crate) first_plan: Option<Arc<Plan>>,
    index_blobs: IndexBlobs,
    /// The records of all kept rounds, the newest first.
    records: Vec<Hash256>,
}

impl Published {
    /// `None` if the migration has no intent and has published nothing.
    pub fn of(migration: &Migration) -> Option<Self> {
        // Once a round has begun, the migration's own intent and batches are those of the round.
        let (intent, stages) = match migration.first_publication() {
            Some(first) => (&first.intent, &first.stages),
            None => (migration.intent.as_deref()?, &migration.stages),
        };
        let following = migration.following.as_deref();
        Some(Self {
            migration: migration.id,
            run: migration.run,
            rounds: migration.round_count(),
            connection: migration.target_connection.clone(),
            name: migration.working_name().clone(),
            uuid: intent.table.uuid,
            version: following.and_then(|following| following.table).map(|table| table.version),
            first_location: intent.table.metadata_location.clone(),
            further_sources: migration.datasets().skip(1).cloned().collect(),
            first_plan: None,
            index_blobs: IndexBlobs::of(intent, stages, following),
            records: following.iter().flat_map(|following| following.records.iter().rev()).copied().collect(),
        })
    }

    /// The table as the catalog has it now.
    pub async fn head(&self, core: &Core) -> Result<Option<TargetHead>, Failure> {
        core.act(|plane| plane.target_head(self.connection.clone(), self.name.clone())).await
    }

    /// Fails if the store has lost the table's metadata file. A `head` can come from a cache, so it does not show that.
    pub async fn require_metadata(&self, core: &Core, head: &TargetHead) -> Result<(), Failure> {
        if !is_object(&head.metadata_location) {
            return Ok(());
        }
        core.act(|plane| plane.require_metadata(head.metadata_location.clone())).await
    }

    /// The head, if the table is as the ledger has recorded it. Fails if it cannot be read.
    pub(crate) async fn known_head(&self, core: &Core) -> Result<Option<TargetHead>, Failure> {
        let Some(head) = self.head(core).await? else { return Ok(None) };
        self.require_metadata(core, &head).await?;
        let is_known =
            self.is_as_recorded(&head) && !head.is_misreported && self.forgotten_handover(core, &head).is_none();
        Ok(is_known.then_some(head))
    }

    /// Whether the catalog accepts commits to the table. The probe changes nothing.
    pub async fn takes_commits(&self, core: &Core) -> Result<Ability, Failure> {
        let request =
            AbilitiesRequest { connection: self.connection.clone(), name: self.name.clone(), new_table: None };
        Ok(core.act(|plane| plane.abilities(request)).await?.commits)
    }

    /// The problem that forbids every change, if the table was handed over and the ledger does not know.
    pub fn forgotten_handover(&self, core: &Core, head: &TargetHead) -> Option<Problem> {
        core.ledger.read(|state| owners::forgotten_handover(state, state.migration(self.migration)?, &head.ownership))
    }

    /// Whether no other writer has changed the table's rows or schema.
    pub fn is_as_recorded(&self, head: &TargetHead) -> bool {
        let is_same_state = match self.version {
            Some(version) => head.version == version,
            None => head.shows(&self.first_location),
        };
        head.uuid == self.uuid && is_same_state
    }
}
