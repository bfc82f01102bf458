//! Lists of migrations: filters, orders, counts.

mod counting;
pub(crate) mod in_phase;
pub(crate) mod listing;
mod matching;
mod merging;
pub(crate) mod roster;
