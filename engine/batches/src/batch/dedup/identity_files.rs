//! Writes identities by the range of their key's hash: into a file for each range, or into the one file of a shuffle.

use arrow::datatypes::SchemaRef;
use skein_engine_storage::failure::{OrFailure, OrInternal, internal};
use skein_engine_storage::files::Unsynced;
use skein_model::data_plane::{Failure, StagedFile, StagedKind};

use super::identity::{Identities, Identity, KeyColumns, range_of};
use super::scratch::ScratchWriter;
use super::shuffle::SectionWriter;
use super::ties::ChoosingPass;
use crate::batch::work::Work;

/// Most bytes of waiting identities, whatever memory there is.
const MAX_WAITING_BYTES: usize = 16 << 20;
/// Or so many for each range, if that is less: they then stay in the processor's cache.
const WAITING_BYTES_PER_RANGE: usize = 2 << 20;
/// Part of a batch's memory that waiting identities may take before they are written.
const WAITING_SHARE: usize = 4;

pub(super) enum IdentityFiles {
    ByRange { schema: SchemaRef, ranges: Vec<(Identities, Option<ScratchWriter>)> },
    Shuffled { sections: Box<SectionWriter>, ranges: u32, writer: u32 },
}

impl IdentityFiles {
    pub(super) fn new(work: &Work<'_>, ranges: u32) -> Result<Self, Failure> {
        let Some(sends) = work.batch()?.sends else {
            let ranges = (0..ranges.max(1)).map(|_| (Identities::default(), None)).collect();
            return Ok(Self::ByRange { schema: KeyColumns::of(work.plan())?.schema(ChoosingPass::of(work)), ranges });
        };
        let writer = sends.writer.ok_or_else(|| internal("identifying rows", "the plan names no writing batch"))?;
        Ok(Self::Shuffled { sections: Box::new(SectionWriter::of_sender(work, sends)?), ranges, writer })
    }

    /// Adds a row; `keyed` is its key with its order, if the rule has a key.
    #[inline]
    pub(super) fn add(
        &mut self,
        row128: Option<u128>,
        file: u32,
        row: u64,
        keyed: Option<(u128, &[u8])>,
    ) -> Result<(), Failure> {
        let (key, order) = keyed.unwrap_or((row128.unwrap_or(0), &[]));
        match self {
            Self::ByRange { ranges, .. } => {
                let range = range_of(key, u32::try_from(ranges.len()).expect("made from a u32"));
                ranges[range as usize].0.push(row128, file, row, keyed);
                Ok(())
            }
            Self::Shuffled { sections, ranges, writer } => {
                let identity = Identity { key, order, row128: row128.unwrap_or(0), file, row, writer: *writer };
                sections.send(range_of(key, *ranges), |content| identity.encode(content))
            }
        }
    }

    /// Writes the waiting identities if they take too much memory.
    pub(super) fn limit_memory(&mut self, work: &Work<'_>) -> Result<(), Failure> {
        let Self::ByRange { ranges, .. } = self else { return Ok(()) };
        let max_bytes = MAX_WAITING_BYTES.min(ranges.len() * WAITING_BYTES_PER_RANGE);
        self.write_above(work, (work.memory() / WAITING_SHARE).min(max_bytes))
    }

    pub(super) fn finish(mut self, work: &Work<'_>) -> Result<Vec<StagedFile>, Failure> {
        self.write_above(work, 0)?;
        match self {
            Self::ByRange { ranges, .. } => {
                // Together, the files sync their folder once, and their uploads overlap.
                let mut unsynced = Unsynced::new(work.files);
                let mut files = Vec::new();
                for (range, (_, writer)) in (0..).zip(ranges) {
                    if let Some(writer) = writer {
                        files.push(writer.finish(work, StagedKind::Identities { range }, Some(&mut unsynced))?);
                    }
                }
                unsynced.sync().or_failure("writing scratch files", &work.path(0)?)?;
                Ok(files)
            }
            Self::Shuffled { sections, .. } => Ok(vec![sections.finish(work)?.0]),
        }
    }

    fn write_above(&mut self, work: &Work<'_>, max_bytes: usize) -> Result<(), Failure> {
        let Self::ByRange { schema, ranges } = self else { return Ok(()) };
        if ranges.iter().map(|(waiting, _)| waiting.bytes()).sum::<usize>() <= max_bytes {
            return Ok(());
        }
        for (number, (waiting, writer)) in (0_u32..).zip(ranges) {
            if waiting.len() == 0 {
                continue;
            }
            let writer = match writer {
                Some(writer) => writer,
                None => writer.insert(ScratchWriter::new(work, number, schema)?),
            };
            let batch = waiting.take(schema).or_internal("writing identities")?;
            writer.write(&batch)?;
        }
        Ok(())
    }
}
