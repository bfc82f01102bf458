//! Splits Python, Scala and Java into names, symbols and strings, and masks each string down to the SQL that it may hold.

use std::ops::Range;

use crate::code::{Code, Hole, braces_length, range_in};
use crate::edit::on_one_line;
use crate::lexer::{Cursor, FILLER, Kind, Span, Token, ends_name};
use crate::reader::script::beginning;
use crate::repository::{Language, Source};

/// One literal.
#[derive(Debug, Clone)]
pub(super) struct Literal {
    pub(super) content: Range<usize>,
    quote: char,
    is_triple: bool,
    is_raw: bool,
    pub(super) interpolates: bool,
}

/// Literals and the values between them that make one string.
#[derive(Debug, Clone)]
pub(super) struct Text {
    pub(super) tokens: Range<usize>,
    /// Its masked content.
    pub(super) range: Range<usize>,
    pub(super) literals: Vec<Literal>,
}

/// A file of a host language. Its tokens are those of the original text.
#[derive(Default)]
pub(super) struct Program<'a> {
    pub(super) is_python: bool,
    pub(super) tokens: Vec<Token<'a>>,
    /// For each token, the first one of its statement, as far as lines and brackets tell.
    pub(super) starts: Vec<usize>,
    /// For each token, the bracket that encloses it.
    pub(super) parents: Vec<Option<usize>>,
    /// The cells with a string or a comment that is not closed. They have no tokens.
    pub(super) broken: Vec<Range<usize>>,
    pub(super) texts: Vec<Text>,
    pub(super) code: Code<'a>,
}

/// The values that fill a format string.
pub(super) struct Format {
    pub(super) arguments: Vec<Span>,
    /// The token after them.
    pub(super) end: usize,
    /// Whether its fields begin with `%`.
    is_percent: bool,
}

impl Literal {
    fn of(token: &Token<'_>, is_python: bool) -> Self {
        let (prefix, rest) = token.text.split_at(token.text.find(['"', '\'']).unwrap_or(0));
        let quote = if rest.starts_with('"') { '"' } else { '\'' };
        let is_triple = rest.len() >= 6 && rest.chars().take(3).all(|c| c == quote);
        let width = if is_triple { 3 } else { 1 };
        let (is_raw, interpolates) = match is_python {
            true => (prefix.contains(['r', 'R']), prefix.contains(['f', 'F'])),
            false => (prefix == "raw" || (is_triple && prefix.is_empty()), !prefix.is_empty()),
        };
        Self {
            content: token.start + prefix.len() + width..token.end() - width,
            quote,
            is_triple,
            is_raw,
            interpolates,
        }
    }

    /// `sql` as this literal must spell it, if it can.
    pub(super) fn spelt(&self, sql: &str) -> Option<String> {
        let sql = if self.is_triple { sql.to_owned() } else { on_one_line(sql) };
        let has_quote = !self.is_triple && sql.contains(self.quote);
        if sql.contains(['{', '}', '$', '%']) || (has_quote && self.is_raw) {
            return None;
        }
        let sql = if self.is_raw { sql } else { sql.replace('\\', "\\\\") };
        Some(if has_quote { sql.replace(self.quote, &format!("\\{}", self.quote)) } else { sql })
    }

    fn mask(&self, code: &mut Code<'_>, is_python: bool) {
        let (original, mut at, end) = (code.original, self.content.start, self.content.end);
        while let Some(found) = original[at..end].find(['\\', '{', '}', '$']) {
            at += found;
            let (rest, opener) = (&original[at..end], if is_python { '{' } else { '$' });
            let is_doubled = self.interpolates
                && if is_python { rest.starts_with("{{") || rest.starts_with("}}") } else { rest.starts_with("$$") };
            at += match rest.as_bytes() {
                [b'\\', b'n' | b'r' | b't', ..] if !self.is_raw => {
                    code.text.replace_range(at..at + 2, if rest.starts_with("\\t") { "  " } else { " \n" });
                    2
                }
                [b'\\', next @ (b'\\' | b'"' | b'\'' | b'\n' | b'\r'), ..] if !self.is_raw => {
                    code.fill(at..at + 1 + usize::from(next.is_ascii_whitespace()), FILLER);
                    2
                }
                _ if is_doubled => {
                    code.fill(at..at + 1, FILLER);
                    2
                }
                _ if self.interpolates && rest.starts_with(opener) => {
                    let name = 1 + rest[1..].find(ends_name).unwrap_or(rest.len() - 1);
                    let length = if is_python || rest.starts_with("${") {
                        braces_length(rest).unwrap_or(rest.len())
                    } else {
                        name
                    };
                    code.cut(at..at + length, variable(rest[1..length].trim_matches(['{', '}'])));
                    length
                }
                _ => 1,
            };
        }
        code.mask_templates(self.content.clone());
    }
}

/// The variable of an expression such as `self.table`, or the key of one such as `settings["table"]`.
pub(super) fn variable(expression: &str) -> &str {
    if expression.chars().all(|c| c.is_alphanumeric() || c == '_' || c == '.') {
        return expression.rsplit('.').next().unwrap_or(expression);
    }
    let lookup = pattern!(
        r#"^[\w.]+(?:\["[\w.-]+"\]|\['[\w.-]+'\])*(?:\[|\.get(?:String|Property|env)?\()["']([\w.-]+)["'][\])]$"#
    );
    lookup.captures(expression).map_or(expression, |found| found.extract::<1>().1[0])
}

/// The name under which a literal that is an argument fills a format string.
pub(super) fn argument_name(literal: &Token<'_>) -> String {
    format!("argument at {}", literal.start)
}

/// The length of the literal that `text` begins with, without its prefix.
fn literal_length(text: &str, is_python: bool, has_prefix: bool) -> Option<usize> {
    let (bytes, triple) = (text.as_bytes(), text[..1].repeat(3));
    let quote = if text.starts_with(&triple) { &triple } else { &text[..1] };
    let mut at = quote.len();
    loop {
        at += match *bytes.get(at)? {
            b'\\' if is_python || quote.len() == 1 => 2 + usize::from(bytes.get(at + 1..at + 3) == Some(b"\r\n")),
            b'$' if !is_python && has_prefix && bytes.get(at + 1) == Some(&b'$') => 2,
            b'$' if !is_python && has_prefix && bytes.get(at + 1) == Some(&b'{') => braces_length(&text[at..])?,
            b'\n' if quote.len() == 1 => return None,
            // Scala ends `""""` with its last three quotes.
            _ if bytes[at..].starts_with(quote.as_bytes())
                && (is_python || quote.len() == 1 || bytes.get(at + 3) != Some(&b'"')) =>
            {
                return Some(at + quote.len());
            }
            _ => 1,
        };
    }
}

/// Adds the tokens of a cell, unless a string or a comment is not closed.
fn lex(program: &mut Program<'_>, cell: Range<usize>) -> Option<()> {
    let text = &program.code.original[..cell.end];
    let is_python = program.is_python;
    let Program { tokens, starts, parents, .. } = program;
    let mut start = cell.start;
    let mut brackets: Vec<usize> = Vec::new();
    let mut statement = tokens.len();
    let mut is_new_line = true;
    while let Some(first) = text[start..].chars().next() {
        let rest = &text[start..];
        let word = rest.find(ends_name).unwrap_or(rest.len());
        let is_prefix = rest[word..].starts_with('"') || (is_python && rest[word..].starts_with('\''));
        let (kind, length) = match first {
            '\\' if rest[1..].starts_with(['\r', '\n']) => (None, rest.find('\n').map_or(2, |end| end + 1)),
            _ if first.is_whitespace() || first == '\u{feff}' => (None, first.len_utf8()),
            _ if rest.starts_with(if is_python { "#" } else { "//" }) => (None, rest.find('\n').unwrap_or(rest.len())),
            '/' if !is_python && rest.starts_with("/*") => (None, rest[2..].find("*/")? + 4),
            _ if is_prefix && (!is_python || rest[..word].chars().all(|c| "rRbBuUfF".contains(c))) => {
                (Some(Kind::Text), word + literal_length(&rest[word..], is_python, word > 0)?)
            }
            '\'' if rest[1..].starts_with('\\') => {
                (Some(Kind::Number), rest.get(3..).and_then(|rest| rest.find('\''))? + 4)
            }
            '\'' if rest.as_bytes().get(2) == Some(&b'\'') => (Some(Kind::Number), 3),
            _ if word > 0 => (Some(if first.is_ascii_digit() { Kind::Number } else { Kind::Word }), word),
            _ if ["==", "!=", "<=", ">=", "+=", "->", "=>", ":="].iter().any(|pair| rest.starts_with(pair)) => {
                (Some(Kind::Symbol), 2)
            }
            _ => (Some(Kind::Symbol), first.len_utf8()),
        };
        if let Some(kind) = kind {
            let continues = !is_python && (first == '.' || tokens.last().is_some_and(|last| last.is("+|=|.|,")));
            if std::mem::take(&mut is_new_line)
                && !continues
                && brackets.last().is_none_or(|open| !is_python && tokens[*open].is("{"))
            {
                statement = tokens.len();
            }
            parents.push(brackets.last().copied());
            match &rest[..length] {
                "(" | "[" | "{" => brackets.push(tokens.len()),
                ")" | "]" | "}" => statement = brackets.pop().map_or(statement, |open| starts[open]),
                _ => {}
            }
            tokens.push(Token { kind, start, text: &rest[..length] });
            starts.push(statement);
        }
        is_new_line |= first == '\n';
        start += length;
    }
    Some(())
}

impl<'a> Program<'a> {
    /// The cells of a file that are in one language, if it has any.
    pub(super) fn of(source: &'a Source<'_>, language: Language) -> Option<Self> {
        let cells = source.ranges_of(language);
        cells.first()?;
        let mut program =
            Self { is_python: language == Language::Python, code: Code::new(&source.text), ..Self::default() };
        for cell in cells {
            let count = program.tokens.len();
            if lex(&mut program, cell.clone()).is_none() {
                program.tokens.truncate(count);
                program.starts.truncate(count);
                program.parents.truncate(count);
                program.broken.push(cell);
            }
        }
        let mut at = 0;
        while let Some(found) = program.tokens[at..].iter().position(|token| token.kind == Kind::Text) {
            let text = program.text(at + found);
            at = text.tokens.end;
            program.texts.push(text);
        }
        Some(program)
    }

    pub(super) fn text_at(&self, token: usize) -> Option<&Text> {
        self.texts.binary_search_by_key(&token, |text| text.tokens.start).ok().map(|position| &self.texts[position])
    }

    /// The token after the value that begins with `first`: a name with its fields, calls and subscripts.
    pub(super) fn operand_end(&self, first: usize) -> usize {
        let mut cursor = self.cursor((first + 1).min(self.tokens.len()));
        while self.starts.get(cursor.at).is_some_and(|start| *start != cursor.at) {
            if let Some(close) = cursor.sees("(|[").then(|| self.cursor(cursor.at + 1).find(")|]")).flatten() {
                cursor.at = close + 1;
            } else if !cursor.eat(".") || cursor.name().is_none() {
                break;
            }
        }
        cursor.at
    }

    /// Whether there is a token at this position, and it is one of the words.
    pub(super) fn sees(&self, at: usize, words: &str) -> bool {
        self.cursor(at).sees(words)
    }

    /// The positions of all tokens that have this token's text, including its own.
    pub(super) fn namesakes(&self, token: usize) -> impl Iterator<Item = usize> {
        (0..self.tokens.len()).filter(move |at| self.tokens[*at].text == self.tokens[token].text)
    }

    /// The opening brackets that enclose a token, innermost first.
    pub(super) fn brackets_around(&self, token: usize) -> impl Iterator<Item = usize> {
        std::iter::successors(self.parents[token], |open| self.parents[*open])
    }

    pub(super) fn holes(&self, text: &Text) -> &[Hole] {
        self.code.holes_in(&text.range)
    }

    pub(super) fn cursor(&self, at: usize) -> Cursor<'_> {
        Cursor { tokens: &self.tokens, at }
    }

    pub(super) fn bytes(&self, tokens: &Range<usize>) -> Range<usize> {
        self.tokens[tokens.start].start..self.tokens[tokens.end - 1].end()
    }

    /// The items between the bracket at `open` and its partner.
    pub(super) fn arguments(&self, open: usize) -> Option<Vec<Span>> {
        let mut cursor = self.cursor(open);
        cursor.group().map(|group| cursor.items(group))
    }

    /// A string with its variables masked.
    pub(super) fn content(&self, text: &Text) -> &str {
        &self.code.text[text.range.clone()]
    }

    /// The program's text from the first of these tokens to the last.
    pub(super) fn written(&self, tokens: &Span) -> &'a str {
        &self.code.original[self.bytes(tokens)]
    }

    /// Masks the string that begins with the token `first`.
    fn text(&mut self, first: usize) -> Text {
        let (mut literals, mut at) = (Vec::<Literal>::new(), first);
        let is_literal =
            |program: &Self, at: usize| program.tokens.get(at).is_some_and(|token| token.kind == Kind::Text);
        let mut value: Option<Range<usize>> = None;
        let end = loop {
            let literal = Literal::of(&self.tokens[at], self.is_python);
            literal.mask(&mut self.code, self.is_python);
            if let Some(last) = literals.last() {
                let glue = last.content.end..literal.content.start;
                match value.take() {
                    Some(value) => self.code.cut(glue, variable(self.written(&value))),
                    None => self.code.fill(glue, FILLER),
                }
            }
            let (end, mut cursor) = (literal.content.end, self.cursor(at + 1));
            literals.push(literal);
            let adds = cursor.eat("+");
            if is_literal(self, cursor.at) && self.starts[cursor.at] == self.starts[at] {
                at = cursor.at;
                continue;
            }
            let Some(name) = cursor.name().filter(|_| adds) else {
                at += 1;
                break end;
            };
            cursor.at = self.operand_end(name.start);
            let operand = name.start..cursor.at;
            if cursor.eat("+") && is_literal(self, cursor.at) {
                (value, at) = (Some(operand), cursor.at);
                continue;
            }
            let bytes = self.bytes(&operand);
            self.code.cut(end..bytes.end, variable(self.written(&operand)));
            at = operand.end;
            break bytes.end;
        };
        let text = Text { tokens: first..at, range: literals[0].content.start..end, literals };
        self.mask_margins(&text);
        self.mask_formats(&text);
        if beginning(&self.code.text[text.range.clone()]).is_some() {
            self.code.mask_placeholders(text.range.clone());
        }
        text
    }

    fn mask_margins(&mut self, text: &Text) {
        if !self.is_python {
            let original = self.code.original;
            for line in original[text.range.clone()].split_inclusive('\n') {
                let margin = range_in(original, line.trim_start()).start;
                if margin < text.range.end
                    && self.code.text[margin..].starts_with('|')
                    && !self.code.text[margin..].starts_with("|| ")
                {
                    self.code.fill(margin..margin + 1, ' ');
                }
            }
        }
    }

    /// The arguments of a string's `format` or `%`, or of Java's `String.format`.
    pub(super) fn format_arguments(&self, text: &Text) -> Option<Format> {
        let first = text.tokens.start;
        let is_static = first > 1 && self.is_string_format(first - 2);
        let mut cursor = self.cursor(if is_static { first - 1 } else { text.tokens.end });
        cursor.eat(")");
        cursor.eat(". stripMargin");
        let is_operator = cursor.eat("%") && cursor.at < self.tokens.len();
        if !is_static && !is_operator && !cursor.eat(". format|formatted") {
            return None;
        }
        let start = cursor.at;
        let span = cursor.group().unwrap_or_else(|| start..self.operand_end(start));
        let arguments =
            cursor.items(span.clone()).into_iter().skip(usize::from(is_static)).filter(|item| !item.is_empty());
        Some(Format {
            arguments: arguments.collect(),
            end: span.end.max(cursor.at),
            is_percent: is_operator || !self.is_python,
        })
    }

    /// The variable that an argument of a format string passes.
    pub(super) fn argument_variable(&self, argument: &Span) -> String {
        let is_keyword = argument.len() > 2 && self.sees(argument.start + 1, "=");
        let value = argument.start + if is_keyword { 2 } else { 0 }..argument.end;
        match &self.tokens[value.clone()] {
            [literal] if literal.kind == Kind::Text => argument_name(literal),
            _ => variable(self.written(&value)).to_owned(),
        }
    }

    /// Masks the fields of a format string. Those with a name are masked in any string of Python, which may be filled later.
    fn mask_formats(&mut self, text: &Text) {
        let format = self.format_arguments(text);
        let field = match &format {
            Some(format) if format.is_percent => pattern!(r"%(%)|%\((\w+)\)[sd]|%()[\d.]*[sdfr]"),
            Some(_) => pattern!(r"\{([\w.]*)(?:[:!][^{}]*)?\}"),
            None if self.is_python => pattern!(r"\{([A-Za-z_]\w*)\}"),
            None => return,
        };
        let arguments = format.map(|format| format.arguments).unwrap_or_default();
        let mut in_order = arguments.iter();
        let content = self.code.text[text.range.clone()].to_owned();
        for (whole, [name]) in
            field.captures_iter(&content).map(|found| found.extract()).filter(|(whole, _)| *whole != "%%")
        {
            let argument = match name.parse::<usize>() {
                _ if name.is_empty() => in_order.next(),
                Ok(position) => arguments.get(position),
                Err(_) => arguments.iter().find(|item| self.cursor(item.start).eat(&format!("{name} ="))),
            };
            let name = argument.map_or_else(|| variable(name).to_owned(), |argument| self.argument_variable(argument));
            let start = text.range.start + range_in(&content, whole).start;
            self.code.cut(start..start + whole.len(), &name);
        }
    }
}
