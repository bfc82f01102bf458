//! Checks that the CSV files of a table without a header have one number of fields. Only their positions name the columns, so a file
//! with a further field may have every value in another column.

use std::collections::BTreeMap;

use skein_engine_formats::text::plain::FileSurvey;
use skein_model::problem::{Code, Problem};

use crate::findings::Findings;
use crate::inspection::text_table::Columns;

/// For each number of fields, the first file that has it.
#[derive(Default)]
pub(super) struct Widths(BTreeMap<usize, String>);

impl Widths {
    /// Adds a file of a table with so many `described` columns, or 0. If its rows have one more field, which is always empty, its
    /// format is corrected: the lines end with a separator.
    pub(super) fn add(&mut self, path: &str, file: &mut FileSurvey, described: usize) {
        let Some(dialect) = file.format.csv.as_mut().filter(|dialect| !dialect.header) else { return };
        let mut width = file.fields.names().len();
        if described > 0 && width == described + 1 && file.fields.is_last_empty() {
            dialect.ends_with_separator = true;
            width = described;
        }
        // In a damaged file, the description tells which lines are the bad ones.
        let is_settled = dialect.pads_short_rows || described > 0 && file.bad_lines > 0;
        if width > 0 && !is_settled {
            self.0.entry(width).or_insert_with(|| path.to_owned());
        }
    }

    /// Refuses files that differ from each other, or from the table's `columns`.
    pub(super) fn check(&self, columns: &Columns, is_described: bool, findings: &mut Findings) -> Result<(), Problem> {
        let mut widths = self.0.iter();
        let Some((width, path)) = widths.next() else { return Ok(()) };
        let (other, next) = match widths.next_back() {
            Some((wider, other)) => (
                format!("those of {other:?} have {wider}"),
                "Without a header, nothing tells which fields belong together. Move the files of each width into a folder of their own",
            ),
            None if *width == columns.len() => {
                // Lets a round notice files of another width.
                findings.notation(&columns[0].0, &format!("rows of {width} fields"));
                return Ok(());
            }
            None if is_described => (
                format!("the description has {} columns", columns.len()),
                "Describe one column for each field, and drop those that you do not need with schema.drop",
            ),
            None => (format!("the table has {} columns", columns.len()), "Copy these files into a new table"),
        };
        let why = format!("the rows of {path:?} have {width} fields, and {other}");
        Err(Problem::new(Code::SchemaConflict, "Files without a header have another number of fields", why, next))
    }
}
