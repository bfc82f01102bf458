//! The routes of tokens, sessions and portals.

use axum::routing::{delete, get, post};
use skein_ledger::access::Permission;
use skein_protocol::api::{
    AccessTokenRequest, AccessTokenRow, DeviceAnswer, DevicePoll, DeviceStart, IssuedAccessToken, PortalRow,
    RevokeQuery, SignedOut, WhoAmI,
};

use super::{Media, Route, json, of};
use crate::handlers::sign_in::{self, LogoutForm, device_flow};
use crate::handlers::tokens;

pub(super) fn of_access() -> Vec<Route> {
    vec![
        Route::get(
            "/v1/whoami",
            "Who the caller is, and what its token allows",
            json::<WhoAmI>(),
            get(tokens::who_am_i),
        ),
        Route::get(
            "/v1/portals",
            "Portals, and the roles of their groups; empty unless the caller sees all teams",
            json::<Vec<PortalRow>>(),
            get(tokens::portals),
        ),
        Route::post(
            "/v1/tokens",
            "Make an access token; its text is in the answer and nowhere else",
            (json::<AccessTokenRequest>(), json::<IssuedAccessToken>()),
            post(tokens::issue),
        )
        .needs(Permission::Administer),
        Route::get(
            "/v1/tokens",
            "List access tokens, by hashes of their texts",
            json::<Vec<AccessTokenRow>>(),
            get(tokens::list),
        )
        .needs(Permission::Administer),
        Route::delete(
            "/v1/tokens/{token}",
            "Revoke an access token, by its name or the SHA-256 of its text",
            json::<AccessTokenRow>(),
            delete(tokens::revoke),
        )
        .query(of::<RevokeQuery>),
    ]
}

pub(super) fn of_sign_in() -> Vec<Route> {
    vec![
        Route::post(
            "/v1/sign-in/device",
            "Begin to sign in at the identity provider from a terminal",
            (Media::Nothing, json::<DeviceStart>()),
            post(device_flow::start),
        )
        .open(),
        Route::post(
            "/v1/sign-in/device/poll",
            "Ask whether the person has signed in; the answer then has the session's token",
            (json::<DevicePoll>(), json::<DeviceAnswer>()),
            post(device_flow::poll),
        )
        .open(),
        Route::post(
            "/v1/sign-in/logout",
            "End sessions as the identity provider asks (OpenID Connect Back-Channel Logout)",
            (Media::Form(of::<LogoutForm>), Media::Nothing),
            post(sign_in::provider_logout),
        )
        .open(),
        Route::post(
            "/v1/sign-out",
            "End the caller's session on all nodes",
            (Media::Nothing, json::<SignedOut>()),
            post(sign_in::sign_out),
        )
        .needs(Permission::Read),
        Route::delete(
            "/v1/sessions/{person}",
            "End all sessions of a person who signed in at the identity provider",
            json::<SignedOut>(),
            delete(sign_in::end_all),
        )
        .query(of::<RevokeQuery>),
    ]
}
