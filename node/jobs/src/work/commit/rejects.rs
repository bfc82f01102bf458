//! Commits to the table of rejects, and frees its name when the target is rolled back.

use skein_decisions::commit::{CommitVerdict, RejectsVerdict, commit_verdict, rejects_verdict};
use skein_decisions::guard::DroppedTable;
use skein_decisions::index::{RoundRecord, TableIndex};

use skein_model::data_plane::{RegisterRequest, ReplaceRequest, StagedRound};

use skein_model::ids::{TableName, TableUuid};
use skein_model::plan::rejects::PlannedRejects;
use skein_model::round::Output;
use skein_node_runtime::published::Published;
use skein_node_runtime::published::others::RejectsTable;

use super::{Effect, Goal, Sent, Verdict};
use crate::work::Worker;
use crate::work::error::{Halt, WorkError};

/// The commit that an intent has for the table of rejects.
pub(super) struct IntendedRejects {
    name: TableName,
    /// The metadata file of a new table, unless there is a `snapshot`.
    location: String,
    snapshot: Option<StagedRound>,
}

impl IntendedRejects {
    pub(super) fn of(record: &RoundRecord) -> Option<Self> {
        let snapshot = record.staged_rejects.clone();
        let rejects = record.evidence.rejects.as_ref().filter(|rejects| !rejects.metadata_location.is_empty())?;
        Some(Self { name: rejects.table.clone(), location: rejects.metadata_location.clone(), snapshot })
    }
}

impl Goal for IntendedRejects {
    type End = ();

    async fn judge(&mut self, worker: &Worker, sent: &Sent) -> Result<Verdict<Self::End>, WorkError> {
        let (core, connection, name) = (&worker.core, worker.context.target_connection.clone(), self.name.clone());
        let head = || core.act(|plane| plane.target_head(worker.context.target_connection.clone(), self.name.clone()));
        if let Some(staged) = &self.snapshot {
            // The target's commit may be under way, so it goes on without a table that is gone. The next round pauses for that.
            let Some(head) = head().await?.filter(|head| head.uuid == staged.base.uuid) else {
                return Ok(Verdict::End(()));
            };
            return Ok(match commit_verdict(staged, Some(&head)) {
                CommitVerdict::Committed => Verdict::End(worker.confirm(Output::Rejects, Some(staged), &head).await?),
                CommitVerdict::Send if sent.unsendable.is_some() => return Err(Halt::GivenUp.into()),
                CommitVerdict::Send => {
                    Verdict::Send(worker.own_snapshot(Output::Rejects, name, staged.clone(), head).await?)
                }
                CommitVerdict::Overtaken => {
                    return Err(Halt::replanned("another writer committed to the table of rejects").into());
                }
            });
        }
        let migration = worker.context.id;
        let mut found = core.act(|plane| plane.load(connection.clone(), name.clone())).await?;
        if let Some(found) = found.as_mut().filter(|found| found.reservation().is_some()) {
            found.tombstone = worker.has_reserved(found);
        }
        // The commit that filled a reservation is Skein's own.
        let is_untouched = found.as_ref().is_some_and(|found| found.placement.is_some());
        let is_earlier = found.as_ref().is_some_and(|found| {
            found.uuid == PlannedRejects::uuid(migration) && found.metadata_location != self.location
        });
        let has_commits = is_earlier && !is_untouched && head().await?.is_some_and(|head| head.ownership.has_commits);
        let metadata_location = self.location.clone();
        Ok(match rejects_verdict(migration, &name, &self.location, found.as_ref(), has_commits) {
            RejectsVerdict::Published => Verdict::End(()),
            RejectsVerdict::Taken(problem) => return Err(Halt::Paused(problem).into()),
            RejectsVerdict::Register(replacing) => {
                Verdict::Send(Effect::Register(RegisterRequest { connection, name, metadata_location, replacing }))
            }
            RejectsVerdict::Replace(expected) => Verdict::Send(Effect::Replace(ReplaceRequest {
                connection,
                name,
                expected,
                replacement: Some(metadata_location),
            })),
        })
    }
}

impl Worker {
    /// Frees the name of the table of rejects, unless others have changed that table. Its files stay. Returns the table
    /// if this call has dropped it.
    pub(super) async fn remove_rejects(&self) -> Result<Option<TableUuid>, WorkError> {
        let migration = self.migration()?;
        // The index is costly to build, and only a round can add a table of rejects.
        if migration.first_publication().is_none() && self.load_plan().await?.rejects.is_none() {
            return Ok(None);
        }
        let Some(published) = Published::of(&migration) else { return Ok(None) };
        let index = published.index(&self.core).await?;
        self.commit(NoRejects { published, index, dropped: None }).await
    }
}

struct NoRejects {
    published: Published,
    index: TableIndex,
    dropped: Option<TableUuid>,
}

impl Goal for NoRejects {
    type End = Option<TableUuid>;

    async fn judge(&mut self, worker: &Worker, _: &Sent) -> Result<Verdict<Self::End>, WorkError> {
        let mut index = self.index.clone();
        let head = match self.published.judge_rejects(&worker.core, &self.index, false).await? {
            RejectsTable::Ahead(head) => Some(head),
            RejectsTable::Judged(head, judgement) => {
                index.change(&judgement.accepted.change);
                judgement.accepted.refusal.is_none().then_some(head)
            }
            RejectsTable::Dropped => return Ok(Verdict::End(self.dropped)),
            RejectsTable::Unplanned | RejectsTable::Replaced => None,
        };
        let table = self.index.rules.table(Output::Rejects);
        let Some((head, table)) = head.filter(|head| head.ownership.refs.is_empty()).zip(table) else {
            return Ok(Verdict::End(None));
        };
        let dropped = DroppedTable { output: Output::Rejects, head: &head, index: &index };
        if let Some(problem) = worker.guard_drop(dropped, None).await? {
            // The target is rolled back already, so the rollback can no longer be refused.
            tracing::error!(table = %table.name, %problem, "the table of rejects stays");
            return Ok(Verdict::End(None));
        }
        self.dropped = Some(head.uuid);
        Ok(Verdict::Send(Effect::Replace(ReplaceRequest {
            connection: table.connection.clone(),
            name: table.name.clone(),
            expected: head.metadata_location,
            replacement: None,
        })))
    }
}
