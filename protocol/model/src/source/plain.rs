//! CSV and JSON lines as programs and spreadsheets write them, without Hive's rules.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::{DescribedBy, SourceFormat};
use crate::plan::PlanSource;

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
    /// How a field can hold a separator, a line break or a quote.
    #[serde(default, skip_serializing_if = "Quoting::is_standard")]
    pub quoting: Quoting,
    /// Whether a row may lack its last fields, which are then null.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub pads_short_rows: bool,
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
    /// Its name, which is also its key in a table description.
    #[must_use]
    pub fn name(&self) -> &'static str {
        if self.csv.is_some() { "csv" } else { "jsonl" }
    }
}

/// The entry of a description file by which a table is read as it was inspected. A table that a SerDe or a table format
/// describes has none, and neither has one whose columns are found by position.
#[must_use]
pub fn description_entry(source: &PlanSource) -> Option<Value> {
    let listed = |partition: bool| -> Value {
        let chosen = source.columns.iter().filter(|column| column.partition == partition);
        chosen.map(|column| json!({ "name": column.name, "type": column.data_type })).collect()
    };
    let Some(mut common) = settings(&source.format) else {
        let is_inferred = source.described_by == DescribedBy::Footers && source.reading.names.is_empty();
        return is_inferred.then(|| json!({ "columns": listed(false), "partition_columns": listed(true) }));
    };
    // A setting in which the files differ is left to be detected again.
    for other in source.other_formats.iter().filter_map(|other| settings(&other.format)) {
        common.retain(|key, value| other.get(key) == Some(value));
    }
    Some(json!({ source.format.name(): common, "columns": listed(false), "partition_columns": listed(true) }))
}

fn settings(format: &SourceFormat) -> Option<Map<String, Value>> {
    let SourceFormat::Plain(format) = format else { return None };
    let mut all = vec![("encoding", json!(format.encoding)), ("skip_lines", json!(format.skip_lines))];
    let character = |byte: Option<u8>| json!(byte.map(char::from).into_iter().collect::<String>());
    if let Some(dialect) = &format.csv {
        all.extend([
            ("separator", json!(char::from(dialect.separator))),
            ("header", json!(dialect.header)),
            ("decimal_comma", json!(dialect.decimal_comma)),
            ("null_text", json!(dialect.null_text)),
            ("quote", character(dialect.quoting.quote)),
            ("escape", character(dialect.quoting.escape)),
            ("pad_short_rows", json!(dialect.pads_short_rows)),
        ]);
    }
    Some(all.into_iter().map(|(key, value)| (key.to_owned(), value)).collect())
}
