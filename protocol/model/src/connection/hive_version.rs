//! The version of Hive whose reading of text counts: its versions do not agree on times, decimals, bytes and JSON.
//!
//! In: what people write in a connection. Out: [`HiveVersion`]. Not here: what each version reads (the engine).

use std::fmt;
use std::str::FromStr;

use schemars::JsonSchema;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer};

/// The version of Hive by whose rules text and ORC are read.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, serde_with::SerializeDisplay)]
pub enum HiveVersion {
    /// Nobody said which: what the versions agree on, and a value where only some of them show one.
    #[default]
    Any,
    /// 2.3.
    V2,
    /// 3.1.
    V3,
    /// 4.0.
    V4,
}

impl HiveVersion {
    /// Whether nobody said which.
    #[must_use]
    pub fn is_any(&self) -> bool {
        *self == Self::Any
    }

    /// The version as it is written.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Any => "any",
            Self::V2 => "2.3",
            Self::V3 => "3.1",
            Self::V4 => "4.0",
        }
    }
}

impl fmt::Display for HiveVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// A text that is no version of Hive whose reading is known.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is not a supported Hive version: write the nearest of \"2.3\", \"3.1\" and \"4.0\", or leave it out")]
pub struct NotAHiveVersion(String);

impl FromStr for HiveVersion {
    type Err = NotAHiveVersion;

    /// `2`, `2.3`, `2.3.9`: patches do not change what is read.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let refused = || NotAHiveVersion(text.to_owned());
        if text == Self::Any.name() {
            return Ok(Self::Any);
        }
        let numbers: Result<Vec<u32>, _> = text.split('.').map(str::parse).collect();
        match numbers.map_err(|_| refused())?.as_slice() {
            [2] | [2, 3, ..] => Ok(Self::V2),
            [3] | [3, 1, ..] => Ok(Self::V3),
            [4] | [4, 0, ..] => Ok(Self::V4),
            _ => Err(refused()),
        }
    }
}

/// What YAML makes of `3.1` without quotes.
#[derive(Deserialize)]
#[serde(untagged)]
enum Written {
    Text(String),
    Whole(u32),
    Fraction(f64),
}

impl<'de> Deserialize<'de> for HiveVersion {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = match Written::deserialize(deserializer)? {
            Written::Text(text) => text,
            Written::Whole(number) => number.to_string(),
            Written::Fraction(number) => number.to_string(),
        };
        text.parse().map_err(D::Error::custom)
    }
}

impl JsonSchema for HiveVersion {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "HiveVersion".into()
    }

    fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
        schemars::json_schema!({
            "type": ["string", "number"],
            "description": "The version of Hive by whose rules text is read: \"2.3\", \"3.1\", \"4.0\" or \"any\""
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_read_as_people_write_them() {
        let read = |json: &str| serde_json::from_str::<HiveVersion>(json).map_err(|error| error.to_string());
        for (version, written) in [
            (HiveVersion::V2, ["\"2.3\"", "\"2\"", "2", "2.3", "\"2.3.9\""]),
            (HiveVersion::V3, ["\"3.1\"", "\"3\"", "3", "3.1", "\"3.1.3000\""]),
            (HiveVersion::V4, ["\"4.0\"", "\"4\"", "4", "4.0", "\"4.0.1\""]),
        ] {
            for json in written {
                assert_eq!(read(json), Ok(version), "{json}");
            }
            assert_eq!(read(&serde_json::to_string(&version).unwrap()), Ok(version));
        }
        assert_eq!(read("\"any\""), Ok(HiveVersion::Any));
        for json in ["\"1.2\"", "2.1", "\"5\"", "\"\"", "\"3.x\"", "-3", "\"hive3\""] {
            assert!(read(json).is_err(), "{json}");
        }
        assert!(read("\"1.2\"").unwrap_err().contains("2.3"));
    }
}
