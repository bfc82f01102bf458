//! Detects Parquet files that were joined, for example by `cat`. The last file's footer then points into the first file, so a reader
//! sees the rows of only one of them.

use parquet::errors::ParquetError;
use parquet::file::metadata::{ColumnChunkMetaData, ParquetMetaData};
use skein_engine_storage::files::Opened;

/// One file ends with the magic number, and the next begins with it.
const SEAM: [u8; 8] = *b"PAR1PAR1";
const MAGIC_BYTES: u64 = 4;
/// The footer's length and the magic number.
const TRAILER_BYTES: u64 = 8;

/// Fails if another Parquet file precedes the one that `metadata` describes.
///
/// The footer of a joined file has moved by the length of the files before it, so the distance from the footer to the last byte
/// that it refers to is also the offset of the seam. Padding makes such a distance too, but has no seam.
pub(super) fn refuse(file: &Opened, metadata: &ParquetMetaData) -> Result<(), ParquetError> {
    let trailer_start = file.length().saturating_sub(TRAILER_BYTES);
    let mut length = [0; 4];
    file.read_exact_at(&mut length, trailer_start)?;
    let footer_bytes = u64::from(u32::from_le_bytes(length));
    let chunks = metadata.row_groups().iter().flat_map(|group| group.columns());
    let data_end = chunks.map(end_of).fold(MAGIC_BYTES, u64::max);
    let distance = trailer_start.saturating_sub(footer_bytes).saturating_sub(data_end);
    // Older writers leave a copy of a column's metadata before the footer. So few bytes are not worth a request.
    if distance < TRAILER_BYTES + footer_bytes / 2 {
        return Ok(());
    }
    let mut found = [0; 8];
    file.read_exact_at(&mut found, distance - MAGIC_BYTES)?;
    if found == SEAM {
        let why = format!("it consists of several Parquet files, and the last one begins at byte {distance}");
        return Err(ParquetError::General(why));
    }
    Ok(())
}

/// The end of a column chunk's pages, indexes and Bloom filter.
fn end_of(chunk: &ColumnChunkMetaData) -> u64 {
    let start = chunk.dictionary_page_offset().filter(|offset| *offset > 0).unwrap_or(chunk.data_page_offset());
    let others = [
        chunk.column_index_offset().zip(chunk.column_index_length()),
        chunk.offset_index_offset().zip(chunk.offset_index_length()),
        chunk.bloom_filter_offset().zip(chunk.bloom_filter_length()),
    ];
    let ends = others.into_iter().flatten().map(|(offset, length)| offset.saturating_add(i64::from(length)));
    u64::try_from(ends.fold(start.saturating_add(chunk.compressed_size()), i64::max)).unwrap_or(0)
}
