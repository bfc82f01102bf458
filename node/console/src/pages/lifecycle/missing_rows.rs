//! The warning before a `resume` that leaves rows missing.

use maud::{Markup, html};
use skein_protocol::api::IncompleteTable;

/// The effect of `resume` on a table with missing rows.
pub(crate) const RESUME_DOES: &str = "Resuming ends the pause and copies nothing.";

pub(crate) fn notice(tables: &[IncompleteTable]) -> Markup {
    html! { @if !tables.is_empty() {
        div.problem role="alert" {
            p { strong { "These rows stay missing" } " until you choose “Copy late writes” on the table's page." }
            ul { @for table in tables { li { (table.dataset) ": " (table.missing_rows.summary) "." } } }
        }
    } }
}
