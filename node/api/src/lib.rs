//! A node's HTTP API. It accepts connections, checks who may call a route, and answers from the ledger or proposes entries to it.
//! One table of routes (`routes`) makes both the router and the OpenAPI document.
//!
//! The hidden modules are public for `skein-console` alone, whose forms end in the same handlers.

mod anomalies;
#[doc(hidden)]
pub mod disclosure;
#[doc(hidden)]
pub mod error;
#[doc(hidden)]
pub mod handlers;
mod jwt;
#[doc(hidden)]
pub mod lists;
#[doc(hidden)]
pub mod refusals;
#[doc(hidden)]
pub mod report;
#[doc(hidden)]
pub mod request;
#[doc(hidden)]
pub mod routes;
#[doc(hidden)]
pub mod rows;
mod selecting;
#[doc(hidden)]
pub mod server;
#[doc(hidden)]
pub mod streaming;

use std::sync::{Arc, OnceLock};

use axum::Router;
use axum::middleware::{from_fn, from_fn_with_state};
use skein_node_runtime::core::Core;
use skein_node_runtime::task::Task;

use handlers::connections;
pub use handlers::migrations::actions::MAX_ITEMS;
pub use handlers::overview::status_of;
use handlers::sign_in::provider::Discovered;
use lists::roster::MigrationIndex;
use refusals::RefusalLog;
use request::attempts::Attempts;
pub use request::auth::TOKEN_FILE;
use request::auth::{Tokens, Uses};
use request::middleware::{self, Guard};
pub use server::certificate::entrance;
pub use server::serve::Server;
use streaming::Streams;

/// From one address within a minute: a person who pastes the wrong thing tries less often.
const WRONG_TOKENS: u32 = 10;
/// From one address within a minute: a whole office may share the address.
const PROVIDER_ATTEMPTS: u32 = 60;

/// Pages and further routes from a crate above the node: the console.
#[derive(Debug, Clone, Copy)]
pub struct Frontend {
    /// Pages, which authorise their own callers.
    pub pages: fn(&Arc<Api>) -> Router<Arc<Api>>,
    /// Routes that join the API's table.
    pub routes: fn() -> Vec<routes::Route>,
}

impl Frontend {
    /// The API alone.
    pub const NONE: Self = Self { pages: |_| Router::new(), routes: Vec::new };
}

/// What handlers share.
pub struct Api {
    /// The node.
    pub core: Arc<Core>,
    frontend: Frontend,
    /// The tokens of this node and its configuration.
    pub tokens: Tokens,
    /// When the use of access tokens was recorded.
    uses: Uses,
    refusals: RefusalLog,
    /// What lists of migrations look through.
    roster: MigrationIndex,
    /// Wrong tokens on the sign-in page.
    pub wrong_tokens: Attempts,
    /// Calls to the identity provider that strangers caused.
    pub provider_attempts: Attempts,
    /// Where the identity provider's endpoints are.
    discovered: Discovered,
    /// Who follows what happens.
    streams: Streams,
    /// What connections listed a moment ago.
    listings: connections::Listings,
    assessments: handlers::assessments::Assessments,
    wishes: handlers::proposals::Wishes,
    diffs: handlers::plans::diffs::DiffCache,
    flows: handlers::plans::diffs::FlowCache,
    /// The OpenAPI document, once somebody asked for it.
    document: OnceLock<String>,
}

/// The API of a node, to be called below any socket, and the task that requests the cut-overs of policies with a slot.
///
/// # Errors
/// When the token file can be neither read nor written.
pub async fn router(core: Arc<Core>, frontend: Frontend) -> std::io::Result<(Router, Task)> {
    let (env, named) = (core.env.clone(), core.config.tokens.clone());
    let load = move || Tokens::load(&env, &named);
    let tokens = core.env.blocking.call(load).await.map_err(std::io::Error::other)??;
    // A router may be made again; the token is the same.
    let _ = core.token_sha256.set(tokens.own());
    let api = Arc::new(Api {
        core,
        frontend,
        tokens,
        uses: Uses::default(),
        refusals: RefusalLog::default(),
        wrong_tokens: Attempts::new(WRONG_TOKENS),
        provider_attempts: Attempts::new(PROVIDER_ATTEMPTS),
        discovered: Discovered::default(),
        streams: Streams::default(),
        roster: MigrationIndex::default(),
        listings: connections::Listings::default(),
        assessments: handlers::assessments::Assessments::default(),
        wishes: handlers::proposals::Wishes::default(),
        diffs: handlers::plans::diffs::DiffCache::default(),
        flows: handlers::plans::diffs::FlowCache::default(),
        document: OnceLock::new(),
    });
    let mut all = Router::new();
    for route in routes::all().into_iter().chain((frontend.routes)()) {
        let handler = match route.needs {
            None => route.handler,
            // The last layer is the outermost: nobody without the right makes the leader be asked.
            Some(permission) => {
                let guard = Guard { api: api.clone(), permission, what: route.summary };
                let dated = route.handler.layer(from_fn_with_state(api.clone(), middleware::date));
                dated.layer(from_fn_with_state(guard, middleware::authorize))
            }
        };
        all = all.route(route.path, handler.layer(from_fn(request::compatibility::require_same_release)));
    }
    let all = all.merge((frontend.pages)(&api));
    let all = all.layer(from_fn_with_state(api.clone(), middleware::handle)).layer(from_fn(request::headers::guarded));
    let requests = Task::start(handlers::migrations::cutovers::scheduled::request_due(api.clone()));
    Ok((all.with_state(api), requests))
}
