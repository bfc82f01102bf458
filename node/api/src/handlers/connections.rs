//! Connections of the node's configuration, and the tables that they list, for whoever makes a policy of them.
//!
//! A listing is kept for a moment: a search asks for it with every letter, and a metastore of thousands of tables takes its time.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::{Path, State};
use parking_lot::Mutex;
use skein_ledger::State as LedgerState;
use skein_ledger::access::Rights;
use skein_model::connection::{CheckOptions, CheckStep, Connection, IcebergCatalog};
use skein_model::data_plane::SelectRequest;
use skein_model::ids::{ConnectionName, PolicyName, TableName};
use skein_model::problem::Problem;
use skein_node_config::Config;
use skein_node_runtime::fleet::observe;
use skein_planner::check_target_name;
use skein_protocol::api::{ConnectionRow, Page, SourceTable, TableFilter, TableSize};
use skein_protocol::search::Search;

use crate::Api;
use crate::error::JsonResult;
use crate::request::auth::Caller;
use crate::request::extract::{Call, JsonBody, Params};
use crate::request::paging;
use crate::request::visibility::{hidden_tables, sees_policy};
use crate::selecting::{SOURCE_KINDS, TARGET_KINDS};

/// How long a listing is good for: a person looks for tables meanwhile, and does not wait for one that was made just now.
const FRESH: Duration = Duration::from_secs(30);

/// The tables of a connection, in order.
type Listing = Arc<Vec<TableName>>;

/// What connections listed a moment ago, and when that was.
#[derive(Debug, Default)]
pub(crate) struct Listings(Mutex<BTreeMap<ConnectionName, (Duration, Listing)>>);

pub(crate) async fn list(State(api): State<Arc<Api>>) -> Json<Vec<ConnectionRow>> {
    Json(rows(&api.core.config))
}

/// Tables of a connection by name, page by page.
pub(crate) async fn tables(
    Call(api, caller): Call,
    Path(name): Path<String>,
    Params(filter): Params<TableFilter>,
) -> JsonResult<Page<SourceTable>> {
    let connection = ConnectionName(name);
    let limit = paging::limit(filter.limit)?;
    let after = paging::place(filter.cursor.as_deref(), |place| place.parse::<TableName>().ok())?;
    let listing = listing(&api, &caller, &connection).await?;
    let migrated = api.core.ledger.read(|state| migrated(state, &caller.rights, &connection));
    let search = Search::new(&filter.text.unwrap_or_default());
    let free = filter.free.unwrap_or(false);
    let wanted =
        listing.iter().filter(|name| search.finds(&name.to_string()) && !(free && migrated.contains_key(name)));
    let assessment = super::assessments::last(&api, &caller, &connection).and_then(|(_, result)| result);
    let assessed = |name: &TableName| {
        let tables = &assessment.as_ref()?.tables;
        let table = &tables[tables.binary_search_by(|table| table.name.cmp(name)).ok()?];
        Some(TableSize { bytes: table.bytes, status: table.status })
    };
    Ok(Json(paging::page(
        &Vec::from_iter(wanted),
        limit,
        |name| Some(*name) <= after.as_ref(),
        ToString::to_string,
        |&name| SourceTable {
            name: name.clone(),
            policies: migrated.get(name).cloned().unwrap_or_default(),
            assessed: assessed(name),
        },
    )))
}

/// Checks a connection on every node.
pub(crate) async fn check(
    State(api): State<Arc<Api>>,
    Path(name): Path<String>,
    JsonBody(options): JsonBody<CheckOptions>,
) -> JsonResult<Vec<CheckStep>> {
    if let Some(database) = &options.database {
        let scratch = TableName::new(database.clone(), "skein_check");
        check_target_name(&scratch, &scratch)
            .map_err(|problem| Problem { next: "name another database".to_owned(), ..problem })?;
    }
    Ok(Json(observe::check_connection(&api.core, &ConnectionName(name), &options).await?))
}

/// All connections, without anything secret.
pub fn rows(config: &Config) -> Vec<ConnectionRow> {
    let row = |(name, connection): (&ConnectionName, &Connection)| ConnectionRow {
        name: name.clone(),
        kind: connection.kind().to_owned(),
        about: about(connection),
        source: SOURCE_KINDS.contains(&connection.kind()),
        target: TARGET_KINDS.contains(&connection.kind()),
    };
    config.connections.iter().map(row).collect()
}

fn about(connection: &Connection) -> String {
    match connection {
        Connection::HiveFiles(files) => format!("Hive tables as files in {}", plain(&files.warehouse)),
        Connection::HiveMetastore(metastore) => {
            format!("Hive tables that the metastore {} knows", metastore.uris.join(", "))
        }
        Connection::Iceberg(iceberg) => {
            let catalog = match iceberg.catalog() {
                Some(IcebergCatalog::Sqlite(_)) => "an SQLite catalog".to_owned(),
                Some(IcebergCatalog::Rest(rest)) => format!("the REST catalog {}", plain(&rest.uri)),
                Some(IcebergCatalog::Postgres(_)) => "a PostgreSQL catalog".to_owned(),
                Some(IcebergCatalog::Hive(hive)) => format!("the metastore {}", hive.uris.join(", ")),
                Some(IcebergCatalog::Glue(_)) => "AWS Glue".to_owned(),
                Some(IcebergCatalog::At(place)) => return format!("Iceberg tables at {}, only read", plain(place)),
                None => "no catalog".to_owned(),
            };
            format!("Iceberg tables of {catalog}, written to {}", plain(&iceberg.warehouse))
        }
        Connection::Glue(_) => "Hive tables that AWS Glue knows".to_owned(),
        Connection::HiveServer2(server) => format!("the legacy engine at {}, a witness", server.address),
        Connection::GitHub(forge) | Connection::GitLab(forge) | Connection::Gitea(forge) => {
            format!("Git repositories at {}", plain(&forge.url))
        }
    }
}

/// An address without what may be secret in it: a user's name and password, parameters.
fn plain(address: &str) -> String {
    let address = address.split(['?', '#']).next().unwrap_or_default();
    match address.split_once("://") {
        Some((scheme, rest)) => {
            let (host, path) =
                rest.split_once('/').map_or((rest, String::new()), |(host, path)| (host, format!("/{path}")));
            format!("{scheme}://{}{path}", host.rsplit('@').next().unwrap_or_default())
        }
        None => address.to_owned(),
    }
}

/// The tables of a connection that the caller sees, sorted; as of a moment ago.
pub async fn listing(api: &Api, caller: &Caller, connection: &ConnectionName) -> Result<Listing, Problem> {
    let (all, rules) = (whole_listing(api, connection).await?, api.core.config.rules_of(connection));
    if caller.rights.teams.is_none() {
        return Ok(all);
    }
    let hidden = api.core.ledger.read(|state| hidden_tables(state, &api.core.config, caller, connection));
    Ok(Arc::new(
        all.iter().filter(|table| rules.show(&caller.rights, table) && !hidden.contains(table)).cloned().collect(),
    ))
}

pub(super) async fn whole_listing(api: &Api, connection: &ConnectionName) -> Result<Listing, Problem> {
    let core = &api.core;
    core.require_connection(connection).await?;
    core.config.check_connection(connection, "source", &SOURCE_KINDS)?;
    let now = core.monotonic();
    if let Some((_, listing)) = api.listings.0.lock().get(connection).filter(|(at, _)| now < *at + FRESH) {
        return Ok(listing.clone());
    }
    let request = SelectRequest::readable(connection.clone());
    let mut all = core.act(|plane| plane.select(request)).await.map_err(|failure| failure.problem)?;
    all.sort();
    all.dedup();
    let listing = Arc::new(all);
    api.listings.0.lock().insert(connection.clone(), (now, listing.clone()));
    Ok(listing)
}

/// Tables of a connection that policies migrate or have migrated, of those that the caller sees.
pub fn migrated(
    state: &LedgerState,
    rights: &Rights,
    connection: &ConnectionName,
) -> BTreeMap<TableName, Vec<PolicyName>> {
    let mut migrated: BTreeMap<TableName, Vec<PolicyName>> = BTreeMap::new();
    let records = state.policies().values().filter(|record| record.policy.source_connection == *connection);
    for record in records.filter(|record| sees_policy(rights, record)) {
        let migrations = state.all_migrations_of(record);
        for migration in migrations.filter(|one| one.claims_target()) {
            let policies = migrated.entry(migration.dataset.clone()).or_default();
            if policies.last() != Some(&record.policy.name) {
                policies.push(record.policy.name.clone());
            }
        }
    }
    migrated
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_shown_without_its_secrets() {
        for (address, shown) in [
            ("https://user:pass@catalog:8181/api?key=1", "https://catalog:8181/api"),
            ("s3://bucket/prefix", "s3://bucket/prefix"),
            ("/data/hive/warehouse", "/data/hive/warehouse"),
            ("https://a@b@host", "https://host"),
        ] {
            assert_eq!(plain(address), shown);
        }
    }
}
