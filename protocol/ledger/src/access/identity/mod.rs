//! What the claims of an OpenID Connect provider must say before Skein believes them.
//!
//! In: claims whose signature was verified, and the time. Out: a person, or why not. Not here: keys and calls (the node).

use serde_json::{Map, Value};
use skein_model::hash::Hash256;
use skein_model::problem::{Code, Problem};

use super::forbidden;
use super::groups::{Grants, GroupRule};

/// The claims of a token, or of the provider's user info.
pub type Claims = Map<String, Value>;

/// The clocks of provider and node may differ by this much.
pub const CLOCK_SECONDS: u64 = 60;
/// A token reaches the node right after it was issued. An older one is a replay.
pub const FRESH_SECONDS: u64 = 10 * 60;
/// No token's name has a colon, so the audit log cannot confuse a person with a token.
const NAME_PREFIX: &str = "user:";
const MAX_NAME_BYTES: usize = 200;
/// Groups with a rule that one session keeps.
const MAX_GROUPS: usize = 200;
const SHOWN_GROUPS_CHARS: usize = 600;
const LOGOUT_EVENT: &str = "http://schemas.openid.net/event/backchannel-logout";

/// Whose tokens a node accepts, and how it reads people from them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Trust {
    /// The provider, exactly as its tokens name it.
    pub issuer: String,
    /// Skein's name at the provider.
    pub client_id: String,
    /// The claim that names a person in histories.
    pub name_claim: String,
    /// The claim that lists a person's groups.
    pub groups_claim: String,
    /// What the members of groups may do.
    pub groups: Vec<GroupRule>,
}

/// Whom a logout token signs out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Logout {
    /// Every session of an account; see [`Trust::key`].
    Account(Hash256),
    /// The sessions that began within one session at the provider.
    ProviderSession(Hash256),
}

impl Trust {
    /// Checks an ID token at `now` (milliseconds since 1970), and returns its subject. `nonce` is the one that the node sent.
    ///
    /// # Errors
    /// `UNAUTHORIZED`.
    pub fn check_id_token<'a>(&self, claims: &'a Claims, nonce: Option<&str>, now: u64) -> Result<&'a str, Problem> {
        self.check_token(claims, now)?;
        if !claims.contains_key("exp") || claims.get("events").is_some_and(|all| all.get(LOGOUT_EVENT).is_some()) {
            return Err(refused("it is not an ID token", "check the client's settings at the provider"));
        }
        if text(claims, "nonce") != nonce {
            return Err(refused("it was issued for another sign-in", "sign in again"));
        }
        text(claims, "sub").ok_or_else(|| refused("it has no claim sub", "check the client's settings at the provider"))
    }

    /// Checks a logout token of OpenID Connect Back-Channel Logout.
    ///
    /// # Errors
    /// `UNAUTHORIZED`.
    pub fn check_logout_token(&self, claims: &Claims, now: u64) -> Result<Logout, Problem> {
        self.check_token(claims, now)?;
        let is_logout = claims.get("events").is_some_and(|all| all.get(LOGOUT_EVENT).is_some());
        match (is_logout && !claims.contains_key("nonce"), text(claims, "sid"), text(claims, "sub")) {
            (true, Some(session), _) => Ok(Logout::ProviderSession(self.key(session))),
            (true, None, Some(subject)) => Ok(Logout::Account(self.key(subject))),
            _ => Err(refused("it is not a logout token with a claim sub or sid", "send a logout token")),
        }
    }

    fn check_token(&self, claims: &Claims, now: u64) -> Result<(), Problem> {
        let issuer = text(claims, "iss").unwrap_or_default();
        if issuer != self.issuer {
            let why = format!("its issuer is {issuer:?}; expected {:?}", self.issuer);
            return Err(refused(why, "correct signIn.issuer"));
        }
        let audience = claims.get("aud").map(texts).unwrap_or_default();
        let party = text(claims, "azp").or(audience.first().copied().filter(|_| audience.len() == 1));
        if !audience.contains(&self.client_id.as_str()) || party != Some(&self.client_id) {
            let why = format!("it was issued for another client than {:?}", self.client_id);
            return Err(refused(why, "correct signIn.clientId"));
        }
        let now = now / 1000;
        // A time that is not a number counts as 1970.
        let seconds = |name: &str| claims.get(name).map(|value| value.as_f64().unwrap_or_default() as u64);
        let issued = seconds("iat").unwrap_or_default();
        let clocks = "sign in again; if this repeats, compare the clocks of the provider and this node";
        if seconds("exp").is_some_and(|end| end.saturating_add(CLOCK_SECONDS) <= now) {
            return Err(refused("it has expired", clocks));
        }
        if issued.saturating_add(FRESH_SECONDS) <= now {
            return Err(refused(format!("it was not issued within the last {FRESH_SECONDS} s"), clocks));
        }
        if issued > now + CLOCK_SECONDS {
            return Err(refused("it is not valid yet", clocks));
        }
        Ok(())
    }

    /// How the ledger names one of this provider's accounts or sessions.
    #[must_use]
    pub fn key(&self, id: &str) -> Hash256 {
        Hash256::of(format!("{}\n{id}", self.issuer).as_bytes())
    }

    /// Whether the claims lack the name or the groups. Some providers give those only as user info.
    #[must_use]
    pub fn needs_user_info(&self, claims: &Claims) -> bool {
        [&self.name_claim, &self.groups_claim].into_iter().any(|name| claim(claims, name).is_none())
    }

    /// A person's name in histories, and those of their groups that have a rule.
    ///
    /// # Errors
    /// `UNAUTHORIZED` without a usable name, `FORBIDDEN` without a role.
    pub fn person(&self, claims: &Claims) -> Result<(String, Vec<String>), Problem> {
        let name = self.name(claims)?;
        let wanted = &self.groups_claim;
        let Some(groups) = claim(claims, wanted) else {
            // Entra ID leaves the groups out when a person has more than 200.
            if claims.get("_claim_names").is_some_and(|names| names.get(wanted).is_some()) {
                let why = "they are in too many groups for the provider to list them";
                return Err(forbidden(&name, why, "let the provider send only the groups that are assigned to Skein"));
            }
            let why = format!("the provider sent no claim {wanted:?}; it sent {}", names(claims));
            return Err(forbidden(
                &name,
                why,
                "let the provider send it, or set signIn.groupsClaim (with Google: email) and signIn.scopes",
            ));
        };
        let has_rule = |group: &String| !Grants::of(&self.groups, std::slice::from_ref(group)).0.is_empty();
        let sent = texts(groups);
        let mut groups: Vec<String> = sent.iter().copied().map(str::to_owned).filter(has_rule).collect();
        groups.sort();
        groups.dedup();
        if groups.is_empty() {
            let next = "ask Skein's administrators which group gives a role, and join it";
            let sent = skein_model::shown::shortened(&format!("{sent:?}"), SHOWN_GROUPS_CHARS);
            return Err(forbidden(
                &name,
                format!("none of their groups has a role in Skein; the provider sent {sent}"),
                next,
            ));
        }
        if groups.len() > MAX_GROUPS {
            let why = format!("{} of their groups match a rule; the limit is {MAX_GROUPS}", groups.len());
            return Err(forbidden(&name, why, "narrow the rules in signIn.groups"));
        }
        Ok((name, groups))
    }

    fn name(&self, claims: &Claims) -> Result<String, Problem> {
        let wanted = &self.name_claim;
        let Some(name) = claim(claims, wanted).and_then(Value::as_str) else {
            let why = format!("it has no claim {wanted:?}; it has {}", names(claims));
            return Err(refused(why, "let the provider send it, or set signIn.nameClaim and signIn.scopes"));
        };
        // Cognito sends the flag as a text.
        let unverified = claims.get("email_verified").is_some_and(|flag| *flag == false || flag == "false");
        if (wanted == "email" || self.groups_claim == "email") && unverified {
            let next =
                "verify the address at the provider (Keycloak with LDAP: turn on Trust Email), or set signIn.nameClaim";
            return Err(refused("its e-mail address is not verified", next));
        }
        if name.trim().is_empty() || name.len() > MAX_NAME_BYTES || name.chars().any(char::is_control) {
            let why = format!("its claim {wanted:?} is not one line of 1 to {MAX_NAME_BYTES} bytes");
            return Err(refused(why, "set signIn.nameClaim to another claim"));
        }
        Ok(person_name(name))
    }
}

/// A person's name as histories have it. One person must not count as two approvers by spelling.
#[must_use]
pub fn person_name(name: &str) -> String {
    format!("{NAME_PREFIX}{}", name.trim().to_lowercase())
}

/// A claim by its name, or by a path such as `realm_access.roles`.
fn claim<'a>(claims: &'a Claims, name: &str) -> Option<&'a Value> {
    let nested = || {
        let (first, rest) = name.split_once('.')?;
        rest.split('.').try_fold(claims.get(first)?, |value, part| value.get(part))
    };
    claims.get(name).or_else(nested).filter(|value| !value.is_null())
}

/// A claim that is a text and not empty.
#[must_use]
pub fn text<'a>(claims: &'a Claims, name: &str) -> Option<&'a str> {
    claims.get(name).and_then(Value::as_str).filter(|text| !text.is_empty())
}

/// One text, or a list of them.
fn texts(value: &Value) -> Vec<&str> {
    match value {
        Value::Array(all) => all.iter().filter_map(Value::as_str).collect(),
        one => one.as_str().into_iter().collect(),
    }
}

fn names(claims: &Claims) -> String {
    claims.keys().map(String::as_str).collect::<Vec<_>>().join(", ")
}

/// The refusal of a provider's token.
#[must_use]
pub fn refused(why: impl Into<String>, next: &str) -> Problem {
    Problem::new(Code::Unauthorized, "the identity provider's token", why, next)
}

#[cfg(test)]
mod tests;
