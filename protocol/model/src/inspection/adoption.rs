//! Whether a source's files can be an Iceberg table's where they are.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::round::Partition;

/// The rule of a batch's check about adoption. It has found something only if the batch was copied after all.
pub const ADOPTION_RULE: &str = "adopt";

/// What the footers of a Parquet table say about adopting its files.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Adoptability {
    /// Whether dropping the table or one of its partitions deletes the files.
    pub owns_files: bool,
    /// The partitions with a file that Iceberg's readers would misread, by the reason.
    pub misread: BTreeMap<String, Vec<Partition>>,
}

/// What the rows of an adopted file say of one column. Its footer knows no field ids, and is not trusted.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdoptedColumn {
    /// The field's id.
    pub id: i32,
    /// Null values.
    pub nulls: u64,
    /// Values that are no numbers, for floats.
    pub nans: Option<u64>,
    /// The lower bound, in Iceberg's binary form.
    pub lower: Option<Vec<u8>>,
    /// The upper bound.
    pub upper: Option<Vec<u8>>,
}

/// Where an adopted file stores its values.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdoptedLayout {
    /// The compressed bytes of each primitive field, by its id.
    pub column_sizes: Vec<(i32, u64)>,
    /// Where its row groups begin, ascending.
    pub split_offsets: Vec<i64>,
}
