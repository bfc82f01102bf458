//! A summary of each ledger, by which a command finds the right one without opening the others.
//!
//! Only a node can read a ledger, and it would resume that ledger's work or find it in use. Once a ledger is open, its policy and
//! its plans decide, and the summary is brought up to date from them.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use itertools::Itertools;
use serde::{Deserialize, Serialize};
use skein_model::ids::{MigrationId, TableName};

use super::LedgerFolder;
use super::import::OldFiles;
use super::settings::{RecordedSettings, Settings};
use crate::client::Client;
use crate::files::{read_json, replace};
use crate::local::tables::{is_published, published_sources};

const FILE: &str = "summary.json";

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(in crate::local) struct Summary {
    pub(in crate::local) sources: BTreeSet<String>,
    /// The file or folder that each published table was copied from. The connection keeps the tables' names by them.
    pub(in crate::local) paths: BTreeMap<TableName, String>,
    /// The [rules](Settings::rules) of its published tables.
    pub(in crate::local) rules: BTreeSet<String>,
    /// Present if all its tables were published with the same settings, so that another source with those can join.
    pub(super) shared_settings: Option<Settings>,
    /// The source of a command that has not ended, and whose tables are therefore missing here. Empty up to release 0.5.
    pub(in crate::local) unfinished: Option<String>,
}

impl LedgerFolder {
    pub(in crate::local) fn summary(&self) -> Result<Summary> {
        if let Some(summary) = read_json(&self.path.join(FILE))? {
            return Ok(summary);
        }
        let OldFiles { mut sources, settings, paths, unfinished, rules } = OldFiles::read(&self.path)?;
        if sources.is_empty() {
            sources.extend(self.connections()?["legacy"]["warehouse"].as_str().map(str::to_owned));
        }
        let shared_settings = match (rules.values().last(), settings.values().all_equal_value()) {
            (Some(rules), Ok(all)) if settings.keys().eq(paths.keys()) => Some(Settings::imported(rules, Some(all))),
            _ => None,
        };
        let rules = rules.values().map(|rules| Settings::imported(rules, None).rules).collect();
        Ok(Summary { sources, paths, rules, shared_settings, unfinished })
    }

    /// Call it only while the ledger is locked.
    pub(in crate::local) fn change_summary(&self, change: impl FnOnce(&mut Summary)) -> Result<()> {
        let mut summary = self.summary()?;
        change(&mut summary);
        replace(&self.path.join(FILE), &serde_json::to_string(&summary)?)
    }

    /// Call it once a version of the policy has the settings of all tables.
    pub(in crate::local) fn begin_copy(&self, source: &str) -> Result<()> {
        self.change_summary(|summary| summary.unfinished = Some(source.to_owned()))?;
        OldFiles::remove(&self.path)
    }

    /// Updates the summary from the ledger, and returns whether a path has changed. It reads only the plans of the tables that were
    /// just `copied` or have no path yet.
    pub(in crate::local) fn summarise(&self, client: &Client, copied: &BTreeSet<MigrationId>) -> Result<bool> {
        let tables = RecordedSettings::read(client, self)?.tables;
        let connection = &self.connections()?["legacy"];
        let before = self.summary()?.paths;
        let mut paths = before.clone();
        // A metastore names its tables itself.
        if connection["kind"] == "hive-files" || connection["tablesAt"].is_string() {
            let rows = tables.values().map(|table| &table.row);
            for row in rows.filter(|row| copied.contains(&row.id) || !before.contains_key(&row.dataset)) {
                // A node would take `${…}` for a reference to a secret.
                for source in published_sources(client, row)?.into_iter().filter(|one| !one.location.contains("${")) {
                    paths.retain(|_, path| *path != source.location);
                    paths.insert(source.dataset, source.location);
                }
            }
        }
        // The next source's policy would drop a table that has stopped before it was published, and hide its problem.
        let names: BTreeSet<&TableName> = tables.values().map(|table| &table.row.dataset).collect();
        let is_complete = names.into_iter().eq(paths.keys());
        let shared_settings = match tables.values().map(|table| &table.settings).all_equal_value() {
            Ok(settings) if is_complete => Some(settings.clone()),
            _ => None,
        };
        let published = tables.values().filter(|table| is_published(&table.row));
        let has_changed = paths != before;
        self.change_summary(|summary| {
            summary.paths = paths;
            summary.rules = published.map(|table| table.settings.rules.clone()).collect();
            summary.shared_settings = shared_settings;
        })?;
        Ok(has_changed)
    }
}
