//! The facts that a cut-over needs of a source beside its rows: the kinds of its tables, their grants, and its views.

use std::sync::Arc;

use skein_model::data_plane::Failure;
use skein_model::glob::DatabaseScope;
use skein_model::ids::TableName;
use skein_model::round::{EntryFacts, SourceViews};

use super::any::Source;
use super::description::{spark_source, views};
use super::hive::{Origin, description_file};

impl Source {
    /// The entry of each table.
    pub fn entries(&self, tables: &[TableName]) -> Result<Vec<EntryFacts>, Failure> {
        let Self::Hive(source) = self else { return Ok(vec![EntryFacts::default(); tables.len()]) };
        match &source.origin {
            Origin::Files { .. } => Ok(vec![EntryFacts { can_rename: None, has_grants: Some(false) }; tables.len()]),
            Origin::Metastore(metastore) => metastore.entries(tables),
        }
    }

    /// Those of these tables that are views without rows of their own.
    pub fn plain_views(&self, mut tables: Vec<TableName>) -> Result<Vec<TableName>, Failure> {
        let Self::Hive(source) = self else { return Ok(Vec::new()) };
        match &source.origin {
            Origin::Files { config, cached } => {
                let description = description_file(&source.places, config, cached)?.unwrap_or_default();
                tables.retain(|name| description.tables.get(name).is_some_and(|entry| entry.is_plain_view()));
                Ok(tables)
            }
            Origin::Metastore(metastore) => metastore.plain_views(tables),
        }
    }

    /// Those of these tables that Spark made with `USING`.
    pub fn spark_tables(&self, mut tables: Vec<TableName>) -> Result<Vec<TableName>, Failure> {
        let Self::Hive(source) = self else { return Ok(tables) };
        let description = match &source.origin {
            Origin::Files { config, cached } => description_file(&source.places, config, cached)?.unwrap_or_default(),
            Origin::Metastore(metastore) => Arc::new(metastore.without_partitions(&tables)?),
        };
        tables.retain(|name| description.tables.get(name).is_some_and(spark_source::has_reader));
        Ok(tables)
    }

    /// At least the views of these databases. Those of an Iceberg catalog are not read.
    pub fn views(&self, databases: &DatabaseScope) -> Result<SourceViews, Failure> {
        let Self::Hive(source) = self else { return Ok(SourceViews::new()) };
        let description = match &source.origin {
            Origin::Files { config, cached } => description_file(&source.places, config, cached)?.unwrap_or_default(),
            Origin::Metastore(metastore) => Arc::new(metastore.possible_views(databases)?),
        };
        let all = description.tables.iter().filter(|(_, table)| views::reads_tables(table));
        Ok(all.map(|(name, view)| (name.clone(), views::definition(name, view))).collect())
    }
}
