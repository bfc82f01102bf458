//! Edits by position. No other byte of a file changes.

use std::ops::Range;

use itertools::Itertools;

/// Begins the comments that a rewrite leaves.
pub(crate) const COMMENT: &str = "skein:";

/// Enclose text that is copied from the file, and so is already escaped as its place needs.
const COPY: char = '\u{2}';

/// Orders insertions at one position: what ends comes first, the innermost first; then what begins, the outermost first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Nesting {
    EndsValue,
    EndsTable,
    EndsQuery,
    EndsStatement,
    BeginsLine,
    BeginsStatement,
    BeginsQuery,
    BeginsValue,
    Replaces,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Edit {
    pub(crate) start: usize,
    pub(crate) nesting: Nesting,
    pub(crate) end: usize,
    pub(crate) text: String,
}

impl Edit {
    pub(crate) fn replace(range: Range<usize>, text: impl Into<String>) -> Self {
        Self { start: range.start, nesting: Nesting::Replaces, end: range.end, text: text.into() }
    }

    pub(crate) fn insert(at: usize, nesting: Nesting, text: impl Into<String>) -> Self {
        Self { start: at, nesting, end: at, text: text.into() }
    }

    /// Changes the parts of its text that were not [`copied`].
    pub(crate) fn escape(&mut self, escape: impl Fn(&str) -> Option<String>) -> Option<()> {
        let parts = self.text.split(COPY).enumerate();
        let parts = parts.map(|(number, part)| if number % 2 == 0 { escape(part) } else { Some(copied(part)) });
        self.text = parts.collect::<Option<String>>()?;
        Some(())
    }

    pub(crate) fn has_copy(&self) -> bool {
        self.text.contains(COPY)
    }

    pub(crate) fn plain_text(&self) -> String {
        self.text.replace(COPY, "")
    }
}

pub(crate) fn on_one_line(sql: &str) -> String {
    pattern!(r"\n\s*").replace_all(&sql.replace("(\n", "(").replace("\n)", ")"), " ").into_owned()
}

pub(crate) fn copied(text: &str) -> String {
    format!("{COPY}{text}{COPY}")
}

/// `text` with braces around a `$variable` at its end, so that a suffix does not become a part of its name.
pub(crate) fn braced(text: &str) -> String {
    pattern!(r"\$(\w+)(\x02?)$").replace(text, "$${$1}$2").into_owned()
}

/// Whether two different edits change the same bytes.
pub(crate) fn overlap(edits: &[Edit]) -> bool {
    edits.iter().sorted().dedup().tuple_windows().any(|(one, next)| one.end > next.start)
}

/// `bytes` after edits that do not [`overlap`]. New lines end as the file's do.
pub(crate) fn applied<'a>(bytes: &[u8], edits: impl IntoIterator<Item = &'a Edit>) -> Vec<u8> {
    let ending = if bytes.windows(2).any(|pair| pair == b"\r\n") { "\r\n" } else { "\n" };
    let (mut result, mut at) = (Vec::with_capacity(bytes.len()), 0);
    for edit in edits.into_iter().sorted().dedup() {
        result.extend(&bytes[at..edit.start]);
        result.extend(edit.plain_text().replace("\r\n", "\n").replace('\n', ending).bytes());
        at = edit.end;
    }
    result.extend(&bytes[at..]);
    result
}

pub(crate) fn applied_to_text(text: &str, edits: &[Edit]) -> String {
    String::from_utf8_lossy(&applied(text.as_bytes(), edits)).into_owned()
}
