//! The troubles of the fleet itself.

use maud::{Markup, html};
use skein_ledger::access::{Permission, Rights};
use skein_node_api::Api;
use skein_node_runtime::fleet::view::source;
use skein_protocol::api::FleetCause;

use crate::parts::nodes::NodeNames;
use crate::parts::page::prose;

/// Empty if the fleet is well.
pub(crate) fn alarms(api: &Api) -> Markup {
    let view = source::view(&api.core);
    let names = NodeNames::read(api);
    let scaling_trouble = api.core.config.scaling.as_ref().and_then(|_| source::demand(&api.core).trouble);
    html! {
        @for cause in &view.causes { (cause_notice(cause, cause.node.map(|node| names.link(node)))) }
        @if let Some(trouble) = scaling_trouble {
            div.problem role="alert" { p { strong { "Scaling: " } (trouble) "." } }
        }
    }
}

/// One reason why the fleet is not healthy.
pub(super) fn cause_notice(cause: &FleetCause, node_link: Option<Markup>) -> Markup {
    html! {
        div.problem role="alert" { p {
            strong { "The fleet is not healthy: " } (prose(&cause.summary)) "."
            @if let Some(link) = node_link { " See " (link) "." }
        } }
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
