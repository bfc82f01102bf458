//! The source of a migration as one listing. A merge's tables are listed one by one, and united as their inspections are.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use skein_model::hash::Hash256;
use skein_model::ids::{ConnectionName, TableName};
use skein_model::inspection::Inspection;
use skein_model::plan::merge::FileMapping;
use skein_model::plan::{Plan, PlanSource};
use skein_model::problem::{Problem, ProblemKind};
use skein_model::round::{
    ListRequest, Partition, PartitionChanges, PartitionScope, SourceListing, Writer, overlap_key, split_label,
};
use skein_model::source::{
    DescribedBy, OtherFormat, ReadOptions, SourceColumn, SourceFile, SourceFiles, SourceFormat, SparkReading,
};
use skein_model::types::NameIndex;
use skein_policy::Policy;

use super::TableIndex;

/// The tables that a migration reads.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SourceTables {
    connection: ConnectionName,
    tables: Vec<SourceTable>,
    pub(crate) is_merge: bool,
    /// Tables of a merge that no plan has read yet. They are not listed.
    joining: Vec<TableName>,
    keeps_labels: bool,
    may_be_missing: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct SourceTable {
    dataset: TableName,
    reading: ReadOptions,
    mapping: FileMapping,
    /// Whether it has exactly the union's partition columns.
    has_same_partitions: bool,
}

impl SourceTables {
    /// One table, before its first plan.
    #[must_use]
    pub fn of_table(policy: &Policy, dataset: &TableName, keeps_labels: bool) -> Self {
        let reading = policy.spec.reading_of(dataset);
        let table =
            SourceTable { dataset: dataset.clone(), reading, mapping: FileMapping::Same, has_same_partitions: true };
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
            plan.sources().iter().map(|table| SourceTable::of(table, plan.mapping_of(table))).collect();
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

    /// The tables of a published table. `further` are those that the ledger has after its first one. An index keeps the
    /// [labels](skein_model::round::Partition) of an Iceberg source for life or never.
    #[must_use]
    pub fn of_index(index: &TableIndex, further: &[TableName]) -> Self {
        let tables = Self::of_plan(&index.rules);
        Self {
            joining: further.iter().filter(|table| !tables.datasets().any(|known| known == *table)).cloned().collect(),
            keeps_labels: !tables.is_merge && index.keeps_labels(),
            may_be_missing: !index.has_sources(),
            ..tables
        }
    }

    /// The same source, with the tables and partition columns that an inspection of a merge has found.
    #[must_use]
    pub fn as_inspected(self, union: &Inspection) -> Self {
        let mapping = |table: &PlanSource| FileMapping::into_union(&table.dataset, &table.columns, &union.columns);
        let tables = union.sources().iter().map(|table| SourceTable::of(table, mapping(table))).collect();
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
            self.tables.iter_mut().for_each(|table| table.dataset = skein_model::round::backup_name(&table.dataset));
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

    /// The scope to inspect, or `None` if only a complete inspection will do. Only all its files tell the columns of a merge.
    #[must_use]
    pub fn inspection_scope(&self, wanted: PartitionScope, is_complete: bool) -> Option<PartitionScope> {
        (is_complete || !self.is_merge).then(|| self.scope(wanted))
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
            is_inspected_next: false,
            reading: table.reading.clone(),
        };
        self.tables.iter().map(request).collect()
    }

    /// Makes the problem of listing one table that of the whole source.
    pub fn attribute(&self, table: &TableName, problem: &mut Problem) {
        if self.is_merge {
            // A merge is shown under its first table, and is still there when one of its tables is not.
            problem.what = format!("{table}: {}", problem.what);
            problem.stated_kind.take_if(|kind| **kind == ProblemKind::NoSuchTable);
        }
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
        for (SourceTable { dataset, mapping, .. }, own) in self.tables.iter().zip(listings) {
            union.identity += &format!("{dataset} {}\n", own.identity);
            definitions += &own.definition.to_string();
            union.is_atomic &= own.is_atomic;
            union.is_registered &= own.is_registered;
            mapping.add_contexts(&mut union.formats, &own.partitions());
            union.files.extend(own.files.iter().map(|file| mapping.file(file)));
            union.skipped.extend(own.skipped.iter().map(|partition| mapping.partition(partition)));
            union.emptied.extend(own.emptied.iter().map(|partition| mapping.partition(partition)));
            let known = |own: &Partition| mapping.leading_values(own);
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
    fn of(table: &PlanSource, mapping: FileMapping) -> Self {
        Self {
            dataset: table.dataset.clone(),
            reading: table.reading.clone(),
            has_same_partitions: mapping.keeps_partitions(&table.columns),
            mapping,
        }
    }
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

/// The listing with the files of an inspection that has seen a whole snapshot. All partitions must be of one snapshot, or a move
/// into or out of a blocked one would show only its other end.
pub(crate) fn listing_as_inspected(listing: &SourceListing, inspection: &Inspection) -> Option<SourceListing> {
    if !listing.is_atomic || !inspection.described_by.is_table_format() || !inspection.inputs.merged.is_empty() {
        return None;
    }
    let mut seen = SourceListing { files: inspection.files.clone(), ..listing.clone() };
    if let Some(SourceFormat::Iceberg(format)) = &inspection.format {
        seen.reused_fields.extend(format.reused_fields.iter().cloned());
    }
    Some(seen)
}

/// Forgets the files that were left out of the partitions which a round has listed again.
pub(crate) fn forget_omitted_files(index: &mut TableIndex, listed: &PartitionChanges) {
    let folders: Vec<String> = listed.added.iter().chain(&listed.changed).map(|name| format!("{name}/")).collect();
    if folders.is_empty() {
        return;
    }
    if index.rules.merged.is_empty() && !index.rules.source.columns.iter().any(|column| column.partition) {
        index.omissions.retain(|omission| !omission.kind.is_of_files());
    } else {
        index.omissions.forget_files(|path| folders.iter().any(|folder| path.starts_with(folder)));
    }
}

/// Leaves an inspection only the files that `keeps` accepts.
pub(crate) fn restrict(inspection: &mut Inspection, keeps: impl Fn(&SourceFile) -> bool) {
    restrict_table(&mut inspection.files, &mut inspection.other_formats, inspection.format.as_mut(), keeps);
    inspection.absent_columns.clear();
    let united = &inspection.files;
    for PlanSource { dataset, columns, files, other_formats, format, .. } in &mut inspection.inputs.merged {
        let mapping = FileMapping::into_union(dataset, columns, &inspection.columns);
        restrict_table(files, other_formats, Some(format), |file| {
            united.position_of(&mapping.path(&file.path)).is_some()
        });
    }
}

fn restrict_table(
    files: &mut SourceFiles,
    other_formats: &mut Vec<OtherFormat>,
    format: Option<&mut SourceFormat>,
    keeps: impl Fn(&SourceFile) -> bool,
) {
    let mut positions = Vec::with_capacity(files.len());
    let mut next = 0_u32..;
    files.retain(|file| {
        positions.push(if keeps(file) { next.next() } else { None });
        positions.last().is_some_and(Option::is_some)
    });
    for other in other_formats.iter_mut() {
        other.files = other.files.iter().filter_map(|file| *positions.get(*file as usize)?).collect();
    }
    other_formats.retain(|other| !other.files.is_empty());
    match format {
        Some(SourceFormat::Delta(format)) => keep_values_of(files, &mut format.partition_values),
        Some(SourceFormat::Iceberg(format)) => keep_values_of(files, &mut format.partition_values),
        _ => {}
    }
}

fn keep_values_of<V>(files: &SourceFiles, by_path: &mut BTreeMap<String, V>) {
    let paths: BTreeSet<String> =
        files.iter().map(|file| file.path).filter(|path| by_path.contains_key(path)).collect();
    by_path.retain(|path, _| paths.contains(path));
}

/// Puts columns that are found by name into the published order. Their own order is that of whichever file is listed first.
pub(crate) fn keep_column_order(published: &[SourceColumn], inspection: &mut Inspection) {
    let is_by_name = match &inspection.format {
        Some(SourceFormat::Plain(format)) => format.csv.as_ref().is_none_or(|dialect| dialect.header),
        Some(SourceFormat::Parquet(format)) => !format.by_position && inspection.described_by == DescribedBy::Footers,
        _ => false,
    };
    if is_by_name && inspection.inputs.merged.is_empty() {
        let stored = inspection.columns.iter().take_while(|column| !column.partition).count();
        let names = NameIndex::of(published.iter().map(|column| &column.name));
        let position =
            |column: &SourceColumn| names.position(&column.name).filter(|at| published[*at].name == column.name);
        inspection.columns[..stored].sort_by_cached_key(|column| position(column).unwrap_or(usize::MAX));
    }
}
