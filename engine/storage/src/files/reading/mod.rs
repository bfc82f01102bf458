//! Reads files. A reader states which files and byte ranges it will need, and remote ones are downloaded while it computes.
//!
//! `queue` opens the stated files ahead. `pieces` turns the stated ranges into requests, and `plan` makes those within the budget.
//! A statement only saves time: any byte of an [`Opened`] file can be read in any order.

mod opened;
mod parquet_ranges;
mod pieces;
mod plan;
mod queue;
mod remote;
#[cfg(test)]
mod tests;

pub use opened::{Cursor, Opened};
pub use parquet_ranges::chunk_range;
pub(super) use queue::FileQueue;
pub use queue::WantedFile;
pub(super) use remote::TAIL_BYTES;
