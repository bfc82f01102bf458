//! Decides whether a use is settled: it needs no change, or it names the new table and passes the checks, and marks settle its doubts.
//!
//! The checks of statements are in `sql::moved`, and those of DataFrames in `languages::host::frames`.
//! `reader::unchanged` finds the reads that need no change.

pub(crate) mod marks;
pub(crate) mod verdict;
