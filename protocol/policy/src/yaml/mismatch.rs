//! The words for a value that does not fit its key, which policies and configurations share.

use std::fmt::Display;

use serde::de::{Error, Expected, Unexpected};
use skein_model::text::nearest::nearest;

use crate::error::PolicyCode;

/// Why a value does not fit its key. A value of the wrong type is not repeated, because it may be a secret.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub struct Mismatch {
    /// Its kind.
    pub code: PolicyCode,
    /// The error, in words.
    pub message: String,
    /// A suggested correction, if there is one.
    pub hint: Option<String>,
    /// The key that the value lacks, if that is the error.
    pub missing_key: Option<&'static str>,
}

impl Mismatch {
    fn new(code: PolicyCode, message: String) -> Self {
        Self { code, message, hint: None, missing_key: None }
    }

    pub(crate) fn with_hint(self, hint: impl Into<String>) -> Self {
        Self { hint: Some(hint.into()), ..self }
    }

    pub(crate) fn wrong_type(wanted: &str, found: &str) -> Self {
        Self::new(PolicyCode::PolicyWrongType, format!("{wanted} is expected, and this is {found}"))
    }

    pub(crate) fn unknown_key(key: &str, known: &[&str]) -> Self {
        let mismatch = Self::new(PolicyCode::PolicyUnknownKey, format!("the key `{key}` is unknown here"));
        mismatch.with_hint(if key == "<<" {
            "merge keys are not supported; write the keys out".to_owned()
        } else if key.ends_with([')', '>']) {
            "within { } a type with a comma needs quotes: \"decimal(18,4)\"".to_owned()
        } else if known.is_empty() {
            "remove it".to_owned()
        } else {
            suggestion(key, known).unwrap_or_else(|| format!("known here: {}", known.join(", ")))
        })
    }

    pub(crate) fn unknown_value(value: &str, known: &[&str]) -> Self {
        let close = suggestion(value, known).map(|question| question + " ").unwrap_or_default();
        Self::new(PolicyCode::PolicyUnknownValue, format!("`{value}` is not a value of this key"))
            .with_hint(format!("{close}one of: {}", known.join(", ")))
    }

    /// Advises the keywords that a key takes.
    pub(crate) fn with_choices(self, known: &[&str]) -> Self {
        self.with_hint(match known {
            [only] => format!("write `{only}`, or remove the key"),
            _ => format!("one of: {}", known.join(", ")),
        })
    }
}

fn suggestion(word: &str, known: &[&str]) -> Option<String> {
    nearest(word, known.iter().copied()).map(|close| format!("did you mean `{close}`?"))
}

impl Error for Mismatch {
    fn custom<T: Display>(message: T) -> Self {
        Self::new(PolicyCode::PolicyOutOfRange, message.to_string())
    }

    fn missing_field(key: &'static str) -> Self {
        let message = format!("the key `{key}` is missing");
        Self { missing_key: Some(key), ..Self::new(PolicyCode::PolicyMissingKey, message) }
    }

    fn unknown_field(key: &str, known: &'static [&'static str]) -> Self {
        Self::unknown_key(key, known)
    }

    fn unknown_variant(value: &str, known: &'static [&'static str]) -> Self {
        Self::unknown_value(value, known)
    }

    fn invalid_type(found: Unexpected<'_>, expected: &dyn Expected) -> Self {
        // Serde tells the expected type only by its name.
        let expected = expected.to_string();
        let (wanted, is_unquoted) = match expected.as_str() {
            "usize" | "u8" | "u16" | "u32" | "u64" => ("a whole number", true),
            "f64" => ("a number", true),
            "a boolean" => ("true or false", true),
            "a sequence" => ("a list", false),
            other if other.starts_with("struct") || other == "a map" => ("a mapping of keys to values", false),
            other if other.starts_with("enum") || other == "variant identifier" => ("a keyword", false),
            other => (other, false),
        };
        let noun = match found {
            Unexpected::Str(_) if is_unquoted => {
                return Self::wrong_type(wanted, "a string").with_hint("write it without quotes");
            }
            Unexpected::Str(_) => "a string",
            Unexpected::Unit => "nothing",
            Unexpected::Bool(_) => "a boolean",
            Unexpected::Seq => "a list",
            Unexpected::Map => "a mapping",
            _ => "a number",
        };
        Self::wrong_type(wanted, noun)
    }
}
