//! The configuration of a HiveServer2 endpoint: the legacy engine that is asked what it shows itself.
//!
//! In: nothing. Out: where it is, and what is wrong with what was written. Not here: asking it (the engine), what it is asked (`witness`).

use std::collections::BTreeMap;
use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::kerberos::unused_keys;
use super::{Hadoop, KerberosService, Qop, Wrong};
use crate::outgoing::{Destination, Unfit, destination};
use crate::secret::Secret;

/// The path that HiveServer2 answers at over HTTP, unless `hive.server2.thrift.http.path` says another.
const DEFAULT_PATH: &str = "cliservice";
/// Who asks, where nobody checks it: what Hive's own programs say.
const ANONYMOUS: &str = "anonymous";

/// A HiveServer2, or Spark's Thrift server, which speaks the same. Skein has it write nowhere but in `staging`.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct HiveServer2 {
    /// The server's address, `host:port`.
    pub address: String,
    /// The transport (`hive.server2.transport.mode`).
    #[serde(default)]
    pub transport: Transport,
    /// The path for `http` (`hive.server2.thrift.http.path`); by default `cliservice`.
    pub path: Option<String>,
    /// The authentication method (`hive.server2.authentication`).
    #[serde(default)]
    pub authentication: ServerAuthentication,
    /// Its Kerberos principal, in which `_HOST` stands for its host; by default `hive/_HOST`.
    pub service_principal: Option<String>,
    /// The weakest protection that is accepted with Kerberos.
    #[serde(default)]
    pub qop: Qop,
    /// The Kerberos login.
    #[serde(default)]
    pub hadoop: Hadoop,
    /// The user; by default `anonymous`. It decides the read permissions even if no password is checked.
    pub user: Option<String>,
    /// The password for `plain`. It needs TLS, unless the server is on this machine.
    pub password: Option<Secret>,
    /// Whether the connection is encrypted (`hive.server2.use.SSL`).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub tls: bool,
    /// The absolute path of a PEM file with certificate authorities to trust besides the system's. It implies `tls`.
    pub ca_file: Option<String>,
    /// The kind of engine; detected by default.
    pub engine: Option<LegacyEngine>,
    /// Settings of each session, such as `tez.queue.name`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub settings: BTreeMap<String, String>,
    /// A folder that both Spark and the nodes can write. Policies can give tables to Spark only if it is set.
    pub staging: Option<String>,
}

/// How messages travel.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Transport {
    /// Thrift over TCP.
    #[default]
    Binary,
    /// Thrift over HTTP.
    Http,
}

/// How a HiveServer2 wants to know who asks.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum ServerAuthentication {
    /// A user name that is not checked (`NONE`).
    #[default]
    None,
    /// No authentication and no SASL (`NOSASL`).
    NoSasl,
    /// A user name and a password (`LDAP`, `PAM`, `CUSTOM`).
    Plain,
    /// Kerberos over SASL, or in a header of HTTP.
    Kerberos,
}

/// An engine that answers SQL in a dialect of its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum LegacyEngine {
    /// Apache Hive 2 and later.
    Hive,
    /// Apache Spark 3.1 and later.
    Spark,
}

impl fmt::Display for LegacyEngine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Hive => "Hive",
            Self::Spark => "Spark",
        })
    }
}

impl HiveServer2 {
    /// Where it is, as every program reads it.
    ///
    /// # Errors
    /// The address is none that a node may call.
    pub fn destination(&self) -> Result<Destination, Unfit> {
        let found = destination(&format!("thrift://{}", self.address), &["thrift"])?;
        if found.port.is_none() { Err(Unfit::Port) } else { Ok(found) }
    }

    /// Whether the connection is encrypted: naming an authority says so, too.
    #[must_use]
    pub fn is_encrypted(&self) -> bool {
        self.tls || self.ca_file.is_some()
    }

    /// How to log in, if it requires Kerberos.
    #[must_use]
    pub fn kerberos(&self) -> Option<KerberosService<'_>> {
        (self.authentication == ServerAuthentication::Kerberos)
            .then(|| KerberosService::of_hive(&self.hadoop.kerberos, self.service_principal.as_deref(), self.qop))
    }

    /// The path over HTTP, without a slash before it.
    #[must_use]
    pub fn http_path(&self) -> &str {
        self.path.as_deref().unwrap_or(DEFAULT_PATH).trim_start_matches('/')
    }

    /// User and password as they are sent; servers that check neither still want both.
    #[must_use]
    pub fn credentials(&self) -> (&str, &str) {
        let password = self.password.as_ref().map_or(ANONYMOUS, Secret::expose);
        (self.user.as_deref().unwrap_or(ANONYMOUS), password)
    }

    /// Everything that is wrong with it, apart from paths of files and the address.
    #[must_use]
    pub fn wrong(&self) -> Vec<Wrong> {
        let mut found = Vec::new();
        let mut wrong = |key: &str, why: &str, next| {
            found.push(Wrong { key: key.to_owned(), why: why.to_owned(), next });
        };
        match self.authentication {
            ServerAuthentication::Kerberos if self.transport == Transport::Http && self.qop != Qop::Auth => {
                wrong("qop", "Kerberos does not protect messages over HTTP", "write tls: true instead");
            }
            ServerAuthentication::Plain if self.user.is_none() || self.password.is_none() => {
                wrong("authentication", "plain requires a user and a password", "write both: password: ${env:NAME}");
            }
            ServerAuthentication::None | ServerAuthentication::NoSasl | ServerAuthentication::Kerberos
                if self.password.is_some() =>
            {
                wrong(
                    "password",
                    "this authentication checks no password",
                    "write authentication: plain, or leave it out",
                );
            }
            _ => {}
        }
        let is_local = self.destination().is_ok_and(|destination| destination.is_this_machine());
        if self.password.is_some() && !self.is_encrypted() && !is_local {
            wrong(
                "tls",
                "the password would travel unencrypted",
                "write tls: true, and caFile for an authority of your own",
            );
        }
        if self.transport == Transport::Binary && self.path.is_some() {
            wrong("path", "only HTTP has a path", "write transport: http, or leave the path out");
        }
        let plain = |c: char| c.is_ascii_alphanumeric() || "/-._~".contains(c);
        if !self.http_path().chars().all(plain) {
            wrong("path", "it has characters that no path of HiveServer2 has", "for example cliservice");
        }
        if let Some(staging) = &self.staging {
            if !staging.starts_with('/') && !super::is_object(staging) {
                wrong("staging", "it is not an absolute location", "write /shared/staging, hdfs://… or s3://…");
            }
            if staging.contains(|c: char| c.is_control() || "`;%#?*[{".contains(c)) {
                wrong("staging", "it has one of ` ; % # ? * [ {, which Spark would misread", "choose another folder");
            }
        }
        found.extend(unused_keys(self.service_principal.as_deref(), self.qop).filter(|_| self.kerberos().is_none()));
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> HiveServer2 {
        serde_json::from_str(text).unwrap_or_else(|error| panic!("{text}: {error}"))
    }

    fn keys(text: &str) -> Vec<String> {
        read(text).wrong().into_iter().map(|wrong| wrong.key).collect()
    }

    #[test]
    fn an_address_is_enough() {
        let server = read(r#"{"address": "hs2.example.com:10000"}"#);
        assert_eq!(server.wrong(), []);
        assert_eq!(server.destination().map(|place| place.to_string()).as_deref(), Ok("hs2.example.com:10000"));
        assert_eq!((server.http_path(), server.credentials()), ("cliservice", (ANONYMOUS, ANONYMOUS)));
        assert_eq!(read(r#"{"address": "hs2.example.com"}"#).destination(), Err(Unfit::Port));
        assert_eq!(read(r#"{"address": "169.254.169.254:80"}"#).destination(), Err(Unfit::Address));
    }

    #[test]
    fn what_contradicts_itself_is_refused_by_name() {
        assert_eq!(keys(r#"{"address": "h:1", "qop": "auth-conf"}"#), ["authentication"]);
        assert_eq!(keys(r#"{"address": "h:1", "authentication": "plain", "user": "u"}"#), ["authentication"]);
        assert_eq!(keys(r#"{"address": "h:1", "user": "u", "password": "p", "tls": true}"#), ["password"]);
        assert_eq!(keys(r#"{"address": "h:1", "path": "x"}"#), ["path"]);
        assert_eq!(keys(r#"{"address": "h:1", "transport": "http", "path": "a?b"}"#), ["path"]);
    }

    #[test]
    fn a_password_leaves_the_machine_only_encrypted() {
        let server =
            |more: &str| keys(&format!(r#"{{"authentication": "plain", "user": "u", "password": "p", {more}}}"#));
        assert_eq!(server(r#""address": "h:1""#), ["tls"]);
        assert!(server(r#""address": "h:1", "tls": true"#).is_empty());
        assert!(server(r#""address": "h:1", "caFile": "/ca.pem""#).is_empty());
        assert!(server(r#""address": "127.0.0.1:1""#).is_empty());
    }
}
