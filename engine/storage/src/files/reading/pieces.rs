//! Turns the byte ranges that a reader has stated into requests, in the order in which the reader will need them.
//!
//! The ranges come in *steps*. A reader advances in all ranges of a step together, as Parquet's decoder does in the columns of a row
//! group. Suppose that the budget is 128 MiB. A row group of 40 columns of 2 MiB fits, so its neighbouring columns are merged into
//! ten pieces of 8 MiB. One of 40 columns of 8 MiB does not fit. Each column is then cut into five slices, and the first slices of
//! all columns come first. They fill half the budget, and the second slices are downloaded meanwhile.

use std::ops::Range;

/// The largest request. It takes about three times as long as its latency, and stores are faster over several connections.
const MAX_PIECE_BYTES: u64 = 8 << 20;
/// Ranges are not sliced below this size, and unwanted bytes up to this size are cheaper than another request.
pub(super) const MIN_PIECE_BYTES: u64 = 64 << 10;

/// The bytes of one request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Piece {
    pub(super) bytes: Range<u64>,
    /// The last step that needs it.
    pub(super) step: usize,
}

/// The part of a stated range that is in one piece.
#[derive(Debug, Clone)]
pub(super) struct Span {
    pub(super) bytes: Range<u64>,
    pub(super) piece: usize,
    pub(super) step: usize,
    /// Whether the span before it is of the same range.
    pub(super) continues: bool,
}

/// The requests for a reader's ranges.
#[derive(Debug, Default)]
pub(super) struct Pieces {
    /// In the order of need.
    pub(super) pieces: Vec<Piece>,
    /// In the order of the file.
    pub(super) spans: Vec<Span>,
}

/// A part of a range.
struct Slice {
    bytes: Range<u64>,
    /// How far its range has been read when it is needed, in millionths.
    progress: u64,
    /// Whether all of it is needed as long as its neighbours.
    may_merge: bool,
    continues: bool,
}

impl Pieces {
    /// The requests for the parts of `steps` before `end`.
    pub(super) fn of(steps: &[Vec<Range<u64>>], end: u64, budget: u64) -> Self {
        let most = (budget / 8).clamp(MIN_PIECE_BYTES, MAX_PIECE_BYTES);
        let mut all = Self::default();
        let mut total = 0;
        let mut last_may_merge = false;
        for (step, ranges) in steps.iter().enumerate() {
            let ranges = ranges.iter().map(|range| range.start..range.end.min(end));
            let ranges: Vec<_> = ranges.filter(|range| !range.is_empty()).collect();
            total += ranges.iter().map(length).sum::<u64>();
            // The ranges of a damaged footer can overlap any number of times.
            if total > 2 * end {
                return Self::default();
            }
            for Slice { bytes, may_merge, continues, .. } in slices(&ranges, budget, most) {
                let is_near = |last: &Piece| (last.bytes.end..=last.bytes.end + MIN_PIECE_BYTES).contains(&bytes.start);
                match all.pieces.last_mut() {
                    Some(last)
                        if may_merge && last_may_merge && is_near(last) && bytes.end - last.bytes.start <= most =>
                    {
                        *last = Piece { bytes: last.bytes.start..bytes.end, step };
                    }
                    _ => all.pieces.push(Piece { bytes: bytes.clone(), step }),
                }
                last_may_merge = may_merge;
                all.spans.push(Span { bytes, piece: all.pieces.len() - 1, step, continues });
            }
        }
        all.spans.sort_by_key(|span| span.bytes.start);
        all
    }
}

/// The slices of one step in the order of need.
fn slices(ranges: &[Range<u64>], budget: u64, most: u64) -> Vec<Slice> {
    let total: u64 = ranges.iter().map(length).sum();
    let fits = total <= budget;
    let passes = if fits { 1 } else { total.div_ceil((budget / 2).max(1)) };
    let mut all = Vec::new();
    for range in ranges {
        let count = passes.min(length(range) / MIN_PIECE_BYTES).max(length(range).div_ceil(most));
        let size = length(range).div_ceil(count);
        for number in 0..length(range).div_ceil(size) {
            let start = range.start + number * size;
            all.push(Slice {
                bytes: start..range.end.min(start + size),
                progress: if fits { 0 } else { number * 1_000_000 / count },
                may_merge: fits || count == 1,
                continues: number > 0,
            });
        }
    }
    all.sort_by_key(|slice| (slice.progress, slice.bytes.start));
    all
}

pub(super) fn length(range: &Range<u64>) -> u64 {
    range.end - range.start
}
