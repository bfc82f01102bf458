//! A document that is being written: a tree without types, so that what is half done, wrong or unknown is kept.
//!
//! In: a policy's text, or a policy. Out: the text with some of its parts changed. Holds: [`Draft`]. Not here: what is wrong with
//! it ([`super::parse`] says so of its text), which parts a form shows (`fields`).

mod change;
#[cfg(test)]
mod change_tests;
mod choice;
mod compare;
#[cfg(test)]
mod compare_tests;
mod edit;
mod exceptions;
mod fields;
mod mapping;
mod of_policy;
mod patch;
#[cfg(test)]
mod tests;
mod write;

use saphyr_parser::{Event, Parser};

use super::error::{Path, PathSegment, PolicyError};
use super::yaml::scalar::Meaning;
use super::yaml::tree::{self, Node, Value};
pub use change::{ChangedPolicy, EditScope, PolicyChange};
pub use choice::{Looked, Selection};
pub use compare::{MergedEdit, WrittenChange, written_changes};
pub use edit::{PolicyEdit, Tolerance};
pub use fields::{Field, Moved, Shape};
pub use mapping::{Addition, ColumnWish, GENERAL_RULES};

/// A document that is being written.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Draft {
    root: Part,
}

/// A part of a document.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Part {
    /// A single value. `bare`: it stands without quotes, and is a number, a truth value or nothing.
    Value {
        text: String,
        bare: bool,
    },
    List(Vec<Part>),
    Map(Vec<(String, Part)>),
}

/// Keys in the order in which documents have them; others go behind them.
const ORDER: &str = "\
apiVersion kind metadata spec datasets extends without connection name baseVersion owner labels description source target strategy spark filter clean schema \
exceptions validate rejects examples follow verify repositories cutover agent approval run include exclude read partitioning sortBy formatVersion fileSize \
zstdLevel distinctCounts tableProperties add rename drop cast describe compute types in out from to rule column transform direction nulls type format \
default doc key orderBy eachBatch final checks rows sql tolerances onDifference ifExists upsert ifMissing required by count notBySubmitter \
maxRemovedPercent priority after maxParallel attempts memory every settle rescan maxLag keep newColumns maxDropPercent compactAt recreated \
stop quiet timeout probation require merge slot days at length zone";

impl Default for Draft {
    /// A document that says nothing.
    fn default() -> Self {
        Self { root: Part::Map(Vec::new()) }
    }
}

impl Draft {
    /// Reads a document, whatever it says.
    ///
    /// # Errors
    /// When the text is no YAML that policies use, or has a key twice: then something of it would be lost.
    pub fn read(text: &str) -> Result<Self, Vec<PolicyError>> {
        let mut errors = Vec::new();
        match tree::read(text, &mut errors) {
            Ok(root) if errors.is_empty() => Ok(Self { root: Part::of(&root) }),
            Ok(_) => Err(errors),
            Err(fatal) => {
                errors.push(fatal);
                Err(errors)
            }
        }
    }

    /// The single value at a place: `spec.schema.add[0].name`. None where there is none, or nothing.
    #[must_use]
    pub fn text(&self, path: &str) -> Option<&str> {
        self.at(path).and_then(Part::text)
    }

    /// How many items the list at a place has.
    #[must_use]
    pub fn len(&self, path: &str) -> usize {
        match self.at(path) {
            Some(Part::List(items)) => items.len(),
            _ => 0,
        }
    }

    /// Whether anything stands at a place.
    #[must_use]
    pub fn has(&self, path: &str) -> bool {
        self.at(path).is_some_and(|part| !part.is_empty())
    }

    /// Puts a text at a place; an empty one takes away what stands there.
    pub fn set(&mut self, path: &str, text: &str) {
        self.put(path, (!text.is_empty()).then(|| Part::said(text)));
    }

    /// Puts a list of texts at a place; an empty one takes away what stands there.
    pub fn set_list<'a>(&mut self, path: &str, texts: impl IntoIterator<Item = &'a str>) {
        let items: Vec<Part> = texts.into_iter().map(Part::said).collect();
        self.put(path, (!items.is_empty()).then_some(Part::List(items)));
    }

    /// Makes cut-overs wait for a scan of the jobs.
    pub fn require_scan(&mut self) {
        self.set_list("spec.cutover.require", super::ReadinessKey::WITH_SCAN.map(super::ReadinessKey::as_str));
    }

    /// Takes away what stands at a place.
    pub fn remove(&mut self, path: &str) {
        self.put(path, None);
    }

    fn at(&self, path: &str) -> Option<&Part> {
        Path::of(path).steps().iter().try_fold(&self.root, |part, step| match (step, part) {
            (PathSegment::Key(key), Part::Map(entries)) => {
                entries.iter().find(|(name, _)| name == key).map(|(_, part)| part)
            }
            (PathSegment::Index(index), Part::List(items)) => items.get(*index),
            _ => None,
        })
    }

    fn put(&mut self, path: &str, part: Option<Part>) {
        self.root.put(Path::of(path).steps(), part);
    }
}

impl Part {
    fn of(node: &Node) -> Self {
        match &node.value {
            Value::Scalar(scalar) => {
                Self::Value { text: scalar.text().to_owned(), bare: scalar.meaning() != Meaning::Text }
            }
            Value::List(items) => Self::List(items.iter().map(Self::of).collect()),
            Value::Map(entries) => {
                Self::Map(entries.iter().map(|entry| (entry.key.clone(), Self::of(&entry.value))).collect())
            }
        }
    }

    /// A text that is a text.
    fn said(text: &str) -> Self {
        Self::Value { text: text.to_owned(), bare: false }
    }

    fn is_null(&self) -> bool {
        matches!(self, Self::Value { text, bare: true } if super::yaml::scalar::meaning(text) == Meaning::Null)
    }

    fn text(&self) -> Option<&str> {
        match self {
            Self::Value { text, .. } if !self.is_null() => Some(text),
            _ => None,
        }
    }

    /// Whether nothing is said.
    fn is_empty(&self) -> bool {
        match self {
            Self::Value { .. } => self.is_null(),
            Self::List(items) => items.is_empty(),
            Self::Map(entries) => entries.is_empty(),
        }
    }

    /// Puts a part at the end of `steps`, or takes away what stands there, and what is empty without it.
    fn put(&mut self, steps: &[PathSegment], part: Option<Self>) {
        let Some((step, rest)) = steps.split_first() else {
            *self = part.unwrap_or(Self::Map(Vec::new()));
            return;
        };
        match step {
            PathSegment::Key(key) => {
                let Some(entries) = self.entries(part.is_some()) else { return };
                let place = entries.iter().position(|(name, _)| name == key);
                if rest.is_empty() && part.is_none() {
                    entries.retain(|(name, _)| name != key);
                    return;
                }
                let Some(place) = place.or_else(|| part.is_some().then(|| insert(entries, key))) else { return };
                let taken = part.is_none();
                entries[place].1.put(rest, part);
                if taken && entries[place].1.is_empty() {
                    entries.remove(place);
                }
            }
            PathSegment::Index(index) => {
                let Some(items) = self.items(part.is_some()) else { return };
                if rest.is_empty() && part.is_none() {
                    if *index < items.len() {
                        items.remove(*index);
                    }
                    return;
                }
                if part.is_some() && items.len() <= *index {
                    items.resize(index + 1, Self::Map(Vec::new()));
                }
                if let Some(item) = items.get_mut(*index) {
                    item.put(rest, part);
                }
            }
        }
    }

    /// The entries of a mapping; with `make`, whatever stands here becomes one.
    fn entries(&mut self, make: bool) -> Option<&mut Vec<(String, Self)>> {
        if make && !matches!(self, Self::Map(_)) {
            // A column to drop may be its name alone.
            let short = self.text().map(|text| ("column".to_owned(), Self::said(text)));
            *self = Self::Map(short.into_iter().collect());
        }
        match self {
            Self::Map(entries) => Some(entries),
            _ => None,
        }
    }

    /// The items of a list; with `make`, whatever stands here becomes one.
    fn items(&mut self, make: bool) -> Option<&mut Vec<Self>> {
        if make && !matches!(self, Self::List(_)) {
            *self = Self::List(Vec::new());
        }
        match self {
            Self::List(items) => Some(items),
            _ => None,
        }
    }
}

/// Makes room for a key where documents have it; its position.
fn insert(entries: &mut Vec<(String, Part)>, key: &str) -> usize {
    let rank = |key: &str| ORDER.split(' ').position(|known| known == key).unwrap_or(usize::MAX);
    let place = entries.iter().position(|(name, _)| rank(name) > rank(key)).unwrap_or(entries.len());
    entries.insert(place, (key.to_owned(), Part::Map(Vec::new())));
    place
}

/// Whether a text says something that a [`Draft`] does not keep: comments, or names for parts that stand several times.
#[must_use]
pub fn has_remarks(text: &str) -> bool {
    let chars: Vec<char> = text.chars().collect();
    let mut outside = vec![true; chars.len()];
    for event in Parser::new_from_str(text) {
        match event {
            Ok((Event::Alias(_), _)) => return true,
            Ok((Event::Scalar(..), span)) => {
                let (start, end) = (span.start.index().min(chars.len()), span.end.index().min(chars.len()));
                if start < end {
                    outside[start..end].fill(false);
                }
            }
            Ok(_) => {}
            Err(_) => break,
        }
    }
    let begins = |place: usize| place == 0 || chars[place - 1].is_whitespace();
    chars.iter().enumerate().any(|(place, c)| *c == '#' && outside[place] && begins(place))
}
