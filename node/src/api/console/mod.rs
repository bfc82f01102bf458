//! The console: pages for people, made by the node, for a browser without anything else.
//!
//! In: what the API's handlers read. Out: HTML. Holds: the headers of all its answers; its routes are one table (`routes`). Not here: anything that the API
//! cannot do; every form ends in a handler of the API.
//!
//! Pages work without scripts. Where a browser runs them, two vendored libraries bring in what changed since.

mod assets;
pub(crate) mod bundle;
mod live;
mod pages;
mod parts;
mod place;
mod routes;
mod session;

use std::sync::Arc;

use axum::Router;
use axum::extract::Request;
use axum::http::header::{
    CACHE_CONTROL, CONTENT_SECURITY_POLICY, REFERRER_POLICY, X_CONTENT_TYPE_OPTIONS, X_FRAME_OPTIONS,
};
use axum::http::{HeaderName, HeaderValue};
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::Response;
use maud::Markup;
use skein_protocol::access::{Permission, Rights};

use super::Api;
use super::error::ApiError;
use super::request::auth::Caller;
use parts::page::ErrorPage;
pub use place::{Needs, Place};

/// Nothing but the console's own files is loaded, run or called, forms go nowhere else, nobody frames it.
const POLICY: &str = "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; img-src 'self'; \
                      form-action 'self'; frame-ancestors 'none'; base-uri 'none'";

/// A person who is signed in.
#[derive(Debug, Clone)]
pub(super) struct Visitor {
    pub(super) caller: Caller,
    /// What every form of the session carries, and no other site knows.
    pub(super) csrf: String,
    /// The last entry that was applied when the page was asked for: what comes later makes live parts anew.
    pub(super) seen: u64,
    /// What waits for the visitor.
    pub(super) waiting: Waiting,
}

impl Visitor {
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
    fn authorized(&self, permission: Permission, what: &str) -> Result<Self, ErrorPage> {
        let caller = self.caller.clone().authorized(permission, what);
        let caller = caller.map_err(|problem| ErrorPage::new(self, ApiError::from(problem)))?;
        Ok(Self { caller, ..self.clone() })
    }
}

/// What waits for a visitor, as the navigation counts it.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Waiting {
    /// Plans that the visitor may approve.
    approvals: usize,
    /// Migrations that failed for good.
    quarantined: usize,
}

/// A page, or why there is none.
type Page = Result<Markup, ErrorPage>;

/// The console's routes, as their table says.
pub(super) fn router(api: &Arc<Api>) -> Router<Arc<Api>> {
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
    all.route_layer(from_fn(session::same_origin))
}

/// Every page, form and file of the console, and who may ask for it.
#[must_use]
pub fn places() -> Vec<Place> {
    routes::all().into_iter().map(|(place, _)| place).collect()
}

/// Headers of every answer of the node, errors included: a browser may be led to any of them.
pub(super) async fn guarded(request: Request, next: Next) -> Response {
    let mut response = next.run(request).await;
    let headers = response.headers_mut();
    for (name, value) in [
        (CONTENT_SECURITY_POLICY, POLICY),
        (X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (X_FRAME_OPTIONS, "DENY"),
        (REFERRER_POLICY, "same-origin"),
        (HeaderName::from_static("cross-origin-opener-policy"), "same-origin"),
    ] {
        headers.insert(name, HeaderValue::from_static(value));
    }
    // What a page shows is for whoever is signed in, at this moment.
    headers.entry(CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    response
}

/// Refuses a page or form that the visitor's token does not allow.
fn check(visitor: &Visitor, permission: Permission, what: &str) -> Result<(), ErrorPage> {
    visitor.caller.check(permission, what).map_err(|problem| ErrorPage::new(visitor, ApiError::from(problem)))
}
