//! One page of a list of files, in memory and as a document.

use serde::{Deserialize, Serialize};

use super::record::{Input, Record};
use crate::pages::Page;
use crate::source::{Partition, SourceFile};

/// Every so many records, one is complete. Access by position starts there.
const RESTART_INTERVAL: usize = 16;

/// Sums over some files, which are known without loading them.
#[serde_with::apply(bool => #[serde(default, skip_serializing_if = "std::ops::Not::not")])]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct FileTotals {
    /// Number of files.
    pub(super) files: u32,
    /// Their bytes.
    pub(super) bytes: u64,
    /// Rows of those files whose footers tell.
    pub(super) rows: u64,
    /// Whether a file does not tell its rows.
    pub(super) has_uncounted: bool,
    /// Whether a file has partition values.
    pub(super) has_partitions: bool,
    /// Whether a file has deleted rows.
    pub(super) has_deletes: bool,
    /// Whether a file has an absolute path.
    pub(super) has_absolute_paths: bool,
    /// Whether a partition's folder is not named `key=value`.
    pub(super) has_unnamed_folders: bool,
}

impl FileTotals {
    pub(super) fn of(file: &SourceFile) -> Self {
        let is_absolute = file.path.starts_with('/') || file.path.contains("://");
        Self {
            files: 1,
            bytes: file.bytes,
            rows: file.rows.unwrap_or(0),
            has_uncounted: file.rows.is_none(),
            has_partitions: !file.partition.is_empty(),
            has_deletes: file.deleted.is_some(),
            has_absolute_paths: is_absolute,
            has_unnamed_folders: !file.partition.is_empty()
                && !is_absolute
                && !file.path.contains('=')
                && file.path.contains('/'),
        }
    }

    /// A damaged footer can claim any number of rows, so the sums saturate.
    pub(super) fn add(&mut self, other: Self) {
        self.files = self.files.saturating_add(other.files);
        self.bytes = self.bytes.saturating_add(other.bytes);
        self.rows = self.rows.saturating_add(other.rows);
        self.has_uncounted |= other.has_uncounted;
        self.has_partitions |= other.has_partitions;
        self.has_deletes |= other.has_deletes;
        self.has_absolute_paths |= other.has_absolute_paths;
        self.has_unnamed_folders |= other.has_unnamed_folders;
    }
}

/// Consecutive files of a list. The same files always give the same page.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(try_from = "UncheckedPage")]
pub struct FilePage {
    /// Each run of files with the same partition: its first position in the page, and the partition.
    partitions: Vec<(usize, Partition)>,
    #[serde(with = "crate::source::deletes::in_base64")]
    records: Vec<u8>,
    /// Offsets of the complete records.
    #[serde(skip)]
    restarts: Vec<usize>,
    #[serde(skip)]
    totals: FileTotals,
    #[serde(skip)]
    last: Record,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct UncheckedPage {
    partitions: Vec<(usize, Partition)>,
    #[serde(with = "crate::source::deletes::in_base64")]
    records: Vec<u8>,
}

impl TryFrom<UncheckedPage> for FilePage {
    type Error = &'static str;

    /// Decodes every record once, so that later reads cannot fail.
    fn try_from(UncheckedPage { partitions, records }: UncheckedPage) -> Result<Self, Self::Error> {
        const MALFORMED: &str = "a page of a file list is malformed";
        let starts = || partitions.iter().map(|(start, _)| *start);
        if starts().next() != Some(0) || !starts().is_sorted_by(|one, next| one < next) {
            return Err(MALFORMED);
        }
        let mut page = Self { partitions, ..Self::default() };
        let mut input = Input { records: &records, offset: 0 };
        while input.offset < records.len() {
            page.restart_if_due(input.offset);
            page.last.read(&mut input).ok_or(MALFORMED)?;
            let file = page.last.file(&records, page.partition_at(page.len()).clone()).ok_or(MALFORMED)?;
            page.totals.add(FileTotals::of(&file));
        }
        if page.partitions.iter().any(|(start, _)| *start >= page.len()) {
            return Err(MALFORMED);
        }
        page.records = records;
        page.shrink();
        Ok(page)
    }
}

impl std::fmt::Debug for FilePage {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.files_from(0)).finish()
    }
}

impl FilePage {
    /// The page as it is stored and hashed.
    #[must_use]
    pub fn document(&self) -> Page {
        Page::of(self).expect("a page has a JSON form")
    }

    pub(super) fn len(&self) -> usize {
        self.totals.files as usize
    }

    pub(super) fn encoded_bytes(&self) -> usize {
        self.records.len()
    }

    pub(super) fn totals(&self) -> FileTotals {
        self.totals
    }

    pub(super) fn push(&mut self, file: &SourceFile) {
        if self.partitions.last().is_none_or(|(_, partition)| *partition != file.partition) {
            self.partitions.push((self.len(), file.partition.clone()));
        }
        self.restart_if_due(self.records.len());
        self.last.write(file, &mut self.records);
        self.totals.add(FileTotals::of(file));
    }

    fn restart_if_due(&mut self, offset: usize) {
        if self.len().is_multiple_of(RESTART_INTERVAL) {
            self.restarts.push(offset);
            self.last.restart();
        }
    }

    pub(super) fn shrink(&mut self) {
        self.records.shrink_to_fit();
        self.partitions.shrink_to_fit();
    }

    pub(super) fn partitions(&self) -> impl Iterator<Item = &Partition> {
        self.partitions.iter().map(|(_, partition)| partition)
    }

    pub(super) fn partition_at(&self, position: usize) -> &Partition {
        &self.partitions[self.partitions.partition_point(|(start, _)| *start <= position) - 1].1
    }

    /// Its files from `position` on.
    pub(super) fn files_from(&self, position: usize) -> PageFiles<'_> {
        let restart = position / RESTART_INTERVAL;
        let offset = self.restarts.get(restart).copied().unwrap_or(self.records.len());
        let input = Input { records: &self.records, offset };
        let mut files = PageFiles { page: self, input, record: Record::default(), next: restart * RESTART_INTERVAL };
        while files.next < position {
            files.advance();
        }
        files
    }
}

/// Decodes a page's files in their order.
#[derive(Clone)]
pub(super) struct PageFiles<'a> {
    page: &'a FilePage,
    input: Input<'a>,
    record: Record,
    next: usize,
}

impl PageFiles<'_> {
    fn advance(&mut self) {
        if self.next.is_multiple_of(RESTART_INTERVAL) {
            self.record.restart();
        }
        self.record.read(&mut self.input).expect("a page is checked when it is loaded");
        self.next += 1;
    }
}

impl Iterator for PageFiles<'_> {
    type Item = SourceFile;

    fn next(&mut self) -> Option<SourceFile> {
        if self.next >= self.page.len() {
            return None;
        }
        let partition = self.page.partition_at(self.next).clone();
        self.advance();
        Some(self.record.file(self.input.records, partition).expect("a page is checked when it is loaded"))
    }
}
