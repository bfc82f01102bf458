//! Merges the sorted runs of a unit into data files, with one block of each run in memory.

use std::cmp::Ordering;
use std::collections::BinaryHeap;
use std::collections::binary_heap::PeekMut;
use std::rc::Rc;

use arrow::array::RecordBatch;
use bytes::Bytes;
use skein_engine_storage::failure::{OrFailure, OrInternal};
use skein_engine_storage::files::Unsynced;
use skein_engine_storage::threads::map_on_threads;
use skein_model::connection::is_object;
use skein_model::data_plane::{BatchRequest, Failure, StagedFile};
use skein_model::plan::PlanTarget;
use skein_model::plan::pack::Pack;
use skein_model::plan::write_properties::WriteProperties;

use super::concatenate::join_each;
use super::cuts::{Cut, Share};
use super::input::UnitRuns;
use crate::batch::runs::block::{BlockDecoder, StoredBlock};
use crate::batch::runs::gather::{BlockRows, gather};
use crate::batch::runs::run_file::{Block, RunFile, block_decoder};
use crate::batch::runs::strings::{HEAD_BYTES, head_of};
use crate::batch::work::Work;
use crate::batch::write::{FileNumbers, Sink};

/// Blocks that are fetched ahead take this part of the batch's memory.
const FETCHED_SHARE: u64 = 8;
/// Most bytes of one request.
const MAX_FETCH_BYTES: u64 = 2 << 20;
/// A decoded block is usually less than so many times as large as the stored one.
const DECODED_FACTOR: u64 = 4;
/// Bytes of merged rows that are encoded at once.
const OUTPUT_BYTES: usize = 8 << 20;

/// This part's share of the unit's files. Several threads each merge a range of keys, and the pieces of a file are then joined.
pub(super) fn merge(
    work: &Work<'_>,
    pack: Pack,
    staged: &[&StagedFile],
) -> Result<(Vec<StagedFile>, Unsynced), Failure> {
    let target = &work.plan().target;
    let input = UnitRuns::open(work, pack, staged)?;
    let (sample_rows, sample_bytes) = input.sample();
    let file_rows = (target.file_bytes.saturating_mul(sample_rows) / sample_bytes.max(1)).max(1);
    let Some(share) = input.share(file_rows) else { return Ok((Vec::new(), Unsynced::new(work.files))) };
    // The size of rows is known only from a sample.
    let most_bytes = target.file_bytes / 4 * 7;
    let write = |work: &Work<'_>, share: &Share, numbers: FileNumbers| {
        let sink = Sink::of_ordered_rows(work, input.rows() / input.partitions_about(), most_bytes)?;
        let mut sink = sink.numbered(numbers);
        merge_share(work, input.runs(), share, &mut sink)?;
        sink.finish()
    };
    let runs: Vec<&[Block]> = input.runs().into_iter().map(|(_, blocks)| blocks).collect();
    let threads = work.threads.min(threads_within(work.request.memory_bytes, &runs));
    if threads < 2 || !can_join_cheaply(target) {
        return write(work, &share, FileNumbers::ALL);
    }
    let shares: Vec<(u32, Share)> = (1..).zip(share.divided(&runs, threads)).collect();
    // The joined files have the first number of each step.
    let step = u32::try_from(shares.len() + 1).expect("a batch has few threads");
    let request =
        BatchRequest { memory_bytes: work.request.memory_bytes / shares.len() as u64, ..work.request.clone() };
    let within = Work { request: &request, ..*work };
    let written =
        map_on_threads(threads, &shares, |(first, own)| write(&within, own, FileNumbers { first: *first, step }));

    let mut unsynced = Unsynced::new(work.files);
    let mut all_pieces: Vec<Vec<StagedFile>> = Vec::new();
    for ((_, own), written) in shares.iter().zip(written) {
        let (files, own_unsynced) = written?;
        unsynced.absorb(own_unsynced).or_failure("writing a data file", &target.location)?;
        let mut may_continue = !share.file_ends.contains(&own.start);
        for file in files {
            let continues = |pieces: &&mut Vec<StagedFile>| {
                let bytes: u64 = pieces.iter().map(|piece| piece.bytes).sum();
                may_continue && pieces[0].partition == file.partition && bytes + file.bytes <= most_bytes
            };
            match all_pieces.last_mut().filter(continues) {
                Some(pieces) => pieces.push(file),
                None => all_pieces.push(vec![file]),
            }
            may_continue = false;
        }
    }
    let all_pieces: Vec<Vec<&StagedFile>> = all_pieces.iter().map(|pieces| pieces.iter().collect()).collect();
    let files = join_each(work, &all_pieces, FileNumbers { first: 0, step }, &mut unsynced)?;
    Ok((files, unsynced))
}

/// Each thread holds its output and a block of every run. Together they may take half of the batch's memory.
fn threads_within(memory_bytes: u64, runs: &[&[Block]]) -> usize {
    let largest = |blocks: &&[Block]| blocks.iter().map(|block| block.bytes.end - block.bytes.start).max();
    let blocks_bytes: u64 = runs.iter().filter_map(largest).map(|bytes| bytes * DECODED_FACTOR).sum();
    let output_bytes = (OUTPUT_BYTES as u64)
        .min(runs.iter().copied().flatten().map(|block| block.bytes.end - block.bytes.start).sum());
    usize::try_from(memory_bytes / 2 / (blocks_bytes + output_bytes).max(1)).unwrap_or(usize::MAX)
}

/// Bloom filters are not copied with row groups, and joining files in a store would move every byte twice more.
fn can_join_cheaply(target: &PlanTarget) -> bool {
    !is_object(&target.location) && WriteProperties(&target.properties).bloom_filters().next().is_none()
}

/// Writes all rows of one scratch file in their order.
pub(super) fn merge_all(work: &Work<'_>, scratch: &StagedFile, sink: &mut Sink<'_>) -> Result<(), Failure> {
    let file = RunFile::open(work, scratch)?;
    let runs = file.index.runs.iter().map(|run| (&file, run.as_slice())).collect();
    merge_share(work, runs, &Share { start: Cut::default(), file_ends: Vec::new(), end: None }, sink)
}

fn merge_share(
    work: &Work<'_>,
    runs: Vec<(&RunFile<'_>, &[Block])>,
    share: &Share,
    sink: &mut Sink<'_>,
) -> Result<(), Failure> {
    let mut merger = Merger::new(work, runs, share)?;
    for file_end in share.file_ends.iter().map(Some).chain([share.end.as_ref()]) {
        merger.write_until(file_end, &mut |rows| sink.write(rows))?;
        sink.close_all()?;
    }
    Ok(())
}

/// Reads the blocks of a run, several with one request.
struct RunReader<'a> {
    file: &'a RunFile<'a>,
    /// Those that are not read yet.
    blocks: &'a [Block],
    /// The rows of the run before them.
    position: u64,
    /// The bytes of the first of them.
    fetched: Bytes,
    fetch_bytes: u64,
}

impl RunReader<'_> {
    /// The position of the next block's first row, and its rows.
    fn next(&mut self, decoder: &mut BlockDecoder) -> Result<Option<(u64, StoredBlock)>, Failure> {
        let Some((block, rest)) = self.blocks.split_first() else { return Ok(None) };
        if self.fetched.is_empty() {
            let ahead = rest.iter().take_while(|later| later.bytes.end - block.bytes.start <= self.fetch_bytes);
            self.fetched = self.file.fetch(block.bytes.start..ahead.last().unwrap_or(block).bytes.end)?;
        }
        let length = usize::try_from(block.bytes.end - block.bytes.start).expect("it was fetched");
        let rows = self.file.decode(decoder, block, self.fetched.split_to(length))?;
        let position = self.position;
        self.blocks = rest;
        self.position += block.rows;
        Ok(Some((position, rows)))
    }
}

/// The next row of a run.
struct Cursor<'a> {
    reader: RunReader<'a>,
    run: usize,
    block: Rc<StoredBlock>,
    /// The [head](head_of) of each of its keys.
    heads: Vec<u128>,
    /// The position of its first row in the run.
    position: u64,
    row: usize,
    /// The number of the output that has the block, and its place there.
    in_output: Option<(u64, usize)>,
}

impl<'a> Cursor<'a> {
    /// The first row from `start` on, if there is one.
    fn at(
        mut reader: RunReader<'a>,
        run: usize,
        start: &Cut,
        decoder: &mut BlockDecoder,
    ) -> Result<Option<Self>, Failure> {
        while let [block, next, ..] = reader.blocks
            && (next.first_key.as_slice(), run, reader.position + block.rows) <= start.place()
        {
            reader.position += block.rows;
            reader.blocks = &reader.blocks[1..];
        }
        let Some((position, block)) = reader.next(decoder)? else { return Ok(None) };
        let heads = block.keys().heads();
        let mut cursor = Self { reader, run, block: Rc::new(block), heads, position, row: 0, in_output: None };
        let skipped = cursor.rows_before(start.place());
        Ok(cursor.advance(skipped, decoder)?.then_some(cursor))
    }

    fn place(&self, row: usize) -> (&[u8], usize, u64) {
        (self.block.keys().string(row), self.run, self.position + row as u64)
    }

    /// How many of the block's next rows come before `limit`. Mostly these are few, so the search widens from the first.
    fn rows_before(&self, limit: (&[u8], usize, u64)) -> usize {
        let left = self.heads.len() - self.row;
        let is_before = |offset: usize| self.place(self.row + offset) < limit;
        let (mut low, mut high) = (0, 1);
        while high <= left && is_before(high - 1) {
            (low, high) = (high, high * 2);
        }
        high = (high - 1).min(left);
        while low < high {
            let middle = low.midpoint(high);
            if is_before(middle) { low = middle + 1 } else { high = middle }
        }
        low
    }

    /// Passes rows of the block. False at the end of the run.
    fn advance(&mut self, rows: usize, decoder: &mut BlockDecoder) -> Result<bool, Failure> {
        self.row += rows;
        if self.row < self.heads.len() {
            return Ok(true);
        }
        let Some((position, block)) = self.reader.next(decoder)? else { return Ok(false) };
        self.position = position;
        self.heads = block.keys().heads();
        self.block = Rc::new(block);
        self.row = 0;
        self.in_output = None;
        Ok(true)
    }
}

/// A cursor with all that most comparisons need, so that they do not leave the heap's own memory.
struct HeapEntry<'a> {
    head: u128,
    is_key_long: bool,
    run: usize,
    cursor: Box<Cursor<'a>>,
}

impl<'a> HeapEntry<'a> {
    fn of(cursor: Cursor<'a>) -> Self {
        let mut entry = Self { head: 0, is_key_long: false, run: cursor.run, cursor: Box::new(cursor) };
        entry.read_key();
        entry
    }

    fn key(&self) -> &[u8] {
        self.cursor.block.keys().string(self.cursor.row)
    }

    fn read_key(&mut self) {
        self.head = self.cursor.heads[self.cursor.row];
        self.is_key_long = self.key().len() > HEAD_BYTES;
    }

    /// How many of the block's next rows have its key, and come before `end`. That has the head `end_head`.
    fn rows_of_key(&self, end: Option<&Cut>, end_head: u128) -> usize {
        if self.head < end_head {
            let mut alike = self.cursor.heads[self.cursor.row + 1..].iter().take_while(|head| **head == self.head);
            if !self.is_key_long {
                return 1 + alike.count();
            }
            if alike.next().is_none() {
                return 1;
            }
        }
        let after_key = (self.key(), self.run, u64::MAX);
        self.cursor.rows_before(end.map_or(after_key, |end| after_key.min(end.place())))
    }
}

/// The heap gives the greatest first, so the least row is the greatest entry.
impl Ord for HeapEntry<'_> {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        if self.is_key_long && self.head == other.head {
            return (other.key(), other.run).cmp(&(self.key(), self.run));
        }
        other.head.cmp(&self.head).then(other.run.cmp(&self.run))
    }
}

impl PartialOrd for HeapEntry<'_> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for HeapEntry<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for HeapEntry<'_> {}

/// Merged rows that are not encoded yet.
#[derive(Default)]
struct Output {
    number: u64,
    pieces: Vec<BlockRows>,
    /// The piece of each row.
    places: Vec<usize>,
    bytes: usize,
}

impl Output {
    fn take(&mut self, cursor: &mut Cursor<'_>, rows: usize) {
        let piece = match cursor.in_output {
            Some((number, piece)) if number == self.number => piece,
            _ => {
                self.pieces.push(BlockRows { block: Rc::clone(&cursor.block), rows: cursor.row..cursor.row });
                self.pieces.len() - 1
            }
        };
        cursor.in_output = Some((self.number, piece));
        self.pieces[piece].rows.end += rows;
        self.places.extend(std::iter::repeat_n(piece, rows));
        self.bytes += rows * cursor.block.row_bytes;
    }

    fn write(&mut self, sink: TakeRows<'_>) -> Result<(), Failure> {
        if self.places.is_empty() {
            return Ok(());
        }
        let mut next_rows = Vec::with_capacity(self.pieces.len());
        let mut rows_before = 0;
        for piece in &self.pieces {
            next_rows.push(u32::try_from(rows_before).expect("an output has few rows"));
            rows_before += piece.rows.len();
        }
        let order = self.places.drain(..).map(|piece| {
            let row = next_rows[piece];
            next_rows[piece] += 1;
            row
        });
        let rows = gather(&self.pieces, order.collect()).or_internal("merging rows")?;
        self.pieces.clear();
        self.bytes = 0;
        self.number += 1;
        sink(&rows)
    }
}

type TakeRows<'a> = &'a mut dyn FnMut(&RecordBatch) -> Result<(), Failure>;

pub(super) struct Merger<'a> {
    batch_rows: usize,
    decoder: BlockDecoder,
    cursors: BinaryHeap<HeapEntry<'a>>,
    output: Output,
}

impl<'a> Merger<'a> {
    /// A merger at the start of `share`.
    pub(super) fn new(
        work: &Work<'_>,
        runs: Vec<(&'a RunFile<'a>, &'a [Block])>,
        share: &Share,
    ) -> Result<Self, Failure> {
        let fetch_bytes = (work.request.memory_bytes / FETCHED_SHARE / runs.len() as u64).min(MAX_FETCH_BYTES);
        let mut decoder = block_decoder(&work.plan().target)?;
        let mut cursors = BinaryHeap::new();
        for (run, (file, mut blocks)) in runs.into_iter().enumerate() {
            // Blocks that begin after the share are never fetched.
            if let Some(end) = &share.end {
                blocks = &blocks[..blocks.partition_point(|block| (&block.first_key, run) <= (&end.key, end.run))];
            }
            let reader = RunReader { file, blocks, position: 0, fetched: Bytes::new(), fetch_bytes };
            cursors.extend(Cursor::at(reader, run, &share.start, &mut decoder)?.map(HeapEntry::of));
        }
        Ok(Self { batch_rows: work.batch_rows, decoder, cursors, output: Output::default() })
    }

    /// Writes the rows before `end`, or all that are left.
    pub(super) fn write_until(&mut self, end: Option<&Cut>, sink: TakeRows<'_>) -> Result<(), Failure> {
        let end_head = end.map_or(u128::MAX, |end| head_of(&end.key, end.key.len()));
        while let Some(mut least) = self.cursors.peek_mut() {
            // A run's rows with one key follow each other in the result.
            let rows = least.rows_of_key(end, end_head);
            if rows == 0 {
                break;
            }
            self.output.take(&mut least.cursor, rows);
            if least.cursor.advance(rows, &mut self.decoder)? {
                least.read_key();
            } else {
                PeekMut::pop(least);
            }
            if self.output.places.len() >= self.batch_rows || self.output.bytes >= OUTPUT_BYTES {
                self.output.write(sink)?;
            }
        }
        self.output.write(sink)
    }
}
