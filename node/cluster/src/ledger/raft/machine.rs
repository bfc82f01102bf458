//! The state machine: folds committed entries into the state in memory, and writes snapshots of it.
//!
//! In: committed entries. Out: answers; the state to readers ([`View`]); notices to subscribers.
//! Readers borrow the state. A snapshot is written from a clone that shares the state's bulk, so entries are applied meanwhile. The
//! state is rebuilt from the snapshot and the log at every start, so applying needs no disk.

use std::io::Cursor;
use std::sync::{Arc, RwLock, RwLockReadGuard, RwLockWriteGuard};

use openraft::storage::RaftStateMachine;
use openraft::{
    AnyError, BasicNode, EntryPayload, OptionalSend, Raft, RaftLogId, RaftSnapshotBuilder, Snapshot, StorageIOError,
    StoredMembership,
};
use parking_lot::Mutex;
use skein_ledger::fold::{Fold, Folded, Folding};
use skein_model::hash::Hash256;
use skein_wire::{Format, Kind, WireError};
use tokio::sync::watch;

use super::cadence::{LastSnapshot, Progress};
use super::snapshot_data::SnapshotData;
use super::snapshots::{Meta, Restored, Snapshots};
use super::{Batch, Entry, LogId, StorageError, Types};
use crate::host::Blocking;
use crate::ledger::subscription::{Applied, Notices};
use crate::ledger::{FormatInUse, LedgerError, LedgerMetrics, Witness};

/// Nodes of all releases and configurations must divide a state alike for its digest.
const DIGEST_PART_ITEMS: usize = 512;

/// The state as everybody but openraft sees it.
pub(crate) struct View<F: Fold> {
    held: RwLock<Held<F>>,
    index: watch::Sender<u64>,
    notices: Notices<F>,
    format: FormatInUse,
    last_snapshot: Mutex<LastSnapshot>,
}

struct Held<F: Fold> {
    folded: Folded<F>,
    applied: Option<LogId>,
    membership: StoredMembership<u64, BasicNode>,
    witnesses: Vec<Box<dyn Witness<F>>>,
    /// Whether a start would replay a state of an earlier format. A new ledger has the newest one from its first proposal on.
    replays_older: bool,
}

impl<F: Fold> Held<F> {
    fn is_older(&self) -> bool {
        self.folded.index() > 0 && self.folded.state().format() < Format::NEWEST
    }

    fn progress(&self) -> Progress {
        Progress { entries: self.applied.map_or(0, |id| id.index + 1), proposals: self.folded.index() }
    }
}

impl<F: Fold> View<F> {
    /// The state from a snapshot, or from nothing.
    pub(crate) fn new(snapshot: Option<Restored<F>>, witnesses: Vec<Box<dyn Witness<F>>>, format: FormatInUse) -> Self {
        let held = Held {
            folded: Folded::default(),
            applied: None,
            membership: StoredMembership::default(),
            witnesses,
            replays_older: false,
        };
        format.raise(held.folded.state().format());
        let view = Self {
            held: RwLock::new(held),
            index: watch::Sender::new(0),
            notices: Notices::default(),
            format,
            last_snapshot: Mutex::default(),
        };
        if let Some(snapshot) = snapshot {
            view.replace(snapshot);
        }
        view
    }

    fn replace(&self, Restored { meta, folded, bytes }: Restored<F>) {
        self.format.raise(folded.state().format());
        let index = folded.index();
        let mut held = self.held_to_change();
        held.witnesses.iter_mut().for_each(|witness| witness.replaced(index, folded.state()));
        let earlier = std::mem::replace(&mut held.folded, folded);
        held.applied = meta.last_log_id;
        held.membership = meta.last_membership;
        held.replays_older = held.is_older();
        *self.last_snapshot.lock() = LastSnapshot { covers: held.progress(), bytes };
        // Freeing a large state takes a while, and readers need not wait for it.
        drop(held);
        drop(earlier);
        self.index.send_replace(index);
    }

    /// Applies a very large proposal to a clone of the state, which then replaces it. Under the lock, the proposal would hold up
    /// every reader, and with them the threads that send heartbeats. `None`, and no change, if the batch completes no new proposal.
    fn apply_to_clone(&self, id: LogId, batch: &Batch<F::Entry>) -> Option<Applied<F>> {
        let mut folded = self.held().folded.clone();
        let proposal = Arc::new(folded.add_piece(batch.session, batch.piece.as_ref()?)?);
        let Folding::Answered { index, answer, repeated: false } = folded.apply(&proposal) else { return None };
        folded.settle(batch.session, batch.settled_below);
        let show = |witness: &mut Box<dyn Witness<F>>, before: &Held<F>| {
            witness.applying(&proposal, before.folded.state());
            witness.applied(index, &proposal, &answer, folded.state());
        };
        let mut witnesses = std::mem::take(&mut self.held_to_change().witnesses);
        witnesses.iter_mut().filter(|one| one.may_run_ahead()).for_each(|one| show(one, &self.held()));

        let mut held = self.held_to_change();
        witnesses.iter_mut().filter(|one| !one.may_run_ahead()).for_each(|one| show(one, &held));
        held.witnesses = witnesses;
        held.applied = Some(id);
        self.format.raise(folded.state().format());
        let earlier = std::mem::replace(&mut held.folded, folded);
        drop(held);
        drop(earlier);
        Some(Applied { index, proposal, answer })
    }

    /// Asks for each snapshot when it is due, after an upgrade or at least `least_entries` after the one before, until openraft stops.
    pub(crate) async fn request_snapshots(self: Arc<Self>, raft: Raft<Types<F>>, least_entries: u64) {
        let mut applied = self.index();
        while applied.changed().await.is_ok() {
            let is_due = self.is_snapshot_due(least_entries);
            if is_due && raft.trigger().snapshot().await.is_err() {
                return;
            }
        }
    }

    fn is_snapshot_due(&self, least_entries: u64) -> bool {
        let held = self.held();
        let is_upgraded = held.replays_older && !held.is_older();
        is_upgraded || self.last_snapshot.lock().is_outdated(held.progress(), least_entries)
    }

    /// Looks at the state; the first argument is the index of the last proposal in it.
    pub(crate) fn read<R>(&self, look: impl FnOnce(u64, &F) -> R) -> R {
        let held = self.held();
        look(held.folded.index(), held.folded.state())
    }

    /// Follows the index of the last applied proposal.
    pub(crate) fn index(&self) -> watch::Receiver<u64> {
        self.index.subscribe()
    }

    pub(crate) fn notices(&self) -> &Notices<F> {
        &self.notices
    }

    fn held(&self) -> RwLockReadGuard<'_, Held<F>> {
        self.held.read().expect("poisoned only when a fold panicked, and then there is no state to show")
    }

    fn held_to_change(&self) -> RwLockWriteGuard<'_, Held<F>> {
        self.held.write().expect("poisoned only when a fold panicked, and then there is no state to change")
    }

    /// The digest of the whole fold, and the index that it is of: the same on nodes of all versions.
    pub(crate) fn digest(&self) -> Result<(u64, Hash256), WireError> {
        let mut folded = self.held().folded.clone();
        let format = folded.state().format();
        let parts = folded.split(DIGEST_PART_ITEMS);
        let mut digest = Hash256::of(&format.encode(Kind::Snapshot, &folded)?);
        for part in parts {
            let of_part = Hash256::of(&format.encode(Kind::SnapshotPart, &part)?);
            digest = Hash256::of(&[digest.0, of_part.0].concat());
        }
        Ok((folded.index(), digest))
    }

    /// The state for a new snapshot, and what it covers.
    fn capture(&self) -> (Meta, Folded<F>) {
        let mut held = self.held_to_change();
        held.replays_older = held.is_older();
        self.last_snapshot.lock().covers = held.progress();
        let snapshot_id = held.applied.map_or_else(|| "none".to_owned(), |id| id.to_string());
        (Meta { last_log_id: held.applied, last_membership: held.membership.clone(), snapshot_id }, held.folded.clone())
    }
}

/// What openraft calls.
#[derive(Clone)]
pub(crate) struct Machine<F: Fold> {
    view: Arc<View<F>>,
    snapshots: Arc<Snapshots>,
    /// Held while a snapshot is built or installed. Otherwise a slow build could replace a newer snapshot from the leader.
    snapshot_turn: Arc<tokio::sync::Mutex<()>>,
    blocking: Arc<dyn Blocking>,
    metrics: Arc<LedgerMetrics>,
}

impl<F: Fold> Machine<F> {
    pub(crate) fn new(
        view: Arc<View<F>>,
        snapshots: Snapshots,
        blocking: Arc<dyn Blocking>,
        metrics: Arc<LedgerMetrics>,
    ) -> Self {
        Self { view, snapshots: Arc::new(snapshots), snapshot_turn: Arc::default(), blocking, metrics }
    }

    async fn build(&self) -> Result<Snapshot<Types<F>>, LedgerError> {
        let _turn = self.snapshot_turn.lock().await;
        let view = self.view.clone();
        let (meta, folded) = self.blocking.call(move || view.capture()).await?;
        let bytes = self.snapshots.write(self.view.format.get(), &meta, folded).await?;
        self.view.last_snapshot.lock().bytes = bytes;
        self.metrics.snapshot();
        tracing::info!(covers = %meta.snapshot_id, bytes, "ledger snapshot written");
        self.current().await?.ok_or_else(|| LedgerError::storage("the snapshot that was just written is gone"))
    }

    async fn install(&self, meta: Meta, data: SnapshotData) -> Result<(), LedgerError> {
        let SnapshotData::InMemory(received) = data else {
            return Err(LedgerError::storage("only a snapshot that was received can be installed"));
        };
        let _turn = self.snapshot_turn.lock().await;
        let restored = self.snapshots.install(meta, received.into_inner()).await?;
        let view = self.view.clone();
        self.blocking.call(move || view.replace(restored)).await?;
        self.view.notices.tell_missed();
        Ok(())
    }

    async fn current(&self) -> Result<Option<Snapshot<Types<F>>>, LedgerError> {
        Ok(self.snapshots.open().await?.map(|(meta, data)| Snapshot { meta, snapshot: Box::new(data) }))
    }

    fn fold(&self, held: &mut Held<F>, batch: &Batch<F::Entry>, news: &mut Vec<Applied<F>>) -> Vec<Folding<F::Answer>> {
        let listened_to = self.view.notices.are_listened_to();
        let mut answers = Vec::with_capacity(batch.proposals.len());
        let mut completed = None;
        if let Some(piece) = &batch.piece {
            completed = held.folded.add_piece(batch.session, piece).map(Arc::new);
            if piece.is_last && completed.is_none() {
                answers.push(held.folded.earlier_answer(batch.session, piece.sequence));
            }
        }
        for proposal in batch.proposals.iter().chain(&completed) {
            let Held { folded, witnesses, .. } = held;
            witnesses.iter_mut().for_each(|witness| witness.applying(proposal, folded.state()));
            let answer = folded.apply(proposal);
            if let Folding::Answered { index, answer, repeated: false } = &answer {
                witnesses.iter_mut().for_each(|witness| witness.applied(*index, proposal, answer, folded.state()));
            }
            if listened_to && let Folding::Answered { index, answer, repeated: false } = &answer {
                news.push(Applied { index: *index, proposal: proposal.clone(), answer: answer.clone() });
            }
            answers.push(answer);
        }
        held.folded.settle(batch.session, batch.settled_below);
        answers
    }
}

impl<F: Fold> RaftStateMachine<Types<F>> for Machine<F> {
    type SnapshotBuilder = Self;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembership<u64, BasicNode>), StorageError> {
        let held = self.view.held();
        Ok((held.applied, held.membership.clone()))
    }

    async fn apply<I>(&mut self, entries: I) -> Result<Vec<Vec<Vec<Folding<F::Answer>>>>, StorageError>
    where
        I: IntoIterator<Item = Entry<F>> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let mut answers = Vec::new();
        let mut news = Vec::new();
        for entry in entries {
            let id = *entry.get_log_id();
            if let EntryPayload::Normal(group) = &entry.payload
                && let [batch] = group.batches.as_slice()
                && batch.slow_piece().is_some()
            {
                let view = self.view.clone();
                let batch = batch.clone();
                let applied = self.blocking.call(move || view.apply_to_clone(id, &batch)).await;
                if let Some(applied) = applied.map_err(|error| StorageIOError::apply(id, AnyError::error(error)))? {
                    let answer = applied.answer.clone();
                    answers.push(vec![vec![Folding::Answered { index: applied.index, answer, repeated: false }]]);
                    news.push(applied);
                    continue;
                }
            }
            let mut held = self.view.held_to_change();
            answers.push(match &entry.payload {
                EntryPayload::Blank => Vec::new(),
                EntryPayload::Normal(group) => {
                    group.batches.iter().map(|batch| self.fold(&mut held, batch, &mut news)).collect()
                }
                EntryPayload::Membership(membership) => {
                    held.membership = StoredMembership::new(Some(id), membership.clone());
                    Vec::new()
                }
            });
            held.applied = Some(id);
            held.replays_older |= held.is_older();
            self.view.format.raise(held.folded.state().format());
        }
        // Whoever is told finds the state already there.
        let index = self.view.read(|index, _| index);
        self.view.index.send_if_modified(|seen| std::mem::replace(seen, index) != index);
        self.view.notices.tell(news);
        Ok(answers)
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn begin_receiving_snapshot(&mut self) -> Result<Box<SnapshotData>, StorageError> {
        Ok(Box::new(SnapshotData::InMemory(Cursor::default())))
    }

    async fn install_snapshot(&mut self, meta: &Meta, snapshot: Box<SnapshotData>) -> Result<(), StorageError> {
        let installed = self.install(meta.clone(), *snapshot).await;
        installed.map_err(|error| StorageIOError::read_snapshot(Some(meta.signature()), AnyError::error(error)).into())
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot<Types<F>>>, StorageError> {
        self.current().await.map_err(|error| StorageIOError::read_snapshot(None, AnyError::error(error)).into())
    }
}

impl<F: Fold> RaftSnapshotBuilder<Types<F>> for Machine<F> {
    async fn build_snapshot(&mut self) -> Result<Snapshot<Types<F>>, StorageError> {
        self.build().await.map_err(|error| StorageIOError::write_snapshot(None, AnyError::error(error)).into())
    }
}
