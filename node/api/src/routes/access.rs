//! The routes of tokens, sessions and portals.

use skein_ledger::access::Permission;

use super::Route;
use crate::handlers::sign_in::{self, device_flow};
use crate::handlers::tokens;

pub(super) fn of_access() -> Vec<Route> {
    vec![
        Route::get("/v1/whoami", "Who the caller is, and what its token allows", tokens::who_am_i),
        Route::get(
            "/v1/portals",
            "Portals, and the roles of their groups; empty unless the caller sees all teams",
            tokens::portals,
        ),
        Route::post("/v1/tokens", "Make an access token; its text is in the answer and nowhere else", tokens::issue)
            .needs(Permission::Administer),
        Route::get("/v1/tokens", "List access tokens, by hashes of their texts", tokens::list)
            .needs(Permission::Administer),
        Route::delete(
            "/v1/tokens/{token}",
            "Revoke an access token, by its name or the SHA-256 of its text",
            tokens::revoke,
        ),
    ]
}

pub(super) fn of_sign_in() -> Vec<Route> {
    vec![
        Route::post(
            "/v1/sign-in/device",
            "Begin to sign in at the identity provider from a terminal",
            device_flow::start,
        )
        .open(),
        Route::post(
            "/v1/sign-in/device/poll",
            "Ask whether the person has signed in; the answer then has the session's token",
            device_flow::poll,
        )
        .open(),
        Route::post(
            "/v1/sign-in/logout",
            "End sessions as the identity provider asks (OpenID Connect Back-Channel Logout)",
            sign_in::provider_logout,
        )
        .open(),
        Route::post("/v1/sign-out", "End the caller's session on all nodes", sign_in::sign_out).needs(Permission::Read),
        Route::delete(
            "/v1/sessions/{person}",
            "End all sessions of a person who signed in at the identity provider",
            sign_in::end_all,
        ),
    ]
}
