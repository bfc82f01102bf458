//! A client of the Hive Metastore: the Thrift calls that read databases, tables and partitions, and those that point a name at an
//! Iceberg table's metadata file (`write`).
//!
//! Everything blocks. Every call has a deadline, and nothing is allocated for a size that an answer only claims.

mod attachments;
mod call;
mod catalogs;
mod entries;
mod error;
#[cfg(any(test, feature = "fuzzing"))]
pub mod fuzzing;
mod locks;
mod objects;
mod pool;
mod request;
#[cfg(test)]
mod tests;
mod transactions;
pub mod tree;
mod wire;
mod write;

use std::time::Duration;

use skein_model::connection::{MetastoreAddress, MetastoreService, Qop};
use skein_model::ids::TableName;
use thrift::protocol::TType;

pub use catalogs::in_catalog;
pub use entries::change_entry;
pub use error::MetastoreError;
pub(crate) use locks::WithoutLocks;
pub use objects::{Column, Partition, Storage, Table};
use pool::{Endpoint, OpenLink};
use request::{naming, table_request};
use tree::{Field, Value, text, texts};
pub(crate) use write::NewTable;

/// Partitions that are asked for at once: an answer of some megabytes at most, and few enough for the metastore's own limits.
const PAGE: usize = 500;
/// Field of `NoSuchObjectException` in the answers to `get_table_req` and `get_table`.
const NO_SUCH_TABLE: i16 = 2;

/// A series of calls to a metastore. Its connection goes to the process's pool afterwards, unless a call has failed.
#[derive(Debug)]
pub struct Session {
    endpoint: Endpoint,
    /// Absent after a call without a complete answer. The next call connects again.
    open: Option<OpenLink>,
    /// The address that was connected to last.
    address: MetastoreAddress,
    /// Whether the connection is from the pool and has not answered since, so that the metastore may have closed it.
    may_be_closed: bool,
    has_failed: bool,
    call_time: Duration,
    sequence: i32,
    /// The table lock that it holds.
    lock: Option<i64>,
}

const NO_LIMIT: i16 = -1;
const VIRTUAL_VIEW: &str = "VIRTUAL_VIEW";

impl Drop for Session {
    fn drop(&mut self) {
        if !self.has_failed
            && let Some(open) = self.open.take()
        {
            self.endpoint.keep(open);
        }
    }
}

impl Session {
    /// Opens a new connection, for a caller that tests whether this is possible.
    pub fn open(config: MetastoreService<'_>) -> Result<Self, MetastoreError> {
        Self::begin(config, None)
    }

    /// Uses an idle connection, if there is one.
    pub fn pooled(config: MetastoreService<'_>) -> Result<Self, MetastoreError> {
        Self::begin(config, Endpoint::of(config).take_idle())
    }

    fn begin(config: MetastoreService<'_>, idle: Option<OpenLink>) -> Result<Self, MetastoreError> {
        let endpoint = Endpoint::of(config);
        let may_be_closed = idle.is_some();
        let open = idle.map_or_else(|| endpoint.connect(), Ok)?;
        Ok(Self {
            endpoint,
            address: open.address.clone(),
            open: Some(open),
            may_be_closed,
            has_failed: false,
            call_time: Duration::from_secs(config.call_seconds),
            sequence: 0,
            lock: None,
        })
    }

    /// The protection that Kerberos gives its messages.
    pub fn qop(&self) -> Option<Qop> {
        self.open.as_ref()?.link.qop()
    }

    /// Names of all databases.
    pub fn databases(&mut self) -> Result<Vec<String>, MetastoreError> {
        self.call("get_all_databases", &[], None, TType::List, wire::texts)
    }

    /// Names of all tables and views of a database.
    pub fn tables(&mut self, database: &str) -> Result<Vec<String>, MetastoreError> {
        self.call("get_all_tables", &[(1, text(database))], None, TType::List, wire::texts)
    }

    /// Names of a database's views. Metastores before Hive 2.3 name its tables too.
    pub fn possible_views(&mut self, database: &str) -> Result<Vec<String>, MetastoreError> {
        let mut names = Vec::new();
        for kind in [VIRTUAL_VIEW, "MATERIALIZED_VIEW"] {
            let Some(found) = self.tables_of_type(database, kind)? else { return self.tables(database) };
            names.extend(found);
        }
        // Presto's materialized views have the type of a table. Derby and Oracle cannot compare a parameter with `=`.
        let filter = r#"hive_filter_field_params__presto_materialized_view LIKE "true""#;
        let arguments = [(1, text(database)), (2, text(filter)), (3, Value::Short(NO_LIMIT))];
        let Some(found) = self.names_if_supported("get_table_names_by_filter", &arguments)? else {
            return self.tables(database);
        };
        names.extend(found);
        Ok(names)
    }

    /// Names of the entries that are certainly views without rows. Metastores before Hive 2.3 name none.
    pub fn virtual_views(&mut self, database: &str) -> Result<Vec<String>, MetastoreError> {
        Ok(self.tables_of_type(database, VIRTUAL_VIEW)?.unwrap_or_default())
    }

    fn tables_of_type(&mut self, database: &str, kind: &str) -> Result<Option<Vec<String>>, MetastoreError> {
        self.names_if_supported("get_tables_by_type", &[(1, text(database)), (2, text("*")), (3, text(kind))])
    }

    fn names_if_supported(
        &mut self,
        call: &'static str,
        arguments: &[Field],
    ) -> Result<Option<Vec<String>>, MetastoreError> {
        match self.call(call, arguments, None, TType::List, wire::texts) {
            Err(MetastoreError::UnknownCall { .. } | MetastoreError::Told { .. }) => Ok(None),
            answer => answer.map(Some),
        }
    }

    /// One table or view of the default catalog; none if there is none.
    pub fn table(&mut self, name: &TableName) -> Result<Option<Table>, MetastoreError> {
        self.table_of(None, name)
    }

    /// The same in any catalog.
    pub fn table_of(&mut self, catalog: Option<&str>, name: &TableName) -> Result<Option<Table>, MetastoreError> {
        let request = [(1, table_request(name, catalog))];
        let mut answer = self.call("get_table_req", &request, Some(NO_SUCH_TABLE), TType::Struct, objects::found_table);
        // Metastores before Hive 2.3 know the older call alone, those since Hive 4.0.1 the newer one.
        if let (None, Err(MetastoreError::UnknownCall { .. })) = (catalog, &answer) {
            answer = self.call("get_table", &naming(name, []), Some(NO_SUCH_TABLE), TType::Struct, objects::table);
        }
        match answer {
            Ok(table) => Ok(Some(table)),
            Err(MetastoreError::Declared) => Ok(None),
            Err(error) => Err(error),
        }
    }

    fn partition_names(&mut self, name: &TableName) -> Result<Vec<String>, MetastoreError> {
        let arguments = naming(name, [(3, Value::Short(NO_LIMIT))]);
        self.call("get_partition_names", &arguments, None, TType::List, wire::texts)
    }

    /// Shows `each` partition of a table. Their objects come in pages, and none is kept here.
    ///
    /// Their names are read without a limit, because a filter hook can make a limited answer look complete.
    pub fn partitions(
        &mut self,
        name: &TableName,
        is_wanted: impl FnMut(&String) -> bool,
        mut each: impl FnMut(Partition),
    ) -> Result<(), MetastoreError> {
        let mut names = self.partition_names(name)?;
        names.retain(is_wanted);
        for page in names.chunks(PAGE) {
            let arguments = naming(name, [(3, texts(page))]);
            self.call("get_partitions_by_names", &arguments, None, TType::List, |input| {
                wire::list(input, TType::Struct, |input| objects::partition(input).map(&mut each))
            })?;
        }
        Ok(())
    }
}
