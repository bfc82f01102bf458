//! Writes a draft, or a part of one, as YAML. Strings are quoted only where they must be.

use std::fmt::Write as _;

use super::{Draft, Part};
use crate::yaml::scalar::{Meaning, meaning};

impl Draft {
    /// The document's text.
    #[must_use]
    pub fn write(&self) -> String {
        match self.root.members().as_slice() {
            [] => Layout::Blocks.flow(None, &self.root) + "\n",
            _ => Layout::Blocks.block_members(&self.root, 0),
        }
    }
}

impl Part {
    /// The entries of a mapping, or the items of a list without keys.
    pub(super) fn members(&self) -> Vec<(Option<&str>, &Self)> {
        match self {
            Self::Value { .. } => Vec::new(),
            Self::List(items) => items.iter().map(|item| (None, item)).collect(),
            Self::Map(entries) => entries.iter().map(|(key, value)| (Some(key.as_str()), value)).collect(),
        }
    }

    fn depth(&self) -> usize {
        self.members().into_iter().map(|(_, within)| 1 + within.depth()).max().unwrap_or(0)
    }
}

/// How parts are written.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Layout {
    /// Each value has a line of its own.
    Blocks,
    /// A rule, or a list of names, takes one line.
    Compact,
    /// The same, with all strings in quotes.
    Json,
}

impl Layout {
    fn string(self, value: &str) -> String {
        let needs_quotes = match self {
            Self::Blocks => false,
            Self::Compact => value.contains([',', '[', ']', '{', '}', ':']),
            Self::Json => true,
        };
        if needs_quotes || !is_plain(value) { in_quotes(value) } else { value.to_owned() }
    }

    /// A value on one line, after its key if it has one.
    pub(super) fn flow(self, key: Option<&str>, part: &Part) -> String {
        let within = part.members().into_iter().map(|(key, part)| self.flow(key, part)).collect::<Vec<_>>().join(", ");
        let value = match part {
            Part::Value { text, bare: true } => text.clone(),
            Part::Value { text, bare: false } => self.string(text),
            Part::List(_) => format!("[{within}]"),
            Part::Map(entries) if entries.is_empty() => "{}".to_owned(),
            Part::Map(_) => format!("{{ {within} }}"),
        };
        key.map_or_else(|| value.clone(), |key| format!("{}: {value}", self.string(key)))
    }

    /// The lines of an entry or an item.
    pub(super) fn block(self, key: Option<&str>, part: &Part, indent: usize) -> String {
        let margin = " ".repeat(indent);
        let is_flat = part.depth() <= usize::from(self != Self::Blocks);
        let within = || self.block_members(part, indent + 2);
        let lines = match key {
            Some(_) if is_flat => self.flow(key, part),
            Some(key) => format!("{}:\n{}", self.string(key), within()),
            None if is_flat && part.members().len() != 1 => format!("- {}", self.flow(None, part)),
            None => format!("- {}", within().trim_start()),
        };
        format!("{margin}{}\n", lines.trim_end())
    }

    fn block_members(self, part: &Part, indent: usize) -> String {
        part.members().into_iter().map(|(key, part)| self.block(key, part, indent)).collect()
    }
}

fn in_quotes(value: &str) -> String {
    let mut text = String::from('"');
    for c in value.chars() {
        match c {
            '"' => text.push_str("\\\""),
            '\\' => text.push_str("\\\\"),
            '\n' => text.push_str("\\n"),
            '\t' => text.push_str("\\t"),
            '\r' => text.push_str("\\r"),
            // Line ends and marks that YAML takes for its own.
            '\u{0}'..='\u{1f}'
            | '\u{7f}'..='\u{a0}'
            | '\u{2028}'
            | '\u{2029}'
            | '\u{feff}'
            | '\u{fffe}'
            | '\u{ffff}' => {
                // Writing to a text does not fail.
                let _ = write!(text, "\\u{:04x}", u32::from(c));
            }
            c => text.push(c),
        }
    }
    text + "\""
}

/// Whether a text can stand without quotes and is still a text.
fn is_plain(value: &str) -> bool {
    let first = |c: char| c.is_ascii_alphanumeric() || c == '_' || c == '/' || c == '(';
    let inner = |c: char| c.is_alphanumeric() || c.is_ascii_graphic() || c == ' ';
    value.starts_with(first)
        && value.chars().all(inner)
        && !value.ends_with([' ', ':'])
        && !value.contains(": ")
        && !value.contains(" #")
        && meaning(value) == Meaning::Text
}
