//! Plans the merging stages of units that have too many sorted runs for one packing batch.

use skein_model::pages::Granularity;
use skein_model::plan::pack::{Pack, PackMode, even_share};
use skein_model::plan::{Batch, Reads, Stage, StageKind};

use super::{bytes_of, number, shares};

/// The files of consecutive merging batches, which together are one sorted run. It has a batch for each of its writing batches.
#[derive(Clone, Copy)]
struct Sequence {
    batches: Reads,
    first_writer: u32,
    bytes: u64,
}

/// Sequences that are merged with each other.
#[derive(Clone, Copy)]
pub(super) struct MergeInput {
    pub(super) reads: Reads,
    pub(super) windows: u32,
}

/// The merging stages of a plan. A unit uses as many of them as its size needs.
pub(super) struct MergeStages {
    writing_stage: u32,
    pub(super) stages: Vec<Stage>,
}

impl MergeStages {
    pub(super) fn after(writing_stage: u32) -> Self {
        Self { writing_stage, stages: Vec::new() }
    }

    /// Adds the unit whose writing batches are `written`, from number `first` on. Returns the input of its packing batches, unless
    /// they can read the written runs themselves.
    pub(super) fn add_unit(&mut self, first: u32, written: &[Batch], sizes: &Granularity) -> Option<MergeInput> {
        let groups = shares(written, bytes_of(written).div_ceil(sizes.regrouped_bytes));
        if groups.len() < 2 {
            return None;
        }
        let mut sequences = Vec::new();
        let mut next = first;
        for group in groups {
            let reads = Reads { stage: self.writing_stage, first: next, count: number(group.len()) };
            sequences.push(self.add_sequence(reads, None, next, bytes_of(group)));
            next += reads.count;
        }
        while number(sequences.len()) > sizes.merge_fan_in {
            let count = number(sequences.len());
            let groups = count.div_ceil(sizes.merge_fan_in);
            let mut longer = Vec::new();
            for share in (0..groups).map(|group| even_share(count, group, groups)) {
                let group = &sequences[share.start as usize..share.end as usize];
                let input = input_of(group, sizes);
                let bytes = group.iter().map(|sequence| sequence.bytes).sum();
                longer.push(self.add_sequence(input.reads, Some(input.windows), group[0].first_writer, bytes));
            }
            sequences = longer;
        }
        Some(input_of(&sequences, sizes))
    }

    fn add_sequence(&mut self, reads: Reads, windows: Option<u32>, first_writer: u32, bytes: u64) -> Sequence {
        let level = (reads.stage - self.writing_stage) as usize;
        if level == self.stages.len() {
            self.stages.push(Stage { kind: StageKind::Merge, batches: Vec::new() });
        }
        let stage = &mut self.stages[level].batches;
        let count = reads.count;
        let batches = Reads { stage: reads.stage + 1, first: number(stage.len()), count };
        stage.extend((0..count).map(|part| Batch {
            // The bytes of a batch estimate its time, and a merge neither encodes nor hashes rows.
            bytes: bytes / u64::from(count) / 4,
            pack: Some(Pack { mode: PackMode::Regroup, first: first_writer, count, part, parts: count, windows }),
            reads: Some(reads),
            ..Batch::default()
        }));
        Sequence { batches, first_writer, bytes }
    }
}

fn input_of(sequences: &[Sequence], sizes: &Granularity) -> MergeInput {
    let count: u32 = sequences.iter().map(|sequence| sequence.batches.count).sum();
    // One file of each sequence reaches into a window from before. With as many files of its own, a window therefore has at most
    // twice the average rows. A data file ends with each window, so they are not made as small as they could be.
    let window_files = number(sequences.len()).max(sizes.merge_fan_in / 4);
    MergeInput { reads: Reads { count, ..sequences[0].batches }, windows: count.div_ceil(window_files) }
}
