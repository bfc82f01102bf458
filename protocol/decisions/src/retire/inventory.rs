//! The locations of all tables that a node can see, and which of them overlap a source.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::ids::{ConnectionName, MigrationId, TableName};
use skein_model::problem::Problem;
use skein_model::round::{LocationKey, LocationUse, SourceViews, TableFootprint};

use super::HandoverFacts;

/// The tables of a node's connections. They are indexed by name and by location, because every table of a wave searches them.
#[derive(Debug, Clone, Default)]
pub struct Inventory {
    /// The views of each connection of Hive tables, or why they cannot be read.
    pub views: BTreeMap<ConnectionName, Result<SourceViews, Problem>>,
    /// The parts that could not be read, and may therefore use any folder.
    pub gaps: Vec<(InventoryGap, Problem)>,
    tables: Vec<(ConnectionName, TableFootprint)>,
    /// Positions in `tables`.
    by_name: BTreeMap<(ConnectionName, TableName), usize>,
    by_location: BTreeMap<LocationKey, Vec<usize>>,
    /// The folders of retired sources, whose entries may be gone.
    retired: BTreeMap<LocationKey, Vec<MigrationId>>,
}

/// A part of an inventory that could not be read.
#[derive(Debug, Clone)]
pub enum InventoryGap {
    /// All tables of a connection.
    Connection(ConnectionName),
    /// Some locations of a table.
    Table(ConnectionName, TableName),
    /// The record of a retirement.
    Retirement,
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
    /// Adds a table of a connection.
    pub fn add_table(&mut self, connection: &ConnectionName, table: TableFootprint) {
        let position = self.tables.len();
        self.by_name.insert((connection.clone(), table.name.clone()), position);
        for (_, key) in &table.uses {
            self.by_location.entry(key.clone()).or_default().push(position);
        }
        if let Some(problem) = &table.problem {
            self.gaps.push((InventoryGap::Table(connection.clone(), table.name.clone()), problem.clone()));
        }
        self.tables.push((connection.clone(), table));
    }

    /// The tables of a connection; `None` if it could not be read.
    #[must_use]
    pub fn tables_of(&self, connection: &ConnectionName) -> Option<Vec<TableFootprint>> {
        if self.gaps.iter().any(|(gap, _)| matches!(gap, InventoryGap::Connection(name) if name == connection)) {
            return None;
        }
        Some(self.tables.iter().filter(|(name, _)| name == connection).map(|(_, table)| table.clone()).collect())
    }

    /// Adds a folder of a retired source.
    pub fn add_retired(&mut self, migration: MigrationId, folder: LocationKey) {
        self.retired.entry(folder).or_default().push(migration);
    }

    /// The tables that a removal of the source's folders would damage.
    #[must_use]
    pub fn overlaps(&self, facts: &HandoverFacts) -> Vec<Overlap<'_>> {
        let folders = facts.contents.folder_keys();
        let present = facts.contents.folders.iter().filter(|folder| folder.exists);
        let visible: BTreeSet<LocationKey> = present.clone().map(|folder| folder.key.clone()).collect();
        // A footprint has the folders of a table's files, and not each file.
        let around_files: BTreeSet<LocationKey> =
            present.filter(|folder| folder.single_file.is_some()).map(|folder| folder.key.parent()).collect();
        let how_it_uses = |(how, key): &(LocationUse, LocationKey)| match how {
            // The readers of an outer folder do not see the hidden folder in which a source is set aside.
            LocationUse::Folder if !key.is_within(&folders) && !key.encloses_any(&visible) => None,
            LocationUse::Files | LocationUse::Reference if around_files.contains(key) => {
                Some("refers to files in the folder of its only file")
            }
            _ => overlap(*how, key, &folders),
        };
        let mut overlaps = Vec::new();
        for position in users_of(&folders, &self.by_location) {
            let (connection, table) = &self.tables[position];
            let Some(how) = table.uses.iter().find_map(how_it_uses) else { continue };
            let inner =
                table.uses.iter().filter(|(how, key)| *how == LocationUse::Folder && key.parent().is_within(&folders));
            let inner_folders = inner.map(|(_, key)| key.clone()).collect();
            overlaps.push(Overlap { connection, table, how, inner_folders, is_source: self.is_source(table, facts) });
        }
        overlaps
    }

    /// The retired migrations whose sources had files in these folders.
    #[must_use]
    pub fn retired_in(&self, folders: &BTreeSet<LocationKey>) -> BTreeSet<MigrationId> {
        users_of(folders, &self.retired)
    }

    /// Whether the connection has a table of this name.
    #[must_use]
    pub fn has_table(&self, connection: &ConnectionName, name: &TableName) -> bool {
        self.table(connection, name).is_some()
    }

    fn table(&self, connection: &ConnectionName, name: &TableName) -> Option<&TableFootprint> {
        self.by_name.get(&(connection.clone(), name.clone())).map(|position| &self.tables[*position].1)
    }

    /// A name proves nothing: a clone or a second registration may have it too. In doubt, a table is another user.
    fn is_source(&self, table: &TableFootprint, facts: &HandoverFacts) -> bool {
        let source = &facts.index.rules.source;
        let own = self.table(&source.connection, &facts.source_name);
        let has_same_metadata = own.is_some_and(|own| own.metadata_files == table.metadata_files);
        if table.catalog.is_none() {
            let has_name = table.name == source.dataset || table.name == facts.source_name;
            // The other folders of an Iceberg source hold adopted files, which belong to the table that is found there.
            let mut own_folders =
                facts.contents.folders.iter().filter(|one| !facts.contents.outside_folders.contains(&one.location));
            let has_folder = own_folders.any(|folder| Some(&folder.key) == table.folder.as_ref());
            return has_name && has_folder && (has_same_metadata || !facts.is_iceberg_source());
        }
        let Some(own) = own.filter(|_| table.name == facts.source_name) else { return false };
        if facts.is_iceberg_source() {
            return table.uuid.is_some() && own.uuid == table.uuid && has_same_metadata;
        }
        table.uuid.is_none() && own.catalog == table.catalog && own.folder == table.folder
    }
}

/// The users of these folders, of the locations inside them, and of the folders around them.
fn users_of<T: Ord + Copy>(folders: &BTreeSet<LocationKey>, users: &BTreeMap<LocationKey, Vec<T>>) -> BTreeSet<T> {
    folders.iter().flat_map(|folder| folder.related(users)).flatten().copied().collect()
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
