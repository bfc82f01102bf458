//! An open file as the `parquet` crate reads it, and the ranges that its decoder will ask for.

use std::io::BufReader;
use std::ops::Range;

use bytes::Bytes;
use parquet::arrow::ProjectionMask;
use parquet::errors::{ParquetError, Result};
use parquet::file::metadata::{ColumnChunkMetaData, RowGroupMetaData};
use parquet::file::reader::{ChunkReader, Length};

use super::opened::{Cursor, Opened};

/// Bytes read at once for the header of a page. The page itself is read separately.
const HEADER_BYTES: usize = 1024;

impl Opened {
    /// States that the decoder will read these columns of these row groups.
    pub fn will_decode<'a>(&self, groups: impl IntoIterator<Item = &'a RowGroupMetaData>, columns: &ProjectionMask) {
        self.will_read(groups.into_iter().map(|group| {
            let wanted = group.columns().iter().enumerate().filter(|(leaf, _)| columns.leaf_included(*leaf));
            wanted.map(|(_, chunk)| chunk_range(chunk)).collect()
        }));
    }
}

/// The pages of a column chunk. The library's own method panics on the negative numbers of a damaged footer.
#[must_use]
pub fn chunk_range(chunk: &ColumnChunkMetaData) -> Range<u64> {
    let start = chunk.dictionary_page_offset().unwrap_or(chunk.data_page_offset()).max(0).unsigned_abs();
    start..start + chunk.compressed_size().max(0).unsigned_abs()
}

impl Length for Opened {
    fn len(&self) -> u64 {
        self.length()
    }
}

impl ChunkReader for Opened {
    type T = BufReader<Cursor>;

    fn get_read(&self, start: u64) -> Result<Self::T> {
        Ok(BufReader::with_capacity(HEADER_BYTES, self.from(start)))
    }

    fn get_bytes(&self, start: u64, length: usize) -> Result<Bytes> {
        match start.checked_add(length as u64).filter(|end| *end <= self.length()) {
            Some(end) => Ok(self.range(start..end)?),
            None => Err(ParquetError::EOF(format!("{length} bytes at {start} are wanted of {}", self.length()))),
        }
    }
}
