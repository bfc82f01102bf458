//! The guard's rules on the rollback of a whole migration: it removes the migration's rows and nothing else.

use std::collections::BTreeSet;

use skein_model::data_plane::{FileDelta, LoadedTable, Survey, SurveyRequest};
use skein_model::defects::{self, Defect};
use skein_model::ids::TableUuid;
use skein_model::plan::change::ExistingTable;
use skein_model::plan::rejects::PlannedRejects;
use skein_model::problem::Problem;
use skein_model::round::{GroupKind, HANDOVER_TAG, LocationKey, Output, TargetFile, TargetHead};

use super::refuse_for;
use crate::index::TableIndex;

/// The ledger's facts about the migration that is rolled back.
#[derive(Debug, Clone)]
pub struct RollbackOrder {
    /// The uuid of its target.
    pub uuid: TableUuid,
    /// The metadata file of its first copy.
    pub first_location: String,
    /// Whether the table has been cut over.
    pub is_cut_over: bool,
}

/// A table that Skein created, and that a rollback is about to take out of its catalog.
#[derive(Debug, Clone, Copy)]
pub struct DroppedTable<'a> {
    /// Which of the migration's tables it should be.
    pub output: Output,
    /// The state in which it is dropped.
    pub head: &'a TargetHead,
    /// The migration's index, with the compactions of other writers whose checksums hold.
    pub index: &'a TableIndex,
}

impl DroppedTable<'_> {
    /// Asks for everything in the table that is not a file with only the source's rows.
    #[must_use]
    pub fn survey(&self) -> Option<SurveyRequest> {
        let own = self.index.groups.iter().filter(|group| group.kind.is_of_source() && !group.is_mixed());
        Some(SurveyRequest {
            target: self.index.rules.table(self.output)?.clone(),
            metadata_location: self.head.metadata_location.clone(),
            known: own.flat_map(|group| group.files_in(self.output)).map(|file| file.location.clone()).collect(),
            others: None,
            checks_files: false,
            as_committed_by: None,
        })
    }

    fn work_of_others(&self, survey: &Survey) -> Option<String> {
        if let Some(name) = self.head.ownership.refs.keys().find(|name| *name != HANDOVER_TAG) {
            return Some(format!("it would drop the branch or tag {name}"));
        }
        let shared = self.index.groups.iter().filter(|group| group.is_mixed() || !group.kind.is_of_source());
        // A round that was given up may have committed its rejects, which the index then lacks.
        let unknown = survey.unknown.iter().filter(|file| !file.is_written_by(self.index.rules.migration));
        let mut files = shared.flat_map(|group| group.files_in(self.output)).chain(unknown);
        if let Some(file) = files.find(|file| file.rows > 0) {
            return Some(format!("it would drop {}, which has rows of another writer", file.location));
        }
        // Such a round may also have changed the columns of its rejects.
        if self.output == Output::Rejects && !survey.has_deletes {
            return None;
        }
        survey.objection.as_ref().map(|why| format!("it would drop a table that another writer has changed: {why}"))
    }
}

impl RollbackOrder {
    /// Checks the removal of a table without reading it.
    ///
    /// # Errors
    /// Unless it is exactly the first copy.
    pub fn check_unread_drop(&self, found: &LoadedTable) -> Result<(), Problem> {
        if defects::is(Defect::WithdrawForeign) {
            return Ok(());
        }
        let changed = (!found.shows(&self.first_location))
            .then(|| format!("it would drop {} unread, which is not the first copy", found.metadata_location));
        refuse_for(self.after_cutover().or(changed))
    }

    /// Checks the removal of a table, given the answer to its [survey](DroppedTable::survey).
    ///
    /// # Errors
    /// When it is another table, or the work of other writers would go with it.
    pub fn check_drop(&self, table: DroppedTable<'_>, survey: &Survey) -> Result<(), Problem> {
        let uuid = match table.output {
            Output::Target => self.uuid,
            Output::Rejects => PlannedRejects::uuid(table.index.rules.migration),
        };
        refuse_for(
            self.after_cutover().or_else(|| other_table(table.head, uuid)).or_else(|| table.work_of_others(survey)),
        )
    }

    /// Checks the commit that undoes a migration in a table that existed before.
    ///
    /// # Errors
    /// Unless exactly the migration's files leave, and exactly those that it displaced return.
    pub fn check_undo(&self, index: &TableIndex, table: &ExistingTable, delta: &FileDelta) -> Result<(), Problem> {
        refuse_for(
            self.after_cutover()
                .or_else(|| other_table(&table.head, self.uuid))
                .or_else(|| wrong_file(index, table, delta)),
        )
    }

    fn after_cutover(&self) -> Option<String> {
        self.is_cut_over.then(|| "it would roll back a table that has been cut over".to_owned())
    }
}

fn other_table(head: &TargetHead, uuid: TableUuid) -> Option<String> {
    (head.uuid != uuid).then(|| format!("it would roll back another table, with metadata {}", head.metadata_location))
}

/// Accounts for each file of the commit. Any that is left over has no reason to be there.
fn wrong_file(index: &TableIndex, table: &ExistingTable, delta: &FileDelta) -> Option<String> {
    let live: BTreeSet<LocationKey> = table.files.iter().map(TargetFile::key).collect();
    let mut leaving: BTreeSet<LocationKey> = delta.removed.iter().map(TargetFile::key).collect();
    let mut returning: BTreeSet<LocationKey> = delta.added.iter().map(|file| LocationKey::of(&file.location)).collect();
    for group in index.groups.iter() {
        for file in &group.files {
            let key = file.key();
            let is_undone = match group.kind {
                GroupKind::Copied | GroupKind::Carried => {
                    !group.is_mixed() && live.contains(&key) && leaving.remove(&key)
                }
                GroupKind::Displaced => {
                    live.contains(&key) || returning.remove(&key) || defects::is(Defect::DisplacedRowsLost)
                }
                GroupKind::Lost => false,
                GroupKind::Others | GroupKind::Rejected => true,
            };
            if !is_undone {
                return Some(format!("it would not undo the migration's change of {}", file.location));
            }
        }
    }
    if let Some(file) = delta.removed.iter().find(|file| leaving.contains(&file.key())) {
        return Some(format!("it would remove {}, which has rows of another writer", file.location));
    }
    let file = delta.added.iter().find(|file| returning.contains(&LocationKey::of(&file.location)))?;
    Some(format!("it would add {}, which the table has not lost to the migration", file.location))
}
