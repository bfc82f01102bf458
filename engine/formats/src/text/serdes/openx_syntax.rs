//! The JSON that OpenX's SerDe accepts and prints. It is laxer than the standard: single quotes, bare words, `=` and `;`.
//!
//! A number is kept as a string. A key may occur only once in an object.

use std::borrow::Cow;
use std::fmt::Write as _;

use hashbrown::HashSet;

use super::java_trim;
use crate::text::json::tree::{Json, MAX_DEPTH};

/// The value that `line` begins with, and the text after it, which the SerDe ignores. An error says what is wrong, and quotes no data.
pub(super) fn parse(line: &str, lower_keys: bool) -> Result<(Json<'_>, &str), String> {
    let mut tokens = OpenXTokens { rest: line, lower_keys };
    let value = tokens.value(0).map_err(|why| format!("{why} at byte {}", line.len() - tokens.rest.len()))?;
    Ok((value, tokens.rest))
}

struct OpenXTokens<'a> {
    rest: &'a str,
    lower_keys: bool,
}

impl<'a> OpenXTokens<'a> {
    /// Takes the next character after blanks, if it is one of `wanted`.
    fn accept(&mut self, wanted: &[char]) -> Option<char> {
        self.rest = self.rest.trim_start_matches(|c| c > '\0' && c <= ' ');
        let found = self.rest.chars().next().filter(|found| wanted.contains(found))?;
        self.rest = &self.rest[1..];
        Some(found)
    }

    fn value(&mut self, depth: usize) -> Result<Json<'a>, &'static str> {
        match self.accept(&['"', '\'', '{', '[']) {
            Some('{' | '[') if depth >= MAX_DEPTH => Err("it is nested too deep"),
            Some('{') => self.object(depth + 1),
            Some('[') => self.array(depth + 1),
            Some(quote) => self.string(quote).map(Json::Text),
            None => {
                let end = self.rest.find(|c| c < ' ' || ",:]}/\\\"[{;=#".contains(c)).unwrap_or(self.rest.len());
                let (word, rest) = self.rest.split_at(end);
                self.rest = rest;
                Ok(match java_trim(word) {
                    "" => return Err("a value is missing"),
                    word if word.eq_ignore_ascii_case("null") => Json::Null,
                    word if word.eq_ignore_ascii_case("true") => Json::Bool(true),
                    word if word.eq_ignore_ascii_case("false") => Json::Bool(false),
                    word => Json::Text(word.into()),
                })
            }
        }
    }

    fn object(&mut self, depth: usize) -> Result<Json<'a>, &'static str> {
        let (mut members, mut keys) = (Vec::new(), HashSet::new());
        while self.accept(&['}']).is_none() {
            let key = match self.value(depth)? {
                Json::Text(key) => key,
                other => printed(&other).into_owned().into(),
            };
            let key =
                if self.lower_keys && key.chars().any(char::is_uppercase) { key.to_lowercase().into() } else { key };
            if self.accept(&[':', '=']).ok_or("a colon is missing after a key")? == '=' {
                self.rest = self.rest.strip_prefix('>').unwrap_or(self.rest);
            }
            if !keys.insert(key.clone()) {
                return Err("an object has a key twice");
            }
            members.push((key, self.value(depth)?));
            if self.accept(&[',', ';', '}']).ok_or("an object is not closed")? == '}' {
                break;
            }
        }
        Ok(Json::Object(members))
    }

    fn array(&mut self, depth: usize) -> Result<Json<'a>, &'static str> {
        let mut items = Vec::new();
        while self.accept(&[']']).is_none() {
            if self.accept(&[',']).is_some() {
                items.push(Json::Null);
                continue;
            }
            items.push(self.value(depth)?);
            if self.accept(&[',', ';', ']']).ok_or("an array is not closed")? == ']' {
                break;
            }
        }
        Ok(Json::Array(items))
    }

    fn string(&mut self, quote: char) -> Result<Cow<'a, str>, &'static str> {
        // UTF-16, because an escape may be half of a character.
        let mut units: Vec<u16> = Vec::new();
        loop {
            let end = self.rest.find([quote, '\\', '\0']).ok_or("a string is not closed")?;
            let (plain, mark) = (&self.rest[..end], self.rest.as_bytes()[end]);
            self.rest = &self.rest[end + 1..];
            match mark {
                0 => return Err("a string is not closed"),
                b'\\' => units.extend(plain.encode_utf16()),
                _ if units.is_empty() => return Ok(plain.into()),
                _ => {
                    let all = char::decode_utf16(units.into_iter().chain(plain.encode_utf16()));
                    return Ok(all.map(|character| character.unwrap_or('?')).collect());
                }
            }
            let (escape, length): (&str, usize) = match self.rest.as_bytes().first() {
                Some(b'b') => ("\u{8}", 1),
                Some(b't') => ("\t", 1),
                Some(b'n') => ("\n", 1),
                Some(b'f') => ("\u{c}", 1),
                Some(b'r') => ("\r", 1),
                Some(b'"' | b'\'' | b'\\' | b'/') => (&self.rest[..1], 1),
                Some(b'u') => {
                    let unit = self.rest.get(1..5).and_then(|digits| u16::from_str_radix(digits, 16).ok());
                    units.push(unit.ok_or("an escape is not valid")?);
                    ("", 5)
                }
                // The SerDe accepts these two, and shows them so.
                Some(b'a') => ("\u{7}\ta", 1),
                Some(b'v') => ("\tv", 1),
                _ => return Err("an escape is not valid"),
            };
            units.extend(escape.encode_utf16());
            self.rest = &self.rest[length..];
        }
    }
}

/// A value as a string column shows it. Members come in the order of Java's `HashMap`, and numbers in quotes.
pub(super) fn printed<'a>(value: &'a Json<'_>) -> Cow<'a, str> {
    let part = |value: &Json<'_>| if let Json::Text(text) = value { quoted(text) } else { printed(value).into_owned() };
    match value {
        Json::Null => "null".into(),
        Json::Bool(flag) => flag.to_string().into(),
        Json::Number(digits) => (*digits).into(),
        Json::Text(text) => text.as_ref().into(),
        Json::Array(items) => format!("[{}]", items.iter().map(part).collect::<Vec<_>>().join(",")).into(),
        Json::Object(members) => {
            let buckets = (members.len() * 4).div_ceil(3).next_power_of_two().max(16);
            let mut members: Vec<_> = members.iter().collect();
            members.sort_by_key(|(key, _)| {
                let hash = key.encode_utf16().fold(0_u32, |hash, unit| hash.wrapping_mul(31).wrapping_add(unit.into()));
                (hash ^ (hash >> 16)) as usize % buckets
            });
            let members = members.iter().map(|(key, value)| format!("{}:{}", quoted(key), part(value)));
            format!("{{{}}}", members.collect::<Vec<_>>().join(",")).into()
        }
    }
}

fn quoted(text: &str) -> String {
    let mut quoted = String::from('"');
    for character in text.chars() {
        match character {
            '"' | '\\' => quoted.extend(['\\', character]),
            '/' if quoted.ends_with('<') => quoted.push_str("\\/"),
            '\u{8}' => quoted.push_str("\\b"),
            '\t' => quoted.push_str("\\t"),
            '\n' => quoted.push_str("\\n"),
            '\u{c}' => quoted.push_str("\\f"),
            '\r' => quoted.push_str("\\r"),
            '\0'..' ' | '\u{80}'..'\u{a0}' | '\u{2000}'..'\u{2100}' => {
                write!(quoted, "\\u{:04x}", u32::from(character)).expect("a string takes any text");
            }
            _ => quoted.push(character),
        }
    }
    quoted + "\""
}
