//! The list of what a target lacks of its source: files that are not read, columns and types that are not kept, and
//! values that reading changes. Losses that a policy asks for, such as a filter or a mask, are in the plan's rules.
//!
//! An entry names files, columns and types, but never a value of a row, because the column may be masked.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::ids::TableName;
use crate::loss::LossKind;
use crate::{shown, wording};

/// Most example files of one entry.
const MAX_EXAMPLES: usize = 5;
/// Most entries of one list. Further ones are counted in a last entry.
const MAX_ENTRIES: usize = 200;
/// Most characters of a type's name or a detail. Both can come from a file's metadata.
const MAX_CHARS: usize = 300;
const NOT_LISTED: &str = "further entries, which are not listed";

/// The kind of an omission. Later releases may add kinds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum OmissionKind {
    /// Files or folders below the table's location that are not read. The detail says why.
    UnreadFiles,
    /// Files or folders that are not read because their names begin with `_` or `.`.
    HiddenFiles,
    /// Data files of a write that was never committed, or that a later commit replaced.
    UncommittedFiles,
    /// Files in the folder of a database or warehouse that belong to no table.
    FilesBesideTables,
    /// Marker files whose meaning Skein does not know.
    UnknownMarkers,
    /// A column or field that files declare and the table lacks.
    MissingColumn,
    /// A column that the policy drops, and that is not read because no Iceberg type holds its values.
    UnreadColumn,
    /// A logical type that Skein knows and the target does not keep. The stored values are migrated.
    LogicalType,
    /// A logical type that Skein does not know. The stored values are migrated.
    UnknownLogicalType,
    /// Values that reading changes, for example to null.
    ChangedValues,
    /// Values in files that are replaced by the value of their partition folder.
    OverriddenValues,
    /// Lines, fields, keys or records of text files that are not read. The detail says which.
    SkippedText,
    /// Partitions that the policy's window leaves out. The detail is the window.
    OutsideWindow,
    /// Data files that are not read because they probably repeat rows: their writer's list lacks them, or they are
    /// compressed copies of other files. The detail says which.
    LeftoverFiles,
    /// Anything else, and every kind of a later release.
    #[serde(other)]
    Other,
}

impl OmissionKind {
    /// Whether its entries are about whole files or folders, and not about their contents.
    #[must_use]
    pub fn is_of_files(self) -> bool {
        matches!(
            self,
            Self::UnreadFiles
                | Self::HiddenFiles
                | Self::UncommittedFiles
                | Self::FilesBesideTables
                | Self::UnknownMarkers
                | Self::LeftoverFiles
        )
    }
}

/// Whether a file is one that Hadoop, Hive, Spark, Databricks or a Parquet writer leaves beside data files, and that holds no rows.
#[must_use]
pub fn is_known_marker(name: &str) -> bool {
    const NAMES: [&str; 6] =
        ["_SUCCESS", "_metadata", "_common_metadata", "_metadata_acid", "_orc_acid_version", ".DS_Store"];
    const PREFIXES: [&str; 3] = ["_committed_", "_committed_vacuum", "_started_"];
    const SUFFIXES: [&str; 2] = [".crc", ".avsc"];
    let is_transaction = |id: &str| id.parse::<u64>().is_ok();
    NAMES.contains(&name)
        || PREFIXES.iter().any(|prefix| name.strip_prefix(prefix).is_some_and(is_transaction))
        || name.starts_with(['.', '_']) && SUFFIXES.iter().any(|suffix| name.ends_with(suffix))
}

/// One thing that the source has and the target lacks.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", remote = "Self")]
#[schemars(!remote)]
pub struct Omission {
    /// Its kind.
    pub kind: OmissionKind,
    /// The source table, if the target merges several.
    pub table: Option<TableName>,
    /// The column, or the path of a nested field.
    pub column: Option<String>,
    /// The name of the logical type.
    pub type_name: Option<String>,
    /// The reason, or a property of the type such as its unit or coordinate system.
    pub detail: Option<String>,
    /// The number of values for `changedValues`, `overriddenValues` and `skippedText`, and of files or folders otherwise. 0 if not counted.
    #[serde(default)]
    pub count: u64,
    /// The paths of up to five of the files or folders.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub examples: Vec<String>,
    /// The kind of loss, if the entry is about data that a person must agree to lose.
    // Decisions read `Omission::loss`, which also knows the entries of earlier releases.
    #[serde(default, rename = "loss", skip_serializing_if = "Option::is_none")]
    pub stated_loss: Option<LossKind>,
    /// The loss that the detail of an earlier release names. It is not stored, so that a plan keeps its hash.
    #[serde(skip)]
    pub recovered_loss: Option<LossKind>,
}

impl Serialize for Omission {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Self::serialize(self, serializer)
    }
}

impl<'de> Deserialize<'de> for Omission {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::deserialize(deserializer).map(Self::with_recovered_loss)
    }
}

impl Omission {
    fn new(kind: OmissionKind) -> Self {
        let examples = Vec::new();
        Self {
            kind,
            table: None,
            column: None,
            type_name: None,
            detail: None,
            count: 0,
            examples,
            stated_loss: None,
            recovered_loss: None,
        }
    }

    /// Marks the entry as a loss, which stops its table until a person accepts it.
    #[must_use]
    pub fn losing(self, kind: LossKind) -> Self {
        Self { stated_loss: Some(kind), ..self }
    }

    /// The kind of its loss. `None` for an entry such as a header line or a hidden folder, which is no data of the table.
    #[must_use]
    pub fn loss(&self) -> Option<LossKind> {
        match self.kind {
            OmissionKind::OverriddenValues => Some(LossKind::OverriddenValues),
            OmissionKind::LeftoverFiles => Some(LossKind::LeftoverFiles),
            _ => self.stated_loss.or(self.recovered_loss),
        }
    }

    /// Gives an entry of release 0.6 or earlier its kind of loss.
    #[must_use]
    pub fn with_recovered_loss(mut self) -> Self {
        if self.stated_loss.is_none() && !self.kind.is_of_files() && self.kind != OmissionKind::OutsideWindow {
            self.recovered_loss = self.detail.as_deref().and_then(skein_older::losses::kind);
        }
        self
    }

    /// One file, or one folder whose `path` ends with `/`. A list adds up the entries that differ only in the path.
    #[must_use]
    pub fn file(kind: OmissionKind, path: &str) -> Self {
        Self::new(kind).in_file(path)
    }

    /// An entry of any kind about a column.
    #[must_use]
    pub fn of_column(kind: OmissionKind, column: &str) -> Self {
        Self { column: Some(column.to_owned()), ..Self::new(kind) }
    }

    /// A column that files declare and the table lacks. `why` is a clause such as "it is the index of a pandas DataFrame".
    #[must_use]
    pub fn missing_column(column: &str, why: &str) -> Self {
        Self::of_column(OmissionKind::MissingColumn, column).with_detail(why)
    }

    /// A known logical type that the target does not keep. Add its unit or coordinate system with [`Self::with_detail`].
    #[must_use]
    pub fn logical_type(column: &str, type_name: &str) -> Self {
        let type_name = Some(shown::shortened(type_name, MAX_CHARS));
        Self { type_name, ..Self::of_column(OmissionKind::LogicalType, column) }
    }

    /// A logical type that Skein does not know.
    #[must_use]
    pub fn unknown_logical_type(column: &str, type_name: &str) -> Self {
        Self { kind: OmissionKind::UnknownLogicalType, ..Self::logical_type(column, type_name) }
    }

    /// `count` values that reading changes; 0 if they were not counted. `how` completes "they are", as in "read as null".
    #[must_use]
    pub fn changed_values(column: &str, how: &str, count: u64) -> Self {
        Self { count, ..Self::of_column(OmissionKind::ChangedValues, column).with_detail(how) }
    }

    /// `count` parts of text files that are not read. `what` is a plural such as "header lines".
    #[must_use]
    pub fn skipped_text(column: Option<&str>, what: &str, count: u64) -> Self {
        Self { count, column: column.map(str::to_owned), ..Self::new(OmissionKind::SkippedText).with_detail(what) }
    }

    /// The partitions outside a window, by their names. There may be none yet.
    #[must_use]
    pub fn outside_window(window: &str, partitions: impl IntoIterator<Item = String>) -> Self {
        let entry = Self::new(OmissionKind::OutsideWindow).with_detail(window);
        partitions.into_iter().fold(entry, |entry, name| entry.in_file(&name))
    }

    /// Something that has no kind of its own. `what` completes "Not migrated:".
    #[must_use]
    pub fn other(what: &str) -> Self {
        Self::new(OmissionKind::Other).with_detail(what)
    }

    /// Adds a detail: a clause without a full stop, and without any value of a row.
    #[must_use]
    pub fn with_detail(self, detail: &str) -> Self {
        Self { detail: Some(shown::shortened(detail, MAX_CHARS)), ..self }
    }

    /// Names one file in which it was found. The file is counted, unless the entry counts values.
    #[must_use]
    pub fn in_file(mut self, path: &str) -> Self {
        if !matches!(
            self.kind,
            OmissionKind::ChangedValues | OmissionKind::OverriddenValues | OmissionKind::SkippedText
        ) {
            self.count += 1;
        }
        self.add_example(path);
        self
    }

    /// Keeps the first paths in sorted order, so that the entry does not depend on the order of a listing.
    fn add_example(&mut self, path: &str) {
        if let Err(position) = self.examples.binary_search_by(|known| known.as_str().cmp(path)) {
            self.examples.insert(position, path.to_owned());
            self.examples.truncate(MAX_EXAMPLES);
        }
    }

    /// The fields that tell entries apart, in the order of a list.
    fn subject(&self) -> impl Ord + use<'_> {
        (self.kind, &self.table, &self.column, &self.type_name, &self.detail)
    }

    /// Whether the two entries have the same subject, and differ at most in counts and examples that are not shown.
    pub(crate) fn tells_the_same(&self, other: &Self) -> bool {
        let has_same_count = self.count == other.count;
        self.subject().cmp(&other.subject()).is_eq()
            && match self.kind {
                OmissionKind::UnreadColumn | OmissionKind::LogicalType | OmissionKind::UnknownLogicalType => true,
                OmissionKind::ChangedValues => has_same_count,
                OmissionKind::OverriddenValues => has_same_count && self.examples.first() == other.examples.first(),
                _ => has_same_count && self.examples == other.examples,
            }
    }

    /// The examples in quotes, and the number of further files.
    fn listed_files(&self) -> String {
        let paths: Vec<String> = self.examples.iter().map(|path| format!("{path:?}")).collect();
        match self.count.saturating_sub(paths.len() as u64) {
            0 => paths.join(", "),
            more if paths.is_empty() => shown::number(more),
            more => format!("{} and {} more", paths.join(", "), shown::number(more)),
        }
    }

    fn sentence(&self) -> String {
        let column = self.column.as_deref().unwrap_or_default();
        let type_name = self.type_name.as_deref().unwrap_or_default();
        let detail = self.detail.as_deref().unwrap_or_default();
        let aside = if detail.is_empty() { String::new() } else { format!(" ({detail})") };
        let files = self.listed_files();
        let found_in = if self.examples.is_empty() { String::new() } else { format!(" Found in {files}.") };
        match self.kind {
            OmissionKind::UnreadFiles => format!("Files or folders that are not migrated{aside}: {files}."),
            OmissionKind::HiddenFiles => {
                format!("Hidden files or folders, whose names begin with _ or ., are not migrated{aside}: {files}.")
            }
            OmissionKind::UncommittedFiles => {
                format!("Uncommitted or replaced files are not migrated{aside}: {files}.")
            }
            OmissionKind::LeftoverFiles => format!("Files that look like leftovers are not migrated{aside}: {files}."),
            OmissionKind::FilesBesideTables => {
                format!("Files that belong to no table are not migrated{aside}: {files}.")
            }
            OmissionKind::UnknownMarkers => format!(
                "Unknown marker files are not migrated{aside}: {files}. Check that they hold no rows, and do not say which data files count."
            ),
            OmissionKind::MissingColumn => {
                format!("Files have a column {column:?} that the table lacks: {detail}.{found_in}")
            }
            OmissionKind::UnreadColumn => format!(
                "Column {column:?} is dropped, and is not read: no Iceberg type holds its values, and no other rule sees them."
            ),
            OmissionKind::LogicalType => format!(
                "Column {column:?} has the logical type {type_name}{aside}. The target has its stored values, but not that type."
            ),
            OmissionKind::UnknownLogicalType => format!(
                "Column {column:?} has the logical type {type_name}{aside}, which Skein does not know. The target has its stored values, but not that type."
            ),
            OmissionKind::ChangedValues => match self.count {
                0 => format!("Column {column:?} has values that are {detail}."),
                1 => format!("Column {column:?} has 1 value that is {detail}."),
                count => format!("Column {column:?} has {} values that are {detail}.", shown::number(count)),
            },
            OmissionKind::OverriddenValues => match self.examples.first() {
                Some(first) => format!(
                    "Column {column:?} has values in the files that differ from their partition folder: {} (the first in {first:?}). \
                     The table has the folders' values. To keep both, give the folders another key than the column's name.",
                    self.count
                ),
                None => format!("Column {column:?} has values in the files that differ from their partition folder."),
            },
            OmissionKind::SkippedText => {
                let name = if column.is_empty() { String::new() } else { format!(" ({column:?})") };
                let count = if self.count == 0 { String::new() } else { format!(": {}", shown::number(self.count)) };
                let first = self.examples.first().map(|path| format!(", the first in {path:?}")).unwrap_or_default();
                format!("Skipped in reading: {detail}{name}{count}{first}.")
            }
            OmissionKind::OutsideWindow if self.count == 0 => {
                format!("The source has no partition outside the window{aside} yet. Later ones are not read.")
            }
            OmissionKind::OutsideWindow => format!("Partitions outside the window{aside} are not read: {files}."),
            OmissionKind::Other if detail == NOT_LISTED => format!("There are {} {detail}.", shown::number(self.count)),
            OmissionKind::Other => {
                let parts = [column, type_name, detail].into_iter().filter(|part| !part.is_empty());
                format!("Not migrated: {}.{found_in}", parts.collect::<Vec<_>>().join(", "))
            }
        }
    }
}

/// The entry as a sentence. A plan's notes have the same sentence.
impl fmt::Display for Omission {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&wording::sentence(match &self.table {
            Some(table) => format!("{table}: {}", self.sentence()),
            None => self.sentence(),
        }))
    }
}

/// What a target lacks of its source: a sorted list of bounded length.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(transparent)]
pub struct Omissions(Vec<Omission>);

impl Omissions {
    /// Whether the target lacks nothing.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The entries.
    #[must_use]
    pub fn entries(&self) -> &[Omission] {
        &self.0
    }

    /// One sentence for each entry.
    #[must_use]
    pub fn sentences(&self) -> Vec<String> {
        self.0.iter().map(ToString::to_string).collect()
    }

    /// Adds an entry about further files or values. Its count is added to that of an entry with the same subject.
    pub fn add(&mut self, omission: Omission) {
        self.insert(omission, u64::saturating_add);
    }

    /// Adds the entries of a list about further values. If one of two counts is unknown, so is their sum.
    pub fn add_all(&mut self, other: &Self) {
        for omission in &other.0 {
            self.insert(
                omission.clone(),
                |one, other| if one == 0 || other == 0 { 0 } else { one.saturating_add(other) },
            );
        }
    }

    /// The same entries, with unknown counts.
    #[must_use]
    pub fn uncounted(&self) -> Self {
        Self(self.0.iter().map(|omission| Omission { count: 0, ..omission.clone() }).collect())
    }

    /// Adds the entries of a list that may be about the same files or values. The greater count of each subject stays.
    pub fn unite(&mut self, other: &Self) {
        for omission in &other.0 {
            self.insert(omission.clone(), u64::max);
        }
    }

    /// Keeps only the entries that `keeps` accepts.
    pub fn retain(&mut self, keeps: impl FnMut(&Omission) -> bool) {
        self.0.retain(keeps);
    }

    /// Removes the entries about other windows than this one.
    pub fn keep_window(&mut self, window: Option<&str>) {
        let detail = window.map(|window| shown::shortened(window, MAX_CHARS));
        self.0.retain(|omission| omission.kind != OmissionKind::OutsideWindow || omission.detail == detail);
    }

    /// Removes the named files that `is_gone` accepts from the entries about files. Files that are only counted stay.
    pub fn forget_files(&mut self, is_gone: impl Fn(&str) -> bool) {
        for omission in self.0.iter_mut().filter(|omission| omission.kind.is_of_files()) {
            let named = omission.examples.len();
            omission.examples.retain(|path| !is_gone(path));
            omission.count = omission.count.saturating_sub((named - omission.examples.len()) as u64);
        }
        self.0.retain(|omission| !omission.kind.is_of_files() || omission.count > 0);
    }

    /// Even a full list takes the first loss of each kind, which would otherwise be published without a question.
    fn has_room_for(&self, omission: &Omission) -> bool {
        self.0.len() < MAX_ENTRIES
            || omission.detail.as_deref() == Some(NOT_LISTED)
            || omission.loss().is_some_and(|kind| self.0.iter().all(|known| known.loss() != Some(kind)))
    }

    fn insert(&mut self, omission: Omission, combine: fn(u64, u64) -> u64) {
        let found = self.0.binary_search_by(|known| known.subject().cmp(&omission.subject()));
        match found {
            Ok(position) => {
                let known = &mut self.0[position];
                omission.examples.iter().for_each(|path| known.add_example(path));
                known.count = combine(known.count, omission.count);
                if known.kind != OmissionKind::SkippedText {
                    known.count = known.count.max(known.examples.len() as u64);
                }
            }
            Err(position) if self.has_room_for(&omission) => self.0.insert(position, omission),
            Err(_) => self.add(Omission { count: 1, ..Omission::new(OmissionKind::Other).with_detail(NOT_LISTED) }),
        }
    }
}

impl Extend<Omission> for Omissions {
    fn extend<I: IntoIterator<Item = Omission>>(&mut self, omissions: I) {
        omissions.into_iter().for_each(|omission| self.add(omission));
    }
}

impl FromIterator<Omission> for Omissions {
    fn from_iter<I: IntoIterator<Item = Omission>>(omissions: I) -> Self {
        let mut list = Self::default();
        list.extend(omissions);
        list
    }
}

/// Spark's streaming log has batches such as `0` and `9.compact`, and hidden checksum and temporary files.
#[must_use]
pub fn is_streaming_log_file(name: &str) -> bool {
    let batch = name.strip_suffix(".compact").unwrap_or(name);
    batch.parse::<u64>().is_ok() || name.starts_with('.') && (name.ends_with(".crc") || name.ends_with(".tmp"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hidden(numbers: impl Iterator<Item = u32>) -> Omissions {
        numbers.map(|number| Omission::file(OmissionKind::HiddenFiles, &format!("_{number}"))).collect()
    }

    #[test]
    fn a_stored_entry_gets_its_loss_when_it_is_decoded_and_is_written_back_unchanged() {
        let stored = r#"{"kind":"missingColumn","column":"x","detail":"Hive does not show it","count":0}"#;
        let decoded: Omission = serde_json::from_str(stored).unwrap();
        assert_eq!(decoded.loss(), Some(LossKind::MissingColumns));
        assert_eq!(serde_json::to_string(&decoded).unwrap(), stored);
    }

    #[test]
    fn files_of_one_kind_share_an_entry_whatever_their_order() {
        let list = hidden(1..=7);
        assert_eq!(list, hidden((1..=7).rev()));
        assert_eq!(list.entries().len(), 1);
        assert!(list.sentences()[0].ends_with(r#": "_1", "_2", "_3", "_4", "_5" and 2 more."#), "{list:?}");
    }

    #[test]
    fn files_that_are_seen_again_are_not_counted_again() {
        let mut list = hidden(1..=2);
        list.unite(&hidden(1..=2));
        assert_eq!(list, hidden(1..=2));
        list.unite(&hidden(3..=3));
        assert_eq!(list, hidden(1..=3));
    }

    #[test]
    fn an_entry_ends_with_its_last_file() {
        let mut list = hidden(1..=2);
        list.forget_files(|path| path == "_2");
        assert_eq!(list, hidden(1..=1));
        list.forget_files(|_| true);
        assert!(list.is_empty());
    }

    #[test]
    fn a_full_list_counts_further_entries() {
        let list: Omissions = (0..250).map(|number| Omission::missing_column(&format!("c{number}"), "why")).collect();
        assert_eq!(list.entries().len(), MAX_ENTRIES + 1);
        assert_eq!(list.sentences()[MAX_ENTRIES], "There are 50 further entries, which are not listed.");
    }

    #[test]
    fn a_kind_of_a_later_release_is_shown_by_its_fields() {
        let json = r#"[{"kind": "bloomFilter", "column": "id", "detail": "its bloom filter", "since": 10}]"#;
        let list: Omissions = serde_json::from_str(json).unwrap();
        assert_eq!(list.entries()[0].kind, OmissionKind::Other);
        assert_eq!(list.sentences(), ["Not migrated: id, its bloom filter."]);
    }
}
