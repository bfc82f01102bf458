//! Readers of lines that have Java's own rules for values: RegexSerDe, OpenX's JsonSerDe, and Spark's data sources.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::text::TextEncoding;
use crate::connection::HiveVersion;
use crate::time::pattern::TimePattern;
use crate::time::zone::Zone;

/// How the lines of a file become rows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LinesFormat {
    /// The reader and its settings.
    pub reader: LineReader,
    /// Lines to skip at the start of each file.
    pub skip_header_lines: u32,
    /// Lines to skip at the end of each file.
    pub skip_footer_lines: u32,
    /// How bytes are characters.
    pub encoding: TextEncoding,
    /// By whose rules dates and timestamps are read.
    pub hive_version: HiveVersion,
    /// The zone in which instants are shown; UTC without one.
    pub writer_time_zone: Option<Zone>,
}

/// A reader of lines.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", tag = "kind")]
pub enum LineReader {
    /// RegexSerDe.
    Regex(RegexOptions),
    /// `org.openx.data.jsonserde.JsonSerDe`.
    OpenX(OpenXOptions),
    /// Spark's `USING csv`.
    SparkCsv(SparkCsvOptions),
    /// Spark's `USING json`.
    SparkJson(SparkTimePatterns),
}

impl LineReader {
    /// Its name, in sentences.
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self {
            Self::Regex(_) => "regex",
            Self::OpenX(_) => "openx-json",
            Self::SparkCsv(_) => "spark-csv",
            Self::SparkJson(_) => "spark-json",
        }
    }
}

/// The properties of RegexSerDe.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RegexOptions {
    /// Java's regular expression; each group is a column.
    pub pattern: String,
    /// Whether the case of letters is ignored.
    pub case_insensitive: bool,
}

/// The properties of OpenX's JsonSerDe.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct OpenXOptions {
    /// Whether a malformed line is a row of nulls, and not an error.
    pub ignore_malformed: bool,
    /// Whether a value of another type is null, and not an error.
    pub null_for_invalid: bool,
    /// Whether all keys are turned to lower case.
    pub case_insensitive: bool,
    /// Whether a dot in a key stands for an underscore in a field's name.
    pub dots_in_keys: bool,
    /// Keys by the names of the fields that take them, at any depth.
    pub mappings: BTreeMap<String, String>,
}

/// The options of Spark's CSV reader.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SparkCsvOptions {
    /// Separates fields.
    pub separator: String,
    /// Encloses fields.
    pub quote: Option<char>,
    /// Makes a quote or itself plain within quotes.
    pub escape: Option<char>,
    /// Begins a line that is no row.
    pub comment: Option<char>,
    /// Whether each file's first line has the columns' names.
    pub header: bool,
    /// The field that stands for null.
    pub null_text: String,
    /// The forms of dates and timestamps.
    pub times: SparkTimePatterns,
}

/// Spark's `dateFormat` and `timestampFormat`; ISO 8601 without them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SparkTimePatterns {
    /// The pattern of dates.
    pub date: Option<TimePattern>,
    /// The pattern of timestamps.
    pub timestamp: Option<TimePattern>,
}
