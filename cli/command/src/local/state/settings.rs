//! Remembers with which rules and options each table was last copied.
//!
//! A ledger has one policy and one connection, which each `copy` replaces. They must never reach a table that was copied with
//! others: a round would remove its masks, or apply another table's filter.

use std::collections::BTreeMap;

use anyhow::{Context, Result, bail};
use serde_json::Value;
use skein_model::hash::Hash256;
use skein_model::ids::TableName;
use skein_policy::Policy;
use skein_protocol::api::MigrationRow;

use super::{LedgerFolder, read_json, replace};
use crate::args::Choice;
use crate::client::Client;
use crate::commands::migrations::selection::{Selection, filter_of};
use crate::local::copy::POLICY;
use crate::local::copy::kept_rules::KeptRules;
use crate::local::secrets;
use crate::output;

const FILE: &str = "table-settings.json";

/// The hash of a command's `rules`, and of all in its connections that decides how tables are read and written.
pub(in crate::local) fn settings_of(connections: &Value, rules: &str) -> Hash256 {
    let mut connections = connections.clone();
    secrets::move_to_variables(&mut connections);
    if let Some(source) = connections["legacy"].as_object_mut() {
        source.retain(|key, _| !["warehouse", "layout", "tablePaths", "allowedRoots"].contains(&key.as_str()));
    }
    // A description in an object store counts by its address. The node reports one that cannot be read.
    let description = connections["legacy"]["description"].as_str().and_then(|file| std::fs::read(file).ok());
    let description = Hash256::of(&description.unwrap_or_default());
    Hash256::of(format!("{connections}\n{description}\n{rules}").as_bytes())
}

impl LedgerFolder {
    /// The [settings](settings_of) of each table. Releases up to 0.5 have recorded none.
    pub(in crate::local) fn table_settings(&self) -> Result<BTreeMap<TableName, Hash256>> {
        Ok(read_json(&self.path.join(FILE))?.unwrap_or_default())
    }

    /// Call it only after the policy with these `settings` has been applied to `rows`.
    pub(in crate::local) fn record_settings(&self, rows: &[MigrationRow], settings: Hash256) -> Result<()> {
        let mut by_table = self.table_settings()?;
        by_table.extend(rows.iter().map(|row| (row.dataset.clone(), settings)));
        replace(&self.path.join(FILE), &serde_json::to_string(&by_table)?)
    }
}

/// Refuses to read or copy the chosen tables again, unless the ledger still has the rules and options of their last copy.
pub(crate) fn require_own_settings(client: &Client, ledger: &LedgerFolder, choice: &Choice) -> Result<()> {
    let mut rows = if choice.migrations.is_empty() && filter_of(choice).is_none() {
        client.all_migrations(&[])?
    } else {
        Selection::read(client, choice, |_| None)?.tables
    };
    rows.retain(|row| row.policy.0 == POLICY);
    if rows.is_empty() {
        return Ok(());
    }
    let detail = client.policy(POLICY)?;
    // A person who applies a policy to the ledger means its rules for all of its tables.
    if !KeptRules::are_recorded(&ledger.path, detail.row.generation) {
        return Ok(());
    }
    let policy: Policy = serde_json::from_value(detail.document).context("the copy's policy cannot be read")?;
    let rules = KeptRules::of(&policy)?;
    let present = rules.settings(&ledger.connections()?);
    let recorded = ledger.table_settings()?;
    let differs = |row: &MigrationRow| match recorded.get(&row.dataset) {
        Some(settings) => *settings != present,
        None => rules.differ_for(&ledger.path, row),
    };
    let names = output::some_of(rows.iter().filter(|row| differs(row)).map(|row| &row.dataset));
    if !names.is_empty() {
        bail!(
            "the last `skein copy` into this target had other rules or options than the copy of {names}\nnext: repeat that copy with \
             its own --policy and other options. It copies the changes, and --verify compares every row"
        );
    }
    Ok(())
}
