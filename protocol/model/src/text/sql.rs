//! Names and strings as Hive and Spark SQL write them.

/// HMAC-SHA256 under a key of the node's configuration. Neither Hive nor Spark has it.
pub const KEYED_HASH: &str = "keyed_hash";

/// `name` as a quoted SQL identifier.
#[must_use]
pub fn quote_identifier(name: &str) -> String {
    format!("`{}`", name.replace('`', "``"))
}

/// `text` in quotes.
#[must_use]
pub fn quote_text(text: &str) -> String {
    let mut quoted = String::with_capacity(text.len() + 2);
    quoted.push('\'');
    for c in text.chars() {
        match c {
            '\\' | '\'' => quoted.extend(['\\', c]),
            '\n' => quoted.push_str("\\n"),
            '\r' => quoted.push_str("\\r"),
            '\t' => quoted.push_str("\\t"),
            '\0' => quoted.push_str("\\000"),
            c => quoted.push(c),
        }
    }
    quoted.push('\'');
    quoted
}
