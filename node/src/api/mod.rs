//! The HTTP API: routes, who may call them, what they answer.
//!
//! In: HTTP requests, from sockets or straight into the router. Out: JSON, problem documents, text. Holds: [`Api`], what
//! handlers share. One table ([`routes`]) makes the router and the OpenAPI document. Not here: types (the protocol's
//! `api`), anything that decides.

mod console;
mod error;
mod handlers;
mod lists;
mod openapi;
mod report;
mod request;
mod routes;
mod rows;
mod selecting;
mod server;
mod streaming;

use std::sync::{Arc, OnceLock};

use axum::Router;
use axum::middleware::{from_fn, from_fn_with_state};

use crate::core::Core;
pub use console::{Needs, Place, places};
use handlers::connections;
pub use handlers::migrations::actions::MAX_ITEMS;
pub(crate) use handlers::overview::status_of;
use handlers::sign_in::provider::Discovered;
use lists::roster::MigrationIndex;
use request::attempts::Attempts;
pub use request::auth::TOKEN_FILE;
use request::auth::{Tokens, Uses};
use request::middleware::{self, Guard};
pub(crate) use server::certificate::entrance;
pub(crate) use server::serve::Server;
use streaming::Streams;

/// From one address within a minute: a person who pastes the wrong thing tries less often.
const WRONG_TOKENS: u32 = 10;
/// From one address within a minute: a whole office may share the address.
const PROVIDER_ATTEMPTS: u32 = 60;

/// What handlers share.
pub(crate) struct Api {
    core: Arc<Core>,
    tokens: Tokens,
    /// When the use of access tokens was recorded.
    uses: Uses,
    /// What lists of migrations look through.
    roster: MigrationIndex,
    /// Wrong tokens on the sign-in page.
    wrong_tokens: Attempts,
    /// Calls to the identity provider that strangers caused.
    provider_attempts: Attempts,
    /// Where the identity provider's endpoints are.
    discovered: Discovered,
    /// Who follows what happens.
    streams: Streams,
    /// What connections listed a moment ago.
    listings: connections::Listings,
    /// The OpenAPI document, once somebody asked for it.
    document: OnceLock<String>,
}

/// The API of a node, to be called below any socket.
///
/// # Errors
/// When the token file can be neither read nor written.
pub(crate) async fn router(core: Arc<Core>) -> std::io::Result<Router> {
    let (env, named) = (core.env.clone(), core.config.tokens.clone());
    let load = move || Tokens::load(&env, &named);
    let tokens = core.env.blocking.call(load).await.map_err(std::io::Error::other)??;
    // A router may be made again; the token is the same.
    let _ = core.token_sha256.set(tokens.own());
    let api = Arc::new(Api {
        core,
        tokens,
        uses: Uses::default(),
        wrong_tokens: Attempts::new(WRONG_TOKENS),
        provider_attempts: Attempts::new(PROVIDER_ATTEMPTS),
        discovered: Discovered::default(),
        streams: Streams::default(),
        roster: MigrationIndex::default(),
        listings: connections::Listings::default(),
        document: OnceLock::new(),
    });
    let mut all = Router::new();
    for route in routes::all() {
        let handler = match route.needs {
            None => route.handler,
            // The last layer is the outermost: nobody without the right makes the leader be asked.
            Some(permission) => {
                let guard = Guard { api: api.clone(), permission, what: route.summary };
                let dated = route.handler.layer(from_fn_with_state(api.clone(), middleware::date));
                dated.layer(from_fn_with_state(guard, middleware::authorize))
            }
        };
        all = all.route(route.path, handler);
    }
    let all = all.merge(console::router(&api));
    let all = all.layer(from_fn_with_state(api.clone(), middleware::handle)).layer(from_fn(console::guarded));
    Ok(all.with_state(api))
}
