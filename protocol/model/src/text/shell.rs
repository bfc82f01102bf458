//! Quotes the words of commands that people paste into a shell. Names come from the source, so they must not become syntax.

/// `text` in single quotes.
#[must_use]
pub fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}

/// `text` as one word, in quotes only if it needs them.
#[must_use]
pub fn word(text: &str) -> String {
    let is_plain = !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || "/._-+@:,".contains(c));
    if is_plain { text.to_owned() } else { quoted(text) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_stays_one_word_in_a_shell() {
        assert_eq!(["db.a", "", "a b", "it's $x"].map(word), ["db.a", "''", "'a b'", r"'it'\''s $x'"]);
    }
}
