//! Catalogs, which hold databases since Hive 3. Calls that are older than they are take a catalog within the database's name.

use skein_model::ids::TableName;
use thrift::protocol::TType;

use super::request::tables_request;
use super::tree::{list, text};
use super::{MetastoreError, Session, Table, objects, wire};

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

    /// Several tables of one database, in one call. Only [`Self::table_of`] shows that one which is left out does not exist.
    pub fn tables_among(&mut self, catalog: Option<&str>, names: &[TableName]) -> Result<Vec<Table>, MetastoreError> {
        let [first, _, ..] = names else { return Ok(Vec::new()) };
        let names = list(TType::String, names.iter().map(|name| text(&name.table)));
        let request = [(1, tables_request(&first.database, names, catalog))];
        self.call("get_table_objects_by_name_req", &request, None, TType::Struct, |input| {
            wire::one_field(input, (1, TType::List), |input| wire::list(input, TType::Struct, objects::table))
        })
    }
}
