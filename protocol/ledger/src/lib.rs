//! The contents of the replicated ledger: every [`Entry`], the [`State`] that the entries add up to, and the rules by which an
//! entry is accepted or refused. The callers' rights and the audit log are part of that state.
//!
//! All nodes must compute the same state from the same log, so this crate is pure. The node stores and replicates the log, and
//! `skein-decisions` says which entry comes next.

pub mod access;
pub mod assessed;
pub mod audit;
pub mod cause;
pub mod consumers;
pub mod cutover;
pub mod definitions;
pub mod documents;
pub mod entry;
pub mod expected;
pub mod exports;
pub mod fitness;
pub mod fold;
pub mod logs;
pub mod members;
pub mod migration;
pub mod outbox;
mod parts;
pub mod placement;
pub mod policies;
pub mod proposals;
mod protected;
pub mod protection;
pub mod repositories;
pub mod state;
pub mod usage;
pub mod views;

mod apply;
mod changes;
mod due;
mod migrations;
mod tally;
mod testing;
#[cfg(test)]
mod tests;

pub use apply::{Joining, Kept};
pub use changes::ChangeCursor;
pub use due::Queue;
pub use entry::{Answer, Entry};
pub use members::{Member, Seat, Standing};
pub use migration::{BatchCounts, BatchState, Batches, Migration, Phase, following, late_files, outage, tasks};
pub use migrations::Migrations;
pub use state::State;
#[doc(hidden)]
pub use testing::scenario;
