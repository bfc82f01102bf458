//! Glue's tables and partitions, and the same as a Hive Metastore would have them.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::marks::BACKUP;
use crate::metastore::{Column, Partition, Storage, Table};

/// Glue leaves absent fields out, and its stand-ins write them as null.
type Parameters = Option<BTreeMap<String, String>>;

/// A table or view.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct GlueTable {
    /// The name without its database.
    pub name: String,
    /// Free text; Glue does not check it against any identity.
    pub owner: Option<String>,
    /// The table's comment.
    pub description: Option<String>,
    pub(crate) parameters: Parameters,
    pub(crate) version_id: Option<String>,
    /// Whether Lake Formation governs access to the table's location.
    pub is_registered_with_lake_formation: Option<bool>,
    table_type: Option<String>,
    storage_descriptor: Option<StorageDescriptor>,
    partition_keys: Option<Vec<GlueColumn>>,
    view_original_text: Option<String>,
    create_time: Option<f64>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct GluePartition {
    values: Vec<String>,
    storage_descriptor: Option<StorageDescriptor>,
    parameters: Parameters,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct StorageDescriptor {
    columns: Option<Vec<GlueColumn>>,
    location: Option<String>,
    additional_locations: Option<Vec<String>>,
    input_format: Option<String>,
    number_of_buckets: Option<i32>,
    serde_info: Option<SerdeInfo>,
    stored_as_sub_directories: Option<bool>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct SerdeInfo {
    serialization_library: Option<String>,
    parameters: Parameters,
}

/// A column as Glue describes it.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct GlueColumn {
    name: String,
    r#type: Option<String>,
    /// The column's documentation.
    pub comment: Option<String>,
    pub(crate) parameters: Parameters,
}

impl GlueTable {
    /// The data column of this name, in any case. Partition columns are not searched.
    pub fn column(&self, name: &str) -> Option<&GlueColumn> {
        let columns = self.storage_descriptor.as_ref()?.columns.as_ref()?;
        columns.iter().find(|column| column.name.eq_ignore_ascii_case(name))
    }

    /// A backup has the time of the entry that it saves.
    pub(super) fn created_at(&self) -> Option<i32> {
        self.backup_mark().map_or(self.create_time.map(|seconds| seconds as i32), |mark| mark.created_at)
    }

    /// The folders with files of the table, beside its location.
    pub(crate) fn additional_locations(&self) -> impl Iterator<Item = &String> {
        self.storage_descriptor.iter().flat_map(|descriptor| descriptor.additional_locations.iter().flatten())
    }
}

fn filled(text: Option<String>) -> Option<String> {
    text.filter(|text| !text.is_empty())
}

fn columns(columns: Option<Vec<GlueColumn>>) -> Vec<Column> {
    let column = |one: GlueColumn| Column {
        name: one.name,
        type_text: one.r#type.unwrap_or_default(),
        comment: filled(one.comment),
    };
    columns.into_iter().flatten().map(column).collect()
}

fn storage(descriptor: Option<StorageDescriptor>) -> Storage {
    let descriptor = descriptor.unwrap_or_default();
    let serde = descriptor.serde_info.unwrap_or_default();
    Storage {
        columns: columns(descriptor.columns),
        location: filled(descriptor.location),
        input_format: filled(descriptor.input_format),
        buckets: descriptor.number_of_buckets.unwrap_or_default(),
        serde: filled(serde.serialization_library),
        serde_properties: serde.parameters.unwrap_or_default(),
        is_skewed: descriptor.stored_as_sub_directories.unwrap_or_default(),
    }
}

impl From<GlueTable> for Table {
    fn from(table: GlueTable) -> Self {
        let created_at = table.created_at();
        let mut properties = table.parameters.unwrap_or_default();
        properties.remove(BACKUP);
        if let Some(description) = filled(table.description) {
            properties.entry("comment".to_owned()).or_insert(description);
        }
        Self {
            name: table.name,
            // Crawlers write this word where nobody owns a table.
            owner: filled(table.owner).filter(|owner| owner != "owner"),
            storage: storage(table.storage_descriptor),
            partition_columns: columns(table.partition_keys),
            properties,
            view_text: filled(table.view_original_text),
            kind: filled(table.table_type).unwrap_or_else(|| "EXTERNAL_TABLE".to_owned()),
            created_at,
        }
    }
}

impl From<GluePartition> for Partition {
    fn from(GluePartition { values, storage_descriptor, parameters }: GluePartition) -> Self {
        Self { values, storage: storage(storage_descriptor), properties: parameters.unwrap_or_default() }
    }
}
