//! A client of GitHub, GitLab and Gitea for branch heads, pull requests and merges.
//!
//! The error of a call that may succeed later contains a [`ForgeFailure::Outage`].

mod http;
mod merge;
mod obstacles;
mod pulls;
mod refs;
#[cfg(test)]
mod tests;

use std::path::Path;
use std::time::Duration;

use anyhow::{Result, anyhow};
use base64::Engine;
use skein_decisions::consumers::ForgeFailure;
use skein_model::connection::{ForgeConnection, ForgeKind};
use skein_model::secret::Secrets;
use skein_model::shown::{shortened, truncated};
use skein_trust::Authorities;
use ureq::tls::{Certificate, RootCerts, TlsConfig};

pub(super) use pulls::Pull;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(120);
/// Failures are stored in the ledger, and git can print any amount.
const MAX_FAILURE_CHARS: usize = 1_000;

/// The software of a hosted service, by its scheme and host.
#[must_use]
pub fn forge_of_cloud(origin: &str) -> Option<ForgeKind> {
    match origin.to_lowercase().strip_prefix("https://")? {
        "gitlab.com" => Some(ForgeKind::GitLab),
        host if host == "github.com" || host.ends_with(".ghe.com") => Some(ForgeKind::GitHub),
        _ => None,
    }
}

/// A repository's address.
#[derive(Debug, Clone)]
pub struct Repository {
    /// Scheme, host and port.
    pub origin: String,
    /// The repository's path on the forge, without `.git`.
    pub path: String,
}

impl std::str::FromStr for Repository {
    type Err = String;

    fn from_str(url: &str) -> Result<Self, String> {
        // The URL is not repeated: it may hold a password.
        let uri: ureq::http::Uri = url.parse().map_err(|_| "it is no URL; expected https://HOST/OWNER/NAME")?;
        let authority = uri.authority().map_or("", |authority| authority.as_str());
        let is_local = matches!(uri.host(), Some("localhost" | "127.0.0.1" | "[::1]"));
        let path = uri.path().trim_matches('/').trim_end_matches(".git");
        let is_plain =
            path.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"/._-".contains(&byte)) && !path.contains("..");
        match uri.scheme_str() {
            _ if authority.contains('@') => {
                Err(format!("it holds a user or a token; put the token into {}", crate::delivery::TOKEN_VARIABLE))
            }
            _ if !path.contains('/') || !is_plain || uri.query().is_some() => {
                Err("expected https://HOST/OWNER/NAME".to_owned())
            }
            Some(scheme @ ("https" | "http")) if scheme == "https" || is_local => {
                Ok(Self { origin: format!("{scheme}://{authority}"), path: path.to_owned() })
            }
            _ => Err("the token is sent only over https, or to this machine".to_owned()),
        }
    }
}

impl Repository {
    /// Its name in reports: host and path.
    #[must_use]
    pub fn name(&self) -> String {
        skein_ledger::consumers::name_of_remote(&format!("{}/{}", self.origin, self.path))
    }

    /// The URL that git uses.
    #[must_use]
    pub fn url(&self) -> String {
        format!("{}/{}.git", self.origin, self.path)
    }
}

/// The program that calls a forge.
#[derive(Debug, Clone, Copy)]
pub enum ForgeCaller {
    /// The command line, which waits at a rate limit with this function.
    CommandLine(fn(Duration)),
    /// A node. A rate limit is returned at once as an outage.
    Node,
}

/// A forge, and the token for it.
pub struct Forge {
    kind: ForgeKind,
    token: String,
    agent: ureq::Agent,
    /// The authorities that git trusts instead of its own, as PEM.
    pub(super) authorities: Option<String>,
    root: String,
    caller: ForgeCaller,
}

impl Forge {
    /// `root` is the path below which GitLab is served, with a slash at its end, or empty. A URL does not tell it from a group.
    ///
    /// # Errors
    /// When `ca_file` cannot be used.
    pub fn new(
        kind: ForgeKind,
        token: String,
        root: String,
        ca_file: Option<&Path>,
        caller: ForgeCaller,
    ) -> Result<Self> {
        let trusted = Authorities::with_file(ca_file).map_err(anyhow::Error::msg)?;
        let certificates = trusted.certificates().map(|certificate| Certificate::from_der(certificate).to_owned());
        let config = ureq::Agent::config_builder()
            .http_status_as_error(false)
            // A redirect could lead the token to another host.
            .max_redirects(0)
            .timeout_global(Some(REQUEST_TIMEOUT))
            .user_agent(concat!("skein/", env!("CARGO_PKG_VERSION")))
            .tls_config(TlsConfig::builder().root_certs(RootCerts::from(certificates)).build());
        let authorities = ca_file.is_some().then(|| trusted.to_pem());
        Ok(Self { kind, token, agent: config.build().into(), authorities, root, caller })
    }

    /// The forge of a node's connection, and the repository that a policy calls `name`.
    ///
    /// # Errors
    /// When the name or the connection's CA file cannot be used.
    pub fn of_connection(kind: ForgeKind, connection: &ForgeConnection, name: &str) -> Result<(Self, Repository)> {
        let url = format!("{}/{name}", connection.url.trim_end_matches('/'));
        let repository: Repository = url.parse().map_err(|why| anyhow!("{name} cannot be used: {why}"))?;
        let root = repository.path.strip_suffix(name.trim_end_matches(".git")).unwrap_or_default().to_owned();
        let token = connection.token.expose().trim().to_owned();
        let forge = Self::new(kind, token, root, connection.ca_file.as_deref().map(Path::new), ForgeCaller::Node)?;
        Ok((forge, repository))
    }

    fn git_credentials(&self) -> String {
        let user = if self.kind == ForgeKind::GitLab { "oauth2" } else { "x-access-token" };
        base64::engine::general_purpose::STANDARD.encode(format!("{user}:{}", self.token))
    }

    /// The header with which git pushes.
    pub(super) fn git_header(&self) -> String {
        format!("Authorization: Basic {}", self.git_credentials())
    }

    /// Removes the token from a message, also in the encoding that git sends.
    #[must_use]
    pub fn hide_token(&self, message: &str) -> String {
        Secrets::new([self.token.as_str(), &self.git_credentials()]).hide(message)
    }

    /// One short line of the forge's own words. The token is removed first, so that no part of it survives the cut.
    fn quote(&self, said: &str) -> String {
        shortened(&self.hide_token(said), 300)
    }

    /// Classifies an error of this forge or of a delivery to it. The result is short, and does not contain the token.
    #[must_use]
    pub fn failure(&self, error: &anyhow::Error) -> ForgeFailure {
        let clean = |why: &str| truncated(&self.hide_token(why), MAX_FAILURE_CHARS);
        match error.downcast_ref() {
            Some(ForgeFailure::Outage { why, retry_after_millis }) => {
                ForgeFailure::Outage { why: clean(why), retry_after_millis: *retry_after_millis }
            }
            Some(ForgeFailure::Refused { why }) => ForgeFailure::Refused { why: clean(why) },
            None => ForgeFailure::Refused { why: clean(&format!("{error:#}")) },
        }
    }
}
