//! Divides the pieces of a split text file among inputs.

use skein_model::plan::{Batch, BatchInput};
use skein_model::source::SourceFile;

/// Inputs of about `most` bytes that have every piece once.
pub(crate) fn inputs(position: u32, file: &SourceFile, most: u64) -> Vec<BatchInput> {
    let pieces = u32::try_from(file.borders.len() + 1).expect("a file has fewer than 2^32 pieces");
    let wanted = u32::try_from(file.bytes.div_ceil(most.max(1))).unwrap_or(pieces);
    let step = pieces.div_ceil(wanted.max(1));
    let input = |first: u32| BatchInput { file: position, row_groups: Some((first, step.min(pieces - first))) };
    (0..pieces).step_by(step as usize).map(input).collect()
}

/// A batch of one input; `None` unless that names pieces of text.
pub(super) fn batch_of(input: BatchInput, file: &SourceFile) -> Option<Batch> {
    let (first, count) = input.row_groups?;
    if file.borders.is_empty() {
        return None;
    }
    let bytes = file.piece_range(first, count);
    let rows = file.row_groups.get(first as usize..(first + count) as usize).map(|rows| rows.iter().sum());
    Some(Batch { inputs: vec![input], rows, bytes: bytes.end - bytes.start, ..Batch::default() })
}
