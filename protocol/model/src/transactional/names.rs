//! What the names of a transactional table's folders and files say.

use std::ops::RangeInclusive;
use std::str::FromStr;

/// What a folder holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum FolderKind {
    /// All rows up to a write.
    Base,
    /// Inserted rows.
    Delta,
    /// The ids of deleted rows.
    DeleteDelta,
}

/// A folder `base_W`, `delta_W_W[_S]` or `delete_delta_W_W[_S]`, each with `_vT` perhaps.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Folder {
    /// Its name.
    pub name: String,
    /// What it holds.
    pub kind: FolderKind,
    /// The write ids that it stands for; a base stands for all from zero.
    pub writes: RangeInclusive<u64>,
    /// The statement within its transaction; a compaction has none.
    pub statement: Option<u32>,
    /// The transaction whose commit makes it visible; zero if the name has none.
    pub transaction: u64,
    /// Whether a compaction wrote it. Hive 3 says so in a file within a base, and not by the name.
    pub compacted: bool,
}

impl Folder {
    /// The folder of this name; none for any other name.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        let (rest, transaction) = match name.split_once("_v") {
            Some((rest, transaction)) => (rest, number(transaction)?),
            None => (name, 0),
        };
        // A major compaction of a converted table without deltas names its base by Java's least number.
        let is_of_originals = rest == "base_-9223372036854775808";
        let parts: Vec<&str> = if is_of_originals { vec!["base", "0"] } else { rest.split('_').collect() };
        let (kind, first, last, rest) = match parts.as_slice() {
            ["base", last] => (FolderKind::Base, "0", last, &[][..]),
            ["delta", first, last, rest @ ..] => (FolderKind::Delta, *first, last, rest),
            ["delete", "delta", first, last, rest @ ..] => (FolderKind::DeleteDelta, *first, last, rest),
            _ => return None,
        };
        let statement = match rest {
            [] => None,
            [statement] => Some(number(statement)?),
            _ => return None,
        };
        let writes = Some(number(first)?..=number(last)?).filter(|writes| !writes.is_empty())?;
        Some(Self {
            name: name.to_owned(),
            kind,
            writes,
            statement,
            transaction,
            compacted: transaction > 0 || is_of_originals,
        })
    }
}

/// A file of a table whose rows can be deleted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BucketFile {
    /// Its bucket; in a table without buckets, the number of its writer.
    pub bucket: u32,
    /// Whether it holds events, which are rows with their ids (`bucket_B[_ATTEMPT]`), and not plain rows (`B_ATTEMPT[_copy_N]`).
    pub events: bool,
}

impl BucketFile {
    /// The file of this name; none for any other name.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        let is_number = |text: &str| number::<u64>(text).is_some();
        let (bucket, events) = match name.split('_').collect::<Vec<_>>()[..] {
            ["bucket", bucket] => (bucket, true),
            ["bucket", bucket, attempt] if is_number(attempt) => (bucket, true),
            [bucket, attempt] if is_number(attempt) => (bucket, false),
            [bucket, attempt, "copy", copy] if is_number(attempt) && is_number(copy) => (bucket, false),
            _ => return None,
        };
        Some(Self { bucket: number(bucket)?, events })
    }
}

fn number<T: FromStr>(text: &str) -> Option<T> {
    text.parse().ok().filter(|_| text.bytes().all(|byte| byte.is_ascii_digit()))
}
