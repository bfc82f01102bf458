//! Reads the outermost level of a piece of Trino's SQL. It follows Trino's rules for quotes and comments, which differ from
//! those of Hive, and needs no grammar, so new syntax does not disturb it.

/// Stands for a string or a quoted name.
const QUOTED: &str = "quoted";

fn is_in_word(character: char) -> bool {
    character.is_alphanumeric() || character == '_'
}

/// The words and signs outside of all brackets. `None` if the text could end the brackets or the statement around it.
pub(super) fn outer_tokens(sql: &str) -> Option<Vec<&str>> {
    let mut tokens = Vec::new();
    let mut depth = 0_usize;
    let mut rest = sql;
    while let Some(first) = rest.chars().next() {
        let (sign, after) = rest.split_at(first.len_utf8());
        let mut token = None;
        rest = match first {
            ';' | '`' => return None,
            '-' if after.starts_with('-') => after.split_once(['\n', '\r'])?.1,
            '/' if after.starts_with('*') => after[1..].split_once("*/")?.1,
            '(' | '[' => {
                depth += 1;
                after
            }
            ')' | ']' => {
                depth = depth.checked_sub(1)?;
                after
            }
            '\'' | '"' => {
                let after = after.split_once(first)?.1;
                // A doubled quote continues the token.
                if !after.starts_with(first) {
                    token = Some(QUOTED);
                }
                after
            }
            _ if first.is_whitespace() => after,
            _ if is_in_word(first) => {
                let after = rest.trim_start_matches(is_in_word);
                token = rest.strip_suffix(after);
                after
            }
            _ => {
                token = Some(sign);
                after
            }
        };
        if depth == 0 {
            tokens.extend(token);
        }
    }
    (depth == 0).then_some(tokens)
}

/// For each item that a query selects, whether it is a cast and nothing more. `None` unless it has one outer `SELECT`.
pub(super) fn casts(query: &str) -> Option<Vec<bool>> {
    let query = query.to_ascii_lowercase() + "\n";
    let tokens = outer_tokens(&query)?;
    if tokens.iter().any(|token| matches!(*token, "union" | "intersect" | "except")) {
        return None;
    }
    let selected = tokens.split(|token| *token == "select").nth(1)?.split(|token| *token == "from").next()?;
    let items = selected.strip_prefix(&["distinct"]).unwrap_or(selected).split(|token| *token == ",");
    let is_cast = |item: &[&str]| match item {
        ["cast" | "try_cast", name] | ["cast" | "try_cast", "as", name] => name.starts_with(is_in_word),
        _ => false,
    };
    Some(items.map(is_cast).collect())
}
