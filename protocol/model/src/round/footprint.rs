//! The storage that tables occupy: the files that a removal would delete, and the tables that use a location.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::FileId;
use crate::connection::{is_hdfs, is_object};
use crate::ids::{ConnectionName, TableName, TableUuid};
use crate::problem::Problem;
use crate::source::{SourceFile, SourceFiles};

/// The longest name of a folder on a disk or on HDFS.
const MAX_NAME_BYTES: usize = 255;

/// The hidden folder into which the folder or file at `location` is moved when it is set aside. Both have the same parent, so
/// the move is one rename. `None` for an object store, which cannot rename, and for a root or a name that is too long.
#[must_use]
pub fn set_aside_folder(location: &str) -> Option<String> {
    let (parent, name) = location.trim_end_matches('/').rsplit_once('/')?;
    let hidden = set_aside_name(name);
    let can_rename = is_hdfs(location) || !is_object(location);
    let is_root = parent.ends_with(":/");
    (can_rename && !is_root && hidden.len() <= MAX_NAME_BYTES).then(|| format!("{parent}/{hidden}"))
}

/// Hive, Spark, Trino and Skein skip a name that begins with a dot. Without `=`, no tool takes the folder for a partition.
fn set_aside_name(name: &str) -> String {
    format!(".{}.skein-retired", name.replace('=', "_"))
}

/// A location in the form in which two are compared. Locations that may be the same have the same key: it leaves out
/// HDFS's name node and Azure's account, because each has several spellings. Links are resolved before a key is made.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LocationKey(String);

impl LocationKey {
    /// The key of an absolute path or a URI.
    #[must_use]
    pub fn of(location: &str) -> Self {
        let (scheme, rest) = match location.split_once(':') {
            Some(parts) if !location.starts_with('/') => parts,
            _ => ("file", location),
        };
        let (authority, path) = match rest.strip_prefix("//") {
            Some(rest) if !location.starts_with('/') => rest.split_once('/').unwrap_or((rest, "")),
            _ => ("", rest),
        };
        let root = match scheme.to_ascii_lowercase().as_str() {
            "file" => "file:".to_owned(),
            "hdfs" | "webhdfs" | "swebhdfs" => "hdfs:".to_owned(),
            "s3" | "s3a" | "s3n" => format!("s3:{}", authority.rsplit('@').next().unwrap_or(authority)),
            "az" | "azure" | "abfs" | "abfss" | "wasb" | "wasbs" => {
                format!("az:{}", authority.split('@').next().unwrap_or(authority))
            }
            other => format!("{other}:{authority}"),
        };
        let mut parts = vec![root.as_str()];
        for part in path.split('/') {
            match part {
                "" | "." => {}
                ".." => parts.truncate((parts.len() - 1).max(1)),
                name => parts.push(name),
            }
        }
        Self(parts.join("/") + "/")
    }

    /// The key of a path below this folder.
    #[must_use]
    pub fn join(&self, path: &str) -> Self {
        Self(format!("{}{path}/", self.0))
    }

    /// Its last part.
    #[must_use]
    pub fn name(&self) -> &str {
        self.0.rsplit('/').nth(1).unwrap_or_default()
    }

    /// The folder around it. A root is its own parent.
    #[must_use]
    pub fn parent(&self) -> Self {
        self.0.rmatch_indices('/').nth(1).map_or_else(|| self.clone(), |(end, _)| Self(self.0[..=end].to_owned()))
    }

    /// Whether it is one of `folders`, or is inside one.
    #[must_use]
    pub fn is_within(&self, folders: &BTreeSet<Self>) -> bool {
        self.ancestors().any(|key| folders.contains(key))
    }

    /// The values at this location, inside it, and at the folders around it.
    pub fn related<'a, T>(&'a self, values: &'a BTreeMap<Self, T>) -> impl Iterator<Item = &'a T> {
        let inside = values.range::<Self, _>(self..).take_while(|(key, _)| key.0.starts_with(&self.0));
        self.ancestors().filter_map(|key| values.get(key)).chain(inside.map(|(_, value)| value))
    }

    /// The keys from its root down to itself.
    fn ancestors(&self) -> impl Iterator<Item = &str> {
        self.0.match_indices('/').map(|(end, _)| &self.0[..=end])
    }

    /// Whether one of `locations` is this folder, or is inside it.
    #[must_use]
    pub fn encloses_any(&self, locations: &BTreeSet<Self>) -> bool {
        locations.range::<Self, _>(self..).next().is_some_and(|next| next.0.starts_with(&self.0))
    }
}

impl std::borrow::Borrow<str> for LocationKey {
    fn borrow(&self) -> &str {
        &self.0
    }
}

/// Asks for every file in a source's folders, whether or not its table shows it.
#[derive(Debug, Clone)]
pub struct ContentsRequest {
    /// Source connection.
    pub connection: ConnectionName,
    /// The source's name now. It may have been dropped.
    pub dataset: TableName,
    /// Its folder when it was migrated.
    pub location: String,
    /// Further folders that it is known to have had.
    pub folders: Vec<String>,
    /// Whether Spark has read it, so that its listings have pseudo files.
    pub is_opaque: bool,
    /// A listing that the caller needs too. It may be made from the same answers of the store and the metastore.
    pub listing: Option<super::ListRequest>,
}

/// The folders of a source, and their files.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SourceContents {
    /// Whether the connection has a table of the source's name and kind.
    pub has_table: bool,
    /// Its entry, if a Hive Metastore has just described it. Otherwise the caller must ask for it separately.
    pub entry: Option<super::SourceEntry>,
    /// Whether the connection's `locations` has it read from a copy.
    pub is_relocated: bool,
    /// The folders of the table and its partitions. None is inside another.
    pub folders: Vec<SourceFolder>,
    /// The files below them, links not followed. Empty for an Iceberg table, whose purge deletes only the files that it names.
    pub files: StoredFiles,
    /// For each pseudo file, the stored files that are known to be the table's. It may stand for further ones.
    pub members: BTreeMap<FileId, Vec<FileId>>,
    /// Of an Iceberg table: the `folders` that are outside of the table's own location.
    pub outside_folders: Vec<String>,
    /// Those of them that the table does not write to, so that their files were imported, as by `add_files`.
    pub imported_folders: Vec<String>,
    /// Whether it is an Iceberg table with `gc.enabled=false`, which declares that its files may belong to other tables.
    pub is_gc_disabled: bool,
    /// Whether it is an Iceberg table that was made from the files of another table in the same folder, as by `migrate`.
    pub is_migrated_in_place: bool,
    /// The answer to [`ContentsRequest::listing`]. If it is absent, the caller must ask for it separately.
    pub listing: Option<super::SourceListing>,
}

impl SourceContents {
    /// Whether the table is still there to be listed.
    #[must_use]
    pub fn can_be_listed(&self) -> bool {
        self.has_table && !self.is_set_aside()
    }

    /// The keys of its folders, and of the hidden folders in which they are set aside.
    #[must_use]
    pub fn folder_keys(&self) -> BTreeSet<LocationKey> {
        let set_aside = self.folders.iter().filter(|folder| folder.is_set_aside);
        let hidden = set_aside.map(|folder| folder.key.parent().join(&set_aside_name(folder.key.name())));
        self.folders.iter().map(|folder| folder.key.clone()).chain(hidden).collect()
    }

    /// Whether a folder is set aside and no folder is in its place, so that the table's readers find no files.
    #[must_use]
    pub fn is_set_aside(&self) -> bool {
        self.folders.iter().any(|folder| folder.is_set_aside) && !self.folders.iter().any(|folder| folder.exists)
    }
}

/// A folder that was listed, or the only file of a table.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceFolder {
    /// Its location, links resolved.
    pub location: String,
    /// Its key.
    pub key: LocationKey,
    /// Whether there is anything at `location`.
    pub exists: bool,
    /// Whether its [`set_aside_folder`] exists. The files in there are listed too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_set_aside: bool,
    /// If the location is one file: an id that the file keeps when it is renamed, unlike its [`StoredFile::id`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub single_file: Option<FileId>,
}

impl SourceFolder {
    /// A folder that is in its place.
    #[must_use]
    pub fn existing(location: String, key: LocationKey) -> Self {
        Self { location, key, exists: true, is_set_aside: false, single_file: None }
    }
}

/// A file in a source's folder.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredFile {
    /// Its key.
    pub key: LocationKey,
    /// Its path below the folder.
    pub path: String,
    /// The id that a listing of the table gives it.
    pub id: FileId,
    /// Length in bytes.
    pub bytes: u64,
    /// When it was last written or, where the file system tells, moved. Milliseconds since 1970.
    pub changed_at: u64,
    /// Whether it holds no current rows: a symlink manifest, a side file of an export, or a part of a Delta table's log or history.
    pub is_manifest: bool,
}

/// A list of stored files, of which there may be millions. It borrows the encoding of [`SourceFiles`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StoredFiles(SourceFiles);

impl StoredFiles {
    /// Adds a file at the end.
    pub fn push(&mut self, file: StoredFile) {
        let StoredFile { key: LocationKey(key), path, id, bytes, changed_at, is_manifest } = file;
        // A key nearly always ends with the path, and then only the path's start in the key is kept.
        let path_start =
            key.strip_suffix('/').and_then(|key| key.strip_suffix(&path)).map(|folder| folder.len() as u64);
        self.0.push(SourceFile {
            path: key,
            bytes,
            modified_nanos: changed_at,
            version: if path_start.is_some() { String::new() } else { path },
            partition: Vec::new(),
            rows: path_start,
            row_groups: vec![id, is_manifest.into()],
            borders: Vec::new(),
            deleted: None,
        });
    }

    /// Decodes the files one after the other.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = StoredFile> {
        self.0.iter().map(|file| StoredFile {
            path: file.rows.map_or(file.version, |start| file.path[start as usize..file.path.len() - 1].to_owned()),
            key: LocationKey(file.path),
            id: file.row_groups[0],
            bytes: file.bytes,
            changed_at: file.modified_nanos,
            is_manifest: file.row_groups[1] == 1,
        })
    }

    /// Sorts the files by their keys.
    pub fn sort(&mut self) {
        self.0.sort_by_path();
    }
}

impl FromIterator<StoredFile> for StoredFiles {
    fn from_iter<I: IntoIterator<Item = StoredFile>>(files: I) -> Self {
        let mut list = Self::default();
        files.into_iter().for_each(|file| list.push(file));
        list
    }
}

/// How a table uses a location.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum LocationUse {
    /// It is the folder of the table or of a partition.
    Folder,
    /// It is a link on the way to the table's files, or the target of one.
    Link,
    /// The table names files directly in this folder.
    Files,
    /// A tag or a branch of the table does.
    Reference,
}

/// The locations that one table uses.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TableFootprint {
    /// Its name.
    pub name: TableName,
    /// Identifies the metastore or description that has it. Absent for a table that is only a folder.
    pub catalog: Option<String>,
    /// Its uuid, if it is an Iceberg table.
    pub uuid: Option<TableUuid>,
    /// Its own folder, if the connection is a folder, a metastore or Glue.
    pub folder: Option<LocationKey>,
    /// The Iceberg metadata files that are current, or may be.
    pub metadata_files: BTreeSet<LocationKey>,
    /// The locations.
    pub uses: BTreeSet<(LocationUse, LocationKey)>,
    /// Why there may be further ones.
    pub problem: Option<Problem>,
}

/// An Iceberg table as its readers find it, whatever its owners have done to it.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct LiveTable {
    /// Its uuid; nil if its name points at no Iceberg metadata.
    pub uuid: TableUuid,
    /// The metadata file that its name points at.
    pub metadata_location: String,
    /// The field ids of its columns.
    pub columns: BTreeSet<i32>,
    /// The data and delete files of its current snapshot.
    pub files: Vec<LocationKey>,
    /// The rows of its data files by [partition](super::TargetFile::partition). Absent if some have another partitioning
    /// than Skein gave the table.
    pub partitions: Option<BTreeMap<String, u64>>,
    /// The partitions that have delete files, and so fewer rows than `partitions` says. `None` stands for delete files
    /// of another partition spec, which may apply to any partition.
    pub partitions_with_deletes: BTreeSet<Option<String>>,
    /// Its files that are missing or have another length, and its metadata that cannot be parsed.
    pub damaged: Vec<String>,
    /// Whether its current snapshot is known not to descend from the one that was handed over.
    pub is_rolled_back: bool,
}

impl LiveTable {
    /// A table without columns and files.
    #[must_use]
    pub fn empty(uuid: TableUuid) -> Self {
        Self { uuid, ..Self::default() }
    }
}
