//! Lists of migrations: filters, orders, counts.

mod counting;
pub mod in_phase;
pub mod listing;
mod matching;
mod merging;
pub(crate) mod roster;
