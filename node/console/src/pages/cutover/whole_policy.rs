//! The tables that a policy's buttons act on, and those that the buttons skip.

use maud::{Markup, html};
use skein_ledger::{Migration, Phase};
use skein_model::ids::{MigrationId, PolicyName, TableName};
use skein_node_api::Api;
use skein_node_api::request::visibility::visible_policy;

use crate::Visitor;

/// The tables of a form.
#[derive(Debug, Default)]
pub(crate) struct PolicyTables {
    /// Those that are left to hand over. One that is not published yet holds up the others.
    pub(crate) chosen: Vec<MigrationId>,
    /// The others, each with the reason.
    pub(crate) skipped: Vec<(TableName, &'static str)>,
}

impl PolicyTables {
    /// Empty if the visitor does not see the policy.
    pub(crate) fn of(api: &Api, visitor: &Visitor, policy: &PolicyName) -> Self {
        api.core.ledger.read(|state| {
            let record = visible_policy(state, &visitor.caller.rights, policy);
            let all = record.into_iter().flat_map(|record| state.all_migrations_of(record));
            let mut tables = Self::default();
            for table in all.filter(|table| !state.is_superseded(table)) {
                match why_skipped(table) {
                    Some(why) => tables.skipped.push((table.dataset.clone(), why)),
                    None => tables.chosen.push(table.id),
                }
            }
            tables.skipped.sort();
            tables
        })
    }

    pub(crate) fn skipped_list(&self) -> Markup {
        html! { @if !self.skipped.is_empty() {
            h2 { "Skipped tables" }
            ul { @for (dataset, why) in &self.skipped { li { (dataset) ": " (why) } } }
        } }
    }
}

fn why_skipped(table: &Migration) -> Option<&'static str> {
    match table.phase {
        Phase::Cancelled => Some("it is cancelled"),
        Phase::RolledBack => Some("it is rolled back"),
        _ if table.lacks_rows() => Some("it is cut over, and lacks rows that were written after the cut-over"),
        _ if table.is_handed_over() => Some("it is cut over"),
        _ if table.left_out().is_some() => Some("it was unfollowed, or its policy excludes it"),
        _ => None,
    }
}
