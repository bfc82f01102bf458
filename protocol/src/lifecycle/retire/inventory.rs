//! The locations of all tables that a node can see, and which of them overlap a source.

use std::collections::{BTreeMap, BTreeSet};

use super::HandoverFacts;
use crate::ids::{ConnectionName, MigrationId};
use crate::lifecycle::{LocationKey, LocationUse, TableFootprint};
use crate::problem::Problem;

/// The tables of a node's connections.
#[derive(Debug, Clone, Default)]
pub struct Inventory {
    /// The tables of each connection, or why it cannot be listed.
    pub connections: BTreeMap<ConnectionName, Result<Vec<TableFootprint>, Problem>>,
    /// The folders of retired sources, whose entries may be gone.
    pub retired: BTreeMap<MigrationId, Result<BTreeSet<LocationKey>, Problem>>,
}

/// A table that uses the folders of a source.
#[derive(Debug, Clone)]
pub struct Overlap<'a> {
    /// Its connection.
    pub connection: &'a ConnectionName,
    /// The table.
    pub table: &'a TableFootprint,
    /// How it uses them, to follow its name in a sentence.
    pub how: &'static str,
    /// Its folders inside the source's.
    pub inner_folders: Vec<LocationKey>,
    /// Whether it is the source itself, perhaps through another connection.
    pub is_source: bool,
}

impl Inventory {
    /// The tables of the connections that were listed.
    pub fn tables(&self) -> impl Iterator<Item = (&ConnectionName, &TableFootprint)> {
        self.connections.iter().flat_map(|(name, tables)| tables.iter().flatten().map(move |table| (name, table)))
    }

    /// The tables that a removal of the source's folders would damage.
    #[must_use]
    pub fn overlaps(&self, facts: &HandoverFacts) -> Vec<Overlap<'_>> {
        let folders = facts.contents.folder_keys();
        let mut overlaps = Vec::new();
        for (connection, table) in self.tables() {
            let Some(how) = table.uses.iter().find_map(|(how, key)| overlap(*how, key, &folders)) else { continue };
            let inner =
                table.uses.iter().filter(|(how, key)| *how == LocationUse::Folder && key.parent().is_within(&folders));
            let inner_folders = inner.map(|(_, key)| key.clone()).collect();
            overlaps.push(Overlap { connection, table, how, inner_folders, is_source: self.is_source(table, facts) });
        }
        overlaps
    }

    /// The retired migrations whose sources had files in these folders.
    pub fn retired_in<'a>(&'a self, folders: &'a BTreeSet<LocationKey>) -> impl Iterator<Item = MigrationId> + 'a {
        let overlaps = move |key: &LocationKey| overlap(LocationUse::Folder, key, folders).is_some();
        self.retired.iter().filter(move |(_, keys)| keys.iter().flatten().any(overlaps)).map(|(id, _)| *id)
    }

    fn is_source(&self, table: &TableFootprint, facts: &HandoverFacts) -> bool {
        let source = &facts.index.rules.source;
        if table.catalog.is_none() {
            // The other folders of an Iceberg source hold adopted files, which belong to the table that is found there.
            let mut folders = facts.contents.folder_keys();
            folders.retain(|key| !facts.is_iceberg_source() || *key == LocationKey::of(&source.location));
            return table.name == source.dataset && table.uses.iter().any(|(_, key)| folders.contains(key));
        }
        let is_same_entry = |(connection, own): (&ConnectionName, &TableFootprint)| {
            let is_same = own.catalog == table.catalog || own.uuid.is_some() && own.uuid == table.uuid;
            *connection == source.connection && own.name == table.name && is_same
        };
        table.name == facts.source_name
            && table.uuid.is_some() == facts.is_iceberg_source()
            && self.tables().any(is_same_entry)
    }
}

fn overlap(how: LocationUse, key: &LocationKey, folders: &BTreeSet<LocationKey>) -> Option<&'static str> {
    let is_inside = key.is_within(folders);
    let is_around = key.encloses_any(folders);
    match how {
        LocationUse::Folder if is_inside && is_around => Some("has the same folder"),
        LocationUse::Folder if is_inside => Some("has a folder or a partition inside its folders"),
        LocationUse::Folder if is_around => Some("has a folder around one of its folders"),
        LocationUse::Link if is_inside || is_around => Some("reads its folders through a link or a symlink manifest"),
        LocationUse::Files if is_inside => Some("has adopted or refers to files in its folders"),
        LocationUse::Reference if is_inside => Some("has a tag or a branch that refers to files in its folders"),
        _ => None,
    }
}
