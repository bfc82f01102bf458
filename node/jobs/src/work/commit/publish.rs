//! Fulfils an intent: the table of rejects first, then the target.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use skein_decisions::commit::{CommitVerdict, GuestState, commit_verdict, guest};
use skein_decisions::index::RoundRecord;
use skein_decisions::machine::publishing::{PublishVerdict, publish_verdict};
use skein_decisions::ownership::loads::LoadedRows;
use skein_ledger::Entry;
use skein_ledger::entry::Work;
use skein_ledger::fitness::Confirmation;
use skein_ledger::migration::{Intent, RunKind, Tombstone};
use skein_model::data_plane::{
    CommitRequest, Failure, FileDelta, LoadedTable, RegisterRequest, SnapshotExpiry, StagedRound,
};
use skein_model::defects::{self, Defect};
use skein_model::ids::TableName;
use skein_model::plan::Plan;
use skein_model::plan::change::PlannedChange;
use skein_model::problem::Code;
use skein_model::round::{LocationKey, Output, TargetHead};
use skein_node_runtime::core::DocumentError;
use tokio::sync::OnceCell;

use super::rejects::IntendedRejects;
use super::{Effect, Goal, Sent, Verdict};
use crate::job::{End, JobError};
use crate::work::error::{Halt, WorkError};
use crate::work::{Worker, defect};

/// An intent with its record. That is read on demand, so a new table that is in the catalog is found published without any blob.
pub(super) struct IntendedCommit<'a> {
    pub(super) intent: &'a Intent,
    record: OnceCell<RoundRecord>,
}

impl IntendedCommit<'_> {
    pub(super) async fn record(&self, worker: &Worker) -> Result<&RoundRecord, DocumentError> {
        self.record.get_or_try_init(|| worker.core.commit_record(self.intent.evidence)).await
    }
}

impl Worker {
    pub(in crate::work) async fn publish(&self) -> Result<End, JobError> {
        self.finish(Work::Publish, self.fulfil().await).await
    }

    async fn fulfil(&self) -> Result<Entry, WorkError> {
        let intent = self.context.intent.as_ref().ok_or_else(|| defect("it has no intent"))?;
        if self.context.kind == RunKind::Comparison {
            return Err(defect("a comparison publishes nothing").into());
        }
        let intended = IntendedCommit { intent, record: OnceCell::new() };
        let found_at = self.commit_target(&intended).await?;
        if self.context.kind != RunKind::First {
            return self.recorded(intent.evidence, intended.record(self).await?).await;
        }
        let metadata_location = intent.table.metadata_location.clone();
        // A catalog that places a table writes its own metadata file, so no other node would find the intended one.
        let seen = found_at.as_ref().unwrap_or(&metadata_location);
        let unshared = self.unshared_target(intent.table.uuid, seen, Confirmation::IfAvailable).await?;
        Ok(match unshared {
            Some(problem) => self.paused(problem),
            None => Entry::Committed { fence: self.context.fence, metadata_location },
        })
    }

    /// Brings `target` about, after the intended commit to the table of rejects.
    pub(super) async fn commit_outputs<T: Send>(
        &self,
        intended: &IntendedCommit<'_>,
        target: impl Goal<End = T> + Send,
    ) -> Result<T, WorkError> {
        self.commit(AfterRejects { intended, has_committed_rejects: false, target }).await
    }

    /// Halts a round that must not be sent to `head`, although it could be.
    fn require_open_round(&self, head: Option<&TargetHead>) -> Result<(), WorkError> {
        if self.context.kind == RunKind::First {
            return Ok(());
        }
        let migration = self.migration()?;
        if migration.difference.is_some() {
            return Err(Halt::GivenUp.into());
        }
        // A backup may hold a round that was planned before the hand-over.
        let published = Self::published(&migration)?;
        match head.and_then(|head| published.forgotten_handover(&self.core, head)) {
            Some(problem) => Err(Halt::Paused(problem).into()),
            None => Ok(()),
        }
    }

    /// Gives up a round that has lost one of its files.
    fn give_up(&self, failure: &Failure) -> WorkError {
        tracing::warn!(dataset = %self.context.dataset, why = failure.problem.why, "a round is given up");
        Halt::GivenUp.into()
    }

    /// The commit of a round to a table that Skein created, and that has just been loaded as `head`.
    pub(super) async fn own_snapshot(
        &self,
        output: Output,
        name: TableName,
        staged: StagedRound,
        head: TargetHead,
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
            loaded: Some(head.metadata_location),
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
            // Others may have committed while the snapshot was staged.
            loaded: None,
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
struct AfterRejects<'a, G> {
    intended: &'a IntendedCommit<'a>,
    has_committed_rejects: bool,
    target: G,
}

impl<T: Send, G: Goal<End = T> + Send> Goal for AfterRejects<'_, G> {
    type End = T;
    const READINGS: u32 = G::READINGS;

    async fn judge(&mut self, worker: &Worker, sent: &Sent) -> Result<Verdict<T>, WorkError> {
        let verdict = self.target.judge(worker, sent).await?;
        if matches!(verdict, Verdict::End(_)) || std::mem::replace(&mut self.has_committed_rejects, true) {
            return Ok(verdict);
        }
        let record = self.intended.record(worker).await?;
        let was_guarded = worker.run_cells.is_guarded.load(Ordering::Acquire);
        Box::pin(worker.guard_intent(record)).await?;
        match IntendedRejects::of(record) {
            Some(rejects) => worker.commit(rejects).await?,
            None if was_guarded => return Ok(verdict),
            None => {}
        }
        // Those steps may have taken long, and a commit builds on the load of its verdict.
        self.target.judge(worker, sent).await
    }
}

/// The condition is that the name is free, or has the run's reservation.
pub(super) struct NewTable<'a>(pub(super) &'a Intent);

impl Goal for NewTable<'_> {
    type End = Option<String>;

    async fn judge(&mut self, worker: &Worker, sent: &Sent) -> Result<Verdict<Self::End>, WorkError> {
        match &sent.unanswered {
            Some(failure) if defects::is(Defect::UnknownAsFailure) => {
                return Err(Failure::permanent(failure.problem.clone()).into());
            }
            Some(_) if defects::is(Defect::UnknownAsSuccess) => return Ok(Verdict::End(None)),
            _ => {}
        }
        let (table, context) = (&self.0.table, &worker.context);
        let found = worker.load_target().await?;
        let earlier = worker.earlier_tombstone(found.as_ref());
        let found_at = found.as_ref().map(|found| found.metadata_location.clone());
        Ok(match publish_verdict(table, earlier.as_ref(), &context.target, found.as_ref()) {
            PublishVerdict::Committed => Verdict::End(found_at),
            PublishVerdict::Taken(problem) => {
                let is_own = found.is_some_and(|found| found.uuid == table.uuid && !found.is_misreported);
                if !is_own || !Box::pin(worker.confirm_new_table()).await? {
                    return Err(Halt::Paused(problem).into());
                }
                Verdict::End(found_at)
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
pub(super) struct OwnSnapshot {
    pub(super) staged: StagedRound,
    /// Only a known-bad variant repeats a commit.
    pub(super) is_repeated: bool,
}

impl Goal for OwnSnapshot {
    type End = ();

    async fn judge(&mut self, worker: &Worker, sent: &Sent) -> Result<Verdict<()>, WorkError> {
        let context = &worker.context;
        let head = worker
            .core
            .act(|plane| plane.target_head(context.target_connection.clone(), context.target.clone()))
            .await?;
        let repeats = sent.unanswered.is_some() && !self.is_repeated && defects::is(Defect::RoundCommittedTwice);
        let head = match (commit_verdict(&self.staged, head.as_ref()), head) {
            (CommitVerdict::Committed, Some(head)) if repeats => {
                (self.staged.base, self.is_repeated) = (head.clone(), true);
                head
            }
            (CommitVerdict::Committed, Some(head)) => {
                return worker.confirm(Output::Target, Some(&self.staged), &head).await.map(Verdict::End);
            }
            (CommitVerdict::Overtaken, _) | (_, None) => {
                return Err(Halt::replanned("another writer committed to the table").into());
            }
            (CommitVerdict::Send, Some(head)) => head,
        };
        if let Some(failure) = &sent.unsendable {
            return Err(worker.give_up(failure));
        }
        worker.require_open_round(Some(&head))?;
        Ok(Verdict::Send(worker.own_snapshot(Output::Target, context.target.clone(), self.staged.clone(), head).await?))
    }
}

/// Others commit to the table at any time, so the change is staged and read back again on each state that it fits.
pub(super) struct GuestSnapshot<'a> {
    pub(super) plan: &'a Plan,
    pub(super) change: &'a PlannedChange,
    pub(super) delta: FileDelta,
    pub(super) rows: LoadedRows,
    pub(super) staged: Option<StagedRound>,
    pub(super) harmless: BTreeSet<LocationKey>,
}

impl Goal for GuestSnapshot<'_> {
    type End = ();
    const READINGS: u32 = 12;

    async fn judge(&mut self, worker: &Worker, sent: &Sent) -> Result<Verdict<()>, WorkError> {
        let Self { plan, change, ref delta, .. } = *self;
        let is_round = plan.kind().is_round();
        let table = worker.existing_table(guest::needs_files(plan, delta)).await?;
        let head = table.as_ref().map(|table| &table.head);
        match head.map(|head| (worker.guest_marker(plan).state(head), head)) {
            Some((GuestState::Applied, _)) if defects::is(Defect::GuestMarkerIgnored) => return Ok(Verdict::End(())),
            Some((GuestState::Applied, head)) => {
                return worker.confirm(Output::Target, self.staged.as_ref(), head).await.map(Verdict::End);
            }
            Some((GuestState::Closed, _)) if is_round => {
                return Err(worker.overtaken("the table has the mark of a later run")?.into());
            }
            Some((GuestState::Closed, _)) => {
                return Err(defect("the table's marker says that its run is over").into());
            }
            Some((GuestState::Open, _)) | None => {}
        }
        worker.require_open_round(head)?;
        let base = worker.fitting_base(plan, change, delta, &self.rows, table, &mut self.harmless).await?;
        let staged =
            match self.staged.take().filter(|staged| sent.unsendable.is_none() && base.accepts_commit_on(&staged.base))
            {
                Some(staged) => staged,
                None => {
                    // The validation has compared the data files.
                    let mut plan = plan.clone();
                    plan.checks.final_checksum = false;
                    match worker.stage_proved(worker.guest_draft(Arc::new(plan), &self.delta, &self.rows, base)).await {
                        Err(failure) if is_round && failure.code() == Code::StagedFileChanged => {
                            return Err(worker.give_up(&failure));
                        }
                        staged => staged?,
                    }
                }
            };
        Ok(Verdict::Send(worker.guest_snapshot(&self.delta, self.staged.insert(staged).clone())))
    }
}
