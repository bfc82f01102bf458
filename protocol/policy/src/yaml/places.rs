//! The policies' parser for other YAML files: where a key is, and what is wrong with the syntax.

use super::tree::{self, Node, Value};
use crate::PolicyError;

/// The keys of a document with their lines.
#[derive(Debug)]
pub struct KeyLines(Node);

impl KeyLines {
    /// Reads `text`.
    ///
    /// # Errors
    /// The first fault of its syntax, or its first repeated key.
    pub fn of(text: &str) -> Result<Self, PolicyError> {
        let mut repeated = Vec::new();
        let root = tree::read(text, &mut repeated)?;
        repeated.into_iter().next().map_or(Ok(Self(root)), Err)
    }

    /// The line of a key such as `tokens[0].name`, or of the last one on the way to it that the document has.
    #[must_use]
    pub fn line(&self, path: &str) -> Option<u32> {
        let (mut node, mut line) = (&self.0, None);
        for step in path.split(['.', '[', ']']).filter(|step| !step.is_empty()) {
            let next = match &node.value {
                Value::Map(entries) => {
                    entries.iter().find(|entry| entry.key == step).map(|entry| (&entry.value, entry.key_at))
                }
                Value::List(items) => {
                    step.parse().ok().and_then(|index: usize| items.get(index)).map(|item| (item, item.at))
                }
                Value::Scalar(_) => None,
            };
            let Some((value, at)) = next else { break };
            (node, line) = (value, Some(at.line));
        }
        line
    }
}
