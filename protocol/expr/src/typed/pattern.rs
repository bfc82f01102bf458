//! Regular expressions of Java's dialect, in the dialect of the crate `regex`.
//!
//! In: a pattern as Hive and Spark take it. Out: [`Pattern`]. Classes (`\d`, `.`, …) become the characters that Java has in them. What
//! needs backtracking (looking around, references to groups, possessive repetition) is refused by name.

use std::fmt::Write as _;

/// Characters that end a line for Java.
const LINE_ENDS: &str = r"\n\r\x{85}\x{2028}\x{2029}";

/// A pattern that is understood.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pattern {
    /// The same pattern for the crate `regex`.
    pub rust: String,
    /// Whether it has a `$`, which also matches before the last line's end. `rust` has the end of the text in its place.
    pub has_dollar: bool,
    /// Names of its groups, from the first.
    pub groups: Vec<Option<String>>,
}

/// A part of what takes the place of a match.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Replacement {
    /// These characters.
    Text(String),
    /// What a group has matched; 0 is the whole match.
    Group(usize),
}

#[derive(Debug, Clone, Copy, Default)]
struct Flags {
    any_case: bool,
    unicode_case: bool,
    dot_all: bool,
    comments: bool,
}

struct Reader<'a> {
    rest: &'a str,
    rust: String,
    has_dollar: bool,
    groups: Vec<Option<String>>,
    flags: Flags,
}

impl Pattern {
    /// Reads `pattern`.
    ///
    /// # Errors
    /// What in it is not supported, or no pattern for Java either.
    pub fn new(pattern: &str) -> Result<Self, String> {
        let mut reader = Reader {
            rest: pattern,
            rust: String::new(),
            has_dollar: false,
            groups: Vec::new(),
            flags: Flags::default(),
        };
        reader.alternatives()?;
        if !reader.rest.is_empty() {
            return Err("a `)` without its `(`".to_owned());
        }
        Ok(Self { rust: reader.rust, has_dollar: reader.has_dollar, groups: reader.groups })
    }

    /// Reads what takes the place of matches: `$1` and `${name}` are groups, a backslash makes the next character plain.
    ///
    /// # Errors
    /// It names a group that the pattern does not have.
    pub fn replacement(&self, text: &str) -> Result<Vec<Replacement>, String> {
        let mut pieces = Vec::new();
        let mut plain = String::new();
        let mut rest = text.chars().peekable();
        while let Some(c) = rest.next() {
            let group = match c {
                '\\' => {
                    plain.push(rest.next().ok_or("the replacement ends with a backslash")?);
                    continue;
                }
                '$' if rest.next_if_eq(&'{').is_some() => {
                    let name: String = rest.by_ref().take_while(|c| *c != '}').collect();
                    let found = self.groups.iter().position(|group| group.as_deref() == Some(name.as_str()));
                    found.ok_or_else(|| format!("the pattern has no group {name}"))? + 1
                }
                '$' => {
                    let digit = |c: char| c.to_digit(10).and_then(|digit| usize::try_from(digit).ok());
                    let mut group = rest
                        .next()
                        .and_then(digit)
                        .ok_or("`$` stands before no number; write `\\\\$` for the character")?;
                    if group > self.groups.len() {
                        return Err(format!("the pattern has no group {group}"));
                    }
                    // As many digits as there are groups for.
                    while let Some(longer) = rest.peek().copied().and_then(digit).map(|digit| group * 10 + digit)
                        && longer <= self.groups.len()
                    {
                        group = longer;
                        rest.next();
                    }
                    group
                }
                c => {
                    plain.push(c);
                    continue;
                }
            };
            if !plain.is_empty() {
                pieces.push(Replacement::Text(std::mem::take(&mut plain)));
            }
            pieces.push(Replacement::Group(group));
        }
        if !plain.is_empty() {
            pieces.push(Replacement::Text(plain));
        }
        Ok(pieces)
    }
}

fn unsupported(what: &str) -> String {
    format!("`{what}` is not supported")
}

/// A character as itself.
fn plain(c: char) -> String {
    if c.is_ascii_punctuation() || c.is_whitespace() || c.is_control() {
        format!("\\x{{{:x}}}", u32::from(c))
    } else {
        c.to_string()
    }
}

impl Reader<'_> {
    fn next(&mut self) -> Option<char> {
        let c = self.rest.chars().next()?;
        self.rest = &self.rest[c.len_utf8()..];
        Some(c)
    }

    fn take(&mut self, wanted: &str) -> bool {
        let found = self.rest.strip_prefix(wanted);
        self.rest = found.unwrap_or(self.rest);
        found.is_some()
    }

    /// Passes over what comments (`(?x)`) leave out.
    fn skip(&mut self) {
        while self.flags.comments {
            self.rest = self.rest.trim_start_matches(|c: char| c.is_ascii_whitespace() || c == '\u{b}');
            if !self.rest.starts_with('#') {
                return;
            }
            self.rest = self.rest.find('\n').map_or("", |end| &self.rest[end..]);
        }
    }

    /// Up to the end, or to the `)` of this group.
    fn alternatives(&mut self) -> Result<(), String> {
        let outside = self.flags;
        loop {
            self.skip();
            match self.rest.chars().next() {
                None | Some(')') => break,
                Some('|') => {
                    self.next();
                    self.rust.push('|');
                }
                Some(_) => {
                    let start = self.rust.len();
                    if self.atom()? {
                        self.repetition(start)?;
                    }
                }
            }
        }
        self.flags = outside;
        Ok(())
    }

    /// One thing that can be repeated; false for flags.
    fn atom(&mut self) -> Result<bool, String> {
        let c = self.next().ok_or("the pattern ends too early")?;
        match c {
            '(' => return self.group(),
            '[' => {
                let class = self.class()?;
                let folds = self.flags.any_case && self.flags.unicode_case;
                self.rust.push_str(&if folds { format!("(?i:{class})") } else { class });
            }
            '.' if self.flags.dot_all => self.rust.push_str("(?s:.)"),
            '.' => {
                let _ = write!(self.rust, "[^{LINE_ENDS}]");
            }
            '^' => self.rust.push_str(r"\A"),
            '$' => self.dollar(),
            '\\' => self.escape()?,
            '*' | '+' | '?' | '{' => return Err(format!("`{c}` repeats nothing")),
            c => self.literal(c),
        }
        Ok(true)
    }

    fn dollar(&mut self) {
        self.has_dollar = true;
        self.rust.push_str(r"\z");
    }

    fn literal(&mut self, c: char) {
        let text = match self.flags {
            Flags { any_case: true, unicode_case: true, .. } => format!("(?i:{})", plain(c)),
            Flags { any_case: true, .. } if c.is_ascii_alphabetic() => {
                format!("[{}{}]", c.to_ascii_lowercase(), c.to_ascii_uppercase())
            }
            _ => plain(c),
        };
        self.rust.push_str(&text);
    }

    fn group(&mut self) -> Result<bool, String> {
        if !self.take("?") {
            self.groups.push(None);
            self.rust.push('(');
        } else if self.take(":") {
            self.rust.push_str("(?:");
        } else if self.rest.starts_with("<=") || self.rest.starts_with("<!") {
            return Err(unsupported("(?<=…)"));
        } else if self.take("<") {
            let end = self.rest.find('>').ok_or("the name of a group has no end")?;
            let name = self.rest[..end].to_owned();
            if !name.starts_with(|c: char| c.is_ascii_alphabetic()) || !name.chars().all(|c| c.is_ascii_alphanumeric())
            {
                return Err(format!("`{name}` is not a name of a group"));
            }
            self.rest = &self.rest[end + 1..];
            self.groups.push(Some(name));
            self.rust.push('(');
        } else if let Some(c) = self.rest.chars().next().filter(|c| "=!>".contains(*c)) {
            return Err(unsupported(&format!("(?{c}…)")));
        } else {
            let outside = self.flags;
            if !self.change_flags()? {
                return Ok(false);
            }
            self.rust.push_str("(?:");
            self.alternatives()?;
            self.flags = outside;
            return self.close();
        }
        self.alternatives()?;
        self.close()
    }

    fn close(&mut self) -> Result<bool, String> {
        if !self.take(")") {
            return Err("a `(` without its `)`".to_owned());
        }
        self.rust.push(')');
        Ok(true)
    }

    /// `(?i)` for all that follows in this group: false; `(?i:…)`: true.
    fn change_flags(&mut self) -> Result<bool, String> {
        let mut on = true;
        loop {
            match self.next() {
                Some('-') => on = false,
                Some('i') => self.flags.any_case = on,
                Some('u') => self.flags.unicode_case = on,
                Some('s') => self.flags.dot_all = on,
                Some('x') => self.flags.comments = on,
                Some(')') => return Ok(false),
                Some(':') => return Ok(true),
                Some(c) => return Err(unsupported(&format!("(?{c})"))),
                None => return Err("a `(` without its `)`".to_owned()),
            }
        }
    }

    fn repetition(&mut self, start: usize) -> Result<(), String> {
        self.skip();
        let repetition = match self.rest.chars().next() {
            Some(c @ ('*' | '+' | '?')) => {
                self.next();
                c.to_string()
            }
            Some('{') => {
                let end = self.rest.find('}').ok_or("a `{` without its `}`")?;
                let counts = &self.rest[..=end];
                let valid = |part: &str| !part.is_empty() && part.bytes().all(|c| c.is_ascii_digit());
                let (least, most) = counts[1..end].split_once(',').unwrap_or((&counts[1..end], "0"));
                if !valid(least) || !(most.is_empty() || valid(most)) {
                    return Err(format!("`{counts}` is not a repetition"));
                }
                self.rest = &self.rest[end + 1..];
                counts.to_owned()
            }
            _ => return Ok(()),
        };
        if self.take("+") {
            return Err(unsupported(&format!("{repetition}+")));
        }
        // What was written for one character may be several.
        let repeated = format!("(?:{})", &self.rust[start..]);
        self.rust.replace_range(start.., &repeated);
        self.rust.push_str(&repetition);
        if self.take("?") {
            self.rust.push('?');
        }
        Ok(())
    }

    fn escape(&mut self) -> Result<(), String> {
        let c = self.next().ok_or("the pattern ends with a backslash")?;
        match c {
            'A' => self.rust.push_str(r"\A"),
            'z' => self.rust.push_str(r"\z"),
            'Z' => self.dollar(),
            'b' | 'B' => self.rust.extend(['\\', c]),
            'R' => {
                let _ = write!(self.rust, r"(?:\r\n|[{LINE_ENDS}\x0b\x0c])");
            }
            'Q' => {
                let end = self.rest.find(r"\E").unwrap_or(self.rest.len());
                let (quoted, rest) = self.rest.split_at(end);
                self.rest = rest.strip_prefix(r"\E").unwrap_or(rest);
                quoted.chars().for_each(|c| self.literal(c));
            }
            '1'..='9' | 'k' => return Err(unsupported(&format!("\\{c}"))),
            c => match self.set(c)? {
                Some(set) => {
                    let _ = write!(self.rust, "[{set}]");
                }
                None => {
                    let c = self.character(c)?;
                    self.literal(c);
                }
            },
        }
        Ok(())
    }

    /// The characters of an escape that stands for several, as they are written within a class.
    fn set(&mut self, c: char) -> Result<Option<String>, String> {
        let plain = match c.to_ascii_lowercase() {
            'd' => "0-9",
            'w' => "a-zA-Z0-9_",
            's' => r" \t\n\x0b\x0c\r",
            'h' => r" \t\x{a0}\x{1680}\x{180e}\x{2000}-\x{200a}\x{202f}\x{205f}\x{3000}",
            'v' => r"\n\x0b\x0c\r\x{85}\x{2028}\x{2029}",
            'p' => return self.property(c == 'P').map(Some),
            _ => return Ok(None),
        };
        Ok(Some(if c.is_ascii_uppercase() { format!("[^{plain}]") } else { plain.to_owned() }))
    }

    fn property(&mut self, negated: bool) -> Result<String, String> {
        let name = if self.take("{") {
            let end = self.rest.find('}').ok_or("a `{` without its `}`")?;
            let name = self.rest[..end].to_owned();
            self.rest = &self.rest[end + 1..];
            name
        } else {
            self.next().ok_or("the pattern ends too early")?.to_string()
        };
        let posix = match name.as_str() {
            "Lower" => "a-z",
            "Upper" => "A-Z",
            "ASCII" => r"\x00-\x7f",
            "Alpha" => "a-zA-Z",
            "Digit" => "0-9",
            "Alnum" => "a-zA-Z0-9",
            "Punct" => r"\x21-\x2f\x3a-\x40\x5b-\x60\x7b-\x7e",
            "Graph" => r"\x21-\x7e",
            "Print" => r"\x20-\x7e",
            "Blank" => r" \t",
            "Cntrl" => r"\x00-\x1f\x7f",
            "XDigit" => "0-9a-fA-F",
            "Space" => r" \t\n\x0b\x0c\r",
            _ => "",
        };
        let set = if !posix.is_empty() {
            posix.to_owned()
        } else if CATEGORIES.contains(&name.as_str()) {
            format!("\\p{{{name}}}")
        } else if let Some((_, property)) = PROPERTIES.iter().find(|(java, _)| *java == name) {
            format!("\\p{{{property}}}")
        } else {
            return Err(unsupported(&format!("\\p{{{name}}}")));
        };
        Ok(if negated { format!("[^{set}]") } else { set })
    }

    /// The character of an escape that stands for one.
    fn character(&mut self, c: char) -> Result<char, String> {
        let code = |digits: &str, radix: u32| {
            u32::from_str_radix(digits, radix).ok().and_then(char::from_u32).ok_or(format!("`\\{c}` has no character"))
        };
        Ok(match c {
            't' => '\t',
            'n' => '\n',
            'r' => '\r',
            'f' => '\u{c}',
            'a' => '\u{7}',
            'e' => '\u{1b}',
            'u' => code(self.first(4), 16)?,
            'x' if self.rest.starts_with('{') => {
                let end = self.rest.find('}').ok_or("a `{` without its `}`")?;
                let found = code(&self.rest[1..end], 16)?;
                self.rest = &self.rest[end + 1..];
                found
            }
            'x' => code(self.first(2), 16)?,
            c if c.is_ascii_alphanumeric() => return Err(unsupported(&format!("\\{c}"))),
            c => c,
        })
    }

    /// The next bytes, if there are so many.
    fn first(&mut self, count: usize) -> &str {
        let (first, rest) = self.rest.split_at_checked(count).unwrap_or(("", self.rest));
        self.rest = rest;
        first
    }

    /// A class, whose `[` has been read.
    fn class(&mut self) -> Result<String, String> {
        let negated = self.take("^");
        let mut class = String::from(if negated { "[^" } else { "[" });
        let mut first = true;
        let mut nested = false;
        loop {
            self.skip();
            let c = self.next().ok_or("a `[` without its `]`")?;
            match c {
                ']' if !first => break,
                '[' => {
                    nested = true;
                    class.push_str(&self.class()?);
                }
                '&' if self.take("&") => {
                    nested = true;
                    class.push_str("&&");
                }
                c => {
                    let low = match c {
                        '\\' => {
                            let escaped = self.next().ok_or("the pattern ends with a backslash")?;
                            if let Some(set) = self.set(escaped)? {
                                class.push_str(&set);
                                first = false;
                                continue;
                            }
                            if matches!(escaped, 'Q' | 'b' | 'B') {
                                return Err(unsupported(&format!("[\\{escaped}]")));
                            }
                            self.character(escaped)?
                        }
                        c => c,
                    };
                    let high = self.range_end()?.unwrap_or(low);
                    if high < low {
                        return Err(format!("{low}-{high} has no characters"));
                    }
                    class.push_str(&self.range(low, high));
                }
            }
            first = false;
        }
        if negated && nested {
            return Err(unsupported("[^…[…]]"));
        }
        class.push(']');
        Ok(class)
    }

    /// The character behind a `-` that makes a range.
    fn range_end(&mut self) -> Result<Option<char>, String> {
        let mut after = self.rest.chars();
        if after.next() != Some('-') || matches!(after.next(), None | Some(']' | '[')) {
            return Ok(None);
        }
        self.next();
        match self.next() {
            Some('\\') => {
                let escaped = self.next().ok_or("the pattern ends with a backslash")?;
                self.character(escaped).map(Some)
            }
            other => Ok(other),
        }
    }

    /// A range as it is written within a class, with the other case of letters where case does not matter.
    fn range(&self, low: char, high: char) -> String {
        let mut range = if low == high { plain(low) } else { format!("{}-{}", plain(low), plain(high)) };
        if self.flags.any_case && !self.flags.unicode_case {
            for c in ('a'..='z').chain('A'..='Z').filter(|c| (low..=high).contains(c)) {
                range.push(if c.is_ascii_lowercase() { c.to_ascii_uppercase() } else { c.to_ascii_lowercase() });
            }
        }
        range
    }
}

/// General categories of Unicode.
const CATEGORIES: &[&str] = &[
    "L", "Lu", "Ll", "Lt", "Lm", "Lo", "M", "Mn", "Mc", "Me", "N", "Nd", "Nl", "No", "P", "Pc", "Pd", "Ps", "Pe", "Pi",
    "Pf", "Po", "S", "Sm", "Sc", "Sk", "So", "Z", "Zs", "Zl", "Zp", "C", "Cc", "Cf",
];

/// Other properties, as Java and as the crate `regex` call them.
const PROPERTIES: &[(&str, &str)] = &[
    ("IsL", "L"),
    ("IsLu", "Lu"),
    ("IsLl", "Ll"),
    ("IsN", "N"),
    ("IsP", "P"),
    ("IsAlphabetic", "Alphabetic"),
    ("IsUppercase", "Uppercase"),
    ("IsLowercase", "Lowercase"),
    ("IsDigit", "Nd"),
    ("IsPunctuation", "P"),
    ("IsWhite_Space", "White_Space"),
    ("IsLatin", "Latin"),
    ("IsGreek", "Greek"),
    ("IsCyrillic", "Cyrillic"),
    ("IsArabic", "Arabic"),
    ("IsHebrew", "Hebrew"),
    ("IsHan", "Han"),
    ("IsHiragana", "Hiragana"),
    ("IsKatakana", "Katakana"),
    ("IsHangul", "Hangul"),
    ("IsThai", "Thai"),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_needs_backtracking_is_refused_by_name() {
        for (pattern, why) in [
            (r"(a)\1", r"`\1` is not supported"),
            ("a(?=b)", "`(?=…)` is not supported"),
            ("(?<!a)b", "`(?<=…)` is not supported"),
            ("a++", "`++` is not supported"),
            ("(?m)^a", "`(?m)` is not supported"),
            ("(a", "a `(` without its `)`"),
            ("a)", "a `)` without its `(`"),
            ("*a", "`*` repeats nothing"),
            ("a**", "`*` repeats nothing"),
            ("a{x}", "`{x}` is not a repetition"),
            (r"\p{InGreek}", r"`\p{InGreek}` is not supported"),
            ("[a", "a `[` without its `]`"),
        ] {
            assert_eq!(Pattern::new(pattern).unwrap_err(), why, "{pattern}");
        }
    }

    #[test]
    fn replacements_name_groups_as_in_java() {
        let pattern = Pattern::new("(a)(?<n>b)").unwrap();
        let text = |text: &str| Replacement::Text(text.to_owned());
        assert_eq!(
            pattern.replacement(r"$10\$x${n}$0"),
            Ok(vec![Replacement::Group(1), text("0$x"), Replacement::Group(2), Replacement::Group(0),])
        );
        for wrong in ["$", "$3", "$x", "${m}", "\\"] {
            assert!(pattern.replacement(wrong).is_err(), "{wrong}");
        }
    }
}
