//! Rolls a migration back in a table that existed before: one commit takes its rows out, and returns those that they displaced.
//! If no commit of it was applied, an empty one makes sure that none ever is.

use std::collections::BTreeSet;
use std::sync::Arc;

use skein_decisions::commit::guest::doubled_keys::FilesAfterRollback;
use skein_decisions::commit::{GuestMarker, GuestState, arrival, guest};
use skein_ledger::Entry;
use skein_model::data_plane::FileDelta;
use skein_model::problem::{Code, Problem};
use skein_model::round::TargetFile;

use super::{Goal, Sent, Verdict};
use crate::work::Worker;
use crate::work::error::WorkError;
use crate::work::stage::SnapshotDraft;

/// The table without the migration's rows.
pub(super) struct Undone;

impl Goal for Undone {
    type End = Entry;
    const READINGS: u32 = 12;

    async fn judge(&mut self, worker: &Worker, _: &Sent) -> Result<Verdict<Entry>, WorkError> {
        let (core, fence) = (&worker.core, worker.context.fence);
        let migration = worker.migration()?;
        let mut published = Worker::published(&migration)?;
        let marker = GuestMarker { migration: fence.migration, run: fence.run, round: None };
        let table = worker.existing_table(true).await?.filter(|table| table.head.uuid == published.uuid);
        let Some(table) = table else {
            return Ok(Verdict::End(Entry::Withdrawn { fence, tombstone: false, until: 0 }));
        };
        if marker.is_rolled_back(&table.head) {
            return Ok(Verdict::End(match arrival::check_undone(&published.index(core).await?, &table) {
                Ok(()) => Entry::Withdrawn { fence, tombstone: false, until: 0 },
                Err(problem) => Entry::WithdrawRefused { fence, problem },
            }));
        }
        worker.forget_arrived_drops();
        let refuse = |problem| Ok(Verdict::End(Entry::WithdrawRefused { fence, problem }));
        let refused = |why: String| {
            let next =
                "the table stays as it is; undo the later commits and roll back again, or correct its rows with SQL";
            refuse(Problem::new(Code::TargetModified, format!("the change of {}", migration.target), why, next))
        };
        if let Some(problem) = published.forgotten_handover(core, &table.head) {
            return refuse(problem);
        }
        let mut index = published.index_with_open_round(core, &migration, &table.head).await?;
        let mut delta = FileDelta::default();
        if migration.committed_at.is_some() || marker.state(&table.head) == GuestState::Applied {
            // A change that is not accepted leaves files of the index missing, which refuses the undo.
            index.change(&published.changes_of_others(core, &index, &table.head).await?.change);
            delta = match guest::undo(&index, &table) {
                Ok(delta) => delta,
                Err(why) => return refused(why),
            };
            if let Err(problem) = worker.rollback_order()?.check_undo(&index, &table, &delta) {
                return refuse(problem);
            }
        }
        let plan = Arc::new(guest::undoing_plan(&index, &table));
        let leaving: BTreeSet<_> = delta.removed.iter().map(TargetFile::key).collect();
        let files = FilesAfterRollback {
            returning: delta.added.iter().map(TargetFile::of).collect(),
            staying: table.files.iter().filter(|file| !leaving.contains(&file.key())).cloned().collect(),
            earlier: BTreeSet::new(),
        };
        if let Some(why) = Box::pin(worker.doubled_key(&plan, files)).await? {
            return refused(why);
        }
        let draft = SnapshotDraft {
            plan,
            base: table.head,
            delta: &delta,
            round: None,
            changes_schema: false,
            properties: marker.rolled_back(),
            last_written: None,
        };
        match worker.stage_proved(draft).await {
            Err(failure) if failure.code() == Code::StagedFileChanged && !delta.is_empty() => refused(format!(
                "a file that it replaced cannot be restored: {}: {}",
                failure.problem.what, failure.problem.why
            )),
            staged => Ok(Verdict::Send(worker.guest_snapshot(&delta, staged?))),
        }
    }
}
