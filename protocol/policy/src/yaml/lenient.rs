//! The places in which libyaml differs from YAML 1.2. Configurations follow libyaml, because most tools that write or check them
//! are built on it.

use saphyr_parser::{Parser, ScanError};
use serde_json::Number;

/// Spaces that put a line to the right of every key.
const PADDING: usize = 64;
/// Each repair parses the document again.
const MAX_REPAIRS: usize = 4096;

/// Inserts the spaces and quotes that YAML 1.2 demands and libyaml does not, such as before a `]` below its key. No value changes,
/// and every line keeps its number.
pub(super) fn repaired(text: &str) -> String {
    let mut text = text.replace("\r\n", "\n").replace(['\r', '\u{85}'], "\n");
    for _ in 0..MAX_REPAIRS {
        let Some(error) = Parser::new_from_str(&text).find_map(Result::err) else { break };
        if repair(&mut text, &error).is_none() {
            break;
        }
    }
    text
}

/// Returns `None` if libyaml has this error too.
fn repair(text: &mut String, error: &ScanError) -> Option<()> {
    let line_start: usize = text.split_inclusive('\n').take(error.marker().line() - 1).map(str::len).sum();
    let (column, _) = text[line_start..].char_indices().nth(error.marker().col())?;
    let at = line_start + column;
    let info = error.info();
    if info.starts_with("comments must be separated") || info.starts_with("':' must be followed") {
        text.insert(at, ' ');
    } else if info.starts_with("plain scalar cannot start with '-'") && expects_value(&text[..at]) {
        text.replace_range(at..=at, "'-'");
    } else {
        let padding = " ".repeat(PADDING);
        let start = outdented_line(text, line_start, info, &padding)?;
        text.insert_str(start, &padding);
    }
    Some(())
}

/// Whether a value begins after `before`, which ends within brackets.
fn expects_value(before: &str) -> bool {
    let lines = before.lines().rev().map(|line| line.split_once(" #").map_or(line, |(code, _)| code).trim());
    let mut code = lines.filter(|line| !line.is_empty() && !line.starts_with('#'));
    code.next().is_some_and(|line| line.ends_with(['[', ',', ':']))
}

/// The start of the line that continues a bracket or a quote too far to the left.
fn outdented_line(text: &str, line_start: usize, info: &str, padding: &str) -> Option<usize> {
    let (before, rest) = text.split_at(line_start);
    if info == "invalid indentation in quoted scalar" {
        // The error is placed at the opening quote.
        let mut next_lines = rest.match_indices('\n').map(|(end, _)| line_start + end + 1);
        return next_lines.find(|start| !text[*start..].starts_with(padding));
    }
    // The lines before are no complete document only if a bracket or a quote is open.
    let is_continuation = Parser::new_from_str(before).any(|event| event.is_err());
    (info.contains("indentation") && is_continuation && !rest.starts_with(padding)).then_some(line_start)
}

/// The number that an unquoted value spells. Digits with a leading zero, such as the id of an AWS account, are a string.
pub(super) fn number(text: &str) -> Option<Number> {
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    let (radix, digits) = match unsigned.split_at_checked(2) {
        Some(("0x", digits)) => (16, digits),
        Some(("0o", digits)) => (8, digits),
        Some(("0b", digits)) => (2, digits),
        _ => (10, unsigned),
    };
    if !digits.chars().all(|digit| digit.is_digit(radix)) {
        return Number::from_f64(text.parse().ok()?);
    }
    if radix == 10 && digits.len() > 1 && digits.starts_with('0') {
        return None;
    }
    let magnitude = i128::from_str_radix(digits, radix).ok()?;
    Number::from_i128(if text.starts_with('-') { -magnitude } else { magnitude })
}
