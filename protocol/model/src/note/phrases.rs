//! Parts of sentences that several topics use.

use std::fmt;

use serde::{Deserialize, Serialize};

/// How sentences name the option that keeps the types of Parquet files.
pub const FILE_TYPES: &str = "`skein copy --file-types` (in a policy, source.read.fileTypes)";

/// The beginning of a list that may be too long to show.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameList {
    names: Vec<String>,
    more: usize,
}

impl NameList {
    /// Keeps at most `limit` of `all`, and counts the others.
    #[must_use]
    pub fn first(limit: usize, all: &[String]) -> Self {
        Self { names: all.iter().take(limit).cloned().collect(), more: all.len().saturating_sub(limit) }
    }
}

impl fmt::Display for NameList {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.more {
            0 => f.write_str(&self.names.join(", ")),
            more => write!(f, "{} and {more} more", self.names.join(", ")),
        }
    }
}

pub(super) fn optional(is_shown: bool, words: &str) -> &str {
    if is_shown { words } else { "" }
}

pub(super) fn quoted(names: &[String]) -> String {
    names.iter().map(|name| format!("{name:?}")).collect::<Vec<_>>().join(", ")
}

pub(super) fn percent(part: u64, whole: u64) -> String {
    match part.saturating_mul(100) / whole.max(1) {
        0 => "under 1 %".to_owned(),
        percent => format!("{percent} %"),
    }
}
