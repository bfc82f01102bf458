//! What tells whether a source file is still the one that was planned.
//!
//! In: a file's metadata. Out: length, time and version as the plan keeps them. Not here: listing folders (`listing`).

use std::fs::Metadata;
use std::io;
use std::path::Path;
use std::time::UNIX_EPOCH;

use skein_model::round::Partition;
use skein_model::source::SourceFile;

use crate::files::Stat;

/// Length, time of modification and what else identifies a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Identity {
    /// Length in bytes.
    pub bytes: u64,
    /// Time of last modification, nanoseconds since 1970; 0 for earlier times.
    pub modified_nanos: u64,
    /// Inode and time of last change: these differ for a replaced file of equal length and time. An object's entity tag.
    pub version: String,
}

impl From<Stat> for Identity {
    fn from(stat: Stat) -> Self {
        Self { bytes: stat.bytes, modified_nanos: stat.modified_nanos, version: stat.version }
    }
}

impl Identity {
    /// The identity of the file at `path`, links followed.
    pub fn at(path: &Path) -> io::Result<Self> {
        Ok(Self::of(&path.metadata()?))
    }

    /// The identity that `metadata` tells.
    pub fn of(metadata: &Metadata) -> Self {
        let since = metadata.modified().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
        let modified_nanos = since.and_then(|since| u64::try_from(since.as_nanos()).ok()).unwrap_or(0);
        Self { bytes: metadata.len(), modified_nanos, version: version(metadata) }
    }

    /// The identity with which `file` was listed.
    pub fn planned(file: &SourceFile) -> Self {
        Self { bytes: file.bytes, modified_nanos: file.modified_nanos, version: file.version.clone() }
    }

    /// The file at `path` as a listing has it, without rows.
    pub fn into_file(self, path: String, partition: Partition) -> SourceFile {
        let Self { bytes, modified_nanos, version } = self;
        SourceFile {
            path,
            bytes,
            modified_nanos,
            version,
            partition,
            rows: None,
            row_groups: Vec::new(),
            borders: Vec::new(),
            deleted: None,
        }
    }

    /// Whether `file` was planned with this identity.
    pub fn is_of(&self, file: &SourceFile) -> bool {
        // Azure quotes an entity tag in headers, and not in listings. Plans keep it as it came.
        let is_same_version = self.version.trim_matches('"') == file.version.trim_matches('"');
        self.bytes == file.bytes && self.modified_nanos == file.modified_nanos && is_same_version
    }

    /// The time and version as a [reading](skein_model::data_plane::FileReading) records them.
    pub fn stamp(&self) -> String {
        format!("{} {}", self.modified_nanos, self.version)
    }

    /// What differs from `file`, in words.
    pub fn difference(&self, file: &SourceFile) -> String {
        if self.bytes != file.bytes {
            format!("a source file has {} bytes, but had {} when it was planned", self.bytes, file.bytes)
        } else if self.modified_nanos != file.modified_nanos {
            "a source file was modified after it was planned".to_owned()
        } else {
            "a source file was replaced by another file of the same size and modification time".to_owned()
        }
    }
}

#[cfg(unix)]
fn version(metadata: &Metadata) -> String {
    use std::os::unix::fs::MetadataExt;
    format!("{}-{}.{:09}", metadata.ino(), metadata.ctime(), metadata.ctime_nsec())
}

#[cfg(not(unix))]
fn version(_: &Metadata) -> String {
    String::new()
}
