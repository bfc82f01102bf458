//! The pieces of a large text file, and the surveys from which the types of a large text table are inferred.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::SourceFile;
use crate::ids::TableName;

/// How an inspection divides the work on text files.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TextScan {
    /// The approximate size of a piece.
    pub piece_bytes: u64,
    /// Whether files may be split although their rows are not counted. The rows of such a file have no numbers.
    pub splits_uncounted: bool,
    /// The inspection of a larger table stops before it reads rows, and leaves them to batches.
    pub defers_above_bytes: Option<u64>,
    /// The [contents](BatchSurvey::content) that those batches have returned, in their order.
    pub surveys: Vec<String>,
}

/// The result of a batch that infers types.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BatchSurvey {
    /// The table that it has read.
    pub dataset: TableName,
    /// A summary of the values, which only the engine interprets.
    pub content: String,
}

/// Evenly spaced borders for a file of `bytes`. The last piece takes the remainder, so that it has room for a footer.
#[must_use]
pub fn even_borders(bytes: u64, piece_bytes: u64) -> Vec<u64> {
    (1..bytes / piece_bytes.max(1)).map(|number| number * piece_bytes).collect()
}

impl SourceFile {
    /// Whether it is split text whose rows nobody has counted.
    #[must_use]
    pub fn has_uncounted_pieces(&self) -> bool {
        !self.borders.is_empty() && self.row_groups.is_empty()
    }

    /// The bytes in which the rows of `count` pieces begin.
    #[must_use]
    pub fn piece_range(&self, first: u32, count: u32) -> Range<u64> {
        let start_of = |piece: u32| match piece.checked_sub(1) {
            None => 0,
            Some(border) => self.borders.get(border as usize).copied().unwrap_or(self.bytes),
        };
        start_of(first)..start_of(first.saturating_add(count))
    }

    /// The positions that identify the rows of some row groups within the file.
    ///
    /// They are row numbers, except in uncounted pieces. Those number their rows from their byte offset, which is unique and
    /// keeps the order because every row has at least one byte.
    #[must_use]
    pub fn row_positions(&self, row_groups: Option<(u32, u32)>) -> Range<u64> {
        let Some((first, count)) = row_groups else { return 0..u64::MAX };
        if self.has_uncounted_pieces() {
            return self.piece_range(first, count);
        }
        let start: u64 = self.row_groups.iter().take(first as usize).sum();
        start..start + self.row_groups.iter().skip(first as usize).take(count as usize).sum::<u64>()
    }
}
