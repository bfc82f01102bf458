//! Scripts and documents with their words told apart, for reading. Nothing is interpreted: whatever the text is, all of it is shown.

use maud::{Markup, html};

/// Words that SQL scripts are made of.
const SQL_WORDS: &str = " ADD ALL ALTER AND AS ASC BETWEEN BY CASE CAST COMMENT COUNT CREATE CROSS DELETE DESC DISTINCT DROP ELSE END EXCEPT \
EXISTS FALSE FROM GROUP HAVING IF IN INNER INSERT INTERSECT INTO IS JOIN LEFT LIKE LIMIT NOT NULL ON OR ORDER OUTER OVER PARTITION \
PARTITIONED PROPERTIES RIGHT ROW SELECT SET TABLE TBLPROPERTIES THEN TRUE UNION UNIQUE UPDATE USING VALUES VIEW WHEN WHERE WITH ";

/// What a piece of text is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Plain,
    Keyword,
    Text,
    Number,
    Comment,
}

/// An SQL script.
pub(crate) fn sql(text: &str) -> Markup {
    marked(&sql_pieces(text))
}

/// A YAML document.
pub(crate) fn yaml(text: &str) -> Markup {
    marked(&text.split_inclusive('\n').flat_map(yaml_line).collect::<Vec<_>>())
}

/// A JSON document.
pub(crate) fn json(text: &str) -> Markup {
    marked(&json_pieces(text))
}

fn marked(pieces: &[(Kind, &str)]) -> Markup {
    html! { @for (kind, text) in pieces {
        @match kind {
            Kind::Plain => { (text) }
            Kind::Keyword => { span.k { (text) } }
            Kind::Text => { span.s { (text) } }
            Kind::Number => { span.n { (text) } }
            Kind::Comment => { span.c { (text) } }
        }
    } }
}

fn sql_pieces(mut rest: &str) -> Vec<(Kind, &str)> {
    let mut pieces = Vec::new();
    while let Some(first) = rest.chars().next() {
        let is_word = |c: char| c.is_alphanumeric() || c == '_';
        let (kind, length) = if rest.starts_with("--") {
            (Kind::Comment, rest.find('\n').unwrap_or(rest.len()))
        } else if rest.starts_with("/*") {
            (Kind::Comment, rest.find("*/").map_or(rest.len(), |end| end + 2))
        } else if matches!(first, '\'' | '"' | '`') {
            (if first == '\'' { Kind::Text } else { Kind::Plain }, quoted(rest, first))
        } else if is_word(first) {
            let length = rest.find(|c| !is_word(c)).unwrap_or(rest.len());
            let word = format!(" {} ", rest[..length].to_uppercase());
            let kind = if first.is_ascii_digit() {
                Kind::Number
            } else if SQL_WORDS.contains(&word) {
                Kind::Keyword
            } else {
                Kind::Plain
            };
            (kind, length)
        } else {
            (
                Kind::Plain,
                rest.find(|c| is_word(c) || "'\"`-/".contains(c)).filter(|at| *at > 0).unwrap_or(first.len_utf8()),
            )
        };
        let (piece, after) = rest.split_at(length);
        pieces.push((kind, piece));
        rest = after;
    }
    pieces
}

/// The length of a quoted text, its quotes included; a doubled quote is part of it.
fn quoted(text: &str, quote: char) -> usize {
    let mut from = 1;
    while let Some(at) = text[from..].find(quote) {
        from += at + 1;
        if !text[from..].starts_with(quote) {
            return from;
        }
        from += 1;
    }
    text.len()
}

fn json_pieces(mut rest: &str) -> Vec<(Kind, &str)> {
    let mut pieces = Vec::new();
    while let Some(first) = rest.chars().next() {
        let (kind, length) = if first == '"' {
            let length = json_text(rest);
            // A name has a colon behind it.
            (if rest[length..].starts_with(':') { Kind::Keyword } else { Kind::Text }, length)
        } else if first.is_ascii_digit() || first == '-' {
            (Kind::Number, rest.find(|c: char| !c.is_ascii_alphanumeric() && !"+-.".contains(c)).unwrap_or(rest.len()))
        } else {
            let next = |c: char| c == '"' || c == '-' || c.is_ascii_digit();
            (Kind::Plain, rest.find(next).unwrap_or(rest.len()))
        };
        let (piece, after) = rest.split_at(length);
        pieces.push((kind, piece));
        rest = after;
    }
    pieces
}

/// The length of a JSON text, its quotes included.
fn json_text(text: &str) -> usize {
    let mut escaped = false;
    for (at, byte) in text.bytes().enumerate().skip(1) {
        match byte {
            _ if escaped => escaped = false,
            b'\\' => escaped = true,
            b'"' => return at + 1,
            _ => {}
        }
    }
    text.len()
}

fn yaml_line(line: &str) -> Vec<(Kind, &str)> {
    let start = line.len() - line.trim_start_matches([' ', '-']).len();
    let (indent, rest) = line.split_at(start);
    if rest.starts_with('#') {
        return vec![(Kind::Plain, indent), (Kind::Comment, rest)];
    }
    let is_key = |key: &str| !key.is_empty() && !key.contains(['{', '"', '\'', '[']);
    let (key, value) = match rest.find(':').filter(|at| is_key(&rest[..*at])) {
        Some(at) => rest.split_at(at),
        None => ("", rest),
    };
    let plain = value.trim_matches([':', ' ', '\n', '\r']);
    let kind = if plain.starts_with(['"', '\'']) {
        Kind::Text
    } else if !plain.is_empty() && plain.chars().all(|c| c.is_ascii_digit() || c == '.') {
        Kind::Number
    } else {
        Kind::Plain
    };
    vec![(Kind::Plain, indent), (Kind::Keyword, key), (kind, value)]
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn of(kind: Kind, text: &str) -> Vec<&str> {
        sql_pieces(text).into_iter().filter(|(one, _)| *one == kind).map(|(_, text)| text).collect()
    }

    #[test]
    fn words_texts_numbers_and_comments_are_told_apart() {
        let script = "-- a 'b\nSELECT \"from\", 'it''s' AS x, 12 FROM t /* select */ WHERE é = 'open";
        assert_eq!(of(Kind::Keyword, script), ["SELECT", "AS", "FROM", "WHERE"]);
        assert_eq!(of(Kind::Text, script), ["'it''s'", "'open"]);
        assert_eq!(
            (of(Kind::Number, script), of(Kind::Comment, script)),
            (vec!["12"], vec!["-- a 'b", "/* select */"])
        );
    }

    #[test]
    fn names_texts_and_numbers_of_a_document_are_told_apart() {
        let document = r#"{"a \"b": ["c:", -1.5e3, null]}"#;
        let kinds: Vec<(Kind, &str)> =
            json_pieces(document).into_iter().filter(|(kind, _)| *kind != Kind::Plain).collect();
        let wanted = [(Kind::Keyword, r#""a \"b""#), (Kind::Text, r#""c:""#), (Kind::Number, "-1.5e3")];
        assert_eq!(kinds, wanted);
    }

    #[test]
    fn markup_in_a_text_stays_text() {
        let shown = sql("SELECT '<script>'").into_string() + &yaml("a: \"<b>\"\n").into_string();
        assert!(!shown.contains("<script") && !shown.contains("<b>"), "{shown}");
    }

    proptest! {
        #[test]
        fn nothing_of_a_text_is_lost(text in "[ -~\\né'\"`/*:#-]{0,60}") {
            let sql: String = sql_pieces(&text).into_iter().map(|(_, piece)| piece).collect();
            let yaml: String = text.split_inclusive('\n').flat_map(yaml_line).map(|(_, piece)| piece).collect();
            let json: String = json_pieces(&text).into_iter().map(|(_, piece)| piece).collect();
            prop_assert_eq!((&sql, &yaml, &json), (&text, &text, &text));
        }
    }
}
