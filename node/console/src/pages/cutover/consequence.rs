//! The sentence of a confirmation page that says what an action will do to the chosen tables.

use maud::{Markup, html};
use skein_ledger::Migration;
use skein_model::ids::MigrationId;
use skein_node_api::Api;
use skein_node_api::request::visibility::sees;
use skein_protocol::next_step;

use crate::Visitor;
use crate::parts::next_step::kind_of;

/// `None` if the action is never a next step, or if the visitor sees none of the tables.
pub(crate) fn of(api: &Api, visitor: &Visitor, verb: &str, chosen: &[MigrationId]) -> Option<String> {
    api.core.ledger.read(|state| {
        let visible =
            |id: &MigrationId| state.migration(*id).filter(|table| sees(state, &visitor.caller.rights, table));
        let tables: Vec<&Migration> = chosen.iter().filter_map(visible).collect();
        next_step::confirmation(state, kind_of(verb)?, &tables)
    })
}

/// Names the tables of a confirmation whose sentence only counts them.
pub(crate) fn table_list(api: &Api, visitor: &Visitor, chosen: &[MigrationId]) -> Markup {
    const MAX_UNFOLDED: usize = 20;
    let mut names: Vec<String> = api.core.ledger.read(|state| {
        let tables = chosen.iter().filter_map(|id| state.migration(*id));
        tables
            .filter(|table| sees(state, &visitor.caller.rights, table))
            .map(|table| table.dataset.to_string())
            .collect()
    });
    names.sort();
    html! { @if names.len() > 1 { details open[names.len() <= MAX_UNFOLDED] {
        summary { "Tables" }
        ul.names { @for name in &names { li { (name) } } }
    } } }
}
