//! A source of any kind.
//!
//! In: a connection's requests. Out: answers of the kind that it is. Not here: the kinds (`HiveSource`, [`IcebergSource`]).

use skein_engine_storage::progress::ReadProgress;
use skein_model::data_plane::Failure;
use skein_model::glob::DatabaseScope;
use skein_model::ids::TableName;
use skein_model::inspection::{Inspection, TargetState};
use skein_model::plan::Plan;
use skein_model::round::{ListRequest, PartitionScope, SourceListing};
use skein_model::source::{Documentation, SourceFiles};

use super::hive::{HiveSource, Origin};
use super::iceberg::IcebergSource;

/// A connection that is read.
#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "a node has a handful of them, and they are not moved about")]
pub enum Source {
    /// Hive's files, with or without a metastore.
    Hive(HiveSource),
    /// Tables of an Iceberg catalog.
    Iceberg(IcebergSource),
}

impl Source {
    /// From now on, inspections tell which files they read.
    pub fn tell(&mut self, progress: ReadProgress) {
        match self {
            Self::Hive(source) => source.tell(progress),
            Self::Iceberg(source) => source.tell(progress),
        }
    }

    /// All tables, sorted.
    ///
    /// # Errors
    /// When the connection cannot be read.
    pub fn select(&self) -> Result<Vec<TableName>, Failure> {
        self.select_in(&DatabaseScope::All)
    }

    /// At least the tables of these databases, sorted.
    pub fn select_in(&self, databases: &DatabaseScope) -> Result<Vec<TableName>, Failure> {
        match self {
            Self::Hive(source) => match &source.origin {
                Origin::Metastore(metastore) => metastore.names_in(databases).map(Vec::from_iter),
                _ => source.select(),
            },
            Self::Iceberg(source) => source.select(databases),
        }
    }

    /// Repeats the check that every inspection makes, for a caller who reads rows by a stored plan.
    ///
    /// # Errors
    /// When Lake Formation governs the table, or the catalog cannot be asked.
    pub fn check_lake_formation(&self, table: &TableName) -> Result<(), Failure> {
        match self {
            Self::Hive(HiveSource { origin: Origin::Metastore(metastore), .. }) => {
                metastore.glue.as_ref().map_or(Ok(()), |glue| glue.check_lake_formation(table))
            }
            Self::Hive(_) => Ok(()),
            Self::Iceberg(source) => source.catalog.load_source(table).map(drop),
        }
    }

    /// The owner and properties of each table.
    ///
    /// # Errors
    /// When the connection cannot be read.
    pub fn documentation(&self, tables: &[TableName]) -> Result<Vec<Documentation>, Failure> {
        match self {
            Self::Hive(source) => source.documentation(tables),
            Self::Iceberg(source) => tables.iter().map(|table| source.documentation(table)).collect(),
        }
    }

    /// Looks at one table. What prevents a migration is among the inspection's problems; `target` is passed on.
    ///
    /// # Errors
    /// When it cannot even be looked at.
    pub fn inspect(
        &self,
        dataset: &TableName,
        target: TargetState,
        (scope, reading): (&PartitionScope, &skein_model::source::ReadOptions),
    ) -> Result<Inspection, Failure> {
        match self {
            Self::Hive(source) => source.inspect_part(dataset, target, (scope, reading)),
            Self::Iceberg(source) => source.inspect_reading(dataset, target, scope, reading),
        }
    }

    /// Lists the files of a planned table again, without opening them: rows are absent.
    ///
    /// # Errors
    /// `SOURCE_CHANGED` if the table is not what was planned; what looking at it finds.
    pub fn list_files(&self, plan: &Plan) -> Result<SourceFiles, Failure> {
        match self {
            Self::Hive(source) => source.list_files(plan),
            Self::Iceberg(source) => source.list_files(plan),
        }
    }

    /// Lists a table that may be changing.
    ///
    /// # Errors
    /// When any part of it cannot be listed.
    pub fn list_partitions(&self, request: &ListRequest) -> Result<SourceListing, Failure> {
        match self {
            Self::Hive(source) => source.list_partitions(request),
            Self::Iceberg(source) => source.list_partitions(request),
        }
    }
}
