//! Finds the files and folders of a database or warehouse that belong to none of its tables.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use skein_engine_storage::places::Places;
use skein_model::ids::TableName;
use skein_model::omission::{Omission, OmissionKind, Omissions};
use skein_model::problem::{Code, Problem};

use super::unread::is_marker;
use crate::location::layout::readable_side_file;
use crate::location::side_files::{SideFile, UnfinishedExport};

const ADVICE: &str =
    "to migrate a data file, move it into a folder of its own, or read its folder with --layout database";

/// The entries beside the tables of one connection.
#[derive(Debug)]
pub(crate) struct BesideTables {
    root: PathBuf,
    tables: BTreeMap<TableName, PathBuf>,
    /// By the folder that they are in: the root, or that of a database.
    by_folder: BTreeMap<PathBuf, Omissions>,
    /// From the reports of an RDS snapshot export.
    unfinished: Vec<UnfinishedExport>,
}

impl BesideTables {
    /// Lists `root` and the folders that have `tables` in them. The connection's `description` is no data.
    pub(crate) fn find(
        places: &Places,
        root: &Path,
        tables: BTreeMap<TableName, PathBuf>,
        description: Option<&Path>,
    ) -> io::Result<Self> {
        let of_tables: BTreeSet<&Path> = tables.values().map(PathBuf::as_path).collect();
        let mut folders: BTreeSet<&Path> = of_tables.iter().copied().filter_map(Path::parent).collect();
        folders.insert(root);
        let mut by_folder: BTreeMap<PathBuf, Omissions> = BTreeMap::new();
        let mut unfinished: Vec<UnfinishedExport> = Vec::new();
        for folder in folders.iter().copied() {
            for entry in places.entries(folder)? {
                let path = entry.path.as_path();
                let name = entry.name.to_string_lossy();
                let is_known = of_tables.contains(path) || folders.contains(path) || description == Some(path);
                let is_empty = || places.entries(path).is_ok_and(|inside| inside.is_empty());
                if is_known || is_marker(&name) || entry.folder && is_empty() {
                    continue;
                }
                let relative = path.strip_prefix(root).unwrap_or(path).display();
                let shown = if entry.folder { format!("{relative}/") } else { relative.to_string() };
                let side_file = if entry.folder { None } else { readable_side_file(places, path)? };
                let detail = side_file.as_ref().map_or(ADVICE, SideFile::detail);
                if let Some(SideFile::RdsReport(parts)) = side_file {
                    unfinished.extend(parts);
                }
                let omission = Omission::file(OmissionKind::FilesBesideTables, &shown).with_detail(detail);
                by_folder.entry(folder.to_owned()).or_default().add(omission);
            }
        }
        for table in unfinished.iter().filter_map(|part| part.table.as_deref()) {
            let omission = Omission::file(OmissionKind::FilesBesideTables, table)
                .with_detail("tables that RDS has NOT exported completely, by its report");
            by_folder.entry(root.to_owned()).or_default().add(omission);
        }
        Ok(Self { root: root.to_owned(), tables, by_folder, unfinished })
    }

    /// Refuses a table whose export has failed or is still running.
    pub(crate) fn require_complete(&self, table: &TableName) -> Result<(), Problem> {
        let Some(path) = self.tables.get(table) else { return Ok(()) };
        let dotted = path.strip_prefix(&self.root).unwrap_or(path).to_string_lossy().replace('/', ".");
        let is_named = |reported: &str| reported == dotted || path.ends_with(reported);
        let Some(part) = self.unfinished.iter().find(|part| part.table.as_deref().is_none_or(is_named)) else {
            return Ok(());
        };
        Err(Problem::new(
            Code::SourceUnreadable,
            "The RDS snapshot export of this table is not complete",
            format!("its report has the status {:?}", part.status),
            "Export the snapshot again. To copy the rows that are there, name the table's own folder as the source",
        ))
    }

    /// The entries in the root and in the folder of the table's database. Other databases may belong to other teams.
    pub(crate) fn of(&self, table: &TableName) -> Vec<Omission> {
        let database = self.tables.get(table).and_then(|path| path.parent());
        let folders: BTreeSet<&Path> = database.into_iter().chain([self.root.as_path()]).collect();
        folders
            .into_iter()
            .filter_map(|folder| self.by_folder.get(folder))
            .flat_map(Omissions::entries)
            .cloned()
            .collect()
    }
}
