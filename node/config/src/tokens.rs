//! The section `tokens`: who may call, and what for.

use std::collections::BTreeSet;

use serde::Deserialize;
use skein_ledger::access::{Rights, Role};
use skein_model::hash::Hash256;

use super::section::items;
use super::{ConfigErrors, NamedToken};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct TokenSection {
    /// The caller's name in histories and the audit log.
    name: String,
    /// The token's SHA-256 in hexadecimal. Hash the token without a trailing line break.
    sha256: String,
    /// One or more of `viewer`, `operator`, `approver` and `admin`. It is required.
    #[serde(default)]
    roles: Vec<String>,
    /// The teams for which the roles hold; by default all.
    teams: Option<BTreeSet<String>>,
}

/// What a token allows. One without a role would allow nothing, which nobody means.
pub(super) fn rights(named: &[String], teams: Option<BTreeSet<String>>, at: &str, errors: &mut ConfigErrors) -> Rights {
    let mut roles = BTreeSet::new();
    for role in named {
        match role.parse::<Role>() {
            Ok(role) => drop(roles.insert(role)),
            Err(not) => errors.add(format!("{at}.roles"), not.to_string(), "see `skein docs access`"),
        }
    }
    if named.is_empty() {
        let next = "write roles: [viewer], operator, approver or admin";
        errors.add(format!("{at}.roles"), "it has no role", next);
    }
    check_teams(teams.as_ref(), at, errors);
    Rights { roles, teams }
}

pub(super) fn check_teams(teams: Option<&BTreeSet<String>>, at: &str, errors: &mut ConfigErrors) {
    if teams.is_some_and(BTreeSet::is_empty) {
        let next = "name the teams, or leave the key out for all of them";
        errors.add(format!("{at}.teams"), "it names no team", next);
    }
    for team in teams.into_iter().flatten() {
        if let Err(why) = skein_policy::check_owner(team) {
            errors.add(format!("{at}.teams"), why, "teams are what policies name as metadata.owner");
        }
    }
}

pub(super) fn tokens(given: Vec<Option<TokenSection>>, errors: &mut ConfigErrors) -> Vec<NamedToken> {
    let mut tokens: Vec<NamedToken> = Vec::new();
    for (at, token) in items(given, "tokens") {
        let is_taken = is_reserved_name(&token.name) || tokens.iter().any(|other| other.name == token.name);
        errors.check_name(&format!("{at}.name"), &token.name, is_taken);
        let rights = rights(&token.roles, token.teams, &at, errors);
        match token.sha256.trim().parse::<Hash256>() {
            Ok(sha256) => tokens.push(NamedToken { name: token.name, sha256, rights }),
            // The text may be a token that was put here by mistake: it is not shown.
            Err(_) => errors.add(
                format!("{at}.sha256"),
                "it is not a SHA-256 in 64 hexadecimal digits",
                "make one with `printf %s TOKEN | sha256sum`; the token itself must not be here",
            ),
        }
    }
    tokens
}

/// What its holder is called in histories.
pub const NODE_TOKEN_NAME: &str = "admin";
/// The actor of the entries that a node proposes by itself.
pub const NODE_ACTOR: &str = "node";
/// The actor of the agent's entries.
pub const AGENT_ACTOR: &str = "agent";
/// The actor in the audit log when the identity provider ends a session.
pub const PROVIDER_ACTOR: &str = "provider:logout";

/// Whether a reader of a history or of the audit log would take `name` for Skein itself.
#[must_use]
pub fn is_system_actor(name: &str) -> bool {
    [NODE_ACTOR, AGENT_ACTOR, PROVIDER_ACTOR].iter().any(|actor| actor.eq_ignore_ascii_case(name))
}

/// Whether no new token may have this name.
#[must_use]
pub fn is_reserved_name(name: &str) -> bool {
    is_system_actor(name) || name.eq_ignore_ascii_case(NODE_TOKEN_NAME)
}
