//! One column chunk: values become pages, pages become a chunk.
//!
//! In: arrays, slice after slice. Out: the chunk's bytes and its metadata. Holds: when a page is full, and whether a
//! dictionary pays. Not here: what values and pages look like (`values`, `page`), the file round the chunk (`file`).

use arrow::array::{Array, ArrayRef};
use arrow::buffer::NullBuffer;
use arrow::datatypes::{ArrowNativeType, DataType as ArrowType};
use bytes::Bytes;
use parquet::basic::{Encoding, PageType};
use parquet::column::page::{CompressedPage, Page};
use parquet::column::writer::ColumnCloseResult;
use parquet::errors::{ParquetError, Result};
use parquet::file::metadata::{ColumnChunkMetaData, OffsetIndexBuilder, PageEncodingStats};
use parquet::file::page_index::offset_index::OffsetIndexMetaData;
use parquet::schema::types::ColumnDescPtr;

use super::bounds::Bounds;
use super::choice::{Sample, dictionary_limit, dictionary_pays, is_judged_early};
use super::codec::Content;
use super::finished::FinishedPages;
use super::levels::Leaf;
use super::page::OpenPage;
use super::values::{Dictionary, LENGTH_BYTES, Physical, ValueWriter, byte_parts};
use super::{Codec, PAGE_BYTES, PAGE_VALUES};
use crate::dictionaries;

/// Most values that are appended between two checks of the limits.
const VALUES_AT_ONCE: usize = 16 * 1024;
/// A judgement on fewer values tells nothing about the next chunk.
const TELLING_VALUES: usize = 256;
/// A page with fewer values may have twice [`PAGE_BYTES`], so that zstd finds the repetitions among long strings.
const FEW_VALUES: usize = 16 * 1024;
/// With fewer it may have four times as much: very long values can compress so well that page headers count.
const VERY_FEW_VALUES: usize = 256;
/// The largest page that indexes are turned back into.
const UNFOLDED_BYTES: usize = 4 * PAGE_BYTES;
/// With fewer bytes a row, a whole batch of a column takes a few MiB.
const LONG_ROW_BYTES: usize = 256;

/// The settings of one column chunk.
pub(super) struct ChunkOptions {
    /// The column's position among the leaves of the schema.
    pub(super) leaf: usize,
    pub(super) tries_dictionary: bool,
    pub(super) expected_rows: usize,
    /// Rows at which a page is closed.
    pub(super) page_rows: usize,
}

/// Encodes one chunk.
pub(super) struct Chunk {
    column: ColumnDescPtr,
    physical: Physical,
    page: OpenPage,
    dictionary: Option<Dictionary>,
    /// The dictionary of earlier pages, after it was given up.
    former: Option<Dictionary>,
    is_refused: bool,
    judged: bool,
    bounds: Bounds,
    pages: FinishedPages,
    plain_pages: i32,
    dictionary_pages: i32,
    uncompressed: usize,
    /// The total length of all strings or binaries. A dictionary hides it from readers that size their batches.
    unencoded: Option<usize>,
    values: usize,
    nulls: usize,
    options: ChunkOptions,
    /// The rows and the length of each data page.
    page_sizes: Vec<(usize, usize)>,
}

impl Chunk {
    /// A chunk of `column`, whose arrays have type `arrow`. Nothing for types that are not encoded here.
    pub(super) fn new(column: &ColumnDescPtr, arrow: &ArrowType, options: ChunkOptions) -> Option<Self> {
        let (physical, bounds) = Physical::of(column, arrow)?;
        Some(Self {
            column: ColumnDescPtr::clone(column),
            physical,
            page: OpenPage::new(column.max_rep_level().try_into().ok()?, column.max_def_level().try_into().ok()?),
            dictionary: if options.tries_dictionary { physical.dictionary() } else { None },
            former: None,
            is_refused: false,
            judged: false,
            bounds,
            pages: FinishedPages::default(),
            plain_pages: 0,
            dictionary_pages: 0,
            uncompressed: 0,
            unencoded: (physical == Physical::Bytes).then_some(0),
            values: 0,
            nulls: 0,
            options,
            page_sizes: Vec::new(),
        })
    }

    pub(super) fn leaf(&self) -> usize {
        self.options.leaf
    }

    /// At the chunk's end: whether a dictionary was tried and did not pay, so that the next chunk had better not try.
    pub(super) fn refuses_dictionary(&mut self, codec: &mut Codec) -> Result<bool> {
        self.judge(self.page.rows, codec)?;
        Ok(self.is_refused)
    }

    /// Bytes that the chunk has so far, about.
    pub(super) fn bytes(&self) -> usize {
        let dictionaries = self.dictionary.iter().chain(&self.former);
        let dictionaries: usize = dictionaries.map(|dictionary| dictionary.bytes(self.physical)).sum();
        let page = self.page.plain_bytes() + self.page.level_bytes() + self.page.indexes.len() * 2;
        self.pages.bytes() + page + dictionaries
    }

    /// Appends all rows of `leaf`.
    pub(super) fn append(&mut self, leaf: &Leaf<'_>, codec: &mut Codec) -> Result<()> {
        let mut from = 0;
        let Some(levels) = leaf.levels else {
            while from < leaf.array.len() {
                let count = Self::fitting(leaf.array, from);
                let nulls = self.append_values(leaf, from, count)?;
                self.page.add_rows(count, nulls.as_ref());
                self.check_limits(codec)?;
                from += count;
            }
            return Ok(());
        };
        let mut first_level = 0;
        while first_level < levels.len() {
            // Each item has a pair of levels, so that many pairs fit too. A page ends with a row, as its index demands.
            let fitting = Self::fitting(leaf.array, from);
            let end =
                if from + fitting == leaf.array.len() { levels.len() } else { levels.next_row(first_level + fitting) };
            let count = levels.items_in(first_level..end);
            let nulls = self.append_values(leaf, from, count)?;
            self.page.add_levels(levels, first_level..end, count - nulls.map_or(0, |nulls| nulls.null_count()));
            self.check_limits(codec)?;
            from += count;
            first_level = end;
        }
        Ok(())
    }

    /// Appends the values among `count` items, and returns the nulls among them.
    fn append_values(&mut self, leaf: &Leaf<'_>, from: usize, count: usize) -> Result<Option<NullBuffer>> {
        let nulls = leaf.nulls.map(|nulls| nulls.slice(from, count)).filter(|nulls| nulls.null_count() > 0);
        let writer = ValueWriter {
            physical: self.physical,
            page: &mut self.page,
            dictionary: self.dictionary.as_mut(),
            bounds: &mut self.bounds,
        };
        if !writer.append(&leaf.array.slice(from, count), nulls.as_ref()) {
            let given = leaf.array.data_type();
            return Err(ParquetError::General(format!("column {} cannot be {given}", self.column.name())));
        }
        Ok(nulls)
    }

    /// Judges the dictionary, closes the page and ends the dictionary, each when it is due.
    fn check_limits(&mut self, codec: &mut Codec) -> Result<()> {
        let has_sample = is_judged_early(self.dictionary.as_ref().map_or(0, Dictionary::len), self.dictionary_bytes());
        if (has_sample && !self.judged) || self.page_is_full() {
            self.judge(self.options.expected_rows, codec)?;
        }
        if self.page_is_full() {
            self.end_page(codec)?;
        }
        if self.dictionary_bytes() > dictionary_limit(self.physical.content()) {
            self.end_dictionary(codec)?;
        }
        Ok(())
    }

    fn dictionary_bytes(&self) -> usize {
        self.dictionary.as_ref().map_or(0, |dictionary| dictionary.bytes(self.physical))
    }

    /// Keeps the dictionary for the rows so far. Later rows are plain.
    fn end_dictionary(&mut self, codec: &mut Codec) -> Result<()> {
        self.end_page(codec)?;
        self.former = self.dictionary.take();
        Ok(())
    }

    /// How many values from `from` on may be appended before the page is looked at again.
    fn fitting(array: &ArrayRef, from: usize) -> usize {
        let mut count = (array.len() - from).min(VALUES_AT_ONCE);
        if let Some((keys, texts)) = dictionaries::parts(array) {
            let offsets = texts.value_offsets();
            let longest = || offsets.windows(2).map(|ends| ends[1].wrapping_sub(ends[0])).max().unwrap_or(0).as_usize();
            if texts.len() <= count && longest() * count <= PAGE_BYTES {
                return count;
            }
            let length = |key: &i32| {
                offsets
                    .get(key.cast_unsigned() as usize..)
                    .and_then(<[i32]>::first_chunk)
                    .map_or(0, |[from, to]| (to - from).as_usize())
            };
            while count > 1 && keys.values()[from..from + count].iter().map(length).sum::<usize>() > PAGE_BYTES {
                count /= 2;
            }
        } else if let Some((offsets, _)) = byte_parts(array) {
            while count > 1 && offsets[from + count].as_usize() - offsets[from].as_usize() > PAGE_BYTES {
                count /= 2;
            }
        }
        count
    }

    fn page_is_full(&self) -> bool {
        let page = &self.page;
        let is_counted = self.dictionary.is_some() || self.physical == Physical::Bool || page.level_bytes() > 0;
        let most_bytes = match page.values {
            ..VERY_FEW_VALUES => 4 * PAGE_BYTES,
            VERY_FEW_VALUES..FEW_VALUES => 2 * PAGE_BYTES,
            _ => PAGE_BYTES,
        };
        page.plain_bytes() >= most_bytes
            || page.rows >= self.options.page_rows
            || (is_counted && page.values >= PAGE_VALUES)
    }

    /// While the first page is open, asks whether the dictionary pays in a chunk of so many `rows`. If not, the page is made
    /// plain as if there had been none.
    fn judge(&mut self, rows: usize, codec: &mut Codec) -> Result<()> {
        let Some(dictionary) = &self.dictionary else { return Ok(()) };
        let seen = self.page.indexes.len();
        if seen == 0 || self.dictionary_pages > 0 {
            return Ok(());
        }
        self.judged = true;
        let sample = Sample {
            indexes: &self.page.indexes,
            distinct: dictionary.len(),
            dictionary_bytes: dictionary.bytes(self.physical),
            plain_bytes: dictionary.plain_bytes(&self.page.indexes, self.physical),
            expected_values: (seen.saturating_mul(rows) / self.page.rows).max(seen),
            content: self.physical.content(),
        };
        if dictionary_pays(&sample) {
            return Ok(());
        }
        self.is_refused = seen >= TELLING_VALUES;
        if sample.plain_bytes > UNFOLDED_BYTES {
            return self.end_dictionary(codec);
        }
        let indexes = std::mem::take(&mut self.page.indexes);
        dictionary.unfold(&indexes, self.physical, self.page.plain());
        dictionary.add_to(&mut self.bounds);
        self.dictionary = None;
        Ok(())
    }

    fn end_page(&mut self, codec: &mut Codec) -> Result<()> {
        let rows = self.page.rows;
        if rows == 0 {
            return Ok(());
        }
        let values = self.page.values;
        self.values += values;
        self.nulls += self.page.nulls;
        if let Some(unencoded) = &mut self.unencoded {
            *unencoded += match &self.dictionary {
                Some(Dictionary::Texts(texts)) => texts.bytes_of(&self.page.indexes),
                _ => self.page.plain_bytes() - LENGTH_BYTES * (values - self.page.nulls),
            };
        }
        let distinct = self.dictionary.as_ref().map(Dictionary::len);
        let content = if distinct.is_some() { Content::Indexes } else { self.physical.content() };
        let (compressed, size) =
            self.page.close(distinct, |bytes| (codec.compress(bytes, self.options.leaf, content), bytes.len()));
        let encoding = if distinct.is_some() { Encoding::RLE_DICTIONARY } else { Encoding::PLAIN };
        let page = Page::DataPage {
            buf: Bytes::from(compressed?),
            num_values: u32::try_from(values)
                .map_err(|_| ParquetError::General("a page has too many values".to_owned()))?,
            encoding,
            def_level_encoding: Encoding::RLE,
            rep_level_encoding: Encoding::RLE,
            statistics: None,
        };
        let spec = self.pages.add(CompressedPage::new(page, size))?;
        self.uncompressed += spec.uncompressed_size;
        self.page_sizes.push((rows, spec.compressed_size));
        if distinct.is_some() {
            self.dictionary_pages += 1
        } else {
            self.plain_pages += 1
        }
        Ok(())
    }

    /// Closes the chunk: its bytes, and what the footer says of it.
    pub(super) fn finish(mut self, codec: &mut Codec) -> Result<(FinishedPages, ColumnCloseResult)> {
        self.end_page(codec)?;
        let data_bytes = self.pages.bytes();
        if let Some(dictionary) = self.former.take().or(self.dictionary.take()) {
            dictionary.add_to(&mut self.bounds);
            let plain = dictionary.page(self.physical);
            let page = Page::DictionaryPage {
                buf: Bytes::from(codec.compress(&plain, self.options.leaf, self.physical.content())?),
                num_values: u32::try_from(dictionary.len())
                    .map_err(|_| ParquetError::General("a dictionary is too long".to_owned()))?,
                encoding: Encoding::PLAIN,
                is_sorted: false,
            };
            let spec = self.pages.add(CompressedPage::new(page, plain.len()))?;
            self.uncompressed += spec.uncompressed_size;
        }
        let head = self.pages.bytes() - data_bytes;
        let metadata = self.metadata(head, self.pages.bytes(), codec)?;
        let close = ColumnCloseResult {
            bytes_written: self.pages.bytes() as u64,
            rows_written: self.rows() as u64,
            metadata,
            bloom_filter: None,
            column_index: None,
            offset_index: (self.options.page_rows != usize::MAX).then(|| self.offset_index(head)).transpose()?,
        };
        Ok((self.pages, close))
    }

    /// The places of the data pages, which follow `head` bytes.
    fn offset_index(&self, head: usize) -> Result<OffsetIndexMetaData> {
        let mut index = OffsetIndexBuilder::new();
        let mut offset = head;
        for (rows, bytes) in self.page_sizes.iter().copied() {
            index.append_row_count(rows.try_into()?);
            index.append_offset_and_size(offset.try_into()?, bytes.try_into()?);
            offset += bytes;
        }
        Ok(index.build())
    }

    fn rows(&self) -> usize {
        self.page_sizes.iter().map(|(rows, _)| rows).sum()
    }

    /// The length of all strings, if a reader would otherwise take far too many rows at once. It is not stated for other chunks,
    /// because pyarrow 19.0.0 refuses size statistics without histograms of levels.
    fn hidden_bytes(&self) -> Option<usize> {
        self.unencoded.filter(|bytes| *bytes > 2 * self.uncompressed && *bytes >= LONG_ROW_BYTES * self.rows())
    }

    fn metadata(&self, head: usize, bytes: usize, codec: &Codec) -> Result<ColumnChunkMetaData> {
        let mut encodings = vec![Encoding::PLAIN, Encoding::RLE];
        let mut stats = Vec::new();
        if head > 0 {
            encodings.push(Encoding::RLE_DICTIONARY);
            stats.push(PageEncodingStats { page_type: PageType::DICTIONARY_PAGE, encoding: Encoding::PLAIN, count: 1 });
        }
        if self.dictionary_pages > 0 {
            let encoding = Encoding::RLE_DICTIONARY;
            stats.push(PageEncodingStats { page_type: PageType::DATA_PAGE, encoding, count: self.dictionary_pages });
        }
        if self.plain_pages > 0 {
            stats.push(PageEncodingStats {
                page_type: PageType::DATA_PAGE,
                encoding: Encoding::PLAIN,
                count: self.plain_pages,
            });
        }
        let long =
            |number: usize| i64::try_from(number).map_err(|_| ParquetError::General("a chunk is too long".to_owned()));
        ColumnChunkMetaData::builder(ColumnDescPtr::clone(&self.column))
            .set_compression(codec.compression())
            .set_encodings(encodings)
            .set_page_encoding_stats(stats)
            .set_total_compressed_size(long(bytes)?)
            .set_total_uncompressed_size(long(self.uncompressed)?)
            .set_unencoded_byte_array_data_bytes(self.hidden_bytes().map(long).transpose()?)
            .set_num_values(long(self.values)?)
            .set_dictionary_page_offset((head > 0).then_some(0))
            .set_data_page_offset(long(head)?)
            .set_statistics(self.bounds.statistics(self.nulls as u64, &self.column))
            .build()
    }
}
