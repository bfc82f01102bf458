//! Walks a table's folder: data files with their partition values, and everything that does not fit the layout.
//!
//! In: a located folder, what is known of the partitions. Out: [`Listing`]. Not here: what is in the files.
//!
//! Names that begin with `_` or `.` are not data, whatever they are (`_SUCCESS`, `.part-0.crc`, `_temporary`). Some of them tell that
//! another format knows which files count (`marks`, `databricks`). Those that may hold rows are listed as omissions (`unread`).

pub(crate) mod beside;
mod coverage;
mod databricks;
pub(crate) mod described_partitions;
mod found;
mod free_layout;
mod leftovers;
mod lists;
mod marks;
mod placed;
pub(crate) mod transactional;
mod unions;
mod unread;
mod writers;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use skein_engine_formats::schema::partitions::{self, KeyValue};
use skein_engine_storage::fingerprint::Identity;
use skein_engine_storage::places::Entry;
use skein_model::note::ListingNote;
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_model::round::{Partition, PartitionScope, Writer};
use skein_model::transactional::AcidState;
use skein_model::types::DataType;

use super::description::known::keepers::ManagedFormat;
use super::description::metastore::PlacedPartition;
use super::description::own_format::OwnFormat;
use super::findings::Findings;
use super::location::names::is_of_explorer;
use super::location::tree::{Kind, Tree};
use super::location::{Located, Roots, unreadable};
use super::window::WindowFilter;
use coverage::ahead::{list_in_scope, will_open};
pub(crate) use found::{Found, FoundFiles};
use free_layout::UnloadManifests;
use leftovers::Leftovers;
pub(super) use leftovers::streaming::SINK_LOG;
use lists::Lists;
pub(super) use lists::manifest_text;
use transactional::AcidFiles;
pub(super) use unread::is_marker;

/// Most data files of a Hive table. Its owner holds their encoded list.
pub(super) const MAX_FILES: usize = 4_000_000;
/// Most data files of a table whose reader holds more than that list for each: an Iceberg, Delta, transactional or opaque table,
/// or one with symlink manifests.
pub(super) const MAX_DETAILED_FILES: usize = 1_000_000;
/// Most entries below a table's folder. Each data file may have a checksum file and a marker beside it.
pub(super) const MAX_OBJECTS: usize = 3 * MAX_FILES;
/// Most partition columns of a table without a description; folders deeper than this are no partitions.
const MAX_PARTITION_COLUMNS: usize = 32;

/// Deepest nesting of folders that are no partitions: a link may lead in a circle.
const MAX_SUBFOLDERS: usize = 32;

/// What is known of a table's partitions before its folder is walked.
#[derive(Debug)]
pub(super) enum Partitions<'a> {
    /// Nothing: keys are taken from the folders, values are strings.
    FromFolders,
    /// What a description tells.
    Described {
        /// Partition columns in the order of the folders.
        columns: Vec<(String, DataType)>,
        /// Partitions that exist; others on disk are not data. `None`: all on disk are.
        known: Option<HashSet<Vec<Option<String>>>>,
        /// Whether the files in the folders are lists of the data files.
        lists: bool,
    },
    /// What a metastore tells: each partition has a place.
    Placed {
        /// Partition columns in their order.
        columns: Vec<(String, DataType)>,
        /// All partitions.
        placed: Cow<'a, [PlacedPartition]>,
        /// Further ones that the metastore was not asked about, because they are outside the window.
        outside_window: &'a [Partition],
    },
}

/// Which files and folders of a table hold data, apart from its partitions.
#[derive(Debug, Clone, Default)]
pub(crate) struct Subfolders {
    /// All of them, at any depth.
    pub(crate) all: bool,
    /// Patterns of the files and folders that are left out.
    pub(crate) excluded: Vec<String>,
    /// The table's columns: a skewed table has a folder `column=value` for each frequent value.
    pub(crate) columns: Vec<String>,
    /// Present where the layout need not be Hive's: the columns of partition folders without a key, by depth.
    pub(crate) folder_columns: Option<Vec<String>>,
    /// Whether the side files and special folders of exports are recognised.
    pub(crate) may_be_export: bool,
    /// Whether an Iceberg table may share the table's folder, as after Spark's `migrate`. Only a comparison of a described
    /// table allows that, because a copy would miss the later changes of the Iceberg table.
    pub(crate) may_be_migrated: bool,
}

/// How much of a table a walk reads.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Coverage<'a> {
    pub(crate) scope: &'a PartitionScope,
    pub(crate) window: Option<&'a str>,
    /// Whether it searches for the signs of running jobs.
    pub(crate) finds_signs: bool,
    /// The walk ends with a refusal when it finds more data files.
    pub(crate) most_files: usize,
}

impl Coverage<'_> {
    /// Every partition, and no signs.
    pub(crate) const ALL: Coverage<'static> =
        Coverage { scope: &PartitionScope::All, window: None, finds_signs: false, most_files: MAX_FILES };
}

/// So many partitions of a store are listed together by their locations. For more, the names in the table's folder are listed.
const LISTED_BY_LOCATION: usize = 200;

/// The folder of a skewed table's other rows, in upper case.
const OF_OTHER_VALUES: &str = "HIVE_DEFAULT_LIST_BUCKETING_DIR_NAME";

/// The data files of a table.
#[derive(Debug, Default)]
pub(crate) struct Listing {
    /// Sorted by relative path.
    pub(super) files: FoundFiles,
    /// Names of the partition columns, in the order of the folders.
    pub(super) keys: Vec<String>,
    /// What else a transactional table has.
    pub(super) acid: AcidFiles,
    /// Partitions that exist outside of the scope.
    pub(super) skipped: Vec<Partition>,
    /// As in [`skein_model::round::SourceListing`].
    pub(super) outside_window: BTreeSet<Partition>,
    /// The same, if signs were searched for.
    pub(super) emptied: BTreeSet<Partition>,
    pub(super) writers: Vec<Writer>,
    pub(super) leftovers: Leftovers,
    /// The relative folder of each partition, if all subfolders are read.
    pub(super) folders: BTreeMap<Partition, String>,
}

/// Lists the data files under `table`, which is transactional if `acid` says what is committed.
pub(super) fn list(
    table: &Located,
    roots: &Roots,
    (partitions, coverage): (&Partitions<'_>, Coverage<'_>),
    subfolders: &Subfolders,
    acid: Option<&AcidState>,
    findings: &mut Findings,
) -> Listing {
    let keys = match partitions {
        Partitions::FromFolders => Vec::new(),
        Partitions::Described { columns, .. } | Partitions::Placed { columns, .. } => {
            columns.iter().map(|(name, _)| name.clone()).collect()
        }
    };
    if *coverage.scope == PartitionScope::NoFiles {
        return Listing { keys, ..Listing::default() };
    }
    let mut tree = match list_in_scope(&table.path, roots, partitions, coverage.scope) {
        Ok(tree) => tree,
        Err(error) => {
            findings.add(unreadable(&table.path, &error));
            return Listing { keys, ..Listing::default() };
        }
    };
    let mut side_files = tree.take_side_files();
    side_files.retain(|(path, _)| {
        will_open(path.strip_prefix(&table.path).unwrap_or(path), partitions, coverage, subfolders)
    });
    let roots =
        &roots.with_places(roots.places().reading(side_files.into_iter().map(|(path, bytes)| (path, Some(bytes)))));
    let mut walk = Walk {
        root: &table.path,
        tree,
        roots,
        partitions,
        subfolders,
        within_subfolder: 0,
        met_subfolder: None,
        acid,
        findings,
        listing: Listing { keys, files: FoundFiles::of(&table.path, []), ..Listing::default() },
        unassigned: None,
        acid_entries: BTreeMap::new(),
        files_found: 0,
        most_files: coverage.most_files,
        met: HashSet::new(),
        empty: None,
        unloads: UnloadManifests::default(),
        own: None,
        reads_lists: matches!(partitions, Partitions::Described { lists: true, .. }),
        lists: Lists::default(),
        is_refused: false,
        looked_at: BTreeSet::new(),
        scope: coverage.scope,
        window: coverage.window.map(|window| (window, WindowFilter::new(window))),
        signs: coverage.finds_signs.then(writers::Signs::default),
    };
    walk.look_around(&table.path);
    if let Partitions::Placed { placed, .. } = partitions {
        placed::walk(&mut walk, table, placed);
    } else if let Some(identity) = walk.single_file() {
        walk.file(table.path.clone(), table.path.display().to_string(), identity, &[]);
    } else if table.exists {
        walk.folder(&table.path, "", &mut Vec::new());
    }
    walk.finish()
}

const MOVE_IT_OUT: &str =
    "Move it out of the table's folder, name it in source.read.excludeFiles, or correct the table description";

fn misplaced(relative: &str, why: &str, next: &str) -> Problem {
    Problem::new(Code::PartitionLayout, format!("{relative:?} does not fit the table's layout"), why, next)
}

/// The path of the entry `name` in the folder at the `relative` path.
fn path_below(relative: &str, name: &str) -> String {
    if relative.is_empty() { name.to_owned() } else { format!("{relative}/{name}") }
}

struct Walk<'a> {
    root: &'a Path,
    /// What is below the folder that is walked.
    tree: Tree,
    roots: &'a Roots,
    partitions: &'a Partitions<'a>,
    subfolders: &'a Subfolders,
    /// How many folders that are no partitions are around the one that is walked, and the first that was met.
    within_subfolder: usize,
    met_subfolder: Option<String>,
    /// What is committed of a transactional table; none within a partition, where no further bases and deltas may be.
    acid: Option<&'a AcidState>,
    findings: &'a mut Findings,
    listing: Listing,
    /// Present within a base or a delta of a transactional table: its files, which may be data or deletes.
    unassigned: Option<Vec<Found>>,
    /// The entries of the next partitions of a transactional table in an object store.
    acid_entries: BTreeMap<PathBuf, std::io::Result<Vec<Entry>>>,
    files_found: usize,
    most_files: usize,
    /// Described partitions whose folder was met.
    met: HashSet<Vec<Option<String>>>,
    /// The first file without a byte, and the number of such files.
    empty: Option<(String, usize)>,
    unloads: UnloadManifests,
    /// The format of the partition that is walked, where that is not the table's.
    own: Option<Arc<OwnFormat>>,
    /// Whether the files in the folders are lists of data files.
    reads_lists: bool,
    /// What was found through them.
    lists: Lists,
    /// Whether the table is too large, or another format knows which files count. The walk then ends without files.
    is_refused: bool,
    /// Folders around the table and its partitions that were searched for marks, and whether for those of all formats.
    looked_at: BTreeSet<(PathBuf, bool)>,
    scope: &'a PartitionScope,
    window: Option<(&'a str, WindowFilter<'a>)>,
    signs: Option<writers::Signs>,
}

impl Walk<'_> {
    fn folder(&mut self, folder: &Path, relative: &str, values: &mut Vec<Option<String>>) {
        if self.is_outside_window(values) {
            self.unloads.unread.insert(relative.to_owned());
            return;
        }
        let names = match self.tree.open(self.roots.places(), folder).and_then(|()| self.tree.names(folder)) {
            Ok(names) => names,
            Err(error) => return self.findings.add(unreadable(folder, &error)),
        };
        let names = self.without_migrated_table(folder, names);
        if self.is_kept(folder, &names) {
            return;
        }
        let names = self.without_side_files(folder, names, relative);
        if let Some(signs) = &mut self.signs {
            signs.folders.insert(values.clone());
        }
        let is_partition = values.len() == self.listing.keys.len();
        if is_partition && self.subfolders.all {
            self.listing.folders.entry(values.clone()).or_insert_with(|| relative.to_owned());
        }
        let Some(state) = self.acid.take_if(|_| is_partition) else {
            self.entries(folder, names, relative, values);
            return self.tree.release(folder);
        };
        if let Err(problem) = self.transactional(state, folder, names, relative, values) {
            self.findings.add(problem);
        }
        self.acid = Some(state);
    }

    fn entries(&mut self, folder: &Path, names: Vec<OsString>, relative: &str, values: &mut Vec<Option<String>>) {
        for name in self.committed(folder, names, relative) {
            if self.is_refused {
                return;
            }
            let Some(name) = name.to_str() else {
                self.findings.problem(
                    Code::SourceUnreadable,
                    format!("{} has a name that is not UTF-8", folder.join(&name).display()),
                    "a plan can only hold UTF-8 names",
                    "Rename it",
                );
                continue;
            };
            let path = folder.join(name);
            let below = path_below(relative, name);
            if self.excludes(&path, &below)
                || (relative.is_empty() && self.take_export_folder(name))
                || self.skips(folder, name, values)
            {
                continue;
            }
            self.note_sign(&path, name, values);
            // A partition's key may begin with `_`; nothing else that does is data.
            let key = name.starts_with('_') && name.contains('=') && self.tree.is_folder(&path);
            if name.starts_with('.') || (name.starts_with('_') && !key) {
                self.omit_hidden(&path, name, &below);
                continue;
            }
            if self.is_upload(&path, name) {
                self.omit_upload(&below);
                continue;
            }
            match self.tree.look(&path, self.roots) {
                Ok(Kind::Folder) => self.subfolder(&path, name, &below, values),
                Ok(Kind::File(_)) if is_of_explorer(name) && matches!(self.partitions, Partitions::FromFolders) => {
                    self.omit_unread(&below, "hidden files of Windows Explorer");
                }
                Ok(Kind::File(_)) if self.is_document(name) => self.omit_unread(&below, "documents or code"),
                Ok(Kind::File(identity)) if self.reads_lists => self.list(&path, &below, &identity, values),
                Ok(Kind::File(identity)) => self.file(path, below, identity, values),
                Ok(Kind::Other) => self.layout(&below, "it is neither a file nor a folder"),
                Err(problem) => self.findings.add(problem),
            }
        }
    }

    /// Whether `name` is the folder of a partition outside of the scope. `key=value` is judged by its name alone, which costs no call.
    fn skips(&mut self, folder: &Path, name: &str, values: &[Option<String>]) -> bool {
        if *self.scope == PartitionScope::All || name.starts_with('.') || self.within_subfolder > 0 {
            return false;
        }
        let Some(Ok(level)) = self.level(name, values.len()) else { return false };
        if !name.contains('=') && !self.tree.is_folder(&folder.join(name)) {
            return false;
        }
        let partition: Partition = values.iter().cloned().chain([level.value]).collect();
        if !self.scope.skips(&partition) {
            return false;
        }
        let root = self.root;
        if self.belongs(&partition, || folder.strip_prefix(root).unwrap_or(folder).join(name).display().to_string()) {
            self.listing.skipped.push(partition);
        }
        true
    }

    fn subfolder(&mut self, path: &Path, name: &str, relative: &str, values: &mut Vec<Option<String>>) {
        if let Some(keeper) = ManagedFormat::of_folder(name) {
            return self.keep(&keeper, &format!("{relative} is a folder of theirs"));
        }
        if self.implied_key(name, values.len()).is_none() && self.is_of_union(path, name, values) {
            return self.folder(path, relative, values);
        }
        if self.holds_data(path, name, values) {
            self.met_subfolder.get_or_insert_with(|| relative.to_owned());
            self.within_subfolder += 1;
            if self.within_subfolder > MAX_SUBFOLDERS {
                self.layout(relative, &format!("it is more than {MAX_SUBFOLDERS} folders deep"));
            } else {
                self.folder(path, relative, values);
            }
            self.within_subfolder -= 1;
            return;
        }
        let KeyValue { key, value } = match self.level(name, values.len()) {
            Some(Ok(key_value)) => key_value,
            Some(Err(why)) => return self.layout(relative, &why),
            None => {
                let problem = misplaced(
                    relative,
                    "a folder within a table must be a partition, key=value; Hive's versions do not agree on the rows of others",
                    "If its rows belong to the table, set subfolders in source.read of the policy; if not, move the folder elsewhere",
                );
                return self.findings.add(problem.with_kind(ProblemKind::Subfolder));
            }
        };
        let depth = values.len();
        let open = matches!(self.partitions, Partitions::FromFolders) && depth < MAX_PARTITION_COLUMNS;
        match self.listing.keys.get(depth) {
            Some(expected) if skein_engine_rows::types::is_same_name(expected, &key) => {}
            Some(expected) => {
                let why = format!("a folder of partition column {expected:?} is expected here, not of {key:?}");
                return self.layout(relative, &why);
            }
            // The first path that is walked to its end names the columns; all others must agree.
            None if open => self.listing.keys.push(key.to_lowercase()),
            None => {
                let why = "the table has no partition column for this folder; if its rows belong to the table, set subfolders in source.read of the policy";
                return self.findings.add(misplaced(relative, why, MOVE_IT_OUT).with_kind(ProblemKind::Subfolder));
            }
        }
        if let Partitions::Described { columns, .. } = self.partitions {
            let data_type = &columns[depth].1;
            if !partitions::is_valid(value.as_deref(), data_type) {
                let why = format!(
                    "{:?} is not a valid {data_type}, which partition column {key:?} is",
                    value.unwrap_or_default()
                );
                return self.layout(relative, &why);
            }
        }
        values.push(value);
        if self.belongs(values, || relative.to_owned()) {
            self.folder(path, relative, values);
        }
        values.pop();
    }

    /// Whether the folder `name` is no partition, and its files belong to the one around it.
    fn holds_data(&self, path: &Path, name: &str, values: &[Option<String>]) -> bool {
        if matches!(self.partitions, Partitions::FromFolders) {
            return self.subfolders.all && (self.within_subfolder > 0 || !name.contains('='));
        }
        let is_column =
            |(key, _): (&str, &str)| self.subfolders.columns.iter().any(|column| column.eq_ignore_ascii_case(key));
        let is_skewed = || {
            name.eq_ignore_ascii_case(OF_OTHER_VALUES)
                || (name.split_once('=').is_some_and(is_column)
                    && (self.within_subfolder > 0 || self.tree.is_folder(&path.with_file_name(OF_OTHER_VALUES))))
        };
        values.len() == self.listing.keys.len() && (self.subfolders.all || is_skewed())
    }

    /// Whether a partition's folder holds data by the description.
    fn belongs(&mut self, values: &[Option<String>], relative: impl FnOnce() -> String) -> bool {
        let Partitions::Described { columns, known: Some(known), .. } = self.partitions else { return true };
        if values.len() < columns.len() {
            return true;
        }
        if known.contains(values) {
            self.met.insert(values.to_vec());
            return true;
        }
        let why = "partition folders that are not in the table description, so Hive does not show their rows";
        self.omit_unread(&format!("{}/", relative()), why);
        false
    }

    fn file(&mut self, path: PathBuf, relative: String, identity: Identity, values: &[Option<String>]) {
        if let Partitions::Described { columns, .. } = self.partitions
            && values.len() != columns.len()
        {
            return self.layout(
                &relative,
                &format!("data files lie below {} partition folders, not {}", columns.len(), values.len()),
            );
        }
        if identity.bytes == 0 {
            // Hive ends a job without rows with such a file.
            if let Some(signs) = &mut self.signs {
                signs.finished.insert(values.to_vec());
            }
            if self.subfolders.may_be_export {
                self.unloads.without_rows.insert(relative.clone());
            }
            return self.empty_file(relative);
        }
        let is_detailed = self.unassigned.is_some() || self.reads_lists;
        let limit = if is_detailed { self.most_files.min(MAX_DETAILED_FILES) } else { self.most_files };
        self.files_found += 1;
        if self.files_found > limit {
            if !std::mem::replace(&mut self.is_refused, true) {
                self.findings.problem(
                    Code::LayoutUnsupported,
                    format!("The table has more than {limit} data files"),
                    "a plan would not fit into memory",
                    "Merge small files, or migrate the table in parts",
                );
            }
            return;
        }
        if let Some(own) = &self.own {
            self.listing.files.own_formats.insert(values.to_vec(), Arc::clone(own));
        }
        let found = Found { relative, path, identity, partition: values.to_vec() };
        match &mut self.unassigned {
            Some(unassigned) => unassigned.push(found),
            None => self.listing.files.push(found),
        }
    }

    fn layout(&mut self, relative: &str, why: &str) {
        self.findings.add(misplaced(relative, why, MOVE_IT_OUT));
    }

    fn finish(mut self) -> Listing {
        let missing_folders = match self.partitions {
            Partitions::Described { known: Some(known), .. } => {
                known.iter().filter(|one| !self.met.contains(*one) && !self.touches_outside(one)).count()
            }
            _ => 0,
        };
        self.finish_window();
        if self.is_refused {
            return Listing { keys: self.listing.keys, ..Listing::default() };
        }
        let signs = self.signs.take();
        let notes_missing = signs.is_none() && *self.scope == PartitionScope::All;
        if let Some(signs) = signs {
            signs.tell(&mut self.listing);
        }
        let depth = self.listing.keys.len();
        let files = &self.listing.files.list;
        for position in (0..files.len()).filter(|position| files.partition_at(*position).len() != depth) {
            let why = format!("other data files lie below {depth} partition folders");
            self.findings.add(misplaced(&files.at(position).path, &why, MOVE_IT_OUT));
        }
        self.note_free_layout();
        if let Some(note) = self.lists.note() {
            self.findings.note(note);
        }
        self.omit_leftovers(notes_missing);
        if let Some(first) = &self.met_subfolder {
            self.findings.note(ListingNote::SubfoldersRead { first_folder: first.clone() });
        }
        if let Some((first_file, files)) = self.empty {
            self.findings.note(ListingNote::EmptyFiles { files, first_file });
        }
        if missing_folders > 0 {
            self.findings.note(ListingNote::DescribedPartitionsWithoutFolder {
                partitions: missing_folders,
                location: self.root.display().to_string(),
            });
        }
        self.listing
    }
}

#[cfg(test)]
mod tests;
