//! The metastore's objects, as far as they matter: tables, partitions, their storage, their columns.
//!
//! In: a protocol that stands before a struct. Out: the object. Field numbers are those of `hive_metastore.thrift`, which
//! have been the same since Hive 0.7.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use thrift::protocol::{TInputProtocol, TType};

use super::wire::{invalid, list, optional_field, read_fields, text_map, texts};

/// A column.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Column {
    /// Its name.
    pub name: String,
    /// Its type as text.
    pub type_text: String,
    /// What it is.
    pub comment: Option<String>,
}

/// Where and how the rows of a table or partition are stored.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Storage {
    /// Columns in the files.
    pub columns: Vec<Column>,
    /// Location, a URI mostly.
    pub location: Option<String>,
    /// The input format's class.
    pub input_format: Option<String>,
    /// Number of buckets; zero or less for none.
    pub buckets: i32,
    /// The SerDe's class.
    pub serde: Option<String>,
    /// The SerDe's properties.
    pub serde_properties: BTreeMap<String, String>,
    /// Whether it is `SKEWED BY … STORED AS DIRECTORIES`.
    pub is_skewed: bool,
}

/// A table or view.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Table {
    /// Its name within its database.
    pub name: String,
    /// To whom it belongs.
    pub owner: Option<String>,
    /// Its storage.
    pub storage: Storage,
    /// Its partition columns.
    pub partition_columns: Vec<Column>,
    /// Its properties.
    pub properties: BTreeMap<String, String>,
    /// A view's query as it was written.
    pub view_text: Option<String>,
    /// `MANAGED_TABLE`, `EXTERNAL_TABLE`, `VIRTUAL_VIEW`, `MATERIALIZED_VIEW`, `INDEX_TABLE`.
    pub kind: String,
    /// When it was created, seconds since 1970.
    pub created_at: Option<i32>,
}

/// A partition.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Partition {
    /// Values of the partition columns, not escaped.
    pub values: Vec<String>,
    /// Its storage.
    pub storage: Storage,
    /// Its properties.
    pub properties: BTreeMap<String, String>,
}

/// An empty text says as much as none.
fn text(input: &mut dyn TInputProtocol) -> thrift::Result<Option<String>> {
    Ok(Some(input.read_string()?).filter(|text| !text.is_empty()))
}

fn column(input: &mut dyn TInputProtocol) -> thrift::Result<Column> {
    let mut column = Column::default();
    read_fields!(input, {
        (1, String) => column.name = input.read_string()?,
        (2, String) => column.type_text = input.read_string()?,
        (3, String) => column.comment = text(input)?,
    })?;
    Ok(column)
}

fn storage(input: &mut dyn TInputProtocol) -> thrift::Result<Storage> {
    let mut storage = Storage::default();
    read_fields!(input, {
        (1, List) => storage.columns = list(input, TType::Struct, column)?,
        (2, String) => storage.location = text(input)?,
        (3, String) => storage.input_format = text(input)?,
        (6, I32) => storage.buckets = input.read_i32()?,
        (12, Bool) => storage.is_skewed = input.read_bool()?,
        (7, Struct) => read_fields!(input, {
            (2, String) => storage.serde = text(input)?,
            (3, Map) => storage.serde_properties = text_map(input)?,
        })?,
    })?;
    Ok(storage)
}

/// Reads a table.
pub(super) fn table(input: &mut dyn TInputProtocol) -> thrift::Result<Table> {
    let mut table = Table::default();
    read_fields!(input, {
        (1, String) => table.name = input.read_string()?,
        (3, String) => table.owner = text(input)?,
        (4, I32) => table.created_at = Some(input.read_i32()?),
        (7, Struct) => table.storage = storage(input)?,
        (8, List) => table.partition_columns = list(input, TType::Struct, column)?,
        (9, Map) => table.properties = text_map(input)?,
        (10, String) => table.view_text = text(input)?,
        (12, String) => table.kind = input.read_string()?,
    })?;
    Ok(table)
}

/// Reads the answer to `get_table_req`, which has the table in a field.
pub(super) fn found_table(input: &mut dyn TInputProtocol) -> thrift::Result<Table> {
    optional_field(input, (1, TType::Struct), table)?.ok_or_else(|| invalid("it has no table"))
}

/// Reads a partition.
pub(super) fn partition(input: &mut dyn TInputProtocol) -> thrift::Result<Partition> {
    let mut partition = Partition::default();
    read_fields!(input, {
        (1, List) => partition.values = texts(input)?,
        (6, Struct) => partition.storage = storage(input)?,
        (7, Map) => partition.properties = text_map(input)?,
    })?;
    Ok(partition)
}
