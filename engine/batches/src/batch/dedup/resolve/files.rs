//! The files of a resolving batch, with and without a shuffle: the identities that it reads, and the duplicates that it writes.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, RecordBatch, UInt32Array, UInt64Array};
use arrow::datatypes::{SchemaRef, UInt32Type, UInt64Type};
use skein_engine_storage::failure::OrInternal;
use skein_model::data_plane::{Failure, StagedFile, StagedKind};

use crate::batch::dedup::identity::{HASH_BYTES, Identity, KeyColumns, Loser};
use crate::batch::dedup::scratch::{self, ScratchWriter};
use crate::batch::dedup::shuffle::{Section, SectionWriter, malformed};
use crate::batch::work::Work;

/// Duplicates in a row group. A writing batch skips the groups that have none of its rows.
const GROUP_ROWS: usize = 16 << 10;

/// The identities of one range.
pub(super) enum RangeInput<'a> {
    Files { work: &'a Work<'a>, files: Vec<&'a StagedFile>, schema: SchemaRef },
    Shuffled(Section<'a>),
}

impl<'a> RangeInput<'a> {
    pub(super) fn open(work: &'a Work<'a>, range: u32) -> Result<Self, Failure> {
        if work.batch()?.reads.is_some() {
            return Section::of_receiver(work, range).map(Self::Shuffled);
        }
        let files = work.request.prior.iter().filter(|file| file.kind == StagedKind::Identities { range }).collect();
        Ok(Self::Files { work, files, schema: KeyColumns::of(work.plan())?.schema() })
    }

    pub(super) fn rows(&self) -> u64 {
        match self {
            Self::Files { files, .. } => files.iter().map(|file| file.rows).sum(),
            Self::Shuffled(section) => section.sum().records,
        }
    }

    /// Shows the identities until `take` returns false.
    pub(super) fn scan(&self, mut take: impl FnMut(Identity<'_>) -> Result<bool, Failure>) -> Result<(), Failure> {
        match self {
            Self::Shuffled(section) => {
                section.scan(|record| take(Identity::decode(record.content).ok_or_else(malformed)?))
            }
            Self::Files { work, files, schema } => {
                let mut goes_on = true;
                for file in files {
                    scratch::read(work, file, schema, |batch| {
                        goes_on = goes_on && scan_batch(batch, &mut take)?;
                        Ok(())
                    })?;
                    if !goes_on {
                        break;
                    }
                }
                Ok(())
            }
        }
    }
}

fn scan_batch(
    batch: &RecordBatch,
    mut take: impl FnMut(Identity<'_>) -> Result<bool, Failure>,
) -> Result<bool, Failure> {
    let hashes = hashes_of(batch.column(0));
    let files = batch.column(1).as_primitive::<UInt32Type>().values();
    let rows = batch.column(2).as_primitive::<UInt64Type>().values();
    let keyed = (batch.num_columns() > 3).then(|| (hashes_of(batch.column(3)), batch.column(4).as_binary::<i32>()));
    for at in 0..batch.num_rows() {
        let row128 = u128::from_be_bytes(hashes[at]);
        let (key, order) =
            keyed.map_or((row128, &[][..]), |(keys, orders)| (u128::from_be_bytes(keys[at]), orders.value(at)));
        if !take(Identity { key, order, row128, file: files[at], row: rows[at], writer: 0 })? {
            return Ok(false);
        }
    }
    Ok(true)
}

fn hashes_of(column: &ArrayRef) -> &[[u8; HASH_BYTES]] {
    column.as_fixed_size_binary().value_data().as_chunks().0
}

/// Duplicate rows, each with the batch that would write it.
#[derive(Default)]
pub(super) struct FoundDuplicates(pub(super) Vec<(u32, Loser)>);

impl FoundDuplicates {
    pub(super) fn push(&mut self, writer: u32, file: u32, row: u64, rule: usize) {
        self.0.push((writer, Loser { file, row, rule: u32::try_from(rule).expect("a plan has few rules") }));
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }
}

/// The file of duplicate rows.
pub(super) enum DuplicatesFile {
    /// It is begun with the first duplicate.
    Plain(Option<Box<ScratchWriter>>),
    Shuffled(Box<SectionWriter>),
}

impl DuplicatesFile {
    pub(super) fn new(work: &Work<'_>) -> Result<Self, Failure> {
        Ok(match work.batch()?.sends {
            None => Self::Plain(None),
            Some(sends) => Self::Shuffled(Box::new(SectionWriter::of_sender(work, sends)?)),
        })
    }

    /// Writes some of them, in the order of files and rows.
    pub(super) fn write(&mut self, work: &Work<'_>, losing: FoundDuplicates) -> Result<(), Failure> {
        let mut losers = losing.0;
        if losers.is_empty() {
            return Ok(());
        }
        losers.sort_unstable_by_key(|(_, loser)| (loser.file, loser.row));
        let schema = scratch::duplicates_schema();
        let file = match self {
            Self::Shuffled(sections) => {
                return losers.iter().try_for_each(|(writer, loser)| sections.send(*writer, |out| loser.encode(out)));
            }
            Self::Plain(Some(file)) => file,
            Self::Plain(none) => none.insert(Box::new(ScratchWriter::new(work, 0, &schema)?)),
        };
        for losers in losers.chunks(GROUP_ROWS) {
            let columns: Vec<ArrayRef> = vec![
                Arc::new(UInt32Array::from_iter_values(losers.iter().map(|(_, loser)| loser.file))),
                Arc::new(UInt64Array::from_iter_values(losers.iter().map(|(_, loser)| loser.row))),
                Arc::new(UInt32Array::from_iter_values(losers.iter().map(|(_, loser)| loser.rule))),
            ];
            let batch = RecordBatch::try_new(Arc::clone(&schema), columns);
            file.write(&batch.or_internal("writing duplicate rows")?)?;
        }
        Ok(())
    }

    pub(super) fn finish(self, work: &Work<'_>, range: u32) -> Result<Option<StagedFile>, Failure> {
        match self {
            Self::Plain(file) => file.map(|file| file.finish(work, StagedKind::Losers { range })).transpose(),
            Self::Shuffled(sections) => Ok(Some(sections.finish(work)?.0)),
        }
    }
}
