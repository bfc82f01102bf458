//! Fixtures that the tests of several engine crates share: plans, requests, record batches, a stand-in metastore and the
//! fuzzers' corpus. This crate depends on no other part of the engine, so every part can use it. No program links it.

#![allow(clippy::unwrap_used, reason = "only tests call this code, and a panic fails them")]

mod corpus;
pub mod metastore;
mod plans;

use arrow::array::{ArrayRef, RecordBatch};

pub use corpus::{has_fuzz_target, run_corpus};
pub use plans::{FIRST, MEMORY, all_types, field, order, plan, request, stage_request, target};

/// A batch of nullable columns.
pub fn table(columns: Vec<(&str, ArrayRef)>) -> RecordBatch {
    RecordBatch::try_from_iter_with_nullable(columns.into_iter().map(|(name, column)| (name, column, true))).unwrap()
}
