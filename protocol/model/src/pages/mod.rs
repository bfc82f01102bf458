//! Pages: the parts of a large document. Each is stored as a blob of its own, so several documents can share it.
//!
//! A document names a page by holding its [`PageRef`] at any place. Nodes find these references in the stored JSON without knowing
//! the document's type, so they copy, check and keep the pages of every kind of document alike. A page may name further pages.

mod granularity;

use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::hash::{Hash256, canonical_json};
pub use granularity::Granularity;

/// The stored form of a page is `{"$content":…}`. That tells it from documents that are kept although nothing names them.
const PAGE_START: &str = r#"{"$content":"#;
/// A user's string cannot contain this, because JSON escapes its quotes.
const REFERENCE_START: &str = r#"{"$page":[""#;

/// The name of a page. In JSON it is `{"$page":["<hash>",<bytes>]}`, a shape that no map of users' strings has.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PageRef {
    /// The hash and the length of the stored page.
    #[serde(rename = "$page")]
    page: (Hash256, u64),
}

impl PageRef {
    /// The name of the page's blob.
    #[must_use]
    pub fn hash(self) -> Hash256 {
        self.page.0
    }

    /// The length of the stored page.
    #[must_use]
    pub fn bytes(self) -> u64 {
        self.page.1
    }
}

/// A page in its stored form. Clones share the bytes.
#[derive(Clone, PartialEq, Eq, derive_more::Debug)]
#[debug("Page({}, {} bytes)", hash.short(), stored.len())]
pub struct Page {
    hash: Hash256,
    stored: Arc<[u8]>,
}

impl Page {
    /// The page that holds `content` as canonical JSON.
    ///
    /// # Errors
    /// When the content cannot be expressed as JSON.
    pub fn of<T: Serialize>(content: &T) -> Result<Self, serde_json::Error> {
        Ok(Self::of_json(&canonical_json(content)?))
    }

    /// The page that holds one JSON value, which must have no white space between its tokens.
    #[must_use]
    pub fn of_json(content: &str) -> Self {
        let stored = [PAGE_START, content, "}"].concat().into_bytes();
        Self { hash: Hash256::of(&stored), stored: stored.into() }
    }

    /// The page with these stored bytes; `None` if they are another kind of document.
    #[must_use]
    pub fn from_stored(stored: &[u8]) -> Option<Self> {
        Self::from_blob(Hash256::of(stored), stored)
    }

    /// Like [`Self::from_stored`], for bytes that the caller has just checked against `hash`.
    #[must_use]
    pub fn from_blob(hash: Hash256, stored: &[u8]) -> Option<Self> {
        is_page(stored).then(|| Self { hash, stored: stored.into() })
    }

    /// The value with which a document names this page.
    #[must_use]
    pub fn reference(&self) -> PageRef {
        PageRef { page: (self.hash, self.stored.len() as u64) }
    }

    /// The bytes of the page's blob.
    #[must_use]
    pub fn stored(&self) -> &[u8] {
        &self.stored
    }

    /// The JSON of the content.
    #[must_use]
    pub fn content(&self) -> &[u8] {
        &self.stored[PAGE_START.len()..self.stored.len() - 1]
    }

    /// Decodes the content.
    ///
    /// # Errors
    /// When it is not a `T`.
    pub fn parse<'a, T: Deserialize<'a>>(&'a self) -> Result<T, serde_json::Error> {
        serde_json::from_slice(self.content())
    }
}

/// Whether a blob is a page.
#[must_use]
pub fn is_page(blob: &[u8]) -> bool {
    blob.starts_with(PAGE_START.as_bytes()) && blob.ends_with(b"}")
}

/// The pages that a stored document or page names itself, in the order of its text.
#[must_use]
pub fn named_by(blob: &[u8]) -> Vec<PageRef> {
    let reference_at = |start: usize| serde_json::Deserializer::from_slice(&blob[start..]).into_iter().next()?.ok();
    memchr::memmem::find_iter(blob, REFERENCE_START).filter_map(reference_at).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn references_are_found_at_any_depth_and_users_text_is_never_taken_for_one() {
        let first = Page::of(&[1]).unwrap().reference();
        let second = Page::of(&[2]).unwrap().reference();
        let other = Page::of(&[3]).unwrap().reference();
        let document = json!({
            "a": first,
            "b": [{"pages": [second]}],
            "comment": canonical_json(&other).unwrap(),
            "properties": {"$page": other.hash()},
            "values": {"$page": [other.hash(), "16"]},
        });
        assert_eq!(named_by(canonical_json(&document).unwrap().as_bytes()), [first, second]);
    }

    #[test]
    fn a_page_reads_back_and_another_document_is_no_page() {
        let page = Page::of(&["a", "b"]).unwrap();
        let read = Page::from_stored(page.stored()).unwrap();
        assert_eq!(read.reference(), page.reference());
        assert_eq!(read.parse::<Vec<String>>().unwrap(), ["a", "b"]);
        assert_eq!(Page::from_stored(br#"{"files":[]}"#), None);
    }
}
