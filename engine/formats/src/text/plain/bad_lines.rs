//! Tells a few bad lines in a sound file from a file that was understood wrongly as a whole, by counting all its lines.
//!
//! These lines fail in the same way as a file with one damaged row: line 2 has more fields than line 1.
//!
//! ```text
//! Price list
//! id,price
//! 1,9.5
//! ```
//!
//! But no row fits the header, and most have two fields. The first of those has names, so the line above it is a title.

use std::collections::BTreeMap;

use super::FileSurvey;
use super::block::CsvBlock;
use super::survey::is_value;

/// The rows of a CSV file that do not have the width of its first row, by their numbers of fields.
#[derive(Debug, Clone, Default)]
pub(super) struct OtherWidths(BTreeMap<usize, RowsOfWidth>);

#[derive(Debug, Clone)]
struct RowsOfWidth {
    count: u64,
    first_line: u64,
    /// Whether the first of them may be a header.
    begin_with_names: bool,
}

impl OtherWidths {
    /// Adds a block of one row.
    pub(super) fn add(&mut self, row: &CsvBlock, line: u64) {
        let first = || RowsOfWidth {
            count: 0,
            first_line: line,
            begin_with_names: !row.fields.iter().any(|field| is_value(&row.text[field.range()])),
        };
        self.0.entry(row.fields.len()).or_insert_with(first).count += 1;
    }
}

/// The facts from which the advice on a file with bad lines is chosen.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each fact allows one piece of advice")]
pub struct BadLineCounts {
    /// The number and the fault of the first bad line.
    pub first: String,
    /// The number of bad lines.
    pub bad: u64,
    /// The number of sound rows, without a header.
    pub good: u64,
    /// Whether the file is CSV.
    pub is_csv: bool,
    /// The number of lines above the table, if that seems to begin later than it was taken to.
    pub lines_above: Option<u64>,
    /// Whether some rows are complete, and all others lack their last fields.
    pub has_short_rows: bool,
    /// Whether a table is left if the bad lines are set aside.
    pub is_mostly_sound: bool,
    /// Whether the header fits so few rows that not even `rejects` may take the others.
    pub(super) is_misread: bool,
    /// In a file without a header, the width that most rows have, if the first row has another.
    pub(super) usual_width: Option<usize>,
}

impl BadLineCounts {
    pub(super) fn of(file: &FileSurvey) -> Self {
        let good = file.rows - file.bad_lines;
        let first = file.first_fault.clone().unwrap_or_default();
        let mut counts = Self { first, bad: file.bad_lines, good, is_mostly_sound: good > 0, ..Self::default() };
        let Some(dialect) = &file.format.csv else { return counts };
        counts.is_csv = true;
        let columns = file.fields.names().len();
        let others = &file.other_widths.0;
        let is_none_longer = others.keys().next_back().is_some_and(|widest| *widest < columns);
        counts.has_short_rows = good > 0 && is_none_longer && !dialect.ends_with_separator;
        let commonest = others.iter().max_by_key(|(_, rows)| rows.count).filter(|(_, rows)| rows.count > good);
        if let Some((width, rows)) = commonest {
            if !dialect.header {
                counts.usual_width = Some(*width);
                counts.good = rows.count;
                counts.bad = file.rows - rows.count;
            }
            let is_table_start = if dialect.header {
                rows.begin_with_names && !counts.has_short_rows
            } else {
                counts.bad < rows.first_line
            };
            if is_table_start {
                counts.lines_above = Some(rows.first_line - 1);
            }
            counts.is_misread = dialect.header && rows.count > 1 && (good == 0 || columns == 1);
        }
        counts.is_mostly_sound = counts.good >= counts.bad;
        counts
    }
}
