//! Finds the earlier `copy` that published a table through another SOURCE and in another ledger, such as the table's own folder
//! or its warehouse. A table stays in the ledger that published it, because its index and evidence are there.

use std::collections::BTreeSet;

use anyhow::Result;
use serde_json::Value;
use skein_model::ids::TableName;
use skein_policy::Policy;

use crate::local::merge::locations_of_whole_sources;
use crate::local::node::plan_afresh;
use crate::local::source::is_iceberg;
use crate::local::state::{LedgerFolder, Ledgers, Settings, are_nested, is_within};

/// An earlier command, with the tables that it may have published from the same files as this one reads.
pub(super) struct Overlap {
    pub(super) source: String,
    pub(super) ledger: LedgerFolder,
    pub(super) tables: Vec<TableName>,
    /// Its node must not be started: it would resume the other tables with this command's connection.
    pub(super) is_unfinished: bool,
}

impl Ledgers {
    /// The earlier commands that share tables of the `policy` with the command for `source`.
    pub(super) fn overlaps(&self, source: &str, connections: &Value, policy: &Policy) -> Result<Vec<Overlap>> {
        let own = self.of_source(source)?;
        // An Iceberg catalog can have its tables in any folder.
        let reads_iceberg = is_iceberg(&connections["legacy"]);
        let mut others = Vec::new();
        for ledger in self.all()?.into_iter().filter(|ledger| ledger.path != own.path) {
            let related =
                ledger.summary()?.sources.into_iter().find(|other| reads_iceberg || are_nested(source, other));
            others.extend(related.map(|other| (other, ledger)));
        }
        if others.is_empty() {
            return Ok(Vec::new());
        }
        // An equal name is not enough: a sync from another folder would replace the table's rows.
        let locations = locations_of_whole_sources(&plan_afresh(connections, policy, &[])?);
        let mut overlaps = Vec::new();
        for (other, ledger) in others {
            let summary = ledger.summary()?;
            let is_unfinished = summary.unfinished.is_some();
            let shared = locations.iter().filter(|(table, location)| match summary.paths.get(table) {
                Some(path) => path == *location,
                // A command records its paths when it ends.
                None => is_unfinished && is_within(location, &other),
            });
            let tables: Vec<TableName> = shared.map(|(table, _)| table.clone()).collect();
            if !tables.is_empty() {
                overlaps.push(Overlap { source: other, ledger, tables, is_unfinished });
            }
        }
        Ok(overlaps)
    }

    /// The tables that earlier commands with the rules in `settings` have published from the files of `source`.
    pub(super) fn published_from(
        &self,
        source: &str,
        connections: &Value,
        policy: &Policy,
        settings: &Settings,
    ) -> Result<BTreeSet<TableName>> {
        let mut tables = BTreeSet::new();
        let own = self.of_source(source)?.summary()?;
        if own.rules.contains(&settings.rules) {
            tables.extend(own.paths.into_keys());
        }
        for overlap in self.overlaps(source, connections, policy)? {
            if !overlap.is_unfinished && overlap.ledger.summary()?.rules.contains(&settings.rules) {
                tables.extend(overlap.tables);
            }
        }
        Ok(tables)
    }
}
