//! Checks the sources behind Glue's REST endpoint for Lake Formation.
//!
//! The REST protocol does not say whether a table is governed, so Glue's own API is asked. It is on the same host, and `GetTable`
//! needs the same IAM action as loading a table.

use skein_model::connection::{CloudLogin, GlueCatalog, RestCatalog};
use skein_model::data_plane::Failure;
use skein_model::ids::TableName;
use skein_model::problem::{Code, Problem};

use crate::glue::Glue;

/// The Glue catalog that a REST endpoint serves, if any.
pub(super) fn catalog_behind(config: &RestCatalog) -> Option<GlueCatalog> {
    let Some(CloudLogin::Sigv4 { service, region }) = &config.login else { return None };
    if service != "glue" {
        return None;
    }
    let uri = config.uri.trim_end_matches('/');
    Some(GlueCatalog {
        region: region.clone(),
        // The REST endpoint calls the caller's own catalog ":".
        catalog_id: config.warehouse.clone().filter(|id| !matches!(id.as_str(), "" | ":")),
        endpoint: Some(format!("{}/", uri.strip_suffix("/iceberg").unwrap_or(uri))),
        bypass_lake_formation: false,
    })
}

/// Checks that the rows of a table which the REST endpoint has just loaded may be read from its files.
pub(super) fn check(glue: &Glue, name: &TableName) -> Result<(), Failure> {
    let Some(table) = glue.table(name)? else {
        return Err(Failure::permanent(Problem::new(
            Code::SourceUnreadable,
            "Skein cannot tell whether Lake Formation governs the table",
            "Glue's REST endpoint has the table, but GetTable does not find it",
            "Check that the table still exists, and that rest.warehouse is the ID of its Glue catalog",
        )));
    };
    let mut checked = glue.check_lake_formation(&table);
    if let Err(failure) = &mut checked {
        failure.problem.next = "Set up the same filters for the new table, then replace `rest` in the connection with \
            `glue: { bypassLakeFormation: true }`. Or let Lake Formation decide: set rest.vendedCredentials, and a \
            warehouse that contains the table."
            .into();
    }
    checked
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::mpsc::Receiver;

    use serde_json::json;
    use skein_engine_storage::files::Files;
    use skein_model::connection::IcebergTarget;

    use super::super::tests::{CONFIG, Reply, stand_in};
    use super::*;
    use crate::iceberg::catalog::{Catalog, rest};

    const GOVERNED: &str = r#"{"Table": {"Name": "t", "IsRegisteredWithLakeFormation": true}}"#;
    const LOADED: Reply = Reply::Answer(200, r#"{"metadata-location": "s3://w/db/t/metadata/1.json"}"#);

    fn config(uri: &str, service: &str) -> RestCatalog {
        let login = json!({ "kind": "sigv4", "service": service, "region": "eu-north-1" });
        serde_json::from_value(json!({ "uri": format!("{uri}/iceberg"), "warehouse": "111122223333", "login": login }))
            .unwrap()
    }

    fn catalog(get_table: Reply, warehouse: &str, vended_credentials: bool) -> (rest::RestCatalog, Receiver<String>) {
        let (unsigned, asked) = stand_in(vec![CONFIG, LOADED, get_table, LOADED]);
        let uri = &unsigned.client.config().uri;
        let storage = json!({
            "aws_access_key_id": "key-id", "aws_secret_access_key": "secret-key", "aws_region": "eu-north-1",
            "aws_endpoint": uri, "aws_allow_http": "true",
        });
        let target =
            IcebergTarget { storage: serde_json::from_value(storage).unwrap(), ..IcebergTarget::sqlite("", warehouse) };
        let config = RestCatalog { vended_credentials, ..config(uri, "glue") };
        (rest::RestCatalog::new(Files::new(Arc::default()), config, &target, Arc::default()), asked)
    }

    #[test]
    fn an_ungoverned_table_is_a_source() {
        let (catalog, asked) = catalog(Reply::Answer(200, r#"{"Table": {"Name": "t"}}"#), "s3://w", false);
        assert!(catalog.load_source(&TableName::new("db", "t")).unwrap().is_some());
        let request = asked.try_iter().nth(2).unwrap();
        assert!(request.starts_with("POST / "), "{request}");
        assert!(request.contains(r#""CatalogId":"111122223333""#), "{request}");
    }

    #[test]
    fn a_table_that_may_be_governed_is_refused_only_as_a_source() {
        for (status, body, advice) in [
            (200, GOVERNED, "bypassLakeFormation"),
            (400, r#"{"__type": "EntityNotFoundException"}"#, "rest.warehouse"),
            (400, r#"{"__type": "AccessDeniedException"}"#, "glue:GetTable"),
        ] {
            let (catalog, _asked) = catalog(Reply::Answer(status, body), "s3://w", false);
            let name = TableName::new("db", "t");
            let failure = catalog.load_source(&name).unwrap_err();
            assert!(failure.problem.next.contains(advice), "{failure:?}");
            assert!(catalog.load(&name).unwrap().is_some());
        }
    }

    #[test]
    fn vended_credentials_replace_the_check_only_inside_the_warehouse() {
        for (warehouse, is_read) in [("s3://w", true), ("s3://w/other", false)] {
            let (catalog, _asked) = catalog(Reply::Answer(200, GOVERNED), warehouse, true);
            assert_eq!(catalog.load_source(&TableName::new("db", "t")).is_ok(), is_read, "{warehouse}");
        }
    }

    #[test]
    fn glue_is_not_asked_for_other_services() {
        assert_eq!(catalog_behind(&config("http://127.0.0.1", "s3tables")), None);
    }
}
