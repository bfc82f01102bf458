//! Rows that a source file still stores although its table has deleted them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::SourceFile;
use crate::hash::Hash256;

/// The deletes that apply to one data file.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct DeletedRows {
    /// The file's deletion vector.
    pub vector: Option<DeletionVector>,
    /// Hash of the Iceberg delete files that may apply to it.
    pub delete_files: Option<u64>,
    /// The rows that those files delete. An inspection finds them; a listing does not.
    pub matched: Option<DeletionVector>,
}

/// Positions of deleted rows, counted over a whole file: a magic number and a 64-bit roaring bitmap, as in Delta Lake and Iceberg.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum DeletionVector {
    /// In a file, between its length and its CRC-32.
    Stored {
        /// The file's path, relative to the table's location or absolute.
        path: String,
        /// Offset of the length.
        offset: u64,
        /// Length of the magic number and the bitmap.
        bytes: u64,
        /// Number of positions.
        cardinality: u64,
    },
    /// In the plan.
    Inline {
        /// The magic number and the bitmap.
        #[serde(with = "in_base64")]
        #[schemars(with = "String")]
        bitmap: Vec<u8>,
        /// Number of positions.
        cardinality: u64,
    },
}

impl DeletedRows {
    /// The rows of one vector.
    #[must_use]
    pub fn by_vector(vector: DeletionVector) -> Self {
        Self { vector: Some(vector), ..Self::default() }
    }
}

impl SourceFile {
    /// Hash of the deletes that apply to it. A listing and an inspection give the same.
    #[must_use]
    pub fn deletes_hash(&self) -> Option<Hash256> {
        let deleted = self.deleted.as_ref()?;
        Some(Hash256::of_document(&(&deleted.vector, deleted.delete_files)).expect("a vector has a JSON form"))
    }
}

pub(super) mod in_base64 {
    use base64::Engine;
    use base64::engine::general_purpose::STANDARD;
    use serde::{Deserialize, Deserializer, Serializer};

    pub(in crate::source) fn serialize<S: Serializer>(bytes: &[u8], to: S) -> Result<S::Ok, S::Error> {
        to.serialize_str(&STANDARD.encode(bytes))
    }

    pub(in crate::source) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<u8>, D::Error> {
        STANDARD.decode(String::deserialize(from)?).map_err(serde::de::Error::custom)
    }
}
