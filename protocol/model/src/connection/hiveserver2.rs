//! The configuration of a HiveServer2 endpoint: the legacy engine that is asked what it shows itself.
//!
//! In: nothing. Out: where it is, and what is wrong with what was written. Not here: asking it (the engine), what it is asked (`witness`).

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Hadoop, KerberosService, Qop};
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
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema, derive_more::Display,
)]
#[serde(rename_all = "camelCase")]
pub enum LegacyEngine {
    /// Apache Hive 2 and later.
    Hive,
    /// Apache Spark 3.1 and later.
    Spark,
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
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> HiveServer2 {
        serde_json::from_str(text).unwrap_or_else(|error| panic!("{text}: {error}"))
    }

    #[test]
    fn an_address_is_enough() {
        let server = read(r#"{"address": "hs2.example.com:10000"}"#);

        assert_eq!(server.destination().map(|place| place.to_string()).as_deref(), Ok("hs2.example.com:10000"));
        assert_eq!((server.http_path(), server.credentials()), ("cliservice", (ANONYMOUS, ANONYMOUS)));
        assert_eq!(read(r#"{"address": "hs2.example.com"}"#).destination(), Err(Unfit::Port));
        assert_eq!(read(r#"{"address": "169.254.169.254:80"}"#).destination(), Err(Unfit::Address));
    }
}
