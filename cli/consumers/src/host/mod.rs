//! Python, Scala and Java: SQL in strings, calls of Spark's DataFrame API, and Airflow's sensors. A string that names a table in
//! any other way is left to a person.

mod frames;
mod lexer;
mod mode;
mod sensors;

use std::collections::BTreeMap;
use std::ops::Range;

use crate::code::{FILLER, indentation};
use crate::edit::{Edit, Nesting};
use crate::names::Named;
use crate::repository::files::Language;
use crate::repository::reader::{Reader, Reading, Unit};
use crate::repository::variables::{self, Definition};
use crate::sql::Use;
use crate::sql::lexer::Kind;
use lexer::{Program, Text};
pub(crate) use mode::sets_mode;

/// How SQL begins, and a word that must follow.
const BEGINNINGS: [(&str, &str); 9] = [
    ("select", "from"),
    ("with", "select"),
    ("from", "insert"),
    ("insert|merge|load", "into|overwrite"),
    ("delete", "from"),
    ("update", "set"),
    ("create|alter|drop|truncate|analyze|msck|refresh|cache|uncache|repair", "table|view"),
    ("show", "partitions|create|columns"),
    ("use|set|reset|describe|desc", ""),
];

/// The variables that a program sets: by assignment, keyword or key, and in strings such as `-d name=value`.
pub(crate) fn definitions(text: &str, language: Language) -> Vec<Definition> {
    let Ok(program) = Program::of(text, language == Language::Python) else { return Vec::new() };
    let (tokens, mut found) = (&program.tokens, Vec::new());
    let texts: BTreeMap<usize, &Text> = program.texts.iter().map(|text| (text.tokens.start, text)).collect();
    for at in (1..tokens.len().saturating_sub(1)).filter(|at| tokens[*at].is("=|:|->")) {
        let is_typed = at > 2 && tokens[at - 2].is(":") && tokens[at - 1].is("str|String");
        let key = &tokens[if is_typed { at - 3 } else { at - 1 }];
        if (key.kind == Kind::Word) != tokens[at].is("=") {
            continue;
        }
        let (name, next) = (key.text.trim_matches(['"', '\'']).to_owned(), program.bytes(&(at + 1..at + 2)));
        let ends = |end: usize| !program.cursor(end).sees(".|(|[|%|+|if") || program.starts[end] == end;
        let mut other = program.cursor(at + 1);
        let (value, range) = match (texts.get(&(at + 1)), other.name()) {
            (Some(text), _) if ends(text.tokens.end) => {
                let value = program.code.expanded(text.range.clone(), |hole| Some(format!("${{{}}}", hole.name)));
                (value.unwrap_or_default(), text.range.clone())
            }
            (_, Some(path)) if ends(path.end) && tokens[path.end - 1].text == name => continue,
            (_, Some(path)) if ends(path.end) => (format!("${{{}}}", tokens[path.end - 1].text), program.bytes(&path)),
            _ if tokens[at + 1].kind == Kind::Number && ends(at + 2) => (tokens[at + 1].text.to_owned(), next),
            _ => ("${?}".to_owned(), next),
        };
        found.push(Definition { name, key: key.range(), value, range });
    }
    for string in program.texts.iter().filter(|text| program.beginning(text).is_none()) {
        let settings = variables::in_settings(text, string.range.clone()).into_iter();
        found.extend(settings.filter(|one| text[..one.range.start].ends_with('=') && !one.value.contains('{')));
    }
    found
}

impl Program<'_> {
    /// Whether a string begins as SQL does, and if so, whether in capitals.
    fn beginning(&self, text: &Text) -> Option<bool> {
        let lines = self.code.text[text.range.clone()].lines().filter(|line| !line.trim_start().starts_with("--"));
        let mut words = lines
            .flat_map(|line| line.split(|c: char| c.is_whitespace() || "();*".contains(c) || c == FILLER))
            .filter(|word| !word.is_empty());
        let is = |word: &str, any: &str| any.split('|').any(|one| one.eq_ignore_ascii_case(word));
        let first = words.next()?;
        let (_, later) = BEGINNINGS.iter().find(|(begins, _)| is(first, begins))?;
        let is_capital = !first.contains(char::is_lowercase);
        (if later.is_empty() { is_capital && words.next().is_some() } else { words.any(|word| is(word, later)) })
            .then_some(is_capital)
    }

    /// The function whose first argument begins with the token `at`.
    fn callee(&self, at: usize) -> &str {
        if at > 1 && self.tokens[at - 1].is("(") { self.tokens[at - 2].text } else { "" }
    }

    /// Where the statement of a token begins.
    fn anchor(&self, token: usize) -> usize {
        self.tokens[self.starts[token]].start
    }

    /// A line before the statement of `token`.
    fn line_before(&self, token: usize, line: &str) -> Edit {
        let at = self.anchor(token);
        Edit::insert(at, Nesting::BeginsStatement, format!("{line}\n{}", indentation(self.code.original, at)))
    }

    /// Spells the edits of a unit for the literals that they are in.
    fn fit(&self, text: &Text, unit: &mut Unit<'_>) {
        let holding =
            |at: usize| text.literals.iter().find(|literal| literal.content.start <= at && at <= literal.content.end);
        let fits = |edit: &mut Edit| {
            let (literal, last) = (holding(edit.start)?, holding(edit.end)?);
            // An edit across literals takes their quotes away, which is right only if they are the same.
            let quotes = |literal: &lexer::Literal| literal.spelt("\n'\"\\");
            (quotes(literal) == quotes(last)).then(|| edit.escape(|sql| literal.spelt(sql)))?
        };
        if !unit.rewrite.edits.iter_mut().all(|edit| fits(edit).is_some()) || unit.rewrite.is_removed {
            let changes: Vec<&str> =
                unit.rewrite.uses.iter().flat_map(|one| &one.changes).map(String::as_str).collect();
            let why = format!("its edit does not fit into the string: {}", changes.join(", "));
            unit.rewrite.hold(&why);
        }
    }
}

pub(crate) fn read<'m>(reader: Reader<'_, 'm>, text: &str, reading: &mut Reading<'m>) {
    let mut program = match Program::of(text, reader.files[reader.file].language == Language::Python) {
        Ok(program) => program,
        Err(at) => return reading.unread.push((at, "a string or a comment is not closed".to_owned(), false)),
    };
    let calls = frames::calls(&mut program);
    let program = &program;
    // The tokens that a rule has dealt with.
    let mut explained: Vec<Range<usize>> = sensors::read(reader, program, reading);
    explained.extend(calls.into_iter().filter_map(|call| frames::read(reader, program, &call, reading)));
    let is_explained = |token: usize| explained.iter().any(|range| range.contains(&token));
    for string in program.texts.iter().filter(|text| !is_explained(text.tokens.start)) {
        read_text(reader, program, string, reading);
    }
    for string in &program.texts {
        explain_arguments(program, string, reading);
    }
    // An import under the same name only leads to further occurrences of it.
    for (at, token) in program.tokens.iter().enumerate().filter(|(_, token)| token.kind == Kind::Word) {
        let start = program.starts[at];
        let is_import =
            program.tokens[start].is("import|from") && !program.tokens[start..at].iter().any(|one| one.is(";"));
        if is_import && !program.cursor(at + 1).sees("as|=>") {
            reading.explained.push(token.range());
        }
    }
}

/// The variables that are given to a string's `format` or `%` are explained if the fields that they fill are.
fn explain_arguments(program: &Program<'_>, text: &Text, reading: &mut Reading<'_>) {
    let mut cursor = program.cursor(text.tokens.end);
    cursor.eat(")");
    if !cursor.eat("%") && !cursor.eat(". format") {
        return;
    }
    let Some(arguments) = cursor.group().or_else(|| cursor.name()) else { return };
    for argument in cursor.items(arguments) {
        let tokens = &program.tokens[argument.clone()];
        let Some(last) = tokens.last() else { continue };
        let mut fields = program.code.holes_in(&text.range).iter().filter(|hole| hole.name == last.text).peekable();
        let is_plain = tokens.iter().all(|token| token.is_name() || token.is(".|="));
        if is_plain && fields.peek().is_some() && fields.all(|hole| reading.explained.contains(&hole.range)) {
            reading.explained.push(program.bytes(&argument));
        }
    }
}

fn read_text<'m>(reader: Reader<'_, 'm>, program: &Program<'_>, text: &Text, reading: &mut Reading<'m>) {
    let (first, content) = (text.tokens.start, &program.code.text[text.range.clone()]);
    let is_alone =
        program.starts[first] == first && program.starts.get(text.tokens.end).is_none_or(|start| *start != first);
    if program.is_python && is_alone {
        reading.explained.push(text.range.clone());
        return;
    }
    // Prose can begin as SQL does. It is taken for SQL only with a further sign.
    let names_table =
        || content.split(|c: char| !c.is_alphanumeric() && c != '_').any(|word| reader.tables.is_table_name(word));
    let is_run = program.callee(first) == "sql";
    if !program
        .beginning(text)
        .map_or(is_run && content.contains(' '), |is_capital| is_capital || is_run || names_table())
    {
        let holes = program.code.holes_in(&text.range);
        reading
            .pinned
            .extend(holes.iter().filter(|hole| hole.range != text.range).flat_map(|hole| reader.places(hole)));
        reader.find_mentions(content, text.range.start, reading);
        // The database may be a variable, or be added before the string.
        let last = content.rsplit_once('.').filter(|(database, _)| database.bytes().all(|byte| byte == b'_'));
        if let Some(named @ Named::Perhaps(_)) = last.map(|(_, table)| reader.tables.find(table, None)) {
            reading.mentions.extend(Use::new(named, text.range.clone(), reader.may_write(text.range.start)));
        }
        return;
    }
    let holder = (first > 1 && program.tokens[first - 1].is("=")).then(|| program.tokens[first - 2].text);
    let is_extended = |pair: &[crate::sql::lexer::Token<'_>]| Some(pair[0].text) == holder && pair[1].is("+|+=");
    let is_partial = program.cursor(text.tokens.end).sees("+") || program.tokens.windows(2).any(is_extended);
    // A program need not run its strings in the order of its lines, nor all of them.
    reading.session.mode = None;
    reading.session.is_mode_unknown = false;
    reader.script(&program.code, text.range.clone(), is_partial, reading, &|unit, session| {
        unit.anchor = Some(program.anchor(first));
        program.fit(text, unit);
        program.set_mode(text, unit, session, reader.programs_set_mode);
        if is_partial {
            unit.sql = Some(Err("the program puts the statement together".to_owned()));
        }
    });
}
