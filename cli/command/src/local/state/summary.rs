//! A summary of each ledger, by which a command finds the right one without opening the others.
//!
//! Only a node can read a ledger, and it would resume that ledger's work or find it in use. Once a ledger is open, its policy and
//! its plans decide, and the summary is brought up to date from them. A lost summary is rebuilt from the ledger's connection, and
//! counts as that of an unfinished command, so no other source joins, updates or takes over the ledger before it has been read.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use itertools::Itertools;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use skein_model::ids::TableName;
use skein_policy::Policy;
use skein_protocol::api::ApplyAnswer;

use super::LedgerFolder;
use super::import::OldFiles;
use super::settings::{RecordedSettings, Settings};
use super::sharing::is_within;
use crate::client::{Client, refusal_code};
use crate::files::{read_json, replace};
use crate::local::tables::{Outlines, is_published, outlines};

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

impl Summary {
    /// The last command's connection names the tables that were published before it, and allows the roots of the other sources.
    fn of_connection(connection: &Value) -> Result<Self> {
        let last = connection["warehouse"].as_str();
        let paths: Option<BTreeMap<TableName, String>> = serde_json::from_value(connection["tablePaths"].clone())?;
        let paths = paths.unwrap_or_default();
        let mut sources: BTreeSet<String> = last.map(str::to_owned).into_iter().collect();
        for path in paths.values().filter(|path| last.is_none_or(|last| !is_within(path, last))) {
            let roots = connection["allowedRoots"].as_array().into_iter().flatten().filter_map(Value::as_str);
            let root = roots.filter(|root| is_within(path, root)).max_by_key(|root| root.len());
            sources.insert(root.unwrap_or(path).to_owned());
        }
        let unfinished = Some(last.unwrap_or_default().to_owned());
        Ok(Self { sources, paths, rules: BTreeSet::new(), shared_settings: None, unfinished })
    }
}

impl LedgerFolder {
    pub(in crate::local) fn summary(&self) -> Result<Summary> {
        if let Some(summary) = read_json(&self.path.join(FILE))? {
            return Ok(summary);
        }
        let OldFiles { mut sources, settings, paths, unfinished, rules } = OldFiles::read(&self.path)?;
        let connection = &self.connections()?["legacy"];
        if sources.is_empty() && rules.is_empty() && !connection.is_null() {
            return Summary::of_connection(connection);
        }
        if sources.is_empty() {
            sources.extend(connection["warehouse"].as_str().map(str::to_owned));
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

    /// Applies the `version` of a command, which has the settings of all tables.
    pub(in crate::local) fn begin_copy(&self, client: &Client, source: &str, version: &Policy) -> Result<ApplyAnswer> {
        // The mark comes first, so that no crash leaves work in a ledger that seems to be finished.
        let before = self.summary()?.unfinished;
        self.change_summary(|summary| summary.unfinished = Some(source.to_owned()))?;
        let applied = client.apply(&serde_json::to_string(version)?, "skein copy");
        match &applied {
            Ok(_) => OldFiles::remove(&self.path)?,
            Err(error) if refusal_code(error).is_some() => {
                self.change_summary(|summary| summary.unfinished = before)?
            }
            Err(_) => {}
        }
        applied
    }

    /// A metastore names its tables itself.
    fn names_tables_by_path(&self) -> Result<bool> {
        let connection = &self.connections()?["legacy"];
        Ok(connection["kind"] == "hive-files" || connection["tablesAt"].is_string())
    }

    /// Updates the summary from the ledger, and returns whether a path has changed. Only the tables that were just `copied` or
    /// have no path yet get one.
    pub(in crate::local) fn summarise(
        &self,
        client: &Client,
        recorded: &RecordedSettings,
        copied: &Outlines,
    ) -> Result<bool> {
        let tables = &recorded.tables;
        let before = self.summary()?.paths;
        let mut paths = before.clone();
        let mut pathless = Vec::new();
        for (id, table) in tables {
            if !copied.contains_key(id) && !before.contains_key(&table.row.dataset) {
                pathless.push(*id);
            }
        }
        let needs_paths = !copied.is_empty() || !pathless.is_empty();
        if needs_paths && self.names_tables_by_path()? {
            let others = outlines(client, &pathless)?;
            let mut found = BTreeMap::new();
            for outline in tables.keys().filter_map(|id| copied.get(id).or(others.get(id))) {
                // A node would take `${…}` for a reference to a secret.
                let sources = outline.sources.iter().filter(|(_, path)| !path.contains("${"));
                found.extend(sources.map(|(table, path)| (path.clone(), table.clone())));
            }
            paths.retain(|_, path| !found.contains_key(path));
            paths.extend(found.into_iter().map(|(path, table)| (table, path)));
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
