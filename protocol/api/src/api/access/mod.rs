//! Access tokens in the HTTP API.

pub(super) mod sign_in;

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::access::Role;
use skein_ledger::access::groups::{Grants, GroupRule};
use skein_model::hash::Hash256;

/// Longest life of an access token that expires: five years.
pub const MAX_ACCESS_TOKEN_SECONDS: u64 = 5 * 366 * 24 * 60 * 60;

/// The caller, and its rights.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct WhoAmI {
    /// As histories name it.
    pub name: String,
    /// Roles.
    pub roles: BTreeSet<Role>,
    /// The teams that they hold for; absent: all.
    pub teams: Option<BTreeSet<String>>,
    /// When the token ends, milliseconds since 1970; absent: it does not.
    pub expires_at: Option<u64>,
    /// For a person who calls through a portal: the roles that each group gives. `roles` and `teams` then say what they see.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub grants: Option<Grants>,
}

/// A portal that may call in people's names.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PortalRow {
    /// The issuer in its assertions.
    pub name: String,
    /// The rights of its groups' members. The first rule that matches a group applies.
    pub groups: Vec<GroupRule>,
}

/// Asks for an access token.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct AccessTokenRequest {
    /// The person or program that it is for, as histories show it.
    pub name: String,
    /// Its roles.
    pub roles: BTreeSet<Role>,
    /// The teams (`metadata.owner` of policies) that it holds for; absent: all, and what belongs to none.
    #[serde(default)]
    pub teams: Option<BTreeSet<String>>,
    /// How long it is valid, seconds; absent: until it is revoked.
    #[serde(default)]
    pub valid_seconds: Option<u64>,
    /// The reason, for the audit log.
    #[serde(default)]
    pub reason: String,
}

/// An access token that was made.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema, derive_more::Debug)]
#[serde(rename_all = "camelCase")]
// Without the secret.
#[debug("IssuedAccessToken({name}, {roles:?})")]
pub struct IssuedAccessToken {
    /// The token: shown once and kept nowhere.
    pub token: String,
    /// SHA-256 of it, by which the fleet knows it.
    pub sha256: Hash256,
    /// The person or program that it is for.
    pub name: String,
    /// Its roles.
    pub roles: BTreeSet<Role>,
    /// The teams that it holds for; absent: all.
    pub teams: Option<BTreeSet<String>>,
    /// Valid until then, milliseconds since 1970; absent: until it is revoked.
    pub expires_at: Option<u64>,
}

/// Whether a token opens anything.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum AccessTokenState {
    /// The token works.
    Valid,
    /// The token works. It is set in the answering node's configuration, and other nodes may not know it.
    Configured,
    /// Its time is over.
    Expired,
    /// It was taken back.
    Revoked,
}

/// An access token as the fleet knows it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AccessTokenRow {
    /// SHA-256 of the token.
    pub sha256: Hash256,
    /// The person or program that it is for.
    pub name: String,
    /// Its roles.
    pub roles: BTreeSet<Role>,
    /// The teams that it holds for; absent: all.
    pub teams: Option<BTreeSet<String>>,
    /// Whether it opens anything.
    pub state: AccessTokenState,
    /// Its creator.
    pub issued_by: Option<String>,
    /// When, milliseconds since 1970.
    pub issued_at: Option<u64>,
    /// Valid until then, milliseconds since 1970; absent: until it is revoked.
    pub expires_at: Option<u64>,
    /// When it was used last, to the hour, milliseconds since 1970.
    pub last_used: Option<u64>,
    /// The caller that revoked it.
    pub revoked_by: Option<String>,
    /// The reason for revoking it.
    pub reason: Option<String>,
}

/// The query of `DELETE /v1/tokens/{name}` and `DELETE /v1/fleet/tokens/{hash}`.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct RevokeQuery {
    /// The reason, for the audit log.
    pub reason: String,
}
