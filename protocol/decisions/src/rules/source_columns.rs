//! Compares the columns of each source table with those that its rows were copied with.

use skein_model::ids::TableName;
use skein_model::inspection::Inspection;
use skein_model::plan::{Plan, PlanSource};
use skein_model::source::{DescribedBy, IcebergField, SourceColumn, SourceFormat};
use skein_model::types::{DataType, NameIndex};

/// How the columns of one source table have changed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ColumnChange {
    /// Its files are read as before.
    Unchanged,
    /// It has these further columns, and the earlier ones are read as before.
    Added(Vec<String>),
    /// An unchanged file may now give other values.
    Replaced,
}

impl ColumnChange {
    pub(crate) fn of(before: &PlanSource, after: &PlanSource) -> Self {
        if before.described_by == DescribedBy::Footers && after.described_by == DescribedBy::Footers {
            // Inferred columns come and go with their files. Only a string keeps the spelling of a value, as in `1.50`.
            let names = NameIndex::of(before.columns.iter().map(|column| &column.name));
            let is_respelled = |column: &SourceColumn| {
                let was_typed = |old: &SourceColumn| old.name == column.name && old.data_type != DataType::String;
                column.data_type == DataType::String
                    && names.position(&column.name).is_some_and(|at| was_typed(&before.columns[at]))
            };
            return if after.columns.iter().any(is_respelled) { Self::Replaced } else { Self::Unchanged };
        }
        if !is_appended(&before.columns, &after.columns) || has_replaced_field(&before.format, &after.format) {
            return Self::Replaced;
        }
        let stored = before.columns.iter().filter(|column| !column.partition).count();
        let added = after.columns.iter().skip(stored).filter(|column| !column.partition);
        let added: Vec<String> = added.map(|column| column.name.clone()).collect();
        if added.is_empty() { Self::Unchanged } else { Self::Added(added) }
    }
}

/// The change of each table that both plans read. Further tables join a merge at its end.
pub(crate) fn changes<'a>(before: &'a Plan, after: &'a Plan) -> impl Iterator<Item = (&'a TableName, ColumnChange)> {
    let tables = before.sources().iter().zip(after.sources());
    tables.map(|(before, after)| (&after.dataset, ColumnChange::of(before, after)))
}

/// Whether the earlier stored columns are the first of the later ones, and the partition columns are the same.
pub(crate) fn is_appended(before: &[SourceColumn], after: &[SourceColumn]) -> bool {
    let (stored, keys): (Vec<_>, Vec<_>) = before.iter().partition(|column| !column.partition);
    after.iter().take(stored.len()).eq(stored) && after.iter().filter(|column| column.partition).eq(keys)
}

/// Whether a column or a nested field is found in other data now, as after dropping it and adding one of the same name.
fn has_replaced_field(before: &SourceFormat, after: &SourceFormat) -> bool {
    match (before, after) {
        (SourceFormat::Delta(before), SourceFormat::Delta(after)) => !after.fields.starts_with(&before.fields),
        (SourceFormat::Iceberg(before), SourceFormat::Iceberg(after)) => !keeps_fields(&before.fields, &after.fields),
        _ => false,
    }
}

/// A name mapping may gain names: writers add one when they first import files.
fn keeps_fields(before: &[IcebergField], after: &[IcebergField]) -> bool {
    let is_kept = |(before, after): (&IcebergField, &IcebergField)| {
        before.id == after.id
            && before.initial_default == after.initial_default
            && before.names.iter().all(|name| after.names.contains(name))
            && keeps_fields(&before.parts, &after.parts)
    };
    before.len() <= after.len() && before.iter().zip(after).all(is_kept)
}

/// The tables of `rules` that declare other columns now. The inspection needs no files; a table whose columns are known only
/// from its files is left out, because a listing shows its changes.
#[must_use]
pub fn changed_tables(rules: &Plan, inspection: &Inspection) -> Vec<TableName> {
    let has_changed = |after: &&PlanSource| {
        let before = rules.sources().iter().find(|before| before.dataset == after.dataset);
        after.described_by != DescribedBy::Footers
            && !after.columns.is_empty()
            && before.is_some_and(|before| ColumnChange::of(before, after) != ColumnChange::Unchanged)
    };
    inspection.sources().iter().filter(has_changed).map(|table| table.dataset.clone()).collect()
}
