//! Runs a batch: source files in, staged files and evidence out.
//!
//! [`run_batch`] dispatches on the batch's [kind](BatchKind), and each kind has a module. Begin with `write`, which copies source
//! rows into data files and reads those back. `adopt`, `rewrite` and `compare` reuse its pass over the rows. Plans whose
//! duplicates may be anywhere have two stages before the writing, in `dedup`. Where several batches write to one partition, `pack`
//! makes its files in a stage after it.
//!
//! All of this code blocks, so the engine runs it on threads made for that.

mod adopt;
pub(crate) mod codecs;
mod compare;
mod dedup;
mod failures;
#[cfg(test)]
pub(crate) mod fixture;
mod indexed_file;
mod infer;
mod input;
mod pack;
mod partition_count;
mod rewrite;
pub(crate) mod runs;
mod sorter;
mod spark;
#[cfg(test)]
mod tests;
mod transformation;
mod trial;
mod union;
mod work;
mod write;

use skein_model::data_plane::{BatchResult, Failure};
use skein_model::plan::BatchKind;

pub use codecs::IdleCodecs;
use dedup::{identify, matching, resolve, shuffle};
pub use trial::try_plan;
pub use work::{Counters, Work, threads_for};

/// Rows of a record batch, where nothing else is asked for: its columns stay in a processor's cache from decoding to
/// encoding, and the work round each batch does not show yet.
pub const BATCH_ROWS: usize = 16 * 1024;

/// Runs one batch.
///
/// # Errors
/// As the parts say; the outcome is always that nothing that counts was done: a file that was written is in no result.
pub fn run_batch(work: &Work<'_>) -> Result<BatchResult, Failure> {
    work.remove_abandoned_files()?;
    let result = Counters::time(&work.counters.batch_micros, || match work.kind()? {
        BatchKind::Infer { settings } => infer::infer(work, settings),
        BatchKind::Identify { ranges } => identify::identify(work, ranges),
        BatchKind::Match { ranges } => matching::identify_matches(work, ranges),
        BatchKind::Resolve => resolve::resolve(work),
        BatchKind::Write => write::write(work),
        BatchKind::Adopt => adopt::adopt_or_copy(work),
        BatchKind::Rewrite => rewrite::rewrite(work),
        BatchKind::Shuffle => shuffle::shuffle(work),
        BatchKind::Merge => pack::merge_runs(work),
        BatchKind::Pack => pack::pack(work),
        BatchKind::Compact => pack::compact::compact(work),
        BatchKind::Compare(side) => compare::compare(work, side),
    });
    let read_back = std::mem::take(&mut *work.counters.readings());
    Ok(BatchResult { read_back, ..result? })
}
