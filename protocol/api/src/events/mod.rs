//! What an applied entry means to those who watch: an event, made of the entry, its answer, and the state before and after.
//!
//! In: applied proposals. Out: [`Happened`], small enough to keep many; of it, for each who asks, an [`Event`](crate::api::Event) with what that one
//! sees. Not here: keeping them, sending them (the node).
//!
//! Whatever changes a migration's phase or adds to its history is an event that names it: pages that show it rely on that. Who may
//! call is nobody's event: that is in the list of tokens.

mod of_entry;
mod seen;
#[cfg(test)]
mod tests;

use skein_ledger::fold::Proposal;
use skein_ledger::{Answer, Entry, Phase, State};
use skein_model::ids::{MigrationId, NodeId, PolicyName};

use crate::api::{EventKind, Transfer};
pub use of_entry::Before;
pub use seen::Selection;

/// What happened, as a journal keeps it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Happened {
    /// Index of the entry.
    pub index: u64,
    /// When, milliseconds since 1970.
    pub at_millis: u64,
    /// Who.
    pub actor: String,
    /// What kind of event it is.
    pub kind: EventKind,
    /// The sentence without its subject; it says nothing of how many there are.
    detail: String,
    /// The migrations, policy by policy: all of them, since any may be asked for.
    parts: Vec<Part>,
    nodes: Vec<NodeId>,
    transfer: Option<Transfer>,
}

/// What an event is about, of one policy.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Part {
    policy: PolicyName,
    /// Each with its phase after the event.
    migrations: Vec<(MigrationId, Phase)>,
}

impl Happened {
    /// The event of a proposal that was just applied, if it is one: `before` is of the state before, `state` is right after it.
    #[must_use]
    pub fn of(index: u64, proposal: &Proposal<Entry>, answer: &Answer, before: &Before, state: &State) -> Option<Self> {
        of_entry::happened(index, proposal, answer, before, state).map(Self::shrunk)
    }

    /// Bytes of memory that it takes, with unused capacity and the allocator's overhead.
    #[must_use]
    pub fn bytes(&self) -> usize {
        let part = |part: &Part| allocated(part.policy.0.capacity()) + allocated_by(&part.migrations);
        let strings = allocated(self.actor.capacity()) + allocated(self.detail.capacity());
        let lists = allocated_by(&self.nodes) + allocated_by(&self.parts);
        allocated(size_of::<Self>()) + strings + lists + self.parts.iter().map(part).sum::<usize>()
    }

    /// Gives up unused capacity: most lists have one element and room for four.
    fn shrunk(mut self) -> Self {
        self.detail.shrink_to_fit();
        self.parts.shrink_to_fit();
        self.parts.iter_mut().for_each(|part| part.migrations.shrink_to_fit());
        self
    }
}

/// What an allocation of so many bytes costs, with its header and padding.
fn allocated(bytes: usize) -> usize {
    if bytes == 0 { 0 } else { bytes.next_multiple_of(16) + 16 }
}

fn allocated_by<T>(list: &Vec<T>) -> usize {
    allocated(list.capacity() * size_of::<T>())
}
