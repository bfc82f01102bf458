//! Runs a batch: source files in, staged files and evidence out.
//!
//! In: a plan, the number of one of its batches, what the stage before wrote. Out: [`BatchResult`]. Holds: the walk of a row
//! through its stage. Not here: how sources are decoded (`source`), what a row becomes (`transform`), checksums (`checksum`),
//! tables (`iceberg`). All of it blocks; it runs on threads made for that (`Engine`).
//!
//! Read it from the top: [`run_batch`] chooses the stage. `write` takes record batches from `input`, passes them through `write::rows`
//! (checksums, filter, duplicates, transform) into `write::sink` (partitions, files), and `write::read_back` decodes every file again.
//! Plans whose duplicates may lie anywhere have two stages before that, in `dedup`. Where several batches write to one
//! partition, `pack` makes its files in a stage after it.

mod dedup;
mod failures;
#[cfg(test)]
pub(crate) mod fixture;
mod input;
mod pack;
mod partition_count;
mod spark;
#[cfg(test)]
mod tests;
mod trial;
mod union;
mod work;
mod write;

use skein_model::data_plane::{BatchResult, Failure};
use skein_model::plan::StageKind;

use dedup::{identify, matching, resolve};
pub use trial::try_plan;
pub use work::{Counters, Work};

/// Rows of a record batch, where nothing else is asked for: its columns stay in a processor's cache from decoding to
/// encoding, and the work round each batch does not show yet.
pub const BATCH_ROWS: usize = 16 * 1024;

/// Runs one batch.
///
/// # Errors
/// As the parts say; the outcome is always that nothing that counts was done: a file that was written is in no result.
pub fn run_batch(work: &Work<'_>) -> Result<BatchResult, Failure> {
    Counters::time(&work.counters.batch_micros, || match work.stage()?.kind {
        StageKind::Write => write::write(work),
        StageKind::Identify { ranges } => identify::identify(work, ranges),
        StageKind::Match { ranges } => matching::identify_matches(work, ranges),
        StageKind::Resolve => resolve::resolve(work),
        StageKind::Pack => pack::pack(work),
        StageKind::Compact => pack::compact::compact(work),
    })
}
