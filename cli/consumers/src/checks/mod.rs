//! Decides whether a use is settled: it needs no change, or it names the new table and passes the checks, or it has a mark.
//!
//! The checks of statements are in `sql::moved`, and those of DataFrames in `languages::host::frames`.

pub(crate) mod marks;
pub(crate) mod rules;
pub(crate) mod unchanged;
pub(crate) mod verdict;
