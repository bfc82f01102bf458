//! Recognises reads that need no edit, because the new table takes the old name and gives them the same columns.
//! They need no person either, whichever engine runs them and whatever else holds their statement.

use skein_protocol::consumers::{ColumnFate, NewColumn, OldColumn, TableMapping};

use crate::lexer::Token;
use crate::names::{Legacy, Tables};
use crate::reader::Unit;
use crate::repository::Runner;
use crate::sql::statement::{Statement, Verb};
use crate::sql::{Site, Use};

/// Whether every query gets the same from the new table as from the old one.
fn is_alike(table: &TableMapping, runner: Runner) -> bool {
    let is_same = |(old, new): (&OldColumn, &NewColumn)| {
        let has_same_values = match old.now {
            // Spark and Hive let these types overflow. Trino fails instead, so a wider type changes no result.
            ColumnFate::Kept(_) => runner == Runner::OtherEngine || !matches!(&*old.data_type, "tinyint" | "smallint"),
            // Only Spark needs this cast.
            ColumnFate::Cast(_) => {
                runner == Runner::OtherEngine && old.data_type == "timestamp" && new.data_type == "timestamp_ntz"
            }
            _ => false,
        };
        has_same_values && old.stays() && old.padding().is_none() && old.name.eq_ignore_ascii_case(&new.name)
    };
    table.obstacle.is_none()
        && table.columns.len() == table.new_columns.len()
        && table.columns.iter().zip(&table.new_columns).all(is_same)
}

fn are_alike(tables: &Tables<'_>, found: &Use<'_>, runner: Runner) -> bool {
    found.meant(tables).all(|table| is_alike(table, runner))
}

/// Whether code asks how a table is stored. The answers differ between Hive and Iceberg.
fn asks_for_storage(text: &str) -> bool {
    pattern!(r#"(?i-u)\$(?:path|bucket|file_size|file_modified_time|partitions?|properties)\\?["`]|__file__|\btablesample\s*\(\s*bucket"#)
        .is_match(text)
}

fn release(found: &mut Use<'_>) {
    found.is_unchanged = true;
    found.changes.clear();
    found.obstacles.clear();
    found.doubts.clear();
}

/// Releases the reads of a parsed statement.
pub(crate) fn release_reads(site: Site<'_, '_>, statement: &Statement, unit: &mut Unit<'_>) {
    if !site.tables.keeps_names() || asks_for_storage(&site.code.original[unit.range.clone()]) {
        return;
    }
    let runner = unit.runner();
    for found in unit.rewrite.uses.iter_mut().filter(|one| !one.writes && !one.is_moved) {
        let verb = statement.targets.iter().find(|(name, _)| site.bytes(name) == found.range).map(|(_, verb)| verb);
        let is_name = unit.rewrite.names.contains(&found.range) && !site.code.text[found.range.clone()].contains('/');
        let is_plain = match verb {
            None | Some(Verb::Describe | Verb::Same { .. }) => true,
            Some(Verb::ShowColumns) => runner == Runner::OtherEngine,
            Some(_) => false,
        };
        // In Trino, double quotes make a name, which the walk of the query has taken for a string.
        let is_column = |token: &Token<'_>| {
            token.text.starts_with('"')
                && found.table.columns.iter().any(|old| old.name.eq_ignore_ascii_case(&token.content()))
        };
        let is_resolved = !statement.is_opaque && !site.tokens.iter().any(is_column);
        let needs_nothing =
            is_resolved && found.changes.is_empty() && found.obstacles.is_empty() && found.doubts.is_empty();
        if is_name && is_plain && (needs_nothing || are_alike(site.tables, found, runner)) {
            release(found);
        }
    }
    if !matches!(runner, Runner::Spark | Runner::Hive) && !unit.rewrite.uses.iter().any(Use::is_pending) {
        unit.rewrite.edits.clear();
    }
}

/// Releases a read by name of which nothing more is known. `text` is its file.
pub(crate) fn release_unparsed(tables: &Tables<'_>, runner: Runner, text: &str, found: &mut Use<'_>) {
    if tables.keeps_names()
        && !found.writes
        && !found.is_moved
        && are_alike(tables, found, runner)
        && !asks_for_storage(text)
    {
        release(found);
    }
}

/// What an engine other than Spark and Hive needs for an unchanged read.
pub(crate) fn note(table: &TableMapping) -> String {
    let catalog = "Trino and Presto must redirect their Hive catalog to Iceberg: see `skein docs engines`";
    if table.columns.iter().any(|column| column.data_type == "timestamp") {
        format!(
            "{catalog}; timestamps have six digits now, so a query that stores them in a Hive table may need a cast"
        )
    } else {
        catalog.to_owned()
    }
}
