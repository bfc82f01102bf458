//! Values in the forms of older formats.
//!
//! In: values of today's types, or the payload of an older frame. Out: such a payload, or a value. Holds: the [`Layout`] of a
//! format, as its file in `formats/` says it, and the two ways through it. Fields and variants are found by their names, so
//! today's types may have more of them. Not here: frames and their limits, the newest format.

mod layout;
mod read;
#[cfg(test)]
mod tests;
mod write;

use std::fmt;

pub(super) use layout::Layout;
pub(super) use read::read;
pub(super) use write::write;

/// Why a value does not go through a layout.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Mismatch {
    /// The value says something that the format has no place for.
    Unknown(String),
    /// The bytes, or today's type, are not what the layout says.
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

impl std::error::Error for Mismatch {}

impl serde::de::Error for Mismatch {
    fn custom<T: fmt::Display>(why: T) -> Self {
        Self::Wrong(why.to_string())
    }
}

impl serde::ser::Error for Mismatch {
    fn custom<T: fmt::Display>(why: T) -> Self {
        Self::Wrong(why.to_string())
    }
}

fn wrong<T>(why: impl Into<String>) -> Result<T, Mismatch> {
    Err(Mismatch::Wrong(why.into()))
}
