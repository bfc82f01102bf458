//! A file as the SQL lexer sees it. Templates and the quotes of a host language are overwritten with as many bytes as they had, so
//! every position is also one in the file.

use std::ops::Range;

use crate::edit::{braced, copied};
use crate::lexer::{self, FILLER, Kind};
use crate::names::WILDCARD;

/// A place that a variable fills. Its bytes are underscores, so it is a word or a part of one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Hole {
    pub(crate) range: Range<usize>,
    /// The variable; `source:a.b` and `ref:a` for dbt's functions. Any other expression keeps its text, which nothing defines.
    pub(crate) name: String,
}

impl Hole {
    /// The variable as `${name}`.
    pub(crate) fn template(&self) -> String {
        format!("${{{}}}", self.name)
    }

    /// Whether dbt fills it with a relation, which only the manifest knows.
    pub(crate) fn is_of_dbt(&self) -> bool {
        self.name.starts_with("ref:") || self.name.starts_with("source:")
    }
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Code<'a> {
    pub(crate) original: &'a str,
    pub(crate) text: String,
    /// In order.
    pub(crate) holes: Vec<Hole>,
}

impl<'a> Code<'a> {
    pub(crate) fn new(original: &'a str) -> Self {
        let mut code = Self { original, text: original.to_owned(), holes: Vec::new() };
        if original.starts_with('\u{feff}') {
            code.fill(0..3, FILLER);
        }
        code
    }

    pub(crate) fn fill(&mut self, range: Range<usize>, with: char) {
        self.text.replace_range(range.clone(), &with.to_string().repeat(range.len()));
    }

    /// Makes a hole, which swallows those within it.
    pub(crate) fn cut(&mut self, range: Range<usize>, name: &str) {
        self.fill(range.clone(), '_');
        let within = self.positions(&range);
        self.holes.splice(within, [Hole { range, name: name.trim().to_owned() }]);
    }

    fn positions(&self, range: &Range<usize>) -> Range<usize> {
        let first = self.holes.partition_point(|hole| hole.range.end <= range.start);
        first..self.holes.partition_point(|hole| hole.range.start < range.end).max(first)
    }

    pub(crate) fn holes_in(&self, range: &Range<usize>) -> &[Hole] {
        &self.holes[self.positions(range)]
    }

    pub(crate) fn has_hole(&self, range: &Range<usize>) -> bool {
        !self.holes_in(range).is_empty()
    }

    pub(crate) fn is_hole(&self, range: &Range<usize>) -> bool {
        self.has_hole(range) && self.text[range.clone()].chars().all(|c| c == '_' || c == FILLER)
    }

    /// The position `at`, or that of the backslashes that escape the character there.
    pub(crate) fn with_escape(&self, mut at: usize) -> usize {
        while self.text[..at].ends_with(FILLER) && self.original[..at].ends_with('\\') {
            at -= 1;
        }
        at
    }

    /// A part of the SQL for use in an edit. Only its variables keep their spelling, since its quotes may be others there.
    pub(crate) fn copy(&self, range: Range<usize>) -> String {
        self.filled(range.clone(), |hole| {
            let written = &self.original[self.with_escape(hole.range.start)..hole.range.end];
            let rest = self.text[hole.range.end.min(range.end)..range.end].trim_start_matches(FILLER);
            let is_continued = rest.starts_with(|c: char| c.is_alphanumeric() || c == '_');
            Some(if is_continued { braced(&copied(written)) } else { copied(written) })
        })
    }

    /// Masks the placeholders of format strings and of `envsubst` outside of SQL's strings and comments.
    pub(crate) fn mask_placeholders(&mut self, range: Range<usize>) {
        let placeholder = pattern!(r"\{([\w.]*)\}|\$(\w+)|%\((\w+)\)[sd]|\B%()[sd]\b|@+(\w+)@+");
        let text = &self.text[range.clone()];
        if !placeholder.is_match(text) {
            return;
        }
        let tokens = lexer::lex(&self.text, range).unwrap_or_default();
        let holes = placeholder.captures_iter(text).map(|found| {
            let (whole, [name]) = found.extract();
            Hole { range: range_in(&self.text, whole), name: if name.is_empty() { "?" } else { name }.to_owned() }
        });
        let is_code =
            |hole: &Hole| lexer::token_at(&tokens, hole.range.start).is_some_and(|at| tokens[at].kind != Kind::Text);
        for hole in holes.filter(is_code).collect::<Vec<_>>() {
            self.cut(hole.range, &hole.name);
        }
    }

    /// Masks `${variable}` and Jinja within `range`. The bodies of Jinja's blocks stay, those of all branches.
    pub(crate) fn mask_templates(&mut self, range: Range<usize>) {
        let template = pattern!(r"(?s)\$\{(.*?)\}|\{\{(.*?)\}\}|\{%(.*?)%\}|\{#(.*?)#\}");
        let text = self.text[range.clone()].to_owned();
        for (written, [content]) in template.captures_iter(&text).map(|found| found.extract()) {
            let start = range.start + range_in(&text, written).start;
            let whole = start..start + written.len();
            let content = content.trim_matches(|c: char| c == '-' || c.is_whitespace());
            match &written[..2] {
                "${" => self.cut(whole, content.rsplit(':').next().unwrap_or(content)),
                "{{" if !content.starts_with("config(") => self.cut(whole, &jinja_name(content)),
                "{#" => self.fill(whole, '\t'),
                _ => self.fill(whole, ' '),
            }
        }
    }

    /// The text of `range` as the engine gets it, or the first hole without a value.
    pub(crate) fn expanded(
        &self,
        range: Range<usize>,
        value: impl Fn(&Hole) -> Option<String>,
    ) -> Result<String, &Hole> {
        let (mut text, mut at) = (String::new(), range.start);
        for hole in self.holes_in(&range) {
            text += &self.text[at..hole.range.start.max(at)];
            text += &value(hole).ok_or(hole)?;
            at = hole.range.end.min(range.end);
        }
        Ok((text + &self.text[at..range.end]).replace(FILLER, ""))
    }

    /// The same with a wildcard for each hole without a value.
    pub(crate) fn filled(&self, range: Range<usize>, value: impl Fn(&Hole) -> Option<String>) -> String {
        self.expanded(range, |hole| value(hole).or_else(|| Some(WILDCARD.to_string()))).expect("each hole has a value")
    }
}

fn jinja_name(expression: &str) -> String {
    let strings: Vec<&str> = expression.split(['\'', '"']).skip(1).step_by(2).collect();
    match (expression.split('(').next().unwrap_or_default().trim(), strings.as_slice()) {
        ("source", [source, table]) => format!("source:{source}.{table}"),
        ("ref", [.., model]) if !expression.contains('=') => format!("ref:{model}"),
        ("ref" | "this", _) => "ref:".to_owned(),
        ("var", [name, ..]) => (*name).to_owned(),
        _ => expression.trim_start_matches("params.").trim_start_matches("var.value.").to_owned(),
    }
}

/// How many of Jinja's blocks are open at the end of `text`. None if it leaves a block or branch that began before it.
pub(crate) fn open_blocks(text: &str) -> Option<usize> {
    let mut depth = 0_usize;
    for tag in text.split("{%").skip(1) {
        match tag.split(|c: char| !c.is_alphabetic()).find(|word| !word.is_empty()) {
            Some("if" | "for" | "macro" | "call" | "block") => depth += 1,
            Some("endif" | "endfor" | "endmacro" | "endcall" | "endblock") => depth = depth.checked_sub(1)?,
            Some("else" | "elif") if depth == 0 => return None,
            _ => {}
        }
    }
    Some(depth)
}

/// The start of the line of `at`.
pub(crate) fn line_start(text: &str, at: usize) -> usize {
    text[..at].rfind('\n').map_or(if text.starts_with('\u{feff}') { at.min(3) } else { 0 }, |end| end + 1)
}

/// The blanks that begin the line of `at`.
pub(crate) fn indentation(text: &str, at: usize) -> &str {
    let line = &text[line_start(text, at)..at];
    &line[..line.len() - line.trim_start_matches([' ', '\t']).len()]
}

/// The position of `part`, which is a slice of `text`.
pub(crate) fn range_in(text: &str, part: &str) -> Range<usize> {
    let start = part.as_ptr().addr() - text.as_ptr().addr();
    start..start + part.len()
}

/// The length up to the brace that closes the first one.
pub(crate) fn braces_length(text: &str) -> Option<usize> {
    let mut depth = 0;
    let closes = |c: char| {
        depth += i32::from(c == '{') - i32::from(c == '}');
        c == '}' && depth == 0
    };
    text.find(closes).map(|end| end + 1)
}
