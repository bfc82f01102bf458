//! Live parts of pages: made anew when something that concerns them happened.
//!
//! In: a part of a page, and what it is about. Out: the same part, with what makes a browser that runs scripts follow. Holds: the
//! console's stream, which says *that* something changed and never what. Not here: how often it says so (`api::streaming`).
//!
//! The browser then asks for the same page again and takes over what differs. So a live page shows nothing that the page does not
//! show without scripts, and there is one place where each thing is drawn.

use axum::Extension;
use axum::http::HeaderMap;
use axum::response::Response;
use maud::{Markup, html};
use serde::Deserialize;
use skein_model::ids::{MigrationId, PolicyName};
use skein_node_api::Api;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::events;
use skein_node_api::request::extract::Params;
use skein_node_api::server::serve::Hangup;
use skein_node_api::streaming::{self, StreamContent, Wanted};
use skein_protocol::api::EventFilter;

use super::parts::with_query;
use super::{Visitor, session};
use crate::Visit;

/// What a live part is about: it is made anew only when something of that happened.
#[derive(Debug, Clone, Copy)]
pub(super) enum About<'a> {
    /// Everything that the visitor sees.
    Everything,
    /// The same, and measurements that change without any event. The stream's heartbeat refreshes them.
    Measurements,
    /// A policy and its migrations.
    Policy(&'a PolicyName),
    /// One migration.
    Migration(MigrationId),
    /// Events that a filter selects.
    Events(&'a EventFilter),
}

/// Wraps the part of a page that changes by itself. **Once a page**: wrap everything that changes, forms too.
///
/// * What somebody typed, ticked or opened stays, and so does the focus, as long as things can be told apart: **give every row of a
///   table or list an `id` that follows from what it shows** (`id={ "m-" (row.id) }`), and every field one.
/// * Without scripts it is the part alone. The page is asked for again by its own address, so what it shows must follow from that.
/// * Nothing in it is read out when it changes. Where people should hear of it, put the sentence into a `role="status"` in there.
pub(super) fn live(visitor: &Visitor, about: About<'_>, content: Markup) -> Markup {
    let (policy, migration, kind) = match about {
        About::Everything | About::Measurements => (None, None, None),
        About::Policy(policy) => (Some(policy.0.clone()), None, None),
        About::Migration(id) => (None, Some(id.to_string()), None),
        About::Events(EventFilter { policy, migration, kind, .. }) => {
            (policy.as_ref().map(|policy| policy.0.clone()), migration.clone(), kind.clone())
        }
    };
    let beat = if matches!(about, About::Measurements) { ", beat from:#stream" } else { "" };
    let parameters =
        [("after", Some(visitor.seen.to_string())), ("policy", policy), ("migration", migration), ("kind", kind)];
    html! {
        p.connection role="status" data-connection="open" data-lost="Connection lost: this page may be out of date. Reconnecting."
            data-back="Connected again." data-ended="Your session has ended: this page may be out of date. Reload it to sign in again." {}
        div #stream hidden hx-swap="none" hx-trigger="load, retry" "hx-sse:connect"=(with_query("/console/events", &parameters)) {}
        div #live hx-get="" hx-trigger={ "changed from:#stream, retry" (beat) } hx-select="#live" hx-swap="outerMorph" "hx-status:4xx"="swap:none"
            "hx-status:5xx"="swap:none" { (content) }
    }
}

/// Where the page stands, and what it is about.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Following {
    after: u64,
    policy: Option<PolicyName>,
    migration: Option<String>,
    kind: Option<String>,
}

pub(super) async fn follow(
    Visit(api, visitor): Visit,
    hangup: Option<Extension<Hangup>>,
    headers: HeaderMap,
    Params(following): Params<Following>,
) -> Result<Response, ApiError> {
    let Following { after, policy, migration, kind } = following;
    let filter = EventFilter { policy, migration, kind, ..EventFilter::default() };
    let selection = events::selection(&api, &visitor.caller.rights, &filter)?;
    let after = streaming::last_event(&headers)?.unwrap_or(after);
    let standing = move |api: &Api| session::caller(api, &headers).map(|caller| caller.rights);
    let (tells, hangup) = (StreamContent::Changes, hangup.map(|Extension(hangup)| hangup));
    Ok(streaming::answer(&api, Wanted { tells, selection, after, standing: Box::new(standing), hangup }))
}
