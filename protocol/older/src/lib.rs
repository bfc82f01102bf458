//! Converts the data that earlier releases stored: frames by their layouts, and sentences by their words.
//!
//! The words here are those of the releases, and stay as they are when today's sentences are reworded. The crate is below every
//! working type, because the decoders of those types call it. So a parser states its result in the JSON of today's type, and a test
//! for each sentence checks that the type reads it. Facts that no decision or view asks for have no parser.

pub mod frames;
pub mod history;
pub mod losses;
pub mod notes;
pub mod problems;
pub mod quoted;
pub mod records;

use serde::de::DeserializeOwned;
use serde_json::Value;

/// `None` if a part of the sentence is not what its place suggests, such as a word that is no error code.
fn typed<T: DeserializeOwned>(facts: Value) -> Option<T> {
    serde_json::from_value(facts).ok()
}

fn between<'a>(text: &'a str, start: &str, end: &str) -> Option<&'a str> {
    text.strip_prefix(start)?.strip_suffix(end)
}

fn number(digits: &str) -> Option<u64> {
    digits.parse().ok()
}
