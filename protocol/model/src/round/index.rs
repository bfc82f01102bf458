//! The entries of a published table's index. Most say that some target files hold exactly the rows of some source files.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::listing::{FileId, Partition};
use crate::ids::Run;
use crate::sums::{RowCounts, RowSum, Sum128};

/// Names a group within its table: the run that made it, and its number in that run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct GroupId(pub Run, pub u32);

/// The tables that a migration writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Output {
    /// The target.
    Target,
    /// The table of rejects.
    Rejects,
}

/// Whose rows a group has, and where they are. Groups without source files have one data file each.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum GroupKind {
    /// Rows of the source, in the target.
    #[default]
    Copied,
    /// Rows of the source, in the table of rejects.
    Rejected,
    /// A file that another writer has in the target.
    Others,
    /// Rows of other writers that an upsert wrote again, without those that it displaced.
    Carried,
    /// A file of another writer that Skein took out of the target. A rollback returns it.
    Displaced,
    /// A file of Skein that others have rewritten, so that the displaced files cannot return without doubling rows.
    Lost,
}

impl GroupKind {
    /// The table that lists the group's files, if one does.
    #[must_use]
    pub fn output(self) -> Option<Output> {
        match self {
            Self::Copied | Self::Others | Self::Carried => Some(Output::Target),
            Self::Rejected => Some(Output::Rejects),
            Self::Displaced | Self::Lost => None,
        }
    }

    /// Whether its rows come from the source.
    #[must_use]
    pub fn is_of_source(self) -> bool {
        matches!(self, Self::Copied | Self::Rejected)
    }

    fn is_copied(&self) -> bool {
        *self == Self::Copied
    }
}

/// Data files that are replaced together. They may hold rows of many source partitions, and a source file may be in several groups.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FileGroup {
    /// Its name.
    pub id: GroupId,
    /// Its kind.
    #[serde(default, skip_serializing_if = "GroupKind::is_copied")]
    pub kind: GroupKind,
    /// The source files whose rows it holds.
    pub sources: Vec<GroupSource>,
    /// Its data files. None if the rules removed every row.
    pub files: Vec<TargetFile>,
    /// The sum of the rows' hashes. Absent if the first copy computed no checksums.
    pub sum: Option<Sum128>,
    /// Rows of other writers that a compaction has put into its files, by Iceberg partition. `sum` includes them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub mixed_in: BTreeMap<String, RowSum>,
    /// While it has such rows: its files before that, which return if the compaction is undone.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unmixed: Vec<TargetFile>,
    /// If Skein has compacted several source partitions into its files: the groups before that. A rollback of one returns the others.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub parts: Vec<FileGroup>,
}

impl FileGroup {
    /// A group without source files and checksum.
    #[must_use]
    pub fn new(id: GroupId, kind: GroupKind, files: Vec<TargetFile>) -> Self {
        Self {
            id,
            kind,
            sources: Vec::new(),
            files,
            sum: None,
            mixed_in: BTreeMap::new(),
            unmixed: Vec::new(),
            parts: Vec::new(),
        }
    }

    /// The same files as another kind.
    #[must_use]
    pub fn to_kind(&self, kind: GroupKind) -> Self {
        Self { kind, ..self.clone() }
    }

    /// Whether its files also hold rows of other writers, so that Skein must not remove them.
    #[must_use]
    pub fn is_mixed(&self) -> bool {
        !self.mixed_in.is_empty()
    }

    /// Its files, if `output` lists them.
    #[must_use]
    pub fn files_in(&self, output: Output) -> &[TargetFile] {
        if self.kind.output() == Some(output) { &self.files } else { &[] }
    }

    /// Its [parts](Self::parts), or the group itself if it has none.
    #[must_use]
    pub fn uncompacted(&self) -> &[Self] {
        if self.parts.is_empty() { std::slice::from_ref(self) } else { &self.parts }
    }

    /// The source files whose rows it holds.
    pub fn source_files(&self) -> impl Iterator<Item = &FileId> + Clone {
        self.sources.iter().flat_map(|source| &source.files)
    }

    /// The rows of its files.
    #[must_use]
    pub fn rows(&self) -> u64 {
        self.files.iter().map(|file| file.rows).sum()
    }
}

/// A group's source files in one partition.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct GroupSource {
    /// The partition.
    pub partition: Partition,
    /// The files.
    pub files: Vec<FileId>,
    /// The partition's [context](super::PartitionFiles::context) when they were read.
    pub context: u64,
    /// The fate of their rows. Absent in groups of rejects, and where a release before format 8 has copied them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub counts: Option<RowCounts>,
    /// The digests of the files. Empty if they were copied without checksums, or by a release before format 11.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub digests: Vec<FileDigest>,
}

/// Identifies the rows of a whole source file, so that a later copy of that file is recognised.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct FileDigest {
    /// The file.
    pub file: FileId,
    /// A short hash of its row count and checksum.
    pub rows: u64,
    /// A short hash of its table's name.
    pub table: u64,
    /// A short hash of the columns that it was read and written with. Other columns give the same rows another checksum.
    pub columns: u64,
}

/// A data file of the published table.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TargetFile {
    /// Absolute location.
    pub location: String,
    /// Rows.
    pub rows: u64,
    /// Length in bytes.
    pub bytes: u64,
    /// Its Iceberg partition: a JSON array of single values, as a string.
    pub partition: String,
    /// The hash of its bytes, if Skein wrote it.
    pub content: Option<Sum128>,
    /// The sum of its rows' hashes, if it was adopted with checksums.
    pub sum: Option<Sum128>,
}

impl TargetFile {
    /// Its location in the form in which the spellings of manifests and connections are equal.
    #[must_use]
    pub fn key(&self) -> super::LocationKey {
        super::LocationKey::of(&self.location)
    }

    /// Whether it is stored in the folder of a migration's data files.
    #[must_use]
    pub fn is_written_by(&self, migration: crate::ids::MigrationId) -> bool {
        self.location.rsplit('/').nth(2) == Some(&migration.to_string())
    }

    /// The same file without its content hash, so that a [reading](crate::data_plane::ReadFilesRequest) sums its rows.
    #[must_use]
    pub fn to_be_summed(&self) -> Self {
        Self { content: None, ..self.clone() }
    }
}

/// A change of the index.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
pub struct GroupChange {
    /// Groups that leave it.
    pub removed: Vec<GroupId>,
    /// Groups that enter it.
    pub added: Vec<FileGroup>,
}

impl GroupChange {
    /// Appends a later change.
    pub fn then(&mut self, later: Self) {
        let removed: BTreeSet<&GroupId> = later.removed.iter().collect();
        self.added.retain(|group| !removed.contains(&group.id));
        self.removed.extend(later.removed);
        self.added.extend(later.added);
    }

    /// Puts `group` in the place of the one with its id.
    pub fn replace(&mut self, group: FileGroup) {
        self.removed.push(group.id);
        self.added.push(group);
    }
}
