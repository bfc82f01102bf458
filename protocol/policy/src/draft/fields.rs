//! Which parts of a document a form shows, each as one text, and how what is written there gets back into the document.
//!
//! A field is named by its place, so an error's path names the field that it is about. A field whose text is as it was shown
//! changes nothing: what a form does not know, it does not lose.

use std::sync::LazyLock;

use super::{Draft, Part};
use crate::error::{Path, PathSegment};
use crate::rule_forms;
use crate::yaml::scalar::{Meaning, meaning};

/// How a part of a document looks as one text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Shape {
    /// As it is.
    Text,
    /// A number or a truth value.
    Bare,
    /// As it is, or in double quotes: `""` is a text without characters, nothing is null.
    Quoted,
    /// A list, one item on each line.
    Lines,
    /// Texts under names, `name=text` on each line.
    Pairs,
    /// An order, one term on each line: `column desc nulls first`.
    Order,
    /// A word, or `fields` for a list whose items have fields of their own.
    Mode,
}

/// A field.
#[derive(Debug, Clone, Copy)]
pub struct Field {
    /// The place; `[]` stands for any item of a list.
    pub path: &'static str,
    /// How it looks.
    pub shape: Shape,
    /// What is meant where nothing is said.
    pub default: &'static str,
}

const fn field(path: &'static str, shape: Shape, default: &'static str) -> Field {
    Field { path, shape, default }
}

/// The fields that are not of column rules.
const FIELDS: &[Field] = &[
    field("metadata.name", Shape::Text, ""),
    field("metadata.owner", Shape::Text, ""),
    field("metadata.labels", Shape::Pairs, ""),
    field("metadata.description", Shape::Text, ""),
    field("spec.source.connection", Shape::Text, ""),
    field("spec.source.include", Shape::Lines, ""),
    field("spec.source.exclude", Shape::Lines, ""),
    field("spec.source.partitions", Shape::Text, ""),
    field("spec.target.connection", Shape::Text, ""),
    field("spec.target.name", Shape::Text, "{database}.{table}"),
    field("spec.target.partitioning", Shape::Mode, "keep"),
    field("spec.target.partitioning[].column", Shape::Text, ""),
    field("spec.target.partitioning[].transform", Shape::Text, "identity"),
    field("spec.target.sortBy", Shape::Order, ""),
    field("spec.target.ifExists", Shape::Text, "refuse"),
    field("spec.target.upsert.key", Shape::Lines, ""),
    field("spec.target.upsert.orderBy", Shape::Order, ""),
    field("spec.target.originColumn", Shape::Text, ""),
    field("spec.strategy", Shape::Text, "auto"),
    field("spec.rejects.maxPercent", Shape::Bare, ""),
    field("spec.rejects.table", Shape::Text, ""),
    field("spec.validate.rows[].name", Shape::Text, ""),
    field("spec.validate.rows[].sql", Shape::Text, ""),
    field("spec.validate.rows[].ifMissing", Shape::Text, "refuse"),
    field("spec.filter", Shape::Text, ""),
    field("spec.clean[].dropDuplicates", Shape::Text, ""),
    field("spec.clean[].keepOne.key", Shape::Lines, ""),
    field("spec.clean[].keepOne.orderBy", Shape::Order, ""),
    field("spec.clean[].keepOne.ifMissing", Shape::Text, "refuse"),
    field("spec.validate.checks[].name", Shape::Text, ""),
    field("spec.validate.checks[].sql", Shape::Text, ""),
    field("spec.validate.checks[].ifMissing", Shape::Text, "refuse"),
    field("spec.validate.tolerances.removedRowsPercent", Shape::Bare, ""),
    field("spec.validate.tolerances.filteredRowsPercent", Shape::Bare, ""),
    field("spec.validate.tolerances.invalidUtf8Percent", Shape::Bare, ""),
    field("spec.validate.tolerances.changedKeys", Shape::Bare, "false"),
    field("spec.validate.tolerances.onlyNulls", Shape::Lines, ""),
    field("spec.accept", Shape::Lines, ""),
    field("spec.follow.every", Shape::Text, ""),
    field("spec.follow.settle", Shape::Text, ""),
    field("spec.repositories.connection", Shape::Text, ""),
    field("spec.repositories.catalog", Shape::Text, ""),
    field("spec.repositories.engine", Shape::Text, "spark"),
    field("spec.repositories.include[].name", Shape::Text, ""),
    field("spec.repositories.include[].branch", Shape::Text, ""),
    field("spec.repositories.include[].database", Shape::Text, ""),
    field("spec.cutover.stop", Shape::Text, "confirm"),
    field("spec.cutover.merge", Shape::Bare, "false"),
    field("spec.cutover.slot.days", Shape::Lines, ""),
    field("spec.cutover.slot.at", Shape::Text, ""),
    field("spec.cutover.slot.length", Shape::Text, ""),
    field("spec.cutover.slot.zone", Shape::Text, ""),
    field("spec.cutover.require", Shape::Lines, ""),
    field("spec.cutover.quiet", Shape::Text, ""),
    field("spec.cutover.timeout", Shape::Text, ""),
    field("spec.cutover.probation", Shape::Text, ""),
    field("spec.approval.required", Shape::Bare, "true"),
    field("spec.approval.by", Shape::Text, "owner"),
    field("spec.approval.count", Shape::Bare, "1"),
    field("spec.approval.notBySubmitter", Shape::Bare, "false"),
    field("spec.approval.maxRemovedPercent", Shape::Bare, ""),
    field("spec.run.priority", Shape::Bare, "50"),
    field("spec.run.after", Shape::Lines, ""),
    field("spec.run.maxParallel", Shape::Bare, ""),
    field("spec.run.attempts", Shape::Bare, "5"),
    field("spec.run.memory", Shape::Text, ""),
];

/// All fields.
static ALL: LazyLock<Vec<Field>> = LazyLock::new(|| {
    let of_rules = rule_forms().iter().flat_map(|rule| {
        rule.fields.iter().map(|one| {
            let shape = match one.kind.as_str() {
                "DefaultValue" => Shape::Quoted,
                "integer" => Shape::Bare,
                _ => Shape::Text,
            };
            field(format!("spec.schema.{}[].{}", rule.key, one.key).leak(), shape, &one.default)
        })
    });
    FIELDS.iter().copied().chain(of_rules).collect()
});
/// Keys that say how a rule works, and nothing without one.
const MANNERS: [&str; 2] = ["ifMissing", "ifExists"];
/// How [`Shape::Mode`] says that there is a list.
const BY_FIELDS: &str = "fields";

/// Where items went that stood behind others of which nothing was left.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Moved(Vec<(String, String)>);

impl Moved {
    /// The place in the form of a place in the document that was made of it.
    #[must_use]
    pub fn back(&self, path: &str) -> String {
        let found = self.0.iter().find(|(now, _)| crate::is_within(path, now));
        found.map_or_else(|| path.to_owned(), |(now, then)| format!("{then}{}", &path[now.len()..]))
    }

    /// The place in the document of an item of the form; none for one that went.
    #[must_use]
    pub fn forth<'a>(&'a self, path: &'a str) -> Option<&'a str> {
        let found = self.0.iter().find(|(_, then)| then == path);
        let is_taken = self.0.iter().any(|(now, _)| now == path);
        found.map(|(now, _)| now.as_str()).or((!is_taken).then_some(path))
    }
}

impl Field {
    /// Every field.
    #[must_use]
    pub fn all() -> &'static [Self] {
        &ALL
    }

    /// The lists whose items have fields of their own.
    #[must_use]
    pub fn lists() -> Vec<&'static str> {
        let mut lists: Vec<&str> = ALL.iter().filter_map(|field| Some(field.path.split_once("[]")?.0)).collect();
        lists.dedup();
        lists
    }

    /// The field at a place.
    #[must_use]
    pub fn at(path: &str) -> Option<Self> {
        let mut pattern = String::with_capacity(path.len());
        let mut within = false;
        for c in path.chars() {
            within = (within || c == '[') && c != ']';
            if !within || c == '[' {
                pattern.push(c);
            }
        }
        ALL.iter().find(|field| field.path == pattern).copied()
    }

    /// The place of the field that a place belongs to: an item of a list belongs to the field that shows the list.
    #[must_use]
    pub fn around(path: &str) -> Option<&str> {
        let mut place = path;
        while Self::at(place).is_none() {
            place = &place[..place.rfind(['.', '['])?];
        }
        Some(place)
    }
}

impl Draft {
    /// What the field at a place shows.
    #[must_use]
    pub fn shown(&self, path: &str) -> String {
        let Some(field) = Field::at(path) else { return String::new() };
        let part = self.at(path).filter(|part| !part.is_null());
        // A column to drop may be its name alone.
        let part = part.or_else(|| self.at(path.strip_suffix(".column")?).filter(|part| part.text().is_some()));
        match (field.shape, part) {
            (_, None) => field.default.to_owned(),
            (Shape::Lines | Shape::Pairs | Shape::Order, Some(part)) => {
                lines(field.shape, part).iter().map(|(line, _)| line.as_str()).collect::<Vec<_>>().join("\n")
            }
            (Shape::Mode, Some(Part::List(_))) => BY_FIELDS.to_owned(),
            (Shape::Quoted, Some(part)) => quoted(part.text()),
            (_, Some(part)) => part.text().unwrap_or_default().to_owned(),
        }
    }

    /// Takes over what the fields of a form say, by their places.
    ///
    /// # Errors
    /// The name of a field that there is not.
    pub fn fill<'a>(&mut self, said: impl IntoIterator<Item = (&'a str, &'a str)>) -> Result<Moved, String> {
        let shown = self.clone();
        for (path, text) in said {
            let field = Field::at(path).ok_or_else(|| path.to_owned())?;
            let text = text.replace("\r\n", "\n");
            if text != shown.shown(path) {
                let part = made(field, &text, shown.at(path));
                self.put(path, part);
            }
        }
        Ok(if *self == shown { Moved::default() } else { self.tidy() })
    }

    /// Takes away items of which nothing is left, and gives the others the form that documents have.
    fn tidy(&mut self) -> Moved {
        let mut moved = Moved::default();
        for list in Field::lists() {
            let Some(Part::List(items)) = self.root.find(Path::of(list).steps()) else { continue };
            let all = std::mem::take(items);
            for (then, mut item) in all.into_iter().enumerate().filter(|(_, item)| !item.is_blank()) {
                let now = items.len();
                if now != then {
                    moved.0.push((format!("{list}[{now}]"), format!("{list}[{then}]")));
                }
                item.settle(
                    rule_forms()
                        .iter()
                        .any(|rule| rule.is_short && list.strip_prefix("spec.schema.") == Some(rule.key)),
                );
                items.push(item);
            }
            // Partition fields are asked for where none is named: that is an error, and no wish for the default.
            if items.is_empty() && list != "spec.target.partitioning" {
                self.remove(list);
            }
        }
        moved
    }
}

impl Part {
    fn find(&mut self, steps: &[PathSegment]) -> Option<&mut Self> {
        let Some((step, rest)) = steps.split_first() else { return Some(self) };
        match (step, self) {
            (PathSegment::Key(key), Self::Map(entries)) => {
                entries.iter_mut().find(|(name, _)| name == key).and_then(|(_, part)| part.find(rest))
            }
            (PathSegment::Index(index), Self::List(items)) => items.get_mut(*index).and_then(|part| part.find(rest)),
            _ => None,
        }
    }

    /// Whether nothing is said that means something alone.
    fn is_blank(&self) -> bool {
        match self {
            Self::Value { .. } => self.is_null(),
            Self::List(items) => items.iter().all(Self::is_blank),
            Self::Map(entries) => entries.iter().all(|(key, part)| MANNERS.contains(&key.as_str()) || part.is_blank()),
        }
    }

    /// An item as people write it. `short`: a column's name alone will do.
    fn settle(&mut self, short: bool) {
        let Self::Map(entries) = self else { return };
        if let [(key, part @ Self::Value { .. })] = entries.as_slice()
            && short
            && key == "column"
        {
            *self = part.clone();
            return;
        }
        for (key, part) in entries {
            // A rule that keeps one row of each key says in which order; no order is one, too.
            if key == "keepOne"
                && let Self::Map(rule) = part
                && rule.iter().all(|(key, _)| key != "orderBy")
            {
                let place = super::insert(rule, "orderBy");
                rule[place].1 = Self::List(Vec::new());
            }
        }
    }
}

/// A value as [`Shape::Quoted`] shows it.
pub(super) fn quoted(value: Option<&str>) -> String {
    match value {
        Some(text) if text.is_empty() || text.starts_with('"') => format!("\"{text}\""),
        text => text.unwrap_or_default().to_owned(),
    }
}

/// What is meant by a value that is written so; none for null.
pub(super) fn unquoted(text: &str) -> Option<Part> {
    let inner = text.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
    Some(inner.unwrap_or(text)).filter(|_| !text.is_empty()).map(Part::said)
}

/// The part of a document that a field's text stands for; `was` stood there before.
fn made(field: Field, text: &str, was: Option<&Part>) -> Option<Part> {
    let trimmed = text.trim();
    if trimmed.is_empty() || (trimmed == field.default && field.shape != Shape::Mode) {
        return None;
    }
    match field.shape {
        Shape::Text => Some(Part::said(trimmed)),
        Shape::Bare => Some(Part::Value { text: trimmed.to_owned(), bare: meaning(trimmed) != Meaning::Text }),
        Shape::Quoted => unquoted(trimmed),
        Shape::Mode => match (trimmed, was) {
            (BY_FIELDS, Some(Part::List(_))) => was.cloned(),
            (BY_FIELDS, _) => Some(Part::List(Vec::new())),
            (word, _) => (word != field.default).then(|| Part::said(word)),
        },
        Shape::Lines | Shape::Pairs | Shape::Order => {
            let known = was.map(|part| lines(field.shape, part)).unwrap_or_default();
            // A line that stood there is what it was, with what a line does not show.
            let read = |line: &str| {
                let known = known.iter().find(|(shown, _)| shown == line).map(|(_, entry)| entry.clone());
                known.unwrap_or_else(|| entry(field.shape, line.trim()))
            };
            let entries = text.lines().filter(|line| !line.trim().is_empty()).map(read);
            Some(match field.shape {
                Shape::Pairs => Part::Map(entries.fold(Vec::new(), |mut pairs: Vec<(String, Part)>, (key, part)| {
                    // A name has one text: the last that it was given.
                    pairs.retain(|(known, _)| *known != key);
                    pairs.push((key, part));
                    pairs
                })),
                _ => Part::List(entries.map(|(_, part)| part).collect()),
            })
        }
    }
}

/// The lines of a list, an order or a mapping, each with what it stands for: a key, where there are keys, and a part.
fn lines(shape: Shape, part: &Part) -> Vec<(String, (String, Part))> {
    match part {
        Part::Map(entries) => {
            let line = |(key, part): &(String, Part)| {
                (format!("{key}={}", part.text().unwrap_or_default()), (key.clone(), part.clone()))
            };
            entries.iter().map(line).collect()
        }
        Part::List(items) => {
            let line = |item: &Part| match shape {
                Shape::Order => term(item),
                _ => item.text().unwrap_or_default().to_owned(),
            };
            items.iter().map(|item| (line(item), (String::new(), item.clone()))).collect()
        }
        Part::Value { text, .. } => vec![(text.clone(), (String::new(), part.clone()))],
    }
}

fn entry(shape: Shape, line: &str) -> (String, Part) {
    match shape {
        Shape::Pairs => {
            let (key, value) = line.split_once('=').unwrap_or((line, ""));
            (key.trim().to_owned(), Part::said(value.trim()))
        }
        Shape::Order => (String::new(), ordered(line)),
        _ => (String::new(), Part::said(line)),
    }
}

/// The words behind a column, the longer ones first; which key they are the value of, and whether they are its default.
const WORDS: [(&str, &str, &str, bool); 4] = [
    (" nulls first", "nulls", "first", false),
    (" nulls last", "nulls", "last", true),
    (" desc", "direction", "desc", false),
    (" asc", "direction", "asc", true),
];

/// A term of an order as a line.
fn term(item: &Part) -> String {
    let said = |key: &str| match item {
        Part::Map(entries) => entries.iter().find(|(name, _)| name == key).and_then(|(_, part)| part.text()),
        _ => None,
    };
    let mut line = said("column").or(item.text()).unwrap_or_default().to_owned();
    // A column whose own name ends so is told apart by saying everything.
    let whole = WORDS.iter().any(|(words, ..)| ends_with(&line, words));
    for key in ["direction", "nulls"] {
        let word = WORDS.iter().find(|(_, name, value, usual)| {
            *name == key && said(key).map_or(*usual, |said| said == *value) && (whole || !usual)
        });
        line.push_str(word.map_or("", |(words, ..)| words));
    }
    line
}

fn ends_with(line: &str, words: &str) -> bool {
    let start = line.len().checked_sub(words.len()).filter(|start| line.is_char_boundary(*start));
    start.is_some_and(|start| start > 0 && line[start..].eq_ignore_ascii_case(words))
}

/// A line as a term of an order.
fn ordered(line: &str) -> Part {
    let mut column = line;
    let mut said = Vec::new();
    for key in ["nulls", "direction"] {
        let found = WORDS.iter().find(|(words, name, ..)| *name == key && ends_with(column, words));
        if let Some((words, name, value, usual)) = found {
            column = column[..column.len() - words.len()].trim_end();
            if !usual {
                said.insert(0, ((*name).to_owned(), Part::said(value)));
            }
        }
    }
    said.insert(0, ("column".to_owned(), Part::said(column)));
    Part::Map(said)
}
