//! The console: pages for people, rendered by the node, and evidence bundles. Every form ends in a handler of the API.
//!
//! Pages work without scripts. Where a browser runs them, two vendored libraries bring in what changed since.

mod assets;
mod bundle;
mod live;
mod pages;
mod parts;
mod place;
mod routes;
mod session;

use std::sync::Arc;

use axum::middleware::{from_fn, from_fn_with_state, map_response};
use axum::response::Response;
use axum::{Extension, Router};
use maud::Markup;
use skein_ledger::access::{Permission, Rights};
use skein_node_api::error::ApiError;
use skein_node_api::request::auth::Caller;
use skein_node_api::routes::{Media, Route};
use skein_node_api::{Api, Frontend};

use axum::extract::FromRequestParts;
use axum::extract::rejection::ExtensionRejection;
use axum::http::request::Parts;

use crate::parts::form::hidden;
pub use place::{Needs, Place};

/// A person who is signed in.
#[derive(Debug, Clone)]
pub(crate) struct Visitor {
    pub(crate) caller: Caller,
    /// What every form of the session carries, and no other site knows.
    pub(crate) csrf: String,
    /// The last entry that was applied when the page was asked for: what comes later makes live parts anew.
    pub(crate) seen: u64,
    /// The node's clock when the page was requested, in milliseconds since 1970.
    pub(crate) now: u64,
    /// What waits for the visitor.
    pub(crate) waiting: Waiting,
}

/// The node's API, and the visitor whom the route's guard has admitted.
pub(crate) struct Visit(pub(crate) Arc<Api>, pub(crate) Visitor);

impl FromRequestParts<Arc<Api>> for Visit {
    type Rejection = ExtensionRejection;

    async fn from_request_parts(parts: &mut Parts, api: &Arc<Api>) -> Result<Self, ExtensionRejection> {
        let Extension(visitor) = Extension::from_request_parts(parts, api).await?;
        Ok(Self(api.clone(), visitor))
    }
}

impl Visitor {
    /// The hidden field that every form must send back.
    fn csrf_input(&self) -> Markup {
        hidden("csrf", &self.csrf)
    }

    /// The beginning of a form that the return key must not send.
    fn form_start(&self) -> Markup {
        maud::html! { (parts::form::return_key_sends_nothing()) (self.csrf_input()) }
    }

    /// Whether the visitor has a permission in some team. The fleet and its tokens belong to no team, so they need it for all.
    fn may(&self, permission: Permission) -> bool {
        let has = |rights: &Rights| match permission {
            Permission::Administer => rights.has_for_all(permission),
            _ => rights.has(permission),
        };
        self.caller.grants.as_ref().map_or_else(|| has(&self.caller.rights), |grants| grants.0.iter().any(has))
    }

    /// Whether the visitor has a permission for what belongs to `team`.
    fn may_in(&self, team: &str, permission: Permission) -> bool {
        self.caller.rights_in(team, permission, "").is_ok()
    }

    /// The visitor as the API's handlers expect the caller of a route that needs `permission`: with the teams for which it holds.
    fn authorized(&self, permission: Permission, what: &str) -> Result<Self, ApiError> {
        let caller = self.caller.clone().authorized(permission, what)?;
        Ok(Self { caller, ..self.clone() })
    }
}

/// What waits for a visitor, as the navigation counts it.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Waiting {
    /// Plans that the visitor may approve.
    approvals: usize,
    /// Migrations that failed for good.
    quarantined: usize,
    /// Cut-overs that need a decision.
    cutovers: usize,
    /// Inbox items that the visitor may act on.
    inbox: usize,
    /// Open proposals of the agent.
    proposals: usize,
}

/// A page, or why there is none.
type Page = Result<Markup, ApiError>;

/// A page, a redirection or a file, or why there is none.
type Reply = Result<Response, ApiError>;

/// The console, for `skein_node::Node::start_with`.
pub const CONSOLE: Frontend = Frontend { pages: router, routes: page_routes };

/// Routes of the API that are made here because they hold pages.
fn page_routes() -> Vec<Route> {
    vec![
        Route::get(
            "/v1/connections/{name}/assessment.html",
            "The caller's last assessment as one HTML file",
            pages::assessment::file,
        )
        .answer(Media::Text("text/html"))
        .needs(Permission::Operate),
        Route::get("/v1/migrations/{id}/bundle", "Download the evidence bundle of a migration", bundle::of_migration)
            .answer(Media::File(bundle::ARCHIVE)),
        Route::get("/v1/policies/{name}/bundle", "Download the evidence bundle of a policy", bundle::of_policy)
            .answer(Media::File(bundle::ARCHIVE)),
    ]
}

/// The console's routes, as their table says.
fn router(api: &Arc<Api>) -> Router<Arc<Api>> {
    let mut all = Router::new();
    for (place, handler) in routes::all() {
        let handler = match place.needs {
            Needs::Nothing => handler,
            Needs::SignedIn(_) => handler
                .layer(from_fn(parts::notice::deliver))
                .layer(from_fn_with_state((api.clone(), place.clone()), session::visit)),
        };
        all = all.route(place.path, handler);
    }
    // Forms of other sites are refused before anything is read of them. What is no place of the console is answered by the API.
    let as_page = |response: Response| async move { parts::page::error_as_page(response, None) };
    all.route_layer(from_fn(session::same_origin)).route_layer(map_response(as_page))
}

/// Every page, form and file of the console, and who may ask for it.
#[must_use]
pub fn places() -> Vec<Place> {
    routes::all().into_iter().map(|(place, _)| place).collect()
}
