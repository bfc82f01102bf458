//! Reads every table of a metastore, for the inventory that a retirement needs.

use skein_engine_catalogs::metastore::{MetastoreError, Session, Table, in_catalog};
use skein_engine_storage::threads::on_threads;
use skein_model::data_plane::Failure;
use skein_model::ids::TableName;

use super::{MetastoreTables, Own, TableDescription, description};

/// Sessions that read all tables at once. Each table takes several calls, which mostly wait for the network.
const SESSIONS: usize = 8;
const TABLES_PER_WAVE: usize = 128;

impl MetastoreTables {
    /// Shows `each` table with all of its partitions, whether or not it can be migrated.
    pub(crate) fn visit_tables(
        &self,
        each: &mut dyn FnMut(TableName, TableDescription) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        if let Some(glue) = &self.glue {
            return glue.visit_tables(self.config.hive_version, each);
        }
        let names = Vec::from_iter(self.names()?);
        for wave in names.chunks(TABLES_PER_WAVE) {
            let shares: Vec<_> = wave.chunks(wave.len().div_ceil(SESSIONS)).collect();
            for share in on_threads(shares.len(), &|number| self.read_tables(shares[number])) {
                for (name, table) in share? {
                    each(name, table)?;
                }
            }
        }
        Ok(())
    }

    /// Reads those of the tables that still exist, in one session.
    fn read_tables(&self, names: &[TableName]) -> Result<Vec<(TableName, TableDescription)>, Failure> {
        let mut session = self.session()?;
        let mut tables = Vec::new();
        for names in names.chunk_by(|one, next| one.database == next.database) {
            let found = session.tables_among(self.config.catalog.as_deref(), names).unwrap_or_else(|error| {
                // The call came with Hive 2.3, and one table can make it fail for all.
                tracing::debug!(%error, "asking the metastore for each table");
                Vec::new()
            });
            for name in names {
                let known = found.iter().find(|table| table.name == name.table).cloned();
                let table = self.with_all_partitions(&mut session, name, known).or_else(|error| {
                    // It may have been dropped between two calls.
                    tracing::warn!(%name, %error, "asking the metastore again");
                    self.with_all_partitions(&mut session, name, None)
                })?;
                tables.extend(table.map(|table| (name.clone(), table)));
            }
        }
        Ok(tables)
    }

    fn with_all_partitions(
        &self,
        session: &mut Session,
        name: &TableName,
        known: Option<Table>,
    ) -> Result<Option<TableDescription>, MetastoreError> {
        let catalog = self.config.catalog.as_deref();
        let table = if known.is_some() { known } else { session.table_of(catalog, name)? };
        let Some(table) = table else { return Ok(None) };
        let mut partitions = Vec::new();
        if !table.partition_columns.is_empty() {
            let mut own = Own::of(&table.storage, &table.properties, self.config.hive_version);
            let asked = TableName::new(in_catalog(catalog, &name.database), &name.table);
            session.partitions(&asked, |_| true, |partition| partitions.push(own.place(partition)))?;
        }
        Ok(Some(description(table, partitions)))
    }
}
