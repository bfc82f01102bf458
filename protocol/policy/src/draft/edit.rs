//! The edits that the agent can propose. None of them reaches approval, connections, owner or selection.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::MaskWith;
pub use skein_model::problem::Tolerance;

/// One edit of a policy. An empty string is a key that is left out.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "op", rename_all = "camelCase", rename_all_fields = "camelCase", deny_unknown_fields)]
#[expect(missing_docs, reason = "each variant's sentence names its fields")]
pub enum PolicyEdit {
    /// Computes a column. Without a type it keeps the one that the policy casts it to.
    Compute {
        column: String,
        sql: String,
        #[serde(default, rename = "type")]
        data_type: String,
    },
    /// Casts a column to a type, reading dates in a format.
    Cast {
        column: String,
        #[serde(rename = "type")]
        data_type: String,
        #[serde(default)]
        format: String,
    },
    /// Renames a column.
    Rename { column: String, to: String },
    /// Drops a column.
    Drop { column: String },
    /// Masks a column; `keepLast` leaves its last characters.
    Mask {
        column: String,
        with: MaskWith,
        #[serde(default)]
        last: u8,
    },
    /// Keeps only the rows that also meet this condition.
    Filter { sql: String },
    /// Keeps the first row of each key in the order of a column.
    KeepOne { key: Vec<String>, order_by: String, descending: bool },
    /// Removes exact duplicates.
    DropDuplicates {},
    /// Partitions the target by a transform of a column; without a column, not at all.
    PartitionBy { column: String, transform: String },
    /// Sorts the target by a column.
    SortBy { column: String, descending: bool },
    /// Adds a condition on each row.
    CheckRows { sql: String },
    /// Adds a check that no value of a column occurs twice.
    CheckKey { column: String },
    /// Takes a column's cast out.
    Uncast { column: String },
    /// Lets a rule about a column do nothing where it does not apply.
    Skip { rule: String, column: String },
    /// Lets a rule name another column.
    Repoint { rule: String, column: String, to: String },
    /// Lets the check with this SQL pass tables that lack its columns.
    SkipCheck { sql: String },
    /// Lets `keepOne` pass tables that lack its columns.
    SkipKeepOne {},
    /// Reads the files in subfolders.
    Subfolders {},
    /// Reads text in the encoding of this name.
    Encoding { name: String },
    /// Reads a column of the files, by its exact spelling, under another name.
    RenameInFiles { column: String, to: String },
    /// Raises a tolerance to a percentage.
    Tolerate { of: Tolerance, percent: String },
    /// Lets a column lose all its values.
    AllowNulls { column: String },
    /// Adds columns to the `keepOne` that has this key.
    ExtendKey { key: Vec<String>, with: Vec<String> },
}

/// The key of a policy that sets a tolerance.
pub(super) fn path_of(tolerance: Tolerance) -> &'static str {
    match tolerance {
        Tolerance::Removed => "spec.validate.tolerances.removedRowsPercent",
        Tolerance::Filtered => "spec.validate.tolerances.filteredRowsPercent",
        Tolerance::Rejected => "spec.rejects.maxPercent",
        Tolerance::InvalidUtf8 => "spec.validate.tolerances.invalidUtf8Percent",
    }
}

impl fmt::Display for PolicyEdit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Compute { column, sql, .. } => write!(f, "compute {column} as {sql}"),
            Self::Cast { column, data_type, format } if format.is_empty() => write!(f, "cast {column} to {data_type}"),
            Self::Cast { column, data_type, format } => {
                write!(f, "read {column} as a {data_type} in the format {format}")
            }
            Self::Rename { column, to } => write!(f, "rename {column} to {to}"),
            Self::Drop { column } => write!(f, "drop {column}"),
            Self::Mask { column, with, .. } => write!(f, "mask {column} with {with}"),
            Self::Filter { sql } => write!(f, "keep only rows where {sql}"),
            Self::KeepOne { key, order_by, descending } => {
                let end = if *descending { "greatest" } else { "least" };
                write!(f, "keep the row with the {end} {order_by} of each {}", key.join(", "))
            }
            Self::DropDuplicates {} => f.write_str("remove exact duplicates"),
            Self::PartitionBy { column, .. } if column.is_empty() => f.write_str("do not partition the target"),
            Self::PartitionBy { column, transform } => write!(f, "partition by {transform} of {column}"),
            Self::SortBy { column, .. } => write!(f, "sort by {column}"),
            Self::CheckRows { sql } => write!(f, "check each row for {sql}"),
            Self::CheckKey { column } => write!(f, "check that {column} is a key"),
            Self::Uncast { column } => write!(f, "leave {column} in the source's type"),
            Self::Skip { rule, column } => write!(f, "skip the rule {rule} of {column}"),
            Self::Repoint { rule, column, to } => write!(f, "apply the rule {rule} of {column} to {to}"),
            Self::SkipCheck { sql } => write!(f, "skip the check {sql} in tables that lack its columns"),
            Self::SkipKeepOne {} => f.write_str("skip keepOne in tables that lack its columns"),
            Self::Subfolders {} => f.write_str("read the files in subfolders"),
            Self::Encoding { name } => write!(f, "read the text as {name}"),
            Self::RenameInFiles { column, to } => write!(f, "read the files' column {column} as {to}"),
            Self::Tolerate { of, percent } => match of {
                Tolerance::Removed => write!(f, "tolerate up to {percent} % duplicates"),
                Tolerance::Filtered => write!(f, "let the filter remove up to {percent} % of the rows"),
                Tolerance::Rejected => write!(f, "send up to {percent} % of the rows to a table of rejects"),
                Tolerance::InvalidUtf8 => write!(f, "tolerate up to {percent} % strings that are not UTF-8"),
            },
            Self::ExtendKey { key, with } => write!(f, "add {} to the key {}", with.join(", "), key.join(", ")),
            Self::AllowNulls { column } => write!(f, "let {column} become null in every row"),
        }
    }
}
