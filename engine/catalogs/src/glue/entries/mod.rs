//! Gives a source's name in Glue to its Iceberg table, and takes that back. No file is touched.
//!
//! Glue cannot rename, so the source's entry is copied to its backup name and then replaced. Three things hold after each call:
//! the source's name exists, the old entry exists whole under one of its two names, and at most one entry takes Iceberg commits.
//!
//! Each try reads the entries and does what is left. It never repeats a call whose outcome is unknown: by then another node may
//! own the table, so the control plane decides.

mod deletion;
mod names;
mod partitions;
mod preparation;
#[cfg(test)]
mod tests;
mod unconfirmed;

use serde_json::{Value, json};
use skein_engine_storage::cancel::Cancel;
use skein_engine_storage::classify::FailureCause;
use skein_model::data_plane::{Class, Failure};
use skein_model::ids::{TableName, TableUuid};
use skein_model::problem::{Code, Problem};
use skein_model::round::{BACKUP_SUFFIX, EntryChange, EntryRequest, SourceEntry, backup_name};

use super::marks::{BackupMark, ParkedPointer};
use super::{ACCESS_DENIED, ALREADY_EXISTS, Glue, GlueError, NOT_FOUND};
use names::{Names, PendingSwap, WholeEntry};
use partitions::CopyInto;
use unconfirmed::unconfirmed_batches;

/// One try of a request about a source's entry.
pub struct GlueEntries<'a> {
    /// The source's catalog.
    pub glue: &'a Glue,
    /// The request.
    pub request: &'a EntryRequest,
    /// Reads the uuid in an Iceberg metadata file.
    pub uuid_at: &'a dyn Fn(String) -> Result<TableUuid, Failure>,
    /// Stops the try before its next write.
    pub cancel: &'a Cancel,
}

impl GlueEntries<'_> {
    /// Carries out the request.
    ///
    /// # Errors
    /// `CUTOVER_FAILED` if the entries do not allow it; when Glue refuses or cannot be reached.
    pub fn apply(&self) -> Result<SourceEntry, Failure> {
        let change = match &self.request.change {
            EntryChange::Read => return self.read_or_drop(None),
            EntryChange::Drop(identity) => return self.read_or_drop(Some(identity)),
            EntryChange::CheckSwap => Self::check_swap,
            EntryChange::PrepareSwap => Self::prepare_swap,
            EntryChange::Swap => Self::swap,
            EntryChange::SwapBack => Self::swap_back,
        };
        let names = self.names()?;
        change(self, &names)?;
        Ok(names.source.as_ref().map_or(SourceEntry::Missing, WholeEntry::kind))
    }

    /// Skein drops only backups in Glue. Other entries may have grants and indexes, which nothing has saved.
    fn read_or_drop(&self, identity: Option<&String>) -> Result<SourceEntry, Failure> {
        let name = &self.request.dataset;
        if !name.table.ends_with(BACKUP_SUFFIX) {
            return Ok(SourceEntry::Unregistered);
        }
        let Some(entry) = self.entry(name)? else { return Ok(SourceEntry::Missing) };
        let created_at = entry.table.created_at().map(|at| at.to_string()).unwrap_or_default();
        // The identity of a Delta table goes on with the id in its log.
        let is_meant = identity.is_some_and(|identity| identity.split('/').next() == Some(created_at.as_str()));
        if is_meant && entry.kind() == SourceEntry::KeepsFiles {
            self.cancel.check()?;
            self.glue.delete(name)?;
        }
        Ok(entry.kind())
    }

    fn pending_swap<'n>(&self, names: &'n Names) -> Result<Option<PendingSwap<'n>>, Failure> {
        names.pending_swap(self.request).map_err(|why| self.refused(why))
    }

    fn check_swap(&self, names: &Names) -> Result<(), Failure> {
        let Some(pending) = self.pending_swap(names)? else { return Ok(()) };
        self.check_reusable(&backup_name(&self.request.dataset), names.backup.as_ref())?;
        match self.indexes(pending.source)?.iter().find(|index| index.is_being_built()) {
            Some(index) => Err(self.refused(format!(
                "Glue is still building its partition index {}, which cannot be deleted before it is active",
                index.index_name
            ))),
            None => Ok(()),
        }
    }

    fn swap(&self, names: &Names) -> Result<(), Failure> {
        if let Some(pending) = self.pending_swap(names)? {
            self.save(names, pending.source)?;
            self.replace(pending.source)?;
        }
        let names = self.names()?;
        if names.swapped().is_none() {
            return Err(self.unfinished("its entry was changed again after the update"));
        }
        if let Some((entry, _)) = names.parked() {
            match self.delete_once(&self.request.target, entry) {
                // The right to delete cannot be tried beforehand. The table has its name, and no engine uses a parked entry.
                Err(Failure { class: Class::Permanent, problem, .. }) => {
                    tracing::warn!(name = %self.request.target, %problem, "an unused entry stays in Glue; delete it later");
                }
                outcome => outcome?,
            }
        }
        Ok(())
    }

    /// Makes the backup, and deletes the source's indexes: with one, Glue refuses every entry that Iceberg's clients write.
    fn save(&self, names: &Names, source: &WholeEntry) -> Result<(), Failure> {
        let EntryRequest { dataset, uuid, .. } = self.request;
        let backup = backup_name(dataset);
        self.check_reusable(&backup, names.backup.as_ref())?;
        // After half a revert, the backup may have partitions that the source still lacks.
        if names.parked().is_some_and(|(_, pointer)| pointer.is_returning) {
            self.restore_partitions(names)?;
        }
        // An earlier try may have deleted some.
        let mut indexes = names.saved(self.request).map(|(_, mark)| mark.indexes).unwrap_or_default();
        let present = self.indexes(source)?;
        indexes.extend(present.iter().filter_map(|index| index.definition()));
        let mark = BackupMark {
            replaced_by: *uuid,
            created_at: source.table.created_at(),
            has_parameters: source.table.parameters.is_some(),
            indexes,
            unconfirmed: unconfirmed_batches(names.backup.as_ref(), self.glue.answered_at()),
        };
        self.put(&backup, names.backup.as_ref(), mark.add_to(source.input.clone()))?;
        if !present.is_empty() {
            // Without a draft the copy takes long, and the source's readers keep their indexes meanwhile.
            if names.draft().is_none() {
                self.copy_partitions(CopyInto::Backup)?;
            }
            self.delete_indexes(source, &mark.indexes)?;
        }
        // This comes last, because a partition may have been added during the wait for the indexes.
        if source.is_partitioned() {
            let saved = self.copy_partitions(CopyInto::Backup)?;
            self.check_harmless(&mark.unconfirmed, &saved)?;
        }
        Ok(())
    }

    /// Parks the Iceberg table, and puts it in the place of the entry that was `saved`.
    fn replace(&self, saved: &WholeEntry) -> Result<(), Failure> {
        let names = self.names()?;
        let Some(PendingSwap { source, target, pointer }) = self.pending_swap(&names)? else {
            return Ok(());
        };
        if source.table.version_id != saved.table.version_id || names.saved(self.request).is_none() {
            return Err(self.unfinished("its entry or the backup was changed while the partitions were saved"));
        }
        self.put(&self.request.target, Some(target), pointer.park(target.input.clone()))?;
        let mut input = pointer.unpark(target.input.clone());
        input["PartitionKeys"] = json!([]);
        if let Some(owner) = source.input.get("Owner") {
            input["Owner"] = owner.clone();
        }
        self.put(&self.request.dataset, Some(source), input)
    }

    fn swap_back(&self, names: &Names) -> Result<(), Failure> {
        let EntryRequest { dataset, target, .. } = self.request;
        names.check_swap_back(self.request).map_err(|why| self.refused(why))?;
        self.check_reusable(target, names.target.as_ref())?;
        if let Some(table) = names.swapped()
            && let Some(location) = table.table.pointer()
            && let Some((backup, mark)) = names.saved(self.request)
        {
            let mut pointer = ParkedPointer::new(location, dataset);
            pointer.is_returning = true;
            self.put(target, names.target.as_ref(), pointer.park(table.input.clone()))?;
            // A commit since the read fails this update, so the parked pointer is the table's last.
            self.put(dataset, Some(table), mark.remove_from(backup.input.clone()))?;
            return self.finish_swap_back(&self.names()?);
        }
        self.finish_swap_back(names)
    }

    /// The table stays parked until the end, so that a later try can tell an unfinished revert from an unfinished swap.
    fn finish_swap_back(&self, names: &Names) -> Result<(), Failure> {
        let EntryRequest { dataset, target, .. } = self.request;
        if names.swapped().is_some() {
            return Err(self.unfinished("its entry was changed again after the update"));
        }
        let backup = backup_name(dataset);
        let saved = names.saved(self.request);
        let parked = names.parked();
        match &parked {
            Some((_, pointer)) if pointer.is_returning => self.restore_partitions(names)?,
            Some(_) => self.fence(dataset, names.source.as_ref())?,
            None if saved.is_some() => self.fence(target, names.target.as_ref().filter(|entry| entry.is_new_table))?,
            None => {}
        }
        if let (Some(source), Some((_, mark))) = (&names.source, saved) {
            self.create_indexes(source, &mark.indexes)?;
        }
        if let Some((entry, _)) = names.own_backup(self.request) {
            self.delete_once(&backup, entry)?;
        }
        match parked {
            Some((entry, pointer)) => self.put(target, Some(entry), pointer.unpark(entry.input.clone())),
            None => Ok(()),
        }
    }

    fn restore_partitions(&self, names: &Names) -> Result<(), Failure> {
        if names.saved(self.request).is_some_and(|(backup, _)| backup.is_partitioned()) {
            self.copy_partitions(CopyInto::Source)?;
        }
        Ok(())
    }

    /// Gives an entry a new version, so that the delayed update of an unfinished swap fails.
    fn fence(&self, name: &TableName, entry: Option<&WholeEntry>) -> Result<(), Failure> {
        let Some(entry) = entry else { return Ok(()) };
        self.cancel.check()?;
        match self.write(name, Some(entry), entry.input.clone()) {
            // Glue denies the swap's update for the same reason.
            Err(error) if error.is(ACCESS_DENIED) => Ok(()),
            outcome => Ok(outcome?),
        }
    }

    fn names(&self) -> Result<Names, Failure> {
        let EntryRequest { dataset, target, .. } = self.request;
        Ok(Names {
            source: self.entry(dataset)?,
            backup: self.entry(&backup_name(dataset))?,
            target: self.entry(target)?,
        })
    }

    fn entry(&self, name: &TableName) -> Result<Option<WholeEntry>, Failure> {
        let Some(mut entry) = self.glue.whole_entry(name)? else { return Ok(None) };
        if let Some(location) = entry.table.pointer() {
            entry.is_new_table = (self.uuid_at)(location)? == self.request.uuid;
        }
        Ok(Some(entry))
    }

    /// Gives a name this entry, on the condition that it still has the `present` one.
    fn put(&self, name: &TableName, present: Option<&WholeEntry>, input: Value) -> Result<(), Failure> {
        if present.is_some_and(|entry| entry.input == input) {
            return Ok(());
        }
        self.cancel.check()?;
        match self.write(name, present, input) {
            Err(error) if error.is(ALREADY_EXISTS) || error.is(NOT_FOUND) && present.is_some() => {
                Err(self.unfinished(&format!("{name} was created or deleted meanwhile")))
            }
            Err(error) if error.is(NOT_FOUND) => {
                Err(self.refused(format!("the database {} is gone. Create it again", name.database)))
            }
            outcome => Ok(outcome?),
        }
    }

    fn write(&self, name: &TableName, present: Option<&WholeEntry>, input: Value) -> Result<(), GlueError> {
        // The versions of the source's entry are a second record of what was replaced.
        let archive = if *name == self.request.dataset { Archive::Keep } else { Archive::Skip };
        self.glue.write(name, present, input, archive)
    }

    fn refused(&self, why: String) -> Failure {
        let next = "Remove the cause and try again; `skein docs glue` lists the conditions for keeping a name";
        Failure::permanent(Problem::new(Code::CutoverFailed, format!("renaming {}", self.request.dataset), why, next))
    }

    fn unfinished(&self, why: &str) -> Failure {
        let what = format!("renaming {}", self.request.dataset);
        let next = "Stop the crawlers and jobs that change the table in Glue; Skein retries automatically";
        Failure::transient(Problem::new(Code::CatalogUnavailable, what, why, next))
    }
}

/// Whether Glue keeps the version of an entry that an update replaces.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Archive {
    Keep,
    Skip,
}

impl Glue {
    fn whole_entry(&self, name: &TableName) -> Result<Option<WholeEntry>, GlueError> {
        self.table_as::<Value>(name)?.map(WholeEntry::of).transpose().map_err(|error| {
            GlueError::new("GetTable", FailureCause::Rejected, format!("the entry of {name} cannot be read: {error}"))
        })
    }

    fn write(
        &self,
        name: &TableName,
        present: Option<&WholeEntry>,
        mut input: Value,
        archive: Archive,
    ) -> Result<(), GlueError> {
        input["Name"] = name.table.as_str().into();
        let mut body = json!({ "DatabaseName": name.database, "TableInput": input });
        let Some(present) = present else { return self.call::<Value>("CreateTable", body).map(drop) };
        let Some(version) = &present.table.version_id else {
            let why = format!("the entry of {name} has no VersionId, so an update would be unsafe");
            return Err(GlueError::new("GetTable", FailureCause::Rejected, why));
        };
        body["VersionId"] = version.as_str().into();
        body["SkipArchive"] = (archive == Archive::Skip).into();
        self.call::<Value>("UpdateTable", body).map(drop)
    }
}
