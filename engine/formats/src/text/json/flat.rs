//! A quick reading of the lines that most JSON tables consist of: one object of numbers, plain strings, booleans and nulls.
//!
//! It refuses nothing and explains nothing: every other line goes to `serde_json` (`tree`), which is half as fast.

use std::borrow::Cow;

use super::tree::{Json, Members};
use crate::text::fields::near;

/// Members that there is room for at first.
const FIRST_MEMBERS: usize = 16;

/// The members of the object that `line` begins with, if it is of this kind, and the text behind the object.
pub(in crate::text) fn members_and_rest(line: &str) -> Option<(Members<'_>, &str)> {
    // Without a branch for each byte, so that it is done with vector instructions.
    if line.bytes().fold(false, |found, byte| found | (byte < b' ') | (byte == b'\\')) {
        return None;
    }
    let (mut rest, mut members) = (Rest { line, at: 0 }, Vec::with_capacity(FIRST_MEMBERS));
    rest.expect(b'{')?;
    loop {
        rest.expect(b'"')?;
        let key = rest.string()?;
        rest.expect(b':')?;
        members.push((Cow::Borrowed(key), rest.value()?));
        match rest.mark()? {
            b',' => {}
            b'}' => return Some((members, &line[rest.at..])),
            _ => return None,
        }
    }
}

/// A line without backslashes and control characters, and how much of it was read.
struct Rest<'a> {
    line: &'a str,
    at: usize,
}

impl<'a> Rest<'a> {
    #[inline(always)]
    fn peek(&self) -> Option<u8> {
        self.line.as_bytes().get(self.at).copied()
    }

    /// The next byte that is no space.
    #[inline(always)]
    fn mark(&mut self) -> Option<u8> {
        loop {
            let byte = self.peek()?;
            self.at += 1;
            if byte != b' ' {
                return Some(byte);
            }
        }
    }

    #[inline(always)]
    fn expect(&mut self, mark: u8) -> Option<()> {
        (self.mark()? == mark).then_some(())
    }

    /// A string whose opening quote was read.
    #[inline(always)]
    fn string(&mut self) -> Option<&'a str> {
        let (start, end) = (self.at, near(self.line.as_bytes(), self.at, b'"', b'"'));
        self.at = end + 1;
        self.line.get(start..end).filter(|_| end < self.line.len())
    }

    #[inline(always)]
    fn value(&mut self) -> Option<Json<'a>> {
        let (word, value) = match self.mark()? {
            b'"' => return Some(Json::Text(Cow::Borrowed(self.string()?))),
            b'n' => ("ull", Json::Null),
            b't' => ("rue", Json::Bool(true)),
            b'f' => ("alse", Json::Bool(false)),
            _ => {
                self.at -= 1;
                return self.number().map(Json::Number);
            }
        };
        let is_there = self.line.get(self.at..)?.starts_with(word);
        self.at += word.len();
        is_there.then_some(value)
    }

    /// A number without an exponent.
    #[inline(always)]
    fn number(&mut self) -> Option<&'a str> {
        let start = self.at;
        self.at += usize::from(self.peek()? == b'-');
        if self.peek()? == b'0' {
            self.at += 1
        } else {
            self.digits()?
        }
        if self.peek()? == b'.' {
            self.at += 1;
            self.digits()?;
        }
        self.line.get(start..self.at)
    }

    /// At least one digit.
    #[inline(always)]
    fn digits(&mut self) -> Option<()> {
        let start = self.at;
        while self.peek()?.is_ascii_digit() {
            self.at += 1;
        }
        (self.at > start).then_some(())
    }
}

#[cfg(test)]
mod tests {
    use super::super::tree::parse_any;
    use super::*;

    #[test]
    fn what_is_read_here_is_read_alike_by_serde_json() {
        let line = r#"{"a": -0.50,"é":"long enough, é}" ,"":null,"b":true,"c":false,"d":120} x"#;
        assert_eq!(members_and_rest(line).map(|(members, _)| members.len()), Some(6));
        let characters: Vec<char> = line.chars().collect();
        for at in 0..characters.len() {
            for other in ["", " ", "\t", "0", "7", "-", "+", ".", "e", "\"", "\\", ",", ":", "{", "}", "[", "é"] {
                let (before, rest): (String, _) = (characters[..at].iter().collect(), &characters[at..]);
                for after in [rest, &rest[1..], &[]] {
                    let changed = format!("{before}{other}{}", after.iter().collect::<String>());
                    if let Some((found, rest)) = members_and_rest(&changed) {
                        let parsed = parse_any(&changed).map(|(members, rest)| (members, rest.trim()));
                        assert_eq!(Ok((found, rest.trim())), parsed, "{changed}");
                    }
                }
            }
        }
    }
}
