//! Releases up to 0.6 quoted values of tables in their messages.

/// A message with one of these has values in double quotes.
const QUOTING: [&str; 6] = [
    " cannot be cast to ",
    " cannot become ",
    ", for instance \"",
    " is read in different ways",
    "the replacement \"",
    "the pattern \"",
];
/// After one of these, values can be anywhere: in bounds, and in the words of Arrow or of a server.
const BEFORE_VALUES: [&str; 5] =
    ["least value: expected ", "greatest value: expected ", "Cast error: ", "Parser error: ", "refuses a query: "];

/// Replaces each value in a message with its `form`.
pub fn replace_values(message: &mut String, form: fn(&str) -> String) {
    if QUOTING.iter().any(|words| message.contains(words)) {
        *message = quotes_as_forms(message, form);
    }
    if let Some(start) = BEFORE_VALUES.iter().filter_map(|words| Some(message.find(words)? + words.len())).min() {
        let rest = message.split_off(start);
        *message += &form(&rest);
    }
}

fn quotes_as_forms(message: &str, form: fn(&str) -> String) -> String {
    let mut shown = String::new();
    let mut is_inside = false;
    let mut is_escaped = false;
    for character in message.chars() {
        is_inside ^= character == '"' && !is_escaped;
        is_escaped = character == '\\' && !is_escaped;
        if is_inside {
            shown += &form(character.encode_utf8(&mut [0; 4]));
        } else {
            shown.push(character);
        }
    }
    shown
}

#[cfg(test)]
mod tests {
    use skein_model::shown::hide_quoted_values;

    fn shown(stored: &str) -> String {
        let mut message = stored.to_owned();
        hide_quoted_values(&mut message);
        message
    }

    #[test]
    fn the_sentences_of_the_releases_keep_their_places_and_lose_their_values() {
        for (stored, expected) in [
            (
                r#"column n: "Ann \"1\" x\\" cannot be cast to int (row 2 of d=1/a)"#,
                r#"column n: "Aaa \"9\" a\\" cannot be cast to int (row 2 of d=1/a)"#,
            ),
            (
                r#"column n: "1.234" cannot be cast to decimal(6,2): it would become "1.23""#,
                r#"column n: "9.999" cannot be cast to decimal(6,2): it would become "9.99""#,
            ),
            (
                r#"column n: "Ann" cannot become Int32: Cast error: Cannot cast string 'Ann'"#,
                r#"column n: "Aaa" cannot become Int32: Cast error: Aaaaaa aaaa aaaaaa 'Aaa'"#,
            ),
            (r#"filter: "2024-02-30" is read in different ways"#, r#"filter: "9999-99-99" is read in different ways"#),
            // A stored log line is cut at a fixed length.
            (
                r#"3 values are no int, for instance "Ann1 and mo…"#,
                r#"3 values are no int, for instance "Aaa9 aaa aa…"#,
            ),
            ("column n: least value: expected Ann, found 7", "column n: least value: expected Aaa, aaaaa 9"),
            ("hs2:10000 refuses a query: in row {ssn:078}", "hs2:10000 refuses a query: aa aaa {aaa:999}"),
        ] {
            assert_eq!(shown(stored), expected);
        }
    }

    #[test]
    fn other_messages_stay() {
        let message = r#""d=1/part-0" cannot be read: its footer is damaged"#;
        assert_eq!(shown(message), message);
    }
}
