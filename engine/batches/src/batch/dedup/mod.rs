//! Finds duplicate rows.
//!
//! `exact` does it within one batch, with `spill` for large partitions. Where duplicates may lie in different batches, two stages come before the writing:
//! `identify` writes the key of each row, `resolve` chooses the rows to drop, and `duplicate_rows` reads that choice.
//! A plan may have both stages twice, to decode fewer columns (`ties`).
//! In a small plan they pass Parquet files (`scratch`), and in a large one the files of a `shuffle`.

mod distinct;
pub(crate) mod duplicate_rows;
pub(crate) mod exact;
pub(crate) mod identify;
pub(crate) mod identity;
mod identity_files;
pub(crate) mod matching;
pub(crate) mod order;
mod positions;
pub(crate) mod resolve;
mod scratch;
pub(crate) mod shuffle;
mod spill;
mod ties;
