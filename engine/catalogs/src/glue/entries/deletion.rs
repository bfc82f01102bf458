//! Deletes an entry whose name a retry, a revert or another cut-over will use again.
//!
//! `DeleteTable` has no condition, so a delayed request would remove whichever entry has the name by then. Therefore at most one
//! request is on its way: a try marks the entry with a conditional update, and only that try sends the request, once. If the
//! entry is gone, the request has arrived and the name is safe. If the marked entry is still there, the name is left alone until
//! the mark expires.

use serde_json::{Value, json};
use skein_engine_storage::classify::FailureCause;
use skein_model::data_plane::Failure;
use skein_model::ids::TableName;
use skein_model::problem::{Code, Problem};
use skein_model::shown;

use super::names::WholeEntry;
use super::{Archive, GlueEntries};
use crate::glue::marks::DeletionMark;
use crate::glue::{CONCURRENT, Glue, GlueError, GlueTable, NOT_FOUND, now_millis};

/// A try that has stalled for longer than this after making its mark sends nothing.
pub(super) const SEND_WITHIN_MILLIS: u64 = 3 * 60_000;
/// AWS accepts a signed request for at most 15 minutes after its date. The sender's clock gives both that date and the mark's
/// end, so the mark outlasts the request on Glue's clock, even if the sender's is wrong.
pub(super) const MARK_MILLIS: u64 = 20 * 60_000;

/// Why the entry's name cannot be used yet, if a delayed request may still delete the entry.
fn pending_deletion(name: &TableName, table: &GlueTable, glue_time: u64) -> Option<String> {
    let mark = table.deletion_mark().filter(|mark| glue_time < mark.until)?;
    Some(format!(
        "Glue has not confirmed the deletion of {name}, and may still apply it. Leave that entry alone, and try again after {}",
        shown::time(mark.until)
    ))
}

impl GlueTable {
    /// Fails for as long as a delayed request may still delete this entry.
    pub(crate) fn check_not_being_deleted(&self, name: &TableName, glue_time: u64) -> Result<(), Failure> {
        let Some(why) = pending_deletion(name, self, glue_time) else { return Ok(()) };
        let next = "Wait until then, and retry the table if it has stopped";
        Err(Failure::transient(Problem::new(Code::CatalogUnavailable, format!("target {name}"), why, next)))
    }
}

impl GlueEntries<'_> {
    /// Refuses to use a name that a delayed request may still delete.
    pub(super) fn check_reusable(&self, name: &TableName, entry: Option<&WholeEntry>) -> Result<(), Failure> {
        match entry.and_then(|entry| pending_deletion(name, &entry.table, self.glue.answered_at())) {
            Some(why) => Err(self.refused(why)),
            None => Ok(()),
        }
    }

    /// Deletes the entry, unless an earlier try may have asked for that. Stopped writers need not wait for a leftover entry.
    pub(super) fn delete_once(&self, name: &TableName, entry: &WholeEntry) -> Result<(), Failure> {
        if let Some(why) = pending_deletion(name, &entry.table, self.glue.answered_at()) {
            tracing::warn!(%name, why, "an unused entry may stay in Glue; delete it later");
            return Ok(());
        }
        self.cancel.check()?;
        match self.glue.mark_and_delete(name, entry) {
            Err(error) if !error.is(NOT_FOUND) => Err(error.into()),
            _ => Ok(()),
        }
    }
}

impl Glue {
    /// Deletes an entry on the condition that it still has the version of `seen`. It fails like a conditional update.
    pub(crate) fn delete_unchanged(&self, name: &TableName, seen: &GlueTable) -> Result<(), GlueError> {
        match self.whole_entry(name)? {
            Some(entry) if entry.table.version_id == seen.version_id && entry.table.pointer() == seen.pointer() => {
                self.mark_and_delete(name, &entry)
            }
            _ => Err(GlueError {
                exception: CONCURRENT.to_owned(),
                ..GlueError::new("DeleteTable", FailureCause::Passing, format!("{name} was changed meanwhile"))
            }),
        }
    }

    fn mark_and_delete(&self, name: &TableName, entry: &WholeEntry) -> Result<(), GlueError> {
        let began = now_millis();
        let mark = DeletionMark { sender: uuid::Uuid::new_v4(), until: began + MARK_MILLIS };
        if let Err(error) = self.write(name, Some(entry), mark.add_to(entry.input.clone()), Archive::Skip)
            && self.marked(name, &mark)?.is_none()
        {
            return Err(error);
        }
        let error = if now_millis() > began + SEND_WITHIN_MILLIS {
            let why = format!("marking {name} for deletion took too long");
            GlueError::new("DeleteTable", FailureCause::Unavailable, why)
        } else {
            match self.delete(name) {
                Err(error) if !error.cause.is_uncertain() => error,
                outcome => return outcome,
            }
        };
        // No request is on its way, so the next try need not wait.
        if let Some(marked) = self.marked(name, &mark)? {
            self.write(name, Some(&marked), entry.input.clone(), Archive::Skip)?;
        }
        Err(error)
    }

    fn marked(&self, name: &TableName, mark: &DeletionMark) -> Result<Option<WholeEntry>, GlueError> {
        Ok(self.whole_entry(name)?.filter(|entry| entry.table.deletion_mark().as_ref() == Some(mark)))
    }

    pub(super) fn delete(&self, name: &TableName) -> Result<(), GlueError> {
        match self.call::<Value>("DeleteTable", json!({ "DatabaseName": name.database, "Name": name.table })) {
            Err(error) if !error.is(NOT_FOUND) => Err(error),
            _ => Ok(()),
        }
    }
}
