//! Finds the files of a merge's tables in their union, where each path begins with its table's name.

use std::collections::BTreeMap;

use super::{Plan, PlanSource};
use crate::ids::TableName;
use crate::lifecycle::{Partition, PartitionFiles};
use crate::source::{SourceColumn, SourceFile, SourceFiles};

/// Where the union's partition columns are among those of one table.
#[must_use]
pub fn partition_positions(united: &[SourceColumn], own: &[SourceColumn]) -> Vec<usize> {
    let own: Vec<String> =
        own.iter().filter(|column| column.partition).map(|column| column.name.to_lowercase()).collect();
    let keys = united.iter().filter(|column| column.partition);
    keys.filter_map(|key| own.iter().position(|name| *name == key.name.to_lowercase())).collect()
}

/// A table's partition as the union has it.
#[must_use]
pub fn united_partition(positions: &[usize], own: &[Option<String>]) -> Partition {
    positions.iter().map(|position| own.get(*position).cloned().flatten()).collect()
}

/// Adds the contexts of one table's partitions to those of the union.
pub fn add_contexts(
    united: &mut BTreeMap<Partition, u64>,
    positions: &[usize],
    own: &BTreeMap<Partition, PartitionFiles>,
) {
    for (partition, files) in own.iter().filter(|(_, files)| files.context != 0) {
        let context = united.entry(united_partition(positions, partition)).or_default();
        *context = context.wrapping_add(files.context);
    }
}

/// The path of a table's file in the union.
#[must_use]
pub fn united_path(table: &TableName, file: &SourceFile) -> String {
    format!("{table}/{}", file.path)
}

/// A table's file as the union has it.
#[must_use]
pub fn united_file(table: &TableName, positions: &[usize], file: &SourceFile) -> SourceFile {
    let partition = united_partition(positions, &file.partition);
    SourceFile { path: united_path(table, file), partition, ..file.clone() }
}

impl Plan {
    /// The tables that it reads.
    #[must_use]
    pub fn sources(&self) -> &[PlanSource] {
        if self.merged.is_empty() { std::slice::from_ref(&self.source) } else { &self.merged }
    }

    /// The table that a source file belongs to, and the file's position there.
    #[must_use]
    pub fn table_of(&self, file: u32) -> Option<(&PlanSource, u32)> {
        if self.merged.is_empty() {
            return ((file as usize) < self.source.files.len()).then_some((&self.source, file));
        }
        let path = self.source.files.get(file as usize)?.path;
        self.merged.iter().find_map(|table| {
            let TableName { database, table: name } = &table.dataset;
            let own = path.strip_prefix(database)?.strip_prefix('.')?.strip_prefix(name)?.strip_prefix('/')?;
            let position = if table.files.is_paged() {
                // A search would need other pages than the file's own.
                (file as usize)
                    .checked_sub(self.start_in_union(table))
                    .filter(|position| *position < table.files.len())?
            } else {
                table.files.position_of(own).or_else(|| table.files.iter().position(|file| file.path == own))?
            };
            Some((table, u32::try_from(position).ok()?))
        })
    }

    /// The position of a merged table's first file in the union, which is sorted by path.
    pub(super) fn start_in_union(&self, table: &PlanSource) -> usize {
        fn prefix(name: &TableName) -> impl Iterator<Item = u8> {
            name.database.bytes().chain(*b".").chain(name.table.bytes()).chain(*b"/")
        }
        let before = self.merged.iter().filter(|other| prefix(&other.dataset).lt(prefix(&table.dataset)));
        before.map(|other| other.files.len()).sum()
    }

    /// The plan with another source and no work, for calls that need only a source or a target.
    #[must_use]
    pub fn with_source(&self, source: PlanSource) -> Self {
        Self {
            source,
            policy: self.policy.clone(),
            target: self.target.clone(),
            strategy: self.strategy.clone(),
            rules: Vec::new(),
            stages: Vec::new(),
            grants: Vec::new(),
            dated_partitions: None,
            only_batch: None,
            readings: Vec::new(),
            facts: Default::default(),
            checks: self.checks.clone(),
            notes: Default::default(),
            omissions: Default::default(),
            script: String::new(),
            undo: String::new(),
            follow: None,
            masking: super::Masking::default(),
            merged: Vec::new(),
            rejects: None,
            change: None,
            comparison: None,
            inference: None,
            ..*self
        }
    }
}

impl PlanSource {
    /// The same table without files.
    #[must_use]
    pub fn without_files(&self) -> Self {
        Self {
            connection: self.connection.clone(),
            dataset: self.dataset.clone(),
            location: self.location.clone(),
            format: self.format.clone(),
            described_by: self.described_by.clone(),
            columns: self.columns.clone(),
            files: SourceFiles::new(),
            other_formats: Vec::new(),
            reading: self.reading.clone(),
        }
    }
}
