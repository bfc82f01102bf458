//! A page of the manual for the terminal: paragraphs and tables are fitted, code stays as it is.

use super::Table;
use super::wrap::{self, columns};

/// The page within the terminal's width.
pub(crate) fn page(text: &str) -> String {
    page_within(text, wrap::width())
}

fn page_within(text: &str, width: usize) -> String {
    let is_fence = |line: &str| line.trim_start().starts_with("```");
    let (mut shown, mut in_code) = (String::new(), false);
    let mut lines = text.lines().filter(|line| !line.starts_with("<!--")).peekable();
    while let Some(line) = lines.next() {
        in_code ^= is_fence(line);
        if in_code || is_fence(line) || line.trim().is_empty() {
            shown.push_str(line);
            shown.push('\n');
            continue;
        }
        let is_table = line.starts_with('|');
        let continues = |next: &&str| match is_table {
            true => next.starts_with('|'),
            false => !(next.trim().is_empty() || is_fence(next) || next.starts_with(['|', '#']) || is_item(next)),
        };
        let block: Vec<&str> = std::iter::once(line).chain(std::iter::from_fn(|| lines.next_if(continues))).collect();
        if block.iter().all(|line| columns(line) <= width) {
            shown.push_str(&(block.join("\n") + "\n"));
        } else if is_table {
            shown.push_str(&table(&block).render_within(width));
        } else {
            let (mark, _) = line.split_at(text_start(line));
            let words: Vec<&str> = block.iter().map(|line| line[text_start(line)..].trim_end()).collect();
            shown.push_str(&wrap::hanging_within(mark, &words.join(" "), width));
        }
    }
    shown
}

fn is_item(line: &str) -> bool {
    !line[..text_start(line)].trim().is_empty()
}

/// Where a line's text begins, after its indentation and the mark of a list.
fn text_start(line: &str) -> usize {
    let text = line.trim_start();
    let is_mark = |word: &str| {
        matches!(word, "*" | "-") || word.strip_suffix('.').is_some_and(|number| number.parse::<u8>().is_ok())
    };
    let rest = text.split_once(' ').filter(|(word, _)| is_mark(word)).map_or(text, |(_, rest)| rest);
    line.len() - rest.len()
}

fn table(lines: &[&str]) -> Table {
    let cells = |line: &str| -> Vec<String> {
        let line = line.trim().replace("\\|", "\0");
        let inner = line.strip_prefix('|').and_then(|line| line.strip_suffix('|')).unwrap_or(&line);
        inner.split('|').map(|cell| cell.trim().replace('\0', "|")).collect()
    };
    let heads: Vec<String> = lines.iter().take(1).flat_map(|line| cells(line)).map(|head| format!("~{head}")).collect();
    let mut table = Table::new(&heads);
    for line in lines.iter().skip(2) {
        table.push(cells(line));
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paragraphs_and_items_are_filled_anew_and_code_is_not() {
        let text =
            "# T\n\none two three four five\nsix\n* seven eight nine ten\n  eleven\n```\na b c d e f g h i j k\n```\n";
        let fitted = "# T\n\none two three\nfour five six\n* seven eight\n  nine ten\n  eleven\n```\na b c d e f g h i j k\n```\n";
        assert_eq!(page_within(text, 16), fitted);
    }

    #[test]
    fn a_wide_table_keeps_every_word() {
        let text = "| key | meaning |\n|---|---|\n| `a \\| b` | either the first or else the second of them |\n";
        let shown = page_within(text, 36);
        assert!(shown.ends_with("`a | b`  either the first or else\n         the second of them\n"), "{shown}");
    }
}
