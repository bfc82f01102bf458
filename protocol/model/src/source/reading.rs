//! What a policy says about how a table's files are read, beyond its description.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How one table's files are read. The default reads them as Hive does.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReadOptions {
    /// Whether files in folders that are no partitions belong to the table.
    pub subfolders: bool,
    /// The encoding of text files, in place of the described one.
    pub encoding: Option<String>,
    /// New names of Parquet columns, by their exact spelling in the files.
    pub names: BTreeMap<String, String>,
    /// Whether timestamps that Parquet and Avro files store as instants are wanted as those. A plan has this in its formats instead.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub instants: bool,
    /// Whether Parquet without a description keeps its files' types for instants, UUIDs and partition columns.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub file_types: bool,
    /// Whether Spark reads them in Skein's place.
    #[serde(default, skip_serializing_if = "super::SparkReading::is_never")]
    pub spark: super::SparkReading,
    /// Dropped columns, which need not be readable. An inspection and a plan keep only those that are not.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub dropped: Vec<String>,
    /// The columns that inference starts from. Only the request for an inspection has them, and no plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(skip)]
    pub known: Option<Box<super::KnownColumns>>,
}

/// Notes on values that files have and no batch reads. Stored plans are judged by them, so their first words never change.
pub mod column_notes {
    const UNREAD: &str = " is dropped, and is not read";
    const OVERRIDDEN: &str = " has values in the files that differ from their partition folder: ";
    /// Follows the name that [`column()`] returns for a note of [`overridden`].
    pub const WHERE_OVERRIDDEN: &str = " where it differs from its folder";

    /// The note on a dropped column that cannot be read.
    #[must_use]
    pub fn unread(column: &str) -> String {
        format!("Column {column:?}{UNREAD}: no Iceberg type holds its values, and no other rule sees them.")
    }

    /// The note on `count` values that are replaced by the names of their folders.
    #[must_use]
    pub fn overridden(column: &str, count: u64, first_file: &str) -> String {
        format!(
            "Column {column:?}{OVERRIDDEN}{count} (the first in {first_file:?}). The table has the folders' values. \
             To keep both, give the folders another key than the column's name."
        )
    }

    /// The column of one of these notes, in quotes.
    #[must_use]
    pub fn column(note: &str) -> Option<String> {
        let subject = |words| note.split_once(words)?.0.strip_prefix("Column ");
        let overridden = || subject(OVERRIDDEN).map(|name| format!("{name}{WHERE_OVERRIDDEN}"));
        subject(UNREAD).map(str::to_owned).or_else(overridden)
    }
}

/// The beginnings of the notes that tell what a table's timestamps mean. Stored plans are judged by them, so they never change.
pub mod timestamp_notes {
    /// The stored instants are kept.
    pub const KEPT: &str = "Timestamps keep the instants that the files hold";
    /// Some files store wall clocks, which are taken as UTC.
    pub const NO_INSTANTS: &str = "Some files hold timestamps as wall clocks";
    /// Spark's instants become wall clocks.
    pub const OF_SPARK: &str = "Spark wrote these timestamps as instants";
    /// Nothing names the writer's zone.
    pub const ASSUMED_ZONE: &str = "Timestamps are taken as written in the time zone UTC";
    /// The files have INT96 or another type that holds nanoseconds.
    pub const CUT: &str = "Timestamps are kept to the microsecond";
    /// The files or the connection name it.
    pub const KNOWN_ZONE: &str = "Timestamps are read as the wall clock in";
}

impl ReadOptions {
    /// Whether the policy says nothing.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// One sentence for each option, for a plan's notes.
    #[must_use]
    pub fn notes(&self) -> Vec<String> {
        let subfolders = self.subfolders.then(|| "files in subfolders are read, as the policy says".to_owned());
        let encoding = self
            .encoding
            .iter()
            .map(|name| format!("text is read as {name}, as the policy says; Hive may show other characters"));
        let names = self.names.iter().map(|(from, to)| format!("the files' column {from:?} is read as {to}"));
        subfolders.into_iter().chain(encoding).chain(names).collect()
    }
}
