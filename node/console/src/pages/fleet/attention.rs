//! The troubles of the fleet itself.

use maud::{Markup, html};
use skein_ledger::access::{Permission, Rights};
use skein_node_api::Api;
use skein_node_runtime::fleet::view::source;

use crate::parts::nodes::NodeNames;

/// Empty if the fleet is well.
pub(crate) fn alarms(api: &Api) -> Markup {
    let view = source::view(&api.core);
    let names = NodeNames::read(api);
    let scaling_trouble = api.core.config.scaling.as_ref().and_then(|_| source::demand(&api.core).trouble);
    let voters = || view.voters.iter().map(|node| names.of(*node)).collect::<Vec<_>>().join(", ");
    html! {
        @if !view.quorum {
            div.problem role="alert" {
                p { strong { "No quorum: nothing can be recorded, and no migration goes on." } }
                p.next { "What to do: start the missing voters again. "
                    @if !view.voters.is_empty() { "Voters are the nodes " (voters()) "." } }
            }
        }
        @for row in view.nodes.iter().filter(|row| row.is_silent()) {
            div.problem id={ "silent-" (row.node) } { p {
                a href={ "/console/nodes/" (row.node) } { "Node " (names.of(row.node)) } " does not answer. "
                @if view.quorum { "Other nodes have taken over its work; restart it, or remove it." } @else { "Start it again." }
            } }
        }
        @if let Some(upgrade) = view.upgrade() {
            div.notice { p { strong { "The fleet is being upgraded: " } (upgrade) "." } }
        }
        @if let Some(trouble) = scaling_trouble {
            div.problem role="alert" { p { strong { "Scaling: " } (trouble) "." } }
        }
    }
}

/// Tells administrators of connections that every team can use without limits.
pub(crate) fn open_connections(api: &Api, rights: &Rights) -> Markup {
    let has_team_tokens = || {
        api.core.ledger.read(|state| {
            state.access().tokens().values().any(|token| token.rights.teams.is_some() && token.revoked.is_none())
        })
    };
    let warning =
        rights.has_for_all(Permission::Administer).then(|| api.core.config.open_connections(has_team_tokens()));
    html! { @if let Some(warning) = warning.flatten() { div.notice { p { strong { "Teams are not kept apart. " } "There are " (warning) "." } } } }
}
