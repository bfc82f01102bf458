//! Parquet column chunks that are held in memory while they are decoded, so that a new file can take exactly the decoded bytes.

use std::collections::BTreeMap;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch};
use arrow::datatypes::{DataType, TimeUnit, TimestampMicrosecondType};
use bytes::{Buf, Bytes};
use parquet::basic::{Compression, EncodingMask, PageType};
use parquet::errors::{ParquetError, Result};
use parquet::file::metadata::ColumnChunkMetaData;
use parquet::file::reader::{ChunkReader, Length};
use parquet::schema::types::TypePtr;
use twox_hash::XxHash3_128;

use crate::dictionaries::children;

/// Some chunks of one file, by their offsets in it.
#[derive(Debug, Clone)]
pub struct HeldChunks(Arc<BTreeMap<u64, Bytes>>);

impl HeldChunks {
    /// The chunks must not overlap.
    pub fn new(chunks: BTreeMap<u64, Bytes>) -> Self {
        Self(Arc::new(chunks))
    }

    /// The size of all chunks together.
    pub fn bytes(&self) -> usize {
        self.0.values().map(Bytes::len).sum()
    }

    /// The bytes from `start` to the end of their chunk.
    pub fn rest(&self, start: u64) -> Result<Bytes> {
        match self.0.range(..=start).next_back() {
            Some((first, chunk)) if start - first <= chunk.len() as u64 => Ok(chunk.slice((start - first) as usize..)),
            _ => Err(ParquetError::EOF(format!("byte {start} is in no column chunk"))),
        }
    }
}

impl Length for HeldChunks {
    fn len(&self) -> u64 {
        self.0.last_key_value().map_or(0, |(start, chunk)| start + chunk.len() as u64)
    }
}

impl ChunkReader for HeldChunks {
    type T = bytes::buf::Reader<Bytes>;

    fn get_read(&self, start: u64) -> Result<Self::T> {
        Ok(self.rest(start)?.reader())
    }

    fn get_bytes(&self, start: u64, length: usize) -> Result<Bytes> {
        self.rest(start)?.get_bytes(0, length)
    }
}

/// A row group of a source file.
#[derive(Debug)]
pub struct HeldGroup {
    /// The chunks of all columns that are read.
    pub chunks: HeldChunks,
    /// Its rows, by the footer.
    pub rows: usize,
    /// The rows of each of its record batches but the last.
    pub batch_rows: usize,
    /// The columns whose chunks every reader of Iceberg can decode, by their names in the source table.
    pub columns: BTreeMap<String, HeldColumn>,
}

/// A top-level column of a [`HeldGroup`].
#[derive(Debug)]
pub struct HeldColumn {
    /// Its position in [`HeldRows::decoded`].
    pub position: usize,
    /// Its type in the file.
    pub stored: TypePtr,
    /// The chunk of each leaf, as its page headers describe it.
    pub leaves: Vec<ColumnChunkMetaData>,
}

/// The origin of a record batch that was decoded from held bytes.
#[derive(Debug)]
pub struct HeldRows {
    /// The row group, which has all of these rows.
    pub group: Arc<HeldGroup>,
    /// The position of the first row in the group.
    pub first_row: usize,
    /// The rows as the `parquet` crate decoded them, before any conversion.
    pub decoded: RecordBatch,
}

impl HeldRows {
    /// Whether the group ends with these rows.
    pub fn is_last(&self) -> bool {
        self.first_row + self.decoded.num_rows() == self.group.rows
    }

    /// Whether `given` has the decoded values of `column`, in the same types.
    pub fn has_values(&self, column: &HeldColumn, given: &ArrayRef) -> bool {
        is_same(self.decoded.column(column.position), given)
    }
}

/// The names of fields and the zones of timestamps may differ, because only a footer states them.
fn is_same(decoded: &ArrayRef, given: &ArrayRef) -> bool {
    use DataType::{List, Map, Struct, Timestamp};
    if Arc::ptr_eq(decoded, given) {
        return true;
    }
    let has_same_content = match (decoded.data_type(), given.data_type()) {
        (Struct(one), Struct(other)) => one.len() == other.len(),
        (List(_), List(_)) => decoded.as_list::<i32>().value_offsets() == given.as_list::<i32>().value_offsets(),
        (Map(..), Map(..)) => decoded.as_map().value_offsets() == given.as_map().value_offsets(),
        (Timestamp(TimeUnit::Microsecond, _), Timestamp(TimeUnit::Microsecond, _)) => {
            let micros = |array: &ArrayRef| array.as_primitive::<TimestampMicrosecondType>().values().clone();
            micros(decoded) == micros(given)
        }
        _ => return decoded == given,
    };
    has_same_content
        && decoded.len() == given.len()
        && decoded.null_count() == given.null_count()
        && (given.null_count() == 0 || decoded.nulls() == given.nulls())
        && children(decoded).iter().zip(children(given)).all(|(decoded, given)| is_same(decoded, given))
}

/// A hash of some chunks of one row group: of their bytes, and of all that the footer tells a reader about them. It does not depend
/// on the group's position in its file.
#[derive(Debug, Default)]
pub struct GroupFingerprint(Vec<u8>);

impl GroupFingerprint {
    /// Adds the chunk of the column `leaf`, whose bytes have the XXH3-128 `content`.
    pub fn add(&mut self, leaf: usize, chunk: &ColumnChunkMetaData, content: u128) {
        let statistics = chunk.statistics();
        let numbers = [
            leaf as i64,
            i64::from(matches!(chunk.compression(), Compression::ZSTD(_))),
            i64::from(chunk.file_path().is_some()),
            i64::from(chunk.encodings_mask().as_i32()),
            data_encodings(chunk).map_or(-1, |mask| mask.as_i32().into()),
            chunk.num_values(),
            chunk.compressed_size(),
            chunk.uncompressed_size(),
            chunk.dictionary_page_offset().map_or(-1, |start| chunk.data_page_offset().wrapping_sub(start)),
            statistics.and_then(|known| known.null_count_opt()).map_or(-1, u64::cast_signed),
            i64::from(statistics.is_some_and(|known| known.min_is_exact())),
            i64::from(statistics.is_some_and(|known| known.max_is_exact())),
        ];
        self.0.extend(numbers.iter().flat_map(|number| number.to_le_bytes()));
        let least = statistics.and_then(|known| known.min_bytes_opt());
        let greatest = statistics.and_then(|known| known.max_bytes_opt());
        for bound in [least, greatest] {
            self.0.extend(bound.map_or(0, XxHash3_128::oneshot).to_le_bytes());
        }
        self.0.extend(content.to_le_bytes());
    }

    /// The hash of the chunks so far.
    pub fn finish(&self) -> u128 {
        XxHash3_128::oneshot(&self.0)
    }
}

/// The encodings of a chunk's data pages. A writer has a count for each, and a reader gets only a mask.
fn data_encodings(chunk: &ColumnChunkMetaData) -> Option<EncodingMask> {
    let Some(counts) = chunk.page_encoding_stats() else { return chunk.page_encoding_stats_mask().copied() };
    let of_data = counts.iter().filter(|count| count.page_type == PageType::DATA_PAGE);
    Some(EncodingMask::new_from_encodings(of_data.map(|count| &count.encoding)))
}
