//! CSV and JSON lines as programs and spreadsheets write them, without Hive's rules.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How a file of CSV or JSON lines is read. A value that does not fit its column is an error.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlainFormat {
    /// The name of the encoding. A byte order mark overrides it.
    pub encoding: String,
    /// Lines to skip at the start of the file.
    pub skip_lines: u32,
    /// The dialect of CSV; absent for JSON lines.
    pub csv: Option<CsvDialect>,
    /// Whether the skipped lines were detected as comments, of which another file may have more or fewer.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub skips_comments: bool,
    /// Whether `NaN`, `Infinity` and `-Infinity` are numbers in JSON.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allows_nan: bool,
    /// The string columns and fields whose values are kept as JSON, so that a string keeps its quotes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub json_text: Vec<String>,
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
    /// How a field can hold a separator, a line break or a quote.
    #[serde(default, skip_serializing_if = "Quoting::is_standard")]
    pub quoting: Quoting,
    /// Whether a row may lack its last fields, which are then null.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub pads_short_rows: bool,
    /// Whether a separator follows the last field of each row. The header may lack it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ends_with_separator: bool,
    /// The table's names, if the header alone does not tell which of its names have a suffix, as `Id` has in `Id_2`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub table_names: Vec<String>,
}

impl CsvDialect {
    /// RFC 4180 with a separator, and without a header.
    #[must_use]
    pub fn separated_by(separator: u8) -> Self {
        Self {
            separator,
            header: false,
            decimal_comma: false,
            null_text: String::new(),
            quoting: Quoting::STANDARD,
            pads_short_rows: false,
            ends_with_separator: false,
            table_names: Vec::new(),
        }
    }
}

/// The quote and escape characters of CSV, both ASCII.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Quoting {
    /// The character that may enclose a field. Without one, quotes are part of the values.
    pub quote: Option<u8>,
    /// Within quotes, it precedes a quote or itself; without one, a quote is written twice. If there is no quote character, it
    /// precedes a separator, a line break or itself. Before any other character it is part of the value.
    pub escape: Option<u8>,
}

impl Quoting {
    /// RFC 4180.
    pub const STANDARD: Self = Self { quote: Some(b'"'), escape: None };
    /// Spark's default.
    pub const BACKSLASH: Self = Self { quote: Some(b'"'), escape: Some(b'\\') };
    /// Most writers of tab-separated files.
    pub const NONE: Self = Self { quote: None, escape: None };

    /// Whether it is that of RFC 4180.
    #[must_use]
    pub fn is_standard(&self) -> bool {
        *self == Self::STANDARD
    }
}

impl Default for Quoting {
    fn default() -> Self {
        Self::STANDARD
    }
}

impl PlainFormat {
    /// The [notation](super::Notations) of a column that is among [`Self::json_text`].
    pub const JSON_TEXT: &str = "JSON text";
    /// The notation of the other string columns of JSON.
    pub const PLAIN_STRINGS: &str = "plain strings";

    /// Its name, which is also its key in a table description.
    #[must_use]
    pub fn name(&self) -> &'static str {
        if self.csv.is_some() { "csv" } else { "jsonl" }
    }
}
