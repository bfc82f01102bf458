//! Makes Spark SQL safe to print, and keeps its meaning wherever SQL has an escape.

/// `text` without control characters in its strings and quoted names, so that only the statement's own line breaks remain.
/// Strings get escapes. A name has none, so it gets U+FFFD, and Spark does not find it.
#[must_use]
pub fn printable_script(text: &str, is_control: fn(char) -> bool) -> String {
    let mut safe = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(first) = rest.chars().next() {
        let through = |end: &str| rest.find(end).map_or(rest.len(), |at| at + end.len());
        let length = match first {
            '-' if rest.starts_with("--") => through("\n"),
            '/' if rest.starts_with("/*") => through("*/"),
            '\'' | '"' | '`' => quoted_length(rest, first),
            _ => first.len_utf8(),
        };
        let (token, after) = rest.split_at(length);
        for character in token.chars() {
            match first {
                '\'' | '"' if is_control(character) => safe.push_str(&format!("\\u{:04X}", u32::from(character))),
                '`' if is_control(character) => safe.push(char::REPLACEMENT_CHARACTER),
                _ => safe.push(character),
            }
        }
        rest = after;
    }
    safe
}

/// The length of the string or name that `text` begins with, including both quotes.
fn quoted_length(text: &str, quote: char) -> usize {
    let mut characters = text.char_indices().skip(1);
    while let Some((at, character)) = characters.next() {
        if character == quote {
            return at + 1;
        }
        if character == '\\' && quote != '`' {
            characters.next();
        }
    }
    text.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strings_keep_their_value_and_names_cannot_begin_a_line() {
        let script = "-- the table's rows\nSELECT `a``\n-- forged`, /* it's */\n  split(b, '\\'\u{1}\u{202e}');\n";
        let shown = "-- the table's rows\nSELECT `a``�-- forged`, /* it's */\n  split(b, '\\'\\u0001\\u202E');\n";
        assert_eq!(printable_script(script, |c| c.is_control() || c == '\u{202e}'), shown);
    }
}
