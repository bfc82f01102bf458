//! A Parquet file that is made of the row groups of others, which have the same format.

use std::collections::BTreeMap;
use std::io::Write;

use parquet::column::writer::ColumnCloseResult;
use parquet::errors::{ParquetError, Result};
use parquet::file::metadata::{PageIndexPolicy, ParquetMetaData, ParquetMetaDataOptions, ParquetMetaDataReader};
use parquet::file::page_index::column_index::ColumnIndexMetaData;
use parquet::file::reader::ChunkReader;
use parquet::file::writer::SerializedFileWriter;

use super::FileFormat;
use super::nans::{entry_of, nan_value_counts};

/// The footer of a file, with all that its copy needs.
///
/// # Errors
/// It cannot be read.
pub fn footer_to_copy(file: &impl ChunkReader) -> Result<ParquetMetaData> {
    let options = ParquetMetaDataOptions::new().with_encoding_stats_as_mask(false);
    let reader = ParquetMetaDataReader::new().with_metadata_options(Some(options));
    reader.with_page_index_policy(PageIndexPolicy::Optional).parse_and_finish(file)
}

/// Copies row groups as they are encoded.
pub struct JoinedFile<W: Write + Send> {
    file: SerializedFileWriter<W>,
    nans: BTreeMap<i32, u64>,
}

impl<W: Write + Send> JoinedFile<W> {
    /// Begins a file in `sink`.
    ///
    /// # Errors
    /// The sink refuses.
    pub fn new(sink: W, format: &FileFormat) -> Result<Self> {
        Ok(Self { file: format.begin(sink)?, nans: BTreeMap::new() })
    }

    /// Appends all row groups of a file.
    ///
    /// # Errors
    /// It has other columns or cannot be read, or the sink refuses.
    pub fn append(&mut self, piece: &impl ChunkReader, footer: &ParquetMetaData) -> Result<()> {
        let unsigned =
            |number: i64| u64::try_from(number).map_err(|_| ParquetError::General("a count is negative".to_owned()));
        for (number, group) in footer.row_groups().iter().enumerate() {
            let mut copy = self.file.next_row_group()?;
            for (leaf, chunk) in group.columns().iter().enumerate() {
                let bounds = footer.column_index().and_then(|index| index.get(number)?.get(leaf));
                let offsets = footer.offset_index().and_then(|index| index.get(number)?.get(leaf));
                let close = ColumnCloseResult {
                    bytes_written: unsigned(chunk.compressed_size())?,
                    rows_written: unsigned(group.num_rows())?,
                    metadata: chunk.clone(),
                    bloom_filter: None,
                    column_index: bounds.filter(|bounds| !matches!(bounds, ColumnIndexMetaData::NONE)).cloned(),
                    offset_index: offsets.cloned(),
                };
                copy.append_column(piece, close)?;
            }
            copy.close()?;
        }
        for (id, count) in nan_value_counts(footer.file_metadata()) {
            *self.nans.entry(id).or_default() += count;
        }
        Ok(())
    }

    /// Writes the footer, and gives the sink back.
    ///
    /// # Errors
    /// The sink refuses.
    pub fn finish(mut self) -> Result<W> {
        if let Some(counts) = entry_of(&self.nans) {
            self.file.append_key_value_metadata(counts);
        }
        self.file.into_inner()
    }
}
