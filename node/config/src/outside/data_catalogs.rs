//! The section `dataCatalogs`: receivers of OpenLineage events, and DataHub.

use std::collections::BTreeMap;

use serde::Deserialize;
use skein_model::connection::Connections;
use skein_model::ids::ConnectionName;
use skein_model::secret::Secret;
use skein_protocol::lineage::datahub::DataHubSettings;
use skein_protocol::lineage::glue::AwsEnvironment;
use skein_protocol::lineage::open_lineage::LineageSettings;

use super::{Lookup, authorities, service_host};
use crate::section::items;
use crate::{ConfigErrors, Reference};

/// DataHub's route for OpenLineage. It would replace the schemas that it has ingested with those of the events.
const DATAHUB_EVENTS: &str = "/openapi/openlineage/";

/// One data catalog.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DataCatalog {
    /// The name of its outbox.
    pub name: String,
    /// The endpoint of events, or DataHub's metadata service.
    pub url: Secret,
    /// A bearer token.
    pub token: Option<Secret>,
    /// Further certificate authorities, as PEM.
    pub authorities: Option<String>,
    /// What it is told.
    pub kind: DataCatalogKind,
}

/// The protocol of a data catalog, with its settings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DataCatalogKind {
    /// Run events.
    OpenLineage(LineageSettings),
    /// Aspects.
    DataHub(DataHubSettings),
}

#[derive(Deserialize, PartialEq)]
#[serde(rename_all = "lowercase")]
enum KindKey {
    /// A receiver of OpenLineage events.
    OpenLineage,
    /// DataHub's own API.
    DataHub,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct CatalogSection {
    /// The data catalog's unique name.
    name: String,
    /// The protocol.
    kind: KindKey,
    /// The endpoint for events, or the URL of DataHub's metadata service.
    url: String,
    /// A bearer token.
    token: Option<String>,
    /// The absolute path of a PEM file with certificate authorities to trust besides the system's.
    ca_file: Option<String>,
    /// For `openlineage`: the namespace of the jobs; by default `skein`.
    namespace: Option<String>,
    /// For `openlineage`: whether events link a table's location to its name; by default true.
    symlinks: Option<bool>,
    /// For `datahub`: the environment in URNs; by default `PROD`.
    env: Option<String>,
    /// For `datahub`: the platform of each connection, such as `{ legacy: glue }`; by default `hive` or `iceberg`.
    platforms: Option<BTreeMap<ConnectionName, String>>,
    /// For `datahub`: the platform instance of each connection, such as `{ lake: emea }`.
    instances: Option<BTreeMap<ConnectionName, String>>,
    /// For `datahub`: the tags and glossary terms that mark a column as personal; by default `pii` and `personal`.
    personal: Option<Vec<String>>,
}

pub(crate) fn data_catalogs(
    list: Vec<Option<CatalogSection>>,
    connections: &Connections,
    lookup: Lookup<'_>,
    errors: &mut ConfigErrors,
) -> Vec<DataCatalog> {
    let mut all: Vec<DataCatalog> = Vec::new();
    for (at, given) in items(list, "dataCatalogs") {
        check(&given, &at, &all, connections, errors);
        let kind = match given.kind {
            KindKey::OpenLineage => DataCatalogKind::OpenLineage(LineageSettings {
                namespace: given.namespace.unwrap_or(LineageSettings::default().namespace),
                symlinks: given.symlinks.unwrap_or(true),
                schemas: !given.url.contains(DATAHUB_EVENTS),
                aws: AwsEnvironment::read(&|name| lookup(&Reference::Env(name.to_owned())).ok()),
            }),
            KindKey::DataHub => DataCatalogKind::DataHub(DataHubSettings {
                env: given.env.map_or_else(|| "PROD".to_owned(), |env| env.to_uppercase()),
                platforms: given.platforms.unwrap_or_default(),
                instances: given.instances.unwrap_or_default(),
                personal: given.personal.unwrap_or_else(|| vec!["pii".to_owned(), "personal".to_owned()]),
            }),
        };
        all.push(DataCatalog {
            name: given.name,
            url: Secret::new(given.url.trim_end_matches('/')),
            token: given.token.map(|token| token.trim().to_owned()).filter(|token| !token.is_empty()).map(Secret::new),
            authorities: authorities(given.ca_file, &format!("{at}.caFile"), lookup, errors),
            kind,
        });
    }
    all
}

fn check(
    given: &CatalogSection,
    at: &str,
    earlier: &[DataCatalog],
    connections: &Connections,
    errors: &mut ConfigErrors,
) {
    let is_hub = given.kind == KindKey::DataHub;
    errors.check_name(&format!("{at}.name"), &given.name, earlier.iter().any(|other| other.name == given.name));
    if let Err(why) = service_host(&given.url) {
        errors.add(format!("{at}.url"), why, "write https://HOST/PATH");
    }
    if is_hub && earlier.iter().any(|other| matches!(other.kind, DataCatalogKind::DataHub(_))) {
        errors.add(format!("{at}.kind"), "there is a DataHub already", "keep one of them");
    }
    for (key, is_given, is_of_hub) in [
        ("namespace", given.namespace.is_some(), false),
        ("symlinks", given.symlinks.is_some(), false),
        ("env", given.env.is_some(), true),
        ("platforms", given.platforms.is_some(), true),
        ("instances", given.instances.is_some(), true),
        ("personal", given.personal.is_some(), true),
    ] {
        if is_given && is_of_hub != is_hub {
            let why = format!("it is a key of kind {}", if is_of_hub { "datahub" } else { "openlineage" });
            errors.add(format!("{at}.{key}"), why, "remove it");
        }
    }
    for (key, names) in [("platforms", &given.platforms), ("instances", &given.instances)] {
        for name in names.iter().flat_map(BTreeMap::keys) {
            errors.check_connection(&format!("{at}.{key}"), name, connections);
        }
    }
}
