//! Describes a column chunk by its page headers, so that a new footer repeats no claim of the source's footer.

#![expect(deprecated, reason = "the library's newer types for page headers are private")]

use parquet::basic::{Compression, Encoding, PageType};
use parquet::file::metadata::{ColumnChunkMetaData, PageEncodingStats};
use parquet::format::{self, PageHeader};
use parquet::thrift::TSerializable;
use skein_engine_storage::files::chunk_range;
use thrift::TConfiguration;
use thrift::protocol::TCompactInputProtocol;

use super::portable;

/// The bytes of a chunk that are compressed on trial. Smaller chunks add too little to a file to be worth it.
const SAMPLE_BYTES: usize = 16 << 10;

/// The metadata of the chunk with these `bytes`, without statistics. `None` if it has to be encoded again.
pub(super) fn carriable(chunk: &ColumnChunkMetaData, bytes: &[u8]) -> Option<ColumnChunkMetaData> {
    if !matches!(chunk.compression(), Compression::ZSTD(_)) || chunk.file_path().is_some_and(|path| !path.is_empty()) {
        return None;
    }
    let described = describe(chunk, bytes)?;
    (portable::has_known_encodings(&described) && !is_badly_compressed(&described, bytes)).then_some(described)
}

/// `None` unless the bytes are data pages of version 1, perhaps after a dictionary. The headers of version 2 have counts of rows and
/// nulls, which readers rely on and the decoder does not check.
fn describe(chunk: &ColumnChunkMetaData, bytes: &[u8]) -> Option<ColumnChunkMetaData> {
    let mut counts: Vec<PageEncodingStats> = Vec::new();
    let mut values = 0;
    let mut uncompressed = 0;
    let mut dictionary_bytes = 0;
    let mut rest = bytes;
    while !rest.is_empty() {
        let before = rest.len();
        let header = read_header(&mut rest)?;
        uncompressed += (before - rest.len()) as i64 + i64::from(header.uncompressed_page_size);
        rest = rest.get(usize::try_from(header.compressed_page_size).ok()?..)?;
        let (page_type, encoding) = match (header.type_, header.data_page_header, header.dictionary_page_header) {
            (format::PageType::DICTIONARY_PAGE, _, Some(page)) if counts.is_empty() => {
                dictionary_bytes = (before - rest.len()) as i64;
                (PageType::DICTIONARY_PAGE, page.encoding)
            }
            (format::PageType::DATA_PAGE, Some(page), _) if page.num_values > 0 => {
                let has_known_levels = |most: i16, encoding| most == 0 || encoding == format::Encoding::RLE;
                if !has_known_levels(chunk.column_descr().max_def_level(), page.definition_level_encoding)
                    || !has_known_levels(chunk.column_descr().max_rep_level(), page.repetition_level_encoding)
                {
                    return None;
                }
                values += i64::from(page.num_values);
                (PageType::DATA_PAGE, page.encoding)
            }
            _ => return None,
        };
        let encoding = portable::VALUE_ENCODINGS.into_iter().find(|known| *known as i32 == encoding.0)?;
        match counts.iter_mut().find(|known| known.page_type == page_type && known.encoding == encoding) {
            Some(known) => known.count += 1,
            None => counts.push(PageEncodingStats { page_type, encoding, count: 1 }),
        }
    }
    let start = chunk_range(chunk).start.cast_signed();
    ColumnChunkMetaData::builder(chunk.column_descr_ptr())
        .set_compression(chunk.compression())
        .set_encodings(counts.iter().map(|count| count.encoding).chain([Encoding::RLE]).collect())
        .set_page_encoding_stats(counts)
        .set_total_compressed_size(chunk.compressed_size())
        .set_total_uncompressed_size(uncompressed)
        .set_num_values(values)
        .set_dictionary_page_offset((dictionary_bytes > 0).then_some(start))
        .set_data_page_offset(start + dictionary_bytes)
        .build()
        .ok()
}

fn read_header(bytes: &mut &[u8]) -> Option<PageHeader> {
    // A damaged length must not allocate without bound.
    let most = Some(bytes.len());
    let limits = TConfiguration::builder().max_container_size(most).max_string_size(most).build().ok()?;
    PageHeader::read_from_in_protocol(&mut TCompactInputProtocol::with_config(bytes, limits)).ok()
}

/// Whether the chunk was hardly compressed, although it can be. Random numbers and packed dictionary keys cannot.
fn is_badly_compressed(chunk: &ColumnChunkMetaData, bytes: &[u8]) -> bool {
    if bytes.len() < SAMPLE_BYTES || chunk.compressed_size() < chunk.uncompressed_size() / 10 * 9 {
        return false;
    }
    let sample = &bytes[(bytes.len() - SAMPLE_BYTES) / 2..][..SAMPLE_BYTES];
    !zstd::bulk::compress(sample, 1).is_ok_and(|again| again.len() > SAMPLE_BYTES / 4 * 3)
}
