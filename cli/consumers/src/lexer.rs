//! Splits SQL into tokens as Hive and Spark do, with their positions. Double quotes enclose strings, and a backslash escapes.

use std::ops::Range;

/// Stands for a byte that the engine never gets, such as the backslash of an escaped quote.
pub(crate) const FILLER: char = '\u{1}';

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Word,
    /// A name in backticks.
    Quoted,
    Text,
    Number,
    Symbol,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Token<'a> {
    pub(crate) kind: Kind,
    pub(crate) start: usize,
    pub(crate) text: &'a str,
}

/// Positions in a list of tokens.
pub(crate) type Span = Range<usize>;

const SYMBOLS: [&str; 10] = ["<=>", "<=", ">=", "<>", "!=", "==", "||", "->", "=>", "::"];

impl Token<'_> {
    pub(crate) fn end(&self) -> usize {
        self.start + self.text.len()
    }

    pub(crate) fn range(&self) -> Range<usize> {
        self.start..self.end()
    }

    /// Whether it is one of the keywords or symbols, which `|` separates.
    pub(crate) fn is(&self, words: &str) -> bool {
        is_any(self.text, words)
    }

    pub(crate) fn is_name(&self) -> bool {
        matches!(self.kind, Kind::Word | Kind::Quoted)
    }

    /// Whether it is this name, in any case and with or without backticks.
    pub(crate) fn names(&self, name: &str) -> bool {
        self.is_name() && self.content().eq_ignore_ascii_case(name)
    }

    /// Its text without the quotes of a string.
    pub(crate) fn unquoted(&self) -> &str {
        self.text.trim_matches(['"', '\''])
    }

    /// Its text without quotes.
    pub(crate) fn content(&self) -> String {
        match self.kind {
            Kind::Quoted => self.text[1..self.text.len() - 1].replace(FILLER, "").replace("``", "`"),
            Kind::Text => self.text[1..self.text.len() - 1].replace(FILLER, ""),
            _ => self.text.replace(FILLER, ""),
        }
    }
}

/// The tokens of `range`, or where a quote is not closed.
pub(crate) fn lex(text: &str, range: Range<usize>) -> Result<Vec<Token<'_>>, usize> {
    let (mut tokens, mut start) = (Vec::<Token<'_>>::new(), range.start);
    while let Some(first) = text[start..range.end].chars().next() {
        let rest = &text[start..range.end];
        let word = |from: usize| {
            let length = rest[from..].find(|c| ends_name(c) && c != FILLER);
            rest[..length.map_or(rest.len(), |length| from + length)].trim_end_matches(FILLER).len()
        };
        let (kind, length) = match first {
            _ if first.is_whitespace() || first == FILLER => (None, first.len_utf8()),
            '-' if rest.starts_with("--") => (None, rest.find(['\n', '\r']).unwrap_or(rest.len())),
            '/' if rest.starts_with("/*") && rest[2..].contains("*/") && !is_in_path(&tokens, start) => {
                (None, rest[2..].find("*/").unwrap_or(0) + 4)
            }
            '\'' | '"' => (Some(Kind::Text), quoted_length(rest).ok_or(start)?),
            '`' => (Some(Kind::Quoted), quoted_length(rest).ok_or(start)?),
            _ if !ends_name(first) => match number_length(rest) {
                length if length > 0 && word(length) == length => (Some(Kind::Number), length),
                _ => (Some(Kind::Word), word(0)),
            },
            '.' if number_length(rest) > 1
                && !tokens.last().is_some_and(|last| last.is_name() && last.end() == start) =>
            {
                (Some(Kind::Number), number_length(rest))
            }
            _ => (
                Some(Kind::Symbol),
                SYMBOLS.iter().find(|one| rest.starts_with(**one)).map_or(first.len_utf8(), |one| one.len()),
            ),
        };
        tokens.extend(kind.map(|kind| Token { kind, start, text: &rest[..length] }));
        start += length;
    }
    Ok(tokens)
}

/// Whether `/*` at `start` is a wildcard in a path without quotes, as in `dfs -rm /tmp/*`, and so begins no comment.
fn is_in_path(before: &[Token<'_>], mut start: usize) -> bool {
    let first = before.iter().rposition(|token| token.text == ";").map_or(0, |end| end + 1);
    let statement = &before[first..];
    let is_command = |words: &str| statement.first().is_some_and(|token| token.is(words));
    let follows_word = statement.last().is_some_and(|token| token.end() == start);
    if is_command("DFS|!") || follows_word && is_command("ADD|LIST|SET|SOURCE") {
        return true;
    }
    for token in statement.iter().rev() {
        if token.end() != start {
            break;
        }
        if token.text == "/" {
            return true;
        }
        start = token.start;
    }
    false
}

/// The position of the token that has the byte `at`.
pub(crate) fn token_at(tokens: &[Token<'_>], at: usize) -> Option<usize> {
    let position = tokens.partition_point(|token| token.end() <= at);
    (tokens.get(position)?.start <= at).then_some(position)
}

/// The bytes from the first token to the last. There must be at least one.
pub(crate) fn extent(tokens: &[Token<'_>]) -> Range<usize> {
    tokens[0].start..tokens[tokens.len() - 1].end()
}

fn quoted_length(text: &str) -> Option<usize> {
    let (bytes, mut at) = (text.as_bytes(), 1);
    loop {
        match *bytes.get(at)? {
            b'\\' if bytes[0] != b'`' => at += 2 + usize::from(bytes.get(at + 1) == Some(&(FILLER as u8))),
            b'`' if bytes[0] == b'`' && bytes.get(at + 1) == Some(&b'`') => at += 2,
            byte if byte == bytes[0] => return Some(at + 1),
            _ => at += 1,
        }
    }
}

/// The length of a number with its fraction, exponent and the suffix of its type.
fn number_length(text: &str) -> usize {
    let number = pattern!(r"(?i-u)^(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?(?:bd|[lsydf])?");
    number.find(text).map_or(0, |found| found.len())
}

/// Reads the tokens of one statement from left to right.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Cursor<'a> {
    pub(crate) tokens: &'a [Token<'a>],
    pub(crate) at: usize,
}

impl<'a> Cursor<'a> {
    pub(crate) fn new(tokens: &'a [Token<'a>]) -> Self {
        Self { tokens, at: 0 }
    }

    /// A cursor at the start of `span`, which sees nothing after it.
    pub(crate) fn within(tokens: &'a [Token<'a>], span: &Span) -> Self {
        Self { tokens: &tokens[..span.end], at: span.start }
    }

    pub(crate) fn sees(&self, words: &str) -> bool {
        self.tokens.get(self.at).is_some_and(|token| token.is(words))
    }

    /// Passes a phrase, whose words blanks separate, if it follows whole.
    pub(crate) fn eat(&mut self, phrase: &str) -> bool {
        let mut ahead = *self;
        let follows = phrase.split(' ').all(|words| {
            ahead.at += 1;
            self.tokens.get(ahead.at - 1).is_some_and(|token| token.is(words))
        });
        self.at = if follows { ahead.at } else { self.at };
        follows
    }

    /// Passes a name with its dots.
    pub(crate) fn name(&mut self) -> Option<Span> {
        let start = self.at;
        loop {
            self.tokens.get(self.at).filter(|token| token.is_name())?;
            self.at += 1;
            if !self.eat(".") {
                return Some(start..self.at);
            }
        }
    }

    /// Passes brackets, and gives what they enclose.
    pub(crate) fn group(&mut self) -> Option<Span> {
        if !self.sees("(") {
            return None;
        }
        let start = self.at + 1;
        let end = Self { at: start, ..*self }.find(")")?;
        self.at = end + 1;
        Some(start..end)
    }

    /// The next of `words` that is not within further brackets, nor a field's name.
    pub(crate) fn find(&self, words: &str) -> Option<usize> {
        let mut depth = 0_u32;
        for (at, token) in self.tokens.iter().enumerate().skip(self.at) {
            if depth == 0 && token.is(words) && !(token.is_name() && at > 0 && self.tokens[at - 1].is(".")) {
                return Some(at);
            }
            depth = match token.text {
                "(" | "[" => depth + 1,
                ")" | "]" => depth.checked_sub(1)?,
                _ => depth,
            };
        }
        None
    }

    /// The parts of `span` between its commas.
    pub(crate) fn items(&self, span: Span) -> Vec<Span> {
        let (mut items, mut at) = (Vec::new(), span.start);
        while at < span.end {
            let end = Self { tokens: &self.tokens[..span.end], at }.find(",").unwrap_or(span.end);
            items.push(at..end);
            at = end + 1;
        }
        items
    }
}

/// Whether a character cannot be part of an unquoted name.
pub(crate) fn ends_name(character: char) -> bool {
    !character.is_alphanumeric() && character != '_'
}

/// Whether one of the tokens is among `words`, which `|` separates.
pub(crate) fn has_token(tokens: &[Token<'_>], words: &str) -> bool {
    tokens.iter().any(|token| token.is(words))
}

/// Whether `text` is one of `words`, which `|` separates, in any case.
pub(crate) fn is_any(text: &str, words: &str) -> bool {
    words.as_bytes().split(|byte| *byte == b'|').any(|word| text.as_bytes().eq_ignore_ascii_case(word))
}
