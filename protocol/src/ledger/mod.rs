//! The ledger: entries, the state that they fold into, and the fold itself.
//!
//! In: proposals in the order of the log. Out: the state of every policy and migration. Holds: all rules
//! about which entry is accepted when. Not here: storage and replication (the node), which entry should
//! come next (`machine`).

pub mod access;
pub mod assessed;
pub mod audit;
pub mod consumers;
pub mod cutover;
pub mod documents;
pub mod entry;
pub mod expected;
pub mod exports;
pub mod fold;
pub mod members;
pub mod migration;
pub mod outbox;
mod parts;
pub mod placement;
pub mod policies;
pub mod proposals;
pub mod scenario;
pub mod state;
pub mod views;

mod apply;
mod due;
mod migrations;
mod tally;
#[cfg(test)]
mod tests;

pub use apply::{Joining, Kept};
pub use due::Queue;
pub use entry::{Answer, Entry};
pub use members::{Member, Seat, Standing};
pub use migration::{BatchState, Migration, Phase, following, late_files, outage, tasks};
pub use migrations::Migrations;
pub use state::State;
