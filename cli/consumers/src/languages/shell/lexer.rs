//! Splits a shell script into commands and words, with their quotes, variables and here-documents.

use std::ops::Range;

use itertools::Itertools;

use crate::code::{Code, Hole, braces_length};
use crate::lexer::{FILLER, ends_name};

/// Deepest nesting of command substitutions.
const MAX_DEPTH: usize = 50;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Quoting {
    Bare,
    Single,
    Double,
    /// A here-document whose variables the shell fills.
    Document,
    /// One with a quoted delimiter.
    Verbatim,
}

#[derive(Debug, Default)]
pub(super) struct Word {
    pub(super) range: Range<usize>,
    /// Its quoted parts, without the quotes.
    pub(super) quoted: Vec<(Range<usize>, Quoting)>,
    /// Quotes and backslashes, which the command does not get.
    removed: Vec<Range<usize>>,
    pub(super) holes: Vec<Hole>,
}

#[derive(Debug, Default)]
pub(super) struct Command {
    /// Its bytes, without here-documents.
    pub(super) range: Range<usize>,
    pub(super) words: Vec<Word>,
    /// The position of the command that reads its output.
    pub(super) piped_to: Option<usize>,
    /// Whether it is within a substitution, and whether that has backticks, which take one level of escapes.
    pub(super) is_captured: bool,
    pub(super) is_in_backticks: bool,
    /// Whether it is the pattern of a `case`, or the name of a function.
    pub(super) is_label: bool,
}

#[derive(Debug, Default)]
pub(super) struct Lexed {
    pub(super) commands: Vec<Command>,
    pub(super) comments: Vec<Range<usize>>,
}

impl Word {
    /// The file with this word as its command gets it.
    pub(super) fn masked<'a>(&self, code: &Code<'a>) -> Code<'a> {
        let mut code = code.clone();
        self.removed.iter().for_each(|range| code.fill(range.clone(), FILLER));
        self.holes.iter().for_each(|hole| code.cut(hole.range.clone(), &hole.name));
        code
    }

    /// Its value, with each variable as `${name}`.
    pub(super) fn template(&self, text: &str) -> String {
        let holes = self.holes.iter().map(|hole| (hole.range.clone(), hole.template()));
        let changes = self.removed.iter().map(|range| (range.clone(), String::new())).chain(holes);
        let mut template = String::new();
        let mut at = self.range.start;
        for (range, new) in changes.sorted_by_key(|(range, _)| range.start) {
            template.extend([&text[at..range.start], &new]);
            at = range.end;
        }
        template + &text[at..self.range.end]
    }

    pub(super) fn quoting_at(&self, at: usize) -> Quoting {
        self.quoted
            .iter()
            .find(|(range, _)| range.start <= at && at <= range.end)
            .map_or(Quoting::Bare, |(_, kind)| *kind)
    }
}

/// A here-document that begins after the current line.
struct Pending {
    command: usize,
    delimiter: String,
    quoting: Quoting,
}

#[derive(Default)]
struct Lexer<'a> {
    text: &'a str,
    at: usize,
    /// The characters that close the substitutions around `at`.
    closers: Vec<char>,
    pending: Vec<Pending>,
    lexed: Lexed,
}

/// The commands of `range`, unless a quote or a substitution is not closed.
pub(super) fn lex(text: &str, range: Range<usize>) -> Option<Lexed> {
    let mut lexer = Lexer { text: &text[..range.end], at: range.start, ..Lexer::default() };
    lexer.commands()?;
    Some(lexer.lexed)
}

impl<'a> Lexer<'a> {
    fn rest(&self) -> &'a str {
        &self.text[self.at..]
    }

    fn peek(&self) -> Option<char> {
        self.rest().chars().next()
    }

    fn line_length(&self) -> usize {
        self.rest().find('\n').unwrap_or(self.rest().len())
    }

    /// Reads up to the end of the text, or past that of the current substitution.
    fn commands(&mut self) -> Option<()> {
        let mut brackets = 0_usize;
        let mut writer: Option<usize> = None;
        loop {
            let command = self.command()?;
            if let Some(earlier) = writer.filter(|_| command.is_some()) {
                self.lexed.commands[earlier].piped_to = command;
                writer = None;
            }
            let Some(end) = self.peek() else { return self.closers.is_empty().then_some(()) };
            self.at += 1;
            match end {
                '\n' => self.documents()?,
                '|' if self.rest().starts_with('|') => self.at += 1,
                '|' => writer = command,
                ')' if brackets > 0 => brackets -= 1,
                _ if self.closers.last() == Some(&end) => return Some(()),
                '(' | ')' => {
                    brackets += usize::from(end == '(');
                    let is_label = end == ')' || self.rest().starts_with(')');
                    command.into_iter().for_each(|command| self.lexed.commands[command].is_label = is_label);
                }
                _ => {}
            }
        }
    }

    fn ends_command(&self, c: char) -> bool {
        let is_redirection = c == '&' && self.text[..self.at].ends_with('>');
        "\n;|&()".contains(c) && !is_redirection || self.closers.last() == Some(&c)
    }

    /// Reads words up to an operator, and gives the position of their command if there are any.
    fn command(&mut self) -> Option<Option<usize>> {
        let position = self.lexed.commands.len();
        self.lexed.commands.push(Command::default());
        let start = self.at;
        let mut end = start;
        let mut words = Vec::new();
        while let Some(first) = self.peek().filter(|c| !self.ends_command(*c)) {
            let rest = self.rest();
            if first == '#' {
                self.lexed.comments.push(self.at..self.at + self.line_length());
                self.at += self.line_length();
                continue;
            } else if rest.starts_with("\\\n") || rest.starts_with("\\\r\n") {
                self.at += self.line_length() + 1;
            } else if rest.starts_with("<<<") {
                self.at += 3;
            } else if let Some(found) = pattern!(r#"^<<-?[ \t]*(["'\\]?)([A-Za-z_!][\w!.-]*)["']?"#).captures(rest) {
                let quoting = if found[1].is_empty() { Quoting::Document } else { Quoting::Verbatim };
                self.pending.push(Pending { command: position, delimiter: found[2].to_owned(), quoting });
                self.at += found[0].len();
            } else if first.is_whitespace() || ['<', '>', '&', FILLER].contains(&first) {
                self.at += first.len_utf8();
            } else {
                words.push(self.word()?);
            }
            end = self.at;
        }
        let has_words = !words.is_empty();
        let command = &mut self.lexed.commands[position];
        command.range = start..end;
        command.words.splice(0..0, words);
        command.is_captured = !self.closers.is_empty();
        command.is_in_backticks = self.closers.contains(&'`');
        Some(has_words.then_some(position))
    }

    fn word(&mut self) -> Option<Word> {
        let start = self.at;
        let mut word = Word::default();
        while let Some(first) =
            self.peek().filter(|c| !c.is_whitespace() && !"<>".contains(*c) && !self.ends_command(*c))
        {
            if first != '"' && first != '\'' {
                self.character(&mut word, Quoting::Bare)?;
                continue;
            }
            let quoting = if first == '"' { Quoting::Double } else { Quoting::Single };
            self.at += 1;
            let content = self.at;
            while self.peek()? != first {
                self.character(&mut word, quoting)?;
            }
            word.quoted.push((content..self.at, quoting));
            word.removed.extend([content - 1..content, self.at..self.at + 1]);
            self.at += 1;
        }
        word.range = start..self.at;
        Some(word)
    }

    /// Passes one character, escape or expansion.
    fn character(&mut self, word: &mut Word, quoting: Quoting) -> Option<()> {
        let start = self.at;
        let first = self.peek()?;
        self.at += first.len_utf8();
        let rest = self.rest();
        let name = match first {
            _ if matches!(quoting, Quoting::Single | Quoting::Verbatim) => return Some(()),
            '\\' => {
                self.escape(word, quoting);
                return Some(());
            }
            '`' => self.substitution('`')?,
            '$' if rest.starts_with('(') => {
                self.at += 1;
                self.substitution(')')?
            }
            '$' if rest.starts_with('{') => {
                let length = braces_length(rest)?;
                self.at += length;
                let content = &rest[1..length - 1];
                if content.contains(ends_name) { "?" } else { content }
            }
            '$' => {
                let Some(name) = pattern!(r"^(?:[A-Za-z_][A-Za-z0-9_]*|[0-9@*#?$])").find(rest) else {
                    return Some(());
                };
                self.at += name.len();
                name.as_str()
            }
            _ => return Some(()),
        };
        word.holes.push(Hole { range: start..self.at, name: name.to_owned() });
        Some(())
    }

    /// Passes the character after a backslash, if that escapes it.
    fn escape(&mut self, word: &mut Word, quoting: Quoting) {
        let start = self.at - 1;
        let rest = self.rest().trim_start_matches([FILLER, '\r']);
        let is_escaped =
            |c: &char| quoting == Quoting::Bare || "$`\\\n".contains(*c) || *c == '"' && quoting == Quoting::Double;
        if let Some(next) = rest.chars().next().filter(is_escaped) {
            self.at = self.text.len() - rest.len() + next.len_utf8();
            word.removed.push(start..if next == '\n' { self.at } else { start + 1 });
        }
    }

    /// Reads the commands of a substitution, and gives the name of a value that is not known.
    fn substitution(&mut self, closer: char) -> Option<&'static str> {
        if self.closers.len() == MAX_DEPTH {
            return None;
        }
        self.closers.push(closer);
        self.commands()?;
        self.closers.pop();
        Some("?")
    }

    fn documents(&mut self) -> Option<()> {
        for Pending { command, delimiter, quoting } in std::mem::take(&mut self.pending) {
            let start = self.at;
            let lines = self.rest().split_inclusive('\n');
            let end = start
                + lines
                    .take_while(|line| line.trim().trim_end_matches(['`', ')']) != delimiter)
                    .map(str::len)
                    .sum::<usize>();
            let mut word = Word { range: start..end, quoted: vec![(start..end, quoting)], ..Word::default() };
            let whole = self.text;
            self.text = &whole[..end];
            while self.at < end {
                self.character(&mut word, quoting)?;
            }
            self.text = whole;
            self.at += self.rest().find(&delimiter).map_or(0, |at| at + delimiter.len());
            self.lexed.commands[command].words.push(word);
        }
        Some(())
    }
}
