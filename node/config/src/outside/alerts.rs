//! Whom the node tells when something needs a person: the section `alerts`.
//!
//! Holds: the checks, and [`Secret`], which no log can show.

use serde::Deserialize;
use skein_model::secret::Secret;

use super::{Lookup, authorities, service_host};
use crate::ConfigErrors;

/// Shorter secrets can be found by trying.
const MIN_SECRET_BYTES: usize = 16;

/// Where alerts go.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AlertConfig {
    /// The webhook. Chat programs put a secret into its path, so it is one.
    pub url: Secret,
    /// Its host, for logs.
    pub host: String,
    /// The key that messages are signed with.
    pub secret: Secret,
    /// Further certificate authorities, as PEM.
    pub authorities: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct AlertSection {
    /// The webhook's URL: `https`, or `http` on loopback. Redirects are not followed.
    url: String,
    /// The key that signs each message, at least 16 bytes.
    secret: String,
    /// The allowed hosts. The list must have the host of `url`, with its port if it has one.
    #[serde(default)]
    allow_hosts: Vec<String>,
    /// The absolute path of a PEM file with certificate authorities to trust besides the system's.
    ca_file: Option<String>,
}

/// Checks the section. Errors never show the address or the secret.
pub(crate) fn alerts(given: AlertSection, lookup: Lookup<'_>, errors: &mut ConfigErrors) -> Option<AlertConfig> {
    let AlertSection { url, secret, allow_hosts, ca_file } = given;
    let authorities = authorities(ca_file, "alerts.caFile", lookup, errors);
    errors.check_secret("alerts.secret", &secret, MIN_SECRET_BYTES);
    let host = match service_host(&url) {
        Ok(host) => host,
        Err(why) => {
            errors.add("alerts.url", why, "write https://HOST/PATH");
            return None;
        }
    };
    if !allow_hosts.iter().any(|allowed| allowed.eq_ignore_ascii_case(&host)) {
        let why = format!("{host}, the host of alerts.url, is not in it");
        let next = "list the hosts that this node may call; a port belongs to it: [hooks.example.com, 10.0.0.7:8443]";
        errors.add("alerts.allowHosts", why, next);
    }
    Some(AlertConfig { url: Secret::new(url), host, secret: Secret::new(secret), authorities })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ConfigError;

    fn read(yaml: &str) -> Result<AlertConfig, Vec<ConfigError>> {
        let mut errors = ConfigErrors::default();
        let config = alerts(skein_policy::read_yaml(yaml).unwrap(), &|_| Ok("no PEM".to_owned()), &mut errors);
        config.filter(|_| errors.found.is_empty()).ok_or(errors.found)
    }

    #[test]
    fn a_webhook_on_an_allowed_host_is_taken() {
        let config =
            read("{url: 'https://Hooks.example.com/T1', secret: 0123456789abcdef, allowHosts: [hooks.example.com]}");
        let config = config.unwrap();
        assert_eq!((config.host.as_str(), config.url.expose()), ("hooks.example.com", "https://Hooks.example.com/T1"));
        assert!(read("{url: 'http://127.0.0.1:9/x', secret: 0123456789abcdef, allowHosts: ['127.0.0.1:9']}").is_ok());
    }

    #[test]
    fn every_other_address_is_refused_and_not_shown() {
        let hidden = "0123456789abcdef-hidden";
        for (url, allowed, why) in [
            ("https://hooks.example.com/path-hidden", "other.example.com", "is not in it"),
            ("https://hooks.example.com:8443/path-hidden", "hooks.example.com", "is not in it"),
            ("http://hooks.example.com/path-hidden", "hooks.example.com", "not encrypted"),
            ("https://user:path-hidden@hooks.example.com/", "hooks.example.com", "user name"),
            ("ftp://hooks.example.com/path-hidden", "hooks.example.com", "scheme"),
            ("/path-hidden", "hooks.example.com", "not an address"),
            ("https://169.254.169.254/path-hidden", "169.254.169.254", "link-local"),
            ("https://2130706433/path-hidden", "2130706433", "plain IP address"),
        ] {
            let errors = read(&format!("{{url: '{url}', secret: {hidden}, allowHosts: ['{allowed}']}}")).unwrap_err();
            let text = format!("{errors:?}");
            assert!(text.contains(why) && !text.contains("hidden"), "{url}: {text}");
        }
        let short = read("{url: 'https://a.example/', secret: short, allowHosts: [a.example]}").unwrap_err();
        assert_eq!(short[0].at, "alerts.secret");
    }

    #[test]
    fn a_ca_file_without_certificates_is_refused() {
        let errors =
            read("{url: 'https://a.example/', secret: 0123456789abcdef, allowHosts: [a.example], caFile: /ca}");
        assert_eq!(errors.unwrap_err()[0].at, "alerts.caFile");
    }

    #[test]
    fn a_secret_is_not_shown() {
        let config =
            read("{url: 'https://a.example/hidden', secret: 0123456789hidden, allowHosts: [a.example]}").unwrap();
        assert!(!format!("{config:?}").contains("hidden"));
    }
}
