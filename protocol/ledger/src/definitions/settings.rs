//! Chooses the settings on which the nodes must agree: those that decide which data is used, how it is read, and who may use it.
//!
//! Every structure is taken apart without `..`, so a new key must be classified here. Credentials, transport and limits may differ.
//! Nodes of different releases compare these strings, so their form must not change, and a new key is left out at its default.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use serde::{Deserialize, Serialize};
use skein_model::connection::{
    Connection, ENDPOINTS, ForgeConnection, GlueCatalog, GlueSource, Hadoop, HdfsPlace, HiveCatalog, HiveFiles,
    HiveMetastore, HiveServer2, HiveVersion, IcebergTarget, MovedLocation, PostgresCatalog, RestCatalog,
    StorageOptions, ZoneOfTables, in_store, storage_option,
};
use skein_model::glob::Glob;
use skein_model::hash::Hash256;
use skein_model::plan::Masking;
use skein_model::secret::Secret;
use skein_model::time::zone::Zone;

use crate::access::tables::{ConnectionRules, CutoverRights, RequiredApproval, TableRule};

/// A longer value is replaced by its fingerprint.
const MAX_VALUE_BYTES: usize = 300;
/// Words in the names of those session settings of Hive and Spark that change the rows of a query.
const READING_WORDS: [&str; 8] =
    ["zone", "timestamp", "ansi.", ".legacy.", "rebase", "proleptic", "sensitive", "recursive"];
/// A property with one of these words in its name is never declared, not even as a fingerprint.
const SECRET_WORDS: [&str; 7] = ["key", "secret", "token", "password", "credential", "auth", ".catalog."];

/// Values by their keys in the configuration. None is secret, and every caller of the API may see them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedSettings(BTreeMap<String, String>);

/// A key that has two values. `None` stands for a key that is not set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DifferentKey {
    /// The key.
    pub key: String,
    /// The node's value.
    pub own: Option<String>,
    /// The value that it is compared with.
    pub other: Option<String>,
}

impl DifferentKey {
    pub(crate) fn describe(&self, other_name: &str) -> String {
        let own = self.own.as_deref().unwrap_or("not set");
        format!("{} is {own}, but {other_name} has {}", self.key, self.other.as_deref().unwrap_or("none"))
    }
}

impl SharedSettings {
    /// The settings of a connection.
    #[must_use]
    pub fn of_connection(connection: &Connection, rules: &ConnectionRules) -> Self {
        let mut settings = Self::default();
        settings.set("kind", connection.kind());
        match connection {
            Connection::HiveFiles(files) => settings.add_files(files),
            Connection::HiveMetastore(metastore) => settings.add_metastore(metastore),
            Connection::Iceberg(iceberg) => settings.add_iceberg(iceberg),
            Connection::HiveServer2(server) => settings.add_server(server),
            Connection::Glue(glue) => settings.add_glue_source(glue),
            Connection::GitHub(forge) | Connection::GitLab(forge) | Connection::Gitea(forge) => {
                settings.add_forge(forge)
            }
        }
        if let Some(glue) = connection.glue() {
            settings.add_glue(&glue, connection.storage());
        }
        if !matches!(connection, Connection::HiveServer2(_)) {
            settings.add_hadoop(connection.hadoop(), &connection.places());
        }
        settings.add_storage(connection.storage());
        settings.add_rules(rules);
        settings
    }

    /// The settings of a masking key. The fingerprint is the one that plans show; it is not the keyed hash of any value.
    #[must_use]
    pub fn of_masking_key(secret: &Secret, teams: Option<&[String]>) -> Self {
        let mut settings = Self::default();
        settings.set("the fingerprint", Masking::fingerprint(secret));
        settings.set_some("teams", teams.map(|teams| fingerprint(&unordered(teams))));
        settings
    }

    /// The keys whose values differ. For connections of different kinds, that is only `kind`.
    #[must_use]
    pub fn differences(&self, other: &Self) -> Vec<DifferentKey> {
        let mut keys: BTreeSet<&String> = self.0.keys().chain(other.0.keys()).collect();
        if self.0.get("kind") != other.0.get("kind") {
            keys.retain(|key| *key == "kind");
        }
        let compare = |key: &String| DifferentKey {
            key: key.clone(),
            own: self.0.get(key).cloned(),
            other: other.0.get(key).cloned(),
        };
        keys.into_iter().map(compare).filter(|key| key.own != key.other).collect()
    }

    /// Whether two Iceberg connections name one catalog. A service may choose its catalog by the caller's account, so those
    /// connections must have the same warehouse too.
    #[must_use]
    pub fn is_same_catalog(&self, other: &Self) -> bool {
        let has = |key: &str| self.0.contains_key(key);
        let keys: &[&str] = if has("catalogFile") || has("postgres.url") {
            &["catalogFile", "postgres.url", "catalogName"]
        } else if has("hive.uris") {
            &["hive.uris"]
        } else if has("rest.uri") || has("glue") {
            &["rest.uri", "rest.warehouse", "glue", "region", "catalogId", "endpoint", "warehouse"]
        } else {
            return false;
        };
        keys.iter().all(|key| self.0.get(*key) == other.0.get(*key))
    }

    fn set(&mut self, key: &str, value: impl Display) {
        let value = value.to_string();
        if value.len() > MAX_VALUE_BYTES {
            self.set_fingerprint(key, &value);
        } else if !value.is_empty() {
            self.0.insert(key.to_owned(), value);
        }
    }

    fn set_some(&mut self, key: &str, value: Option<impl Display>) {
        if let Some(value) = value {
            self.set(key, value);
        }
    }

    fn set_flag(&mut self, key: &str, is_set: bool) {
        self.set_some(key, is_set.then_some(true));
    }

    /// For values that may name the tables of other teams.
    fn set_fingerprint(&mut self, key: &str, value: &str) {
        if !value.is_empty() {
            self.0.insert(key.to_owned(), fingerprint(value));
        }
    }

    fn add_files(&mut self, files: &HiveFiles) {
        let HiveFiles {
            warehouse,
            description,
            allowed_roots,
            storage: _,
            hadoop: _,
            locations,
            writer_time_zone,
            writer_time_zones,
            hive_version,
            subfolders,
            detect_layout,
            layout,
            folder_columns,
            csv_header,
            csv,
            table_paths,
            exclude_files,
        } = files;
        self.set("warehouse", location(warehouse));
        self.set_some("description", description.as_deref().map(location));
        self.add_roots(allowed_roots, locations);
        self.add_reading(writer_time_zone.as_ref(), writer_time_zones, *hive_version, subfolders);
        self.set_flag("detectLayout", *detect_layout);
        self.set_some("layout", layout.map(|kind| serde_json::json!(kind)));
        self.set("folderColumns", ordered(folder_columns));
        self.set_fingerprint("excludeFiles", &unordered(exclude_files));
        self.set_some("csvHeader", *csv_header);
        self.set_some("csv", (!csv.is_empty()).then(|| serde_json::json!(csv)));
        let paths = table_paths.iter().map(|(table, path)| format!("{table} at {}", location(path)));
        self.set_fingerprint("tablePaths", &ordered(paths));
    }

    fn add_metastore(&mut self, metastore: &HiveMetastore) {
        let HiveMetastore {
            uris,
            catalog,
            allowed_roots,
            storage: _,
            hadoop: _,
            locations,
            authentication: _,
            service_principal: _,
            qop: _,
            tls: _,
            ca_file: _,
            framed: _,
            connect_seconds: _,
            call_seconds: _,
            writer_time_zone,
            writer_time_zones,
            hive_version,
            subfolders,
        } = metastore;
        self.set("uris", unordered(uris.iter().map(|uri| address(uri))));
        self.set_some("catalog", catalog.as_ref());
        self.add_roots(allowed_roots, locations);
        self.add_reading(writer_time_zone.as_ref(), writer_time_zones, *hive_version, subfolders);
    }

    fn add_glue_source(&mut self, glue: &GlueSource) {
        // The first four keys are those of `add_glue`.
        let GlueSource {
            region: _,
            catalog_id: _,
            endpoint: _,
            bypass_lake_formation: _,
            allowed_roots,
            storage: _,
            locations,
            writer_time_zone,
            writer_time_zones,
            hive_version,
            subfolders,
        } = glue;
        self.add_roots(allowed_roots, locations);
        self.add_reading(writer_time_zone.as_ref(), writer_time_zones, *hive_version, subfolders);
    }

    fn add_glue(&mut self, glue: &GlueCatalog, storage: &StorageOptions) {
        let GlueCatalog { region, catalog_id, endpoint, bypass_lake_formation } = glue;
        self.set_some("region", region.as_deref().or_else(|| storage_option(storage, &["aws_region", "region"])));
        self.set_some("catalogId", catalog_id.as_ref());
        self.set_some("endpoint", endpoint.as_deref().map(address));
        self.set_flag("bypassLakeFormation", *bypass_lake_formation);
    }

    fn add_roots(&mut self, roots: &[String], moved: &[MovedLocation]) {
        self.set_fingerprint("allowedRoots", &unordered(roots.iter().map(|root| location(root))));
        let moved = moved.iter().map(|MovedLocation { from, to }| format!("{} to {}", location(from), location(to)));
        self.set_fingerprint("locations", &unordered(moved));
    }

    fn add_reading(&mut self, zone: Option<&Zone>, zones: &[ZoneOfTables], version: HiveVersion, subfolders: &[Glob]) {
        self.set_some("writerTimeZone", zone);
        let zones =
            zones.iter().map(|ZoneOfTables { tables, time_zone }| format!("{} in {time_zone}", unordered(tables)));
        self.set_fingerprint("writerTimeZones", &ordered(zones));
        self.set("hiveVersion", version);
        self.set_fingerprint("subfolders", &unordered(subfolders));
    }

    fn add_iceberg(&mut self, iceberg: &IcebergTarget) {
        let IcebergTarget {
            catalog_file,
            rest,
            postgres,
            hive,
            glue,
            tables_at,
            scratch,
            catalog_name,
            warehouse,
            allowed_roots,
            storage: _,
            hadoop: _,
        } = iceberg;
        self.set_some("catalogFile", catalog_file.as_deref().map(location));
        self.set_flag("glue", glue.is_some());
        self.set_some("tablesAt", tables_at.as_deref().map(location));
        self.set_some("scratch", scratch.as_deref().map(location));
        self.set("catalogName", catalog_name);
        self.set("warehouse", location(warehouse));
        self.add_roots(allowed_roots, &[]);
        if let Some(rest) = rest {
            self.add_rest(rest);
        }
        if let Some(PostgresCatalog { url, ca_file: _ }) = postgres {
            self.set("postgres.url", fingerprint(&database(url.expose())));
        }
        if let Some(hive) = hive {
            let HiveCatalog {
                uris,
                authentication: _,
                service_principal: _,
                qop: _,
                tls: _,
                ca_file: _,
                framed: _,
                connect_seconds: _,
                call_seconds: _,
            } = hive;
            self.set("hive.uris", unordered(uris.iter().map(|uri| address(uri))));
        }
    }

    fn add_rest(&mut self, rest: &RestCatalog) {
        let RestCatalog {
            uri,
            warehouse,
            credential: _,
            token: _,
            scope: _,
            oauth2_uri: _,
            ca_file: _,
            vended_credentials: _,
            managed_locations,
            headers,
            login: _,
        } = rest;
        self.set("rest.uri", address(uri));
        self.set_some("rest.warehouse", warehouse.as_deref().map(location));
        self.set_flag("rest.managedLocations", *managed_locations);
        // Such headers choose among the catalogs at one address.
        for (name, value) in headers.iter().filter(|(name, _)| is_about(name, &["realm", "tenant", "project-id"])) {
            self.set_fingerprint(&format!("rest.headers.{}", name.to_ascii_lowercase()), value.expose());
        }
    }

    fn add_server(&mut self, server: &HiveServer2) {
        let HiveServer2 {
            address: host,
            transport: _,
            path,
            authentication: _,
            service_principal: _,
            qop: _,
            hadoop: _,
            user: _,
            password: _,
            tls: _,
            ca_file: _,
            engine,
            settings,
            staging,
        } = server;
        self.set("address", address(host));
        self.set_some("path", path.as_deref().map(address));
        self.set_some("engine", engine.as_ref().map(|engine| serde_json::json!(engine)));
        self.set_some("staging", staging.as_deref().map(location));
        for (name, value) in settings.iter().filter(|(name, _)| is_about(name, &READING_WORDS)) {
            self.set_fingerprint(&format!("settings.{name}"), value);
        }
    }

    fn add_forge(&mut self, forge: &ForgeConnection) {
        let ForgeConnection { url, token: _, ca_file: _, author } = forge;
        self.set("url", address(url));
        self.set_some("author", author.as_deref().map(fingerprint));
    }

    fn add_hadoop(&mut self, hadoop: &Hadoop, places: &[String]) {
        let Hadoop {
            conf_dir: _,
            hive_conf_dir: _,
            properties,
            kerberos: _,
            user: _,
            calls_per_second: _,
            reed_solomon,
        } = hadoop;
        self.set_flag("hadoop.reedSolomon", *reed_solomon);
        self.set_some("fs.defaultFS", hadoop.default_file_system().map(location));
        let links = properties.iter().filter(|(name, _)| name.starts_with("fs.viewfs.mounttable."));
        let links = links.map(|(name, target)| format!("{name} to {}", location(target.trim())));
        self.set_fingerprint("fs.viewfs.mounttable", &ordered(links));
        for place in places {
            // A place that does not resolve is not on HDFS; the configuration has been checked.
            if let Ok(HdfsPlace::Path { service, .. }) = hadoop.resolve(place)
                && let Ok(nodes) = hadoop.name_nodes(&service)
            {
                let nodes = nodes.iter().map(|(host, port)| format!("{host}:{port}"));
                self.set(&format!("dfs.namenode.rpc-address.{service}"), unordered(nodes));
            }
        }
    }

    fn add_storage(&mut self, storage: &StorageOptions) {
        let azure = storage_option(storage, &["azure_storage_endpoint", "azure_endpoint"]);
        let endpoints = storage_option(storage, &ENDPOINTS).into_iter().chain(azure);
        self.set("storage.endpoint", unordered(endpoints.map(address)));
        self.set_some("storage.account_name", storage_option(storage, &["azure_storage_account_name", "account_name"]));
    }

    fn add_rules(&mut self, rules: &ConnectionRules) {
        let ConnectionRules { access, approval, cutover } = rules;
        if let Some(access) = access {
            let mut grants = Vec::new();
            for TableRule { teams, tables, repositories } in access {
                for team in teams {
                    grants.extend(tables.iter().map(|table| format!("{team} uses {table}")));
                    grants.extend(repositories.iter().map(|name| format!("{team} names {name}")));
                }
            }
            self.set("access", fingerprint(&unordered(grants)));
        }
        let RequiredApproval { required, not_by_submitter, count } = approval.unwrap_or_default();
        self.set_flag("approval.required", required || not_by_submitter || count > 0);
        self.set_flag("approval.notBySubmitter", not_by_submitter);
        self.set_some("approval.count", (count > 1).then_some(count));
        if let Some(CutoverRights { command, rename, drop }) = cutover {
            // The arguments may be credentials, and each host may install the program in another folder.
            self.set_some("cutover.command", command.first().and_then(|program| program.rsplit('/').next()));
            self.set_flag("cutover.rename", *rename);
            self.set_flag("cutover.drop", *drop);
        }
    }
}

fn fingerprint(value: &str) -> String {
    format!("a value with the hash {}", Hash256::of(value.as_bytes()).short())
}

fn ordered(values: impl IntoIterator<Item = impl Display>) -> String {
    values.into_iter().map(|value| value.to_string()).collect::<Vec<_>>().join(", ")
}

fn unordered(values: impl IntoIterator<Item = impl Display>) -> String {
    ordered(values.into_iter().map(|value| value.to_string()).collect::<BTreeSet<_>>())
}

fn is_about(name: &str, words: &[&str]) -> bool {
    let name = name.to_ascii_lowercase();
    words.iter().any(|word| name.contains(word)) && !SECRET_WORDS.iter().any(|word| name.contains(word))
}

fn without_query(url: &str) -> &str {
    url.split_once(['?', '#']).map_or(url, |(before, _)| before)
}

/// The host, port and path of a URL. The login ends at the last `@`, because a password may contain any character.
fn address(url: &str) -> String {
    let rest = url.split_once("://").map_or(url, |(_, rest)| rest);
    let (login, rest) = rest.rsplit_once('@').unwrap_or(("", rest));
    if login.contains('?') && login.contains('=') {
        // The `@` may belong to a password in the query, so either side of it could be secret.
        return "an address that cannot be shown".to_owned();
    }
    without_query(rest).trim_end_matches('/').to_owned()
}

/// A path, or a location in a store, in one spelling and without a login or a signature.
fn location(place: &str) -> String {
    let Some((scheme, rest)) = place.split_once("://") else {
        let parts: Vec<&str> = place.split('/').filter(|part| !part.is_empty() && *part != ".").collect();
        return format!("{}{}", if place.starts_with('/') { "/" } else { "" }, parts.join("/"));
    };
    // Azure's `container@account` is no login.
    let has_login = rest.rsplit_once('@').is_some_and(|(login, _)| login.contains(':'));
    let place = if has_login { format!("{scheme}://{}", address(place)) } else { without_query(place).to_owned() };
    match in_store(&place) {
        Some((root, key)) => format!("{root}/{key}"),
        None => place,
    }
}

/// The parts of a PostgreSQL URL, or of `key=value` pairs, that choose the server, the database and the schema.
fn database(url: &str) -> String {
    let is_place =
        |part: &&str| ["host=", "hostaddr=", "port=", "dbname=", "options="].iter().any(|key| part.starts_with(key));
    let parameters = unordered(url.split(['?', '&', ' ']).filter(is_place));
    if url.starts_with("postgres") {
        format!("{} {parameters}", address(url).replace(":5432/", "/"))
    } else {
        parameters
    }
}
