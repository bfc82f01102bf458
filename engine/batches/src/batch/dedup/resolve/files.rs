//! The files of a resolving batch, with and without a shuffle: the identities that it reads, and the duplicates that it writes.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, RecordBatch, UInt32Array, UInt64Array};
use arrow::datatypes::{SchemaRef, UInt32Type, UInt64Type};
use skein_engine_storage::failure::OrInternal;
use skein_model::data_plane::{Failure, StagedFile, StagedKind};

use crate::batch::dedup::identity::{HASH_BYTES, Identity, KeyColumns, Loser};
use crate::batch::dedup::scratch::{self, ScratchWriter};
use crate::batch::dedup::shuffle::{Section, SectionWriter, malformed};
use crate::batch::dedup::ties::ChoosingPass;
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
        Ok(Self::Files { work, files, schema: KeyColumns::of(work.plan())?.schema(ChoosingPass::of(work)) })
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
    let hashes = batch.column_by_name("row128").map(hashes_of);
    let columns = &batch.columns()[usize::from(hashes.is_some())..];
    let files = columns[0].as_primitive::<UInt32Type>().values();
    let rows = columns[1].as_primitive::<UInt64Type>().values();
    let keyed = (columns.len() > 2).then(|| (hashes_of(&columns[2]), columns[3].as_binary::<i32>()));
    for at in 0..batch.num_rows() {
        let row128 = hashes.map_or(0, |hashes| u128::from_be_bytes(hashes[at]));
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

/// In place of a rule, marks a row that the pass over keys leaves in a tie.
pub(super) const TIED: u32 = u32::MAX - 1;

/// Duplicate rows, each with the batch that would write it.
#[derive(Default)]
pub(super) struct FoundDuplicates(pub(super) Vec<(u32, Loser)>);

impl FoundDuplicates {
    pub(super) fn push(&mut self, writer: u32, file: u32, row: u64, rule: usize) {
        self.0.push((writer, Loser { file, row, rule: u32::try_from(rule).expect("a plan has few rules") }));
    }

    /// Removes the [`TIED`] rows, and returns them as rows of the `rule` that will choose among them.
    pub(super) fn take_tied(&mut self, rule: usize) -> Self {
        let mut tied = Self::default();
        for (writer, loser) in self.0.extract_if(.., |(_, loser)| loser.rule == TIED) {
            tied.push(writer, loser.file, loser.row, rule);
        }
        tied
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }
}

/// The file of duplicate rows.
pub(super) enum DuplicatesFile {
    /// It is begun with the first duplicate, as the batch's file of this `number`.
    Plain {
        number: u32,
        file: Option<Box<ScratchWriter>>,
    },
    Shuffled(Box<SectionWriter>),
}

impl DuplicatesFile {
    pub(super) fn new(work: &Work<'_>) -> Result<Self, Failure> {
        Ok(match work.batch()?.sends {
            None => Self::Plain { number: 0, file: None },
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
            Self::Plain { file: Some(file), .. } => file,
            Self::Plain { number, file } => file.insert(Box::new(ScratchWriter::new(work, *number, &schema)?)),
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

    pub(super) fn finish(self, work: &Work<'_>, kind: StagedKind) -> Result<Option<StagedFile>, Failure> {
        match self {
            Self::Plain { file, .. } => file.map(|file| file.finish(work, kind, None)).transpose(),
            Self::Shuffled(sections) => Ok(Some(sections.finish(work)?.0)),
        }
    }
}
