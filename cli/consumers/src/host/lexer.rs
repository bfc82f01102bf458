//! Splits Python, Scala and Java into names, symbols and strings, and masks each string down to the SQL that it may hold.

use std::ops::Range;

use crate::code::{Code, FILLER};
use crate::sql::lexer::{Cursor, Kind, Token};

/// One literal.
#[derive(Debug, Clone)]
pub(super) struct Literal {
    pub(super) content: Range<usize>,
    quote: char,
    is_triple: bool,
    is_raw: bool,
    interpolates: bool,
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
pub(super) struct Program<'a> {
    pub(super) is_python: bool,
    pub(super) tokens: Vec<Token<'a>>,
    /// For each token, the first one of its statement, as far as lines and brackets tell.
    pub(super) starts: Vec<usize>,
    pub(super) texts: Vec<Text>,
    pub(super) code: Code<'a>,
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
        let sql = if self.is_triple {
            sql.to_owned()
        } else {
            sql.replace("(\n", "(").replace("\n)", ")").replace('\n', " ")
        };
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
                    let name = 1 + rest[1..].find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(rest.len() - 1);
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

/// The variable of an expression such as `self.table`.
pub(super) fn variable(expression: &str) -> &str {
    let is_path = expression.chars().all(|c| c.is_alphanumeric() || c == '_' || c == '.');
    if is_path { expression.rsplit('.').next().unwrap_or(expression) } else { expression }
}

/// The length up to the brace that closes the first one.
fn braces_length(text: &str) -> Option<usize> {
    let mut depth = 0;
    let closes = |c: char| {
        depth += i32::from(c == '{') - i32::from(c == '}');
        c == '}' && depth == 0
    };
    text.find(closes).map(|end| end + 1)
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

fn lex(text: &str, is_python: bool) -> Result<(Vec<Token<'_>>, Vec<usize>), usize> {
    let (mut tokens, mut starts, mut start) = (Vec::<Token<'_>>::new(), Vec::new(), 0);
    // For each open bracket: whether it holds statements, and the statement that it interrupts.
    let (mut brackets, mut statement, mut is_new_line) = (Vec::new(), 0, true);
    while let Some(first) = text[start..].chars().next() {
        let rest = &text[start..];
        let word = rest.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(rest.len());
        let is_prefix = rest[word..].starts_with('"') || (is_python && rest[word..].starts_with('\''));
        let (kind, length) = match first {
            '\\' if rest[1..].starts_with(['\r', '\n']) => (None, rest.find('\n').map_or(2, |end| end + 1)),
            _ if first.is_whitespace() || first == '\u{feff}' => (None, first.len_utf8()),
            _ if rest.starts_with(if is_python { "#" } else { "//" }) => (None, rest.find('\n').unwrap_or(rest.len())),
            '/' if !is_python && rest.starts_with("/*") => (None, rest[2..].find("*/").ok_or(start)? + 4),
            _ if is_prefix && (!is_python || rest[..word].chars().all(|c| "rRbBuUfF".contains(c))) => {
                (Some(Kind::Text), word + literal_length(&rest[word..], is_python, word > 0).ok_or(start)?)
            }
            '\'' if rest[1..].starts_with('\\') => {
                (Some(Kind::Number), rest.get(3..).and_then(|rest| rest.find('\'')).ok_or(start)? + 4)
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
                && brackets.last().is_none_or(|(holds_statements, _)| *holds_statements)
            {
                statement = tokens.len();
            }
            match &rest[..length] {
                "(" | "[" | "{" => brackets.push((!is_python && first == '{', statement)),
                ")" | "]" | "}" => statement = brackets.pop().map_or(statement, |(_, outer)| outer),
                _ => {}
            }
            tokens.push(Token { kind, start, text: &rest[..length] });
            starts.push(statement);
        }
        is_new_line |= first == '\n';
        start += length;
    }
    Ok((tokens, starts))
}

impl<'a> Program<'a> {
    /// Fails with the place of a string or comment that is not closed.
    pub(super) fn of(original: &'a str, is_python: bool) -> Result<Self, usize> {
        let (tokens, starts) = lex(original, is_python)?;
        let mut program = Self { is_python, tokens, starts, texts: Vec::new(), code: Code::new(original) };
        let mut at = 0;
        while let Some(found) = program.tokens[at..].iter().position(|token| token.kind == Kind::Text) {
            let text = program.text(at + found);
            at = text.tokens.end;
            program.texts.push(text);
        }
        Ok(program)
    }

    pub(super) fn cursor(&self, at: usize) -> Cursor<'_> {
        Cursor { tokens: &self.tokens, at }
    }

    pub(super) fn bytes(&self, tokens: &Range<usize>) -> Range<usize> {
        self.tokens[tokens.start].start..self.tokens[tokens.end - 1].end()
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
                    Some(value) => self.code.cut(glue, variable(&self.code.original[self.bytes(&value)])),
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
            while cursor.group().is_some() || (cursor.eat(".") && cursor.name().is_some()) {}
            let operand = name.start..cursor.at;
            if cursor.eat("+") && is_literal(self, cursor.at) {
                (value, at) = (Some(operand), cursor.at);
                continue;
            }
            let bytes = self.bytes(&operand);
            self.code.cut(end..bytes.end, variable(&self.code.original[bytes.clone()]));
            at = operand.end;
            break bytes.end;
        };
        let text = Text { tokens: first..at, range: literals[0].content.start..end, literals };
        if self.is_python {
            self.mask_formats(&text)
        } else {
            self.mask_margins(&text)
        }
        text
    }

    fn mask_margins(&mut self, text: &Text) {
        if self.cursor(text.tokens.end).eat(". stripMargin") {
            let (original, mut at) = (self.code.original, text.range.start);
            for line in original[text.range.clone()].split_inclusive('\n') {
                let margin = at + line.len() - line.trim_start().len();
                if self.code.text[margin..].starts_with('|') {
                    self.code.fill(margin..margin + 1, ' ');
                }
                at += line.len();
            }
        }
    }

    /// Masks the fields of `str.format` and of the operator `%`.
    fn mask_formats(&mut self, text: &Text) {
        let mut cursor = self.cursor(text.tokens.end);
        cursor.eat(")");
        let (is_percent, is_format) = (cursor.eat("%"), cursor.eat(". format"));
        let given = cursor.group().or_else(|| cursor.name()).filter(|_| is_percent || is_format);
        let given: Vec<_> =
            given.into_iter().flat_map(|span| cursor.items(span)).filter(|item| !item.is_empty()).collect();
        let given: Vec<&str> = given.iter().map(|item| variable(&self.code.original[self.bytes(item)])).collect();
        let (mut at, mut position) = (text.range.start, 0);
        while let Some(found) = self.code.text[at..text.range.end].find(if is_percent { '%' } else { '{' }) {
            at += found;
            let rest = &self.code.text[at..text.range.end];
            let (length, name) = match rest.as_bytes() {
                [b'%', b's' | b'd', ..] => (2, ""),
                [b'%', b'(', ..] => rest.find(")s").or(rest.find(")d")).map_or((0, ""), |end| (end + 2, &rest[2..end])),
                [b'{', ..] => rest.find('}').map_or((0, ""), |end| (end + 1, &rest[1..end])),
                _ => (0, ""),
            };
            let is_name = name.chars().all(|c| c.is_alphanumeric() || c == '_');
            let ordinal = if name.is_empty() { Some(position) } else { name.parse::<usize>().ok() };
            if length == 0 || !is_name || (ordinal.is_some() && !is_percent && !is_format) {
                at += 1 + usize::from(rest.starts_with("%%"));
                continue;
            }
            let name = ordinal.map_or(name, |ordinal| given.get(ordinal).copied().unwrap_or("?")).to_owned();
            self.code.cut(at..at + length, &name);
            (at, position) = (at + length, position + 1);
        }
    }
}
