//! Readings of a published table's data files: the facts by which the table is compared with its index.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::plan::PlanTarget;
use crate::round::TargetFile;
use crate::sums::RowSum;

/// Readings by the file's location, as the index spells it.
pub type FileReadings = BTreeMap<String, FileReading>;

/// The result of reading one data file to its end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum FileReading {
    /// It has its recorded length, and its recorded hash if it has one.
    Read {
        /// Its modification time and version in the store, from before it was read.
        stamp: String,
        /// Its rows, as [`crate::round::FileShare::sum`] has them. Absent if only its bytes were compared.
        rows: Option<RowSum>,
    },
    /// It is missing, has other bytes, or cannot be decoded.
    Damaged(String),
}

impl FileReading {
    /// The file's rows, if they were summed.
    #[must_use]
    pub fn rows(&self) -> Option<RowSum> {
        match self {
            Self::Read { rows, .. } => *rows,
            Self::Damaged(_) => None,
        }
    }

    /// Whether it saves reading `file` again, which has the stamp `present` now.
    #[must_use]
    pub fn holds_for(&self, file: &TargetFile, present: &str) -> bool {
        matches!(self, Self::Read { stamp, rows } if stamp == present && (rows.is_some() || file.content.is_some()))
    }
}

/// Asks to read data files. One with a [content hash](TargetFile::content) is compared with it; the rows of any other are summed.
#[derive(Debug, Clone)]
pub struct ReadFilesRequest {
    /// The table as Skein last wrote it.
    pub target: PlanTarget,
    /// Its metadata file.
    pub metadata_location: String,
    /// The files to read.
    pub files: Vec<TargetFile>,
    /// Readings that are returned again where they [still hold](FileReading::holds_for).
    pub earlier: FileReadings,
}

/// Asks where the rows of some data files are now. Each row is found at most once.
#[derive(Debug, Clone)]
pub struct FindRowsRequest {
    /// The table as Skein last wrote it.
    pub target: PlanTarget,
    /// Its metadata file.
    pub metadata_location: String,
    /// The files whose rows are looked for. The table no longer lists them.
    pub wanted: Vec<TargetFile>,
    /// The files to search.
    pub candidates: Vec<TargetFile>,
    /// Most bytes of working memory.
    pub memory_bytes: u64,
}

/// The rows of one candidate.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct FileMatch {
    /// All of them.
    pub all: RowSum,
    /// Those that were looked for.
    pub found: RowSum,
}

/// One match for each candidate, or the file that is missing or damaged.
pub type FoundRows = Result<Vec<FileMatch>, String>;
