//! The settings by which the files of a Delta table are read.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::IcebergField;
use crate::partitioning::{PartitionField, Transform};

/// Settings for reading the Parquet files of a Delta table, from its log.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct DeltaFormat {
    /// Whether columns are found by field ids. Otherwise they are found by their physical names.
    pub by_ids: bool,
    /// The columns' ids and physical names, in the columns' order.
    pub fields: Vec<IcebergField>,
    /// The columns whose values are stored in the log. They keep their place among the others.
    pub partition_columns: Vec<String>,
    /// The values of these columns, by the file's path. Instants are in UTC.
    pub partition_values: BTreeMap<String, Vec<Option<String>>>,
}

impl DeltaFormat {
    /// The settings that all files share.
    #[must_use]
    pub fn without_files(&self) -> Self {
        Self {
            by_ids: self.by_ids,
            fields: self.fields.clone(),
            partition_columns: self.partition_columns.clone(),
            partition_values: BTreeMap::new(),
        }
    }

    /// The same partitions in Iceberg's terms.
    #[must_use]
    pub fn partitioning(&self) -> Vec<PartitionField> {
        let field =
            |name: &String| PartitionField { column: name.clone(), transform: Transform::Identity, name: name.clone() };
        self.partition_columns.iter().map(field).collect()
    }

    /// The partition values of a file that are not null, by column.
    #[must_use]
    pub fn values_of(&self, path: &str) -> BTreeMap<String, String> {
        let values = self.partition_columns.iter().zip(self.partition_values.get(path).into_iter().flatten());
        values.filter_map(|(name, value)| Some((name.clone(), value.clone()?))).collect()
    }
}
