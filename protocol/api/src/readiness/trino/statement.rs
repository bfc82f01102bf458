//! Writes the SQL that recreates a view of Trino with casts to its present types. Any writer of the metastore
//! chooses the view's text, and an operator runs this SQL, so no part of a view may become a statement of its own.

use skein_model::ids::TableName;
use skein_model::source::{TrinoView, ViewDefinition};

use super::outline::outer_tokens;

/// Athena has no `USE`, and no comments on views.
const ATHENA_CATALOG: &str = "awsdatacatalog";

/// The statements for one view, or a comment on why there are none.
pub(in crate::readiness) fn recreation(name: &TableName, view: &ViewDefinition) -> String {
    let refusal = |why: &str| format!("-- {:?} {why}: recreate it yourself after the cut-over.", name.to_string());
    let Some(stored) = view.trino.as_deref().filter(|stored| !stored.is_materialized) else {
        return refusal("is a materialized view");
    };
    let is_enclosed = outer_tokens(&format!("{}\n", view.query)).is_some()
        && stored.columns.iter().all(|column| outer_tokens(&column.data_type).is_some());
    let sql = statements(name, view, stored);
    if !is_enclosed || sql.contains(is_unprintable) {
        return refusal("has text that cannot be printed as one statement");
    }
    sql
}

/// A terminal or a browser would show something else than what is run.
fn is_unprintable(character: char) -> bool {
    let changes_layout =
        matches!(character, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    changes_layout || character.is_control() && character != '\n'
}

fn statements(name: &TableName, view: &ViewDefinition, stored: &TrinoView) -> String {
    let is_of_athena = stored.catalog.as_deref().is_some_and(|catalog| catalog.eq_ignore_ascii_case(ATHENA_CATALOG));
    let name = format!("{}.{}", identifier(&name.database), identifier(&name.table));
    let mut lines = Vec::new();
    let mut head = format!("CREATE OR REPLACE VIEW {name}");
    if is_of_athena {
        lines.push(format!("-- Run this in Athena, in the database {:?}.", view.database));
    } else {
        if let Some(comment) = &stored.comment {
            head += &format!(" COMMENT {}", literal(comment));
        }
        if stored.run_as_invoker {
            head += " SECURITY INVOKER";
        } else if let Some(owner) = &stored.owner {
            lines.push(format!("-- Run this as {owner:?}: the view reads with the rights of its creator."));
        }
        if let Some(catalog) = &stored.catalog {
            lines.push(format!("USE {}.{};", identifier(catalog), identifier(&view.database)));
        }
    }
    let mut casts = Vec::new();
    let mut comments = Vec::new();
    for column in &stored.columns {
        let column_name = identifier(&column.name);
        casts.push(format!("  CAST({column_name} AS {}) AS {column_name}", column.data_type));
        if !is_of_athena && let Some(comment) = &column.comment {
            comments.push(format!("COMMENT ON COLUMN {name}.{column_name} IS {};", literal(comment)));
        }
    }
    lines.push(format!("{head} AS\nSELECT\n{}\nFROM (\n{}\n);", casts.join(",\n"), view.query.trim()));
    lines.extend(comments);
    lines.join("\n")
}

fn identifier(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

fn literal(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}
