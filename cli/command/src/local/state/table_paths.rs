//! Remembers which file or folder each published table was copied from, so that a new one cannot take over its name.

use std::collections::BTreeMap;

use anyhow::Result;
use serde_json::Value;
use skein_model::ids::TableName;
use skein_protocol::api::MigrationRow;

use super::{LedgerFolder, read_json, replace};
use crate::client::Client;
use crate::local::copy::earlier::published_sources;

const FILE: &str = "table-paths.json";

impl LedgerFolder {
    /// The paths of all its tables, as they are kept between commands.
    pub(in crate::local) fn table_paths(&self) -> Result<BTreeMap<TableName, String>> {
        Ok(read_json(&self.path.join(FILE))?.unwrap_or_default())
    }

    /// Records the sources of these published tables, which are read through `connection`. Returns whether a path has changed.
    pub(in crate::local) fn record_paths<'a>(
        &self,
        client: &Client,
        connection: &Value,
        rows: impl Iterator<Item = &'a MigrationRow>,
    ) -> Result<bool> {
        // A metastore names its tables itself.
        if connection["kind"] != "hive-files" && !connection["tablesAt"].is_string() {
            return Ok(false);
        }
        let before = self.table_paths()?;
        let mut paths = before.clone();
        for row in rows {
            // A node would take `${…}` for a reference to a secret.
            let sources = published_sources(client, row)?.into_iter();
            for source in sources.filter(|source| !source.location.contains("${")) {
                paths.retain(|_, path| *path != source.location);
                paths.insert(source.dataset, source.location);
            }
        }
        if paths == before {
            return Ok(false);
        }
        replace(&self.path.join(FILE), &serde_json::to_string(&paths)?)?;
        Ok(true)
    }

    /// Records the published tables that have no path yet, as after an interrupted command.
    pub(in crate::local) fn record_missing_paths(&self, client: &Client, connection: &Value) -> Result<bool> {
        let mut rows = client.all_migrations(&[])?;
        let paths = self.table_paths()?;
        rows.retain(|row| !paths.contains_key(&row.dataset));
        self.record_paths(client, connection, rows.iter())
    }
}
