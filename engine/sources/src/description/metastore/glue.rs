//! Glue's tables as descriptions. They mean what the same entries would mean in a Hive Metastore.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use skein_engine_catalogs::glue::{Glue, NOT_FOUND};
use skein_engine_catalogs::metastore::Table;
use skein_engine_storage::io_runtime::IoRuntime;
use skein_model::connection::{GlueSource, HiveVersion};
use skein_model::data_plane::Failure;
use skein_model::glob::DatabaseScope;
use skein_model::ids::TableName;

use super::{AskedPartitions, Own, PartitionChoice, TableEntry, description, name_of};
use crate::description::{Description, TableDescription};

/// For more tables of one database, its list is cheaper: it has a hundred in each call.
const MOST_READ_SINGLY: usize = 10;

#[derive(Debug)]
pub(crate) struct GlueTables {
    glue: Glue,
}

impl GlueTables {
    pub(crate) fn new(config: &GlueSource, runtime: Arc<IoRuntime>) -> Self {
        let glue = Glue::new(config.catalog(), config.storage.clone(), runtime);
        Self { glue }
    }

    pub(crate) fn names(&self, databases: &DatabaseScope) -> Result<BTreeSet<TableName>, Failure> {
        let mut names = BTreeSet::new();
        self.glue.tables(databases, |name, _| _ = names.insert(name_of(&name.database, &name.table)))?;
        Ok(names)
    }

    pub(crate) fn check_lake_formation(&self, name: &TableName) -> Result<(), Failure> {
        self.glue.table(name)?.map_or(Ok(()), |table| self.glue.check_lake_formation(&table))
    }

    pub(super) fn all_without_partitions(&self, databases: &DatabaseScope) -> Result<Description, Failure> {
        let mut found = Description::default();
        self.glue.tables(databases, |name, table| {
            found.tables.insert(name_of(&name.database, &name.table), description(table.into(), Vec::new()));
        })?;
        Ok(found)
    }

    pub(super) fn without_partitions(&self, names: &[TableName]) -> Result<Description, Failure> {
        let mut by_database: BTreeMap<&String, BTreeSet<&TableName>> = BTreeMap::new();
        for name in names {
            by_database.entry(&name.database).or_default().insert(name);
        }
        let mut found = Description::default();
        for (database, wanted) in by_database {
            if wanted.len() > MOST_READ_SINGLY {
                self.glue.tables_of(database, |name, table| {
                    found.tables.extend(wanted.contains(&name).then(|| (name, description(table.into(), Vec::new()))));
                })?;
                continue;
            }
            for name in wanted {
                let table = self.glue.table(name)?;
                found.tables.extend(table.map(|table| (name.clone(), description(table.into(), Vec::new()))));
            }
        }
        Ok(found)
    }

    pub(super) fn visit_tables(
        &self,
        version: HiveVersion,
        each: &mut dyn FnMut(TableName, TableDescription) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let mut tables = Vec::new();
        self.glue.tables(&DatabaseScope::All, |name, table| {
            // The draft of an aborted cut-over must not count as a user of its source's folders.
            if !table.is_draft_backup() {
                tables.push((name, Table::from(table)));
            }
        })?;
        for (name, table) in tables {
            let mut partitions = Vec::new();
            if !table.partition_columns.is_empty() {
                let mut own = Own::of(&table.storage, &table.properties, version);
                match self.glue.partitions(&name, |partition| partitions.push(own.place(partition))) {
                    Err(error) if error.is(NOT_FOUND) => continue,
                    listed => listed?,
                }
            }
            each(name_of(&name.database, &name.table), description(table, partitions))?;
        }
        Ok(())
    }

    pub(super) fn entry(
        &self,
        dataset: &TableName,
        asked: AskedPartitions<'_>,
        version: HiveVersion,
    ) -> Result<Option<TableEntry>, Failure> {
        let Some(table) = self.glue.table(dataset)? else { return Ok(None) };
        self.glue.check_lake_formation(&table)?;
        let table = Table::from(table);
        let mut partitions = Vec::new();
        let mut choice = PartitionChoice::of(&table, asked);
        if !table.partition_columns.is_empty() {
            let mut own = Own::of(&table.storage, &table.properties, version);
            let listed = self.glue.partitions(dataset, |partition| {
                let placed = own.place(partition);
                if !choice.leaves_out(&placed.values) {
                    partitions.push(placed);
                }
            });
            match listed {
                // It was dropped between the calls, as a backup is by a revert.
                Err(error) if error.is(NOT_FOUND) => return Ok(None),
                listed => listed?,
            }
        }
        Ok(Some(TableEntry { table, acid: None, partitions, unasked: choice.unasked }))
    }
}
