//! A document as text: in blocks, one thing on a line, quotes where they are needed.

use std::fmt::Write as _;

use super::{Draft, Part};
use crate::yaml::scalar::{Meaning, meaning};

impl Draft {
    /// The document's text.
    #[must_use]
    pub fn write(&self) -> String {
        let mut text = String::new();
        self.root.write(&mut text, 0, false);
        text
    }
}

impl Part {
    /// Writes the part. `begun`: its first line has its indentation already.
    fn write(&self, text: &mut String, indent: usize, begun: bool) {
        let mut begun = begun;
        let mut begin = |text: &mut String| {
            if !std::mem::take(&mut begun) {
                text.extend(std::iter::repeat_n(' ', indent));
            }
        };
        match self {
            Self::Map(entries) if !entries.is_empty() => {
                for (key, part) in entries {
                    begin(text);
                    quote(text, key);
                    text.push(':');
                    part.write_behind(text, indent);
                }
            }
            Self::List(items) if !items.is_empty() => {
                for item in items {
                    begin(text);
                    text.push('-');
                    match item {
                        Self::Map(entries) if !entries.is_empty() => {
                            text.push(' ');
                            item.write(text, indent + 2, true);
                        }
                        _ => item.write_behind(text, indent),
                    }
                }
            }
            single => {
                begin(text);
                single.write_single(text);
                text.push('\n');
            }
        }
    }

    /// Writes the part behind a colon or a dash, on the same line if it is a single value.
    fn write_behind(&self, text: &mut String, indent: usize) {
        match self {
            Self::Value { .. } => {
                let length = text.len();
                text.push(' ');
                self.write_single(text);
                if text.len() == length + 1 {
                    text.pop();
                }
                text.push('\n');
            }
            _ if self.is_empty() => {
                text.push(' ');
                self.write_single(text);
                text.push('\n');
            }
            _ => {
                text.push('\n');
                self.write(text, indent + 2, false);
            }
        }
    }

    fn write_single(&self, text: &mut String) {
        match self {
            Self::Value { text: value, bare: true } => text.push_str(value),
            Self::Value { text: value, bare: false } => quote(text, value),
            Self::List(_) => text.push_str("[]"),
            Self::Map(_) => text.push_str("{}"),
        }
    }
}

/// Writes a text so that it is read as that text.
fn quote(text: &mut String, value: &str) {
    if is_plain(value) { text.push_str(value) } else { in_quotes(text, value) }
}

pub(super) fn in_quotes(text: &mut String, value: &str) {
    text.push('"');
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
    text.push('"');
}

/// Whether a text can stand without quotes and is still a text.
pub(super) fn is_plain(value: &str) -> bool {
    let first = |c: char| c.is_ascii_alphanumeric() || c == '_' || c == '/' || c == '(';
    let inner = |c: char| c.is_alphanumeric() || c.is_ascii_graphic() || c == ' ';
    value.starts_with(first)
        && value.chars().all(inner)
        && !value.ends_with([' ', ':'])
        && !value.contains(": ")
        && !value.contains(" #")
        && meaning(value) == Meaning::Text
}
