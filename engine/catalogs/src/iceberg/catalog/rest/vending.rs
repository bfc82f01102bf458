//! Asks a REST catalog for credentials of a table's folder (`X-Iceberg-Access-Delegation: vended-credentials`).
//!
//! In: a table's name, where its files lie. Out: credentials for S3. Holds: [`Vending`]. Not here: how long they are kept
//! (`files::vended`).
//!
//! Files of a table are written before it is registered, so at first there is no table to ask for. The protocol has a step for
//! that: a table that is created for staging (`stage-create`) gets a location and credentials, and exists nowhere.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use serde::Deserialize;
use skein_engine_storage::files::{BESIDE, Encryption, EncryptionSource, VendedKeys, Vendor};
use skein_engine_storage::io_runtime::IoRuntime;
use skein_model::connection::{ENDPOINTS, RestCatalog as Config, StorageOptions, in_store};
use skein_model::data_plane::Failure;
use skein_model::ids::TableName;
use skein_model::outgoing::destination;
use skein_model::secret::Secret;

use super::client::{Answer, Client};
use super::endpoints::Endpoint;
use super::namespace::make_namespace;
use crate::iceberg::names::{METADATA_FOLDER, TOMBSTONE};
use crate::iceberg::placed::DATA_PATH;

/// What the catalog calls the parts of credentials.
const KEY_ID: &str = "s3.access-key-id";
const SECRET_KEY: &str = "s3.secret-access-key";
const SESSION_TOKEN: &str = "s3.session-token";
const EXPIRES_AT_MILLIS: &str = "s3.session-token-expires-at-ms";
const REMOTE_SIGNING: &str = "s3.remote-signing-enabled";
/// Where the store is: the catalog's names and `object_store`'s.
const PLACES: [(&str, &str); 3] =
    [("s3.endpoint", "aws_endpoint"), ("s3.region", "aws_region"), ("client.region", "aws_region")];

/// The store's address among `object_store`'s options.
const ENDPOINT: &str = "aws_endpoint";
const HOSTED: &str = "aws_virtual_hosted_style_request";

/// What follows a table's name where that is taken.
const FOR_STAGING: &str = "_skein_staging";

/// Gives out a REST catalog's credentials.
#[derive(Debug)]
pub(crate) struct Vending {
    client: Client,
    /// Whether the configuration says where the store is.
    has_endpoint: bool,
}

/// The table that a folder belongs to: `t` for `t_skein_1` and for `t_skein_1_skein_tombstone_…`.
fn owner(folder: &str) -> &str {
    match folder.rsplit_once(BESIDE) {
        Some((before, suffix)) if suffix.parse::<u8>().is_ok() || suffix.starts_with(TOMBSTONE) => owner(before),
        _ => folder,
    }
}

/// The request that stages a table without columns.
fn staging(name: &str, location: &str) -> serde_json::Value {
    let schema = serde_json::json!({"type": "struct", "schema-id": 0, "fields": []});
    serde_json::json!({ "name": name, "location": location, "schema": schema, "stage-create": true })
}

/// Frees the folder of a metadata file from the table that was staged there for its keys. Lakekeeper cannot drop a staged
/// table, but replaces it by the next one of that name.
pub(super) fn vacate(client: &Client, name: &TableName, metadata_location: &str) -> Result<(), Failure> {
    let Some((folder, _)) = metadata_location.rsplit_once(&format!("/{METADATA_FOLDER}/")) else { return Ok(()) };
    let body = staging(&format!("{}{FOR_STAGING}", name.table), &format!("{folder}{FOR_STAGING}"));
    // The registration that follows tells whether it helped.
    client.post_delegated(&["namespaces", &name.database, "tables"], &body).map(drop)
}

/// Whether an address is one of Amazon's own.
fn is_of_aws(address: &str) -> bool {
    let host = destination(address, &["https"]).map(|destination| destination.host);
    host.is_ok_and(|host| [".amazonaws.com", ".amazonaws.com.cn"].iter().any(|of| host.ends_with(of)))
}

/// What is read of an answer that has a table in it.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Delegated {
    #[serde(default)]
    metadata: Located,
    #[serde(default)]
    config: BTreeMap<String, String>,
    #[serde(default)]
    storage_credentials: Vec<ForPrefix>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Located {
    location: String,
    properties: Option<BTreeMap<String, String>>,
}

/// A table's location, and the folder of its data files if that is elsewhere.
pub(super) fn separate_folders<'a>(location: &'a str, data: Option<&'a String>) -> impl Iterator<Item = &'a str> {
    let apart = data.map(String::as_str).filter(|data| !is_below(data, location));
    std::iter::once(location).chain(apart).map(|folder| folder.trim_end_matches('/'))
}

impl Located {
    pub(super) fn folders(&self) -> impl Iterator<Item = &str> {
        separate_folders(&self.location, self.properties.as_ref().and_then(|properties| properties.get(DATA_PATH)))
    }

    fn has_folder(&self, location: &str) -> bool {
        self.folders().any(|folder| in_store(folder) == in_store(location))
    }
}

#[derive(Deserialize)]
struct ForPrefix {
    prefix: String,
    config: BTreeMap<String, String>,
}

impl Vending {
    /// Asks the catalog that `config` names; `storage` is what the connection says of the store.
    pub(crate) fn new(config: Config, storage: &StorageOptions, runtime: Arc<IoRuntime>) -> Self {
        let has_endpoint = storage.keys().any(|name| ENDPOINTS.contains(&name.to_ascii_lowercase().as_str()));
        Self { client: Client::new(config, storage, runtime), has_endpoint }
    }

    /// Keys for a table that was staged earlier. Staging it again is refused once its folder has a file.
    fn of_staged(&self, database: &str, owner: &str, location: &str) -> Result<Option<Delegated>, Failure> {
        if !self.client.offers(Endpoint::LoadCredentials)? {
            return Ok(None);
        }
        for name in [owner.to_owned(), format!("{owner}{FOR_STAGING}")] {
            let path = ["namespaces", database, "tables", &name, "credentials"];
            let Answer::Ok(body) = self.client.get_delegated(&path)? else { continue };
            let found: Delegated = self.client.parsed(&body)?;
            if found.storage_credentials.iter().any(|one| is_below(location, &one.prefix)) {
                return Ok(Some(Delegated {
                    metadata: Located { location: location.to_owned(), properties: None },
                    ..found
                }));
            }
        }
        Ok(None)
    }

    /// The catalog's answer for a table that exists, else for one that is to be.
    fn ask(&self, table: &TableName, location: &str) -> Result<Delegated, Failure> {
        // A folder beside the table's own may be what the table's name points at now.
        let owner = owner(&table.table);
        let mut name = owner.to_owned();
        for known in std::iter::once(table.table.as_str()).chain((owner != table.table).then_some(owner)) {
            let path = ["namespaces", &table.database, "tables", known];
            let Answer::Ok(body) = self.client.get_delegated(&path)? else { continue };
            let found: Delegated = self.client.parsed(&body)?;
            if found.metadata.has_folder(location) {
                return Ok(found);
            }
            // Lakekeeper keeps a staged table until its name is registered, so the real name is used while it is free.
            if known == owner {
                name.push_str(FOR_STAGING);
            }
        }
        if self.client.places_tables()? && owner == table.table {
            return Err(self.client.refused(&format!("it has no table at {location}, and so no keys for that folder")));
        }
        if let Some(staged) = self.of_staged(&table.database, owner, location)? {
            return Ok(staged);
        }
        let stage =
            || self.client.post_delegated(&["namespaces", &table.database, "tables"], &staging(&name, location));
        let answer = match stage()? {
            Answer::NotFound(_) if uuid::Uuid::try_parse(&table.database).is_ok() => {
                let why = format!("it placed a table at {location}, from which its name cannot be told");
                return Err(self.client.refused(&format!("{why}; give the connection keys of its own in `storage`")));
            }
            Answer::NotFound(_) => {
                make_namespace(&self.client, &table.database)?;
                stage()?
            }
            answer => answer,
        };
        match answer {
            Answer::Ok(body) => self.client.parsed(&body),
            // Somebody created it between the two requests; the next try sees it.
            Answer::Conflict(why) => Err(self.client.passing(&why)),
            Answer::NotFound(why) => Err(self.client.refused(&why)),
        }
    }
}

impl EncryptionSource for Vending {
    fn encryption(&self) -> Result<Encryption, Failure> {
        self.client.encryption().cloned()
    }
}

impl Vendor for Vending {
    fn vend(&self, table: &TableName, location: &str) -> Result<VendedKeys, Failure> {
        let answer = self.ask(table, location)?;
        if !answer.metadata.has_folder(location) {
            let why = format!("{table} lies in {} there, and not in {location}", answer.metadata.location);
            return Err(self.client.refused(&format!("it gives no credentials for {location}: {why}")));
        }
        let why = if answer.config.get(REMOTE_SIGNING).is_some_and(|enabled| enabled == "true") {
            "it offers remote signing, which Skein does not support"
        } else {
            "it was asked with X-Iceberg-Access-Delegation, and answers without keys for S3"
        };
        let mut vended = answer.credentials(location, self.client.encryption()?).ok_or_else(|| {
            let mut failure = self.client.refused(&format!("it gives no credentials for {location}: {why}"));
            failure.problem.next = "Turn on credential vending (STS) in the catalog, or remove rest.vendedCredentials \
                and give the connection its own access to the store"
                .to_owned();
            failure
        })?;
        match vended.options.get(ENDPOINT).map(Secret::expose) {
            // What the connection says goes before it, and then this one is not called.
            Some(endpoint) if !self.has_endpoint && !is_of_aws(endpoint) && !self.client.is_own(endpoint) => {
                let why = format!("it says that the store is at {endpoint:?}, another machine");
                let next = "if that is meant, write it into the connection's storage as aws_endpoint";
                Err(self.client.refused(&format!("{why}; {next}")))
            }
            _ => {
                // With virtual hosting the library expects the bucket in the endpoint.
                let is_hosted = vended.options.get(HOSTED).is_some_and(|hosted| hosted.expose() == "true");
                let bucket = location.split('/').nth(2).unwrap_or_default();
                if self.has_endpoint {
                    vended.options.remove(HOSTED);
                } else if let Some(endpoint) = vended.options.get_mut(ENDPOINT)
                    && is_hosted
                    && !endpoint.expose().contains(&format!("://{bucket}."))
                {
                    *endpoint = Secret::new(endpoint.expose().replacen("://", &format!("://{bucket}."), 1));
                }
                Ok(vended)
            }
        }
    }
}

impl Delegated {
    /// The credentials of the longest prefix that `location` lies below; catalogs of before that had them beside the table.
    fn credentials(mut self, location: &str, encryption: &Encryption) -> Option<VendedKeys> {
        let of_place = self.storage_credentials.into_iter().filter(|one| is_below(location, &one.prefix));
        if let Some(best) = of_place.max_by_key(|one| one.prefix.len()) {
            self.config.extend(best.config);
        }
        let mut config = self.config;
        let expires = config.get(EXPIRES_AT_MILLIS).and_then(|millis| millis.parse().ok());
        let mut options = StorageOptions::new();
        for (theirs, ours) in PLACES {
            if let Some(text) = config.remove(theirs) {
                options.insert(ours.to_owned(), Secret::new(text));
            }
        }
        if let Some(path_style) = config.get("s3.path-style-access") {
            let hosted = if path_style == "true" { "false" } else { "true" };
            options.insert(HOSTED.to_owned(), Secret::new(hosted));
        }
        Some(VendedKeys {
            key_id: config.remove(KEY_ID)?,
            secret_key: Secret::new(config.remove(SECRET_KEY)?),
            session_token: config.remove(SESSION_TOKEN).map(Secret::new),
            expires_at: expires.map(|millis| UNIX_EPOCH + Duration::from_millis(millis)),
            options,
            encryption: encryption.of_table(&config),
        })
    }
}

/// Whether `location` is the folder or object `prefix`, or lies in it.
pub(super) fn is_below(location: &str, prefix: &str) -> bool {
    let (Some((root, key)), Some((of, prefix))) = (in_store(location), in_store(prefix)) else { return false };
    root == of
        && key.strip_prefix(prefix).is_some_and(|rest| rest.is_empty() || prefix.is_empty() || rest.starts_with('/'))
}

#[cfg(test)]
mod tests {
    use super::super::tests::{CONFIG, Reply, stand_in};
    use super::*;

    fn key(answer: &str, location: &str) -> Option<String> {
        serde_json::from_str::<Delegated>(answer)
            .unwrap()
            .credentials(location, &Encryption::default())
            .map(|vended| vended.key_id)
    }

    #[test]
    fn the_credentials_of_the_nearest_folder_are_taken() {
        let answer = r#"{"metadata": {"location": "s3://w/db/t"}, "config": {"s3.access-key-id": "old", "s3.secret-access-key": "x"},
            "storage-credentials": [
                {"prefix": "s3://w/", "config": {"s3.access-key-id": "far", "s3.secret-access-key": "x"}},
                {"prefix": "s3a://w/db/t", "config": {"s3.access-key-id": "near", "s3.secret-access-key": "x"}},
                {"prefix": "s3://w/db/t2", "config": {"s3.access-key-id": "other", "s3.secret-access-key": "x"}}]}"#;
        assert_eq!(key(answer, "s3://w/db/t").as_deref(), Some("near"));
        assert_eq!(key(answer, "s3://w/db/u").as_deref(), Some("far"));
        assert_eq!(key(answer, "s3://v/db/t").as_deref(), Some("old"));
    }

    #[test]
    fn a_catalog_that_only_signs_requests_is_refused_by_name() {
        let signing = r#"{"metadata": {"location": "s3://w/db/t"}, "config": {"s3.remote-signing-enabled": "true"}}"#;
        let (catalog, _requests) = stand_in(vec![CONFIG, Reply::Answer(200, signing)]);
        let vending = Vending { client: catalog.client, has_endpoint: false };
        let problem = vending.vend(&TableName::new("db", "t"), "s3://w/db/t").unwrap_err().problem;
        assert!(problem.why.contains("remote signing") && problem.next.contains("STS"), "{problem}");
    }

    #[test]
    fn an_answer_without_a_secret_gives_no_credentials() {
        let answer =
            r#"{"metadata": {"location": "s3://w/db/t"}, "config": {"s3.access-key-id": "a", "s3.region": "r"}}"#;
        assert_eq!(key(answer, "s3://w/db/t"), None);
    }

    #[test]
    fn the_place_and_the_end_are_taken_over() {
        let answer = r#"{"metadata": {"location": "s3://w/db/t"}, "config": {"s3.access-key-id": "a", "s3.secret-access-key": "x",
            "s3.endpoint": "http://e", "client.region": "r", "s3.path-style-access": "true", "s3.session-token-expires-at-ms": "1000"}}"#;
        let vended = serde_json::from_str::<Delegated>(answer)
            .unwrap()
            .credentials("s3://w/db/t", &Encryption::default())
            .unwrap();
        let options: Vec<(&str, &str)> =
            vended.options.iter().map(|(name, value)| (name.as_str(), value.expose())).collect();
        assert_eq!(
            options,
            [("aws_endpoint", "http://e"), ("aws_region", "r"), ("aws_virtual_hosted_style_request", "false")]
        );
        assert_eq!(vended.expires_at, Some(UNIX_EPOCH + Duration::from_secs(1)));
    }
}
