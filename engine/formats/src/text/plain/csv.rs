//! Cuts text into the rows and fields of CSV.

use arrow::datatypes::{DataType, Field};
use skein_model::source::CsvDialect;
use skein_model::types::{NameIndex, is_same_name, without_suffix};

use super::bad_lines::OtherWidths;
use super::block::{BlockLimits, CsvBlock, CsvField, Scanned, is_blank};
use super::decoded::{DecodedText, line_breaks};
use super::fields::{ParsedRow, lines_of_malformed_row, parse_row};
use super::invalid;
use super::values::MisfitRow;
use crate::repeated_names::{TableNames, suffixed};
use crate::text::lines::MAX_FIELDS;
use crate::text::{TextAccount, TextError};

/// The end of a malformed row is searched within so many bytes.
const MALFORMED_ROW_BYTES: usize = 64 << 10;
/// After a row that fails its check, so many are taken one by one. A file full of such rows would otherwise be scanned many times.
const SINGLE_ROWS: usize = 64;

/// Finds the first row of the current block that must be set aside.
type BlockCheck<'a> = dyn FnMut(&CsvRows) -> Result<(), MisfitRow> + 'a;

pub(super) struct CsvRows {
    dialect: CsvDialect,
    /// The current rows.
    block: CsvBlock,
    /// The number of fields that every row must have, with the empty one behind a separator at its end; 0 until it is known.
    width: usize,
    /// Whether a longer row raises the width. That is how padded rows without a header show their columns.
    may_widen: bool,
    /// The rows that are still to be taken one by one.
    single_rows: usize,
    /// Whether a line of spaces was skipped as blank.
    has_skipped_spaces: bool,
    /// The rows that were set aside for their number of fields.
    pub(super) other_widths: OtherWidths,
}

/// A type of its own, because the `next` of an adapter is not inlined into the loops over a column.
struct ColumnValues<'a> {
    /// From the column's next field on.
    fields: &'a [CsvField],
    width: usize,
    text: &'a str,
    null_text: &'a str,
}

impl<'a> Iterator for ColumnValues<'a> {
    type Item = Option<&'a str>;

    #[inline(always)]
    fn next(&mut self) -> Option<Self::Item> {
        let field = self.fields.first()?;
        self.fields = self.fields.get(self.width..).unwrap_or_default();
        let text = &self.text[field.range()];
        let is_null = (text.is_empty() || text == self.null_text) && !field.is_quoted;
        Some((!is_null).then_some(text))
    }
}

/// The header's names. A column without one, such as the index of pandas, is named by its position.
fn spellings(header: &[String]) -> Vec<String> {
    let name = |(name, number): (&String, usize)| match name.trim() {
        "" => format!("column_{number}"),
        name => name.to_owned(),
    };
    header.iter().zip(1..).map(name).collect()
}

/// The `known` names and those of all `headers`, or none if each header gives the right columns by itself. Beside `id,Id`, the
/// headers `Id` and `Id,id` do not.
pub fn table_names(known: &[String], headers: &[Vec<String>]) -> Vec<String> {
    let mut table = TableNames::of(known);
    for header in headers {
        table.add(&spellings(header).into_iter().map(|name| Field::new(name, DataType::Null, true)).collect());
    }
    // A suffix that a file has written is a part of the name.
    let written = NameIndex::of(headers.iter().flatten());
    table.names.retain(|name| without_suffix(name).is_none() || !written.contains(name));
    let suffices = |header: &Vec<String>| column_names(header, &[]) == column_names(header, &table.names);
    if headers.iter().all(suffices) { Vec::new() } else { table.names }
}

/// The columns of a header's fields. A repeated name gets the suffix that it has among the `table_names`, or else the next one:
/// `id,ID,id_2` gives `id`, `ID_3` and `id_2`.
pub(super) fn column_names(header: &[String], table_names: &[String]) -> Vec<String> {
    let mut names = spellings(header);
    let columns = TableNames::of(table_names).columns_of(&Vec::from_iter(names.iter().map(String::as_str)));
    for (name, column) in names.iter_mut().zip(columns) {
        if let Some(column) = column.filter(|column| !is_same_name(name, &table_names[*column])) {
            name.clone_from(&table_names[column]);
        }
    }
    let mut taken = NameIndex::of(&names);
    for (position, name) in names.iter_mut().enumerate() {
        let earlier = taken.positions(name).partition_point(|other| *other < position);
        if earlier > 0 {
            *name = suffixed(name, earlier + 1, |other| taken.contains(other));
            taken.push(name);
        }
    }
    names
}

impl CsvRows {
    pub(super) fn new(dialect: &CsvDialect) -> Self {
        let may_widen = dialect.pads_short_rows && !dialect.header;
        Self {
            dialect: dialect.clone(),
            block: CsvBlock::default(),
            width: 0,
            may_widen,
            single_rows: 0,
            has_skipped_spaces: false,
            other_widths: OtherWidths::default(),
        }
    }

    pub(super) fn expect_fields(&mut self, columns: usize) {
        self.width = columns + usize::from(self.dialect.ends_with_separator);
        self.may_widen = false;
    }

    pub(super) fn width(&self) -> usize {
        self.width
    }

    /// The number of fields that hold values.
    pub(super) fn columns(&self) -> usize {
        self.width.saturating_sub(self.dialect.ends_with_separator.into())
    }

    pub(super) fn has_skipped_spaces(&self) -> bool {
        self.has_skipped_spaces
    }

    pub(super) fn dialect(&self) -> &CsvDialect {
        &self.dialect
    }

    pub(super) fn block(&self) -> &CsvBlock {
        &self.block
    }

    pub(super) fn decimal_mark(&self) -> u8 {
        if self.dialect.decimal_comma { b',' } else { b'.' }
    }

    /// Reads the fields of one row; `None` at the end. The `account` must not set bad lines aside.
    pub(super) fn next_row(
        &mut self,
        text: &mut DecodedText,
        account: &mut TextAccount,
    ) -> Result<Option<Vec<String>>, TextError> {
        let count = self.next_block(text, BlockLimits { rows: 1, bytes: usize::MAX }, account)?;
        Ok(count.map(|_| self.owned_texts(0)))
    }

    /// The fields of one row of the block, without the empty one behind a separator at its end.
    pub(super) fn owned_texts(&self, row: usize) -> Vec<String> {
        self.texts(row).take(self.columns()).map(str::to_owned).collect()
    }

    /// The number of the first line of each row of the block.
    pub(super) fn lines(&self) -> &[u64] {
        &self.block.lines
    }

    /// The fields of one row of the block.
    #[inline]
    pub(super) fn texts(&self, row: usize) -> impl ExactSizeIterator<Item = &str> {
        self.block.fields[row * self.width..][..self.width].iter().map(|field| &self.block.text[field.range()])
    }

    /// One field of each row of the block; `None` for null.
    #[inline]
    pub(super) fn column(&self, position: usize) -> impl Iterator<Item = Option<&str>> {
        ColumnValues {
            fields: &self.block.fields[position..],
            width: self.width,
            text: &self.block.text,
            null_text: &self.dialect.null_text,
        }
    }

    /// Whether the block has a value that databases write for null, and that this dialect reads as a string.
    pub(super) fn has_null_marks(&self) -> bool {
        let has_mark = |position| self.column(position).any(|text| matches!(text, Some(r"\N" | r"\\N")));
        self.dialect.null_text.is_empty()
            && memchr::memchr(b'\\', self.block.text.as_bytes()).is_some()
            && (0..self.width).any(has_mark)
    }

    /// Moves to the next rows, and returns their number, which is 0 after a line that was set aside. At the end, the result is
    /// `None` and the last block stays. A faulty row is reported only after all rows before it were returned.
    pub(super) fn next_block(
        &mut self,
        text: &mut DecodedText,
        limits: BlockLimits,
        account: &mut TextAccount,
    ) -> Result<Option<usize>, TextError> {
        self.next_checked_block(text, limits, account, &mut |_| Ok(()))
    }

    /// Like [`Self::next_block`], but also sets aside the rows that fail the `check`.
    pub(super) fn next_checked_block(
        &mut self,
        text: &mut DecodedText,
        mut limits: BlockLimits,
        account: &mut TextAccount,
        check: &mut BlockCheck<'_>,
    ) -> Result<Option<usize>, TextError> {
        if self.single_rows > 0 {
            self.single_rows -= 1;
            limits.rows = 1;
        }
        while let Some(length) = text.line_length()? {
            // With a single column, writers put a blank line for null.
            if self.width != 1 && is_blank(&text.unread().as_bytes()[..length]) {
                self.has_skipped_spaces |= length > 0;
                text.take(length, 1);
                account.lines.empty += 1;
                continue;
            }
            // Only the parser counts the fields of a row.
            let scanned = match account.field_check {
                None => self.block.scan(text.unread(), text.line(), &self.dialect, self.width, limits),
                Some(_) => None,
            };
            let scanned = match scanned {
                Some(scanned) => Some(scanned),
                None => self.parse(text, account)?,
            };
            let Some(Scanned { length, lines }) = scanned else { return Ok(Some(0)) };
            if let Err(MisfitRow { row, why }) = self.check_line_ends().and_then(|()| check(self)) {
                self.single_rows = SINGLE_ROWS;
                if self.block.lines.len() > 1 {
                    // The block is scanned again, and ends before that row or has no other.
                    limits.rows = row.max(1);
                    continue;
                }
                account.add_bad_line(text.line(), why, &text.unread()[..length])?;
                self.block.clear();
            }
            text.take(length, lines);
            account.lines.used += lines;
            return Ok(Some(self.block.lines.len()));
        }
        Ok(None)
    }

    /// Finds the first row of the block that has a value where its line should have ended.
    fn check_line_ends(&self) -> Result<(), MisfitRow> {
        if self.dialect.ends_with_separator
            && let Some(row) = self.column(self.columns()).position(|text| text.is_some_and(|text| !text.is_empty()))
        {
            return Err(MisfitRow { row, why: "it has a value beyond the last column".to_owned() });
        }
        Ok(())
    }

    /// Makes a block of one row with the parser, and leaves its text unread. `None` if the row was set aside.
    fn parse(&mut self, text: &mut DecodedText, account: &mut TextAccount) -> Result<Option<Scanned>, TextError> {
        let ParsedRow { length, is_malformed } = loop {
            let parsed = parse_row(text.unread(), &self.dialect, &mut self.block);
            if self.block.fields.len() > MAX_FIELDS {
                return Err(invalid(text.line(), format!("it has more than {MAX_FIELDS} fields")));
            }
            if parsed.length + 1 < text.unread().len() || !text.extend()? {
                break parsed;
            }
        };
        text.check_length(length)?;
        let is_header = self.width == 0 && self.dialect.header;
        if is_header
            && self.dialect.ends_with_separator
            && self.block.fields.last().is_some_and(|last| !last.range().is_empty())
        {
            self.block.fields.push(CsvField::default());
        }
        let found = self.block.fields.len();
        if is_malformed {
            let why = format!("field {} has a quote that is not closed, or text behind the closing one", found + 1);
            while text.unread().len() < MALFORMED_ROW_BYTES && text.extend()? {}
            let unread = text.unread().as_bytes();
            let lines = lines_of_malformed_row(&unread[..unread.len().min(MALFORMED_ROW_BYTES)], &self.dialect);
            return self.set_aside(text, lines, &why, account).map(|()| None);
        }
        if self.width == 0 || self.may_widen {
            self.width = self.width.max(found);
        }
        let lines = 1 + line_breaks(&text.unread().as_bytes()[..length]);
        if found > self.width || found < self.width && !self.dialect.pads_short_rows {
            self.other_widths.add(&self.block, text.line());
            let why = format!(
                "the number of its fields is {found}, and that of the columns {} (separator {:?})",
                self.width,
                char::from(self.dialect.separator)
            );
            return self.set_aside(text, lines, &why, account).map(|()| None);
        }
        if let Err(why) = account.check_fields(found, self.width, false) {
            return self.set_aside(text, lines, &why, account).map(|()| None);
        }
        self.block.fields.resize(self.width, CsvField::default());
        self.block.lines.push(text.line());
        self.block.has_line_breaks = lines > 1;
        Ok(Some(Scanned { length, lines }))
    }

    /// Each line of a bad row counts by itself. A stray quote may have joined many rows, which a limit on rejects must see.
    fn set_aside(
        &mut self,
        text: &mut DecodedText,
        lines: u64,
        why: &str,
        account: &mut TextAccount,
    ) -> Result<(), TextError> {
        for _ in 0..lines {
            let Some(length) = text.line_length()? else { break };
            account.add_bad_line(text.line(), why.to_owned(), &text.unread()[..length])?;
            text.take(length, 1);
            account.lines.used += 1;
        }
        self.block.clear();
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use skein_model::random::Random;
    use skein_model::source::Quoting;

    use super::super::{PlainSettings, detect};
    use super::*;

    /// Each row with its line, and then the error, if there is one.
    fn transcript(file: &str, dialect: &CsvDialect, limits: BlockLimits) -> Vec<String> {
        let mut text = DecodedText::of(file);
        let mut rows = CsvRows::new(dialect);
        let mut all = Vec::new();
        loop {
            match rows.next_block(&mut text, limits, &mut TextAccount::default()) {
                Ok(None) => return all,
                Ok(Some(count)) => assert!(count <= limits.rows),
                Err(error) => return [all, vec![error.to_string()]].concat(),
            }
            for (row, line) in rows.lines().iter().enumerate() {
                let values: Vec<_> = (0..rows.width).map(|position| rows.column(position).nth(row).unwrap()).collect();
                all.push(format!("{line}: {values:?}"));
            }
        }
    }

    #[test]
    fn a_repeated_name_gets_a_suffix_that_no_other_column_has() {
        let header = ["id", "ID", "id_2", "", "column_4", "id"].map(str::to_owned);
        assert_eq!(column_names(&header, &[]), ["id", "ID_3", "id_2", "column_4", "column_4_2", "id_4"]);
    }

    #[test]
    fn blocks_have_the_rows_lines_and_errors_of_the_parser() {
        let long = "x".repeat(70);
        for seed in 0..3_000 {
            let mut random = Random(seed);
            let separator = random.pick(&[",", "\t", " ", "\0"]);
            let width = 1 + random.place(4);
            let mut file = String::new();
            for index in 1..=width * random.place(20) {
                if random.below(3) == 0 {
                    let parts = ["é", "NA", separator, "\"\"", "\r", "\n", "\\", &long];
                    let value: String = (0..random.below(4)).map(|_| random.pick(&parts)).collect();
                    file += &format!("\"{value}\"");
                } else {
                    file += random.pick(&["", "", "é", "NA", "5\"", "a\"\"b", &long]);
                }
                if random.below(60) == 0 {
                    file += random.pick(&["\"", "x", " ", "\n", separator]);
                }
                file += if index % width == 0 { random.pick(&["\n", "\r\n", "\r", "\n\n"]) } else { separator };
            }
            if random.below(2) == 0 {
                file.pop();
            }
            let escaping = Quoting { quote: None, escape: Some(b'\\') };
            let dialect = CsvDialect {
                null_text: "NA".to_owned(),
                quoting: random.pick(&[
                    Quoting::STANDARD,
                    Quoting::STANDARD,
                    Quoting::BACKSLASH,
                    Quoting::NONE,
                    escaping,
                ]),
                pads_short_rows: random.below(4) == 0,
                ..CsvDialect::separated_by(separator.as_bytes()[0])
            };
            // Rows that widen the table would be padded differently in different blocks.
            let dialect = CsvDialect { header: dialect.pads_short_rows, ..dialect };
            let read = |limits| transcript(&file, &dialect, limits);
            // No row is scanned within 0 bytes.
            let parsed = read(BlockLimits { rows: 1, bytes: 0 });
            assert_eq!(read(BlockLimits { rows: 1 + random.place(20), bytes: random.place(900) }), parsed, "{file:?}");
        }
    }

    #[test]
    fn well_formed_rows_do_not_need_the_parser() {
        let mut block = CsvBlock::default();
        let text = "1,\"a,\"\"b\"\"\"\r\n\"\r\",\"\n\"\n,5\" disk\r4,cut";
        block.scan(text, 1, &CsvDialect::separated_by(b','), 2, BlockLimits { rows: 9, bytes: 99 }).unwrap();
        assert_eq!(block.lines, [1, 2, 5]);
    }

    #[test]
    fn a_line_of_separators_is_refused_before_all_its_fields_are_kept() {
        let format = detect(b"a,b\n1,2\n", &PlainSettings::default()).unwrap();
        let line = std::io::Cursor::new(",".repeat(5 * MAX_FIELDS));
        let mut text = DecodedText::continued(Box::new(line), &format).unwrap();
        let mut rows = CsvRows::new(&format.csv.unwrap());
        let error = rows.next_row(&mut text, &mut TextAccount::default()).unwrap_err().to_string();
        assert_eq!(error, "line 1: it has more than 100000 fields");
        assert_eq!(rows.block.fields.len(), MAX_FIELDS + 1);
    }

    #[test]
    fn a_row_that_ends_beyond_the_limit_is_refused() {
        use std::io::Read;

        use crate::text::lines::MAX_LINE_BYTES;

        let format = detect(b"a,b\n1,2\n", &PlainSettings::default()).unwrap();
        let line = std::io::repeat(b'x').take(MAX_LINE_BYTES as u64 + 1).chain(&b"\nnext\n"[..]);
        let mut text = DecodedText::continued(Box::new(line), &format).unwrap();
        let error = CsvRows::new(&format.csv.unwrap())
            .next_row(&mut text, &mut TextAccount::default())
            .unwrap_err()
            .to_string();
        assert!(error.contains("the row is longer than"), "{error}");
    }
}
