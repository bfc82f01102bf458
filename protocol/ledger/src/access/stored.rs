//! Access tokens and approvals as the ledger keeps them.
//!
//! A token's text is nowhere: its SHA-256 names it. A token that was revoked or has expired stays for a while, so that lists tell
//! what became of it and its name is given to nobody else.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use skein_model::hash::Hash256;
use skein_model::ids::MigrationId;

use super::Rights;

/// A token with which a person or a program calls.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccessToken {
    /// Stands in histories; no other token has it.
    pub name: String,
    /// What it allows.
    pub rights: Rights,
    /// Who made it.
    pub issued_by: String,
    /// When, milliseconds since 1970.
    pub issued_at: u64,
    /// It is of no use from this time on, milliseconds since 1970; none: for ever.
    pub expires_at: Option<u64>,
    /// When it was used last, to the hour, milliseconds since 1970.
    pub last_used: Option<u64>,
    /// Who took it back, when (milliseconds since 1970), and why.
    pub revoked: Option<Revoked>,
}

/// How a token was taken back.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Revoked {
    /// By whom.
    pub by: String,
    /// When, milliseconds since 1970.
    pub at_millis: u64,
    /// Why, in the person's words.
    pub reason: String,
}

impl AccessToken {
    /// Whether it opens anything at this time, milliseconds since 1970.
    #[must_use]
    pub fn holds(&self, now_millis: u64) -> bool {
        self.revoked.is_none() && self.expires_at.is_none_or(|end| now_millis < end)
    }
}

/// One person's approval of a plan, or of a version of a policy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Approval {
    /// The hash of the plan, or of the policy's document.
    pub plan: Hash256,
    /// By whom.
    pub actor: String,
    /// When, milliseconds since 1970.
    pub at_millis: u64,
}

/// A person who signed in with a token.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignIn {
    /// What the token's holder is called.
    pub name: String,
    /// The rights at the sign-in. Only nodes of earlier releases authorize calls with them.
    pub rights: Rights,
    /// SHA-256 of the token's text, if the ledger has it.
    pub token: Option<Hash256>,
    /// The end, milliseconds since 1970.
    pub expires_at: u64,
}

/// Where a session's secret is kept. It is accepted only from there.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum SessionKind {
    /// In a browser's cookie.
    Console,
    /// In a file of `skein login`.
    CommandLine,
}

/// A person who signed in at the identity provider.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PersonSession {
    /// Stands in histories.
    pub name: String,
    /// The provider.
    pub issuer: String,
    /// The hash of their account there.
    pub account: Hash256,
    /// The hash of their session there, if the provider names it.
    pub provider_session: Option<Hash256>,
    /// Their groups that had a rule. Each call gets its rights from the node's present rules.
    pub groups: Vec<String>,
    /// Where the secret is kept.
    pub kind: SessionKind,
    /// The end, milliseconds since 1970.
    pub expires_at: u64,
}

/// Who may call, and who has approved what.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Access {
    /// Tokens by the hashes of their texts.
    pub(crate) tokens: BTreeMap<Hash256, AccessToken>,
    /// Who is signed in, by the hashes of what their browsers keep.
    pub(crate) sessions: BTreeMap<Hash256, SignIn>,
    /// Approvals of plans that wait for further ones.
    pub(crate) approvals: BTreeMap<MigrationId, Vec<Approval>>,
    /// Sessions of the identity provider's people, by the hashes of their secrets.
    pub(crate) people: BTreeMap<Hash256, PersonSession>,
    /// Attempts that opened such a session, and when, for as long as their tokens could be replayed.
    pub(crate) attempts: BTreeMap<Hash256, u64>,
    /// The accounts that have signed in under each name. They outlive the sessions, as the names of authors do.
    pub(crate) accounts: BTreeMap<String, BTreeSet<Hash256>>,
}

impl Access {
    /// Whether one account has signed in under both names.
    pub(crate) fn share_account(&self, one: &str, other: &str) -> bool {
        self.accounts.get(one).zip(self.accounts.get(other)).is_some_and(|(one, other)| !one.is_disjoint(other))
    }

    /// Remembers the accounts of the sessions that were opened before the ledger kept any.
    pub(crate) fn remember_accounts(&mut self) {
        for person in self.people.values() {
            self.accounts.entry(person.name.clone()).or_default().insert(person.account);
        }
    }

    /// All tokens by the hashes of their texts, worthless ones too.
    #[must_use]
    pub fn tokens(&self) -> &BTreeMap<Hash256, AccessToken> {
        &self.tokens
    }

    /// A session that has not ended at this time (milliseconds since 1970). If the ledger does not have its token, the node must
    /// check that the token still exists.
    #[must_use]
    pub fn signed_in(&self, session: &Hash256, now_millis: u64) -> Option<&SignIn> {
        let holds = |token: Hash256| self.tokens.get(&token).is_some_and(|token| token.holds(now_millis));
        self.sessions.get(session).filter(|person| now_millis < person.expires_at && person.token.is_none_or(holds))
    }

    /// Sessions of the identity provider's people, by the hashes of their secrets. Some may have expired.
    #[must_use]
    pub fn people(&self) -> &BTreeMap<Hash256, PersonSession> {
        &self.people
    }

    /// Approvals of a migration's plan that waits for further ones.
    #[must_use]
    pub fn approvals(&self, migration: MigrationId) -> &[Approval] {
        self.approvals.get(&migration).map_or(&[], Vec::as_slice)
    }
}
