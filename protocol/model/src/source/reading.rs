//! What a policy says about how a table's files are read, beyond its description.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::hash::Hash256;
use crate::ids::TableName;
use crate::note::{Notes, SourceNote};
use crate::types::{DataType, is_same_name};

/// How one table's files are read. The default reads them as Hive does.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReadOptions {
    /// Whether files in folders that are no partitions belong to the table.
    pub subfolders: bool,
    /// The encoding of text files, in place of the described one.
    #[serialize_always]
    pub encoding: Option<String>,
    /// New names of Parquet columns, by their exact spelling in the files.
    pub names: BTreeMap<String, String>,
    /// Whether timestamps that Parquet and Avro files store as instants are wanted as those. A plan has this in its formats instead.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub instants: bool,
    /// Whether Parquet without a description keeps its files' types for instants, UUIDs and partition columns.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub file_types: bool,
    /// Whether the table is read without guesses: it stops where a value depends on a setting that is not given, and keeps what
    /// a guess would lose. False for a table that was published before format 11, which keeps its reading.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_strict: bool,
    /// The condition that selects the partitions which are read. Of a compared table, it selects rows.
    pub window: Option<String>,
    /// Whether Spark reads them in Skein's place.
    #[serde(default, skip_serializing_if = "super::SparkReading::is_never")]
    pub spark: super::SparkReading,
    /// Dropped columns, which need not be readable. An inspection and a plan keep only those that are not.
    // Such a column may still be among the source's, to keep the positions of the others. No rule may read it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub dropped: Vec<String>,
    /// The columns that inference starts from. Only the request for an inspection has them, and no plan.
    #[schemars(skip)]
    pub known: Option<Box<super::KnownColumns>>,
    /// Present if text files may be split. Only the request for an inspection has it.
    #[schemars(skip)]
    pub scan: Option<Box<super::TextScan>>,
    /// Limits an inspection to so many files, and to the first rows of text. Its result is unfit for a copy.
    #[schemars(skip)]
    pub sampled_files: Option<usize>,
    /// The [observation](crate::round::SourceListing::observation) that an inspection starts from. Only its request has it.
    #[schemars(skip)]
    pub observation: Option<std::sync::Arc<str>>,
    /// The policy's demands on an inspection. Only its request has them, and no plan.
    #[serde(default, skip_serializing_if = "RuleInputs::is_empty")]
    #[schemars(skip)]
    pub rules: RuleInputs,
    /// Patterns of the files and folders that are not read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub exclude_files: Vec<String>,
}

/// The facts that a policy's rules need from an inspection, and those that make some notes needless.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct RuleInputs {
    /// Whether lines that cannot be parsed go to a table of rejects.
    pub rejects_lines: bool,
    /// The columns that are cast, with their new types.
    pub casts: Vec<(String, DataType)>,
    /// Whether the types are inferred, so that the spellings of numbers matter.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub keeps_spellings: bool,
    /// Whether the table is merged with others, whose spellings must be compared with its own.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_merged: bool,
    /// Whether the table is published. Its first plan has its constraints and grants, so they are not read again.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_published: bool,
    /// The columns, in lower case, for which those tables have other types. It then matters whether this one has any value.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub disputed: Vec<String>,
}

impl RuleInputs {
    /// Whether the policy has no such rule.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The type to which a column is cast.
    #[must_use]
    pub fn cast_of(&self, column: &str) -> Option<&DataType> {
        self.casts.iter().find(|(name, _)| is_same_name(name, column)).map(|(_, data_type)| data_type)
    }
}

impl ReadOptions {
    /// The defaults for a table that is not published yet.
    #[must_use]
    pub fn of_new_table() -> Self {
        Self { file_types: true, is_strict: true, ..Self::default() }
    }

    /// Whether the policy says nothing.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// One note for each option.
    #[must_use]
    pub fn notes(&self) -> Notes {
        let subfolders = self.subfolders.then_some(SourceNote::ReadsSubfolders);
        let encoding = self.encoding.clone().map(|encoding| SourceNote::ReadsEncoding { encoding });
        let names =
            self.names.iter().map(|(from, to)| SourceNote::ReadsColumnAs { from: from.clone(), to: to.clone() });
        subfolders.into_iter().chain(encoding).chain(names).collect()
    }
}

/// For each column, the ways in which files write its values, where a mix can change their meaning: units, and decimal marks.
/// The engine names them, and they are only compared with each other.
pub type Notations = BTreeMap<String, BTreeSet<String>>;

/// How the files of a table were read. It lets a round, which inspects only some files, decide as a copy of all would.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RecordedReading {
    /// The source table.
    pub table: TableName,
    /// Hash of its described columns, SerDe and properties.
    pub definition: Hash256,
    /// Hash of the settings for reading it, such as the writer's time zone or the text for null.
    pub settings: Hash256,
    /// Hashes of the formats that those settings gave its files.
    pub formats: BTreeSet<Hash256>,
    /// The notations that its files have.
    pub notations: Notations,
}

impl RecordedReading {
    /// The notation of a column whose name has got a suffix, because its files repeat it.
    pub const SUFFIXED: &str = "suffixed";

    /// The columns and fields that have this notation.
    pub fn columns_in<'a>(&'a self, notation: &'a str) -> impl Iterator<Item = &'a String> {
        self.notations.iter().filter(move |(_, found)| found.contains(notation)).map(|(column, _)| column)
    }
}
