//! The entries of a followed table's index. Each says that some target files hold exactly the rows of some source files.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::listing::{FileId, Partition};
use crate::evidence::Sum128;
use crate::ids::Run;

/// Names a group within its table: the run that made it, and its number in that run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct GroupId(pub Run, pub u32);

/// Target files that are replaced together. A source file that was cut between row groups is in several groups.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FileGroup {
    /// Its name.
    pub id: GroupId,
    /// The source files whose rows it holds.
    pub sources: Vec<GroupSource>,
    /// Its data files. None if the rules removed every row.
    pub files: Vec<TargetFile>,
    /// The sum of the rows' hashes. Absent if the first copy computed no checksums.
    pub sum: Option<Sum128>,
}

impl FileGroup {
    /// The rows of its files.
    #[must_use]
    pub fn rows(&self) -> u64 {
        self.files.iter().map(|file| file.rows).sum()
    }
}

/// A group's source files in one partition.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct GroupSource {
    /// The partition.
    pub partition: Partition,
    /// The files.
    pub files: Vec<FileId>,
    /// The partition's [context](super::PartitionFiles::context) when they were read.
    pub context: u64,
}

/// A data file of the published table.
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
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub content: Option<Sum128>,
    /// The sum of its rows' hashes, if it was adopted with checksums.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sum: Option<Sum128>,
}

impl TargetFile {
    /// The same file without its content hash, so that a [reading](super::ReadFilesRequest) sums its rows.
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
