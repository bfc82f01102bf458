//! The parts of a walk for tables that no Hive has laid out: a single file, documents, partition folders without a key, and the
//! side files and special folders of exports.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::path::Path;

use skein_engine_formats::schema::partitions::{self, KeyValue};
use skein_engine_storage::fingerprint::Identity;
use skein_model::loss::LossKind;
use skein_model::note::ListingNote;
use skein_model::omission::{Omission, OmissionKind};
use skein_model::problem::{Code, Problem};
use skein_model::round::Partition;
use skein_model::source::SourceFiles;

use super::{MAX_PARTITION_COLUMNS, Partitions, Walk, path_below};
use crate::location::OrUnreadable;
use crate::location::names::{is_document, is_firehose_failures, is_value};
use crate::location::side_files::{ListedFile, SideFile};
use crate::location::tree::{FOLDER_MARK, Kind};

/// Snowflake unloads the rows whose `PARTITION BY` expression is null into this folder, however deep the other partitions are.
const SNOWFLAKE_NULLS: &str = "_NULL_";

impl Walk<'_> {
    /// The identity of the table's location, if that is a file.
    pub(super) fn single_file(&mut self) -> Option<Identity> {
        self.subfolders.folder_columns.as_ref()?;
        let found = self.roots.places().single_file(self.root).or_unreadable(self.root);
        found.map_err(|problem| self.findings.add(problem)).ok()?
    }

    pub(super) fn is_document(&self, name: &str) -> bool {
        self.subfolders.folder_columns.is_some() && is_document(name)
    }

    /// The partition column and value of a folder that is `depth` partition folders below the table's.
    pub(super) fn level(&self, name: &str, depth: usize) -> Option<Result<KeyValue, String>> {
        partitions::key_value(name)
            .or_else(|| partitions::key_value(&format!("{}={name}", self.implied_key(name, depth)?)))
    }

    /// The column of a folder whose name is only a value. Writers leave such a column out of the files.
    pub(super) fn implied_key(&self, name: &str, depth: usize) -> Option<String> {
        let named = self.subfolders.folder_columns.as_ref()?;
        if self.subfolders.all || name.starts_with('_') || name.contains('=') {
            return None;
        }
        let is_first = || depth == 0 && is_value(name) && !self.is_of_union(&self.root.join(name), name, &[]);
        let is_implied = (is_value(name) && self.listing.keys.first() == Some(&unnamed_key(0))) || is_first();
        let key = named.get(depth).cloned().or_else(|| is_implied.then(|| unnamed_key(depth)))?;
        (matches!(self.partitions, Partitions::FromFolders) || self.listing.keys.get(depth) == Some(&key))
            .then_some(key)
    }

    /// The `names` of a folder without folder markers and side files, which are entered in the findings.
    pub(super) fn without_side_files(
        &mut self,
        folder: &Path,
        mut names: Vec<OsString>,
        relative: &str,
    ) -> Vec<OsString> {
        names.retain(|name| {
            let Some(name) = name.to_str() else { return true };
            match self.take_side_file(folder, name, relative) {
                Ok(is_taken) => !is_taken,
                Err(problem) => {
                    self.findings.add(problem);
                    false
                }
            }
        });
        names
    }

    /// Returns whether the entry is a folder marker or a side file.
    fn take_side_file(&mut self, folder: &Path, name: &str, relative: &str) -> Result<bool, Problem> {
        let is_marker = name.ends_with(FOLDER_MARK);
        let may_be_side_file = self.subfolders.may_be_export
            && !self.reads_lists
            && !name.starts_with(['.', '_'])
            && SideFile::may_be_named(name);
        if self.is_refused || !(is_marker || may_be_side_file) {
            return Ok(false);
        }
        let path = folder.join(name);
        let Kind::File(identity) = self.tree.look(&path, self.roots)? else { return Ok(false) };
        if identity.bytes == 0 {
            self.empty_file(path_below(relative, name));
            return Ok(true);
        }
        let found = SideFile::at(self.roots.places(), &path).or_unreadable(&path)?;
        let Some(side_file) = found else { return Ok(false) };
        self.omit_unread(&path_below(relative, name), side_file.detail());
        self.findings.note(ListingNote::ReadAsExport);
        self.unloads.without_rows.insert(path_below(relative, name));
        match side_file {
            SideFile::RedshiftManifest(files) => self.unloads.manifests.push((path_below(relative, ""), files)),
            SideFile::Manifest(files) => self.unloads.add_outermost(path_below(relative, ""), files),
            SideFile::RdsReport(_) => self.refuse_databases(folder)?,
            SideFile::AthenaManifest | SideFile::AthenaMetadata => {}
        }
        Ok(true)
    }

    /// Refuses to merge the databases of the RDS export in `folder` into one table.
    fn refuse_databases(&mut self, folder: &Path) -> Result<(), Problem> {
        let names = self.tree.names(folder).or_unreadable(folder)?;
        let is_database = |name: &str| {
            !name.starts_with(['.', '_'])
                && !name.contains('=')
                && !is_value(name)
                && self.tree.is_folder(&folder.join(name))
        };
        if !names.iter().filter_map(|name| name.to_str()).any(is_database) {
            return Ok(());
        }
        self.is_refused = true;
        Err(Problem::new(
            Code::LayoutUnsupported,
            format!("{} is an RDS snapshot export, not a table", folder.display()),
            "each of its folders is a database",
            "Name that folder as the source, with --layout warehouse (a connection's `layout`)",
        ))
    }

    /// Walks or omits the entry `name` of the table's own folder, if an export has given it a meaning. Returns whether it has.
    pub(super) fn take_export_folder(&mut self, name: &str) -> bool {
        let is_special = name == SNOWFLAKE_NULLS || (is_firehose_failures(name) && !self.subfolders.all);
        if !is_special || !self.subfolders.may_be_export {
            return false;
        }
        let path = self.root.join(name);
        // The caller reports an entry that cannot be read.
        if !matches!(self.tree.look(&path, self.roots), Ok(Kind::Folder)) {
            return false;
        }
        if name == SNOWFLAKE_NULLS {
            self.findings.note(ListingNote::ReadAsExport);
            self.null_partition(&path).unwrap_or_else(|problem| self.findings.add(problem));
            return true;
        }
        // With named folder columns it can be a partition. Firehose's own partitions begin with a year.
        let is_beside_years = || {
            let names = self.tree.names(self.root).unwrap_or_default();
            let shown = names.iter().filter_map(|name| name.to_str()).filter(|name| !name.starts_with(['.', '_']));
            let mut others =
                shown.filter(|name| !is_firehose_failures(name) && self.tree.is_folder(&self.root.join(name)));
            others.clone().next().is_some() && others.all(|name| name.len() >= 4 && is_value(name))
        };
        let is_omitted = self.implied_key(name, 0).is_none() || is_beside_years();
        if is_omitted {
            self.findings.note(ListingNote::ReadAsExport);
            let why = "records that Firehose could NOT deliver; to keep them, move them out and copy them as a table";
            let omission = Omission::file(OmissionKind::UnreadFiles, &format!("{name}/")).with_detail(why);
            self.findings.omit(omission.losing(LossKind::LeftoverFiles));
        }
        is_omitted
    }

    fn null_partition(&mut self, path: &Path) -> Result<(), Problem> {
        if matches!(self.partitions, Partitions::FromFolders) {
            self.find_keys()?;
        }
        let mut values: Partition = vec![None; self.listing.keys.len()];
        if !self.belongs(&values, || SNOWFLAKE_NULLS.to_owned()) {
            return Ok(());
        }
        if !values.is_empty() && self.scope.skips(&values) {
            self.listing.skipped.push(values);
        } else {
            self.folder(path, SNOWFLAKE_NULLS, &mut values);
        }
        Ok(())
    }

    /// Takes the partition columns from the first partition's folders, which the walk may skip or reach only later.
    fn find_keys(&mut self) -> Result<(), Problem> {
        let mut folder = self.root.to_owned();
        for depth in 0..MAX_PARTITION_COLUMNS {
            let entries = self.roots.places().entries(&folder).or_unreadable(&folder)?;
            let first = entries.into_iter().filter(|entry| entry.folder).find_map(|entry| {
                let name = entry.name.to_str().filter(|name| !name.starts_with('.'))?;
                Some((self.level(name, depth)?.ok()?.key, entry.path))
            });
            let Some((key, path)) = first else { break };
            if self.listing.keys.len() == depth {
                self.listing.keys.push(key.to_lowercase());
            }
            folder = path;
        }
        Ok(())
    }

    pub(super) fn note_free_layout(&mut self) {
        if self.subfolders.folder_columns.is_some() && self.listing.keys.first() == Some(&unnamed_key(0)) {
            self.findings.note(ListingNote::UnnamedFolderColumns { columns: self.listing.keys.clone() });
        }
    }
}

fn unnamed_key(depth: usize) -> String {
    format!("dir{depth}")
}

/// The manifests of exports that a walk has met.
#[derive(Default)]
pub(super) struct UnloadManifests {
    /// The relative path of each one's folder, which is empty or ends with `/`, and the files that it lists.
    manifests: Vec<(String, Vec<ListedFile>)>,
    /// The folder of the last manifest that speaks for all folders below it.
    outermost: Option<String>,
    /// A manifest also lists other manifests and the parts without a byte, which are no data files.
    pub(super) without_rows: BTreeSet<String>,
    /// The relative paths of the entries that a window or a pattern leaves out, whose files are not missed.
    pub(super) unread: BTreeSet<String>,
}

/// How a table's files differ from its manifests.
pub(super) struct ManifestDifferences {
    /// The paths of the files that no manifest lists.
    pub(super) unlisted: BTreeSet<String>,
    /// The listed addresses that no file has.
    pub(super) missing: Vec<String>,
    pub(super) stated_rows: BTreeMap<String, u64>,
}

impl UnloadManifests {
    /// A report that is delivered again has a manifest in the folder of each version, and the current one above those. So a
    /// manifest below another does not count.
    fn add_outermost(&mut self, folder: String, files: Vec<ListedFile>) {
        if self.outermost.as_ref().is_none_or(|outer| *outer == folder || !folder.starts_with(outer)) {
            self.outermost = Some(folder.clone());
            self.manifests.push((folder, files));
        }
    }

    /// The reason for leaving out a file that no manifest lists. Published tables have recorded the one for Redshift.
    pub(super) fn why_unlisted(&self) -> &'static str {
        match self.outermost {
            Some(_) => "the export's manifest does not list them, so they may be older versions of the same rows",
            None => "Redshift's manifest does not list them",
        }
    }

    fn is_unread(&self, path: &str) -> bool {
        self.unread.contains(path) || path.match_indices('/').any(|(slash, _)| self.unread.contains(&path[..slash]))
    }

    /// Compares the sorted `files` with the manifests, if there are any.
    pub(super) fn compare(&self, files: &SourceFiles) -> Option<ManifestDifferences> {
        if self.manifests.is_empty() {
            return None;
        }
        let mut listed = BTreeSet::new();
        let mut missing = Vec::new();
        let mut stated_rows = BTreeMap::new();
        for (folder, entries) in &self.manifests {
            for ListedFile { address, rows } in entries {
                // The export may have been moved, so only the end of an address tells where its file is.
                let mut paths =
                    address.match_indices('/').map(|(slash, _)| format!("{folder}{}", &address[slash + 1..]));
                if paths.clone().any(|path| self.is_unread(&path)) {
                    continue;
                }
                let found = paths.find(|path| files.position_of(path).is_some() || self.without_rows.contains(path));
                // A file without a byte has lost the rows that the manifest counts.
                match found {
                    Some(path) if rows.unwrap_or(0) == 0 || files.position_of(&path).is_some() => {
                        stated_rows.extend(rows.map(|rows| (path.clone(), rows)));
                        listed.insert(path);
                    }
                    _ => missing.push(address.clone()),
                }
            }
        }
        let folders: BTreeSet<&Path> = self.manifests.iter().map(|(folder, _)| Path::new(folder)).collect();
        let has_manifest = |path: &str| Path::new(path).ancestors().any(|folder| folders.contains(folder));
        let unlisted = files.iter().map(|file| file.path).filter(|path| !listed.contains(path) && has_manifest(path));
        Some(ManifestDifferences { unlisted: unlisted.collect(), missing, stated_rows })
    }
}
