//! How callers reach the API: encrypted or not, by which names, through whom.

use std::net::{IpAddr, SocketAddr};

use ipnet::IpNet;
use serde::Deserialize;
use serde_json::Value;
use skein_node_cluster::pki;

use super::ConfigErrors;
use super::section::section;

/// What `node.tls` says for no encryption.
const OFF: &str = "off";

/// How callers reach the API, beside its address.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Listening {
    /// How the API encrypts; none: it speaks plain HTTP.
    pub tls: Option<TlsConfig>,
    /// Further names that callers call it by: its certificate has them.
    pub names: Vec<String>,
    /// Proxies that stand in front: what they say about a caller is believed.
    pub proxies: Vec<IpNet>,
}

/// How the API encrypts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TlsConfig {
    /// What it presents.
    pub certificate: ApiCertificate,
    /// Whether browsers are told to speak to this host in no other way.
    pub hsts: bool,
}

/// What the API presents to its callers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ApiCertificate {
    /// One that the fleet's authority signs, or the node's own where there is no fleet.
    Own,
    /// One that somebody else keeps in these files, PEM; they are read again when they change.
    Given {
        /// The certificate, and those between it and its authority.
        certificate: String,
        /// Its key.
        key: String,
    },
}

impl Default for TlsConfig {
    fn default() -> Self {
        Self { certificate: ApiCertificate::Own, hsts: true }
    }
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct TlsSection {
    /// A PEM file with your own certificate and its intermediates.
    certificate: Option<String>,
    /// A PEM file with the certificate's private key.
    key: Option<String>,
    /// Whether to send `Strict-Transport-Security`; by default true.
    hsts: Option<bool>,
}

pub(super) fn listening(
    tls: Option<Value>,
    names: Vec<String>,
    proxies: &[String],
    listen: SocketAddr,
    errors: &mut ConfigErrors,
) -> Listening {
    let proxies: Vec<IpNet> = proxies.iter().filter_map(|text| network(text, errors)).collect();
    for name in names.iter().filter(|name| !pki::is_name(&name.to_lowercase())) {
        let next = "write names and addresses as callers call them, without scheme and port: skein.example.com";
        errors.add("node.names", format!("{name:?} is neither a host name nor an IP address"), next);
    }
    let is_off = tls.as_ref().is_some_and(|tls| tls.as_str() == Some(OFF));
    if is_off && !listen.ip().is_loopback() && proxies.is_empty() {
        let why = format!("{listen} is reachable from other machines, so tokens would cross the network unencrypted");
        let next = "leave node.tls out; or, if a proxy in front speaks TLS, name its address in node.proxies";
        errors.add("node.tls", why, next);
    }
    let tls = if is_off { None } else { Some(tls.and_then(|tls| encryption(tls, errors)).unwrap_or_default()) };
    Listening { tls, names, proxies }
}

fn encryption(value: Value, errors: &mut ConfigErrors) -> Option<TlsConfig> {
    let next = "write `off`, or `{certificate: /path, key: /path}`, or leave it out: then the node makes its own";
    if !value.is_object() {
        errors.add("node.tls", "it is not a TLS setting", next);
        return None;
    }
    let TlsSection { certificate, key, hsts } = section(value, "node.tls", errors)?;
    let certificate = match (certificate, key) {
        (None, None) => ApiCertificate::Own,
        (Some(certificate), Some(key)) => {
            errors.check_absolute("node.tls.certificate", &certificate);
            errors.check_absolute("node.tls.key", &key);
            ApiCertificate::Given { certificate, key }
        }
        _ => {
            errors.add("node.tls", "certificate and key belong together, and one of them is missing", next);
            ApiCertificate::Own
        }
    };
    Some(TlsConfig { certificate, hsts: hsts.unwrap_or(true) })
}

/// An address, or a whole network.
fn network(text: &str, errors: &mut ConfigErrors) -> Option<IpNet> {
    let network = text.parse::<IpNet>().ok().or_else(|| text.parse::<IpAddr>().ok().map(IpNet::from));
    if network.is_none() {
        let why = format!("{text:?} is neither an IP address nor a network");
        errors.add("node.proxies", why, "write 10.0.0.5 or 10.0.1.0/24");
    }
    network
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(node: &str) -> Result<Listening, Vec<String>> {
        let text = format!("node: {{ dataDir: /d, {node} }}");
        let config = super::super::parse(&text, 1, &|_| Err("there are no references in it".to_owned()));
        config.map(|config| config.api).map_err(crate::tests::without_lines)
    }

    #[test]
    fn the_api_is_encrypted_unless_somebody_says_otherwise() {
        let own = Some(TlsConfig::default());
        assert_eq!(read("").unwrap().tls, own);
        assert_eq!(read("tls: {}").unwrap().tls, own);
        assert_eq!(read("tls: off").unwrap().tls, None);
        assert!(!read("tls: { hsts: false }").unwrap().tls.unwrap().hsts);
        let given = read("tls: { certificate: /c.pem, key: /k.pem }").unwrap().tls.unwrap().certificate;
        assert_eq!(given, ApiCertificate::Given { certificate: "/c.pem".to_owned(), key: "/k.pem".to_owned() });
    }

    #[test]
    fn without_encryption_it_is_reached_from_this_machine_or_through_a_proxy_alone() {
        for listen in ["10.0.0.1:7400", "0.0.0.0:7400", "'[::]:7400'"] {
            let refused = read(&format!("listen: {listen}, tls: off")).unwrap_err();
            assert!(refused.len() == 1 && refused[0].starts_with("node.tls: "), "{refused:?}");
            let behind = read(&format!("listen: {listen}, tls: off, proxies: [10.0.0.5, 10.0.1.0/24]")).unwrap();
            assert_eq!((behind.tls, behind.proxies.len()), (None, 2));
        }
        assert!(read("listen: '[::1]:7400', tls: off").is_ok());
    }

    #[test]
    fn what_cannot_be_meant_is_refused_by_its_place() {
        for (node, place) in [
            ("tls: on", "node.tls:"),
            ("tls: false", "node.tls:"),
            ("tls: { certificate: /c.pem }", "node.tls:"),
            ("tls: { certificate: c.pem, key: /k.pem }", "node.tls.certificate:"),
            ("tls: { cert: /c.pem }", "node.tls.cert:"),
            ("names: ['https://skein.example.com']", "node.names:"),
            ("names: ['n-1.skein']", "node.names:"),
            ("names: ['*.example.com']", "node.names:"),
            ("proxies: [proxy.example.com]", "node.proxies:"),
        ] {
            let refused = read(node).unwrap_err();
            assert!(refused.len() == 1 && refused[0].starts_with(place), "{node}: {refused:?}");
        }
    }
}
