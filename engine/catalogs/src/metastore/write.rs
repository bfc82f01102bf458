//! What is written into a metastore: databases, and tables that point at Iceberg's metadata files.
//!
//! In: names, columns, properties. Out: what became of it. Holds: [`NewTable`]. Not here: when it is done (`iceberg::catalog::hive`).
//!
//! A table has the classes that Iceberg's own catalog gives it; readers without Iceberg find no rows there, and none that are wrong.

use std::collections::BTreeMap;

use skein_model::ids::TableName;
use thrift::protocol::TType;

use super::request::naming;
use super::tree::{Field, Value, list, structure, text, text_map};
use super::{Column, MetastoreError, Session};

/// Field of `AlreadyExistsException` in the answers of calls that make something.
const ALREADY_EXISTS: i16 = 1;
/// Field of `NoSuchObjectException` in the answer to `drop_table`.
const NO_SUCH_TABLE: i16 = 1;
/// A table whose files the metastore never removes.
const EXTERNAL: &str = "EXTERNAL_TABLE";
/// The input format, output format and SerDe of a table that Hive cannot read, and of one that it reads through Iceberg.
const PLACEHOLDERS: [&str; 3] = [
    "org.apache.hadoop.mapred.FileInputFormat",
    "org.apache.hadoop.mapred.FileOutputFormat",
    "org.apache.hadoop.hive.serde2.lazy.LazySimpleSerDe",
];
const ICEBERG_CLASSES: [&str; 3] = [
    "org.apache.iceberg.mr.hive.HiveIcebergInputFormat",
    "org.apache.iceberg.mr.hive.HiveIcebergOutputFormat",
    "org.apache.iceberg.mr.hive.HiveIcebergSerDe",
];

/// A table as it is written.
#[derive(Debug)]
pub(crate) struct NewTable<'a> {
    /// Its name.
    pub(crate) name: &'a TableName,
    /// To whom it belongs.
    pub(crate) owner: &'a str,
    /// Its columns.
    pub(crate) columns: &'a [Column],
    /// Its folder.
    pub(crate) location: &'a str,
    /// Its properties.
    pub(crate) properties: &'a BTreeMap<String, String>,
}

fn columns(columns: &[Column]) -> Value {
    let column = |column: &Column| {
        let comment = column.comment.as_deref().map(|comment| (3, text(comment)));
        structure([(1, text(&column.name)), (2, text(&column.type_text))].into_iter().chain(comment))
    };
    list(TType::Struct, columns.iter().map(column))
}

impl NewTable<'_> {
    /// The `Table` of `hive_metastore.thrift`.
    fn value(&self) -> Value {
        structure([
            (1, text(&self.name.table)),
            (2, text(&self.name.database)),
            (3, text(self.owner)),
            (7, self.storage()),
            (8, columns(&[])),
            (9, text_map(self.properties.iter().map(|(key, value)| (key.as_str(), value.as_str())))),
            (12, text(EXTERNAL)),
        ])
    }

    fn storage(&self) -> Value {
        let [input, written, serde] =
            if self.properties.contains_key("storage_handler") { ICEBERG_CLASSES } else { PLACEHOLDERS };
        structure([
            (1, columns(self.columns)),
            (2, text(self.location)),
            (3, text(input)),
            (4, text(written)),
            (5, Value::Bool(false)),
            (6, Value::Int(0)),
            (7, structure([(2, text(serde)), (3, text_map([]))])),
            (8, list(TType::String, [])),
            (9, list(TType::Struct, [])),
            (10, text_map([])),
        ])
    }
}

impl Session {
    /// Makes a database at the metastore's usual place; one that is there already is as good.
    pub(crate) fn create_database(&mut self, name: &str) -> Result<(), MetastoreError> {
        let arguments = [(1, structure([(1, text(name))]))];
        self.command("create_database", &arguments, Some(ALREADY_EXISTS)).map(drop)
    }

    /// Makes a table; false if the name is taken.
    pub(crate) fn create_table(&mut self, table: &NewTable<'_>) -> Result<bool, MetastoreError> {
        self.command("create_table", &[(1, table.value())], Some(ALREADY_EXISTS))
    }

    /// Puts `table` in the place of the one that has its name, if that has `value` as its property `key` (HIVE-26882: Hive 2.3.10
    /// and 4.0; others do not look). Otherwise the metastore answers with an exception.
    pub(crate) fn alter_table_if(
        &mut self,
        table: &NewTable<'_>,
        key: &str,
        value: &str,
    ) -> Result<(), MetastoreError> {
        let condition = [("expected_parameter_key", key), ("expected_parameter_value", value)];
        self.alter_table(table.name, table.value(), text_map(condition))
    }

    /// Replaces the entry `name`. `context` has the properties of the `EnvironmentContext`.
    pub(super) fn alter_table(&mut self, name: &TableName, table: Value, context: Value) -> Result<(), MetastoreError> {
        let arguments = naming(name, [(3, table), (4, structure([(1, context)]))]);
        self.change("alter_table_with_environment_context", &arguments, None).map(drop)
    }

    /// Removes a table and leaves its files; false if there is none.
    pub(crate) fn drop_table(&mut self, name: &TableName) -> Result<bool, MetastoreError> {
        let arguments = naming(name, [(3, Value::Bool(false))]);
        self.change("drop_table", &arguments, Some(NO_SUCH_TABLE))
    }

    /// A call without a result; false if it was answered with the exception `declared`.
    pub(super) fn command(
        &mut self,
        name: &'static str,
        arguments: &[Field],
        declared: Option<i16>,
    ) -> Result<bool, MetastoreError> {
        match self.call(name, arguments, declared, TType::Void, |_| Ok(())) {
            Ok(()) => Ok(true),
            Err(MetastoreError::Declared) => Ok(false),
            Err(error) => Err(error),
        }
    }
}
