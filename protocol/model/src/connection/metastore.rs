//! The configuration of a Hive Metastore, as a source and as a target's catalog, and what can be wrong with it.
//!
//! In: nothing. Out: addresses. Not here: asking a metastore (the engine).

use std::fmt;
use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::{
    Hadoop, HiveVersion, Kerberos, KerberosService, MovedLocation, Qop, StorageOptions, WriterZones, ZoneOfTables,
};
use crate::glob::Glob;
use crate::time::zone::Zone;

/// What an address begins with.
const SCHEME: &str = "thrift://";

/// A Hive Metastore that is asked over Thrift. Data files are read from local folders, HDFS and object stores.
#[skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct HiveMetastore {
    /// The metastore's addresses, `thrift://host:port`, which are tried in order. With `hadoop`, they may come from
    /// `hive-site.xml` instead.
    pub uris: Vec<String>,
    /// The catalog whose databases are read (Hive 3 and later); the metastore's default one without it.
    pub catalog: Option<String>,
    /// The folders that must contain every table and partition, after links are resolved, such as `s3://bucket/prefix`.
    pub allowed_roots: Vec<String>,
    /// Options of the object stores that hold the roots.
    #[serde(default, skip_serializing_if = "StorageOptions::is_empty")]
    pub storage: StorageOptions,
    /// The settings of HDFS and Kerberos.
    #[serde(default)]
    pub hadoop: Hadoop,
    /// Folders that have moved since the tables' locations were recorded.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub locations: Vec<MovedLocation>,
    /// The authentication method.
    #[serde(default)]
    pub authentication: Authentication,
    /// Its Kerberos principal, in which `_HOST` stands for its host; by default `hive/_HOST`.
    pub service_principal: Option<String>,
    /// The weakest protection that is accepted with Kerberos.
    #[serde(default)]
    pub qop: Qop,
    /// Whether the connection is encrypted (`hive.metastore.use.SSL`).
    #[serde(default)]
    pub tls: bool,
    /// The absolute path of a PEM file with certificate authorities to trust besides the system's.
    pub ca_file: Option<String>,
    /// Whether Thrift messages are framed (`hive.metastore.thrift.framed.transport.enabled`).
    #[serde(default)]
    pub framed: bool,
    /// How long one address may take to accept a connection; by default 10.
    #[serde(default = "connect_seconds")]
    pub connect_seconds: u64,
    /// How long one call may take; by default 120.
    #[serde(default = "call_seconds")]
    pub call_seconds: u64,
    /// The time zone of the machines that wrote the tables, for files that do not record it.
    pub writer_time_zone: Option<Zone>,
    /// Tables that were written in another zone.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub writer_time_zones: Vec<ZoneOfTables>,
    /// The Hive version whose rules apply to text and ORC files: `2.3`, `3.1`, `4.0` or `any`, the default. Versions
    /// differ for times, decimals, bytes, JSON and renamed columns.
    #[serde(default, skip_serializing_if = "HiveVersion::is_any")]
    pub hive_version: HiveVersion,
    /// The tables whose subfolders are read even if they are not partitions, as with Hive's
    /// `mapred.input.dir.recursive`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub subfolders: Vec<Glob>,
}

/// How long a connection may take to come about, unless the configuration says otherwise: another address is tried then.
fn connect_seconds() -> u64 {
    10
}

/// How long one call may take, unless the configuration says otherwise: a metastore that looks up hundreds of partitions in
/// a busy database needs some seconds.
fn call_seconds() -> u64 {
    120
}

/// A Hive Metastore as the catalog of Iceberg tables. How it is called is said as in [`HiveMetastore`], field by field: serde
/// cannot flatten a shared part where unknown fields are denied.
#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct HiveCatalog {
    /// The metastore's addresses, `thrift://host:port`, which are tried in order. With `hadoop`, they may come from
    /// `hive-site.xml` instead.
    pub uris: Vec<String>,
    /// The authentication method.
    #[serde(default)]
    pub authentication: Authentication,
    /// Its Kerberos principal, in which `_HOST` stands for its host; by default `hive/_HOST`.
    pub service_principal: Option<String>,
    /// The weakest protection that is accepted with Kerberos.
    #[serde(default)]
    pub qop: Qop,
    /// Whether the connection is encrypted (`hive.metastore.use.SSL`).
    #[serde(default)]
    pub tls: bool,
    /// The absolute path of a PEM file with certificate authorities to trust besides the system's.
    pub ca_file: Option<String>,
    /// Whether Thrift messages are framed (`hive.metastore.thrift.framed.transport.enabled`).
    #[serde(default)]
    pub framed: bool,
    /// How long one address may take to accept a connection; by default 10.
    #[serde(default = "connect_seconds")]
    pub connect_seconds: u64,
    /// How long one call may take; by default 120.
    #[serde(default = "call_seconds")]
    pub call_seconds: u64,
}

/// How a metastore is reached, whatever it is asked for.
#[derive(Debug, Clone, Copy)]
pub struct MetastoreService<'a> {
    /// The addresses, as they are configured.
    pub uris: &'a [String],
    /// How the client logs in.
    pub authentication: Authentication,
    client: &'a Kerberos,
    /// The metastore's Kerberos principal, if it is configured.
    pub service_principal: Option<&'a str>,
    /// The least protection of messages under Kerberos.
    pub qop: Qop,
    /// Whether the connection is encrypted.
    pub tls: bool,
    /// PEM file of authorities that are trusted besides the system's.
    pub ca_file: Option<&'a str>,
    /// Whether messages have frames.
    pub framed: bool,
    /// How long a connection may take to come about, seconds.
    pub connect_seconds: u64,
    /// How long one call may take, seconds.
    pub call_seconds: u64,
}

/// How a metastore wants to know who calls.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Authentication {
    /// No authentication.
    #[default]
    None,
    /// Kerberos over SASL.
    Kerberos,
}

/// Host and port of a metastore.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MetastoreAddress {
    /// Name or IP address; one of version 6 without its brackets.
    pub host: String,
    /// TCP port.
    pub port: u16,
}

impl fmt::Display for MetastoreAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.host.contains(':') {
            write!(f, "{SCHEME}[{}]:{}", self.host, self.port)
        } else {
            write!(f, "{SCHEME}{}:{}", self.host, self.port)
        }
    }
}

/// A text that is no metastore's address.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is not an address of the form thrift://host:port")]
pub struct NotAnAddress(String);

impl FromStr for MetastoreAddress {
    type Err = NotAnAddress;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let read = || {
            let rest = text.strip_prefix(SCHEME)?;
            let (host, port) = rest.strip_suffix('/').unwrap_or(rest).rsplit_once(':')?;
            let inner = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
            let plain = |c: char| c.is_ascii_alphanumeric() || c == '.' || c == '-' || c == '_';
            let fine = match inner {
                Some(six) => six.chars().all(|c| c.is_ascii_hexdigit() || c == ':' || c == '.'),
                None => host.chars().all(plain),
            };
            let host = inner.unwrap_or(host).to_owned();
            let port = port.parse().ok().filter(|port| *port > 0)?;
            (fine && !host.is_empty()).then_some(Self { host, port })
        };
        read().ok_or_else(|| NotAnAddress(text.to_owned()))
    }
}

impl HiveMetastore {
    /// How it is reached.
    #[must_use]
    pub fn service(&self) -> MetastoreService<'_> {
        MetastoreService {
            uris: &self.uris,
            authentication: self.authentication,
            client: &self.hadoop.kerberos,
            service_principal: self.service_principal.as_deref(),
            qop: self.qop,
            tls: self.tls || self.ca_file.is_some(),
            ca_file: self.ca_file.as_deref(),
            framed: self.framed,
            connect_seconds: self.connect_seconds,
            call_seconds: self.call_seconds,
        }
    }

    /// In which time zones its files were written.
    #[must_use]
    pub fn writer_zones(&self) -> WriterZones<'_> {
        WriterZones::new(self.writer_time_zone.as_ref(), &self.writer_time_zones)
    }
}

impl HiveCatalog {
    /// How it is reached.
    #[must_use]
    pub fn service<'a>(&'a self, client: &'a Kerberos) -> MetastoreService<'a> {
        MetastoreService {
            uris: &self.uris,
            authentication: self.authentication,
            client,
            service_principal: self.service_principal.as_deref(),
            qop: self.qop,
            tls: self.tls || self.ca_file.is_some(),
            ca_file: self.ca_file.as_deref(),
            framed: self.framed,
            connect_seconds: self.connect_seconds,
            call_seconds: self.call_seconds,
        }
    }
}

impl<'a> MetastoreService<'a> {
    /// How to log in, if it requires Kerberos.
    #[must_use]
    pub fn kerberos(&self) -> Option<KerberosService<'a>> {
        (self.authentication == Authentication::Kerberos)
            .then(|| KerberosService::of_hive(self.client, self.service_principal, self.qop))
    }

    /// The addresses that can be parsed. The check of the configuration reports the others.
    #[must_use]
    pub fn addresses(&self) -> Vec<MetastoreAddress> {
        self.uris.iter().filter_map(|uri| uri.parse().ok()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_has_a_scheme_a_host_and_a_port() {
        let address = |text: &str| text.parse::<MetastoreAddress>().map(|address| (address.host, address.port));
        assert_eq!(address("thrift://ms-1.example:9083"), Ok(("ms-1.example".to_owned(), 9083)));
        assert_eq!(address("thrift://[::1]:9083/"), Ok(("::1".to_owned(), 9083)));
        assert_eq!("thrift://[::1]:9083".parse::<MetastoreAddress>().unwrap().to_string(), "thrift://[::1]:9083");
        for text in ["ms:9083", "http://ms:9083", "thrift://ms", "thrift://:9083", "thrift://u@ms:1", "thrift://ms:0"] {
            assert_eq!(address(text), Err(NotAnAddress(text.to_owned())));
        }
    }
}
