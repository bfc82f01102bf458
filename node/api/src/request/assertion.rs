//! Assertions of portals: short-lived JSON Web Tokens (HS256) that name a person and their groups.

use ring::hmac;
use serde::Deserialize;
use skein_ledger::access::groups::Grants;
use skein_model::problem::{Code, Problem};
use skein_node_config::Portal;

use crate::jwt::{JwtKind, UnverifiedJwt};

/// Room for a person with a thousand groups.
const MAX_BYTES: usize = 64 << 10;
/// An assertion cannot be revoked, so it may be valid for this long at most.
const MAX_SECONDS: u64 = 600;
const MAX_SUBJECT_BYTES: usize = 200;
const AUDIENCE: &str = "skein";

#[derive(Deserialize)]
struct Claims {
    iss: String,
    aud: String,
    sub: String,
    exp: u64,
    groups: Vec<String>,
}

/// A person for whom a portal vouches.
pub(super) struct Person {
    pub(super) name: String,
    pub(super) grants: Grants,
    /// Milliseconds since 1970.
    pub(super) expires_at: u64,
}

/// Whether a bearer token has the form of an assertion.
pub(super) fn is_assertion(token: &str) -> bool {
    token.starts_with("eyJ") && token.matches('.').count() == 2
}

/// Verifies an assertion at the time `now`, in milliseconds since 1970.
pub(super) fn verify(token: &str, portals: &[Portal], now: u64) -> Result<Person, Problem> {
    if token.len() > MAX_BYTES {
        return Err(refused(format!("it has {} bytes; the limit is {MAX_BYTES}", token.len()), "send fewer groups"));
    }
    let malformed =
        || refused("expected an HS256 token with the claims iss, aud, sub, exp and groups", "see `skein docs access`");
    let jwt = UnverifiedJwt::parse(token, JwtKind::PortalAssertion, now)
        .map_err(|error| refused(error.to_string(), error.advice()))?;
    if jwt.header.alg != "HS256" {
        return Err(malformed());
    }
    let claims: Claims = serde_json::from_value(jwt.claims.into()).map_err(|_| malformed())?;
    let is_signer = |portal: &&Portal| {
        let key = hmac::Key::new(hmac::HMAC_SHA256, portal.signing_secret.expose().as_bytes());
        portal.name == claims.iss && hmac::verify(&key, jwt.message, &jwt.signature).is_ok()
    };
    let portal = portals.iter().find(is_signer).ok_or_else(|| {
        let next = "give every node the portal's name and signingSecret in the section `portals`";
        refused("no portal in this node's configuration signed it", next)
    })?;
    if claims.aud != AUDIENCE {
        return Err(refused(format!("its audience is {:?}", claims.aud), "set aud to \"skein\""));
    }
    if !(1..=MAX_SECONDS).contains(&claims.exp.saturating_sub(now / 1000)) {
        let why = format!("it has expired, or is valid for more than {MAX_SECONDS} s");
        return Err(refused(why, "compare the clocks of the portal and this node"));
    }
    // No token's name has a colon, so the audit log cannot confuse a person with a token.
    let name = claims.sub;
    if !name.contains(':') || name.len() > MAX_SUBJECT_BYTES || !name.chars().all(|c| c.is_ascii_graphic()) {
        let why = format!("its subject is not KIND:NAME in at most {MAX_SUBJECT_BYTES} printable ASCII characters");
        return Err(refused(why, "for example user:default/anna"));
    }
    let grants = Grants::of(&portal.groups, &claims.groups);
    // One person must not count as two approvers by spelling.
    Ok(Person { name: name.to_ascii_lowercase(), grants, expires_at: claims.exp * 1000 })
}

fn refused(why: impl Into<String>, next: &str) -> Problem {
    Problem::new(Code::Unauthorized, "the portal's assertion", why, next)
}
