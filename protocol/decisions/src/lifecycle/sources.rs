//! The source of a migration as one listing. A merge's tables are listed one by one, and united as their inspections are.

use serde::{Deserialize, Serialize};
use skein_model::hash::Hash256;
use skein_model::ids::{ConnectionName, TableName};
use skein_model::inspection::Inspection;
use skein_model::lifecycle::{ListRequest, Partition, PartitionScope, SourceListing, Writer, overlap_key, split_label};
use skein_model::plan::merge::{add_contexts, partition_positions, united_file, united_partition};
use skein_model::plan::{Plan, PlanSource};
use skein_model::source::{ReadOptions, SourceColumn, SparkReading};
use skein_policy::Policy;

use super::TableIndex;

/// The tables that a migration reads.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SourceTables {
    connection: ConnectionName,
    tables: Vec<SourceTable>,
    is_merge: bool,
    /// Tables of a merge that no plan has read yet. They are not listed.
    joining: Vec<TableName>,
    keeps_labels: bool,
    may_be_missing: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct SourceTable {
    dataset: TableName,
    reading: ReadOptions,
    /// The positions of the union's partition columns among its own.
    positions: Vec<usize>,
    /// Whether it has exactly the union's partition columns.
    has_same_partitions: bool,
}

impl SourceTables {
    /// One table, before its first plan.
    #[must_use]
    pub fn of_table(policy: &Policy, dataset: &TableName, keeps_labels: bool) -> Self {
        let reading = policy.spec.reading_of(dataset);
        let table = SourceTable { dataset: dataset.clone(), reading, positions: Vec::new(), has_same_partitions: true };
        Self {
            connection: policy.spec.source.connection.clone(),
            tables: vec![table],
            is_merge: false,
            joining: Vec::new(),
            keeps_labels,
            may_be_missing: true,
        }
    }

    /// The same tables, which an inspection has found to be readable only by Spark.
    #[must_use]
    pub fn through_spark(mut self) -> Self {
        self.tables.iter_mut().for_each(|table| table.reading.spark = SparkReading::Always);
        self
    }

    /// The tables of a plan.
    #[must_use]
    pub fn of_plan(plan: &Plan) -> Self {
        let mut tables: Vec<_> =
            plan.sources().iter().map(|table| SourceTable::of(table, &plan.source.columns)).collect();
        tables.iter_mut().for_each(|table| table.reading.rules.rejects_lines = plan.rejects.is_some());
        Self {
            connection: plan.source.connection.clone(),
            tables,
            is_merge: !plan.merged.is_empty(),
            joining: Vec::new(),
            keeps_labels: plan.source.has_labels(),
            may_be_missing: true,
        }
    }

    /// The tables of a published table. `merged` are those that the ledger has for it. An index keeps the
    /// [labels](skein_model::lifecycle::Partition) of an Iceberg source for life or never.
    #[must_use]
    pub fn of_index(index: &TableIndex, merged: &[TableName]) -> Self {
        let tables = Self::of_plan(&index.rules);
        Self {
            joining: merged.iter().filter(|table| !tables.datasets().any(|known| known == *table)).cloned().collect(),
            keeps_labels: !tables.is_merge && index.keeps_labels(),
            may_be_missing: !index.has_sources(),
            ..tables
        }
    }

    /// The same source, with the tables and partition columns that an inspection of a merge has found.
    #[must_use]
    pub fn as_inspected(self, union: &Inspection) -> Self {
        let tables = union.inputs.merged.iter().map(|table| SourceTable::of(table, &union.columns)).collect();
        Self { tables, is_merge: true, joining: Vec::new(), keeps_labels: false, ..self }
    }

    /// The same tables, read as a policy says. Each stays with the engine that has read it.
    #[must_use]
    pub fn under(mut self, policy: &Policy) -> Self {
        self.connection = policy.spec.source.connection.clone();
        for table in &mut self.tables {
            let mut reading = ReadOptions { spark: table.reading.spark, ..policy.spec.reading_of(&table.dataset) };
            policy.spec.source.keep_reading(&table.dataset, &table.reading, &mut reading);
            table.reading = reading;
        }
        self
    }

    /// The same tables, under their backup names if `is_renamed`.
    #[must_use]
    pub fn aside(mut self, is_renamed: bool) -> Self {
        if is_renamed {
            self.tables
                .iter_mut()
                .for_each(|table| table.dataset = skein_model::lifecycle::backup_name(&table.dataset));
        }
        self
    }

    /// The connection that has them.
    #[must_use]
    pub fn connection(&self) -> &ConnectionName {
        &self.connection
    }

    /// The tables that are listed.
    pub fn datasets(&self) -> impl Iterator<Item = &TableName> {
        self.tables.iter().map(|table| &table.dataset)
    }

    /// The tables of a merge that are not copied yet.
    #[must_use]
    pub fn joining(&self) -> &[TableName] {
        &self.joining
    }

    /// Whether they are united.
    #[must_use]
    pub fn is_merge(&self) -> bool {
        self.is_merge
    }

    /// Whether an Iceberg source has more than one partition.
    #[must_use]
    pub fn keeps_labels(&self) -> bool {
        self.keeps_labels
    }

    /// The scope to ask each table for. It is wider than `wanted` if their partitions are not the union's.
    #[must_use]
    pub fn scope(&self, wanted: PartitionScope) -> PartitionScope {
        if self.tables.iter().all(|table| table.has_same_partitions) { wanted } else { PartitionScope::All }
    }

    /// The request for each table.
    #[must_use]
    pub fn requests(&self, scope: PartitionScope, known_version: Option<&String>) -> Vec<ListRequest> {
        let scope = self.scope(scope);
        let request = |table: &SourceTable| ListRequest {
            connection: self.connection.clone(),
            dataset: table.dataset.clone(),
            scope: scope.clone(),
            known_version: known_version.cloned(),
            may_be_missing: self.may_be_missing,
            reading: table.reading.clone(),
        };
        self.tables.iter().map(request).collect()
    }

    /// Unites the answers to [`Self::requests`].
    #[must_use]
    pub fn unite(&self, mut listings: Vec<SourceListing>) -> SourceListing {
        for listing in listings.iter_mut().filter(|listing| listing.has_labels && !self.keeps_labels) {
            listing.files.update(|file| file.partition.clear());
            listing.outside_window = listing.outside_window.iter().map(|_| Vec::new()).collect();
        }
        if !self.is_merge {
            return listings.pop().unwrap_or_default();
        }
        let mut union = SourceListing { is_atomic: true, is_registered: true, ..SourceListing::default() };
        let mut definitions = format!("{:?}", self.joining.iter().map(ToString::to_string).collect::<Vec<_>>());
        for (SourceTable { dataset, positions, .. }, own) in self.tables.iter().zip(listings) {
            let united = |partition: &[Option<String>]| united_partition(positions, partition);
            union.identity += &format!("{dataset} {}\n", own.identity);
            definitions += &own.definition.to_string();
            union.is_atomic &= own.is_atomic;
            union.is_registered &= own.is_registered;
            add_contexts(&mut union.formats, positions, &own.partitions());
            union.files.extend(own.files.iter().map(|file| united_file(dataset, positions, &file)));
            union.skipped.extend(own.skipped.iter().map(|partition| united(partition)));
            union.emptied.extend(own.emptied.iter().map(|partition| united(partition)));
            // A job and a window may show only the first values of a partition.
            let known = |own: &Partition| -> Partition {
                positions.iter().map_while(|position| own.get(*position).cloned()).collect()
            };
            union.outside_window.extend(own.outside_window.iter().map(known));
            let united_writer =
                |writer: &Writer| Writer { partition: writer.partition.as_ref().map(known), ..writer.clone() };
            union.writers.extend(own.writers.iter().map(united_writer));
            if own.acid.is_some_and(|acid| !acid.state.write_ids.open.is_empty()) {
                union.writers.push(Writer { partition: None, path: None, modified_at: u64::MAX / 2 });
            }
        }
        union.definition = Hash256::of(definitions.as_bytes());
        union
    }
}

impl SourceTable {
    fn of(table: &PlanSource, united: &[SourceColumn]) -> Self {
        let positions = partition_positions(united, &table.columns);
        let keys = table.columns.iter().filter(|column| column.partition).count();
        Self {
            dataset: table.dataset.clone(),
            reading: table.reading.clone(),
            has_same_partitions: positions.iter().copied().eq(0..keys),
            positions,
        }
    }
}

/// The identity of one table within that of a merge.
pub(super) fn identity_of<'a>(united: &'a str, dataset: &TableName) -> &'a str {
    united.lines().find_map(|line| line.strip_prefix(&format!("{dataset} "))).unwrap_or_default()
}

/// Whether a row of one partition can also be in the other, or move there without changing. For example, `dt=2` and
/// `dt=2/region=eu` can share rows, and `dt=1` and `dt=2/region=eu` cannot.
pub(crate) fn can_share_rows(source: &PlanSource, one: &[Option<String>], other: &[Option<String>]) -> bool {
    if overlap_key(&source.columns, one) != overlap_key(&source.columns, other) {
        return false;
    }
    let separates = |label: &String| {
        let (field, value) = split_label(label);
        let mut others = other.iter().flatten().map(|label| split_label(label));
        !source.is_reused_field(field) && others.any(|(name, theirs)| name == field && theirs != value)
    };
    one == other || !one.iter().flatten().any(separates)
}
