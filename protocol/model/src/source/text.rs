//! What the SerDes of text are told by a table's properties, as plans keep it.
//!
//! In: nothing (plain types). Out: the formats. Not here: reading properties, reading text (the engine).
//!
//! Fields that were added later are left out where they say what was done before there was a choice: plans keep their hashes.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::connection::HiveVersion;
use crate::time::pattern::TimePattern;
use crate::time::zone::Zone;

fn is_zero(number: &u32) -> bool {
    *number == 0
}

/// The encoding of text.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum TextEncoding {
    /// UTF-8.
    #[default]
    Utf8,
    /// US-ASCII: bytes above 127 are no characters.
    Ascii,
    /// ISO-8859-1.
    Latin1,
    /// Windows' code page 1252.
    Windows1252,
    /// Another, by its name in Java.
    #[serde(untagged)]
    Other(String),
}

impl TextEncoding {
    /// Its name in Java.
    #[must_use]
    pub fn name(&self) -> &str {
        match self {
            Self::Utf8 => "UTF-8",
            Self::Ascii => "US-ASCII",
            Self::Latin1 => "ISO-8859-1",
            Self::Windows1252 => "windows-1252",
            Self::Other(name) => name,
        }
    }

    /// Whether it is UTF-8.
    #[must_use]
    pub fn is_utf8(&self) -> bool {
        *self == Self::Utf8
    }
}

/// The property `timestamp.formats`: forms that are tried before the usual one.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TimestampFormats {
    /// The patterns, in their order.
    pub patterns: Vec<TimePattern>,
    /// Whether a number counts milliseconds since 1970.
    pub millis: bool,
    /// The zone in which instants are shown; UTC without one.
    pub zone: Option<Zone>,
}

/// The properties of OpenCSVSerde.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct OpenCsvFormat {
    /// Stands between fields.
    pub separator: u8,
    /// Stands around fields.
    pub quote: u8,
    /// Makes a quote or itself plain within quotes.
    pub escape: u8,
    /// Lines to skip at the start of each file.
    pub skip_header_lines: u32,
    /// Lines to skip at the end of each file.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub skip_footer_lines: u32,
    /// How bytes are characters.
    #[serde(default, skip_serializing_if = "TextEncoding::is_utf8")]
    pub encoding: TextEncoding,
}

impl Default for OpenCsvFormat {
    fn default() -> Self {
        Self {
            separator: b',',
            quote: b'"',
            escape: b'\\',
            skip_header_lines: 0,
            skip_footer_lines: 0,
            encoding: TextEncoding::Utf8,
        }
    }
}

/// The properties of JsonSerDe.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct JsonLinesFormat {
    /// Lines to skip at the start of each file.
    pub skip_header_lines: u32,
    /// Lines to skip at the end of each file.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub skip_footer_lines: u32,
    /// Whether an empty line is a row of nulls. Without it, it is an error.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub null_empty_lines: bool,
    /// By whose rules values are read that do not have their column's type.
    #[serde(default, skip_serializing_if = "HiveVersion::is_any")]
    pub hive_version: HiveVersion,
    /// Further forms of timestamps.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timestamps: Option<TimestampFormats>,
}

/// The properties of LazySimpleSerDe.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TextFormat {
    /// Separators by nesting level: fields, collection items, map keys, then deeper levels.
    pub separators: Vec<u8>,
    /// The escape character, if any.
    #[serialize_always]
    pub escape: Option<u8>,
    /// The text that stands for null.
    pub null_text: String,
    /// Lines to skip at the start of each file.
    pub skip_header_lines: u32,
    /// Lines to skip at the end of each file.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub skip_footer_lines: u32,
    /// Whether the last column takes the rest of the line, and the last field of a struct the rest of the struct.
    pub last_column_takes_rest: bool,
    /// How bytes are characters.
    #[serde(default, skip_serializing_if = "TextEncoding::is_utf8")]
    pub encoding: TextEncoding,
    /// By whose rules values are read, where Hive's versions differ for a type of the table. Absent where they do not, and in
    /// plans from before there was a choice: those read as Hive 2.3.
    pub hive_version: Option<HiveVersion>,
    /// Further forms of timestamps.
    pub timestamps: Option<TimestampFormats>,
    /// The separator of MultiDelimitSerDe's fields, in the place of the first of `separators`.
    pub delimiter: Option<String>,
    /// Whether a struct of `member0`, `member1`, … is stored as a `uniontype`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unions: bool,
    /// Whether a day or an hour that does not exist stops the table, because nothing says which version of Hive shows it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_version: bool,
}

impl Default for TextFormat {
    fn default() -> Self {
        Self {
            separators: vec![1, 2, 3, 4, 5, 6, 7, 8],
            escape: None,
            null_text: "\\N".to_owned(),
            skip_header_lines: 0,
            skip_footer_lines: 0,
            last_column_takes_rest: false,
            encoding: TextEncoding::Utf8,
            hive_version: None,
            timestamps: None,
            delimiter: None,
            unions: false,
            needs_version: false,
        }
    }
}

impl TextFormat {
    /// By whose rules values are read.
    #[must_use]
    pub fn version(&self) -> HiveVersion {
        self.hive_version.unwrap_or(HiveVersion::V2)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_of_plans_from_before_keep_their_text_and_their_meaning() {
        let text =
            r#"{"separators":[44,2,3],"escape":null,"nullText":"\\N","skipHeaderLines":1,"lastColumnTakesRest":false}"#;
        let format: TextFormat = serde_json::from_str(text).unwrap();
        assert_eq!((format.hive_version, &format.encoding, format.skip_footer_lines), (None, &TextEncoding::Utf8, 0));
        assert_eq!(serde_json::to_string(&format).unwrap(), text);
        for text in [r#"{"separator":44,"quote":34,"escape":92,"skipHeaderLines":0}"#, r#"{"skipHeaderLines":0}"#] {
            let again = match serde_json::from_str::<OpenCsvFormat>(text) {
                Ok(format) => serde_json::to_string(&format),
                Err(_) => serde_json::to_string(&serde_json::from_str::<JsonLinesFormat>(text).unwrap()),
            };
            assert_eq!(again.unwrap(), text);
        }
    }
}
