//! CSV and JSON lines as programs and spreadsheets write them, without Hive's rules.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How a file of CSV or JSON lines is read. A value that does not fit its column is an error.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlainFormat {
    /// The name of the encoding. A byte order mark overrides it.
    pub encoding: String,
    /// Lines to skip at the start of the file.
    pub skip_lines: u32,
    /// The dialect of CSV; absent for JSON lines.
    pub csv: Option<CsvDialect>,
}

/// The choices that RFC 4180 leaves to a writer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CsvDialect {
    /// The ASCII character between fields.
    pub separator: u8,
    /// Whether the first row names the columns. Without it they are taken by position.
    pub header: bool,
    /// Whether numbers have a comma in place of the point.
    pub decimal_comma: bool,
    /// An unquoted field that is null, as the empty one is.
    pub null_text: String,
}

impl PlainFormat {
    /// Its name, which is also its key in a table description.
    #[must_use]
    pub fn name(&self) -> &'static str {
        if self.csv.is_some() { "csv" } else { "jsonl" }
    }
}
