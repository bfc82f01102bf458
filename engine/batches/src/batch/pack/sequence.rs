//! A merging batch: writes its share of some sorted runs as one file of a [sequence](skein_model::plan::pack).
//!
//! It hashes no rows. Every block is checked when it is read, and the rows of the unit's data files must have the checksum that its
//! writing batches computed.

use arrow::array::RecordBatch;
use skein_model::data_plane::{BatchResult, Failure, StagedFile};
use skein_model::plan::pack::Pack;

use super::input::UnitRuns;
use super::merge::Merger;
use crate::batch::runs::keys::KeyedRows;
use crate::batch::runs::run_file::{Block, RunFileWriter, keyed_schema};
use crate::batch::work::Work;

/// Bytes of a block before compression. They are larger than those of a writing batch, because their reader holds fewer runs, and
/// reads the indexes of more files.
const BLOCK_BYTES: usize = 512 << 10;
/// A block takes at most this part of a batch's memory. Its reader holds up to 256 of them.
const BLOCK_SHARE: usize = 1 << 10;
/// Places at which a share could end, for each share.
const CUTS_PER_SHARE: u64 = 16;

pub(super) fn merge_into_run(work: &Work<'_>, pack: Pack, staged: &[&StagedFile]) -> Result<BatchResult, Failure> {
    let target = &work.plan().target;
    let mut result = work.scratch_result(Vec::new(), Vec::new());
    let input = UnitRuns::open(work, pack, staged)?;
    let step_rows = input.rows() / staged.len().max(1) as u64 / CUTS_PER_SHARE;
    let Some(share) = input.share(step_rows.max(1)) else { return Ok(result) };

    let mut run = OrderedRun {
        file: RunFileWriter::new(work, 0, &keyed_schema(target))?,
        keyed: KeyedRows::new(target)?,
        block_bytes: (work.memory() / BLOCK_SHARE).clamp(1, BLOCK_BYTES),
        blocks: Vec::new(),
    };
    Merger::new(work, input.runs(), &share)?.write_until(share.end.as_ref(), &mut |rows| run.write(work, rows))?;

    let OrderedRun { mut file, blocks, .. } = run;
    result.first_key = blocks.first().map(|block| block.first_key.clone());
    file.index.runs.push(blocks);
    // An average, so that the sums do not grow from stage to stage.
    let (sample_rows, sample_bytes) = input.sample();
    file.index.sample_rows = sample_rows.div_ceil(staged.len() as u64);
    file.index.sample_bytes = sample_bytes.div_ceil(staged.len() as u64);
    result.files.push(file.finish(work, None)?);
    Ok(result)
}

/// A run whose rows arrive in their order.
struct OrderedRun {
    file: RunFileWriter,
    keyed: KeyedRows,
    block_bytes: usize,
    blocks: Vec<Block>,
}

impl OrderedRun {
    fn write(&mut self, work: &Work<'_>, rows: &RecordBatch) -> Result<(), Failure> {
        self.keyed.append(rows)?;
        let count = rows.num_rows();
        let block_rows = count.div_ceil(self.keyed.bytes().div_ceil(self.block_bytes).max(1));
        let (rows, mut blocks) = self.keyed.take((0..).take(count).collect(), block_rows)?;
        self.file.write(work, &rows, &mut blocks)?;
        self.blocks.append(&mut blocks);
        Ok(())
    }
}
