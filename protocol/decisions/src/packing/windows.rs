//! Chooses the merged files that overlap a [window](MergeWindow), from their first keys alone.

use std::collections::BTreeMap;

use skein_model::ids::BatchId;
use skein_model::plan::Plan;
use skein_model::plan::pack::{MergeWindow, even_share};

/// The files of sequences that are merged with each other, each named by the batch that wrote it.
#[derive(Debug)]
pub struct MergedFiles {
    /// In the order of their first rows. Rows with equal keys are in the order of their batches.
    ordered: Vec<BatchId>,
    /// For each sequence, the positions of its files in `ordered`.
    sequences: Vec<Vec<usize>>,
}

impl MergedFiles {
    /// Orders the merging batches that wrote a file, given the first key of each.
    #[must_use]
    pub fn new(plan: &Plan, mut first_keys: Vec<(Vec<u8>, BatchId)>) -> Self {
        first_keys.sort_unstable();
        let ordered: Vec<BatchId> = first_keys.into_iter().map(|(_, id)| id).collect();
        let mut sequences: BTreeMap<Option<u32>, Vec<usize>> = BTreeMap::new();
        for (position, id) in ordered.iter().enumerate() {
            let first_writer = plan.batch(*id).and_then(|batch| batch.pack).map(|pack| pack.first);
            sequences.entry(first_writer).or_default().push(position);
        }
        Self { ordered, sequences: sequences.into_values().collect() }
    }

    /// The files that begin in `window`, then those that may reach into it, then the one that begins the next window.
    #[must_use]
    pub fn of_window(&self, window: MergeWindow) -> Vec<BatchId> {
        let count = u32::try_from(self.ordered.len()).expect("plans count in 32 bits");
        let share = even_share(count, window.number, window.of);
        let own = share.start as usize..share.end as usize;
        if own.is_empty() {
            return Vec::new();
        }
        let mut files = self.ordered[own.clone()].to_vec();
        for positions in &self.sequences {
            let before = &positions[..positions.partition_point(|position| *position < own.start)];
            files.extend(before.last().map(|position| self.ordered[*position]));
        }
        files.extend(self.ordered.get(own.end));
        files
    }
}
