//! The section `connections`: each one by itself, and what they must agree on.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value, json};
use skein_ledger::access::tables::{ConnectionRules, EVERY_TEAM};
use skein_ledger::definitions::SharedSettings;
use skein_model::connection::{Connection, Connections, HdfsPlace, MovedLocation, StorageOptions, in_store};
use skein_model::ids::ConnectionName;
use skein_model::problem::{Code, Problem};
use skein_policy::MAX_APPROVALS;

use super::Config;
use super::outside::forges::{FORGE_KINDS, check_forge, is_repository_pattern};
use super::reference::{Lookup, Reference};
use super::section::section;
use super::tokens::check_teams;
use super::{ConfigErrors, hadoop, services};

impl Config {
    /// The settings of a connection on which the nodes must agree.
    #[must_use]
    pub fn shared_settings(&self, name: &ConnectionName) -> Option<SharedSettings> {
        Some(SharedSettings::of_connection(self.connections.get(name)?, self.rules_of(name)))
    }

    /// Refuses a connection that is missing, or that is not of one of the `kinds` which can serve as `place`.
    ///
    /// # Errors
    /// `CONNECTION_UNKNOWN` or `CONNECTION_KIND`.
    pub fn check_connection(&self, name: &ConnectionName, place: &str, kinds: &[&str]) -> Result<(), Problem> {
        let Some(connection) = self.connections.get(name) else {
            let known: Vec<&str> = self.connections.keys().map(|name| name.0.as_str()).collect();
            let why = format!("the node's configuration has no connection of this name, only: {}", known.join(", "));
            let next = "correct the name in the policy, or add the connection and start the node again";
            return Err(Problem::new(Code::ConnectionUnknown, format!("{place} connection {name}"), why, next));
        };
        if kinds.contains(&connection.kind()) {
            return Ok(());
        }
        let why =
            format!("it is of kind {}; a {place} connection is of kind {}", connection.kind(), kinds.join(" or "));
        Err(Problem::new(Code::ConnectionKind, format!("{place} connection {name}"), why, "name another connection"))
    }
}

pub(super) fn connections(
    named: BTreeMap<String, Value>,
    lookup: Lookup<'_>,
    errors: &mut ConfigErrors,
) -> (Connections, BTreeMap<ConnectionName, ConnectionRules>) {
    let (mut connections, mut all_rules) = (Connections::new(), BTreeMap::new());
    for (name, mut value) in named {
        let at = format!("connections.{name}");
        errors.check_name(&at, &name, false);
        if hadoop::complete(&at, &mut value, lookup, errors).is_none() {
            continue;
        }
        all_rules.extend(rules(&mut value, &at, errors).map(|rules| (ConnectionName(name.clone()), rules)));
        if let Some(connection) = of_kind(value, &at, errors) {
            check_azure_account(&at, &connection, lookup, errors);
            check_paths(&at, &connection, errors);
            services::check_addresses(&at, &connection, errors);
            if let Some((kind, forge)) = connection.forge() {
                check_forge(&at, kind, forge, errors);
            }
            connections.insert(ConnectionName(name), connection);
        }
    }
    check_apart(&connections, errors);
    check_stores(&connections, errors);
    hadoop::check_agreement(&connections, errors);
    (connections, all_rules)
}

/// Decodes a connection by its kind. Serde would do that, too, but forget which key is wrong.
fn of_kind(mut value: Value, at: &str, errors: &mut ConfigErrors) -> Option<Connection> {
    let kind = value.as_object_mut().and_then(|keys| keys.shift_remove("kind"));
    match kind.as_ref().and_then(Value::as_str) {
        Some("hive-files") => section(value, at, errors).map(Connection::HiveFiles),
        Some("hive-metastore") => section(value, at, errors).map(Connection::HiveMetastore),
        Some("glue") => section(value, at, errors).map(Connection::Glue),
        Some("iceberg") => section(value, at, errors).map(Connection::Iceberg),
        Some("hiveserver2") => section(value, at, errors).map(Connection::HiveServer2),
        Some("github") => section(value, at, errors).map(Connection::GitHub),
        Some("gitlab") => section(value, at, errors).map(Connection::GitLab),
        Some("gitea") => section(value, at, errors).map(Connection::Gitea),
        // Serde refuses every other kind, and suggests the nearest one.
        Some(_) => section(json!({ "kind": kind }), at, errors),
        None => {
            errors.add(
                at,
                "it has no kind",
                "write kind: hive-files, hive-metastore, glue, iceberg, hiveserver2, github, gitlab or gitea",
            );
            None
        }
    }
}

/// Takes `access`, `approval` and `cutover` out of a connection: they are the node's matter, and the engine does not know them.
fn rules(connection: &mut Value, at: &str, errors: &mut ConfigErrors) -> Option<ConnectionRules> {
    let keys = connection.as_object_mut()?;
    let own: Map<String, Value> =
        ["access", "approval", "cutover"].into_iter().filter_map(|key| keys.shift_remove_entry(key)).collect();
    if own.is_empty() {
        return None;
    }
    if own.get("access").is_some_and(Value::is_null) {
        errors.add(format!("{at}.access"), "it is empty", "write rules, or [] to allow no team anything");
    }
    let rules: ConnectionRules = section(own.clone().into(), at, errors)?;
    let is_forge = keys.get("kind").and_then(Value::as_str).is_some_and(|kind| FORGE_KINDS.contains(&kind));
    let (needed, foreign) = if is_forge { ("repositories", "tables") } else { ("tables", "repositories") };
    for (index, rule) in own.get("access").and_then(Value::as_array).into_iter().flatten().enumerate() {
        if rule.is_object() && (rule[needed].is_null() || rule.get(foreign).is_some()) {
            let why = format!("a rule of this kind of connection needs `{needed}`, and cannot have `{foreign}`");
            errors.add(format!("{at}.access[{index}]"), why, format!("write {{ teams: […], {needed}: […] }}"));
        }
    }
    if is_forge && own.contains_key("cutover") {
        errors.add(format!("{at}.cutover"), "a forge has no tables to cut over", "set it on the source's connection");
    }
    for (index, rule) in rules.access.iter().flatten().enumerate() {
        for pattern in rule.repositories.iter().filter(|pattern| !is_repository_pattern(pattern)) {
            let why = format!("{pattern:?} is not a pattern of repositories");
            errors.add(format!("{at}.access[{index}].repositories"), why, "write OWNER/NAME, OWNER/* or *");
        }
        let named = rule.teams.iter().filter(|team| *team != EVERY_TEAM).cloned().collect();
        check_teams(Some(&named).filter(|named| !BTreeSet::is_empty(named)), &format!("{at}.access[{index}]"), errors);
    }
    if let Some(program) = rules.cutover.as_ref().and_then(|cutover| cutover.command.first()) {
        errors.check_absolute(&format!("{at}.cutover.command"), program);
    }
    errors.within(&format!("{at}.approval.count"), rules.approval.map(|approval| approval.count), 0..=MAX_APPROVALS);
    Some(rules)
}

/// A location such as `az://container` does not name its storage account, so something else must.
fn check_azure_account(at: &str, connection: &Connection, lookup: Lookup<'_>, errors: &mut ConfigErrors) {
    let (roots, storage) = connection.stores();
    let is_bare = |root: &&String| {
        ["az://", "azure://", "adl://", "abfs://", "abfss://"].iter().any(|scheme| root.starts_with(scheme))
            && !root.contains('@')
    };
    let names_account =
        |name: &String| ["account_name", "emulator"].iter().any(|word| name.to_ascii_lowercase().contains(word));
    if let Some(root) = roots.iter().find(is_bare)
        && !storage.keys().any(names_account)
        && lookup(&Reference::Env("AZURE_STORAGE_ACCOUNT_NAME".to_owned())).is_err()
    {
        let next = "set azure_storage_account_name here, or write abfss://CONTAINER@ACCOUNT.dfs.core.windows.net/…";
        errors.add(format!("{at}.storage"), format!("{root} names no storage account"), next);
    }
}

/// Every path of a connection is absolute and says where it leads.
fn check_paths(at: &str, connection: &Connection, errors: &mut ConfigErrors) {
    let mut paths: Vec<(String, &str)> = Vec::new();
    match connection {
        Connection::HiveFiles(hive) => {
            paths.push(("warehouse".to_owned(), &hive.warehouse));
            paths.extend(keyed("description", hive.description.as_deref()));
            paths.extend(moved_to(&hive.locations));
            paths.extend(allowed_roots(&hive.allowed_roots));
        }
        Connection::HiveMetastore(metastore) => {
            paths.extend(allowed_roots(&metastore.allowed_roots));
            paths.extend(keyed("caFile", metastore.ca_file.as_deref()));
            paths.extend(moved_to(&metastore.locations));
            services::check_metastore_source(at, metastore, errors);
        }
        Connection::Glue(glue) => {
            paths.extend(allowed_roots(&glue.allowed_roots));
            paths.extend(moved_to(&glue.locations));
            if glue.allowed_roots.is_empty() || !connection.file_systems().is_empty() {
                let next = "name the buckets or folders that hold the tables: [s3://BUCKET]";
                errors.add(format!("{at}.allowedRoots"), "it is empty, or on HDFS", next);
            }
        }
        Connection::Iceberg(iceberg) => {
            if iceberg
                .rest
                .as_ref()
                .is_some_and(|rest| rest.login.is_some() && (rest.token.is_some() || rest.credential.is_some()))
            {
                let why = "the catalog also has a token or a credential";
                errors.add(format!("{at}.rest.login"), why, "keep one of them");
            }
            paths.extend(keyed("catalogFile", iceberg.catalog_file.as_deref()));
            paths.extend(keyed("tablesAt", iceberg.tables_at.as_deref()));
            paths.extend(keyed("scratch", iceberg.scratch.as_deref()));
            if iceberg.scratch.as_ref().is_some_and(|scratch| is_below(scratch, &iceberg.warehouse)) {
                let why = "it is in the warehouse, to which a comparison never writes";
                errors.add(format!("{at}.scratch"), why, "choose a folder beside it");
            }
            paths.push(("warehouse".to_owned(), &iceberg.warehouse));
            paths.extend(allowed_roots(&iceberg.allowed_roots));
            paths.extend(keyed("rest.caFile", iceberg.rest.as_ref().and_then(|rest| rest.ca_file.as_deref())));
            paths.extend(keyed(
                "postgres.caFile",
                iceberg.postgres.as_ref().and_then(|postgres| postgres.ca_file.as_deref()),
            ));
            if let Some(hive) = connection.metastore() {
                paths.extend(keyed("hive.caFile", hive.ca_file));
                services::check_metastore(&format!("{at}.hive"), &hive, errors);
            }
            let vended = iceberg.rest.as_ref().is_some_and(|rest| rest.vended_credentials);
            if vended && !in_store(&iceberg.warehouse).is_some_and(|(root, _)| root.starts_with("s3://")) {
                let why = format!("the warehouse {:?} is not in S3", iceberg.warehouse);
                let next = "only credentials for S3 are taken from a catalog: write the store's own into `storage`. \
                    If the catalog demands X-Iceberg-Access-Delegation, as BigLake can, set it in `rest.headers`";
                errors.add(format!("{at}.rest.vendedCredentials"), why, next);
            }
            if iceberg.catalog().is_none() {
                let why = "it names no catalog, or more than one";
                errors.add(at, why, "write one of catalogFile, rest, postgres, hive, glue and tablesAt");
            }
        }
        Connection::HiveServer2(server) => {
            paths.extend(keyed("caFile", server.ca_file.as_deref()));
            services::check_server(at, server, errors);
        }
        Connection::GitHub(forge) | Connection::GitLab(forge) | Connection::Gitea(forge) => {
            paths.extend(keyed("caFile", forge.ca_file.as_deref()));
        }
    }
    let section = if matches!(connection, Connection::Glue(_)) { "" } else { ".glue" };
    if let Some(glue) = connection.glue() {
        services::check_glue(&format!("{at}{section}"), &glue, errors);
    }
    let hadoop = connection.hadoop();
    for (key, path) in [
        ("confDir", &hadoop.conf_dir),
        ("hiveConfDir", &hadoop.hive_conf_dir),
        ("kerberos.keytab", &hadoop.kerberos.keytab),
        ("kerberos.krb5Conf", &hadoop.kerberos.krb5_conf),
    ] {
        paths.extend(keyed(&format!("hadoop.{key}"), path.as_deref()));
    }
    services::check_hadoop(at, hadoop, &connection.places(), errors);
    for (key, path) in paths {
        errors.check_absolute(&format!("{at}.{key}"), path);
    }
}

/// An optional path with its key.
fn keyed<'a>(key: &str, path: Option<&'a str>) -> Option<(String, &'a str)> {
    Some((key.to_owned(), path?))
}

fn allowed_roots(roots: &[String]) -> impl Iterator<Item = (String, &str)> {
    roots.iter().enumerate().map(|(index, path)| (format!("allowedRoots[{index}]"), path.as_str()))
}

fn moved_to(locations: &[MovedLocation]) -> impl Iterator<Item = (String, &str)> {
    locations.iter().enumerate().map(|(index, moved)| (format!("locations[{index}].to"), moved.to.as_str()))
}

/// Every store is reached in one way, whichever connection names it.
fn check_stores(connections: &Connections, errors: &mut ConfigErrors) {
    let mut known: BTreeMap<String, (&ConnectionName, &StorageOptions)> = BTreeMap::new();
    for (name, connection) in connections {
        let (roots, storage) = connection.stores();
        for root in roots {
            let (other, options) = *known.entry(root.clone()).or_insert((name, storage));
            if options != storage {
                let why = format!("connection {other} reaches {root} with other options");
                errors.add(format!("connections.{name}.storage"), why, "write the same in both");
            }
        }
    }
    check_vended_stores(connections, errors);
}

/// A warehouse whose catalog gives out its keys is reached by its location: no other connection has that in another store.
fn check_vended_stores(connections: &Connections, errors: &mut ConfigErrors) {
    let vended = |connection: &Connection| match connection {
        Connection::Iceberg(target) if target.rest.as_ref().is_some_and(|rest| rest.vended_credentials) => {
            Some(target.warehouse.clone())
        }
        _ => None,
    };
    for (name, connection) in connections {
        let (Some(warehouse), Some(endpoint)) = (vended(connection), connection.store_endpoint()) else { continue };
        for (other_name, other) in connections.iter().filter(|(other, _)| *other != name) {
            let Some(elsewhere) = other.store_endpoint().filter(|other| *other != endpoint) else { continue };
            // Of two such warehouses the pair is looked at once.
            let theirs = vended(other).filter(|_| other_name > name);
            let places = other.places().into_iter().chain(theirs);
            if places.into_iter().any(|place| is_below(&place, &warehouse) || is_below(&warehouse, &place)) {
                let why = format!("connection {other_name} has {warehouse} in another store, at {elsewhere}");
                let next = "a node tells stores apart by their buckets: use two nodes, or another bucket";
                errors.add(format!("connections.{name}.storage"), why, next);
            }
        }
    }
}

/// No target is written below a source: sources stay untouched.
fn check_apart(connections: &Connections, errors: &mut ConfigErrors) {
    // One folder of HDFS has several names: with a port, without, through a mount table.
    let real = |connection: &Connection, place: &str| match connection.hadoop().resolve(place) {
        Ok(HdfsPlace::Path { service, path }) => format!("hdfs://{service}{path}"),
        _ => place.to_owned(),
    };
    for (target_name, lake) in connections {
        let written = match lake {
            Connection::Iceberg(target) => {
                vec![
                    ("warehouse", target.tables_at.is_none().then_some(&target.warehouse)),
                    ("catalogFile", target.catalog_file.as_ref()),
                    ("scratch", target.scratch.as_ref()),
                ]
            }
            Connection::HiveServer2(server) => vec![("staging", server.staging.as_ref())],
            _ => continue,
        };
        for (source_name, source) in connections {
            let read: &[String] = match source {
                Connection::HiveFiles(source) => std::slice::from_ref(&source.warehouse),
                Connection::HiveMetastore(source) => &source.allowed_roots,
                Connection::Glue(source) => &source.allowed_roots,
                _ => continue,
            };
            for (key, path) in written.iter().filter_map(|(key, path)| Some((key, (*path)?))) {
                if read
                    .iter()
                    .any(|folder| is_below(path, folder) || is_below(&real(lake, path), &real(source, folder)))
                {
                    let why = format!("{path} lies in the warehouse of connection {source_name}, which is only read");
                    let next = "choose a folder outside of every source";
                    errors.add(format!("connections.{target_name}.{key}"), why, next);
                }
            }
        }
    }
}

/// Whether `path` is `folder` or lies in it, by its name alone.
fn is_below(path: &str, folder: &str) -> bool {
    let parts = |path: &str| {
        let path = in_store(path).map_or_else(|| path.to_owned(), |(root, key)| format!("{root}/{key}"));
        path.split('/').filter(|part| !part.is_empty() && *part != ".").map(str::to_owned).collect::<Vec<_>>()
    };
    parts(path).starts_with(&parts(folder))
}
