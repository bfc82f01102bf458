//! Lists Glue's databases, tables and partitions page by page. No list is held whole.

use std::sync::mpsc::sync_channel;

use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use skein_engine_storage::classify::FailureCause;
use skein_model::data_plane::Failure;
use skein_model::glob::DatabaseScope;
use skein_model::ids::TableName;
use skein_model::problem::{Code, Problem};
use skein_model::shown::shortened;

use super::objects::{GluePartition, GlueTable};
use super::{ACCESS_DENIED, Glue, GlueError, NOT_FOUND, SHOWN_CHARS};
use crate::metastore::Partition;

/// Parts of a large table's partitions that are listed in parallel. Glue allows ten.
const SEGMENTS: usize = 5;
const PARTITIONS_PER_PAGE: usize = 1_000;

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Page<T> {
    #[serde(default = "Vec::new", alias = "DatabaseList", alias = "TableList", alias = "Partitions")]
    #[serde(alias = "PartitionIndexDescriptorList")]
    items: Vec<T>,
    next_token: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Database {
    name: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Found<T> {
    table: T,
}

impl Glue {
    /// Passes on each page while `each` returns true.
    pub(super) fn pages<T: DeserializeOwned>(
        &self,
        operation: &'static str,
        mut request: Value,
        mut each: impl FnMut(Vec<T>) -> bool,
    ) -> Result<(), GlueError> {
        loop {
            let page: Page<T> = self.call(operation, request.clone())?;
            let goes_on = each(page.items);
            let Some(token) = page.next_token.filter(|token| goes_on && !token.is_empty()) else { return Ok(()) };
            if request["NextToken"] == token {
                return Err(GlueError::new(operation, FailureCause::Rejected, "it repeats a page"));
            }
            request["NextToken"] = token.into();
        }
    }

    /// Passes on the tables and views of the databases in `scope`.
    pub fn tables(&self, scope: &DatabaseScope, mut each: impl FnMut(TableName, GlueTable)) -> Result<(), Failure> {
        let mut databases = Vec::new();
        self.pages("GetDatabases", json!({}), |page: Vec<Database>| {
            databases.extend(page.into_iter().map(|database| database.name).filter(|name| scope.includes(name)));
            true
        })?;
        let mut denied = Vec::new();
        for database in &databases {
            match self.tables_of(database, &mut each) {
                Err(error) if error.is(ACCESS_DENIED) => denied.push((database.as_str(), error.why)),
                listed => listed?,
            }
        }
        let Some((first, why)) = denied.first() else { return Ok(()) };
        let names = denied.iter().map(|(name, _)| *name).collect::<Vec<_>>().join(", ");
        if *scope == DatabaseScope::Readable && denied.len() < databases.len() {
            tracing::warn!(databases = names, "skipped the databases to which Glue denies access");
            return Ok(());
        }
        let what = format!("Glue denies access to the tables of {}", shortened(&names, SHOWN_CHARS));
        let next = format!(
            "Allow glue:GetTables there, and DESCRIBE in Lake Formation. A policy can leave a database out with exclude: [\"{first}.*\"]"
        );
        Err(Failure::permanent(Problem::new(Code::CatalogUnavailable, what, why, next)))
    }

    /// Passes on the tables and views of one database. One that was dropped meanwhile has none.
    pub fn tables_of(&self, database: &str, mut each: impl FnMut(TableName, GlueTable)) -> Result<(), GlueError> {
        let listed = self.pages("GetTables", json!({ "DatabaseName": database }), |page: Vec<GlueTable>| {
            page.into_iter().for_each(|table| each(TableName::new(database, &table.name), table));
            true
        });
        listed.or_else(|error| if error.is(NOT_FOUND) { Ok(()) } else { Err(error) })
    }

    /// One table or view, if it exists.
    pub fn table(&self, name: &TableName) -> Result<Option<GlueTable>, GlueError> {
        self.table_as(name)
    }

    pub(super) fn table_as<T: DeserializeOwned>(&self, name: &TableName) -> Result<Option<T>, GlueError> {
        match self.call::<Found<T>>("GetTable", json!({ "DatabaseName": name.database, "Name": name.table })) {
            Ok(found) => Ok(Some(found.table)),
            Err(error) if error.is(NOT_FOUND) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Passes on each partition of a table, in no order.
    pub fn partitions(&self, name: &TableName, mut each: impl FnMut(Partition)) -> Result<(), GlueError> {
        self.partitions_as(name, |partition: GluePartition| each(partition.into()))
    }

    pub(super) fn partitions_as<T: DeserializeOwned + Send>(
        &self,
        name: &TableName,
        mut each: impl FnMut(T),
    ) -> Result<(), GlueError> {
        let request =
            json!({ "DatabaseName": name.database, "TableName": name.table, "MaxResults": PARTITIONS_PER_PAGE });
        // Most tables fit into one page, and segments would multiply their calls.
        let first: Page<T> = self.call("GetPartitions", request.clone())?;
        if first.next_token.is_none_or(|token| token.is_empty()) {
            first.items.into_iter().for_each(each);
            return Ok(());
        }
        drop(first.items);
        std::thread::scope(|scope| {
            let (sender, pages) = sync_channel::<Vec<T>>(0);
            let start = |number: usize| {
                let (mut request, sender) = (request.clone(), sender.clone());
                request["Segment"] = json!({ "SegmentNumber": number, "TotalSegments": SEGMENTS });
                scope.spawn(move || self.pages("GetPartitions", request, |page| sender.send(page).is_ok()))
            };
            let segments: Vec<_> = (0..SEGMENTS).map(start).collect();
            drop(sender);
            pages.into_iter().flatten().for_each(&mut each);
            segments.into_iter().try_for_each(|one| one.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
        })
    }
}
