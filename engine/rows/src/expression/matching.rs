//! Patterns: `like`, and regular expressions of Java's dialect.

use regex::{Captures, Regex, RegexBuilder};
use skein_expr::typed::pattern::{Pattern, Replacement};
use skein_model::shown::value_like;

use super::values::Why;

/// Memory that a compiled pattern may take. Java has no limit; nobody's pattern comes near.
const MOST_BYTES: usize = 16 << 20;

/// A compiled regular expression.
#[derive(Debug)]
pub(super) struct Matcher {
    pattern: Pattern,
    regex: Regex,
    /// No pattern at all, which Hive finds nowhere.
    is_empty: bool,
}

/// A text without the end of its last line, if it has one.
fn without_line_end(text: &str) -> Option<&str> {
    text.strip_suffix("\r\n").or_else(|| text.strip_suffix(['\n', '\r', '\u{85}', '\u{2028}', '\u{2029}']))
}

impl Matcher {
    pub(super) fn new(text: &str) -> Result<Self, Why> {
        let pattern = Pattern::new(text)?;
        let regex = RegexBuilder::new(&pattern.rust).size_limit(MOST_BYTES).build();
        let regex = regex.map_err(|error| error.to_string())?;
        Ok(Self { pattern, regex, is_empty: text.is_empty() })
    }

    pub(super) fn has_match(&self, text: &str) -> bool {
        // A `$` stands before the last line's end as well.
        let shorter = || without_line_end(text).filter(|_| self.pattern.has_dollar);
        !self.is_empty && (self.regex.is_match(text) || shorter().is_some_and(|text| self.regex.is_match(text)))
    }

    /// The first match that begins at `from` or behind it.
    fn find<'t>(&self, text: &'t str, from: usize) -> Option<Captures<'t>> {
        let found = self.regex.captures_at(text, from);
        let shorter = without_line_end(text).filter(|text| self.pattern.has_dollar && from <= text.len());
        let before = shorter.and_then(|text| self.regex.captures_at(text, from));
        let start = |captures: &Captures<'_>| captures.get_match().start();
        match (found, before) {
            (Some(one), Some(other)) => Some(if start(&other) < start(&one) { other } else { one }),
            (one, other) => one.or(other),
        }
    }

    /// Shows all matches to `see`, as Java finds them: an empty one may follow another at once.
    fn each<'t>(&self, text: &'t str, mut see: impl FnMut(&Captures<'t>)) {
        let mut from = 0;
        while let Some(captures) = self.find(text, from) {
            see(&captures);
            let found = captures.get_match();
            from = found.end();
            if found.is_empty() {
                let Some(next) = text[from..].chars().next() else { return };
                from += next.len_utf8();
            }
        }
    }

    /// A group of the first match: the empty string without a match, and none if the group took no part in it.
    pub(super) fn extract<'t>(&self, text: &'t str, group: usize) -> Option<&'t str> {
        self.find(text, 0).map_or(Some(""), |captures| captures.get(group).map(|group| group.as_str()))
    }

    /// Shows the parts between matches to `see`. As in Java, an empty match at the start makes no part.
    pub(super) fn split<'t>(&self, text: &'t str, mut see: impl FnMut(&'t str)) {
        let mut from = 0;
        self.each(text, |captures| {
            let found = captures.get_match();
            if found.end() > 0 {
                see(&text[from..found.start()]);
                from = found.end();
            }
        });
        see(&text[from..]);
    }

    pub(super) fn count(&self, text: &str) -> i64 {
        let mut count = 0;
        self.each(text, |_| count += 1);
        count
    }

    pub(super) fn replacement(&self, text: &str) -> Result<Vec<Replacement>, Why> {
        // The planner has explained the faults of a constant, so this one comes from a column.
        self.pattern.replacement(text).map_err(|_| format!("{} is not a valid replacement", value_like(text)))
    }

    pub(super) fn replace(&self, text: &str, by: &[Replacement]) -> String {
        let mut replaced = String::with_capacity(text.len());
        let mut copied = 0;
        self.each(text, |captures| {
            let found = captures.get_match();
            replaced.push_str(&text[copied..found.start()]);
            copied = found.end();
            for piece in by {
                replaced.push_str(match piece {
                    Replacement::Text(text) => text,
                    Replacement::Group(group) => captures.get(*group).map_or("", |group| group.as_str()),
                });
            }
        });
        replaced.push_str(&text[copied..]);
        replaced
    }
}

/// A part of a pattern of `like`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Like {
    Character(char),
    AnyCharacter,
    AnyText,
}

/// Reads a pattern of `like`: a backslash makes `%` and `_` plain, and is plain itself before all else.
pub(super) fn like_pattern(pattern: &str) -> Vec<Like> {
    let mut parts = Vec::new();
    let mut chars = pattern.chars().peekable();
    while let Some(c) = chars.next() {
        parts.push(match c {
            '\\' => Like::Character(chars.next_if(|next| matches!(next, '%' | '_')).unwrap_or(c)),
            '%' => Like::AnyText,
            '_' => Like::AnyCharacter,
            c => Like::Character(c),
        });
    }
    parts
}

pub(super) fn is_like(text: &str, pattern: &[Like]) -> bool {
    let (mut rest, mut at) = (text, 0);
    // Where the last `%` stands, and the text behind what it has taken so far.
    let mut last: Option<(usize, &str)> = None;
    loop {
        let mut after = rest.chars();
        let next = after.next();
        match pattern.get(at) {
            Some(Like::AnyText) => {
                last = Some((at, rest));
                at += 1;
                continue;
            }
            Some(Like::Character(c)) if next == Some(*c) => {}
            Some(Like::AnyCharacter) if next.is_some() => {}
            None if next.is_none() => return true,
            _ => {
                // The last `%` takes one character more.
                let Some((place, taken)) = last else { return false };
                let mut behind = taken.chars();
                if behind.next().is_none() {
                    return false;
                }
                last = Some((place, behind.as_str()));
                (rest, at) = (behind.as_str(), place + 1);
                continue;
            }
        }
        (rest, at) = (after.as_str(), at + 1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn like_takes_any_text_for_percent() {
        for (text, pattern, like) in [
            ("abcabd", "%ab_", true),
            ("abcabd", "a%b%d", true),
            ("abcabd", "a%c", false),
            ("", "%", true),
            ("", "", true),
            ("", "_", false),
            ("a\nc", "a_c", true),
            ("a%", r"a\%", true),
            ("ab", r"a\%", false),
            (r"a\b", r"a\b", true),
            ("𝄞", "_", true),
        ] {
            assert_eq!(is_like(text, &like_pattern(pattern)), like, "{text:?} like {pattern:?}");
        }
    }

    #[test]
    fn matches_are_those_of_java() {
        let replaced = |text: &str, pattern: &str, by: &str| {
            let matcher = Matcher::new(pattern).unwrap();
            matcher.replace(text, &matcher.replacement(by).unwrap())
        };
        assert_eq!(replaced("aaa", "a*", "-"), "--");
        assert_eq!(replaced("abc", "x*", "-"), "-a-b-c-");
        assert_eq!(replaced("a1b22", r"\d", "x"), "axbxx");
        assert_eq!(replaced("abc", "(b)", "[$10]"), "a[b0]c");
        assert_eq!(replaced("ab\n", "b$", "x"), "ax\n");
        let found = |text: &str, pattern: &str| Matcher::new(pattern).unwrap().has_match(text);
        for (text, pattern) in [
            ("a\n", "^a$"),
            ("a1", r"\d"),
            ("aBc", "(?i)abC"),
            ("É", "(?iu)é"),
            ("a.b", r"a\.b"),
            ("a.b", r"\Qa.b\E"),
            ("x-1", r"[\w&&[^a-w]]-[\d]"),
            ("]", "[]]"),
            ("ab", "(?x) a b # both"),
        ] {
            assert!(found(text, pattern), "{text:?} has no {pattern:?}");
        }
        for (text, pattern) in [
            ("a٣", r"\d"),
            ("é", r"\w"),
            ("a\rb", "a.b"),
            ("é", "(?i)É"),
            ("foo", "[[:alpha:]]"),
            ("abc", ""),
            ("\u{212a}", "(?i)k"),
        ] {
            assert!(!found(text, pattern), "{text:?} has {pattern:?}");
        }
    }
}
