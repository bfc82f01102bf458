//! Parquet files from Arrow batches, made for the least work a row.
//!
//! In: batches of one schema, a sink of bytes. Out: a Parquet file: dictionary or plain pages of format version 1, zstd,
//! chunk statistics, counts of NaN. Holds: [`FileEncoder`]. Not here: names, durability and partitions of files (`sink`), reading (the
//! `parquet` crate alone: what is written here is read back by code that shares nothing with it).
//!
//! The `parquet` crate writes footers, page headers, columns with Bloom filters or page bounds, and columns that contain times or
//! UUIDs. The others are encoded here, because its writer works value by value. Here, levels are computed for a batch at once,
//! short strings are looked up without branches on their lengths, a column whose dictionary would not pay is recognised within
//! its first page, and least and greatest values are taken from the dictionary.

mod bounds;
mod carried;
mod choice;
mod chunk;
mod codec;
mod dictionary;
mod file;
mod finished;
mod hybrid;
mod joined;
mod levels;
mod nans;
mod page;
#[cfg(test)]
mod tests;
mod values;

use arrow::array::RecordBatch;
use arrow::datatypes::SchemaRef;

pub use carried::CarriedGroup;
pub use codec::Codec;
pub use file::{FileEncoder, FileFormat};
pub use joined::{JoinedFile, footer_to_copy};
pub use nans::nan_entry;
pub use nans::nan_value_counts;

/// Bytes of a data page before compression at which it is closed: enough for zstd to find repetitions, little enough for
/// readers that decode whole pages.
const PAGE_BYTES: usize = 1024 * 1024;

/// Values of a page of dictionary indexes, which take two bytes or less each.
const PAGE_VALUES: usize = 128 * 1024;

/// Bytes of distinct values at which a dictionary is given up: more would not stay in a processor's cache, neither here
/// nor in readers.
const DICTIONARY_BYTES: usize = 1024 * 1024;

/// One Parquet file of `batches` in memory, for measuring the encoder by itself.
///
/// # Errors
/// A type has no form in Parquet, or zstd has no such level.
pub fn encode_file(schema: &SchemaRef, batches: &[RecordBatch], zstd_level: u8) -> parquet::errors::Result<Vec<u8>> {
    let mut codec = Codec::new(zstd_level)?;
    let mut format = FileFormat::new(schema, &codec, batches.iter().map(|batch| batch.num_rows() as u64).sum())?;
    let mut encoder = FileEncoder::new(Vec::new(), &format)?;
    for batch in batches {
        encoder.write(batch, &mut format, &mut codec)?;
    }
    encoder.finish(&mut format, &mut codec)
}
