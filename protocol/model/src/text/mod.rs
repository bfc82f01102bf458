//! Text files as people save them: UTF-8 with or without a mark, and UTF-16 with one, as Windows writes it.

pub mod nearest;
pub mod shell;
pub mod sql;

const UTF_8_MARK: &[u8] = &[0xef, 0xbb, 0xbf];

/// Bytes in an encoding that nothing names.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("byte {at} is not UTF-8, and no mark at the beginning names another encoding: save it as UTF-8")]
pub struct UnknownEncoding {
    /// The first byte that is none, from 0.
    pub at: usize,
}

/// The text of a file, without its mark.
///
/// # Errors
/// When it is neither UTF-8 nor UTF-16 with a mark.
pub fn decode(bytes: &[u8]) -> Result<String, UnknownEncoding> {
    match bytes {
        [0xff, 0xfe, rest @ ..] => utf_16(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => utf_16(rest, u16::from_be_bytes),
        _ => {
            let text = std::str::from_utf8(bytes.strip_prefix(UTF_8_MARK).unwrap_or(bytes));
            text.map(str::to_owned).map_err(|error| UnknownEncoding { at: error.valid_up_to() })
        }
    }
}

fn utf_16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, UnknownEncoding> {
    let (pairs, rest) = bytes.as_chunks::<2>();
    let text: Result<String, _> = char::decode_utf16(pairs.iter().map(|pair| unit(*pair))).collect();
    match text {
        Ok(text) if rest.is_empty() => Ok(text),
        _ => Err(UnknownEncoding { at: 0 }),
    }
}

/// A string that does not have the form that its place needs.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct BadText {
    /// The reason.
    pub message: String,
    /// What to write instead, where that is known.
    pub hint: Option<String>,
}

impl BadText {
    /// An error without a hint.
    pub fn new(message: impl Into<String>) -> Self {
        Self { message: message.into(), hint: None }
    }

    /// Adds what to write instead.
    #[must_use]
    pub fn hint(mut self, hint: impl Into<String>) -> Self {
        self.hint = Some(hint.into());
        self
    }
}

/// Gives a type with a text form (`FromStr`, `Display`) its JSON form and its schema.
#[macro_export]
macro_rules! as_text {
    ($name:ident, $schema:tt) => {
        impl serde::Serialize for $name {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.collect_str(self)
            }
        }

        impl<'de> serde::Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                <String as serde::Deserialize>::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
            }
        }

        impl schemars::JsonSchema for $name {
            fn schema_name() -> std::borrow::Cow<'static, str> {
                stringify!($name).into()
            }

            fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
                schemars::json_schema!($schema)
            }
        }
    };
}

/// Declares an enum in which each variant has one name, which serde, `as_str` and `Display` share.
#[macro_export]
macro_rules! named_enum {
    ($(#[$meta:meta])* pub enum $name:ident { $($(#[$of_variant:meta])* $variant:ident = $text:literal,)* }) => {
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[derive(serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
        $(#[$meta])*
        pub enum $name {
            $($(#[$of_variant])* #[serde(rename = $text)] $variant,)*
        }

        impl $name {
            /// All variants, in the order of their definition.
            pub const ALL: [Self; [$($text),*].len()] = [$(Self::$variant),*];

            /// The name in documents, queries and messages.
            #[must_use]
            pub const fn as_str(self) -> &'static str {
                match self { $(Self::$variant => $text,)* }
            }

            /// The variant of this name.
            #[must_use]
            pub fn from_name(name: &str) -> Option<Self> {
                Self::ALL.into_iter().find(|one| one.as_str() == name)
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str(self.as_str())
            }
        }
    };
}

/// Appends a JSON string as Jackson writes it for Hive and Spark. Unlike serde_json, it has capital letters in `\u001F`.
pub fn push_json_string(text: &str, out: &mut String) {
    out.push('"');
    for character in text.chars() {
        match character {
            '"' | '\\' | '\n' | '\r' | '\t' => out.extend(character.escape_default()),
            '\u{8}' => out.push_str("\\b"),
            '\u{c}' => out.push_str("\\f"),
            '\0'..' ' => out.push_str(&format!("\\u{:04X}", u32::from(character))),
            _ => out.push(character),
        }
    }
    out.push('"');
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_reads_the_same_in_every_encoding_that_it_names() {
        let text = "owner: équipe 𝄞\r\n";
        let units: Vec<u16> = text.encode_utf16().collect();
        let little = [vec![0xff, 0xfe], units.iter().flat_map(|unit| unit.to_le_bytes()).collect()].concat();
        let big = [vec![0xfe, 0xff], units.iter().flat_map(|unit| unit.to_be_bytes()).collect()].concat();
        for bytes in [text.as_bytes().to_vec(), [UTF_8_MARK, text.as_bytes()].concat(), little, big] {
            assert_eq!(decode(&bytes).unwrap(), text);
        }
    }

    #[test]
    fn another_encoding_is_refused_with_the_place_and_the_cure() {
        let refused = decode(b"owner: \xe9quipe").unwrap_err();
        assert_eq!(refused, UnknownEncoding { at: 7 });
        assert!(refused.to_string().ends_with("save it as UTF-8"));
        assert!(decode(&[0xff, 0xfe, 0x41]).is_err(), "half a character");
    }
}
