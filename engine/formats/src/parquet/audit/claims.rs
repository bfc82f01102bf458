//! Reads what a file's footer and page indexes claim about its values.

#![expect(deprecated, reason = "the library's newer types hide the old bounds of a chunk that also has new ones")]

use std::ops::Range;

use bytes::Bytes;
use parquet::format::{BoundaryOrder, ColumnChunk, ColumnIndex, FileMetaData, OffsetIndex};
use parquet::schema::types::{ColumnDescriptor, SchemaDescriptor};
use parquet::thrift::TSerializable;
use skein_engine_rows::extremes::ValueSummary;
use thrift::TConfiguration;
use thrift::protocol::TCompactInputProtocol;

use super::bound::Bound;
use crate::watched::Watched;

/// The footer's length and the magic number.
const TRAILER_BYTES: u64 = 8;

/// The statistics of a column in one row group or page.
#[derive(Debug, Default)]
pub(super) struct Claim {
    pub(super) rows: usize,
    nulls: Option<i64>,
    has_only_nulls: bool,
    /// Readers differ in whether they take the old or the new field, so each must hold.
    lower: Vec<Bound>,
    upper: Vec<Bound>,
}

/// The claims about a column in one row group. Without a page index, all its rows are one page that claims nothing.
#[derive(Debug)]
pub(super) struct ChunkClaims {
    pub(super) whole: Claim,
    pub(super) pages: Vec<Claim>,
}

impl Claim {
    /// The part of it that the values contradict.
    pub(super) fn fault(&self, found: &ValueSummary, column: &ColumnDescriptor) -> Option<&'static str> {
        let extremes = Bound::extremes(found);
        let counts_nulls = self.nulls.is_none_or(|nulls| match column.max_rep_level() {
            0 => u64::try_from(nulls) == Ok(found.nulls),
            // Writers disagree on whether an empty list counts.
            _ => nulls > 0 || found.nulls == 0,
        });
        if !counts_nulls || (self.has_only_nulls && (extremes.is_some() || found.nans > 0)) {
            return Some("a wrong count of nulls");
        }
        // Readers ignore a maximum that is NaN. With any other they skip the rows that are.
        let mut upper = self.upper.iter().filter(|bound| !bound.is_nan());
        if found.nans > 0 && upper.clone().next().is_some() {
            return Some("bounds that leave NaN out");
        }
        let [least, greatest] = extremes?;
        let encloses = self.lower.iter().all(|bound| *bound <= least) && upper.all(|bound| *bound >= greatest);
        (!encloses).then_some("bounds that leave values out")
    }
}

/// The claims about each column, by row group. None if they are malformed or contradict each other; `file` keeps an I/O error.
pub(super) fn read(file: &Watched, schema: &SchemaDescriptor) -> Option<Vec<Vec<ChunkClaims>>> {
    let end = file.length().checked_sub(TRAILER_BYTES)?;
    let length = u64::from(u32::from_le_bytes(*file.bytes(end, 4).ok()?.first_chunk()?));
    let footer: FileMetaData = decode(&file.bytes(end.checked_sub(length)?, length).ok()?)?;
    let rows = footer.row_groups.iter().try_fold(0_i64, |sum, group| sum.checked_add(group.num_rows))?;
    if rows != footer.num_rows {
        return None;
    }
    let indexes = PageIndexes::fetch(file, &footer)?;
    let mut columns = Vec::new();
    for (position, column) in schema.columns().iter().enumerate() {
        let mut chunks = Vec::new();
        for group in &footer.row_groups {
            let chunk = group.columns.get(position)?;
            let whole = of_chunk(chunk, column, group.num_rows)?;
            let pages = indexes.of_pages(chunk, column, group.num_rows)?;
            chunks.push(ChunkClaims { whole, pages });
        }
        columns.push(chunks);
    }
    Some(columns)
}

fn decode<T: TSerializable>(bytes: &[u8]) -> Option<T> {
    // A damaged length must not allocate without bound.
    let most = Some(bytes.len());
    let limits = TConfiguration::builder().max_container_size(most).max_string_size(most).build().ok()?;
    T::read_from_in_protocol(&mut TCompactInputProtocol::with_config(bytes, limits)).ok()
}

fn of_chunk(chunk: &ColumnChunk, column: &ColumnDescriptor, rows: i64) -> Option<Claim> {
    let about = chunk.meta_data.as_ref()?;
    if column.max_rep_level() == 0 && about.num_values != rows {
        return None;
    }
    let mut claim = Claim { rows: usize::try_from(rows).ok()?, ..Claim::default() };
    if let Some(statistics) = &about.statistics {
        let parse = |bytes: &Vec<u8>| Bound::parse(bytes, column);
        claim.nulls = statistics.null_count;
        claim.lower = statistics.min.iter().chain(&statistics.min_value).map(parse).collect::<Option<_>>()?;
        claim.upper = statistics.max.iter().chain(&statistics.max_value).map(parse).collect::<Option<_>>()?;
    }
    Some(claim)
}

/// The bytes of all page indexes of a file, fetched in one request.
struct PageIndexes {
    start: usize,
    bytes: Bytes,
}

/// The places of a chunk's column index and offset index. A reader needs both to skip pages.
fn index_ranges(chunk: &ColumnChunk) -> Option<[Range<usize>; 2]> {
    let range = |offset: i64, length: i32| {
        let start = usize::try_from(offset).unwrap_or(usize::MAX);
        start..start.saturating_add(usize::try_from(length).unwrap_or(usize::MAX))
    };
    Some([
        range(chunk.column_index_offset?, chunk.column_index_length?),
        range(chunk.offset_index_offset?, chunk.offset_index_length?),
    ])
}

impl PageIndexes {
    fn fetch(file: &Watched, footer: &FileMetaData) -> Option<Self> {
        let ranges = footer.row_groups.iter().flat_map(|group| &group.columns).filter_map(index_ranges).flatten();
        let all = ranges.reduce(|all, one| all.start.min(one.start)..all.end.max(one.end)).unwrap_or_default();
        Some(Self { start: all.start, bytes: file.bytes(all.start as u64, all.len() as u64).ok()? })
    }

    fn at<T: TSerializable>(&self, range: Range<usize>) -> Option<T> {
        decode(self.bytes.get(range.start - self.start..range.end - self.start)?)
    }

    fn of_pages(&self, chunk: &ColumnChunk, column: &ColumnDescriptor, rows: i64) -> Option<Vec<Claim>> {
        let Some([index, offsets]) = index_ranges(chunk) else {
            return Some(vec![Claim { rows: usize::try_from(rows).ok()?, ..Claim::default() }]);
        };
        let index: ColumnIndex = self.at(index)?;
        let offsets: OffsetIndex = self.at(offsets)?;
        let starts: Vec<i64> = offsets.page_locations.iter().map(|page| page.first_row_index).chain([rows]).collect();
        if starts[0] != 0 || !starts.is_sorted_by(|one, next| one < next) {
            return None;
        }
        let mut pages = Vec::new();
        for (page, ends) in starts.windows(2).enumerate() {
            let mut claim = Claim { rows: usize::try_from(ends[1] - ends[0]).ok()?, ..Claim::default() };
            claim.has_only_nulls = *index.null_pages.get(page)?;
            if let Some(counts) = &index.null_counts {
                claim.nulls = Some(*counts.get(page)?);
            }
            if !claim.has_only_nulls {
                claim.lower.push(Bound::parse(index.min_values.get(page)?, column)?);
                claim.upper.push(Bound::parse(index.max_values.get(page)?, column)?);
            }
            pages.push(claim);
        }
        // Readers search an ordered index by bisection.
        let filled = pages.iter().filter(|page| !page.has_only_nulls);
        let ascends = |one: &&Claim, next: &&Claim| one.lower <= next.lower && one.upper <= next.upper;
        let is_in_order = match index.boundary_order {
            BoundaryOrder::ASCENDING => filled.is_sorted_by(ascends),
            BoundaryOrder::DESCENDING => filled.rev().is_sorted_by(ascends),
            other => other == BoundaryOrder::UNORDERED,
        };
        is_in_order.then_some(pages)
    }
}
