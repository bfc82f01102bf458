//! Tables that only Spark can read. Such a table has one pseudo file for each partition, which stands for all its files.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::SourceFormat;

/// A format that Skein does not decode.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct OpaqueFormat {
    /// The thing that Skein cannot read, such as `the SerDe com.example.Events`.
    pub what: String,
    /// The table's location as its metastore has it, before any mapping.
    pub location: String,
    /// The partition columns, also where the table is read as a whole and its columns lack that mark.
    pub keys: Vec<String>,
}

/// Whether a table is read through Spark.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum SparkReading {
    /// Skein reads or refuses it.
    #[default]
    Never,
    /// If Skein refuses its format. A listing opens no file, so only an inspection finds every such table.
    IfUnreadable,
    /// Its plan has decided so. That holds for all its rounds, whichever files they meet.
    Always,
}

impl SparkReading {
    /// Whether it is the default.
    #[must_use]
    pub fn is_never(&self) -> bool {
        *self == Self::Never
    }

    /// The value that a plan keeps.
    pub(crate) fn of(format: &SourceFormat) -> Self {
        if format.is_opaque() { Self::Always } else { Self::Never }
    }
}

impl SourceFormat {
    /// Whether only Spark reads it.
    #[must_use]
    pub fn is_opaque(&self) -> bool {
        matches!(self, Self::Opaque(_))
    }
}
