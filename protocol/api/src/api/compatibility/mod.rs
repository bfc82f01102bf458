//! Lets a client read the JSON of a later node, although enums gain values.
//!
//! The client follows the answer's JSON Schema, and puts a *stand-in* in the place of each value that it does not know ([`read`]).
//! The types themselves stay strict, so stored data and requests are not affected.

mod shape;
mod stand_ins;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::fmt;

use schemars::JsonSchema;
use serde::de::DeserializeOwned;

use shape::{Outcome, Shape};
pub use stand_ins::stand_in_for_unknown;

/// The request header with which a caller announces the release that it was written for, such as `0.6`.
pub const API_VERSION_HEADER: &str = "skein-api-version";

/// A release, as far as it decides which values the API has.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ApiVersion {
    major: u32,
    minor: u32,
}

impl ApiVersion {
    /// The first release whose clients read the pages of a plan.
    pub const V0_5: Self = Self { major: 0, minor: 5 };
    /// The first release whose clients know pending versions of policies.
    pub const V0_6: Self = Self { major: 0, minor: 6 };
    /// The release that this build is, or will become.
    pub const NEWEST: Self = Self::V0_6;

    /// Reads `0.5` or `0.5.0`.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let mut numbers = text.trim().split('.').map(str::parse);
        Some(Self { major: numbers.next()?.ok()?, minor: numbers.next()?.ok()? })
    }
}

impl fmt::Display for ApiVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.major, self.minor)
    }
}

/// A type that the API answers with.
pub trait Answer: DeserializeOwned + JsonSchema {}

impl<T: DeserializeOwned + JsonSchema> Answer for T {}

/// A value of a later release.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct UnknownValue {
    /// The name of its enum in the OpenAPI document.
    pub name: String,
    /// The value.
    pub value: String,
}

impl fmt::Display for UnknownValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "this release does not know the {} {:?}, and ", self.name, self.value)?;
        match stand_in_for_unknown(&self.name) {
            Some(json) => write!(f, "shows it as {json}"),
            None => f.write_str("leaves out the part of the answer that has it"),
        }
    }
}

/// An answer that may come from a later release.
#[derive(Debug)]
pub struct Tolerated<T> {
    /// The answer with stand-ins. None if nothing of it is known, as with a new kind of line in a stream.
    pub document: Option<T>,
    /// The values that were replaced or left out.
    pub unknown: BTreeSet<UnknownValue>,
}

/// Reads an answer. An unknown value is replaced by its enum's [stand-in](stand_in_for_unknown). Without one, the smallest
/// part around the value that the answer can do without is left out: an item of a list, or a field that may be null.
///
/// # Errors
/// If the answer is wrong in another way.
pub fn read<T: Answer>(json: &str) -> serde_json::Result<Tolerated<T>> {
    // `from_str` would compile each decoder again, beside those that `from_slice` shares with the crates below.
    let error = match serde_json::from_slice(json.as_bytes()) {
        Ok(document) => return Ok(Tolerated { document: Some(document), unknown: BTreeSet::new() }),
        Err(error) => error,
    };
    let mut unknown = BTreeSet::new();
    let document = match Shape::of::<T>().rewrite(json, &mut unknown)? {
        Outcome::Same => return Err(error),
        Outcome::Changed(changed) => Some(serde_json::from_slice(changed.get().as_bytes())?),
        Outcome::Unreadable => None,
    };
    Ok(Tolerated { document, unknown })
}
