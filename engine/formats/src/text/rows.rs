//! The lines of a text file that are rows: all but its header and footer.

use std::collections::VecDeque;
use std::io::Read;

use super::TextError;
use super::account::{Skipped, TextAccount};
use super::lines::Lines;

/// Gives a file's rows.
pub(super) struct Rows<R> {
    lines: Lines<R>,
    header: u32,
    footer: usize,
    /// Lines that may yet turn out to be the footer.
    held: VecDeque<Vec<u8>>,
    /// The row that was taken from them last.
    row: Vec<u8>,
}

/// A row: its line's number, from 1, and its text.
type Row<'a> = (u64, &'a [u8]);

impl<R: Read> Rows<R> {
    /// Rows of `lines`, whose first `header` and last `footer` lines are none.
    pub(super) fn new(lines: Lines<R>, header: u32, footer: u32) -> Self {
        let footer = usize::try_from(footer).expect("32 bits fit");
        Self { lines, header, footer, held: VecDeque::new(), row: Vec::new() }
    }

    /// The next row; `None` at the end. The caller accounts for the row's line.
    #[inline]
    pub(super) fn next_row(&mut self, account: &mut TextAccount) -> Result<Option<Row<'_>>, TextError> {
        while self.header > 0 {
            let Some(line) = self.lines.next_line()? else { return Ok(None) };
            account.skip_line(Skipped::HeaderLine, line);
            self.header -= 1;
        }
        if self.footer == 0 {
            let number = self.lines.number() + 1;
            return Ok(self.lines.next_line()?.map(|line| (number, line)));
        }
        while self.held.len() <= self.footer {
            let Some(line) = self.lines.next_line()? else {
                self.held.drain(..).for_each(|line| account.skip_line(Skipped::FooterLine, &line));
                return Ok(None);
            };
            self.held.push_back(line.to_vec());
        }
        self.row = self.held.pop_front().expect("more lines are held than the footer has");
        let number = self.lines.number() - self.held.len() as u64;
        Ok(Some((number, &self.row)))
    }

    pub(super) fn lines_read(&self) -> u64 {
        self.lines.number()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rows(text: &[u8], header: u32, footer: u32) -> Vec<(u64, String)> {
        let mut rows = Rows::new(Lines::new(text), header, footer);
        let mut all = Vec::new();
        while let Some((number, row)) = rows.next_row(&mut TextAccount::default()).unwrap() {
            all.push((number, String::from_utf8(row.to_vec()).unwrap()));
        }
        all
    }

    #[test]
    fn headers_and_footers_are_no_rows() {
        let texts = |header, footer| -> Vec<(u64, String)> { rows(b"h\n1\n2\nf\n", header, footer) };
        assert_eq!(texts(1, 1), [(2, "1".to_owned()), (3, "2".to_owned())]);
        assert_eq!(texts(0, 3), [(1, "h".to_owned())]);
        assert_eq!(texts(2, 2), []);
        assert_eq!(texts(9, 0), []);
        assert_eq!(texts(0, 9), []);
    }
}
