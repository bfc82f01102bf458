//! Describes a column chunk by its page headers, so that a new footer repeats no claim of the source's footer.

#![expect(deprecated, reason = "the library's newer types for page headers are private")]

use std::ops::Range;

use bytes::Bytes;
use parquet::basic::{Encoding, PageType};
use parquet::file::metadata::{ColumnChunkMetaData, PageEncodingStats};
use parquet::format::{self, PageHeader};
use parquet::thrift::{TCompactOutputProtocol, TSerializable};
use skein_engine_storage::files::chunk_range;
use thrift::TConfiguration;
use thrift::protocol::TCompactInputProtocol;

use super::portable;
use super::used_keys::uses_whole_dictionary;
use crate::schema::decoding::{DecodeFailure, damaged};

/// The bytes of a chunk that are compressed on trial. Smaller chunks add too little to a file to be worth it.
const SAMPLE_BYTES: usize = 16 << 10;

/// The chunk without the statistics in its page headers, by which readers skip pages. A page's CRC covers only its body. Pages are
/// moved within the chunk, which may be large. From a damaged page on, the bytes are left to the decoder.
pub(super) fn without_statistics(chunk: Bytes) -> Result<Bytes, DecodeFailure> {
    let mut bytes = Vec::from(chunk);
    let mut read = 0;
    let mut written = 0;
    while let Some((mut header, body)) = page_at(&bytes, read) {
        if header.data_page_header.as_mut().and_then(|page| page.statistics.take()).is_some() {
            let mut shorter = Vec::new();
            header.write_to_out_protocol(&mut TCompactOutputProtocol::new(&mut shorter)).map_err(damaged)?;
            read = body.start - shorter.len();
            bytes[read..body.start].copy_from_slice(&shorter);
        }
        if written < read {
            bytes.copy_within(read..body.end, written);
        }
        written += body.end - read;
        read = body.end;
    }
    bytes.drain(written..read);
    Ok(bytes.into())
}

/// The metadata of the chunk with these `bytes`, without statistics. `None` if its pages have to be encoded again.
pub(super) fn carriable(chunk: &ColumnChunkMetaData, bytes: &Bytes) -> Option<ColumnChunkMetaData> {
    let described = describe(chunk, bytes)?;
    let is_fit = portable::has_known_encodings(&described) && !is_badly_compressed(&described, bytes);
    (is_fit && uses_whole_dictionary(&described, bytes)?).then_some(described)
}

/// `None` unless the bytes are data pages of version 1, perhaps after a dictionary. The headers of version 2 have counts of rows and
/// nulls, which readers rely on and the decoder does not check.
fn describe(chunk: &ColumnChunkMetaData, bytes: &[u8]) -> Option<ColumnChunkMetaData> {
    let mut counts: Vec<PageEncodingStats> = Vec::new();
    let mut values = 0;
    let mut uncompressed = 0;
    let mut dictionary_bytes = 0;
    let mut read = 0;
    while read < bytes.len() {
        let (header, body) = page_at(bytes, read)?;
        uncompressed += (body.start - read) as i64 + i64::from(header.uncompressed_page_size);
        read = body.end;
        let (page_type, encoding) = match (header.type_, header.data_page_header, header.dictionary_page_header) {
            (format::PageType::DICTIONARY_PAGE, _, Some(page)) if counts.is_empty() => {
                dictionary_bytes = read as i64;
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

/// The header of the page at `start`, and the place of its body.
fn page_at(chunk: &[u8], start: usize) -> Option<(PageHeader, Range<usize>)> {
    let mut rest = &chunk[start..];
    // A damaged length must not allocate without bound.
    let most = Some(rest.len());
    let limits = TConfiguration::builder().max_container_size(most).max_string_size(most).build().ok()?;
    let header = PageHeader::read_from_in_protocol(&mut TCompactInputProtocol::with_config(&mut rest, limits)).ok()?;
    let length = usize::try_from(header.compressed_page_size).ok().filter(|length| *length <= rest.len())?;
    let body = chunk.len() - rest.len();
    Some((header, body..body + length))
}

/// Whether the chunk was hardly compressed, although it can be. Random numbers and packed dictionary keys cannot.
fn is_badly_compressed(chunk: &ColumnChunkMetaData, bytes: &[u8]) -> bool {
    if bytes.len() < SAMPLE_BYTES || chunk.compressed_size() < chunk.uncompressed_size() / 10 * 9 {
        return false;
    }
    let sample = &bytes[(bytes.len() - SAMPLE_BYTES) / 2..][..SAMPLE_BYTES];
    !zstd::bulk::compress(sample, 1).is_ok_and(|again| again.len() > SAMPLE_BYTES / 4 * 3)
}
