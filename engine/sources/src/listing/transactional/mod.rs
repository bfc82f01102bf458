//! The files of a transactional table's partition: those of the folders that `choice` selects.
//!
//! In: a partition's folder, what is committed. Out: data files as of any table, and [`AcidFiles`]. Not here: what is in the files.

mod choice;

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::io;
use std::path::Path;

use skein_model::connection::is_hdfs;
use skein_model::problem::{Code, Problem};
use skein_model::transactional::{AcidState, BucketFile, Folder, FolderKind};

use self::choice::{Uncertain, choose};
use super::{Found, Walk, path_below};
use crate::description::known::keepers::COPY_TO_PLAIN;
use crate::location::tree::Tree;
use crate::location::{OrUnreadable, unreadable};

/// The file in which a base says how it came about, and its greatest length: it has two short fields.
const BASE_METADATA: &str = "_metadata_acid";
const MAX_METADATA_BYTES: u64 = 4_096;
/// Ending of the files in which a streaming writer says how much of a data file is complete.
const SIDE_FILE: &str = "_flush_length";

/// What a transactional table has beside its data files.
#[derive(Debug, Default)]
pub(crate) struct AcidFiles {
    /// Files of delete events, by their paths.
    pub(crate) deletes: BTreeMap<String, Found>,
    /// What each data file and delete file is, by its path; empty for an insert-only table.
    pub(crate) roles: BTreeMap<String, Role>,
    /// The transactions that folders are named after.
    pub(crate) transactions: BTreeSet<u64>,
    /// Folders that are left out because they are not committed.
    pub(crate) uncommitted: Vec<String>,
}

/// What the names of a file and its folder say.
#[derive(Debug)]
pub(crate) struct Role {
    /// None for a file from before the table was transactional.
    pub(crate) folder: Option<Folder>,
    pub(crate) file: BucketFile,
}

/// The refusal of a transactional table for what lies at `place`.
pub(crate) fn refusal(place: &str, why: impl Into<String>, next: &str) -> Problem {
    Problem::new(Code::LayoutUnsupported, format!("The transactional table cannot be read at {place:?}"), why, next)
}

impl Walk<'_> {
    /// Lists the partition in `path`, which has `names`.
    pub(super) fn transactional(
        &mut self,
        state: &AcidState,
        path: &Path,
        names: Vec<OsString>,
        relative: &str,
        values: &mut Vec<Option<String>>,
    ) -> Result<(), Problem> {
        let folders = self.acid_folders(state, path, &names)?;
        let choice = choose(&folders, state).map_err(|uncertain| {
            let next = match uncertain {
                Uncertain::BaseTooNew(_) => {
                    "Retry; if it stays so, check that the files and the metastore are of one cluster"
                }
                Uncertain::Overlap(..) => COPY_TO_PLAIN,
            };
            refusal(&path.to_string_lossy(), uncertain.to_string(), next)
        })?;
        let acid = &mut self.listing.acid;
        acid.transactions.extend(folders.iter().map(|folder| folder.transaction));
        acid.uncommitted.extend(choice.uncommitted.iter().map(|folder| path_below(relative, &folder.name)));
        let originals: Vec<OsString> = names.into_iter().filter(|name| folder_named(name).is_none()).collect();
        let is_reserved =
            |name: &&str| ["base_", "delta_", "delete_delta_"].iter().any(|start| name.starts_with(start));
        let mut reserved = originals.iter().filter_map(|name| name.to_str()).filter(is_reserved);
        if let Some(name) = reserved.find(|name| self.tree.is_folder(&path.join(name))) {
            let why = "its name begins as that of a base or a delta, and does not go on with write ids";
            return Err(refusal(
                &path_below(relative, name),
                why,
                "Move it out of the table's folder if Hive did not write it",
            ));
        }
        if choice.base.is_none() {
            let files = self.unassigned_files(path, originals, relative, values);
            if let Some(found) = files.first().filter(|_| state.insert_only) {
                let why = "the table is insert-only, and the file lies outside of its bases and deltas; Hive shows its rows only \
                           with hive.mm.allow.originals, which the metastore does not tell";
                let next = "If Hive does not show its rows, move it out of the table's folder; if it does, INSERT the table's rows \
                            INTO an external table in Hive, and migrate that one";
                return Err(refusal(&found.relative, why, next));
            }
            self.assign_roles(state, None, files)?;
        }
        for folder in choice.base.into_iter().chain(choice.deltas) {
            let (path, relative) = (path.join(&folder.name), path_below(relative, &folder.name));
            let names = self.tree.open(self.roots.places(), &path).and_then(|()| self.tree.names(&path));
            let names = names.or_unreadable(&path)?;
            if names.iter().any(|name| name.to_string_lossy().ends_with(SIDE_FILE)) {
                let why =
                    format!("it has a side file (…{SIDE_FILE}), so a streaming writer has not closed its data files");
                let next = "Stop the writer, run ALTER TABLE … COMPACT 'major' in Hive, and retry";
                return Err(refusal(&relative, why, next));
            }
            if state.insert_only && folder.kind == FolderKind::DeleteDelta {
                return Err(refusal(&relative, "it holds deletes, and the table is insert-only", COPY_TO_PLAIN));
            }
            let files = self.unassigned_files(&path, names, &relative, values);
            self.assign_roles(state, Some(folder), files)?;
        }
        Ok(())
    }

    /// The bases and deltas in `path`.
    fn acid_folders(&mut self, state: &AcidState, path: &Path, names: &[OsString]) -> Result<Vec<Folder>, Problem> {
        let mut names: BTreeSet<OsString> = names.iter().cloned().collect();
        if matches!(self.tree, Tree::Store(_)) && !path.to_str().is_some_and(is_hdfs) {
            // An object store's list of files does not show an empty base, which hides all earlier rows.
            let entries = self.acid_entries.remove(path).unwrap_or_else(|| self.roots.places().entries(path));
            let entries = entries.or_unreadable(path)?;
            names.extend(entries.into_iter().map(|entry| entry.name));
        }
        let mut folders: Vec<Folder> = names.iter().filter_map(folder_named).collect();
        for folder in &mut folders {
            let path = path.join(&folder.name);
            if matches!(self.tree, Tree::Disk) {
                // A link must not lead out of the allowed roots.
                self.tree.look(&path, self.roots)?;
            }
            // Where all of its writes are committed, a base counts however it came about.
            if folder.kind == FolderKind::Base && !folder.compacted && !state.write_ids.has_all(&folder.writes) {
                folder.compacted = self.says_compacted(&path.join(BASE_METADATA))?;
            }
        }
        Ok(folders)
    }

    fn says_compacted(&self, path: &Path) -> Result<bool, Problem> {
        let (places, failed) = (self.roots.places(), |error: io::Error| unreadable(path, &error));
        let bytes = match places.identity(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
            identity => identity.map_err(failed)?.bytes,
        };
        self.tree.look(path, self.roots)?;
        let text =
            if (1..=MAX_METADATA_BYTES).contains(&bytes) { places.read(path).map_err(failed)? } else { Vec::new() };
        let metadata: serde_json::Value = serde_json::from_slice(&text).unwrap_or_default();
        match metadata["dataFormat"].as_str() {
            Some(format) if metadata["thisFileVersion"] == "0" => Ok(format.eq_ignore_ascii_case("compacted")),
            _ => {
                let why = "it is not JSON with a dataFormat and thisFileVersion 0";
                Err(refusal(&path.to_string_lossy(), why, "Restore the file from its origin"))
            }
        }
    }

    /// Walks the entries `names` of a folder, and returns the files instead of listing them.
    fn unassigned_files(
        &mut self,
        path: &Path,
        names: Vec<OsString>,
        relative: &str,
        values: &mut Vec<Option<String>>,
    ) -> Vec<Found> {
        self.unassigned = Some(Vec::new());
        self.entries(path, names, relative, values);
        self.unassigned.take().unwrap_or_default()
    }

    /// Lists the `files` of `folder` as data files or delete files, and notes what they are.
    fn assign_roles(&mut self, state: &AcidState, folder: Option<&Folder>, files: Vec<Found>) -> Result<(), Problem> {
        if state.insert_only {
            files.into_iter().for_each(|found| self.listing.files.push(found));
            return Ok(());
        }
        let mut buckets = BTreeSet::new();
        let mut holds_events = None;
        for found in files {
            let refused = |why: &str| refusal(&found.relative, why, COPY_TO_PLAIN);
            let file = bucket_file(&found.relative, folder).map_err(refused)?;
            if *holds_events.get_or_insert(file.events) != file.events {
                return Err(refused("its folder has files with row ids and files without; one kind is expected"));
            }
            if file.events && !buckets.insert(file.bucket) {
                return Err(refused("its folder has a second file of this bucket, as a failed attempt leaves one"));
            }
            self.listing.acid.roles.insert(found.relative.clone(), Role { folder: folder.cloned(), file });
            if folder.is_some_and(|folder| folder.kind == FolderKind::DeleteDelta) {
                self.listing.acid.deletes.insert(found.relative.clone(), found);
            } else {
                self.listing.files.push(found);
            }
        }
        Ok(())
    }
}

fn folder_named(name: impl AsRef<std::ffi::OsStr>) -> Option<Folder> {
    Folder::named(name.as_ref().to_str()?)
}

/// What the file at `relative` is, if Hive puts such a file there.
fn bucket_file(relative: &str, folder: Option<&Folder>) -> Result<BucketFile, &'static str> {
    let mut names = relative.rsplit('/');
    let file = names.next().and_then(BucketFile::named);
    let file = file.ok_or("its name has no bucket; a name like bucket_00000 or 000000_0 is expected")?;
    let Some(folder) = folder else {
        return if file.events { Err("a bucket file is expected within a base or a delta") } else { Ok(file) };
    };
    if names.next() != Some(folder.name.as_str()) {
        return Err("files are expected right in a base or a delta, not in a folder below");
    }
    let may_be_loaded = match folder.kind {
        FolderKind::Base => !folder.compacted,
        FolderKind::Delta => folder.writes.start() == folder.writes.end(),
        FolderKind::DeleteDelta => false,
    };
    if file.events || may_be_loaded { Ok(file) } else { Err("only names like bucket_00000 are expected in its folder") }
}
