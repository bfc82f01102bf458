//! Arguments that several calls take, by the numbers of `hive_metastore.thrift`.

use skein_model::ids::TableName;
use thrift::protocol::TType;

use super::tree::{Field, Value, list, structure, text};

/// `ClientCapability.INSERT_ONLY_TABLES`: without it a metastore answers for such a table with an exception that looks like a
/// failure of its own.
const KNOWS_INSERT_ONLY_TABLES: i32 = 2;

/// A table's database and name as the fields 1 and 2, followed by `others`.
pub(super) fn naming(name: &TableName, others: impl IntoIterator<Item = Field>) -> Vec<Field> {
    [(1, text(&name.database)), (2, text(&name.table))].into_iter().chain(others).collect()
}

/// `GetTableRequest`: a table, and its catalog. It names no processor capabilities, so Hive 4 answers with the table as it is
/// stored, and not with what it would make of it for an engine.
pub(super) fn table_request(name: &TableName, catalog: Option<&str>) -> Value {
    tables_request(&name.database, text(&name.table), catalog)
}

/// The same for one name, or `GetTablesRequest` for a list of names.
pub(super) fn tables_request(database: &str, names: Value, catalog: Option<&str>) -> Value {
    let mut fields = vec![(1, text(database)), (2, names)];
    fields.extend(catalog.map(|catalog| (4, text(catalog))));
    fields.push((3, structure([(1, list(TType::I32, [Value::Int(KNOWS_INSERT_ONLY_TABLES)]))])));
    structure(fields)
}
