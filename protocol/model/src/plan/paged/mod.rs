//! Plans whose files are stored in pages.
//!
//! Such a plan has three forms. The *whole* plan is what the planner makes and the owner validates. Its *root* is the stored document:
//! it names pages instead of files, and runs of files instead of each input of a batch. The *excerpt* for one batch has only what
//! that batch reads.

mod source;

use std::borrow::Cow;
use std::sync::Arc;

use super::{Batch, BatchInput, Plan};
use crate::pages::{Granularity, PageRef};
use crate::source::{FilePage, LoadedPages};
pub use source::PlanSource;

impl Plan {
    /// Every table whose files it lists.
    pub fn listed_tables(&self) -> impl Iterator<Item = &PlanSource> {
        let changed = self.change.iter().flat_map(|change| &change.table);
        let compared = self.comparison.iter().map(|comparison| &comparison.table);
        [&self.source].into_iter().chain(&self.merged).chain(changed).chain(compared)
    }

    fn listed_tables_mut(&mut self) -> impl Iterator<Item = &mut PlanSource> {
        let changed = self.change.iter_mut().flat_map(|change| &mut change.table);
        let compared = self.comparison.iter_mut().map(|comparison| &mut comparison.table);
        [&mut self.source].into_iter().chain(&mut self.merged).chain(changed).chain(compared)
    }

    fn batches_mut(&mut self) -> impl Iterator<Item = &mut Batch> {
        self.stages.iter_mut().flat_map(|stage| &mut stage.batches)
    }

    /// Whether its files are stored in pages.
    #[must_use]
    pub fn is_paged(&self) -> bool {
        self.listed_tables().any(|table| table.files.is_paged())
    }

    /// Puts the files of a large plan into pages. Its format stays, because approved rules must not depend on the table's size.
    pub fn paginate(&mut self, sizes: &Granularity) {
        if self.listed_tables().all(|table| table.files.len() <= sizes.inline_files) {
            return;
        }
        self.listed_tables_mut().for_each(|table| table.files.paginate(sizes.files_per_page));
        self.dated_partitions = Some(self.periods().count());
        for number in 0..self.merged.len() {
            if !self.has_order_of_union(&self.merged[number]) {
                self.merged[number].files.inline();
            }
        }
    }

    /// Whether a file's position in the union tells its position in the merged table.
    fn has_order_of_union(&self, table: &PlanSource) -> bool {
        let start = self.start_in_union(table);
        let united = self.source.files.range(start..start + table.files.len()).map(|file| file.path);
        let mapping = self.mapping_of(table);
        united.eq(table.files.iter().map(|file| mapping.path(&file.path)))
    }

    /// The plan as it is stored, hashed and shown. A plan without pages is its own root.
    #[must_use]
    pub fn root(&self) -> Cow<'_, Self> {
        if self.is_paged() { Cow::Owned(self.clone().into_root()) } else { Cow::Borrowed(self) }
    }

    /// The same without a copy.
    #[must_use]
    pub fn into_root(mut self) -> Self {
        if self.is_paged() {
            self.listed_tables_mut().for_each(|table| table.files.unload());
            self.batches_mut().for_each(Batch::join_inputs);
        }
        self
    }

    /// The pages of a whole plan, which must be stored before its root.
    #[must_use]
    pub fn pages(&self) -> Vec<Arc<FilePage>> {
        self.listed_tables().flat_map(|table| table.files.pages()).collect()
    }

    /// The pages that a root needs to become whole.
    #[must_use]
    pub fn missing_pages(&self) -> Vec<PageRef> {
        self.listed_tables().flat_map(|table| table.files.missing_pages()).collect()
    }

    /// Makes a root whole.
    ///
    /// # Errors
    /// If a page is not among `pages`, or does not fit its list.
    pub fn into_whole(mut self, pages: &LoadedPages) -> Result<Self, &'static str> {
        self.listed_tables_mut().try_for_each(|table| table.files.load(pages))?;
        self.batches_mut().for_each(Batch::expand_inputs);
        Ok(self)
    }
}

impl Batch {
    /// Each input, also where a root has a run of them.
    pub fn each_input(&self) -> impl Iterator<Item = BatchInput> {
        let counts = self.input_counts.iter().copied().chain(std::iter::repeat(1));
        let runs = self.inputs.iter().zip(counts);
        runs.flat_map(|(first, count)| (first.file..first.file + count).map(|file| BatchInput { file, ..*first }))
    }

    pub(super) fn expand_inputs(&mut self) {
        if !self.input_counts.is_empty() {
            let mut inputs: Vec<BatchInput> = self.each_input().collect();
            inputs.shrink_to_fit();
            self.inputs = inputs;
            self.input_counts = Vec::new();
        }
    }

    fn join_inputs(&mut self) {
        let mut runs: Vec<(BatchInput, u32)> = Vec::new();
        for input in self.each_input() {
            match runs.last_mut() {
                Some((first, count)) if input == (BatchInput { file: first.file + *count, ..*first }) => *count += 1,
                _ => runs.push((input, 1)),
            }
        }
        if runs.len() < self.inputs.len() {
            (self.inputs, self.input_counts) = runs.into_iter().unzip();
        }
    }
}
