//! Carries the differences between two drafts into the text of the first, by position, so that comments and layout stay.

use std::ops::Range;

use saphyr_parser::{Event, Marker, Parser, ScalarStyle, Span};

use super::write::Layout;
use super::{Draft, Part};
use crate::diff::{self, DiffTag};

/// The text of `after`, as close to `text` as it can be. None if that would mean something else, as when an anchor is edited.
pub(super) fn patch(text: &str, before: &Draft, after: &Draft) -> Option<String> {
    let body = text.strip_prefix('\u{feff}').unwrap_or(text);
    let mut reader =
        Reader { text: body, events: Parser::new_from_str(body).collect::<Result<Vec<_>, _>>().ok()?.into_iter() };
    let root = reader.next(0)?;
    let layout = if body.trim_start().starts_with('{') { Layout::Json } else { Layout::Compact };
    let mut patcher = Patcher { text: body, layout, edits: Vec::new() };
    patcher.part(&root, &before.root, &after.root);
    let (mut patched, mut done) = (text[..text.len() - body.len()].to_owned(), 0);
    patcher.edits.sort_by_key(|(range, _)| (range.start, range.end));
    for (range, new) in patcher.edits {
        patched += body.get(done..range.start)?;
        let needs_line_end = range.start == body.len() && new.ends_with('\n') && !patched.ends_with('\n');
        let new = if needs_line_end { format!("\n{new}") } else { new };
        patched += &if body.contains("\r\n") { new.replace('\n', "\r\n") } else { new };
        done = range.end;
    }
    patched += &body[done..];
    (sorted(&Draft::read(&patched).ok()?.root) == sorted(&after.root)).then_some(patched)
}

fn sorted(part: &Part) -> Part {
    match part {
        Part::Value { .. } => part.clone(),
        Part::List(items) => Part::List(items.iter().map(sorted).collect()),
        Part::Map(entries) => {
            let mut entries: Vec<_> = entries.iter().map(|(key, value)| (key.clone(), sorted(value))).collect();
            entries.sort_by(|one, other| one.0.cmp(&other.0));
            Part::Map(entries)
        }
    }
}

/// The bytes of a value in the text.
struct Located {
    range: Range<usize>,
    /// Where its key begins, or else it does.
    key: usize,
    is_flow: bool,
    /// The values of a list or a mapping. An alias has none.
    within: Vec<Located>,
}

struct Reader<'a> {
    text: &'a str,
    events: std::vec::IntoIter<(Event<'a>, Span)>,
}

impl Reader<'_> {
    fn offset(&self, marker: Marker) -> usize {
        let line: usize = self.text.split_inclusive('\n').take(marker.line().saturating_sub(1)).map(str::len).sum();
        self.text[line..].char_indices().nth(marker.col()).map_or(self.text.len(), |(at, _)| line + at)
    }

    /// The next value, or none at the end of a collection. A value that is left out is located at `blank`.
    fn next(&mut self, blank: usize) -> Option<Located> {
        let (event, span) =
            self.events.find(|(event, _)| !matches!(event, Event::StreamStart | Event::DocumentStart(_)))?;
        let (start, end) = (self.offset(span.start), self.offset(span.end));
        let rest = &self.text[start..];
        let range = match event {
            Event::Scalar(_, ScalarStyle::SingleQuoted | ScalarStyle::DoubleQuoted, ..) => {
                start..start + quoted_length(rest)?
            }
            Event::Scalar(value, ScalarStyle::Plain, ..)
                if value.is_empty() || value == "~" && !rest.starts_with('~') =>
            {
                blank..blank
            }
            Event::Scalar(_, ScalarStyle::Literal | ScalarStyle::Folded, ..) => {
                self.text[..start].rfind(['|', '>'])?..self.text[..end].trim_end().len()
            }
            Event::Scalar(..) | Event::Alias(_) => start..end,
            Event::SequenceStart(..) => return self.collection(start, rest.starts_with('['), false),
            Event::MappingStart(..) => return self.collection(start, rest.starts_with('{'), true),
            _ => return None,
        };
        Some(Located { key: range.start, range, is_flow: false, within: Vec::new() })
    }

    fn collection(&mut self, start: usize, is_flow: bool, has_keys: bool) -> Option<Located> {
        let mut within: Vec<Located> = Vec::new();
        loop {
            let (event, span) = self.events.as_slice().first()?;
            if matches!(event, Event::SequenceEnd | Event::MappingEnd) {
                let end = if is_flow { self.offset(span.start) + 1 } else { within.last()?.range.end };
                self.events.next();
                return Some(Located { range: start..end, key: start, is_flow, within });
            }
            let first = self.next(start)?;
            let colon = self.text.get(first.range.end..)?.find(':').map_or(start, |at| first.range.end + at + 1);
            within.push(if has_keys { Located { key: first.key, ..self.next(colon)? } } else { first });
        }
    }
}

/// The length of the quoted string with which `text` begins.
fn quoted_length(text: &str) -> Option<usize> {
    let (bytes, mut at) = (text.as_bytes(), 1);
    loop {
        match (bytes[0], *bytes.get(at)?) {
            (b'"', b'\\') => at += 2,
            (b'\'', b'\'') if bytes.get(at + 1) == Some(&b'\'') => at += 2,
            (quote, found) if quote == found => return Some(at + 1),
            _ => at += 1,
        }
    }
}

struct Patcher<'a> {
    text: &'a str,
    layout: Layout,
    edits: Vec<(Range<usize>, String)>,
}

impl Patcher<'_> {
    fn part(&mut self, at: &Located, before: &Part, after: &Part) {
        if before == after {
            return;
        }
        let (old, new) = (before.members(), after.members());
        let is_alike = std::mem::discriminant(before) == std::mem::discriminant(after);
        if !is_alike || at.within.len() != old.len() || old.is_empty() || new.is_empty() {
            let space = if at.range.is_empty() { " " } else { "" };
            return self.edits.push((at.range.clone(), format!("{space}{}", self.layout.flow(None, after))));
        }
        // Entries are known by their keys, and items by their content.
        let names = |all: &[(Option<&str>, &Part)]| -> String {
            let names = all.iter().map(|(key, part)| key.map_or_else(|| self.layout.flow(None, part), str::to_owned));
            names.map(|name| format!("{name:?}\n")).collect()
        };
        let old_names = names(&old);
        let new_names = names(&new);
        for step in diff::lines(&old_names, &new_names).ops() {
            let (tag, gone, come) = step.as_tag_tuple();
            let paired = if tag == DiffTag::Equal || old[0].0.is_none() { gone.len().min(come.len()) } else { 0 };
            for (was, is) in gone.clone().zip(come.clone()).take(paired) {
                self.part(&at.within[was], old[was].1, new[is].1);
            }
            let (gone, come) = (gone.start + paired..gone.end, &new[come.start + paired..come.end]);
            if at.is_flow {
                self.splice_flow(&at.within, gone, come)
            } else {
                self.splice_block(&at.within, gone, come, old[0].0.is_some())
            }
        }
    }

    fn splice_flow(&mut self, all: &[Located], gone: Range<usize>, come: &[(Option<&str>, &Part)]) {
        let new: Vec<String> = come.iter().map(|(key, part)| self.layout.flow(*key, part)).collect();
        self.edits.push(match (all.get(gone.end), gone.start.checked_sub(1)) {
            (_, Some(before)) => {
                (all[before].range.end..all[gone.end - 1].range.end, new.iter().map(|one| format!(", {one}")).collect())
            }
            (Some(next), None) => (all[0].key..next.key, new.iter().map(|one| format!("{one}, ")).collect()),
            (None, None) => (all[0].key..all[gone.end - 1].range.end, new.join(", ")),
        });
    }

    fn splice_block(&mut self, all: &[Located], gone: Range<usize>, come: &[(Option<&str>, &Part)], has_keys: bool) {
        let start = |one: &Located| if has_keys { one.key } else { self.dash(one.key) };
        let (first, mut edits) = (start(&all[0]), Vec::new());
        let indent = first - self.line_start(first);
        let is_behind_dash = !self.text[first - indent..first].trim().is_empty();
        for (at, one) in all.iter().enumerate().take(gone.end).skip(gone.start) {
            edits.push(match all.get(1).filter(|_| at == 0 && is_behind_dash) {
                Some(next) => (first..next.key, String::new()),
                None => (self.line_start(start(one))..self.line_end(one.range.end), String::new()),
            });
        }
        let place = match gone.end.checked_sub(1) {
            Some(before) => self.line_end(all[before].range.end),
            None if is_behind_dash => self.line_end(all[0].range.end),
            None => self.above_comments(first - indent),
        };
        edits.push((place..place, come.iter().map(|(key, part)| self.layout.block(*key, part, indent)).collect()));
        self.edits.extend(edits.into_iter().filter(|(range, new)| !range.is_empty() || !new.is_empty()));
    }

    fn line_start(&self, at: usize) -> usize {
        self.text[..at].rfind('\n').map_or(0, |end| end + 1)
    }

    fn line_end(&self, at: usize) -> usize {
        self.text[at..].find('\n').map_or(self.text.len(), |end| at + end + 1)
    }

    /// The dash of the item that begins at `at`.
    fn dash(&self, at: usize) -> usize {
        let mut line = self.line_start(at);
        while line > 0 && !self.text[line..].trim_start_matches(' ').starts_with('-') {
            line = self.line_start(line - 1);
        }
        self.text.len() - self.text[line..].trim_start_matches(' ').len()
    }

    /// The comments above a line belong to it.
    fn above_comments(&self, mut line: usize) -> usize {
        while line > 0 && self.text[self.line_start(line - 1)..].trim_start_matches(' ').starts_with('#') {
            line = self.line_start(line - 1);
        }
        line
    }
}
