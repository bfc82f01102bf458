//! Fulfils an intent: the table of rejects first, then the target.

use std::collections::BTreeSet;
use std::sync::Arc;

use skein_decisions::lifecycle::commit::{CommitVerdict, GuestState, commit_verdict};
use skein_decisions::lifecycle::loads::LoadedRows;
use skein_decisions::lifecycle::{FirstRecord, RoundRecord, guest};
use skein_decisions::machine::publishing::{PublishVerdict, publish_verdict};
use skein_ledger::Entry;
use skein_ledger::entry::Work;
use skein_ledger::migration::{Intent, RunKind, Tombstone};
use skein_model::data_plane::{
    CommitRequest, Failure, FileDelta, LoadedTable, RegisterRequest, SnapshotExpiry, StagedRound,
};
use skein_model::defects::{self, Defect};
use skein_model::ids::TableName;
use skein_model::lifecycle::{LocationKey, Output, TargetHead};
use skein_model::plan::Plan;
use skein_model::problem::Code;

use super::rejects::IntendedRejects;
use super::{Effect, Goal, Sent, Verdict};
use crate::actors::job::{End, JobError};
use crate::actors::work::{WorkError, Worker, defect};

/// How a publication ends: the table has the commit, or this entry says why not.
type Published = Result<(), Entry>;

impl Worker {
    pub(in crate::actors::work) async fn publish(&self) -> Result<End, JobError> {
        #[cfg(debug_assertions)]
        if let Some(intent) =
            self.context.intent.as_ref().filter(|_| self.context.is_plain && defects::is(Defect::PublishByRebase))
        {
            return self.publish_by_rebase(intent).await;
        }
        self.finish(Work::Publish, self.fulfil().await).await
    }

    async fn fulfil(&self) -> Result<Entry, WorkError> {
        let intent = self.context.intent.as_ref().ok_or_else(|| defect("it has no intent"))?;
        let mut record: Option<RoundRecord> = None;
        let (rejects, staged) = match self.context.kind {
            RunKind::Comparison => return Err(defect("a comparison publishes nothing").into()),
            RunKind::First if self.context.is_plain => (None, None),
            RunKind::First => {
                let first: FirstRecord = self.core.document("the table's evidence", intent.evidence).await?;
                (IntendedRejects::of(&first.evidence, None), first.staged)
            }
            RunKind::Sync | RunKind::Task(_) => {
                let round = record.insert(self.core.document("the round's record", intent.evidence).await?);
                (IntendedRejects::of(&round.evidence, round.staged_rejects.clone()), round.staged.clone())
            }
        };
        let published = match staged {
            _ if self.context.is_change => {
                let plan = self.load_plan().await?;
                let outcome = self.outcome(&plan).await?;
                let target = GuestSnapshot {
                    plan,
                    harmless: outcome.own_files(),
                    delta: outcome.target,
                    rows: outcome.loaded,
                    staged,
                };
                self.commit(AfterRejects { rejects, target }).await?
            }
            Some(staged) => {
                self.commit(AfterRejects { rejects, target: OwnSnapshot { staged, is_repeated: false } }).await?
            }
            None if record.is_none() => self.commit(AfterRejects { rejects, target: NewTable(intent) }).await?,
            None => return Err(defect("its round has no snapshot to commit").into()),
        };
        match (published, record) {
            (Err(entry), _) => Ok(entry),
            (Ok(()), Some(record)) => self.recorded(intent.evidence, &record).await,
            (Ok(()), None) => {
                let metadata_location = intent.table.metadata_location.clone();
                Ok(match self.unshared_target(intent.table.uuid, &metadata_location).await? {
                    Some(problem) => self.paused(problem),
                    None => Entry::Committed { fence: self.context.fence, metadata_location },
                })
            }
        }
    }

    /// The entry for a round that must not be sent to `head`, although it could be.
    fn held_up(&self, head: Option<&TargetHead>) -> Result<Option<Entry>, WorkError> {
        if self.context.kind == RunKind::First {
            return Ok(None);
        }
        let migration = self.migration()?;
        if migration.difference.is_some() {
            return Ok(Some(self.given_up()));
        }
        // A backup may hold a round that was planned before the hand-over.
        let published = Self::published(&migration)?;
        Ok(head.and_then(|head| published.forgotten_handover(&self.core, head)).map(|problem| self.paused(problem)))
    }

    pub(in crate::actors::work) fn given_up(&self) -> Entry {
        Entry::RoundClosed { fence: self.context.fence, recorded: None, behind: None }
    }

    /// The commit of a round to a table that Skein created.
    pub(super) async fn own_snapshot(
        &self,
        output: Output,
        name: TableName,
        staged: StagedRound,
    ) -> Result<Effect, WorkError> {
        let plan = self.load_plan().await?;
        let results = self.load_last_results(&plan).await?.into_iter();
        let written = results.flat_map(|result| if output == Output::Target { result.files } else { result.rejects });
        let restored = plan.round().into_iter().flat_map(|round| round.restored.iter().flatten());
        let restored = restored.flat_map(|group| group.files_in(output)).map(|file| file.location.clone());
        let policy = self.core.present_policy(self.context.id);
        let keep = policy.and_then(|policy| policy.spec.follow).unwrap_or_default().keep;
        Ok(Effect::Snapshot(Box::new(CommitRequest {
            connection: self.context.target_connection.clone(),
            name,
            staged,
            files: written.map(|file| file.location).chain(restored).collect(),
            // After the hand-over, the snapshots are the owners'.
            expiry: (!self.context.kind.copies_late())
                .then(|| SnapshotExpiry { now: self.core.now(), keep_millis: keep.millis() }),
        })))
    }

    /// The commit of a snapshot to a table that existed before. It expires none of its snapshots.
    pub(super) fn guest_snapshot(&self, delta: &FileDelta, staged: StagedRound) -> Effect {
        Effect::Snapshot(Box::new(CommitRequest {
            connection: self.context.target_connection.clone(),
            name: self.context.target.clone(),
            staged,
            files: delta.added.iter().map(|file| file.location.clone()).collect(),
            expiry: None,
        }))
    }

    /// The run's reservation, or the tombstone of an earlier run or of another migration of the same target, if that is what has the name.
    fn earlier_tombstone(&self, found: Option<&LoadedTable>) -> Option<Tombstone> {
        let found = found?;
        let at = &found.metadata_location;
        if self.has_reserved(found) {
            return Some(Tombstone { location: at.clone(), uuid: found.uuid, placed: true, until: 0 });
        }
        let Self { core, context, .. } = self;
        let own = context.tombstone.as_ref().filter(|own| own.location == *at).cloned();
        own.or_else(|| {
            core.ledger.read(|state| state.tombstone_at(&context.target_connection, &context.target, at).cloned())
        })
    }
}

/// A commit to the target that is sent only once the table of rejects has its own.
struct AfterRejects<G> {
    rejects: Option<IntendedRejects>,
    target: G,
}

impl<G: Goal<End = Published> + Send> Goal for AfterRejects<G> {
    type End = Published;
    const READINGS: u32 = G::READINGS;

    async fn judge(&mut self, worker: &Worker, sent: &Sent) -> Result<Verdict<Published>, WorkError> {
        let verdict = self.target.judge(worker, sent).await?;
        if let Verdict::Send(_) = verdict
            && let Some(entry) = Box::pin(worker.refused_intent()).await?
        {
            return Ok(Verdict::End(Err(entry)));
        }
        if let Verdict::Send(_) = verdict
            && let Some(rejects) = self.rejects.take()
            && let Err(entry) = worker.commit(rejects).await?
        {
            return Ok(Verdict::End(Err(entry)));
        }
        Ok(verdict)
    }
}

/// The condition is that the name is free, or has the run's reservation.
struct NewTable<'a>(&'a Intent);

impl Goal for NewTable<'_> {
    type End = Published;

    async fn judge(&mut self, worker: &Worker, sent: &Sent) -> Result<Verdict<Published>, WorkError> {
        match &sent.unanswered {
            Some(failure) if defects::is(Defect::UnknownAsFailure) => {
                return Err(Failure::permanent(failure.problem.clone()).into());
            }
            Some(_) if defects::is(Defect::UnknownAsSuccess) => return Ok(Verdict::End(Ok(()))),
            _ => {}
        }
        let (table, context) = (&self.0.table, &worker.context);
        let found = worker.load_target().await?;
        let earlier = worker.earlier_tombstone(found.as_ref());
        Ok(match publish_verdict(table, earlier.as_ref(), &context.target, found.as_ref()) {
            PublishVerdict::Committed => Verdict::End(Ok(())),
            PublishVerdict::Taken(problem) => {
                let is_own = found.is_some_and(|found| found.uuid == table.uuid && !found.is_misreported);
                let is_confirmed = is_own && Box::pin(worker.confirm_new_table()).await?;
                Verdict::End(if is_confirmed { Ok(()) } else { Err(worker.paused(problem)) })
            }
            PublishVerdict::Register { replacing } => Verdict::Send(Effect::Register(RegisterRequest {
                connection: context.target_connection.clone(),
                name: context.target.clone(),
                metadata_location: table.metadata_location.clone(),
                replacing,
            })),
        })
    }
}

/// The condition is that the table is at the version that the round was planned on.
struct OwnSnapshot {
    staged: StagedRound,
    /// Only a known-bad variant repeats a commit.
    is_repeated: bool,
}

impl Goal for OwnSnapshot {
    type End = Published;

    async fn judge(&mut self, worker: &Worker, sent: &Sent) -> Result<Verdict<Published>, WorkError> {
        let context = &worker.context;
        let head = worker
            .core
            .act(|plane| plane.target_head(context.target_connection.clone(), context.target.clone()))
            .await?;
        let repeats = sent.unanswered.is_some() && !self.is_repeated && defects::is(Defect::RoundCommittedTwice);
        match (commit_verdict(&self.staged, head.as_ref()), &head) {
            (CommitVerdict::Committed, Some(head)) if repeats => {
                (self.staged.base, self.is_repeated) = (head.clone(), true)
            }
            (CommitVerdict::Committed, Some(head)) => {
                return Ok(Verdict::End(worker.confirm(Output::Target, Some(&self.staged), head).await?));
            }
            (CommitVerdict::Overtaken, _) | (_, None) => {
                return Ok(Verdict::End(Err(worker.replanned("another writer committed to the table"))));
            }
            (CommitVerdict::Send, _) => {}
        }
        if let Some(failure) = &sent.unsendable {
            tracing::warn!(dataset = %context.dataset, why = failure.problem.why, "a round is given up");
            return Ok(Verdict::End(Err(worker.given_up())));
        }
        if let Some(entry) = worker.held_up(head.as_ref())? {
            return Ok(Verdict::End(Err(entry)));
        }
        Ok(Verdict::Send(worker.own_snapshot(Output::Target, context.target.clone(), self.staged.clone()).await?))
    }
}

/// Others commit to the table at any time, so the change is staged and read back again on each state that it fits.
struct GuestSnapshot {
    plan: Arc<Plan>,
    delta: FileDelta,
    rows: LoadedRows,
    staged: Option<StagedRound>,
    harmless: BTreeSet<LocationKey>,
}

impl Goal for GuestSnapshot {
    type End = Published;
    const READINGS: u32 = 12;

    async fn judge(&mut self, worker: &Worker, sent: &Sent) -> Result<Verdict<Published>, WorkError> {
        let Self { plan, delta, .. } = &*self;
        let is_round = plan.kind().is_round();
        let table = worker.existing_table(guest::needs_files(plan, delta)).await?;
        let head = table.as_ref().map(|table| &table.head);
        match head.map(|head| (worker.guest_marker(plan).state(head), head)) {
            Some((GuestState::Applied, _)) if defects::is(Defect::GuestMarkerIgnored) => {
                return Ok(Verdict::End(Ok(())));
            }
            Some((GuestState::Applied, head)) => {
                return Ok(Verdict::End(worker.confirm(Output::Target, self.staged.as_ref(), head).await?));
            }
            Some((GuestState::Closed, _)) if is_round => {
                return Ok(Verdict::End(Err(worker.overtaken("the table has the mark of a later run")?)));
            }
            Some((GuestState::Closed, _)) => {
                return Err(defect("the table's marker says that its run is over").into());
            }
            Some((GuestState::Open, _)) | None => {}
        }
        if let Some(entry) = worker.held_up(head)? {
            return Ok(Verdict::End(Err(entry)));
        }
        let base = match worker.fitting_base(&self.plan, &self.delta, &self.rows, table, &mut self.harmless).await? {
            Ok(base) => base,
            Err(entry) => return Ok(Verdict::End(Err(entry))),
        };
        let staged = match self
            .staged
            .take()
            .filter(|staged| sent.unsendable.is_none() && base.accepts_commit_on(&staged.base))
        {
            Some(staged) => staged,
            None => {
                // The validation has compared the data files.
                let mut plan = (*self.plan).clone();
                plan.checks.final_checksum = false;
                match worker.stage_proved(worker.guest_draft(Arc::new(plan), &self.delta, &self.rows, base)).await {
                    Err(failure) if is_round && failure.code() == Code::StagedFileChanged => {
                        tracing::warn!(dataset = %worker.context.dataset, why = failure.problem.why, "a round is given up");
                        return Ok(Verdict::End(Err(worker.given_up())));
                    }
                    staged => staged?,
                }
            }
        };
        Ok(Verdict::Send(worker.guest_snapshot(&self.delta, self.staged.insert(staged).clone())))
    }
}
