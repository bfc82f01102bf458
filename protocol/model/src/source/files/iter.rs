//! Iteration over a list of files, and lists made from iterators.

use std::ops::Range;

use super::page::PageFiles;
use super::{Slot, SourceFiles};
use crate::source::SourceFile;

/// Decodes the files of a [`SourceFiles`].
#[derive(Clone)]
pub struct FileIter<'a> {
    list: &'a SourceFiles,
    positions: Range<usize>,
    /// The rest of the page that is being read.
    page: Option<PageFiles<'a>>,
}

impl<'a> FileIter<'a> {
    pub(super) fn new(list: &'a SourceFiles, positions: Range<usize>) -> Self {
        Self { list, positions, page: None }
    }
}

impl Iterator for FileIter<'_> {
    type Item = SourceFile;

    fn next(&mut self) -> Option<SourceFile> {
        let position = self.positions.next()?;
        if let Some(file) = self.page.as_mut().and_then(Iterator::next) {
            return Some(file);
        }
        let slot = &self.list.slots[self.list.slot_of(position)];
        self.page.insert(slot.loaded().files_from(position - slot.first)).next()
    }

    fn nth(&mut self, skipped: usize) -> Option<SourceFile> {
        if skipped > 0 {
            self.positions.nth(skipped - 1)?;
            self.page = None;
        }
        self.next()
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        self.positions.size_hint()
    }
}

impl DoubleEndedIterator for FileIter<'_> {
    fn next_back(&mut self) -> Option<SourceFile> {
        self.list.get(self.positions.next_back()?)
    }
}

impl ExactSizeIterator for FileIter<'_> {}

/// Decodes the files of a [`SourceFiles`], and frees each page that it has passed.
#[derive(Debug)]
pub struct IntoFileIter {
    slots: std::vec::IntoIter<Slot>,
    page: std::vec::IntoIter<SourceFile>,
}

impl Iterator for IntoFileIter {
    type Item = SourceFile;

    fn next(&mut self) -> Option<SourceFile> {
        while self.page.as_slice().is_empty() {
            self.page = Vec::from_iter(self.slots.next()?.loaded().files_from(0)).into_iter();
        }
        self.page.next()
    }
}

impl<'a> IntoIterator for &'a SourceFiles {
    type Item = SourceFile;
    type IntoIter = FileIter<'a>;

    fn into_iter(self) -> FileIter<'a> {
        self.iter()
    }
}

impl IntoIterator for SourceFiles {
    type Item = SourceFile;
    type IntoIter = IntoFileIter;

    fn into_iter(self) -> IntoFileIter {
        IntoFileIter { slots: self.slots.into_iter(), page: Vec::new().into_iter() }
    }
}

impl Extend<SourceFile> for SourceFiles {
    fn extend<I: IntoIterator<Item = SourceFile>>(&mut self, files: I) {
        for file in files {
            self.push(file);
        }
    }
}

impl FromIterator<SourceFile> for SourceFiles {
    fn from_iter<I: IntoIterator<Item = SourceFile>>(files: I) -> Self {
        let mut list = Self::default();
        list.extend(files);
        list
    }
}

impl From<Vec<SourceFile>> for SourceFiles {
    fn from(files: Vec<SourceFile>) -> Self {
        files.into_iter().collect()
    }
}
