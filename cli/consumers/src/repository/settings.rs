//! Configuration files: the variables that they set, and their comments.

use std::ops::Range;

use crate::code::range_in;

#[derive(Debug, Clone)]
pub(crate) struct Definition {
    /// The last part of its name.
    pub(crate) name: String,
    /// Where the name is written.
    pub(crate) key: Range<usize>,
    /// It may hold `${other}`.
    pub(crate) value: String,
    /// Where the value is written.
    pub(crate) range: Range<usize>,
    /// Whether a caller that is not scanned can give another value.
    pub(crate) is_default: bool,
    /// Whether it is given to a command or a call, and so sets no variable of its own file.
    pub(crate) is_argument: bool,
    /// The function in which it is a parameter or a local variable.
    pub(crate) scope: Option<Range<usize>>,
}

pub(super) fn last_part(name: &str) -> &str {
    name.rsplit(['.', ':']).next().unwrap_or(name)
}

impl Definition {
    pub(crate) fn new(name: &str, key: Range<usize>, value: String, range: Range<usize>) -> Self {
        let name = last_part(name).trim_start_matches("-D").to_owned();
        Self { name, key, value, range, is_default: false, is_argument: false, scope: None }
    }

    /// Whether it only passes on a variable of its own name, as `db=${db}` does.
    pub(super) fn passes_on(&self) -> bool {
        let inner = self.value.strip_prefix("${").and_then(|rest| rest.strip_suffix('}'));
        inner.is_some_and(|inner| !inner.contains('}') && last_part(inner) == self.name)
    }
}

pub(crate) fn is_name_char(c: char) -> bool {
    c.is_alphanumeric() || matches!(c, '_' | '.' | '-')
}

/// The settings of properties, YAML, JSON, TOML, INI, Hadoop's XML, and of command lines: `name=value` and `name: value`.
pub(crate) fn definitions(text: &str, range: Range<usize>) -> Vec<Definition> {
    let mut found = Vec::new();
    let mut property = None;
    for line in text[range].split_inclusive('\n') {
        if is_comment(line) {
            continue;
        }
        let mut add = |name: &str, value: &str| {
            // A dollar without braces is a variable in Makefiles and in files of the environment.
            let braced = pattern!(r"\$\(?(\w+)\)?").replace_all(value, "$${$1}").into_owned();
            found.push(Definition::new(name, range_in(text, name), braced, range_in(text, value)));
        };
        let element = |open: &str| Some(line.split_once(open)?.1.split_once('<')?.0);
        property = element("<name>").or(property);
        if let Some((name, value)) = property.zip(element("<value>")) {
            add(name, value);
            continue;
        }
        for (at, _) in line.match_indices(['=', ':']) {
            let before = line[..at].trim_end_matches([' ', '"', '\'']);
            let name = &before[before.trim_end_matches(is_name_char).len()..];
            let rest = line[at + 1..].trim_start_matches([' ', '\t']);
            let quote = rest.chars().next().filter(|c| matches!(c, '"' | '\''));
            let rest = &rest[usize::from(quote.is_some())..];
            let length = quote.map_or_else(|| Some(unquoted_length(rest)), |quote| rest.find(quote));
            if let Some(length) = length.filter(|length| *length > 0 && !name.is_empty()) {
                add(name, &rest[..length]);
            }
        }
    }
    found
}

pub(crate) fn is_comment(line: &str) -> bool {
    ["#", "//", "<!--"].iter().any(|mark| line.trim_start().starts_with(mark))
}

fn unquoted_length(text: &str) -> usize {
    let mut depth = 0_u32;
    let is_end = |c: char| match c {
        '{' => {
            depth += 1;
            false
        }
        '}' if depth > 0 => {
            depth -= 1;
            false
        }
        _ => c == '\n' || (depth == 0 && (c.is_whitespace() || "\"',;<]})\\".contains(c))),
    };
    text.find(is_end).unwrap_or(text.len())
}
