//! The section `signIn`: the OpenID Connect provider at which people sign in.

use serde::Deserialize;
use skein_ledger::access::identity::Trust;
use skein_model::secret::Secret;

use super::{Lookup, authorities, needs_public_url, service_host};
use crate::ConfigErrors;
use crate::groups::{GroupSection, rules};

/// A working day.
const DEFAULT_SESSION_MINUTES: u64 = 12 * 60;
/// A session does not notice that its person left a group, so it must not last long.
const MAX_SESSION_MINUTES: u64 = 7 * 24 * 60;

/// The identity provider.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SignInConfig {
    /// What the sign-in button calls it.
    pub label: String,
    /// Whose tokens are accepted, and what they allow.
    pub trust: Trust,
    /// None for a public client.
    pub client_secret: Option<Secret>,
    /// The scopes to ask for, separated by spaces.
    pub scopes: String,
    /// Further certificate authorities, as PEM.
    pub authorities: Option<String>,
    /// How long a session lasts.
    pub session_millis: u64,
    /// The console's origin, to which the provider sends people back.
    pub public_url: String,
    /// The same with the client of the device flow, where that has one of its own.
    pub device: Option<Box<SignInConfig>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct SignInSection {
    /// The provider's name on the sign-in button; by default "your company account".
    label: Option<String>,
    /// The provider's issuer URL.
    issuer: String,
    /// Skein's client id at the provider.
    client_id: String,
    /// The client's secret. A public client has none.
    client_secret: Option<String>,
    /// The scopes to request besides `openid`; by default `email` and `profile`.
    scopes: Option<Vec<String>>,
    /// The claim that names a person; by default `email`. Choose one that people cannot change.
    name_claim: Option<String>,
    /// The claim with a person's groups, or a path such as `realm_access.roles`; by default `groups`.
    groups_claim: Option<String>,
    /// The roles of the members of each group.
    groups: Vec<GroupSection>,
    /// The absolute path of a PEM file with certificate authorities to trust besides the system's.
    ca_file: Option<String>,
    /// How long a sign-in lasts, at most seven days; by default 720. Changes of a person's groups apply only to the
    /// next sign-in.
    session_minutes: Option<u64>,
    /// A separate client for `skein login`, if the provider needs one for the device flow.
    device: Option<DeviceSection>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct DeviceSection {
    /// That client's id.
    client_id: String,
    /// That client's secret.
    client_secret: Option<String>,
}

pub(crate) fn sign_in(
    given: SignInSection,
    public_url: Option<&str>,
    lookup: Lookup<'_>,
    errors: &mut ConfigErrors,
) -> SignInConfig {
    if let Err(why) = service_host(&given.issuer) {
        errors.add("signIn.issuer", why, "write the provider's issuer: https://HOST/PATH");
    }
    if given.groups.is_empty() {
        let next = "write for example [{ group: data-platform, roles: [admin] }]";
        errors.add("signIn.groups", "it has no rule, so nobody could sign in", next);
    }
    let minutes = errors.within("signIn.sessionMinutes", given.session_minutes, 1..=MAX_SESSION_MINUTES);
    let mut scopes = given.scopes.unwrap_or_else(|| vec!["email".to_owned(), "profile".to_owned()]);
    scopes.retain(|scope| scope != "openid");
    scopes.insert(0, "openid".to_owned());
    let config = SignInConfig {
        label: given.label.unwrap_or_else(|| "your company account".to_owned()),
        trust: Trust {
            issuer: given.issuer,
            client_id: given.client_id,
            name_claim: given.name_claim.unwrap_or_else(|| "email".to_owned()),
            groups_claim: given.groups_claim.unwrap_or_else(|| "groups".to_owned()),
            groups: rules(given.groups, "signIn", errors),
        },
        client_secret: given.client_secret.map(Secret::new),
        scopes: scopes.join(" "),
        authorities: authorities(given.ca_file, "signIn.caFile", lookup, errors),
        session_millis: minutes.unwrap_or(DEFAULT_SESSION_MINUTES) * 60_000,
        public_url: needs_public_url(public_url, "signIn", errors),
        device: None,
    };
    let device = given.device.map(|DeviceSection { client_id, client_secret }| {
        let trust = Trust { client_id, ..config.trust.clone() };
        Box::new(SignInConfig { trust, client_secret: client_secret.map(Secret::new), ..config.clone() })
    });
    SignInConfig { device, ..config }
}
