//! The warning before a `resume` that leaves rows missing.

use maud::{Markup, html};
use skein_protocol::api::IncompleteTable;

pub(crate) fn notice(tables: &[IncompleteTable]) -> Markup {
    html! { @if !tables.is_empty() {
        div.problem role="alert" {
            p { strong { "These rows stay missing" } " until you choose “Copy late writes” on the table's page." }
            ul { @for table in tables { li { (table.dataset) ": " (table.missing_rows.summary) "." } } }
        }
    } }
}
