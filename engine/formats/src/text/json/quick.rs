//! Reads an ordinary object of JSON in one pass over its bytes, and keeps its numbers as they are written.
//!
//! It refuses nothing and explains nothing. An object that is invalid, spans lines or has an unpaired surrogate goes to `serde_json`
//! (`tree`), which scans each level of nesting again.

use std::borrow::Cow;

use super::tree::{Json, MAX_DEPTH, Members};

/// The room that a row and an array have at first.
const ROW_MEMBERS: usize = 16;
const ARRAY_ITEMS: usize = 8;

/// The members of the object that `text` begins with, and the text behind the object.
pub(in crate::text) fn members_and_rest(text: &str) -> Option<(Members<'_>, &str)> {
    let mut members = Members::new();
    refill(text, &mut members).map(|rest| (members, rest))
}

/// The same, over the `members` of an earlier object. Most rows are alike, so their nested values need no new memory.
pub(in crate::text) fn refill<'a>(text: &'a str, members: &mut Members<'a>) -> Option<&'a str> {
    Rest::<false> { text, at: 0 }.row(members)
}

/// The members of an object that fills `text`. It may span lines, and have `NaN`, `Infinity` and `-Infinity`, as Python writes them.
pub(in crate::text) fn members_with_nan(text: &str) -> Option<Members<'_>> {
    let mut members = Members::new();
    let rest = Rest::<true> { text, at: 0 }.row(&mut members)?;
    rest.trim_ascii().is_empty().then_some(members)
}

/// The position of the first quote, backslash or control character from `from` on.
#[inline(always)]
fn end_of_plain_text(text: &[u8], from: usize) -> Option<usize> {
    const EACH_BYTE: u64 = 0x0101_0101_0101_0101;
    // A borrow can mark a later byte wrongly, but only after a byte that is marked rightly.
    let below = |word: u64, limit: u64| word.wrapping_sub(EACH_BYTE * limit) & !word & (EACH_BYTE * 0x80);
    let equal = |word: u64, byte: u8| below(word ^ u64::from_le_bytes([byte; 8]), 1);
    let mut at = from;
    while let Some(word) = text.get(at..).and_then(<[u8]>::first_chunk) {
        let word = u64::from_le_bytes(*word);
        let found = equal(word, b'"') | equal(word, b'\\') | below(word, 0x20);
        if found != 0 {
            return Some(at + found.trailing_zeros() as usize / 8);
        }
        at += 8;
    }
    let length = text.get(at..)?.iter().position(|byte| matches!(byte, b'"' | b'\\' | ..0x20))?;
    Some(at + length)
}

/// A text, and how much of it was read. A `LENIENT` one may have line breaks, and numbers that are not finite.
struct Rest<'a, const LENIENT: bool> {
    text: &'a str,
    at: usize,
}

impl<'a, const LENIENT: bool> Rest<'a, LENIENT> {
    #[inline(always)]
    fn row(mut self, members: &mut Members<'a>) -> Option<&'a str> {
        self.expect(b'{')?;
        members.reserve(ROW_MEMBERS.saturating_sub(members.len()));
        self.members(0, members)?;
        self.text.get(self.at..)
    }

    #[inline(always)]
    fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.at).copied()
    }

    /// Takes the next byte that is no blank.
    #[inline(always)]
    fn mark(&mut self) -> Option<u8> {
        loop {
            let byte = self.peek()?;
            self.at += 1;
            let is_blank = matches!(byte, b' ' | b'\t') || LENIENT && matches!(byte, b'\n' | b'\r');
            if !is_blank {
                return Some(byte);
            }
        }
    }

    #[inline(always)]
    fn expect(&mut self, mark: u8) -> Option<()> {
        (self.mark()? == mark).then_some(())
    }

    /// Overwrites `members` with those of an object whose opening brace was read.
    fn members(&mut self, depth: usize, members: &mut Members<'a>) -> Option<()> {
        let mut count = 0;
        let mut mark = self.mark()?;
        while mark == b'"' {
            if count == members.len() {
                members.push((Cow::Borrowed(""), Json::Null));
            }
            let (key, value) = &mut members[count];
            count += 1;
            *key = self.string()?;
            self.expect(b':')?;
            let first = self.mark()?;
            self.value(first, depth, value)?;
            mark = self.mark()?;
            if mark != b',' {
                break;
            }
            mark = self.mark().filter(|next| *next == b'"')?;
        }
        if count < members.len() {
            members.truncate(count);
        }
        (mark == b'}').then_some(())
    }

    /// The same for an array.
    fn items(&mut self, depth: usize, items: &mut Vec<Json<'a>>) -> Option<()> {
        let mut count = 0;
        let mut mark = self.mark()?;
        while mark != b']' {
            if count == items.len() {
                items.reserve(ARRAY_ITEMS.saturating_sub(count));
                items.push(Json::Null);
            }
            self.value(mark, depth, &mut items[count])?;
            count += 1;
            mark = self.mark()?;
            if mark != b',' {
                break;
            }
            mark = self.mark().filter(|next| *next != b']')?;
        }
        items.truncate(count);
        (mark == b']').then_some(())
    }

    /// Overwrites `value` with one whose `first` byte was read, within a container at `depth`.
    #[inline(always)]
    fn value(&mut self, first: u8, depth: usize, value: &mut Json<'a>) -> Option<()> {
        let may_nest = depth + 1 < MAX_DEPTH;
        match (first, value) {
            (b'"', Json::Text(text)) => *text = self.string()?,
            (b'0'..=b'9', Json::Number(text)) => *text = self.number()?,
            (b'{', Json::Object(members)) if may_nest => self.members(depth + 1, members)?,
            (b'[', Json::Array(items)) if may_nest => self.items(depth + 1, items)?,
            (_, value) => *value = self.new_value(first, depth)?,
        }
        Some(())
    }

    #[inline(always)]
    fn new_value(&mut self, first: u8, depth: usize) -> Option<Json<'a>> {
        match first {
            b'"' => self.string().map(Json::Text),
            b'N' if LENIENT => self.word(b"aN").map(|()| Json::Number("NaN")),
            b'I' if LENIENT => self.word(b"nfinity").map(|()| Json::Number("Infinity")),
            b'-' if LENIENT && self.peek() == Some(b'I') => self.word(b"Infinity").map(|()| Json::Number("-Infinity")),
            b'-' | b'0'..=b'9' => self.number().map(Json::Number),
            b'{' if depth + 1 < MAX_DEPTH => {
                let mut members = Members::new();
                self.members(depth + 1, &mut members).map(|()| Json::Object(members))
            }
            b'[' if depth + 1 < MAX_DEPTH => {
                let mut items = Vec::new();
                self.items(depth + 1, &mut items).map(|()| Json::Array(items))
            }
            b'n' => self.word(b"ull").map(|()| Json::Null),
            b't' => self.word(b"rue").map(|()| Json::Bool(true)),
            b'f' => self.word(b"alse").map(|()| Json::Bool(false)),
            _ => None,
        }
    }

    #[inline(always)]
    fn word<const LENGTH: usize>(&mut self, rest: &[u8; LENGTH]) -> Option<()> {
        let found = self.text.as_bytes().get(self.at..)?.first_chunk::<LENGTH>()?;
        self.at += LENGTH;
        (found == rest).then_some(())
    }

    /// A string whose opening quote was read.
    #[inline(always)]
    fn string(&mut self) -> Option<Cow<'a, str>> {
        let (plain, end) = self.plain_text()?;
        if end == b'"' { Some(Cow::Borrowed(plain)) } else { self.escaped_string(plain, end).map(Cow::Owned) }
    }

    /// Takes a part of a string that needs no decoding, and the byte that ends this part.
    #[inline(always)]
    fn plain_text(&mut self) -> Option<(&'a str, u8)> {
        let end = end_of_plain_text(self.text.as_bytes(), self.at)?;
        let plain = self.text.get(self.at..end)?;
        self.at = end + 1;
        Some((plain, *self.text.as_bytes().get(end)?))
    }

    /// The whole of a string, given its first plain part.
    fn escaped_string(&mut self, plain: &str, mut end: u8) -> Option<String> {
        let mut string = String::with_capacity(plain.len() + 64);
        string.push_str(plain);
        while end == b'\\' {
            string.push(self.escape()?);
            let plain;
            (plain, end) = self.plain_text()?;
            string.push_str(plain);
        }
        (end == b'"').then_some(string)
    }

    /// The character of an escape whose backslash was read.
    fn escape(&mut self) -> Option<char> {
        let letter = self.peek()?;
        self.at += 1;
        match letter {
            b'"' | b'\\' | b'/' => Some(char::from(letter)),
            b'b' => Some('\u{8}'),
            b'f' => Some('\u{c}'),
            b'n' => Some('\n'),
            b'r' => Some('\r'),
            b't' => Some('\t'),
            b'u' => match self.code_unit()? {
                high @ 0xd800..0xdc00 => {
                    self.word(br"\u")?;
                    char::decode_utf16([high, self.code_unit()?]).next()?.ok()
                }
                unit => char::from_u32(unit.into()),
            },
            _ => None,
        }
    }

    fn code_unit(&mut self) -> Option<u16> {
        let digits = self.text.get(self.at..self.at + 4)?;
        self.at += 4;
        // The parser of numbers would accept a sign.
        u16::from_str_radix(digits, 16).ok().filter(|_| !digits.starts_with('+'))
    }

    /// A number whose first byte was read.
    #[inline(always)]
    fn number(&mut self) -> Option<&'a str> {
        let start = self.at - 1;
        self.at = start + usize::from(self.text.as_bytes()[start] == b'-');
        if self.peek()? == b'0' {
            self.at += 1;
        } else {
            self.digits()?;
        }
        if self.peek()? == b'.' {
            self.at += 1;
            self.digits()?;
        }
        if matches!(self.peek()?, b'e' | b'E') {
            self.at += 1;
            self.at += usize::from(matches!(self.peek()?, b'+' | b'-'));
            self.digits()?;
        }
        self.text.get(start..self.at)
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
    use skein_model::random::Random;

    use super::super::tree::parse_any;
    use super::*;

    const LINE: &str = r#"{"a": -0.50,"é":"long enough, é}" ,"":null,"b":[true,false, [], {}],"c\n":{"d":120,"e":[{"f":1E+3}]},"g":"\"\\\/\b\f\r\t\u00e9\ud83d\ude00!"} x"#;
    const EDITS: [&str; 24] = [
        "", " ", "\t", "\n", "\u{1}", "0", "7", "-", "+", ".", "e", "u", "\"", "\\", ",", ":", "{", "}", "[", "]", "é",
        "\u{7f}", r"\ud800", r"\udc00",
    ];

    /// Returns whether the line was read here.
    fn check(line: &str) -> bool {
        if let Some(found) = members_with_nan(line) {
            assert_eq!(Ok((found, "")), parse_any(line), "{line}");
        }
        let mut earlier = members_and_rest(LINE).unwrap().0;
        assert_eq!(refill(line, &mut earlier).map(|rest| (earlier, rest)), members_and_rest(line), "{line}");
        let Some((found, rest)) = members_and_rest(line) else { return false };
        assert!(!line[..line.len() - rest.len()].contains('\n'), "{line}");
        let parsed = parse_any(line).map(|(members, rest)| (members, rest.trim()));
        assert_eq!(Ok((found, rest.trim())), parsed, "{line}");
        true
    }

    #[test]
    fn what_is_read_here_is_read_alike_by_serde_json() {
        assert_eq!(members_and_rest(LINE).map(|(members, _)| members.len()), Some(6));
        let characters: Vec<char> = LINE.chars().collect();
        for at in 0..characters.len() {
            for other in EDITS {
                let (before, rest): (String, _) = (characters[..at].iter().collect(), &characters[at..]);
                for after in [rest, &rest[1..], &[]] {
                    let line = format!("{before}{other}{}", after.iter().collect::<String>());
                    check(&line);
                    check(line.trim_end_matches('x'));
                }
            }
        }
    }

    #[test]
    fn lines_with_several_random_edits_are_read_alike_too() {
        let mut random = Random(97);
        let mut read = 0;
        for _ in 0..20_000 {
            let mut characters: Vec<char> = LINE.chars().collect();
            for _ in 0..=random.below(3) {
                let at = random.below(characters.len() as u64) as usize;
                let removed = random.below(2) as usize;
                characters.splice(at..at + removed, EDITS[random.below(EDITS.len() as u64) as usize].chars());
            }
            read += usize::from(check(&String::from_iter(characters)));
        }
        assert!(read > 1_000, "{read}");
    }

    #[test]
    fn no_deeper_nesting_is_read_than_serde_json_allows() {
        let nested = |depth: usize| format!(r#"{{"a":{}1{}}}"#, "[".repeat(depth), "]".repeat(depth));
        let read: Vec<usize> = (0..2 * MAX_DEPTH).filter(|depth| check(&nested(*depth))).collect();
        assert_eq!(read, Vec::from_iter(0..MAX_DEPTH));
        assert!(!check(&nested(1_000_000)));
    }
}
