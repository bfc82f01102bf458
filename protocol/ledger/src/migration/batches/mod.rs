//! The batches of one stage, with counters.
//!
//! A stage may have hundreds of thousands of batches, and an entry changes one. So they are the leaves of a tree whose nodes count
//! what is below them. A search skips every subtree whose counts rule it out, and a change recounts only its own path. Clones
//! share their nodes, so a clone costs nothing, and comparing it with a later version costs only what has changed.

#[cfg(test)]
mod tests;

use std::fmt;
use std::ops::Index;
use std::sync::Arc;

use serde::ser::SerializeSeq;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use skein_model::plan::BatchTotals;

use super::BatchState;

const LEAF_BATCHES: usize = 8;

/// Counts over some batches.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct BatchCounts {
    /// All of them.
    pub all: u32,
    /// Those that are done.
    pub done: u32,
    /// Those that are handed out.
    pub running: u32,
    /// Those that were running on a node when it ended.
    pub with_deaths: u32,
    /// Those whose last attempt failed.
    pub with_problem: u32,
    /// The earliest time at which one can be handed out; `None` if all are running or done.
    pub free_at: Option<u64>,
    /// The totals of those that are done.
    pub totals: BatchTotals,
}

impl BatchCounts {
    fn of(batch: &BatchState) -> Self {
        Self {
            all: 1,
            done: u32::from(batch.done.is_some()),
            running: u32::from(batch.running.is_some()),
            with_deaths: u32::from(!batch.deaths.is_empty()),
            with_problem: u32::from(batch.problem.is_some()),
            free_at: (batch.done.is_none() && batch.running.is_none()).then_some(batch.not_before),
            totals: batch.done.map(|(_, totals)| totals).unwrap_or_default(),
        }
    }

    /// The counts over whole stages.
    #[must_use]
    pub fn of_stages(stages: &[Batches]) -> Self {
        stages.iter().map(Batches::counts).fold(Self::default(), Self::plus)
    }

    fn plus(self, other: Self) -> Self {
        Self {
            all: self.all + other.all,
            done: self.done + other.done,
            running: self.running + other.running,
            with_deaths: self.with_deaths + other.with_deaths,
            with_problem: self.with_problem + other.with_problem,
            free_at: match (self.free_at, other.free_at) {
                (Some(one), Some(another)) => Some(one.min(another)),
                (one, another) => one.or(another),
            },
            // Totals come from entries, and no entry may make the fold panic.
            totals: BatchTotals {
                rows_in: self.totals.rows_in.saturating_add(other.totals.rows_in),
                rows_removed: self.totals.rows_removed.saturating_add(other.totals.rows_removed),
                rows_out: self.totals.rows_out.saturating_add(other.totals.rows_out),
                bytes_out: self.totals.bytes_out.saturating_add(other.totals.bytes_out),
                files: self.totals.files.saturating_add(other.totals.files),
            },
        }
    }

    /// Whether any is not done.
    #[must_use]
    pub fn has_open(&self) -> bool {
        self.done < self.all
    }

    /// Whether any is handed out.
    #[must_use]
    pub fn has_running(&self) -> bool {
        self.running > 0
    }

    /// Whether any can be handed out at this time.
    #[must_use]
    pub fn has_free(&self, now: u64) -> bool {
        self.free_at.is_some_and(|time| time <= now)
    }
}

/// The batches of one stage. They are stored as a plain list.
#[derive(Clone, PartialEq, Eq)]
pub struct Batches(Arc<Node>);

#[derive(Clone, PartialEq, Eq)]
struct Node {
    counts: BatchCounts,
    content: Content,
}

/// The shape of the tree depends only on the number of batches.
#[derive(Clone, PartialEq, Eq)]
enum Content {
    Leaf(Vec<BatchState>),
    Halves(Batches, Batches),
}

impl Content {
    fn count(&self) -> BatchCounts {
        match self {
            Self::Leaf(batches) => batches.iter().map(BatchCounts::of).fold(BatchCounts::default(), BatchCounts::plus),
            Self::Halves(first, second) => first.counts().plus(second.counts()),
        }
    }
}

impl Batches {
    /// So many batches, none of which has begun.
    #[must_use]
    pub fn new(count: u32) -> Self {
        Self::build(&mut std::iter::repeat_with(BatchState::default), count as usize)
    }

    fn build(batches: &mut impl Iterator<Item = BatchState>, count: usize) -> Self {
        let content = if count <= LEAF_BATCHES {
            let mut leaf = Vec::with_capacity(count);
            leaf.extend(batches.take(count));
            Content::Leaf(leaf)
        } else {
            Content::Halves(Self::build(batches, count / 2), Self::build(batches, count - count / 2))
        };
        Self(Arc::new(Node { counts: content.count(), content }))
    }

    /// The counts over all of them.
    #[must_use]
    pub fn counts(&self) -> BatchCounts {
        self.0.counts
    }

    /// How many there are.
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.counts.all as usize
    }

    /// Whether there are none.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The batch with this number.
    #[must_use]
    pub fn get(&self, number: usize) -> Option<&BatchState> {
        self.rest_of_leaf(number).first()
    }

    fn rest_of_leaf(&self, number: usize) -> &[BatchState] {
        match &self.0.content {
            Content::Leaf(batches) => batches.get(number..).unwrap_or_default(),
            Content::Halves(first, _) if number < first.len() => first.rest_of_leaf(number),
            Content::Halves(first, second) => second.rest_of_leaf(number - first.len()),
        }
    }

    /// All of them, in order.
    pub fn iter(&self) -> AllBatches<'_> {
        AllBatches { batches: self, number: 0, leaf: &[] }
    }

    /// The batches whose own counts are `wanted`, with their numbers. If `wanted` holds for a batch, it must hold for every set
    /// of batches that includes it.
    pub fn select(&self, wanted: impl Fn(&BatchCounts) -> bool) -> impl Iterator<Item = (usize, &BatchState)> {
        let mut start = 0;
        std::iter::from_fn(move || {
            let number = self.first_from(start, &wanted)?;
            start = number + 1;
            Some((number, &self[number]))
        })
    }

    /// Like [`Self::select`], from the last batch to the first.
    pub fn select_backwards(
        &self,
        wanted: impl Fn(&BatchCounts) -> bool,
    ) -> impl Iterator<Item = (usize, &BatchState)> {
        let mut end = self.len();
        std::iter::from_fn(move || {
            end = self.last_before(end, &wanted)?;
            Some((end, &self[end]))
        })
    }

    fn first_from(&self, start: usize, wanted: &dyn Fn(&BatchCounts) -> bool) -> Option<usize> {
        if start >= self.len() || !wanted(&self.0.counts) {
            return None;
        }
        match &self.0.content {
            Content::Leaf(batches) => (start..batches.len()).find(|number| wanted(&BatchCounts::of(&batches[*number]))),
            Content::Halves(first, second) => first
                .first_from(start, wanted)
                .or_else(|| Some(first.len() + second.first_from(start.saturating_sub(first.len()), wanted)?)),
        }
    }

    fn last_before(&self, end: usize, wanted: &dyn Fn(&BatchCounts) -> bool) -> Option<usize> {
        if end == 0 || !wanted(&self.0.counts) {
            return None;
        }
        match &self.0.content {
            Content::Leaf(batches) => batches.iter().take(end).rposition(|batch| wanted(&BatchCounts::of(batch))),
            Content::Halves(first, second) => match second.last_before(end.saturating_sub(first.len()), wanted) {
                Some(number) => Some(first.len() + number),
                None => first.last_before(end, wanted),
            },
        }
    }

    /// Changes one batch.
    ///
    /// # Panics
    /// When there is no batch with this number.
    pub fn update<R>(&mut self, number: usize, change: impl FnOnce(&mut BatchState) -> R) -> R {
        let node = Arc::make_mut(&mut self.0);
        let outcome = match &mut node.content {
            Content::Leaf(batches) => change(&mut batches[number]),
            Content::Halves(first, _) if number < first.len() => first.update(number, change),
            Content::Halves(first, second) => second.update(number - first.len(), change),
        };
        node.counts = node.content.count();
        outcome
    }

    /// Changes the batches that [`Self::select`] finds.
    pub(super) fn update_where(
        &mut self,
        wanted: &dyn Fn(&BatchCounts) -> bool,
        change: &mut dyn FnMut(&mut BatchState),
    ) {
        if !wanted(&self.0.counts) {
            return;
        }
        let node = Arc::make_mut(&mut self.0);
        match &mut node.content {
            Content::Leaf(batches) => {
                batches.iter_mut().filter(|batch| wanted(&BatchCounts::of(batch))).for_each(change)
            }
            Content::Halves(first, second) => {
                first.update_where(wanted, change);
                second.update_where(wanted, change);
            }
        }
        node.counts = node.content.count();
    }

    /// The numbers of the batches that both have and that differ, in order.
    #[must_use]
    pub fn differences(&self, other: &Self) -> Vec<usize> {
        if Arc::ptr_eq(&self.0, &other.0) {
            return Vec::new();
        }
        match (&self.0.content, &other.0.content) {
            (Content::Halves(first, second), Content::Halves(other_first, other_second))
                if self.len() == other.len() =>
            {
                let mut numbers = first.differences(other_first);
                numbers.extend(second.differences(other_second).into_iter().map(|number| first.len() + number));
                numbers
            }
            _ => (0..self.len().min(other.len())).filter(|number| self[*number] != other[*number]).collect(),
        }
    }
}

/// The iterator of [`Batches::iter`].
#[derive(Clone)]
pub struct AllBatches<'a> {
    batches: &'a Batches,
    number: usize,
    leaf: &'a [BatchState],
}

impl<'a> Iterator for AllBatches<'a> {
    type Item = &'a BatchState;

    fn next(&mut self) -> Option<&'a BatchState> {
        if self.leaf.is_empty() {
            self.leaf = self.batches.rest_of_leaf(self.number);
        }
        let (batch, rest) = self.leaf.split_first()?;
        self.leaf = rest;
        self.number += 1;
        Some(batch)
    }
}

impl<'a> IntoIterator for &'a Batches {
    type Item = &'a BatchState;
    type IntoIter = AllBatches<'a>;

    fn into_iter(self) -> AllBatches<'a> {
        self.iter()
    }
}

impl Index<usize> for Batches {
    type Output = BatchState;

    fn index(&self, number: usize) -> &BatchState {
        &self.rest_of_leaf(number)[0]
    }
}

impl From<Vec<BatchState>> for Batches {
    fn from(batches: Vec<BatchState>) -> Self {
        let count = batches.len();
        Self::build(&mut batches.into_iter(), count)
    }
}

impl fmt::Debug for Batches {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self).finish()
    }
}

impl Serialize for Batches {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut list = serializer.serialize_seq(Some(self.len()))?;
        self.iter().try_for_each(|batch| list.serialize_element(batch))?;
        list.end()
    }
}

impl<'de> Deserialize<'de> for Batches {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Vec::<BatchState>::deserialize(deserializer).map(Self::from)
    }
}
