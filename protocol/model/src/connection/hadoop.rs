//! How a Hadoop cluster is reached: its client properties, and who logs in.
//!
//! In: properties, which the node has read from the cluster's XML files. Out: name nodes, and the targets of ViewFS links.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::kerberos::Kerberos;
use super::location::{in_store, is_hdfs, rest_below};
use crate::outgoing::destination;

/// The port of a name node whose address has none.
const NAME_NODE_PORT: u16 = 8020;

/// The section `hadoop` of a connection.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Hadoop {
    /// The folder with `core-site.xml` and `hdfs-site.xml`; by default `HADOOP_CONF_DIR`.
    pub conf_dir: Option<String>,
    /// The folder with `hive-site.xml`, if that is another one.
    pub hive_conf_dir: Option<String>,
    /// Properties by Hadoop's names. They override those of the files.
    pub properties: BTreeMap<String, String>,
    /// The Kerberos login; by default the ticket cache of the node's user.
    pub kerberos: Kerberos,
    /// The user on HDFS. With Kerberos the principal must be allowed to impersonate this user.
    pub user: Option<String>,
    /// The most calls a second from one node, with its workers, to one name service; no limit by default.
    pub calls_per_second: Option<NonZeroU32>,
    /// Confirms that the erasure-coded folders of a lake have a Reed-Solomon policy. The client writes that parity under any policy.
    pub reed_solomon: bool,
}

/// What a location on HDFS or ViewFS stands for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum HdfsPlace {
    /// A path that name nodes know.
    Path {
        /// The name of a name service with failover, or `host:port`.
        service: String,
        /// The absolute path there.
        path: String,
    },
    /// A folder of a mount table that holds only links, with the names in it.
    Links(BTreeSet<String>),
}

impl Hadoop {
    /// A property's value; none if it is empty.
    #[must_use]
    pub fn property(&self, name: &str) -> Option<&str> {
        self.properties.get(name).map(|value| value.trim()).filter(|value| !value.is_empty())
    }

    /// Whether HDFS requires Kerberos. Without the property, a configured principal says so.
    #[must_use]
    pub fn is_secure(&self) -> bool {
        let property = self.property("hadoop.security.authentication");
        property.map_or(self.kerberos.principal.is_some(), |way| way.eq_ignore_ascii_case("kerberos"))
    }

    /// The file system that locations without a host mean, if it is HDFS or ViewFS.
    #[must_use]
    pub fn default_file_system(&self) -> Option<&str> {
        let named = self.property("fs.defaultFS").or_else(|| self.property("fs.default.name"));
        named.map(|root| root.trim_end_matches('/')).filter(|root| is_hdfs(root))
    }

    /// The ids of a name service's name nodes; none if it has no failover.
    #[must_use]
    pub fn name_node_ids(&self, service: &str) -> Vec<&str> {
        let ids = self.property(&format!("dfs.ha.namenodes.{service}")).unwrap_or_default();
        ids.split(',').map(str::trim).filter(|id| !id.is_empty()).collect()
    }

    /// Hosts and ports of a service's name nodes.
    ///
    /// # Errors
    /// A sentence, when an address is missing or is none that a node may call.
    pub fn name_nodes(&self, service: &str) -> Result<Vec<(String, u16)>, String> {
        let parse = |address: &str| match destination(&format!("hdfs://{address}"), &["hdfs"]) {
            Ok(found) => Ok((found.host, found.port.unwrap_or(NAME_NODE_PORT))),
            Err(unfit) => Err(format!("the name node {address:?} cannot be called: {unfit}")),
        };
        let of_id = |id: &str| {
            let key = format!("dfs.namenode.rpc-address.{service}.{id}");
            parse(self.property(&key).ok_or_else(|| format!("the property {key} is missing"))?)
        };
        let ids = self.name_node_ids(service);
        if ids.is_empty() { Ok(vec![parse(service)?]) } else { ids.into_iter().map(of_id).collect() }
    }

    /// What `location` stands for.
    ///
    /// # Errors
    /// A sentence, when it has no host, or the mount table has no link to HDFS for it.
    pub fn resolve(&self, location: &str) -> Result<HdfsPlace, String> {
        let (root, key) = in_store(location).ok_or_else(|| format!("{location} names no name service or host"))?;
        let path = format!("/{}", key.split('/').filter(|part| !part.is_empty()).collect::<Vec<_>>().join("/"));
        match root.split_once("://") {
            Some(("hdfs", authority)) => Ok(HdfsPlace::Path { service: self.service(authority), path }),
            Some(("viewfs", table)) => self.follow_link(table, &path),
            _ => Err(format!("{location} is not on HDFS")),
        }
    }

    fn service(&self, authority: &str) -> String {
        let (host, port) = authority.rsplit_once(':').map_or((authority, None), |(host, port)| (host, Some(port)));
        match port {
            // Hadoop accepts a port behind the name of a name service.
            _ if !self.name_node_ids(host).is_empty() => host.to_owned(),
            Some(_) => authority.to_owned(),
            None => self
                .property(&format!("dfs.namenode.rpc-address.{host}"))
                .map_or_else(|| format!("{host}:{NAME_NODE_PORT}"), str::to_owned),
        }
    }

    fn follow_link(&self, table: &str, path: &str) -> Result<HdfsPlace, String> {
        let prefix = format!("fs.viewfs.mounttable.{table}.link");
        let links = self
            .properties
            .iter()
            .filter_map(|(name, target)| Some((name.strip_prefix(&prefix)?.strip_prefix('.')?, target.trim())));
        let above = links.clone().filter_map(|(link, target)| Some((target, rest_below(path, link)?)));
        let fallback = ["Fallback", "MergeSlash"].iter().find_map(|kind| self.property(&format!("{prefix}{kind}")));
        let found = above.min_by_key(|(_, rest)| rest.len()).or(fallback.map(|target| (target, path)));
        let below = links.filter_map(|(link, _)| rest_below(link, path)?.split('/').nth(1));
        let below: BTreeSet<String> = below.filter(|name| !name.is_empty()).map(str::to_owned).collect();
        match (found, below.first()) {
            (Some((target, rest)), None) if target.starts_with("hdfs://") => self.resolve(&format!("{target}{rest}")),
            (Some((target, _)), None) => Err(format!(
                "the mount table {table} links {path} to {target}, which is not HDFS; map it with `locations`"
            )),
            // Hadoop's versions list such a folder differently.
            (Some((target, _)), Some(name)) => Err(format!(
                "in the mount table {table}, {path} holds both the link {name} and files of {target}; name a folder below it"
            )),
            (None, Some(_)) => Ok(HdfsPlace::Links(below)),
            (None, None) => Err(format!("the mount table {table} has no link for {path}")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cluster() -> Hadoop {
        let properties = [
            ("dfs.ha.namenodes.prod", "a, b"),
            ("dfs.namenode.rpc-address.prod.a", "one:8020"),
            ("dfs.namenode.rpc-address.prod.b", "two:9000"),
            ("dfs.ha.namenodes.half", "a"),
            ("fs.viewfs.mounttable.v.link./data/hive", "hdfs://prod/w/"),
            ("fs.viewfs.mounttable.v.link./data/cloud", "s3a://bucket"),
            ("fs.viewfs.mounttable.f.link./data/hive", "hdfs://prod/w"),
            ("fs.viewfs.mounttable.f.linkFallback", "hdfs://old:1/root"),
        ];
        Hadoop { properties: properties.map(|(name, value)| (name.into(), value.into())).into(), ..Hadoop::default() }
    }

    #[test]
    fn locations_lead_to_a_name_service_through_ports_links_and_fallbacks() {
        for (location, service, path) in [
            ("hdfs://prod/a//b%2F c/", "prod", "/a/b%2F c"),
            ("hdfs://prod:8020", "prod", "/"),
            ("hdfs://single/a", "single:8020", "/a"),
            ("viewfs://v/data/hive", "prod", "/w"),
            ("viewfs://v/data/hive/t", "prod", "/w/t"),
            ("viewfs://f/data/hive2", "old:1", "/root/data/hive2"),
        ] {
            let expected = HdfsPlace::Path { service: service.into(), path: path.into() };
            assert_eq!(cluster().resolve(location), Ok(expected), "{location}");
        }
        assert_eq!(cluster().resolve("viewfs://v/data"), Ok(HdfsPlace::Links(["cloud".into(), "hive".into()].into())));
        assert_eq!(cluster().name_nodes("prod"), Ok(vec![("one".into(), 8020), ("two".into(), 9000)]));
    }
}
