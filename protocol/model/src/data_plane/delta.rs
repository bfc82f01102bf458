//! The data files that a commit adds and removes, and their conversion to and from the entries of an index.

use super::{StagedFile, StagedKind};
use crate::round::TargetFile;

/// The data files that a commit adds and removes.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct FileDelta {
    /// Files that come.
    pub added: Vec<StagedFile>,
    /// Files that go.
    pub removed: Vec<TargetFile>,
}

impl FileDelta {
    /// Whether no file comes or goes.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.added.is_empty() && self.removed.is_empty()
    }
}

impl TargetFile {
    /// A file that a batch has written or adopted.
    #[must_use]
    pub fn of(file: &StagedFile) -> Self {
        Self {
            location: file.location.clone(),
            rows: file.rows,
            bytes: file.bytes,
            partition: serde_json::Value::from(file.partition.clone()).to_string(),
            content: file.adopted.is_none().then_some(file.content),
            sum: None,
        }
    }

    /// The form in which it is staged again.
    #[must_use]
    pub fn to_staged(&self) -> StagedFile {
        StagedFile {
            location: self.location.clone(),
            kind: StagedKind::Data,
            rows: self.rows,
            bytes: self.bytes,
            content: self.content.unwrap_or_default(),
            partition: serde_json::from_str(&self.partition).expect("a partition is recorded as a JSON array"),
            adopted: None,
            layout: None,
            proven: None,
        }
    }
}
