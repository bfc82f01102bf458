//! Converts payloads between an older format and the newest one, by their layouts in `formats/`.
//!
//! No Rust type takes part, so today's types are compiled with one encoder and one decoder, however many formats there are.

mod convert;
mod layout;
#[cfg(test)]
mod tests;

use std::fmt;

pub(super) use convert::convert;
pub(super) use layout::Layout;

/// The reason why a payload cannot be converted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Mismatch {
    /// The value has a field or variant that the target format lacks.
    Unknown(String),
    /// The bytes do not fit their layout, or the layouts do not fit each other.
    Wrong(String),
}

impl fmt::Display for Mismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unknown(what) => write!(f, "it has no {what}"),
            Self::Wrong(why) => f.write_str(why),
        }
    }
}

fn wrong<T>(why: impl Into<String>) -> Result<T, Mismatch> {
    Err(Mismatch::Wrong(why.into()))
}
