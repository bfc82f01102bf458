//! What the SerDes of text are told by a table's properties, as plans keep it.
//!
//! In: nothing (plain types). Out: the formats. Not here: reading properties, reading text (the engine).
//!
//! Fields that were added later are left out where they say what was done before there was a choice: plans keep their hashes.

use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::SourceFormat;
use crate::connection::HiveVersion;

fn is_zero(number: &u32) -> bool {
    *number == 0
}

/// The encoding of text.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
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
}

impl TextEncoding {
    const NAMES: [(Self, &'static str); 4] =
        [(Self::Utf8, "utf8"), (Self::Ascii, "ascii"), (Self::Latin1, "latin1"), (Self::Windows1252, "windows1252")];

    /// Its name.
    #[must_use]
    pub fn name(self) -> &'static str {
        let (_, name) = Self::NAMES.iter().find(|(encoding, _)| *encoding == self).expect("each has a name");
        name
    }

    /// Whether it is UTF-8.
    #[must_use]
    pub fn is_utf8(&self) -> bool {
        *self == Self::Utf8
    }
}

impl FromStr for TextEncoding {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let found = Self::NAMES.iter().find(|(_, name)| *name == text).map(|(encoding, _)| *encoding);
        found.ok_or_else(|| format!("there is no encoding {text:?}"))
    }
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
}

impl Default for OpenCsvFormat {
    fn default() -> Self {
        Self { separator: b',', quote: b'"', escape: b'\\', skip_header_lines: 0, skip_footer_lines: 0 }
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
}

/// The properties of LazySimpleSerDe.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TextFormat {
    /// Separators by nesting level: fields, collection items, map keys, then deeper levels.
    pub separators: Vec<u8>,
    /// The escape character, if any.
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
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hive_version: Option<HiveVersion>,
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
        }
    }
}

/// Options of a script's table, by their names.
pub(super) type Options = Vec<(&'static str, String)>;

impl OpenCsvFormat {
    pub(super) fn options(&self) -> Options {
        let characters = [("separator", self.separator), ("quote", self.quote), ("escape", self.escape)];
        let characters = characters.map(|(name, character)| (name, character.to_string()));
        characters.into_iter().chain(lines(self.skip_header_lines, self.skip_footer_lines)).collect()
    }
}

impl JsonLinesFormat {
    pub(super) fn options(&self) -> Options {
        let mut options = lines(self.skip_header_lines, self.skip_footer_lines);
        if self.null_empty_lines {
            options.push(("null_empty_lines", true.to_string()));
        }
        if !self.hive_version.is_any() {
            options.push(("hive_version", self.hive_version.to_string()));
        }
        options
    }
}

impl TextFormat {
    pub(super) fn options(&self) -> Options {
        let codes = self.separators.iter().map(u8::to_string).collect::<Vec<_>>().join(",");
        let escape = self.escape.map(|code| code.to_string()).unwrap_or_default();
        let mut options = vec![("separators", codes), ("escape", escape), ("null_text", self.null_text.clone())];
        options.extend(lines(self.skip_header_lines, self.skip_footer_lines));
        options.push(("last_column_takes_rest", self.last_column_takes_rest.to_string()));
        if !self.encoding.is_utf8() {
            options.push(("encoding", self.encoding.name().to_owned()));
        }
        options.extend(self.hive_version.map(|version| ("hive_version", version.to_string())));
        options
    }
}

fn lines(header: u32, footer: u32) -> Options {
    let footer = (footer > 0).then(|| ("skip_footer_lines", footer.to_string()));
    std::iter::once(("skip_header_lines", header.to_string())).chain(footer).collect()
}

impl SourceFormat {
    /// What a script has to say of text beside its columns; what was the rule before there was a choice is left out.
    #[must_use]
    pub fn text_options(&self) -> Options {
        match self {
            Self::OpenCsv(format) => format.options(),
            Self::JsonLines(format) => format.options(),
            Self::Text(format) => format.options(),
            _ => Vec::new(),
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
        assert_eq!((format.hive_version, format.encoding, format.skip_footer_lines), (None, TextEncoding::Utf8, 0));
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
