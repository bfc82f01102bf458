//! The YAML tree of a document, each value with its place.
//!
//! In: text. Out: [`Node`], or what prevents one. Bounded in bytes, depth and number of values, aliases expanded and
//! counted, so that no document takes more than its share. Not here: what the keys mean (`decode`).

use std::collections::HashMap;

use saphyr_parser::{Event, Marker, Parser, ScalarStyle, ScanError, Span, Tag};

use super::scalar::Scalar;
use crate::MAX_ERRORS;
use crate::error::{Path, PathSegment, PolicyCode, PolicyError};

/// Largest document in bytes, both as written and after aliases are expanded. A policy with a thousand column rules has about a tenth of it.
pub const MAX_DOCUMENT_BYTES: usize = 256 * 1024;
/// Deepest nesting of lists and mappings. The deepest place of a policy is 7.
const MAX_DOCUMENT_DEPTH: usize = 16;
/// Most keys and values of a document, counted after aliases are replaced by what they stand for.
const MAX_DOCUMENT_VALUES: usize = 20_000;

/// The rules by which a document is read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Dialect {
    /// Anyone may send a policy, so it is small, and has no tags.
    Policy,
    /// A configuration or another local file. It means what it means to libyaml (`lenient`), or it is refused.
    Configuration,
}

struct Limits {
    bytes: usize,
    depth: usize,
    values: usize,
}

impl Dialect {
    fn limits(self) -> Limits {
        match self {
            Self::Policy => {
                Limits { bytes: MAX_DOCUMENT_BYTES, depth: MAX_DOCUMENT_DEPTH, values: MAX_DOCUMENT_VALUES }
            }
            Self::Configuration => Limits { bytes: 32 << 20, depth: 128, values: 1 << 19 },
        }
    }
}

/// A place in a text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Position {
    /// From 1.
    pub(crate) line: u32,
    /// In characters, from 1.
    pub(crate) column: u32,
}

impl Position {
    pub(crate) const START: Self = Self { line: 1, column: 1 };

    pub(super) fn of(marker: &Marker) -> Self {
        // A document of bounded size has fewer lines and columns than u32 can count.
        let number = |n: usize| u32::try_from(n).unwrap_or(u32::MAX);
        Self { line: number(marker.line()).max(1), column: number(marker.col()).saturating_add(1) }
    }
}

/// A value and where it stands.
#[derive(Debug, Clone)]
pub(crate) struct Node {
    pub(crate) at: Position,
    pub(crate) value: Value,
}

/// The kinds of values.
#[derive(Debug, Clone)]
pub(crate) enum Value {
    Scalar(Scalar),
    List(Vec<Node>),
    Map(Vec<Entry>),
}

/// A key and its value.
#[derive(Debug, Clone)]
pub(crate) struct Entry {
    pub(crate) key: String,
    pub(crate) key_at: Position,
    pub(crate) value: Node,
}

impl Node {
    /// The value that `path` leads to, or the last one on the way that exists, with the position of its key or item. The
    /// root has none.
    pub(crate) fn locate(&self, path: &Path) -> (&Self, Option<Position>) {
        let mut found = (self, None);
        for step in path.steps() {
            let next = match (step, &found.0.value) {
                (PathSegment::Key(key), Value::Map(entries)) => {
                    entries.iter().find(|entry| entry.key == *key).map(|entry| (&entry.value, Some(entry.key_at)))
                }
                (PathSegment::Index(index), Value::List(items)) => items.get(*index).map(|item| (item, Some(item.at))),
                _ => None,
            };
            let Some(next) = next else { break };
            found = next;
        }
        found
    }

    fn count(&self) -> usize {
        match &self.value {
            Value::Scalar(_) => 1,
            Value::List(items) => 1 + items.iter().map(Self::count).sum::<usize>(),
            Value::Map(entries) => 1 + entries.iter().map(|entry| 1 + entry.value.count()).sum::<usize>(),
        }
    }

    /// Bytes of all keys and scalars.
    fn bytes(&self) -> usize {
        match &self.value {
            Value::Scalar(scalar) => scalar.text().len(),
            Value::List(items) => items.iter().map(Self::bytes).sum(),
            Value::Map(entries) => entries.iter().map(|entry| entry.key.len() + entry.value.bytes()).sum(),
        }
    }

    fn depth(&self) -> usize {
        match &self.value {
            Value::Scalar(_) => 0,
            Value::List(items) => 1 + items.iter().map(Self::depth).max().unwrap_or(0),
            Value::Map(entries) => 1 + entries.iter().map(|entry| entry.value.depth()).max().unwrap_or(0),
        }
    }
}

/// Reads a policy into a tree. Duplicate keys go to `errors` (the first one counts); whatever else is wrong ends the reading.
pub(crate) fn read(text: &str, errors: &mut Vec<PolicyError>) -> Result<Node, PolicyError> {
    let root = parse(text.strip_prefix('\u{feff}').unwrap_or(text), Dialect::Policy, errors)?;
    root.ok_or_else(|| fault(PolicyCode::PolicySyntax, Position::START, "the document is empty", None))
}

/// Like [`read`], for a text without a byte order mark. An empty document has no tree.
pub(super) fn parse(text: &str, dialect: Dialect, errors: &mut Vec<PolicyError>) -> Result<Option<Node>, PolicyError> {
    let limits = dialect.limits();
    if text.len() > limits.bytes {
        let message = format!("the document has {} bytes; {} are allowed", text.len(), limits.bytes);
        return Err(fault(PolicyCode::PolicyTooLarge, Position::START, message, None));
    }
    refuse_control_characters(text, dialect)?;
    let mut builder = Builder {
        dialect,
        limits,
        open: Vec::new(),
        brackets: 0,
        anchors: HashMap::new(),
        values: 0,
        bytes: 0,
        root: None,
        documents: 0,
        errors,
    };
    for event in Parser::new_from_str(text) {
        let (event, span) = event.map_err(|error| syntax(text, &error, &builder.limits))?;
        builder.event(event, span)?;
    }
    Ok(builder.root)
}

pub(crate) fn fault(code: PolicyCode, at: Position, message: impl Into<String>, hint: Option<&str>) -> PolicyError {
    PolicyError {
        code,
        message: message.into(),
        path: String::new(),
        line: at.line,
        column: at.column,
        hint: hint.map(str::to_owned),
    }
}

/// YAML forbids them, and the parser takes a NUL for the end.
fn refuse_control_characters(text: &str, dialect: Dialect) -> Result<(), PolicyError> {
    let mut at = Position::START;
    for c in text.chars() {
        if c == '\n' {
            at = Position { line: at.line + 1, column: 1 };
            continue;
        }
        let is_refused = match c {
            '\t' | '\r' | '\u{85}' => false,
            // libyaml skips a byte order mark at the start of any line, and this parser keeps it.
            '\u{feff}' => dialect == Dialect::Policy || at.column == 1,
            '\u{fffe}' | '\u{ffff}' => true,
            '\u{2028}' | '\u{2029}' if dialect == Dialect::Configuration => {
                let message = format!("the character U+{:04X} is a line break to some YAML parsers", u32::from(c));
                let hint = format!("remove it, or write \\u{:04X} within double quotes", u32::from(c));
                return Err(fault(PolicyCode::PolicySyntax, at, message, Some(&hint)));
            }
            _ => c.is_control(),
        };
        if is_refused {
            let message = format!("the character U+{:04X} is not allowed", u32::from(c));
            return Err(fault(PolicyCode::PolicySyntax, at, message, None));
        }
        at.column += 1;
    }
    Ok(())
}

fn syntax(text: &str, error: &ScanError, limits: &Limits) -> PolicyError {
    let info = error.info();
    let at = within(text, Position::of(error.marker()));
    if info.contains("recursion limit") {
        return too_deep(at, limits);
    }
    let hint = if info.contains("tab") {
        Some("indent with spaces")
    } else if info.contains("mapping values are not allowed") {
        Some("a string that contains `: ` needs quotes; or the indentation is wrong")
    } else if info.contains("cannot start with '-'") {
        Some("a string within brackets that ends with `-` needs quotes")
    } else if info.contains("Unicode") {
        Some("write the character itself")
    } else {
        None
    };
    fault(PolicyCode::PolicySyntax, at, info, hint)
}

/// The parser places errors at the end of a text one line or more behind it.
fn within(text: &str, at: Position) -> Position {
    let lines = text.lines().count().max(1);
    if usize::try_from(at.line).is_ok_and(|line| line <= lines) {
        return at;
    }
    let last = text.lines().last().map_or(0, |line| line.chars().count());
    let number = |n: usize| u32::try_from(n).unwrap_or(u32::MAX);
    Position { line: number(lines), column: number(last).saturating_add(1) }
}

/// A list or mapping that is not yet closed.
enum Open {
    List {
        anchor: usize,
        at: Position,
        items: Vec<Node>,
    },
    /// `lines` finds a repeated key without a search: the `tablePaths` of a configuration have a key for each table.
    Map {
        anchor: usize,
        at: Position,
        entries: Vec<Entry>,
        lines: HashMap<String, u32>,
        key: Option<(String, Position)>,
    },
}

struct Builder<'e> {
    dialect: Dialect,
    limits: Limits,
    open: Vec<Open>,
    /// How many of the open lists and mappings are within brackets.
    brackets: usize,
    anchors: HashMap<usize, Node>,
    values: usize,
    bytes: usize,
    root: Option<Node>,
    documents: usize,
    errors: &'e mut Vec<PolicyError>,
}

impl Builder<'_> {
    fn event(&mut self, event: Event<'_>, span: Span) -> Result<(), PolicyError> {
        let at = Position::of(&span.start);
        match event {
            Event::Nothing | Event::StreamStart | Event::StreamEnd | Event::DocumentEnd => Ok(()),
            Event::DocumentStart(_) => {
                self.documents += 1;
                if self.documents > 1 {
                    let hint = (self.dialect == Dialect::Policy).then_some("put each policy in a file of its own");
                    return Err(fault(PolicyCode::PolicySyntax, at, "a second document begins", hint));
                }
                Ok(())
            }
            Event::Scalar(text, style, anchor, tag) => {
                let is_bare = style == ScalarStyle::Plain && self.brackets > 0;
                if is_bare && text.starts_with(['?', ':']) && self.dialect == Dialect::Configuration {
                    let message =
                        "a string within brackets begins with `?` or `:`, which YAML parsers read differently";
                    return Err(fault(PolicyCode::PolicySyntax, at, message, Some("put the string in quotes")));
                }
                let is_string = match self.core_tag(tag.as_deref(), at)? {
                    Some(name) => !matches!(name, "null" | "bool" | "int" | "float"),
                    None => style != ScalarStyle::Plain,
                };
                self.add_bytes(text.len(), at)?;
                let mut text = text.into_owned();
                // Where the file ends within a line of a block, or before its first, the parser adds a line end. libyaml does not.
                let is_block = matches!(style, ScalarStyle::Literal | ScalarStyle::Folded);
                let is_unfinished = span.end.col() >= span.start.col().max(1) && text.ends_with('\n') || text == "\n";
                if is_block && is_unfinished && self.dialect == Dialect::Configuration {
                    text.pop();
                }
                let scalar = Scalar::new(text, style, is_string, span);
                self.close(Node { at, value: Value::Scalar(scalar) }, anchor, 1)
            }
            Event::SequenceStart(anchor, tag) => {
                self.core_tag(tag.as_deref(), at)?;
                self.open(Open::List { anchor, at, items: Vec::new() }, span)
            }
            Event::MappingStart(anchor, tag) => {
                self.core_tag(tag.as_deref(), at)?;
                self.open(Open::Map { anchor, at, entries: Vec::new(), lines: HashMap::new(), key: None }, span)
            }
            Event::SequenceEnd | Event::MappingEnd => {
                self.brackets = self.brackets.saturating_sub(1);
                match self.open.pop() {
                    Some(Open::List { anchor, at, items }) => {
                        self.close(Node { at, value: Value::List(items) }, anchor, 1)
                    }
                    Some(Open::Map { anchor, at, entries, .. }) => {
                        self.close(Node { at, value: Value::Map(entries) }, anchor, 1)
                    }
                    None => Ok(()),
                }
            }
            Event::Alias(anchor) => {
                let Some(node) = self.anchors.get(&anchor).cloned() else {
                    return Err(fault(
                        PolicyCode::PolicySyntax,
                        at,
                        "the alias refers to a value that contains it",
                        None,
                    ));
                };
                if self.open.len() + node.depth() > self.limits.depth {
                    return Err(too_deep(at, &self.limits));
                }
                self.add_bytes(node.bytes(), at)?;
                let count = node.count();
                self.close(Node { at, value: node.value }, 0, count)
            }
        }
    }

    /// The name of a tag such as `!!str`. A policy may have no other tag, and a configuration's own tags mean nothing.
    fn core_tag<'t>(&self, tag: Option<&'t Tag>, at: Position) -> Result<Option<&'t str>, PolicyError> {
        let name = tag.filter(|tag| tag.is_yaml_core_schema()).map(|tag| tag.suffix.as_str());
        if self.dialect == Dialect::Policy && tag.is_some() && name != Some("str") {
            // The tag is not shown, because it may be a password that lacks its quotes.
            let hint = Some("a string that begins with `!` needs quotes");
            return Err(fault(PolicyCode::PolicySyntax, at, "tags are not allowed", hint));
        }
        Ok(name)
    }

    fn add_bytes(&mut self, bytes: usize, at: Position) -> Result<(), PolicyError> {
        self.bytes += bytes;
        if self.bytes > self.limits.bytes {
            let message =
                format!("the document has more than {} bytes after its aliases are expanded", self.limits.bytes);
            return Err(fault(PolicyCode::PolicyTooLarge, at, message, None));
        }
        Ok(())
    }

    fn open(&mut self, open: Open, span: Span) -> Result<(), PolicyError> {
        if self.open.len() == self.limits.depth {
            return Err(too_deep(Position::of(&span.start), &self.limits));
        }
        // The span covers the opening bracket, so it is empty for an indented list or mapping.
        if self.brackets > 0 || !span.is_empty() {
            self.brackets += 1;
        }
        self.open.push(open);
        Ok(())
    }

    /// Puts a complete value where it belongs.
    fn close(&mut self, node: Node, anchor: usize, count: usize) -> Result<(), PolicyError> {
        self.values += count;
        if self.values > self.limits.values {
            let message = format!("the document has more than {} keys and values", self.limits.values);
            return Err(fault(PolicyCode::PolicyTooLarge, node.at, message, None));
        }
        if anchor != 0 {
            self.anchors.insert(anchor, node.clone());
        }
        match self.open.last_mut() {
            None => self.root = Some(node),
            Some(Open::List { items, .. }) => items.push(node),
            Some(Open::Map { entries, lines, key, .. }) => match key.take() {
                None => match node.value {
                    Value::Scalar(scalar) => *key = Some((scalar.into_text(), node.at)),
                    Value::List(_) | Value::Map(_) => {
                        return Err(fault(PolicyCode::PolicySyntax, node.at, "a key must be a string", None));
                    }
                },
                Some((key, key_at)) => match lines.get(&key).copied() {
                    // Only the first errors are shown, and each costs a copy of its path.
                    Some(_) if self.errors.len() >= MAX_ERRORS => {}
                    Some(first) => {
                        let message = format!("the key `{key}` is repeated; it first appears in line {first}");
                        let mut error = fault(PolicyCode::PolicyDuplicate, key_at, message, None);
                        error.path = path_of(&self.open, &key);
                        self.errors.push(error);
                    }
                    None => {
                        lines.insert(key.clone(), key_at.line);
                        entries.push(Entry { key, key_at, value: node });
                    }
                },
            },
        }
        Ok(())
    }
}

/// The path of `key` in the innermost open mapping.
fn path_of(open: &[Open], key: &str) -> String {
    let mut path = Path::default();
    for (depth, level) in open.iter().enumerate() {
        let innermost = depth + 1 == open.len();
        match level {
            Open::List { items, .. } => path.push(PathSegment::Index(items.len())),
            Open::Map { .. } if innermost => path.push(PathSegment::Key(key.to_owned())),
            Open::Map { key: Some((key, _)), .. } => path.push(PathSegment::Key(key.clone())),
            Open::Map { key: None, .. } => {}
        }
    }
    path.to_string()
}

fn too_deep(at: Position, limits: &Limits) -> PolicyError {
    fault(PolicyCode::PolicyTooLarge, at, format!("the document is nested more than {} deep", limits.depth), None)
}
