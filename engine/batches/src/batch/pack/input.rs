//! The sorted runs that a merging or packing batch reads, and its share of their rows.

use std::collections::BTreeSet;

use skein_engine_catalogs::iceberg::names::parse_staged_name;
use skein_engine_storage::failure::internal;
use skein_engine_storage::files::side_by_side;
use skein_model::data_plane::{Failure, StagedFile};
use skein_model::plan::pack::Pack;

use super::cuts::{Bounds, Cut, Share, share};
use crate::batch::runs::run_file::{Block, RunFile};
use crate::batch::work::Work;

/// The number of the batch that wrote a file.
pub(super) fn writer_of(file: &StagedFile) -> Option<u32> {
    let (handout, _) = parse_staged_name(file.location.rsplit('/').next()?)?;
    Some(handout.batch.batch.0)
}

pub(super) struct UnitRuns<'a> {
    /// In the order of the batches that wrote them, which decides between equal keys in every window alike.
    files: Vec<RunFile<'a>>,
    bounds: Bounds,
    part: u32,
    parts: u32,
}

impl<'a> UnitRuns<'a> {
    pub(super) fn open(work: &'a Work<'a>, pack: Pack, staged: &[&'a StagedFile]) -> Result<Self, Failure> {
        let mut ordered = staged.to_vec();
        ordered.sort_by_cached_key(|file| writer_of(file));
        let files = side_by_side(&work.plan().target.location, &ordered, |&file| RunFile::open(work, file));
        let files: Vec<RunFile<'a>> = files.into_iter().collect::<Result<_, _>>()?;
        let (Some(window), Some(first), Some(last)) = (pack.window(), staged.first(), staged.last()) else {
            return Ok(Self { files, bounds: Bounds::default(), part: pack.part, parts: pack.parts });
        };
        // A file of a sequence has one run.
        let first_row = |file: &StagedFile| {
            let run = ordered.partition_point(|other| writer_of(other) < writer_of(file));
            let block = files[run].index.runs.iter().flatten().next();
            let block = block.ok_or_else(|| internal("merging rows", "a window begins with an empty file"))?;
            Ok::<_, Failure>(Cut { key: block.first_key.clone(), run, position: 0 })
        };
        let end = if window.is_last() { None } else { Some(first_row(last)?) };
        let bounds = Bounds { start: first_row(first)?, end };
        Ok(Self { files, bounds, part: window.part, parts: window.parts })
    }

    pub(super) fn runs(&self) -> Vec<(&RunFile<'a>, &[Block])> {
        self.files.iter().flat_map(|file| file.index.runs.iter().map(move |run| (file, run.as_slice()))).collect()
    }

    /// The batch's share, if it has rows. A file should have about `file_rows` rows.
    pub(super) fn share(&self, file_rows: u64) -> Option<Share> {
        let runs: Vec<&[Block]> = self.runs().into_iter().map(|(_, blocks)| blocks).collect();
        share(&runs, &self.bounds, file_rows, self.part, self.parts)
    }

    pub(super) fn rows(&self) -> u64 {
        self.blocks().map(|block| block.rows).sum()
    }

    /// The rows of a sample, and their size in a data file.
    pub(super) fn sample(&self) -> (u64, u64) {
        let rows = self.files.iter().map(|file| file.index.sample_rows).sum();
        let bytes = self.files.iter().map(|file| file.index.sample_bytes).sum();
        (rows, bytes)
    }

    /// How many partitions a block begins in. Where they are small, there are more.
    pub(super) fn partitions_about(&self) -> u64 {
        let mut partitions: Vec<&[u8]> =
            self.blocks().map(|block| &block.first_key[..block.partition_length]).collect();
        partitions.dedup();
        BTreeSet::from_iter(partitions).len().max(1) as u64
    }

    fn blocks(&self) -> impl Iterator<Item = &Block> {
        self.files.iter().flat_map(|file| &file.index.runs).flatten()
    }
}
