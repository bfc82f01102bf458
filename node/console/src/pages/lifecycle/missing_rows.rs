//! The warning before a `resume` that leaves rows missing.

use maud::{Markup, html};
use skein_node::api::Api;
use skein_node::api::request::visibility::sees_policy;
use skein_protocol::api::{BulkAction, MissingRows};
use skein_protocol::ids::{MigrationId, TableName};

use crate::Visitor;

/// The effect of `resume` on a table with missing rows.
pub(crate) const RESUME_DOES: &str = "Resuming ends the pause and copies nothing.";

/// Those of the visitor's tables that would still lack rows after `action`, if the action is a `resume`.
pub(crate) fn left_by(
    api: &Api,
    visitor: &Visitor,
    action: BulkAction,
    ids: &[MigrationId],
) -> Vec<(TableName, MissingRows)> {
    if action != BulkAction::Resume {
        return Vec::new();
    }
    api.core.ledger.read(|state| {
        let tables = ids.iter().filter_map(|id| state.migration(*id));
        let seen = tables.filter(|table| {
            state.policies().get(&table.policy).is_some_and(|record| sees_policy(&visitor.caller.rights, record))
        });
        seen.filter_map(|table| Some((table.dataset.clone(), MissingRows::of(table)?))).collect()
    })
}

pub(crate) fn notice(tables: &[(TableName, MissingRows)]) -> Markup {
    html! { @if !tables.is_empty() {
        div.problem role="alert" {
            p { strong { "These rows stay missing" } " until you choose “Copy late writes” on the table's page." }
            ul { @for (dataset, missing) in tables { li { (dataset) ": " (missing.summary) "." } } }
        }
    } }
}
