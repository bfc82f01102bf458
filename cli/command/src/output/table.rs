//! Tables that fit the terminal without cutting anything short.

use std::fmt::Display;

use itertools::Itertools;

use super::wrap::{self, columns};
use super::{bold, limited, one_line};

/// Between two columns.
const GAP: &str = "  ";
/// Sentences are not wrapped more narrowly than this.
const LEAST_SENTENCE: usize = 24;

/// A table with aligned columns. Marks before a column's head say how it is shown:
///
/// * `>`: aligned to the right.
/// * `~`: it holds sentences, which are wrapped.
/// * `?`: left out where there is no room; those with more marks first, then from the right.
///
/// Where even that is too wide, each row becomes a block with one line for each cell.
#[derive(Debug)]
pub(crate) struct Table {
    heads: Vec<Head>,
    /// Each cell is one line of text, perhaps with colours.
    rows: Vec<Vec<String>>,
}

#[derive(Debug)]
struct Head {
    text: String,
    right: bool,
    wraps: bool,
    optional: usize,
}

impl Table {
    /// An empty table.
    pub(crate) fn new(heads: &[impl AsRef<str>]) -> Self {
        let head = |marked: &str| {
            let text = marked.trim_start_matches(['>', '~', '?']);
            let marks = &marked[..marked.len() - text.len()];
            let (right, wraps, optional) = (marks.contains('>'), marks.contains('~'), marks.matches('?').count());
            Head { text: text.to_owned(), right, wraps, optional }
        };
        Self { heads: heads.iter().map(|marked| head(marked.as_ref())).collect(), rows: Vec::new() }
    }

    /// Adds a row of values that have different types.
    pub(crate) fn row(&mut self, cells: &[&dyn Display]) {
        self.push(cells);
    }

    /// Adds a row.
    pub(crate) fn push(&mut self, cells: impl IntoIterator<Item: Display>) {
        self.rows.push(cells.into_iter().map(|cell| one_line(&cell.to_string())).collect());
    }

    /// The table as text; nothing when it has no rows. Columns without any text are left out.
    pub(crate) fn render(&self) -> String {
        self.render_within(wrap::width())
    }

    /// The head and the first rows that fit into `lines`, with a count of the other `things`: "tables".
    pub(crate) fn limited(&self, lines: usize, things: &str) -> String {
        limited(lines, things, self.entries(wrap::width()))
    }

    pub(super) fn render_within(&self, width: usize) -> String {
        self.entries(width).concat()
    }

    /// The text of each row. The first begins with the head.
    fn entries(&self, width: usize) -> Vec<String> {
        let Some(layout) = self.layout(width) else { return self.blocks(width) };
        let mut entries: Vec<String> = self.rows.iter().map(|row| self.row_text(row, &layout)).collect();
        if let Some(first) = entries.first_mut() {
            let heads: Vec<String> = self.heads.iter().map(|head| bold(&head.text)).collect();
            first.insert_str(0, &self.row_text(&heads, &layout));
        }
        entries
    }

    fn cells(&self, column: usize) -> impl Iterator<Item = &str> {
        self.rows.iter().filter_map(move |row| row.get(column)).map(String::as_str)
    }

    /// The columns that are shown, with their widths; none where no choice of them fits.
    fn layout(&self, width: usize) -> Option<Vec<(usize, usize)>> {
        let head = |column: usize| columns(&self.heads[column].text);
        let whole = |column| self.cells(column).map(columns).fold(head(column), usize::max);
        let least = |column: usize| {
            if !self.heads[column].wraps {
                return whole(column);
            }
            let words = self.cells(column).flat_map(|cell| wrap::words(cell, 0)).map(columns);
            words.fold(head(column).max(LEAST_SENTENCE), usize::max).min(whole(column))
        };
        let filled = (0..self.heads.len()).filter(|column| self.cells(*column).any(|cell| !cell.is_empty()));
        let mut layout: Vec<(usize, usize)> = filled.map(|column| (column, least(column))).collect();
        let taken = |layout: &[(usize, usize)]| {
            layout.iter().map(|(_, width)| width + GAP.len()).sum::<usize>().saturating_sub(GAP.len())
        };
        while taken(&layout) > width {
            let optional = |at: &usize| self.heads[layout[*at].0].optional;
            let dropped = (0..layout.len()).filter(|at| optional(at) > 0).max_by_key(optional)?;
            layout.remove(dropped);
        }
        let wanted: Vec<usize> = layout.iter().map(|(column, _)| whole(*column)).collect();
        for _ in taken(&layout)..width {
            let short = layout.iter_mut().zip(&wanted).filter(|((_, has), wants)| has < *wants);
            let Some(((_, narrowest), _)) = short.min_by_key(|((_, has), _)| *has) else { break };
            *narrowest += 1;
        }
        Some(layout)
    }

    fn row_text(&self, row: &[String], layout: &[(usize, usize)]) -> String {
        let wrapped =
            |&(column, width): &(usize, usize)| wrap::lines(row.get(column).map_or("", String::as_str), width, width);
        let cells: Vec<Vec<String>> = layout.iter().map(wrapped).collect();
        let mut text = String::new();
        for number in 0..cells.iter().map(Vec::len).max().unwrap_or(0) {
            let padded = |(lines, &(column, width)): (&Vec<String>, &(usize, usize))| {
                let line = lines.get(number).map_or("", String::as_str);
                let space = " ".repeat(width.saturating_sub(columns(line)));
                if self.heads[column].right { format!("{space}{line}") } else { format!("{line}{space}") }
            };
            text.push_str(cells.iter().zip(layout).map(padded).join(GAP).trim_end());
            text.push('\n');
        }
        text
    }

    fn blocks(&self, width: usize) -> Vec<String> {
        let keys = self.heads.iter().map(|head| columns(&head.text)).max().unwrap_or(0) + GAP.len();
        let block = |row: &Vec<String>| {
            let filled = self.heads.iter().zip(row).filter(|(_, cell)| !cell.is_empty());
            filled.map(|(head, cell)| wrap::hanging_within(&format!("{:<keys$}", head.text), cell, width)).collect()
        };
        let mut blocks: Vec<String> = self.rows.iter().map(block).collect();
        blocks.iter_mut().skip(1).for_each(|block| block.insert(0, '\n'));
        blocks
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(heads: &[&str], rows: &[&[&str]], width: usize) -> String {
        let mut table = Table::new(heads);
        rows.iter().for_each(|row| table.push(row.iter()));
        // A test may run on a terminal.
        let plain = |text: String, style: &str| text.replace(&skein_terminal::with_own_styles(style), "");
        ["\u{1b}[1m", "\u{1b}[0m"].into_iter().fold(table.render_within(width), plain)
    }

    #[test]
    fn a_table_aligns_its_columns_and_leaves_out_empty_ones() {
        let shown = table(&["name", "zone", ">rows"], &[&["a", "", "1"], &["longer", "", "1,000"]], 100);
        assert_eq!(shown, "name     rows\na           1\nlonger  1,000\n");
    }

    #[test]
    fn the_least_important_columns_give_way_first() {
        let shown = |width| table(&["??a", "b", "?c", "?d"], &[&["1", "2", "3", "4"]], width);
        assert_eq!([shown(7), shown(4)], ["b  c  d\n2  3  4\n", "b  c\n2  3\n"]);
    }

    #[test]
    fn sentences_are_wrapped_within_their_column() {
        let shown = table(&["id", "~why"], &[&["7", "the disk of this node has no space left"]], 30);
        assert_eq!(shown, "id  why\n7   the disk of this node has\n    no space left\n");
    }

    #[test]
    fn names_that_are_too_long_for_one_line_stay_whole_in_blocks() {
        let (source, target) = ("s".repeat(30), "t".repeat(30));
        let shown = table(&["from", "to"], &[&[&source, &target], &["a", "b"]], 40);
        assert_eq!(shown, format!("from  {source}\nto    {target}\n\nfrom  a\nto    b\n"));
    }

    #[test]
    fn a_cell_cannot_move_the_cursor() {
        assert_eq!(table(&["name"], &[&["a\u{1b}[2J\nb"]], 40), "name\na�[2J b\n");
    }
}
