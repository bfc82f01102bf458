//! The console's cookies. Scripts cannot read them.

use axum::http::HeaderMap;
use axum::http::header::COOKIE;

/// Browsers take a cookie with such a name from the host itself alone, and only over TLS.
const SAFE_PREFIX: &str = "__Host-";

pub(super) struct Cookie {
    name: &'static str,
    same_site: &'static str,
}

/// The secret of a session. Other sites cannot make a browser send it.
pub(super) const SESSION: Cookie = Cookie { name: "skein_session", same_site: "Strict" };
/// The secret of a sign-in at the identity provider. It must come back with the provider's redirect.
pub(super) const ATTEMPT: Cookie = Cookie { name: "skein_sign_in", same_site: "Lax" };

impl Cookie {
    pub(super) fn read<'a>(&self, headers: &'a HeaderMap) -> Option<&'a str> {
        let named = |prefix: &str| {
            let all = headers.get_all(COOKIE).iter().filter_map(|value| value.to_str().ok());
            let mut pairs = all.flat_map(|value| value.split(';'));
            pairs.find_map(|pair| pair.trim().strip_prefix(prefix)?.strip_prefix(self.name)?.strip_prefix('='))
        };
        named(SAFE_PREFIX).or_else(|| named(""))
    }

    /// The value of `Set-Cookie`.
    pub(super) fn set(&self, value: &str, seconds: u64, safe: bool) -> String {
        let (prefix, secure) = if safe { (SAFE_PREFIX, "; Secure") } else { ("", "") };
        let Self { name, same_site } = self;
        format!("{prefix}{name}={value}; HttpOnly; SameSite={same_site}; Path=/; Max-Age={seconds}{secure}")
    }
}
