//! The journal: what happened last, in memory, for those who follow.
//!
//! In: the ledger, as a witness. Out: events after an index. Holds: the bound on number and bytes, and from where on nothing is
//! missing. Not here: what an event is, who sees it (`skein_protocol::events`); sending it (`api`).
//!
//! Nothing of it is stored. After a start it has what is replayed: everything since the last snapshot. What it cannot tell, it names.

pub mod failures;

use std::collections::VecDeque;
use std::sync::Arc;

use parking_lot::Mutex;
use skein_ledger::fold::Proposal;
use skein_ledger::{Answer, Entry, State};
use skein_node_cluster::ledger::Witness;
use skein_protocol::api::Gap;
use skein_protocol::events::{Before, Happened};
use tokio::sync::watch;

/// Events that are kept: those of some hours of a busy fleet.
const EVENTS_KEPT: usize = 50_000;
/// Bytes that they may take: events of a policy over many thousand datasets are large.
const BYTES_KEPT: usize = 32 << 20;

/// The newest events of one node.
#[derive(Debug)]
pub struct Journal {
    kept: Mutex<Kept>,
    closed: watch::Sender<bool>,
}

#[derive(Debug, Default)]
struct Kept {
    /// The oldest first.
    events: VecDeque<Arc<Happened>>,
    bytes: usize,
    /// Every event after this index is there.
    since: u64,
    /// The last entry that was looked at.
    last: u64,
}

/// Some events in a row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Chunk {
    /// The events, the oldest first.
    pub events: Vec<Arc<Happened>>,
    /// What was asked for and is not known any more; it lies before the events.
    pub gap: Option<Gap>,
    /// There is nothing else up to this index.
    pub upto: u64,
    /// There may be more right now.
    pub more: bool,
}

/// Whether the oldest event was reached.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Oldest {
    /// There are older ones.
    More,
    /// There are none; what came before them is not known, if anything did.
    Reached(Option<Gap>),
}

impl Default for Journal {
    fn default() -> Self {
        Self { kept: Mutex::default(), closed: watch::Sender::new(false) }
    }
}

impl Journal {
    /// Who writes it.
    pub fn witness(self: &Arc<Self>) -> Box<dyn Witness<State>> {
        Box::new(JournalWriter { journal: self.clone(), before: Before::default() })
    }

    /// The first events after an index, so many at most.
    pub fn after(&self, index: u64, most: usize) -> Chunk {
        let kept = self.kept.lock();
        let gap = (index < kept.since).then_some(Gap { from: index + 1, to: kept.since });
        let first = kept.events.partition_point(|event| event.index <= index);
        let events: Vec<_> = kept.events.range(first..).take(most).cloned().collect();
        let more = first + events.len() < kept.events.len();
        let upto = if more { events.last().map_or(index, |event| event.index) } else { kept.last.max(index) };
        Chunk { events, gap, upto, more }
    }

    /// The last events before an index, so many at most, the newest first. Where there are no more, what came before them and is
    /// not known.
    pub fn before(&self, index: u64, most: usize) -> (Vec<Arc<Happened>>, Oldest) {
        let kept = self.kept.lock();
        let end = kept.events.partition_point(|event| event.index < index);
        let events: Vec<_> = kept.events.range(..end).rev().take(most).cloned().collect();
        let oldest = match events.len() < end {
            true => Oldest::More,
            false => Oldest::Reached((kept.since > 0).then_some(Gap { from: 1, to: kept.since })),
        };
        (events, oldest)
    }

    /// The node stops: nobody follows any longer.
    pub fn close(&self) {
        self.closed.send_replace(true);
    }

    /// Follows whether the node stops.
    pub fn closed(&self) -> watch::Receiver<bool> {
        self.closed.subscribe()
    }
}

impl Kept {
    fn push(&mut self, event: Happened) {
        self.bytes += event.bytes();
        self.events.push_back(Arc::new(event));
        while self.events.len() > EVENTS_KEPT || self.bytes > BYTES_KEPT {
            let Some(oldest) = self.events.pop_front() else { return };
            self.bytes -= oldest.bytes();
            self.since = oldest.index;
        }
    }
}

/// Writes the journal while entries are applied.
struct JournalWriter {
    journal: Arc<Journal>,
    before: Before,
}

impl Witness<State> for JournalWriter {
    fn applying(&mut self, proposal: &Proposal<Entry>, state: &State) {
        self.before = Before::of(&proposal.entry, state);
    }

    fn applied(&mut self, index: u64, proposal: &Proposal<Entry>, answer: &Answer, state: &State) {
        let event = Happened::of(index, proposal, answer, &self.before, state);
        let mut kept = self.journal.kept.lock();
        kept.last = index;
        if let Some(event) = event {
            kept.push(event);
        }
    }

    fn replaced(&mut self, index: u64, _: &State) {
        // What came between the last entry and this state is not known, so the journal begins here.
        *self.journal.kept.lock() = Kept { since: index, last: index, ..Kept::default() };
    }
}

#[cfg(test)]
mod tests;
