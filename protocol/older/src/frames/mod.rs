//! Converts payloads between an older format and the newest one, by their layouts in `formats/`.
//!
//! No Rust type takes part, so today's types are compiled with one encoder and one decoder, however many formats there are.

mod convert;
mod layout;
#[cfg(test)]
mod tests;

use std::fmt;
use std::sync::LazyLock;

pub use convert::convert;
pub use layout::Layout;

/// The format of the first release.
pub const OLDEST: u8 = 2;

/// The newest format is not here, so that a change of it does not rebuild every crate.
static LAYOUTS: [LazyLock<Layout>; 9] = [
    LazyLock::new(|| Layout::parse(include_str!("../../../formats/2.json"))),
    LazyLock::new(|| Layout::parse(include_str!("../../../formats/3.json"))),
    LazyLock::new(|| Layout::parse(include_str!("../../../formats/4.json"))),
    LazyLock::new(|| Layout::parse(include_str!("../../../formats/5.json"))),
    LazyLock::new(|| Layout::parse(include_str!("../../../formats/6.json"))),
    LazyLock::new(|| Layout::parse(include_str!("../../../formats/7.json"))),
    LazyLock::new(|| Layout::parse(include_str!("../../../formats/8.json"))),
    LazyLock::new(|| Layout::parse(include_str!("../../../formats/9.json"))),
    LazyLock::new(|| Layout::parse(include_str!("../../../formats/10.json"))),
];

/// The layout of a format before the newest one.
#[must_use]
pub fn layout(format: u8) -> Option<&'static Layout> {
    LAYOUTS.get(usize::from(format.checked_sub(OLDEST)?)).map(LazyLock::force)
}

/// The reason why a payload cannot be converted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Mismatch {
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
