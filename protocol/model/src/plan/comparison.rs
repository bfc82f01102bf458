//! The part of a plan that compares its source with an Iceberg table that any tool has made.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Conversion, Origin, Plan, PlanSource, PlanTarget, TargetColumn};
use crate::partitioning::PartitionField;
use crate::round::Probe;
use crate::source::FilePositions;
use crate::types::DataType;

/// The partition of all rows of a table without partitions.
pub const WHOLE_TABLE: &str = "[]";
/// The partition of the rows that a batch finds after it has reached its limit of partitions.
pub const FURTHER_PARTITIONS: &str = "*";
/// The name of the checks that tell of values which are not compared as they are stored.
pub const CHANGED_IN_READING: &str = "values changed in reading";

/// A comparison. Its last stage also has batches over the table's files, which are numbered after the source's. The batch with
/// a `range` runs the policy's checks.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlannedComparison {
    /// The table at one snapshot, as it is read.
    pub table: PlanSource,
    /// Its own partition fields.
    pub table_partitioning: Vec<PartitionField>,
    /// The table's files whose partitions those fields do not describe.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_specs: Vec<FilesOfSpec>,
    /// The columns that both sides have.
    pub columns: Vec<ComparedColumn>,
    /// The fields over these columns by which the rows of both sides are summed.
    pub partitioning: Vec<PartitionField>,
    /// The differences that metadata shows, as sentences.
    pub differences: Vec<String>,
    /// The folder for the files between its stages, if it has several.
    pub scratch: Option<String>,
    /// Present when batches are run again to explain a difference. It is never stored.
    pub probe: Option<Probe>,
}

/// Files of an Iceberg table whose partition labels have the same meaning.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FilesOfSpec {
    /// The fields of their spec by which a reader can skip them.
    pub fields: Vec<PartitionField>,
    /// The values whose label says `null`, with their fields: `name=null` for that string, or `ratio=NaN`.
    pub spelt_null: Vec<String>,
    /// Their positions in the table's list of files.
    pub files: FilePositions,
}

/// A column that both sides have.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ComparedColumn {
    /// Its name after the rules.
    pub name: String,
    /// Its name in the table.
    pub in_table: String,
    /// The type that holds the values of both sides. A `char` is compared without its padding.
    #[serde(rename = "type")]
    pub data_type: DataType,
}

impl PlannedComparison {
    /// The compared columns and their partitioning, as a table like `planned`.
    #[must_use]
    pub fn shared(&self, planned: &PlanTarget) -> PlanTarget {
        let column = |column: &ComparedColumn| TargetColumn {
            name: column.name.clone(),
            data_type: match &column.data_type {
                DataType::Char { .. } => DataType::String,
                other => other.clone(),
            },
            doc: None,
            origin: Origin::Source { column: column.in_table.clone() },
            conversion: Conversion::Same,
        };
        PlanTarget {
            columns: self.columns.iter().map(column).collect(),
            partitioning: self.partitioning.clone(),
            sort: Vec::new(),
            ..planned.clone()
        }
    }
}

impl Plan {
    /// The tables that its batches write to.
    pub fn written_tables(&self) -> impl Iterator<Item = &PlanTarget> {
        let all = self.rejects.iter().map(|rejects| &rejects.target).chain([&self.target]);
        let writes = self.comparison.is_none() && self.inference.is_none();
        writes.then_some(all).into_iter().flatten()
    }
}
