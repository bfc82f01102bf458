//! Who may call: bearer tokens.
//!
//! In: the node's token file, the configuration's named tokens, the ledger's. Out: the caller, with its rights. Holds: hashes of
//! tokens, never tokens; those of this node are compared in constant time. Not here: what a right allows (`protocol::access`).

use std::collections::BTreeMap;

use axum::http::{HeaderMap, header};
use parking_lot::Mutex;
use skein_ledger::access::groups::Grants;
use skein_ledger::access::{Permission, Rights, SessionKind, forbidden};
use skein_ledger::{Standing, State};
use skein_model::hash::Hash256;
use skein_model::problem::{Code, Problem};
use skein_node_cluster::env::Env;
use skein_node_cluster::host::FileMode;
use skein_node_config::{Config, NODE_TOKEN_NAME, NamedToken, is_system_actor};
use skein_node_runtime::core::Core;

use super::assertion::{self, Person};
use crate::error::ApiError;

/// The node file that holds the token which is made at the first start.
pub const TOKEN_FILE: &str = "token";
/// What the secret of a session of the identity provider begins with.
pub(crate) const SESSION_PREFIX: &str = "skein_session_";
/// Random bytes of a token: as many as its hash has.
const TOKEN_BYTES: usize = 32;
/// Longest token that is looked at.
const MAX_TOKEN_CHARS: usize = 512;
/// How often the use of a token is recorded: it is for people who look for tokens that nobody uses.
const USE_MILLIS: u64 = 60 * 60 * 1000;
/// Tokens whose use is remembered; beyond that all are forgotten, and the ledger is asked.
const USES_KEPT: usize = 10_000;

/// Who makes a call: the holder of a token, a person at a portal, or a person who signed in at the identity provider.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Caller {
    /// As histories name it.
    pub name: String,
    /// What it may do.
    pub rights: Rights,
    /// When its token ends, milliseconds since 1970.
    pub expires_at: Option<u64>,
    /// Its token, if the ledger has it.
    pub token: Option<Hash256>,
    /// Its session, if it signed in at the identity provider.
    pub session: Option<Hash256>,
    /// For a person with groups, all their roles. `rights` then says what they see; what they may do in a team is asked of
    /// [`Caller::rights_in`] or [`Caller::rights_for`].
    pub grants: Option<Grants>,
}

impl Caller {
    /// No caller is recorded as Skein itself, although a portal, or a token of an earlier release, may have such a name.
    pub fn new(name: &str, rights: Rights) -> Self {
        let name = if is_system_actor(name) { format!("token:{name}") } else { name.to_owned() };
        Self { name, rights, expires_at: None, token: None, session: None, grants: None }
    }

    /// The person whose session this is at `now` (milliseconds since 1970), with the rights that the present rules give them.
    pub fn of_session(session: Hash256, kind: SessionKind, config: &Config, state: &State, now: u64) -> Option<Self> {
        let trust = &config.sign_in.as_ref()?.trust;
        let person = state.access().people().get(&session)?;
        let grants = Grants::of(&trust.groups, &person.groups);
        let holds = person.kind == kind && person.issuer == trust.issuer && now < person.expires_at;
        let caller = Self::new(&person.name, grants.combined());
        let (expires_at, session) = (Some(person.expires_at), Some(session));
        (holds && !grants.0.is_empty()).then_some(Self { expires_at, session, grants: Some(grants), ..caller })
    }

    /// The rights for those teams in which the caller has `permission`.
    pub(crate) fn rights_for(&self, permission: Permission) -> Rights {
        self.grants.as_ref().map_or_else(|| self.rights.clone(), |grants| grants.with(permission))
    }

    /// The caller on a route that needs `permission`.
    pub fn authorized(mut self, permission: Permission, what: &str) -> Result<Self, Problem> {
        self.check(permission, what)?;
        if permission != Permission::Read {
            self.rights = self.rights_for(permission);
        }
        Ok(self)
    }

    /// Refuses a caller who has `permission` in no team.
    pub fn check(&self, permission: Permission, what: &str) -> Result<(), Problem> {
        match &self.grants {
            None => self.rights.check(permission, what),
            Some(grants) if grants.with(permission).check(permission, what).is_ok() => Ok(()),
            Some(_) if permission == Permission::Administer => Err(self.lacks_group(permission, "all teams", what)),
            Some(_) => Err(self.lacks_group(permission, "any team", what)),
        }
    }

    /// The rights with which the caller has `permission` in `team`.
    pub fn rights_in(&self, team: &str, permission: Permission, what: &str) -> Result<&Rights, Problem> {
        let Some(grants) = &self.grants else {
            self.rights.check(permission, what)?;
            self.rights.check_team(team, what)?;
            return Ok(&self.rights);
        };
        grants.in_team(team, permission).ok_or_else(|| self.lacks_group(permission, team, what))
    }

    fn lacks_group(&self, permission: Permission, team: &str, what: &str) -> Problem {
        let role = permission.roles().next().map_or("", |role| role.as_str());
        let why = format!("no group of {} has the role {role} for {team}", self.name);
        forbidden(what, why, "ask Skein's administrators which group has that role, and join it")
    }
}

/// The tokens of this node's own files.
#[derive(Debug)]
pub struct Tokens(Vec<NamedToken>);

impl Tokens {
    /// Reads the node's token, or makes it at the first start, and adds the configured ones. Blocks.
    pub(crate) fn load(env: &Env, named: &[NamedToken]) -> std::io::Result<Self> {
        let token = match env.files.read(TOKEN_FILE)? {
            Some(bytes) => String::from_utf8_lossy(&bytes).trim().to_owned(),
            None => {
                let token = random(env);
                env.files.write(TOKEN_FILE, format!("{token}\n").as_bytes(), FileMode::Secret)?;
                token
            }
        };
        if token.is_empty() {
            return Err(std::io::Error::other("the token file is empty; remove it, and a new one is made"));
        }
        let sha256 = Hash256::of(token.as_bytes());
        let own = NamedToken { name: NODE_TOKEN_NAME.to_owned(), sha256, rights: Rights::all() };
        Ok(Self(std::iter::once(own).chain(named.iter().cloned()).collect()))
    }

    /// The hash of the node's own token: other members accept it too.
    pub(crate) fn own(&self) -> Hash256 {
        self.0.first().map(|own| own.sha256).unwrap_or_default()
    }

    /// Who calls, at this time (milliseconds since 1970).
    pub(crate) fn caller(
        &self,
        headers: &HeaderMap,
        config: &Config,
        state: &State,
        now: u64,
    ) -> Result<Caller, ApiError> {
        let token = bearer(headers)?;
        // A configured token may be any text, so tokens are tried first.
        let holder = self.holder(token, state, now);
        if holder.is_err() && token.starts_with(SESSION_PREFIX) {
            let person =
                Caller::of_session(Hash256::of(token.as_bytes()), SessionKind::CommandLine, config, state, now);
            let ended = || Problem::new(Code::Unauthorized, "the call", "its session has ended", "run `skein login`");
            return Ok(person.ok_or_else(ended)?);
        }
        if holder.is_ok() || !assertion::is_assertion(token) {
            return holder;
        }
        let Person { name, grants, expires_at } = assertion::verify(token, &config.portals, now)?;
        let rights = grants.with(Permission::Read);
        Ok(Caller { expires_at: Some(expires_at), grants: Some(grants), ..Caller::new(&name, rights) })
    }

    /// Whose token this is, at this time (milliseconds since 1970).
    pub fn holder(&self, token: &str, state: &State, now: u64) -> Result<Caller, ApiError> {
        if token.len() > MAX_TOKEN_CHARS {
            return Err(refused("its token is too long"));
        }
        let hash = Hash256::of(token.as_bytes());
        if let Some(caller) = self.holder_in_files(state, |known| same(known, &hash)) {
            return Ok(caller);
        }
        // It is looked up by the hash of a secret: how long that takes tells of the hash at most, of which no token follows.
        let known = state.access().tokens().get(&hash).ok_or_else(|| refused("its token is not known"))?;
        if let Some(revoked) = &known.revoked {
            return Err(refused(&format!("its token ({}) was revoked by {}", known.name, revoked.by)));
        }
        if !known.holds(now) {
            return Err(refused(&format!("its token ({}) has expired", known.name)));
        }
        Ok(Caller { expires_at: known.expires_at, token: Some(hash), ..Caller::new(&known.name, known.rights.clone()) })
    }

    /// The caller of a console session that was opened with a token, with the rights that the token has at `now`.
    pub fn of_session(&self, secret: &str, state: &State, now: u64) -> Option<Caller> {
        let session = state.access().signed_in(&Hash256::of(secret.as_bytes()), now)?;
        if let Some(token) = &session.token {
            return state.access().tokens().get(token).map(|token| Caller::new(&token.name, token.rights.clone()));
        }
        let (random, seal) = secret.split_once('.')?;
        let seal: Hash256 = seal.parse().ok()?;
        self.holder_in_files(state, |token| same(&session_seal(random, token), &seal))
    }

    /// Searches the configured tokens and the nodes' own. It tests them all, so that its duration reveals nothing.
    fn holder_in_files(&self, state: &State, is_wanted: impl Fn(&Hash256) -> bool) -> Option<Caller> {
        let mut caller = None;
        for known in &self.0 {
            if is_wanted(&known.sha256) {
                caller = Some(Caller::new(&known.name, known.rights.clone()));
            }
        }
        for member in state.members().values().filter(|member| member.standing != Standing::Removed) {
            if is_wanted(&member.seat.token_sha256) {
                caller = Some(Caller::new(NODE_TOKEN_NAME, Rights::all()));
            }
        }
        caller
    }
}

/// The secret of a new console session: a random string, and a seal that ties it to `token`.
///
/// The ledger does not know the tokens of a node's files, so the seal says which of them must still exist. The holder cannot
/// change it, because the ledger has the hash of the whole secret.
pub fn session_secret(env: &Env, token: &str) -> String {
    let random = random(env);
    format!("{random}.{}", session_seal(&random, &Hash256::of(token.as_bytes())))
}

fn session_seal(random: &str, token: &Hash256) -> Hash256 {
    Hash256::of(format!("session {random} of {token}").as_bytes())
}

fn bearer(headers: &HeaderMap) -> Result<&str, ApiError> {
    let given = headers.get(header::AUTHORIZATION).ok_or_else(|| refused("it has no token"))?;
    let given = given.to_str().ok().and_then(|text| text.split_once(' '));
    let token = match given {
        Some((scheme, token)) if scheme.eq_ignore_ascii_case("bearer") => token.trim(),
        _ => return Err(refused("its authorization is not a bearer token")),
    };
    Ok(token)
}

fn refused(why: &str) -> ApiError {
    let next = "send `Authorization: Bearer TOKEN`; the node's token is in the file `token` of its data folder";
    ApiError::from(Problem::new(Code::Unauthorized, "the call", why, next))
}

/// The text of a new secret.
pub fn random(env: &Env) -> String {
    let mut bytes = [0; TOKEN_BYTES];
    env.entropy.fill(&mut bytes);
    Hash256(bytes).to_string()
}

fn same(one: &Hash256, other: &Hash256) -> bool {
    let differing = one.0.iter().zip(&other.0).fold(0_u8, |differing, (a, b)| differing | (a ^ b));
    std::hint::black_box(differing) == 0
}

/// When this node recorded the uses of tokens last.
#[derive(Debug, Default)]
pub(crate) struct Uses(Mutex<BTreeMap<Hash256, u64>>);

impl Uses {
    /// Whether a use at this time (milliseconds since 1970) is to be recorded; from now on it is taken as recorded.
    pub(crate) fn is_news(&self, token: Hash256, core: &Core, now: u64) -> bool {
        let old = |last: u64| last.saturating_add(USE_MILLIS) <= now;
        let mut known = self.0.lock();
        if known.get(&token).is_some_and(|last| !old(*last)) {
            return false;
        }
        if known.len() >= USES_KEPT {
            known.clear();
        }
        let recorded = core.ledger.read(|state| state.access().tokens().get(&token).and_then(|token| token.last_used));
        known.insert(token, recorded.filter(|last| !old(*last)).unwrap_or(now));
        recorded.is_none_or(old)
    }

    /// It was not recorded after all.
    pub(crate) fn forget(&self, token: Hash256) {
        self.0.lock().remove(&token);
    }
}
