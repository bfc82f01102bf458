//! A list of source files that stays small at millions of files. The files are encoded in pages, which clones share. A large plan
//! stores each page as a document of its own, so that a batch loads only the pages of its files.

mod iter;
mod page;
mod positions;
mod record;
mod stored;
#[cfg(test)]
mod tests;

use std::borrow::Borrow;
use std::cmp::{Ordering, Reverse};
use std::collections::{BTreeSet, BinaryHeap};
use std::ops::Range;
use std::sync::Arc;

use super::{Partition, SourceFile};
use crate::pages::{Granularity, PageRef};
pub use iter::{FileIter, IntoFileIter};
pub use page::FilePage;
use page::FileTotals;
pub use positions::FilePositions;
pub use stored::LoadedPages;
pub(crate) use stored::{InlineFiles, PageEntry};

/// Files in a full page, unless the list is [paginated](SourceFiles::paginate) with another number.
const FILES_PER_PAGE: usize = Granularity::NORMAL.files_per_page;
/// A page is also full at this size, which files with inline deletion vectors can reach.
const FULL_PAGE_BYTES: usize = 1 << 20;
/// Files that sorting decodes at once.
const SORTED_AT_ONCE: usize = 1 << 16;

/// Source files in a fixed order.
///
/// The list of a stored plan knows its totals at once, and its files only after their pages are [loaded](Self::load). Reading a file
/// of any other page panics, because a list that seemed shorter than it is would lose rows.
#[derive(Clone, Default)]
pub struct SourceFiles {
    slots: Vec<Slot>,
    totals: FileTotals,
    /// Whether a plan names its pages instead of its files.
    is_paged: bool,
}

/// A page's place in a list. Without a name and a page, it stands for files that a batch does not need.
#[derive(Debug, Clone, Default)]
struct Slot {
    first: usize,
    totals: FileTotals,
    name: Option<PageRef>,
    page: Option<Arc<FilePage>>,
}

impl Slot {
    fn loaded(&self) -> &FilePage {
        self.page.as_deref().expect("a page of a file list must be loaded before it is read")
    }

    fn has_room(&self, files_per_page: usize) -> bool {
        self.page.as_ref().is_some_and(|page| page.len() < files_per_page && page.encoded_bytes() < FULL_PAGE_BYTES)
    }
}

impl SourceFiles {
    /// An empty list.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// The number of files.
    #[must_use]
    pub fn len(&self) -> usize {
        self.totals.files as usize
    }

    /// Whether it has no files.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The bytes of all files.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.totals.bytes
    }

    /// The rows of all files, if each tells them.
    #[must_use]
    pub fn rows(&self) -> Option<u64> {
        (!self.totals.has_uncounted).then_some(self.totals.rows)
    }

    /// Whether a file has partition values.
    #[must_use]
    pub fn has_partitions(&self) -> bool {
        self.totals.has_partitions
    }

    /// Whether a file has deleted rows.
    #[must_use]
    pub fn has_deletes(&self) -> bool {
        self.totals.has_deletes
    }

    /// Whether a file is stored outside the table at `location`. A table of one file may have that file as its location.
    #[must_use]
    pub fn has_files_outside(&self, location: &str) -> bool {
        self.totals.has_absolute_paths && (self.len() > 1 || self.at(0).path != location)
    }

    /// Whether a partition's folder is not named `key=value`.
    #[must_use]
    pub fn has_unnamed_folders(&self) -> bool {
        self.totals.has_unnamed_folders
    }

    /// Decodes the files one after the other.
    #[must_use]
    pub fn iter(&self) -> FileIter<'_> {
        self.range(0..self.len())
    }

    /// The modification time of the newest file in the loaded pages; 0 if there is none, or if the source has no such times.
    #[must_use]
    pub fn last_modified_nanos(&self) -> u64 {
        let loaded = self.slots.iter().filter_map(|slot| Some(slot.first..slot.first + slot.page.as_ref()?.len()));
        loaded.flat_map(|positions| self.range(positions)).map(|file| file.modified_nanos).max().unwrap_or(0)
    }

    /// The files at these positions, as far as there are any.
    #[must_use]
    pub fn range(&self, positions: Range<usize>) -> FileIter<'_> {
        FileIter::new(self, positions.start..positions.end.min(self.len()))
    }

    /// The file at a position.
    #[must_use]
    pub fn get(&self, position: usize) -> Option<SourceFile> {
        self.range(position..self.len()).next()
    }

    /// The file at a position that must exist.
    #[must_use]
    pub fn at(&self, position: usize) -> SourceFile {
        self.get(position).expect("the list has a file at this position")
    }

    /// The first file.
    #[must_use]
    pub fn first(&self) -> Option<SourceFile> {
        self.get(0)
    }

    /// All files decoded, which takes about eight times the memory.
    #[must_use]
    pub fn to_vec(&self) -> Vec<SourceFile> {
        self.iter().collect()
    }

    /// The partition of the file at a position that must exist. Nothing is decoded for it.
    #[must_use]
    pub fn partition_at(&self, position: usize) -> &Partition {
        let slot = &self.slots[self.slot_of(position)];
        slot.loaded().partition_at(position - slot.first)
    }

    /// The partitions that have files.
    #[must_use]
    pub fn partitions(&self) -> BTreeSet<&Partition> {
        self.slots.iter().flat_map(|slot| slot.loaded().partitions()).collect()
    }

    /// The partitions that have a file which `is_wanted`.
    pub fn partitions_with(&self, is_wanted: impl Fn(&SourceFile) -> bool) -> BTreeSet<&Partition> {
        let mut partitions = BTreeSet::new();
        for (position, _) in self.iter().enumerate().filter(|(_, file)| is_wanted(file)) {
            partitions.insert(self.partition_at(position));
        }
        partitions
    }

    /// The folders of the files that `is_wanted` accepts. A path without a folder gives the empty string.
    pub fn folders_with(&self, is_wanted: impl Fn(&SourceFile) -> bool) -> BTreeSet<String> {
        let mut folders = BTreeSet::new();
        for file in self.iter().filter(is_wanted) {
            folders.insert(file.path.rsplit_once('/').map_or("", |(folder, _)| folder).to_owned());
        }
        folders
    }

    /// The position of a path in a list that is sorted by path.
    #[must_use]
    pub fn position_of(&self, path: &str) -> Option<usize> {
        let mut open = 0..self.len();
        while !open.is_empty() {
            let middle = open.start.midpoint(open.end);
            match self.at(middle).path.as_str().cmp(path) {
                Ordering::Equal => return Some(middle),
                Ordering::Less => open.start = middle + 1,
                Ordering::Greater => open.end = middle,
            }
        }
        None
    }

    fn slot_of(&self, position: usize) -> usize {
        assert!(position < self.len(), "a list of {} files has none at position {position}", self.len());
        self.slots.partition_point(|slot| slot.first <= position) - 1
    }

    /// Adds a file at the end.
    pub fn push(&mut self, file: impl Borrow<SourceFile>) {
        self.push_into_pages_of(FILES_PER_PAGE, file.borrow());
    }

    fn push_into_pages_of(&mut self, files_per_page: usize, file: &SourceFile) {
        if !self.slots.last().is_some_and(|slot| slot.has_room(files_per_page)) {
            self.push_slot(Slot::default());
        }
        let slot = self.slots.last_mut().expect("there is a page with room");
        let page = Arc::make_mut(slot.page.get_or_insert_default());
        page.push(file);
        slot.totals = page.totals();
        slot.name = None;
        self.totals.add(FileTotals::of(file));
    }

    /// Frees the room that the last page has for further files.
    pub fn shrink_to_fit(&mut self) {
        if let Some(full) = self.slots.last_mut().and_then(|last| Arc::get_mut(last.page.as_mut()?)) {
            full.shrink();
        }
    }

    fn push_slot(&mut self, slot: Slot) {
        self.shrink_to_fit();
        let first = self.len();
        self.totals.add(slot.totals);
        self.slots.push(Slot { first, ..slot });
    }

    /// Adds the files of another list at the end. They need not be loaded.
    pub fn append(&mut self, other: &Self) {
        for slot in &other.slots {
            match &slot.page {
                // Many short lists must not become as many pages.
                Some(page) if slot.has_room(FILES_PER_PAGE) => self.extend(page.files_from(0)),
                _ => self.push_slot(slot.clone()),
            }
        }
    }

    /// Removes all files.
    pub fn clear(&mut self) {
        *self = Self::default();
    }

    /// Keeps the files that `keeps` accepts.
    pub fn retain(&mut self, keeps: impl FnMut(&SourceFile) -> bool) {
        *self = std::mem::take(self).into_iter().filter(keeps).collect();
    }

    /// Changes each file.
    pub fn update(&mut self, mut change: impl FnMut(&mut SourceFile)) {
        for mut file in std::mem::take(self) {
            change(&mut file);
            self.push(file);
        }
    }

    /// Changes the file at a position that must exist. Its whole page is encoded again.
    pub fn update_at(&mut self, position: usize, change: impl FnOnce(&mut SourceFile)) {
        let number = self.slot_of(position);
        let slot = &mut self.slots[number];
        let mut files: Vec<SourceFile> = slot.loaded().files_from(0).collect();
        change(&mut files[position - slot.first]);
        let mut page = FilePage::default();
        for file in &files {
            page.push(file);
        }
        *slot = Slot { first: slot.first, totals: page.totals(), name: None, page: Some(Arc::new(page)) };
        self.totals = FileTotals::default();
        for slot in &self.slots {
            self.totals.add(slot.totals);
        }
    }

    /// Sorts by path. Files with the same path keep their order.
    pub fn sort_by_path(&mut self) {
        if !self.iter().map(|file| file.path).is_sorted() {
            self.merge_sorted_runs(SORTED_AT_ONCE);
        }
    }

    fn merge_sorted_runs(&mut self, run_length: usize) {
        let mut unsorted = std::mem::take(self).into_iter().peekable();
        let mut runs = Vec::new();
        while unsorted.peek().is_some() {
            let mut run: Vec<SourceFile> = unsorted.by_ref().take(run_length).collect();
            run.sort_by(|one, other| one.path.cmp(&other.path));
            runs.push(Self::from(run).into_iter().peekable());
        }
        let mut heads = BinaryHeap::new();
        for (number, run) in runs.iter_mut().enumerate() {
            heads.extend(run.peek().map(|file| Reverse((file.path.clone(), number))));
        }
        while let Some(Reverse((_, number))) = heads.pop() {
            self.extend(runs[number].next());
            heads.extend(runs[number].peek().map(|file| Reverse((file.path.clone(), number))));
        }
    }
}

impl PartialEq for SourceFiles {
    /// Lists that are not loaded are equal if they name the same pages.
    fn eq(&self, other: &Self) -> bool {
        let is_same = |(one, other): (&Slot, &Slot)| one.name.is_some() && one.name == other.name;
        self.totals == other.totals
            && (self.slots.iter().zip(&other.slots).all(is_same)
                || self.is_loaded() && other.is_loaded() && self.iter().eq(other))
    }
}

impl Eq for SourceFiles {}

impl std::fmt::Debug for SourceFiles {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if self.is_loaded() { f.debug_list().entries(self).finish() } else { self.slots.fmt(f) }
    }
}
