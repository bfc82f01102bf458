//! The query with which an outsider recomputes `spark64` on the legacy cluster, in Spark SQL 3.3 or later.
//!
//! In: a table's name, its columns and their types. Out: SQL.
//!
//! Spark refuses to hash maps (equal maps may hold their entries in different orders), so each map, at
//! whatever depth, is replaced by the array of its entries, sorted. `char` columns are trimmed: whether
//! they come padded depends on the reader.

use crate::types::DataType;
use crate::witness::spark_forms::{Times, hashable, quoted};

/// The query that gives the rows and the `spark64` sum of `database.table` over `columns` (names and types),
/// in this order. `None` without columns: Spark hashes at least one.
#[must_use]
pub fn spark_query<'a>(
    database: &str,
    table: &str,
    columns: impl IntoIterator<Item = (&'a str, &'a DataType)>,
) -> Option<String> {
    let hashed: Vec<String> = columns
        .into_iter()
        .map(|(name, data_type)| match data_type {
            DataType::Char { .. } => format!("rtrim({})", quoted(name)),
            _ => hashable(&quoted(name), data_type, 0, Times::Kept),
        })
        .collect();
    if hashed.is_empty() {
        return None;
    }
    let columns = hashed.join(",\n    ");
    let from = format!("{}.{}", quoted(database), quoted(table));
    Some(format!(
        "SELECT count(*) AS `rows`, coalesce(sum(cast(xxhash64(\n    {columns}\n  ) AS decimal(38,0))), 0) AS `sum`\n\
         FROM {from}"
    ))
}
