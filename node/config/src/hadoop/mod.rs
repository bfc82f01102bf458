//! Completes a connection from its cluster's XML files. A key that the connection writes itself always wins.

mod site;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::{Map, Value, json};
use skein_model::connection::{Connections, Hadoop, Qop, is_hdfs};

use super::ConfigErrors;
use super::reference::{Lookup, Reference};
use super::section::section;
use site::Properties;

/// Beginnings of the properties that a client of HDFS uses. The others are dropped: some are passwords.
const CLIENT_PROPERTIES: [&str; 12] = [
    "dfs.blocksize",
    "dfs.client.",
    "dfs.data.transfer.protection",
    "dfs.ha.namenodes.",
    "dfs.namenode.kerberos.principal",
    "dfs.namenode.rpc-address",
    "dfs.replication",
    "fs.default",
    "fs.permissions.umask-mode",
    "fs.viewfs.mounttable.",
    "hadoop.security.authentication",
    "ipc.client.rpc-timeout.ms",
];

/// Completes a connection that has the section `hadoop` or a place on HDFS; leaves any other alone. `None` after an error.
pub(super) fn complete(at: &str, connection: &mut Value, lookup: Lookup<'_>, errors: &mut ConfigErrors) -> Option<()> {
    let Some(connection) = connection.as_object_mut().filter(|keys| uses_hadoop(keys)) else { return Some(()) };
    let at = format!("{at}.hadoop");
    let mut given = connection.shift_remove("hadoop").unwrap_or_default();
    for (_, value) in given.get_mut("properties").and_then(Value::as_object_mut).into_iter().flatten() {
        if value.is_boolean() || value.is_number() {
            *value = value.to_string().into();
        }
    }
    let hadoop = section(given, &at, errors)?;
    fill(connection, hadoop, lookup)
        .map_err(|why| errors.add(at, why, "`skein docs hadoop` describes the section"))
        .ok()
}

fn fill(connection: &mut Map<String, Value>, mut hadoop: Hadoop, lookup: Lookup<'_>) -> Result<(), String> {
    hadoop.properties = all_properties(&mut hadoop, lookup)?;
    match connection.get("kind").and_then(Value::as_str) {
        Some("hive-metastore") => complete_metastore(connection, &hadoop)?,
        Some("hiveserver2") => complete_server(connection, &hadoop),
        _ => {
            if let Some(catalog) = connection.get_mut("hive").and_then(Value::as_object_mut) {
                complete_metastore(catalog, &hadoop)?;
            }
        }
    }
    hadoop.properties.retain(|name, _| CLIENT_PROPERTIES.iter().any(|used| name.starts_with(used)));
    connection.insert("hadoop".into(), json!(hadoop));
    Ok(())
}

fn uses_hadoop(connection: &Map<String, Value>) -> bool {
    let roots = connection.get("allowedRoots").and_then(Value::as_array).into_iter().flatten();
    let places = roots.chain(connection.get("warehouse")).chain(connection.get("description"));
    connection.contains_key("hadoop") || places.filter_map(Value::as_str).any(is_hdfs)
}

/// The properties of the files and of the section. Sets the folders and the `krb5.conf` that were found.
fn all_properties(hadoop: &mut Hadoop, lookup: Lookup<'_>) -> Result<Properties, String> {
    let variable = |name: &str| lookup(&Reference::Env(name.to_owned())).ok().filter(|value| !value.is_empty());
    if hadoop.conf_dir.is_none() {
        hadoop.conf_dir = variable("HADOOP_CONF_DIR");
        hadoop.hive_conf_dir = hadoop.hive_conf_dir.take().or_else(|| variable("HIVE_CONF_DIR"));
    }
    let mut properties = Properties::new();
    let files = ["core-site.xml", "hdfs-site.xml", "hive-site.xml"];
    for (folder, files) in [(&hadoop.conf_dir, &files[..]), (&hadoop.hive_conf_dir, &files[2..])] {
        let Some(folder) = folder else { continue };
        let mut found = false;
        for file in files {
            found |= site::read(&Path::new(folder).join(file), lookup, &mut properties)?;
        }
        if !found {
            return Err(format!("{folder} has no {}", files.join(" or ")));
        }
    }
    if let (Some(folder), None, None) = (&hadoop.conf_dir, &hadoop.kerberos.krb5_conf, variable("KRB5_CONFIG")) {
        let beside = Path::new(folder).join("krb5.conf").display().to_string();
        hadoop.kerberos.krb5_conf = (!lookup(&Reference::OptionalFile(beside.clone()))?.is_empty()).then_some(beside);
    }
    properties.append(&mut hadoop.properties);
    Ok(properties.iter().map(|(name, value)| (name.clone(), site::expand(value, &properties, lookup))).collect())
}

fn complete_metastore(keys: &mut Map<String, Value>, hadoop: &Hadoop) -> Result<(), String> {
    // Since Hive 3 the metastore's properties also have names without `hive.`.
    let property = |name: &str| {
        hadoop.property(&format!("metastore.{name}")).or_else(|| hadoop.property(&format!("hive.metastore.{name}")))
    };
    let flag = |name: &str| property(name).map(is_true);
    if !keys.contains_key("uris") {
        let is = |name: &str, value: &str| property(name).is_some_and(|found| found.eq_ignore_ascii_case(value));
        for (name, value) in [
            ("service.discovery.mode", "zookeeper"),
            ("client.transport.mode", "http"),
            ("thrift.compact.protocol.enabled", "true"),
        ] {
            if is(name, value) {
                return Err(format!(
                    "hive.metastore.{name} is {value}, which is not supported; write uris of binary Thrift"
                ));
            }
        }
        let uris = property("thrift.uris").or_else(|| property("uris"));
        let uris = uris.ok_or("the connection has no uris, and no hive-site.xml has hive.metastore.uris")?;
        keys.insert("uris".into(), uris.split(',').map(str::trim).filter(|uri| !uri.is_empty()).collect());
    }
    default(keys, "tls", flag("use.SSL"));
    default(keys, "framed", flag("thrift.framed.transport.enabled"));
    let named = property("authentication").is_some_and(|way| way.eq_ignore_ascii_case("kerberos"));
    let kerberos = named || flag("sasl.enabled").unwrap_or_else(|| hadoop.is_secure() && property("uris").is_none());
    default(keys, "authentication", kerberos.then_some("kerberos"));
    let principal = property("client.kerberos.principal").or_else(|| property("kerberos.principal"));
    complete_kerberos(keys, principal, hadoop.property("hadoop.rpc.protection"));
    Ok(())
}

fn complete_server(keys: &mut Map<String, Value>, hadoop: &Hadoop) {
    let property = |name: &str| hadoop.property(&format!("hive.server2.{name}"));
    default(keys, "tls", property("use.SSL").map(is_true));
    default(keys, "transport", property("transport.mode").map(str::to_lowercase).filter(|mode| mode == "http"));
    if keys.get("transport").is_some_and(|transport| transport == "http") {
        default(keys, "path", property("thrift.http.path"));
    }
    let kerberos =
        property("authentication").map_or(hadoop.is_secure(), |ways| ways.to_lowercase().contains("kerberos"));
    default(keys, "authentication", kerberos.then_some("kerberos"));
    let has_sasl = keys.get("transport").is_none_or(|transport| transport != "http");
    complete_kerberos(
        keys,
        property("authentication.kerberos.principal"),
        property("thrift.sasl.qop").filter(|_| has_sasl),
    );
}

fn complete_kerberos(keys: &mut Map<String, Value>, principal: Option<&str>, protections: Option<&str>) {
    if keys.get("authentication").is_none_or(|way| way != "kerberos") {
        return;
    }
    let qop = |name: &str| match name.trim().to_lowercase().as_str() {
        "privacy" | "auth-conf" => Qop::AuthConf,
        "integrity" | "auth-int" => Qop::AuthInt,
        _ => Qop::Auth,
    };
    default(keys, "servicePrincipal", principal);
    default(keys, "qop", protections.and_then(|list| list.split(',').map(qop).min()).map(|least| least.to_string()));
}

fn default(keys: &mut Map<String, Value>, key: &str, value: Option<impl Into<Value>>) {
    if let Some(value) = value {
        keys.entry(key).or_insert(value.into());
    }
}

fn is_true(value: &str) -> bool {
    value.eq_ignore_ascii_case("true")
}

/// A node reaches each file system in one way, and its Kerberos library reads one `krb5.conf`.
pub(super) fn check_agreement(connections: &Connections, errors: &mut ConfigErrors) {
    let (mut clusters, mut krb5_conf) = (BTreeMap::new(), None);
    for (name, connection) in connections {
        let (at, hadoop) = (format!("connections.{name}.hadoop"), connection.hadoop());
        for root in connection.file_systems() {
            let (other, theirs) = *clusters.entry(root.clone()).or_insert((name, hadoop));
            if theirs != hadoop {
                let why = format!("connection {other} reaches {root} with other settings");
                errors.add(&at, why, "write `hadoop: &cluster {…}` in the first and `hadoop: *cluster` in the second");
            }
        }
        let Some(file) = &hadoop.kerberos.krb5_conf else { continue };
        let (other, theirs) = *krb5_conf.get_or_insert((name, file));
        if theirs != file {
            let why = format!("it uses {file}, and connection {other} uses {theirs}");
            errors.add(&at, why, "list all realms in one file, and name it as kerberos.krb5Conf in both");
        }
    }
}
