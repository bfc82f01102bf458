//! Lines that fit the terminal. Breaks are made between words only, so that every name and hash can be pasted.

use std::sync::OnceLock;

use itertools::Itertools;
use skein_terminal::{Stream, one_line};

/// Where no terminal says otherwise.
const DEFAULT_WIDTH: usize = 100;
/// Narrower than this, lines would hold a word each.
const LEAST_WIDTH: usize = 40;

/// The columns that there are: `COLUMNS`, else the terminal's, else 100.
pub(crate) fn width() -> usize {
    static WIDTH: OnceLock<usize> = OnceLock::new();
    *WIDTH.get_or_init(|| {
        let named = std::env::var("COLUMNS").ok().and_then(|columns| columns.parse().ok());
        let terminal = || rustix::termios::tcgetwinsize(Stream::Out.window()).ok().map(|size| usize::from(size.ws_col));
        named.or_else(terminal).filter(|columns| *columns > 0).unwrap_or(DEFAULT_WIDTH).max(LEAST_WIDTH)
    })
}

/// The columns that a text takes; colours take none.
pub(super) fn columns(text: &str) -> usize {
    let plain = |part: &str| ratatui::text::Span::raw(part).width();
    let mut parts = text.split('\u{1b}');
    let first = parts.next().map_or(0, plain);
    first + parts.map(|part| plain(part.split_once('m').map_or(part, |(_, rest)| rest))).sum::<usize>()
}

/// The words of a text. A command in backticks or a SQL string is one word if it fits into `room`, so that it can be pasted.
pub(super) fn words(text: &str, room: usize) -> Vec<&str> {
    let mut words = Vec::new();
    let mut rest = text.trim_start();
    while !rest.is_empty() {
        let space = |from: usize| rest[from..].find(' ').map_or(rest.len(), |at| from + at);
        let mut end = space(0);
        // Within a word, a single quote is an apostrophe.
        let quote = if rest.starts_with('\'') { '\'' } else { '`' };
        if rest[..end].matches(quote).count() % 2 == 1
            && let Some(closing) = rest[end..].find(quote)
            && columns(&rest[..space(end + closing)]) <= room
        {
            end = space(end + closing);
        }
        words.push(&rest[..end]);
        rest = rest[end..].trim_start();
    }
    words
}

/// One line as lines of at most `first` columns for the first and `room` for the others. A longer word is left whole.
pub(super) fn lines(text: &str, first: usize, room: usize) -> Vec<String> {
    if columns(text) <= first {
        return vec![text.to_owned()];
    }
    let (mut lines, mut line) = (Vec::new(), String::new());
    for word in words(text, room) {
        let room = if lines.is_empty() { first } else { room };
        if !line.is_empty() && columns(&line) + 1 + columns(word) > room {
            lines.push(std::mem::take(&mut line));
        }
        if !line.is_empty() {
            line.push(' ');
        }
        line.push_str(word);
    }
    lines.push(line);
    lines
}

/// `text` behind `prefix`, wrapped below its own beginning; with a line end. Line breaks in it become blanks.
pub(crate) fn hanging(prefix: &str, text: &str) -> String {
    hanging_within(prefix, text, width())
}

pub(crate) fn hanging_within(prefix: &str, text: &str, width: usize) -> String {
    let prefix = &one_line(prefix);
    let first = width.saturating_sub(columns(prefix));
    // Below a long prefix there would be no room for paths and hashes.
    let indent = if columns(prefix) <= width / 4 { columns(prefix) } else { 4 };
    let room = width - indent;
    let mut all = lines(&one_line(text), first, room);
    if all.first().is_some_and(|line| columns(line) > first && columns(line) <= room) {
        all.insert(0, String::new());
    }
    let mut all = all.into_iter();
    let head = format!("{prefix}{}", all.next().unwrap_or_default());
    all.fold(format!("{}\n", head.trim_end()), |text, line| format!("{text}{:indent$}{line}\n", ""))
}

/// A value behind its key, in a column of keys that is `keys` wide.
pub(crate) fn field(key: &str, keys: usize, value: &str) -> String {
    hanging(&format!("{:<keys$}", format!("{key} ")), value)
}

/// One paragraph, wrapped and indented. Line breaks around it are kept; those within it can only be quoted, and become blanks.
pub(crate) fn fitted(text: &str) -> String {
    let paragraph = text.trim_matches('\n');
    let (before, rest) = text.split_at(text.len() - text.trim_start_matches('\n').len());
    fitted_lines(&format!("{before}{}{}", one_line(paragraph), &rest[paragraph.len()..]))
}

/// Several lines, each wrapped and indented. Other people's text in them must have passed through [`one_line`].
pub(crate) fn fitted_lines(text: &str) -> String {
    fitted_within(text, width())
}

fn fitted_within(text: &str, width: usize) -> String {
    let fit = |line: &str| {
        if columns(line) <= width {
            return line.to_owned();
        }
        let indent = &line[..line.len() - line.trim_start_matches(' ').len()];
        let room = width.saturating_sub(indent.len());
        format!("{indent}{}", lines(line.trim_start(), room, room.saturating_sub(2)).join(&format!("\n{indent}  ")))
    };
    text.split('\n').map(fit).join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_line_goes_on_indented_and_a_short_one_stays_as_it_is() {
        assert_eq!(fitted_within("a   b\none two three four\n", 10), "a   b\none two\n  three\n  four\n");
    }

    #[test]
    fn names_and_commands_are_never_broken() {
        assert_eq!(fitted_within("at /a/very/long/path now", 10), "at\n  /a/very/long/path\n  now");
        assert_eq!(fitted_within("then run `skein a b`, ok", 16), "then run\n  `skein a b`,\n  ok");
        assert_eq!(fitted_within("it's at '01-01 00:00', ok", 16), "it's at\n  '01-01 00:00',\n  ok");
        assert_eq!(fitted_within("an open ` quote goes on", 12), "an open `\n  quote goes\n  on");
    }

    #[test]
    fn a_value_goes_on_below_its_beginning() {
        assert_eq!(hanging_within("why  ", "one two three four\nfive", 20), "why  one two three\n     four five\n");
        assert_eq!(hanging_within("zone ", "", 20), "zone\n");
        assert_eq!(hanging_within("a long prefix ", "0123456789", 20), "a long prefix\n    0123456789\n");
    }

    #[test]
    fn colours_take_no_columns_and_wide_letters_two() {
        assert_eq!([columns("\u{1b}[31;1merror\u{1b}[0m"), columns("東京"), columns("Köln")], [5, 4, 4]);
    }

    #[test]
    fn a_line_break_within_a_paragraph_begins_no_line() {
        assert_eq!([fitted("\nwhy: a\nforged\n\n"), fitted("\n")], ["\nwhy: a forged\n\n", "\n"]);
    }
}
