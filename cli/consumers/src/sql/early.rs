//! Keeps an edited writer away from the Hive table whose name it shares, before the cut-over and after a revert.
//!
//! `INSERT INTO shop.users SELECT id, sha2(email, 256) …` would store hashes in the source, and the sync would hash them again.
//! As `lake.shop.users`, it fails until that is the Iceberg table.

use skein_protocol::consumers::{NewColumn, TableMapping};

use super::moved::has_same_layout;
use super::{Site, Use, rules};
use crate::lexer::Cursor;
use crate::names::{Tables, successors};
use crate::sql::doubt::DoubtKind;

/// Whether a writer that is right for the new table would give the Hive table wrong rows, and its text does not prevent that.
fn is_exposed(tables: &Tables<'_>, found: &Use<'_>) -> bool {
    let table = found.table;
    let has_other_rows = !has_same_layout(table) || table.is_repartitioned || table.kept_rows.is_some();
    let has_catalog = tables.writers_catalog().is_some_and(|catalog| found.catalog == Some(catalog.to_lowercase()));
    found.gives_rows && tables.keeps_name(table) && has_other_rows && !has_catalog && !found.needs_iceberg
}

/// The edit that protects the Hive table from a statement of Spark SQL, if it needs one.
pub(crate) fn missing_catalog(tables: &Tables<'_>, found: &Use<'_>) -> Option<String> {
    let catalog = tables.writers_catalog().filter(|_| is_exposed(tables, found))?;
    let old = &found.table.old;
    Some(format!(
        "name the table {catalog}.{old}, or it would write the Hive table before the cut-over and after a revert"
    ))
}

/// Checks a writer whose code has its final form. Only Spark SQL can name a catalog, so a person must hold other code back.
pub(crate) fn check(tables: &Tables<'_>, is_spark_sql: bool, found: &mut Use<'_>) {
    match missing_catalog(tables, found) {
        Some(edit) if is_spark_sql && found.is_moved => found.object(edit),
        _ if is_exposed(tables, found) && (found.is_moved || !found.doubts.is_empty()) => found.doubt(
            DoubtKind::EarlyWrite,
            "before the cut-over and after a revert, it would write its converted rows into the Hive table: make sure that it cannot run then",
        ),
        _ => {}
    }
}

/// Why the rules must not mask an insert under a kept name: a person may have done that already.
pub(super) fn masks_already(site: Site<'_, '_>, table: &TableMapping) -> Option<String> {
    let has_expression = |new: &NewColumn| {
        (0..site.tokens.len()).any(|start| {
            let mut call = Cursor { tokens: site.tokens, at: start + 1 };
            call.group().is_some() && rules::is_expression_of(table, new, &site.tokens[start..call.at])
        })
    };
    let mut changed = rules::changed_columns(table).flat_map(|old| successors(table, old));
    let name = &changed.find(|new| site.tables.keeps_name(table) && has_expression(new))?.name;
    Some(format!("it has the policy's expression for {name} already, so an edit might apply that twice"))
}
