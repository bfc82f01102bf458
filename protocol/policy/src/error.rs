//! What is wrong with a policy document, and where.
//!
//! Holds: [`PolicyError`], [`PolicyCode`], [`Path`]. Not here: finding it out.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::named_enum;

/// A path shows only the beginning of a longer key.
const MAX_SHOWN_KEY_BYTES: usize = 1024;

named_enum! {
    /// The kind of an error in a policy document. Codes are added, never renamed.
    pub enum PolicyCode {
        /// The document is not YAML, or uses YAML features that policies do not allow. Nothing else is checked.
        PolicySyntax = "POLICY_SYNTAX",
        /// The document exceeds a bound: bytes, depth, values.
        PolicyTooLarge = "POLICY_TOO_LARGE",
        /// A key, or an item of a list without order, stands twice.
        PolicyDuplicate = "POLICY_DUPLICATE",
        /// The key has no meaning at its place.
        PolicyUnknownKey = "POLICY_UNKNOWN_KEY",
        /// A key that must be there is not, or has no value.
        PolicyMissingKey = "POLICY_MISSING_KEY",
        /// A value has the wrong type: string, number, boolean, list or mapping.
        PolicyWrongType = "POLICY_WRONG_TYPE",
        /// The value is none of those to choose from.
        PolicyUnknownValue = "POLICY_UNKNOWN_VALUE",
        /// A number, a size, or the length of a string or list is out of range.
        PolicyOutOfRange = "POLICY_OUT_OF_RANGE",
        /// A name has the wrong form.
        PolicyBadName = "POLICY_BAD_NAME",
        /// A column type is unknown, or no target column can have it.
        PolicyBadType = "POLICY_BAD_TYPE",
        /// A selection pattern has the wrong form.
        PolicyBadGlob = "POLICY_BAD_GLOB",
        /// A naming template has the wrong form.
        PolicyBadTemplate = "POLICY_BAD_TEMPLATE",
        /// A partition transform is unknown.
        PolicyBadTransform = "POLICY_BAD_TRANSFORM",
        /// A default value does not fit its column's type.
        PolicyBadDefault = "POLICY_BAD_DEFAULT",
        /// An SQL expression is wrong, or uses what is not allowed.
        PolicyBadExpression = "POLICY_BAD_EXPRESSION",
        /// Two parts of the policy cannot both be meant.
        PolicyContradiction = "POLICY_CONTRADICTION",
    }
}

/// One thing that is wrong with a policy document.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema, thiserror::Error)]
#[serde(rename_all = "camelCase")]
#[error("{line}:{column}: {}{message} [{code}]{}", if path.is_empty() { String::new() } else { format!("{path}: ") }, hint.as_ref().map(|hint| format!(" ({hint})")).unwrap_or_default())]
pub struct PolicyError {
    /// Its kind.
    pub code: PolicyCode,
    /// The error, in words.
    pub message: String,
    /// The place in the document's structure (`spec.schema.add[0].type`); empty for the document itself.
    pub path: String,
    /// Line, from 1.
    pub line: u32,
    /// Column in characters, from 1.
    pub column: u32,
    /// A suggested correction, if there is one.
    pub hint: Option<String>,
}

/// A place in a document's structure.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Path(Vec<PathSegment>);

/// One step down.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum PathSegment {
    Key(String),
    Index(usize),
}

impl Path {
    /// Parses a path such as `spec.schema.add[0].name`. A key with a dot cannot be named in this way.
    pub(super) fn of(text: &str) -> Self {
        let mut steps = Vec::new();
        for part in text.split('.').filter(|part| !part.is_empty()) {
            let (key, indexes) = part.split_once('[').unwrap_or((part, ""));
            steps.push(PathSegment::Key(key.to_owned()));
            let indexes = indexes.split('[').filter_map(|index| index.trim_end_matches(']').parse().ok());
            steps.extend(indexes.map(PathSegment::Index));
        }
        Self(steps)
    }

    /// The place of `key` below this one.
    pub(super) fn key(&self, key: &str) -> Self {
        let mut path = self.clone();
        path.push(PathSegment::Key(key.to_owned()));
        path
    }

    /// The place of an item of this list.
    pub(super) fn item(&self, index: usize) -> Self {
        let mut path = self.clone();
        path.push(PathSegment::Index(index));
        path
    }

    pub(super) fn push(&mut self, step: PathSegment) {
        self.0.push(step);
    }

    pub(super) fn pop(&mut self) {
        self.0.pop();
    }

    pub(super) fn steps(&self) -> &[PathSegment] {
        &self.0
    }
}

impl fmt::Display for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (position, step) in self.0.iter().enumerate() {
            match step {
                PathSegment::Index(index) => write!(f, "[{index}]")?,
                // Every error below a key repeats it.
                PathSegment::Key(key) if key.len() > MAX_SHOWN_KEY_BYTES => {
                    write!(f, "[{:?}…]", &key[..key.floor_char_boundary(MAX_SHOWN_KEY_BYTES)])?;
                }
                PathSegment::Key(key)
                    if key.is_empty() || key.contains(|c: char| !c.is_ascii_alphanumeric() && c != '-' && c != '_') =>
                {
                    write!(f, "[{key:?}]")?;
                }
                PathSegment::Key(key) => write!(f, "{}{key}", if position == 0 { "" } else { "." })?,
            }
        }
        Ok(())
    }
}
