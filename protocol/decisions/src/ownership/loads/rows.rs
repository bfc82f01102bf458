//! Digests of the rows that a load has brought into a table. They identify a copy of its source, whatever the copy's location.
//!
//! For example, `inbox/jan.csv` is appended, and later `archive/`, which has a copy of that file and `feb.csv`. The totals of the
//! two loads differ, but the first load's digest of `jan.csv` is among those of the second.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use skein_model::data_plane::BatchResult;
use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, TableName};
use skein_model::plan::change::ChangeMode;
use skein_model::plan::loaded_from::DISJOINT;
use skein_model::plan::{Plan, PlanKind};
use skein_model::round::{FileDigest, FileId, Ownership};
use skein_model::sums::RowSum;

use crate::index::TableIndex;
use crate::index::groups::{FileSums, digest, table_tag};

/// Every metadata file of the table has the digests, so only this many are kept of each load.
const MAX_DIGESTS: usize = 5_000;
/// Catalogs limit the length of a property, so the record is cut into several.
const PROPERTY_BYTES: usize = 2_000;

pub(super) fn file_tag(file: FileId) -> u64 {
    file >> 32
}

/// The property that allows the `equal` parts. It stands for their source tables, so one answer covers all files that they share.
pub(super) fn statement(plan: &Plan, equal: &[LoadedPart]) -> String {
    let tables: BTreeSet<u64> = equal.iter().filter_map(|part| part.table).collect();
    let mut named: Vec<u8> = tables.into_iter().flat_map(u64::to_le_bytes).collect();
    // Folders that are appended one after another often have the same name.
    named.extend(plan.own_location().bytes());
    format!("{DISJOINT}{}", Hash256::of(&named).short())
}

/// The rows of a commit, of a source table or of a source file. Only an append or a merge records which one it is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct LoadedPart {
    pub(super) digest: u64,
    pub(super) table: Option<u64>,
    pub(super) file: Option<u64>,
}

impl LoadedPart {
    fn of_file(file: FileDigest) -> Self {
        Self { digest: file.rows, table: Some(file.table), file: Some(file_tag(file.file)) }
    }

    fn parse(word: &str) -> Option<Self> {
        let mut numbers = word.split(':').map_while(|number| u64::from_str_radix(number, 16).ok());
        Some(Self { digest: numbers.next()?, table: numbers.next(), file: numbers.next() })
    }

    fn word(&self) -> String {
        let numbers = [Some(self.digest), self.table, self.file].into_iter().flatten();
        numbers.map(|number| format!("{number:x}")).join(":")
    }
}

/// Which of a load's files have a digest. A load of several commits has the greatest of their values.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum DigestExtent {
    Complete,
    /// Some were copied without checksums, or by a release up to 0.6.
    #[default]
    Partial,
    /// There are too many.
    Newest,
}

impl DigestExtent {
    fn word(self) -> &'static str {
        match self {
            Self::Complete => "complete",
            Self::Partial => "partial",
            Self::Newest => "newest",
        }
    }
}

/// The digests of one commit, or of all commits of a migration. The default knows nothing.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LoadedRows {
    /// The oldest come first.
    pub(super) parts: Vec<LoadedPart>,
    pub(super) extent: DigestExtent,
    /// The digests of the tables that have the same rows as all other tables of a merge together. It is not stored.
    pub(super) halves: BTreeSet<u64>,
    /// The tags of the published source files that the round knows. It is not stored.
    pub(super) published: BTreeSet<u64>,
    /// The digests of those whose rows stay in the table. It is not stored.
    pub(super) staying: BTreeSet<LoadedPart>,
    /// The digests of those whose rows leave it, or are written again. It is not stored.
    leaving: BTreeSet<LoadedPart>,
    /// Whether the commit belongs to an append. It is not stored.
    pub(super) is_append: bool,
}

impl LoadedRows {
    /// The digests of a run that was planned on `index`.
    pub(crate) fn of(plan: &Plan, mode: Option<ChangeMode>, index: &TableIndex, results: &[BatchResult]) -> Self {
        let copies = || results.iter().filter(|result| result.replaced.is_none());
        let is_load = matches!(plan.kind(), PlanKind::FirstCopy | PlanKind::Update(_));
        if !is_load || !copies().all(|result| result.evidence.summed) {
            return Self::default();
        }
        let files = FileSums::of(plan, results);
        let mut tables: BTreeMap<&TableName, RowSum> = BTreeMap::new();
        for result in copies() {
            for share in result.evidence.sources.iter().filter(|share| share.kept.rows > 0) {
                tables.entry(&share.dataset).or_default().merge(&share.read);
            }
        }
        let written: RowSum = copies().map(|result| result.evidence.found).sum();
        // The batches sum each file in the same way.
        let total = if plan.withholds_values() { written } else { copies().map(|one| one.evidence.source).sum() };
        let mut loaded = Self { is_append: mode == Some(ChangeMode::Append), ..Self::default() };
        if files.sums.values().map(|file| file.rows).sum::<u64>() == total.rows {
            loaded.extent = DigestExtent::Complete;
        }
        let is_traced = plan.compares_files(mode);
        if is_traced {
            for (position, file) in (0..).zip(&plan.source.files) {
                if files.sums.get(&file.id()).is_some_and(|rows| rows.rows > 0) {
                    loaded.parts.extend(files.digest(plan, position).map(LoadedPart::of_file));
                }
            }
        } else {
            files.sums.values().for_each(|rows| loaded.add(*rows, None));
        }
        let of_all_tables: RowSum = tables.values().copied().sum();
        if is_traced && let Some(round) = plan.round() {
            // A round reads only a part of the tables that the merge has already.
            for table in index.rules.sources() {
                tables.remove(&table.dataset);
            }
            let replaced: BTreeSet<_> = round.replaced.iter().collect();
            for group in index.groups.loaded() {
                let parts = if replaced.contains(&group.id) { &mut loaded.leaving } else { &mut loaded.staying };
                for source in &group.sources {
                    loaded.published.extend(source.files.iter().copied().map(file_tag));
                    parts.extend(source.digests.iter().copied().map(LoadedPart::of_file));
                }
            }
        }
        for (table, rows) in tables {
            loaded.add(rows, Some(table_tag(table)));
            if of_all_tables.without(rows) == rows {
                loaded.halves.insert(digest(rows));
            }
        }
        loaded.add(written, None);
        loaded.add(total, None);
        loaded
    }

    /// Tells whether a published file leaves in this commit only to come back under another id, as after a move to the bin and back.
    pub(crate) fn returning(&self) -> impl Fn(FileId) -> bool + use<> {
        let is_new = |part: &&LoadedPart| part.file.is_some_and(|file| !self.published.contains(&file));
        let mut new_digests: BTreeSet<u64> = self.parts.iter().filter(is_new).map(|part| part.digest).collect();
        let read: BTreeSet<u64> = self.parts.iter().filter_map(|part| part.file).collect();
        let mut returning = BTreeSet::new();
        for part in &self.leaving {
            if part.file.is_some_and(|file| !read.contains(&file)) && new_digests.remove(&part.digest) {
                returning.extend(part.file);
            }
        }
        move |file| returning.contains(&file_tag(file))
    }

    fn add(&mut self, rows: RowSum, table: Option<u64>) {
        if rows.rows > 0 {
            self.parts.push(LoadedPart { digest: digest(rows), table, file: None });
        }
    }

    fn property(migration: MigrationId, piece: usize) -> String {
        format!("skein.loaded-rows.{migration}.{piece}")
    }

    /// The digests that `table` has of a migration. The pieces of a longer, earlier record may follow the end of its record.
    pub(super) fn recorded(migration: MigrationId, table: &Ownership) -> Self {
        let pieces = (0..=usize::MAX).map_while(|piece| table.properties.get(&Self::property(migration, piece)));
        let text: String = pieces.map(String::as_str).collect();
        let mut sections = text.split(';');
        let parts = sections.next().unwrap_or_default().split(',').filter_map(LoadedPart::parse).collect();
        let word = sections.next();
        let extent = [DigestExtent::Complete, DigestExtent::Newest].into_iter().find(|one| word == Some(one.word()));
        Self { parts, extent: extent.unwrap_or_default(), ..Self::default() }
    }

    /// The properties that add this commit of `plan` to the table's digests.
    #[must_use]
    pub fn record(&self, plan: &Plan, table: &Ownership) -> BTreeMap<String, String> {
        let mut properties = BTreeMap::new();
        let mut all = match plan.kind() {
            // The table may have the digests of a run that was rolled back.
            PlanKind::FirstCopy => Self { extent: DigestExtent::Complete, ..Self::default() },
            PlanKind::Update(_) if !plan.source.files.is_empty() => Self::recorded(plan.migration, table),
            _ => return properties,
        };
        let mut known: BTreeSet<LoadedPart> = all.parts.iter().copied().collect();
        let withholds_values = plan.withholds_values();
        for part in &self.parts {
            // A table's digest is of its rows as read. Every reader of the properties could confirm a guess of a hidden value with it.
            let is_secret = withholds_values && part.table.is_some() && part.file.is_none();
            if !is_secret && known.insert(*part) {
                all.parts.push(*part);
            }
        }
        let surplus = all.parts.len().saturating_sub(MAX_DIGESTS);
        let is_too_large = surplus > 0 || plan.source.files.len() > MAX_DIGESTS;
        let extent = if is_too_large { DigestExtent::Newest } else { all.extent.max(self.extent) };
        let words = all.parts[surplus..].iter().map(LoadedPart::word).join(",");
        let text = format!("{words};{};", extent.word());
        for (piece, bytes) in text.as_bytes().chunks(PROPERTY_BYTES).enumerate() {
            properties.insert(Self::property(plan.migration, piece), String::from_utf8_lossy(bytes).into_owned());
        }
        properties.retain(|name, value| table.properties.get(name) != Some(value));
        properties
    }

    pub(super) fn shares_rows_with(&self, other: &Self) -> bool {
        let own: BTreeSet<u64> = self.parts.iter().map(|part| part.digest).collect();
        other.parts.iter().any(|part| own.contains(&part.digest))
    }
}
