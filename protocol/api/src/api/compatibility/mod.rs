//! Lets nodes and clients of different releases read each other's JSON, although enums gain values.
//!
//! Both sides do the same thing: they follow an answer's JSON Schema, and put a *stand-in* in the place of each value that
//! the reader does not know. A node does it for callers that announce an earlier release ([`Downgrade`]), and a client does
//! it for whatever it still cannot read ([`read`]). The types themselves stay strict, so stored data and requests are not affected.

mod additions;
mod plan_hash;
mod shape;
mod stand_ins;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::fmt;

use schemars::JsonSchema;
use serde::de::DeserializeOwned;

pub use additions::{ADDITIONS, Addition, ForOlder};
pub use plan_hash::{is_printed_hash, note_true_hash};
pub use shape::Shape;
use shape::{Outcome, Reader};
pub use stand_ins::stand_in_for_unknown;

/// The request header with which a caller announces the release whose values it knows, such as `0.5`.
pub const API_VERSION_HEADER: &str = "skein-api-version";

/// A release, as far as it decides which values the API has.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ApiVersion {
    major: u32,
    minor: u32,
}

impl ApiVersion {
    /// Release 0.3 or an earlier one.
    pub const V0_3: Self = Self { major: 0, minor: 3 };
    /// Release 0.4, which is assumed of programs that announce nothing.
    pub const V0_4: Self = Self { major: 0, minor: 4 };
    /// The first release whose clients announce themselves.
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

/// Rewrites answers for a caller of an earlier release.
#[derive(Debug, Clone, Copy)]
pub struct Downgrade {
    caller: ApiVersion,
}

impl Downgrade {
    /// None if the caller can read every answer as it is.
    #[must_use]
    pub fn to(caller: ApiVersion) -> Option<Self> {
        let downgrade = Self { caller };
        downgrade.replaced().next().map(|_| downgrade)
    }

    /// The additions that this caller gets a stand-in for.
    fn replaced(self) -> impl Iterator<Item = (&'static Addition, &'static str)> {
        ADDITIONS.iter().filter_map(move |addition| match addition.for_older {
            ForOlder::StandIn(json) if addition.since > self.caller => Some((addition, json)),
            _ => None,
        })
    }

    /// False if `json` surely needs no change. This is a search for words, and much faster than [`Self::apply`].
    #[must_use]
    pub fn may_change(self, json: &str) -> bool {
        self.replaced().any(|(addition, _)| has_word(json, addition.value))
    }

    /// The document for this caller, or none if it needs no change.
    ///
    /// # Errors
    /// If `json` is not JSON.
    pub fn apply(mut self, shape: &Shape, json: &str) -> serde_json::Result<Option<String>> {
        Ok(match shape.rewrite(json, &mut self)? {
            Outcome::Changed(changed) => Some(Box::<str>::from(changed).into()),
            Outcome::Same | Outcome::Unreadable => None,
        })
    }
}

impl Reader for Downgrade {
    fn may_not_know(&self, json: &str) -> bool {
        self.may_change(json)
    }

    fn knows(&mut self, name: &str, value: &str, _is_in_this_build: bool) -> bool {
        self.stand_in(name, value).is_none()
    }

    fn stand_in(&self, name: &str, value: &str) -> Option<&'static str> {
        let found = self.replaced().find(|(addition, _)| addition.name == name && addition.value == value);
        found.map(|(_, json)| json)
    }
}

fn has_word(text: &str, word: &str) -> bool {
    text.contains(word)
        && text.match_indices(word).any(|(at, _)| {
            !text[..at].ends_with(char::is_alphanumeric) && !text[at + word.len()..].starts_with(char::is_alphanumeric)
        })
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
    let mut reader = ThisBuild::default();
    let document = match Shape::of::<T>().rewrite(json, &mut reader)? {
        Outcome::Same => return Err(error),
        Outcome::Changed(changed) => Some(serde_json::from_slice(changed.get().as_bytes())?),
        Outcome::Unreadable => None,
    };
    Ok(Tolerated { document, unknown: reader.unknown })
}

#[derive(Default)]
struct ThisBuild {
    unknown: BTreeSet<UnknownValue>,
}

impl Reader for ThisBuild {
    fn may_not_know(&self, _json: &str) -> bool {
        true
    }

    fn knows(&mut self, name: &str, value: &str, is_in_this_build: bool) -> bool {
        if !is_in_this_build {
            self.unknown.insert(UnknownValue { name: name.to_owned(), value: value.to_owned() });
        }
        is_in_this_build
    }

    fn stand_in(&self, name: &str, _value: &str) -> Option<&'static str> {
        stand_in_for_unknown(name)
    }
}
