//! The statements that the catalogs on SQLite and PostgreSQL share.
//!
//! SQLite takes `$1` for a name, and numbers names as they appear. So the parameters of each statement must appear in order.

/// The tables of SQL catalogs, as pyiceberg defines them.
pub(super) const SQL_TABLES: &str = "
CREATE TABLE IF NOT EXISTS iceberg_tables (
    catalog_name VARCHAR(255) NOT NULL,
    table_namespace VARCHAR(255) NOT NULL,
    table_name VARCHAR(255) NOT NULL,
    metadata_location VARCHAR(1000),
    previous_metadata_location VARCHAR(1000),
    iceberg_type VARCHAR(5),
    PRIMARY KEY (catalog_name, table_namespace, table_name)
);
CREATE TABLE IF NOT EXISTS iceberg_namespace_properties (
    catalog_name VARCHAR(255) NOT NULL,
    namespace VARCHAR(255) NOT NULL,
    property_key VARCHAR(255) NOT NULL,
    property_value VARCHAR(1000) NOT NULL,
    PRIMARY KEY (catalog_name, namespace, property_key)
);";

pub(super) const LOCATION: &str = "SELECT coalesce(metadata_location, '') FROM iceberg_tables \
    WHERE catalog_name = $1 AND table_namespace = $2 AND table_name = $3";
pub(super) const UPDATE: &str = "UPDATE iceberg_tables SET metadata_location = $1, previous_metadata_location = $2 \
    WHERE catalog_name = $3 AND table_namespace = $4 AND table_name = $5 AND metadata_location = $2";
pub(super) const DELETE: &str = "DELETE FROM iceberg_tables \
    WHERE catalog_name = $1 AND table_namespace = $2 AND table_name = $3 AND metadata_location = $4";

/// Lists a catalog's tables. Catalogs of older writers have no views, and no column `iceberg_type` that tells them apart.
pub(super) fn select_tables(has_type: bool) -> String {
    let only_tables = if has_type { " AND coalesce(iceberg_type, 'TABLE') = 'TABLE'" } else { "" };
    format!(
        "SELECT table_namespace, table_name, coalesce(metadata_location, '') FROM iceberg_tables WHERE catalog_name = $1{only_tables}"
    )
}

/// Adds a table unless its name is taken.
pub(super) fn insert_table(has_type: bool) -> String {
    let (column, value) = if has_type { (", iceberg_type", ", 'TABLE'") } else { ("", "") };
    format!(
        "INSERT INTO iceberg_tables (catalog_name, table_namespace, table_name, metadata_location{column}) \
         VALUES ($1, $2, $3, $4{value}) ON CONFLICT DO NOTHING"
    )
}
