//! Catalogs, which hold databases since Hive 3. Calls that are older than they are take a catalog within the database's name.

use skein_model::ids::TableName;
use thrift::protocol::TType;

use super::request::table_request;
use super::tree::text;
use super::{MetastoreError, NO_SUCH_TABLE, Session, Table, objects, wire};

/// A database's name for the calls that list tables and partitions.
pub fn in_catalog(catalog: Option<&str>, database: &str) -> String {
    catalog.map_or_else(|| database.to_owned(), |catalog| format!("@{catalog}#{database}"))
}

impl Session {
    /// Names of all catalogs; none before Hive 3.
    pub fn catalogs(&mut self) -> Result<Vec<String>, MetastoreError> {
        let answer = self.call("get_catalogs", &[], None, TType::Struct, |input| {
            wire::one_field(input, (1, TType::List), wire::texts)
        });
        match answer {
            Err(MetastoreError::UnknownCall { .. }) => Ok(Vec::new()),
            answer => answer,
        }
    }

    /// Whether the metastore is older than Hive 4. All of those give their version as 3.0.
    pub(crate) fn is_before_hive_4(&mut self) -> Result<bool, MetastoreError> {
        match self.call("getVersion", &[], None, TType::String, |input| input.read_string()) {
            Err(MetastoreError::UnknownCall { .. }) => Ok(false),
            version => Ok(version? == "3.0"),
        }
    }

    /// Names of all databases of a catalog, or of the default one.
    pub fn databases_of(&mut self, catalog: Option<&str>) -> Result<Vec<String>, MetastoreError> {
        if catalog.is_none() {
            return self.databases();
        }
        self.call("get_databases", &[(1, text(&in_catalog(catalog, "")))], None, TType::List, wire::texts)
    }

    /// One table or view of a catalog, or of the default one; none if there is none.
    pub fn table_of(&mut self, catalog: Option<&str>, name: &TableName) -> Result<Option<Table>, MetastoreError> {
        if catalog.is_none() {
            return self.table(name);
        }
        let request = [(1, table_request(name, catalog))];
        match self.call("get_table_req", &request, Some(NO_SUCH_TABLE), TType::Struct, objects::found_table) {
            Err(MetastoreError::Declared) => Ok(None),
            answer => answer.map(Some),
        }
    }
}
