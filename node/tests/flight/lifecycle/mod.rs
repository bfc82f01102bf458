//! The life of a table after its publication.

mod actions;
mod check_batches;
pub(crate) mod confirming;
mod inference;
mod losses;
mod missing_rows;
mod programme;
mod removals;
mod restored;
pub(crate) mod rounds;
mod spread;
mod stale_hosts;
mod tasks;
mod traffic;
mod wording;
