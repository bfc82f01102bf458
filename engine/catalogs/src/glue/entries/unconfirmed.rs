//! Keeps a delayed batch of a draft's partitions from changing the finished backup.
//!
//! Glue's batches have no condition, so each is recorded in the draft's entry until Glue has answered it. Suppose that a batch
//! which creates `day=1` gets no answer. While the source has that same partition, the batch is harmless whenever it arrives.
//! If a writer drops `day=1`, the batch would bring it back, so the swap is refused until the request has expired.

use skein_model::data_plane::Failure;
use skein_model::round::backup_name;
use skein_model::shown;
use uuid::Uuid;

use super::GlueEntries;
use super::deletion::{MARK_MILLIS, SEND_WITHIN_MILLIS};
use super::names::WholeEntry;
use super::partitions::PartitionHashes;
use crate::glue::marks::{BatchMark, PartitionWrite, with_batch_marks};
use crate::glue::now_millis;

/// The batches that may still arrive in a draft or a backup.
pub(super) fn unconfirmed_batches(entry: Option<&WholeEntry>, glue_time: u64) -> Vec<BatchMark> {
    entry.into_iter().flat_map(|entry| entry.table.batch_marks()).filter(|mark| glue_time < mark.until).collect()
}

impl GlueEntries<'_> {
    /// Records the next batch of `sender`, if there is one, in place of its last one, which Glue has answered.
    pub(super) fn mark_batch(&self, sender: Uuid, next: Option<Vec<PartitionWrite>>) -> Result<(), Failure> {
        let began = now_millis();
        let name = backup_name(&self.request.dataset);
        let Some(draft) = self.glue.whole_entry(&name)?.filter(|entry| entry.table.is_draft_backup()) else {
            return Err(self.unfinished(&format!("{name} was replaced while it was filled")));
        };
        let mut marks = unconfirmed_batches(Some(&draft), self.glue.answered_at());
        marks.retain(|mark| mark.sender != sender);
        marks.extend(next.map(|writes| BatchMark { sender, until: began + MARK_MILLIS, writes }));
        self.put(&name, Some(&draft), with_batch_marks(draft.input.clone(), &marks))?;
        if now_millis() > began + SEND_WITHIN_MILLIS {
            return Err(self.unfinished(&format!("updating {name} took too long")));
        }
        Ok(())
    }

    /// Refuses if one of the `batches` would change the `saved` partitions.
    pub(super) fn check_harmless(&self, batches: &[BatchMark], saved: &PartitionHashes) -> Result<(), Failure> {
        let is_outdated =
            |(values, written): &PartitionWrite| saved.get(values).map(|hash| hash.first_word()) != *written;
        let outdated = batches.iter().filter(|batch| batch.writes.iter().any(is_outdated));
        let Some(until) = outdated.map(|batch| batch.until).max() else { return Ok(()) };
        Err(self.refused(format!(
"Glue has not confirmed a request that may still write outdated partitions to {}. Leave that entry alone, and try again after {}",
backup_name(&self.request.dataset), shown::time(until))))
    }
}
