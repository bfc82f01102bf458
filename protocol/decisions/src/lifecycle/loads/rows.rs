//! Digests of the rows that a load has brought into a table. They identify a copy of its source, whatever the copy's location.
//!
//! For example, `inbox/jan.csv` is appended, and later `archive/`, which has a copy of that file and `feb.csv`. The totals of the
//! two loads differ, but the first load's digest of `jan.csv` is among those of the second.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::data_plane::BatchResult;
use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, TableName};
use skein_model::lifecycle::Ownership;
use skein_model::plan::{Plan, PlanKind};
use skein_model::sums::RowSum;

/// Catalogs limit the length of a property, so a table keeps only this many digests of each kind.
const MAX_TOTALS: usize = 40;
const MAX_FILES: usize = 100;
/// The last line of a property that has the digest of every file.
const COMPLETE: &str = "complete";

/// A short hash of a row count and a checksum. `None` without rows, which cannot be doubled.
pub(super) fn digest(rows: RowSum) -> Option<String> {
    (rows.rows > 0).then(|| Hash256::of(format!("{} {}", rows.rows, rows.sum).as_bytes()).short())
}

/// The digests of one commit, or of all commits of a migration. The default knows nothing.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LoadedRows {
    /// Of all rows as written, of all rows as read, and of each table of a merge. The oldest come first.
    totals: Vec<String>,
    /// Of each source file's rows as read.
    files: BTreeSet<String>,
    /// Whether `files` has every file.
    pub(super) is_complete: bool,
    /// The rows of each table of a merge as read, unless the rules keep none of them. It is not stored.
    pub(super) merged: BTreeMap<TableName, RowSum>,
    /// The tables that the commit adds to a merge. It is not stored.
    pub(super) joining: BTreeSet<TableName>,
}

impl LoadedRows {
    /// The digests of a run. `published` is the plan of the table's rows before it.
    pub(in crate::lifecycle) fn of(plan: &Plan, published: &Plan, results: &[BatchResult]) -> Self {
        let copies = || results.iter().filter(|result| result.replaced.is_none());
        let is_load = matches!(plan.kind(), PlanKind::FirstCopy | PlanKind::Update(_));
        if !is_load || !copies().all(|result| result.evidence.summed) {
            return Self::default();
        }
        let mut loaded = Self::default();
        let mut files: BTreeMap<u32, RowSum> = BTreeMap::new();
        for result in copies() {
            for (file, rows) in &result.file_sums {
                files.entry(*file).or_default().merge(rows);
            }
            for share in result.evidence.sources.iter().filter(|share| share.kept.rows > 0) {
                loaded.merged.entry(share.dataset.clone()).or_default().merge(&share.read);
            }
        }
        loaded.joining = loaded.merged.keys().cloned().collect();
        if plan.kind().is_round() {
            for table in published.sources() {
                loaded.joining.remove(&table.dataset);
            }
        }
        loaded.totals.extend(digest(copies().map(|result| result.evidence.found).sum()));
        // Every reader of the table sees its properties, and could confirm a guess of a hidden value with a digest of source rows.
        if !plan.withholds_values() {
            let read: RowSum = copies().map(|result| result.evidence.source).sum();
            loaded.totals.extend(digest(read));
            loaded.totals.extend(loaded.merged.values().copied().filter_map(digest));
            loaded.is_complete = files.values().copied().sum::<RowSum>() == read;
            loaded.files = files.into_values().filter_map(digest).collect();
        }
        loaded
    }

    fn property(migration: MigrationId) -> String {
        format!("skein.loaded-rows.{migration}")
    }

    /// The digests that `table` has of a migration.
    pub(super) fn recorded(migration: MigrationId, table: &Ownership) -> Self {
        let mut lines = table.properties.get(&Self::property(migration)).map_or("", String::as_str).lines();
        let mut digests = || lines.next().unwrap_or_default().split_whitespace().map(str::to_owned);
        let totals = digests().collect();
        let files = digests().collect();
        Self { totals, files, is_complete: lines.next() == Some(COMPLETE), ..Self::default() }
    }

    /// The property that adds this commit of `plan` to the table's digests. Of too many files it keeps those with the lowest
    /// digests, which are a random sample.
    #[must_use]
    pub fn record(&self, plan: &Plan, table: &Ownership) -> Option<(String, String)> {
        let mut all = match plan.kind() {
            // The table may have the digests of a run that was rolled back.
            PlanKind::FirstCopy => Self { is_complete: true, ..Self::default() },
            PlanKind::Update(_) if !plan.source.files.is_empty() => Self::recorded(plan.migration, table),
            _ => return None,
        };
        for total in &self.totals {
            if all.totals.len() < MAX_TOTALS && !all.totals.contains(total) {
                all.totals.push(total.clone());
            }
        }
        all.files.extend(self.files.iter().cloned());
        let is_complete = all.is_complete && self.is_complete && all.files.len() <= MAX_FILES;
        let files: Vec<String> = all.files.into_iter().take(MAX_FILES).collect();
        let extent = if is_complete { COMPLETE } else { "partial" };
        Some((Self::property(plan.migration), format!("{}\n{}\n{extent}", all.totals.join(" "), files.join(" "))))
    }

    pub(super) fn contains(&self, digest: &String) -> bool {
        self.files.contains(digest) || self.totals.contains(digest)
    }

    pub(super) fn shares_rows_with(&self, other: &Self) -> bool {
        self.totals.iter().chain(&self.files).any(|digest| other.contains(digest))
    }
}
