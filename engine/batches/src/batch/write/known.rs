//! Reads back a data file with row groups whose sums are known, and proves these groups without decoding their chunks again.
//!
//! Suppose that a group has the carried columns `a` and `b`, and the masked column `c`. The stored footer must have the table's
//! schema. Its entries for `a` and `b`, with the bytes at their offsets, must have the fingerprint of the chunks that were decoded from
//! the source. Column `c` is decoded, and must have the expected values in their order. The file then has exactly the rows that
//! were summed on their way into it. In a packed file, the known rows are those of a piece, and the fingerprint covers all its chunks.

use std::collections::BTreeMap;

use arrow::array::RecordBatch;
use arrow::datatypes::Schema;
use skein_engine_rows::checksum::RowHasher;
use skein_engine_rows::decode::{ParquetBatches, ParquetSelection};
use skein_engine_rows::held::{GroupFingerprint, HeldChunks};
use skein_engine_storage::failure::OrInternal;
use skein_engine_storage::files::chunk_range;
use skein_model::data_plane::{Failure, StagedFile};
use skein_model::plan::carried::ProvenRows;
use skein_model::sums::Sum128;
use twox_hash::XxHash3_128;

use super::layout::Layout;
use super::read_back::{Found, Reading, sum_batches};
use super::sink::file_format;
use crate::batch::failures::OrRefused;
use crate::batch::work::Work;

/// Bytes of a chunk that are hashed at once. They stay in the processor's cache.
const BLOCK_BYTES: usize = 128 << 10;

/// Whole row groups of a file that follow each other.
#[derive(Debug)]
pub(crate) struct KnownRows {
    /// The position of their first row in the file.
    pub(crate) first_row: u64,
    /// Its fingerprint covers the chunks of all columns but the `encoded` ones.
    pub(crate) sums: ProvenRows,
    /// The columns that must be decoded, ascending. Only a single row group has any.
    pub(crate) encoded: Vec<usize>,
    /// The [`OrderedDigest`] of these columns, which is 0 if there are none.
    pub(crate) digest: u128,
}

/// The known rows of files in their order, by location. A file without any has no entry.
pub(crate) type KnownFiles = BTreeMap<String, Vec<KnownRows>>;

/// A hash of rows that depends on their order, and not on how they are divided into record batches.
pub(super) struct OrderedDigest {
    hasher: RowHasher,
    hashes: Vec<u128>,
    digest: Option<XxHash3_128>,
}

impl OrderedDigest {
    /// A digest of record batches that have only these `columns` of `schema`.
    pub(super) fn new(work: &Work<'_>, schema: &Schema, columns: &[usize]) -> Result<Self, Failure> {
        let schema = schema.project(columns).or_internal("choosing columns")?;
        let hasher = RowHasher::new(&schema, &Vec::from_iter(0..columns.len())).or_refused(work)?;
        Ok(Self { hasher, hashes: Vec::new(), digest: None })
    }

    pub(super) fn add(&mut self, work: &Work<'_>, rows: &RecordBatch) -> Result<(), Failure> {
        self.hasher.hash(rows, &mut self.hashes).or_refused(work)?;
        let bytes: Vec<[u8; 16]> = self.hashes.iter().map(|hash| hash.to_le_bytes()).collect();
        self.digest.get_or_insert_with(XxHash3_128::new).write(bytes.as_flattened());
        Ok(())
    }

    pub(super) fn finish(&self) -> u128 {
        self.digest.as_ref().map_or(0, XxHash3_128::finish_128)
    }
}

/// A row group of the file, and the position of its known rows, if it has any.
struct Group {
    number: usize,
    rows: u64,
    known: Option<usize>,
}

/// The result of reading one row group, or the sum of several.
#[derive(Default, PartialEq)]
struct Findings {
    rows: u64,
    /// The fingerprint of the chunks that were not decoded.
    fingerprint: u128,
    digest: u128,
}

/// Reads `file` in one pass. Returns the sums of all its rows, or fails if it does not have the `known` ones.
pub(super) fn read_back(
    work: &Work<'_>,
    file: &StagedFile,
    known: &[KnownRows],
    layout: &Layout,
) -> Result<ProvenRows, Failure> {
    let reading = Reading::at(work, &file.location)?;
    let metadata = &reading.selection().metadata;
    if !file_format(work)?.has_schema(metadata.file_metadata().schema()) {
        return Err(reading.changed("it has other columns"));
    }
    let mut groups = Vec::new();
    let mut first_row = 0_u64;
    for (number, group) in metadata.row_groups().iter().enumerate() {
        let rows = u64::try_from(group.num_rows()).map_err(|error| reading.changed(error))?;
        let before = known.partition_point(|known| known.first_row <= first_row).checked_sub(1);
        let known = before.filter(|at| first_row - known[*at].first_row < known[*at].sums.rows.rows);
        groups.push(Group { number, rows, known });
        first_row = first_row.saturating_add(rows);
    }
    if first_row != file.rows || u64::try_from(metadata.file_metadata().num_rows()) != Ok(file.rows) {
        return Err(reading.changed("its footer has another number of rows than were written"));
    }
    let chunks = metadata.row_groups().iter().flat_map(|group| group.columns());
    reading.opened().will_read(chunks.map(|chunk| vec![chunk_range(chunk)]));
    let mut reading = reading.comparing_with(file);

    let read = |reading: &Reading<'_>, group: &Group| {
        read_group(work, reading, group, group.known.map(|at| &known[at]), layout)
    };
    let held = groups.iter().map(|group| held_bytes(reading.selection(), group, known)).collect();
    let read: Result<Vec<_>, Failure> =
        if reading.is_divisible() && fits_threads(held, work.threads, work.request.memory_bytes) {
            reading.map_row_groups(|one| read(&one, &groups[one.selection().groups[0]]))
        } else {
            groups.iter().map(|group| read(&reading, group)).collect()
        };
    let mut all = Found::nothing(work);
    let mut own = 0_u128;
    let mut fingerprint = 0_u128;
    let mut found: Vec<Findings> = known.iter().map(|_| Findings::default()).collect();
    for (group, (sums, findings)) in groups.iter().zip(read?) {
        own = own.wrapping_add(all.add(&sums));
        fingerprint = fingerprint.wrapping_add(sums.groups.0);
        if let Some(found) = group.known.map(|at| &mut found[at]) {
            found.rows += findings.rows;
            found.fingerprint = found.fingerprint.wrapping_add(findings.fingerprint);
            found.digest = found.digest.wrapping_add(findings.digest);
        }
    }
    for (known, found) in known.iter().zip(found) {
        if found != (Findings { rows: known.sums.rows.rows, fingerprint: known.sums.groups.0, digest: known.digest }) {
            let first = known.first_row + 1;
            return Err(reading.changed(format!("the row group that begins with row {first} is not as it was written")));
        }
        own = own.wrapping_add(all.add(&known.sums));
    }
    reading.compare_bytes()?;
    Ok(ProvenRows { groups: Sum128(fingerprint), ..all.into_proven(Sum128(own)) })
}

/// The bytes of the chunks of `group` that are decoded, which are in memory together.
fn held_bytes(selection: &ParquetSelection, group: &Group, known: &[KnownRows]) -> u64 {
    let schema = selection.metadata.file_metadata().schema_descr();
    let decoded = group.known.map_or(&selection.positions, |at| &known[at].encoded);
    let mut bytes = 0_u64;
    for (leaf, chunk) in selection.metadata.row_group(group.number).columns().iter().enumerate() {
        if decoded.binary_search(&schema.get_column_root_idx(leaf)).is_ok() {
            bytes = bytes.saturating_add(chunk.compressed_size().unsigned_abs());
        }
    }
    bytes
}

/// Whether half of the `memory` suffices if each thread has one of the row groups, of which so many bytes are `held`.
pub(crate) fn fits_threads(mut held: Vec<u64>, threads: usize, memory: u64) -> bool {
    held.sort_unstable();
    held.into_iter().rev().take(threads).fold(0, u64::saturating_add) <= memory / 2
}

/// Hashes every chunk, and decodes those that are not known by their bytes. The sums have the fingerprint of all chunks, and the
/// group's rows unless they are known.
fn read_group(
    work: &Work<'_>,
    reading: &Reading<'_>,
    group: &Group,
    known: Option<&KnownRows>,
    layout: &Layout,
) -> Result<(ProvenRows, Findings), Failure> {
    let selection = reading.selection();
    let schema = selection.metadata.file_metadata().schema_descr();
    let decoded = known.map_or(&selection.positions, |known| &known.encoded);
    let mut of_all = GroupFingerprint::default();
    let mut of_undecoded = GroupFingerprint::default();
    let mut held = BTreeMap::new();
    let mut block = vec![0; BLOCK_BYTES];
    for (leaf, chunk) in selection.metadata.row_group(group.number).columns().iter().enumerate() {
        work.cancel.check()?;
        let range = chunk_range(chunk);
        if decoded.binary_search(&schema.get_column_root_idx(leaf)).is_ok() {
            let bytes = reading.opened().range(range.clone()).map_err(|error| reading.changed(error))?;
            of_all.add(leaf, chunk, XxHash3_128::oneshot(&bytes));
            held.insert(range.start, bytes);
            continue;
        }
        let mut content = XxHash3_128::new();
        for start in range.clone().step_by(BLOCK_BYTES) {
            let block = &mut block[..(range.end - start).min(BLOCK_BYTES as u64) as usize];
            reading.opened().read_exact_at(block, start).map_err(|error| reading.changed(error))?;
            content.write(block);
        }
        of_all.add(leaf, chunk, content.finish_128());
        of_undecoded.add(leaf, chunk, content.finish_128());
    }

    let mut sums = ProvenRows::default();
    let mut findings = Findings { rows: group.rows, fingerprint: of_undecoded.finish(), digest: 0 };
    if !decoded.is_empty() {
        let own = ParquetSelection { groups: vec![group.number], positions: decoded.clone(), ..selection.clone() };
        let mut batches = ParquetBatches::new(HeldChunks::new(held), own, 0);
        let batches = std::iter::from_fn(|| batches.next_batch().map_err(|error| reading.changed(error)).transpose());
        if known.is_some() {
            let mut digest = OrderedDigest::new(work, &Schema::new(selection.fields.clone()), decoded)?;
            for batch in batches {
                digest.add(work, &batch?)?;
            }
            findings.digest = digest.finish();
        } else {
            sums = sum_batches(work, batches, layout)?;
        }
    }
    sums.groups = Sum128(of_all.finish());
    Ok((sums, findings))
}
