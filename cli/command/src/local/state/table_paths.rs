//! Remembers which file or folder each published table was copied from, so that a new one cannot take over its name.

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::{Context, Result};
use serde_json::Value;
use skein_model::ids::TableName;
use skein_protocol::api::MigrationRow;

use super::{LedgerFolder, read, replace};
use crate::client::Client;
use crate::local::copy::earlier::published_sources;

/// The paths of all tables of one ledger, as they are kept between commands.
pub(in crate::local) struct TablePaths {
    file: PathBuf,
    pub(in crate::local) paths: BTreeMap<TableName, String>,
}

impl TablePaths {
    pub(in crate::local) fn load(ledger: &LedgerFolder) -> Result<Self> {
        let file = ledger.path.join("table-paths.json");
        let paths = read(&file)?.map(|text| serde_json::from_str(&text)).transpose();
        let paths = paths.with_context(|| format!("{} cannot be read", file.display()))?.unwrap_or_default();
        Ok(Self { file, paths })
    }

    /// Records the sources of these published tables, which are read through `connection`. Returns whether a path has changed.
    pub(in crate::local) fn record<'a>(
        &mut self,
        client: &Client,
        connection: &Value,
        rows: impl Iterator<Item = &'a MigrationRow>,
    ) -> Result<bool> {
        // A metastore names its tables itself.
        if connection["kind"] != "hive-files" && !connection["tablesAt"].is_string() {
            return Ok(false);
        }
        let before = self.paths.clone();
        for row in rows {
            // A node would take `${…}` for a reference to a secret.
            let sources = published_sources(client, row)?.into_iter();
            for source in sources.filter(|source| !source.location.contains("${")) {
                self.paths.retain(|_, path| *path != source.location);
                self.paths.insert(source.dataset, source.location);
            }
        }
        if self.paths == before {
            return Ok(false);
        }
        replace(&self.file, &serde_json::to_string(&self.paths)?)?;
        Ok(true)
    }

    /// Records the published tables that have no path yet, as after an interrupted command.
    pub(in crate::local) fn record_missing(&mut self, client: &Client, connection: &Value) -> Result<bool> {
        let mut rows = client.migrations(&[], u32::MAX)?.items;
        rows.retain(|row| !self.paths.contains_key(&row.dataset));
        self.record(client, connection, rows.iter())
    }
}
