//! Properties as programs print them: `[field.delim=\u0001, escape.delim=\\]`, with Java's escapes for what is no plain letter.
//!
//! In: texts. Out: names and values. Not here: what they mean (`serdes`).

use super::Properties;

/// Properties whose value is one character.
const CHARACTERS: [&str; 10] = [
    "field.delim",
    "colelction.delim",
    "collection.delim",
    "mapkey.delim",
    "line.delim",
    "escape.delim",
    "serialization.format",
    "separatorChar",
    "quoteChar",
    "escapeChar",
];

/// Splits `[k=v, k=v]` and takes the escapes out. Values may be anything, a comma or `=` included: a pair starts only at the start
/// or after a comma and a space, with a name followed by `=`.
pub(super) fn pairs(text: &str) -> Properties {
    let inner = text.strip_prefix('[').and_then(|text| text.strip_suffix(']')).unwrap_or(text);
    let mut starts = Vec::new();
    let mut at = 0;
    while at < inner.len() {
        if name_length(&inner[at..]).is_some() {
            starts.push(at);
        }
        match inner[at..].find(", ") {
            Some(comma) => at += comma + 2,
            None => break,
        }
    }
    let mut properties = Properties::new();
    for (index, start) in starts.iter().enumerate() {
        let end = starts.get(index + 1).map_or(inner.len(), |next| next - 2);
        let length = name_length(&inner[*start..]).expect("a start has a name");
        properties.insert(inner[*start..start + length].to_owned(), without_escapes(&inner[start + length + 1..end]));
    }
    properties
}

/// Length of the property's name that `text` starts with, if `=` follows it.
fn name_length(text: &str) -> Option<usize> {
    let length = text.find(|c: char| !(c.is_ascii_alphanumeric() || "._-".contains(c)))?;
    (text.starts_with(|c: char| c.is_ascii_alphabetic()) && text[length..].starts_with('=')).then_some(length)
}

/// The value of a property that has a place of its own in a description. It stands for itself, but for a separator that is
/// written as an escape: no separator has several characters.
pub(super) fn single(name: &str, value: String) -> String {
    let whole = CHARACTERS.contains(&name) && escape(&value).is_some_and(|(_, length)| length == value.len());
    if whole { without_escapes(&value) } else { value }
}

/// `text` without its escapes. Some programs print values as they are: a backslash that begins no escape stands for itself, and
/// where a quote has none, nothing is an escape.
fn without_escapes(text: &str) -> String {
    let (mut plain, mut rest) = (String::with_capacity(text.len()), text);
    while let Some(next) = rest.chars().next() {
        if next == '"' {
            return text.to_owned();
        }
        let (character, length) = escape(rest).unwrap_or((next, next.len_utf8()));
        plain.push(character);
        rest = &rest[length..];
    }
    plain
}

/// The character that the escape at the start of `text` names, and the escape's length.
fn escape(text: &str) -> Option<(char, usize)> {
    let named = text.strip_prefix('\\')?;
    let number = |digits: &str, radix| char::from_u32(u32::from_str_radix(digits, radix).ok()?);
    let digits = |from: usize, to: usize, radix: u32| {
        named.get(from..to).filter(|digits| digits.chars().all(|digit| digit.is_digit(radix)))
    };
    Some(match named.chars().next()? {
        't' => ('\t', 2),
        'n' => ('\n', 2),
        'r' => ('\r', 2),
        'b' => ('\u{8}', 2),
        'f' => ('\u{c}', 2),
        quoted @ ('\\' | '"' | '\'' | '/') => (quoted, 2),
        'u' => (number(digits(1, 5, 16)?, 16)?, 6),
        // As statements of Hive have it.
        '0' | '1' => (number(digits(0, 3, 8)?, 8)?, 4),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(text: &str) -> Vec<(String, String)> {
        pairs(text).into_iter().collect()
    }

    fn pair(key: &str, value: &str) -> (String, String) {
        (key.to_owned(), value.to_owned())
    }

    #[test]
    fn values_of_printed_properties_may_be_commas() {
        let expected = [pair("escape.delim", "\\"), pair("field.delim", ","), pair("serialization.format", ",")];
        assert_eq!(of("[escape.delim=\\, serialization.format=,, field.delim=,]"), expected);
        assert_eq!(of("[serialization.format=1]"), [pair("serialization.format", "1")]);
        assert_eq!(of("[field.delim=\u{1}, serialization.format=\u{1}]")[0], pair("field.delim", "\u{1}"));
        assert_eq!(of("[field.delim==, x=]"), [pair("field.delim", "="), pair("x", "")]);
        assert_eq!(of("[field.delim= , a=b]"), [pair("a", "b"), pair("field.delim", " ")]);
        assert_eq!(of("[]"), []);
    }

    #[test]
    fn escapes_name_characters_and_other_backslashes_stay() {
        let table = [
            (r"\u0001", "\u{1}"),
            (r"\u001F", "\u{1f}"),
            (r"\001", "\u{1}"),
            (r"\t", "\t"),
            (r"\\", r"\"),
            (r"\\N", r"\N"),
            (r"\N", r"\N"),
            (r"\", r"\"),
            (r#"\""#, "\""),
            (r"\u00", r"\u00"),
            (r"\00", r"\00"),
            (r"a\\\tb", "a\\\tb"),
            ("é\\u00e9", "éé"),
            (r#"{"doc": "a\"b\n"}"#, r#"{"doc": "a\"b\n"}"#),
            (r#"{\"doc\": \"a\\\"b\"}"#, r#"{"doc": "a\"b"}"#),
        ];
        for (printed, plain) in table {
            assert_eq!(of(&format!("[x={printed}, y=1]"))[0].1, plain, "{printed}");
        }
    }

    #[test]
    fn an_objects_values_stand_for_themselves_but_for_separators() {
        let table = [
            ("field.delim", r"\u0001", "\u{1}"),
            ("quoteChar", r"\t", "\t"),
            ("escape.delim", r"\", r"\"),
            ("field.delim", "||", "||"),
            ("serialization.null.format", r"\t", r"\t"),
        ];
        for (name, value, expected) in table {
            assert_eq!(single(name, value.to_owned()), expected, "{name}={value}");
        }
    }
}
