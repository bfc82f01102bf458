//! Reads a CSV file of usage as engines export it and as spreadsheets save it. A line that is not understood refuses the
//! whole file, because a skipped line would be a reader that nobody hears of.

#[cfg(test)]
mod tests;
mod values;

use std::io::Read;

use csv::{ReaderBuilder, StringRecord, Trim};
use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252};
use skein_model::problem::{Code, Problem};
use skein_model::shown;

use super::{DAY_MILLIS, DateOrder, MAX_FILE_BYTES};
use values::ReadTime;

const MAX_ROWS: usize = 500_000;
/// The longest record, including the line breaks within its quotes. Its fields take many times that much memory.
const MAX_LINE_BYTES: usize = 64 << 10;
const MAX_NAME_CHARS: usize = 500;
/// The header must be among this many records. Titles and comments may stand above it.
const HEADER_SEARCH: usize = 20;
const ERRORS_SHOWN: usize = 10;
/// Appended as a line of its own. If it ends up within a field, that field's quote was never closed.
const END_MARK: &str = "\0";

// The names of each column in lower case and without punctuation, the preferred one first.
const TABLE: &[&str] = &["table", "tablename", "dataset"];
const READER: &[&str] = &["reader", "user", "username", "principal"];
const COUNT: &[&str] = &["count", "reads", "readcount", "queries", "querycount"];
const LAST_READ: &[&str] = &["lastread", "lastreadat", "lastreadtime", "lastreadutc", "lastaccess", "lastaccessed"];
const DATABASE: &[&str] = &["database", "databasename", "schema", "schemaname", "tableschema"];
const CATALOG: &[&str] = &["catalog", "catalogname", "tablecatalog"];
const REQUIRED: [(&str, &[&str]); 4] =
    [("table", TABLE), ("reader", READER), ("count", COUNT), ("last_read", LAST_READ)];

/// One line of the file. Names of tables and catalogs are in lower case, without quotes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct UsageRow {
    pub(super) table: String,
    /// The value of the optional column `catalog`.
    pub(super) catalog: String,
    pub(super) reader: String,
    pub(super) count: u64,
    pub(super) last_read: u64,
}

pub(super) fn invalid(why: impl Into<String>, next: &str) -> Problem {
    Problem::new(Code::RequestInvalid, "the usage file", why, next)
}

fn quoted(value: &str) -> String {
    format!("{:?}", shown::shortened(value, 60))
}

/// The rows of a file. There is at least one, and no read is later than `now`.
pub(super) fn rows(bytes: &[u8], order: Option<DateOrder>, now: u64) -> Result<Vec<UsageRow>, Problem> {
    let text = format!("{}\n{END_MARK}", decode(bytes)?.replace("\r\n", "\n").replace('\r', "\n"));
    let header = Header::find(&text)?;
    let order = match order {
        Some(order) => Some(order),
        None => header.date_order(&text)?,
    };
    let mut rows = Vec::new();
    let mut errors = Vec::new();
    for line in header.body(&text) {
        match header.row(&line, order, now) {
            Ok(row) => rows.extend(row),
            Err(why) => errors.push(format!("line {}: {why}", line.number)),
        }
        if errors.len() > ERRORS_SHOWN {
            errors[ERRORS_SHOWN] = "further lines have errors too".to_owned();
            break;
        }
        if rows.len() > MAX_ROWS {
            let why = format!("it has more than {} rows", shown::number(MAX_ROWS as u64));
            return Err(invalid(why, "export one row for each table and reader"));
        }
    }
    if !errors.is_empty() {
        return Err(invalid(
            errors.join("; "),
            "nothing was imported; correct these lines, or use the engine's own export if a spreadsheet cut the dates",
        ));
    }
    if rows.is_empty() {
        return Err(invalid("it has a header, but no reads", "check the query that exports it"));
    }
    Ok(rows)
}

fn decode(bytes: &[u8]) -> Result<String, Problem> {
    if bytes.len() > MAX_FILE_BYTES {
        let why = format!("it is larger than {}", shown::bytes(MAX_FILE_BYTES as u64));
        return Err(invalid(why, "export one row for each table and reader"));
    }
    let without_mark = match bytes {
        [_, 0, _, 0, ..] => UTF_16LE,
        [0, _, 0, _, ..] => UTF_16BE,
        _ if std::str::from_utf8(bytes).is_ok() => UTF_8,
        _ => WINDOWS_1252,
    };
    let (encoding, mark) = Encoding::for_bom(bytes).unwrap_or((without_mark, 0));
    match encoding.decode_without_bom_handling_and_without_replacement(&bytes[mark..]) {
        Some(text) if text.contains(END_MARK) => {
            Err(invalid("it is not text; it may be a workbook or an archive", "save it as CSV"))
        }
        // Files that were joined have a byte order mark before each header, and DOS ends a file with Ctrl-Z.
        Some(text) => Ok(text.trim_end_matches('\u{1a}').replace('\u{feff}', "")),
        None => Err(invalid(format!("it is damaged {}", encoding.name()), "save it again as CSV in UTF-8")),
    }
}

/// A record, and the line on which it begins.
struct Line {
    number: u64,
    fields: StringRecord,
    /// If set, there are no fields, and no further line is read.
    is_too_long: bool,
}

impl Line {
    /// A field without the quotes that remain after a blank, or that keep a spreadsheet from converting it.
    fn cell(&self, column: usize) -> &str {
        let cell = self.fields.get(column).unwrap_or_default();
        let inner = cell.strip_prefix('=').unwrap_or(cell).strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
        inner.unwrap_or(cell)
    }

    fn headings(&self) -> Vec<String> {
        self.fields.iter().map(heading).collect()
    }
}

fn heading(field: &str) -> String {
    field.to_lowercase().chars().filter(|c| c.is_alphanumeric()).collect()
}

fn lines(text: &str, delimiter: u8) -> impl Iterator<Item = Line> + '_ {
    let mut builder = ReaderBuilder::new();
    builder.has_headers(false).flexible(true).trim(Trim::All).delimiter(delimiter);
    let mut reader = builder.from_reader(Read::take(text.as_bytes(), 0));
    let mut is_too_long = false;
    let all = std::iter::from_fn(move || {
        if is_too_long {
            return None;
        }
        // The reader's position is before the empty lines that it skips.
        let position = reader.position().byte() as usize;
        let skipped = text.as_bytes()[position..].iter().take_while(|byte| **byte == b'\n').count();
        let number = reader.position().line() + skipped as u64;
        // The reader has no limit of its own, so its input ends one byte after the longest line and its line break.
        let last_end = position + skipped + MAX_LINE_BYTES + 1;
        let input = reader.get_mut();
        let handed_over = text.len() - input.get_ref().len();
        input.set_limit((last_end + 1).saturating_sub(handed_over) as u64);
        let mut fields = StringRecord::new();
        let found = reader.read_record(&mut fields);
        is_too_long = reader.position().byte() as usize > last_end;
        if is_too_long {
            fields.clear();
        } else if !found.expect("a flexible reader of a string, with an ASCII delimiter, has no errors") {
            return None;
        }
        Some(Line { number, fields, is_too_long })
    });
    all.filter(|line| line.is_too_long || line.fields.iter().any(|field| !field.is_empty()))
}

fn too_long() -> String {
    format!("it is longer than {} KiB, or a quote is never closed", MAX_LINE_BYTES >> 10)
}

/// The position of the header, and of each column.
struct Header {
    delimiter: u8,
    line: u64,
    headings: Vec<String>,
    table: usize,
    reader: usize,
    count: usize,
    last_read: usize,
    database: Option<usize>,
    catalog: Option<usize>,
}

impl Header {
    /// The delimiter is the one with which a line has all required columns.
    fn find(text: &str) -> Result<Self, Problem> {
        let stated = text.trim_start_matches('"').strip_prefix("sep=").and_then(|rest| rest.bytes().next());
        let mut why = "no header was found at its beginning".to_owned();
        let mut fewest_missing = REQUIRED.len();
        for delimiter in stated.filter(u8::is_ascii).into_iter().chain(*b",;\t|") {
            for line in lines(text, delimiter).take(HEADER_SEARCH) {
                // With another delimiter, its quotes may end sooner.
                if line.is_too_long && fewest_missing == REQUIRED.len() {
                    why = format!("line {}: {}", line.number, too_long());
                }
                let headings = line.headings();
                let columns = REQUIRED.map(|(_, names)| column(&headings, names));
                if let [Some(table), Some(reader), Some(count), Some(last_read)] = columns {
                    let database = column(&headings, DATABASE);
                    let catalog = column(&headings, CATALOG);
                    let mut used = columns.into_iter().chain([database, catalog]).flatten();
                    if let Some(at) = used.find(|at| headings[at + 1..].contains(&headings[*at])) {
                        let why = format!("line {}: two columns are named {}", line.number, quoted(line.cell(at)));
                        return Err(invalid(why, "remove or rename one of them"));
                    }
                    let line = line.number;
                    return Ok(Self { delimiter, line, headings, table, reader, count, last_read, database, catalog });
                }
                let missing = REQUIRED.iter().zip(columns).filter(|(_, column)| column.is_none());
                let missing: Vec<&str> = missing.map(|((name, _), _)| *name).collect();
                if missing.len() < fewest_missing {
                    fewest_missing = missing.len();
                    why = format!("line {}: the header lacks {}", line.number, missing.join(", "));
                }
            }
        }
        Err(invalid(why, "name the columns table, reader, count and last_read; `skein docs usage` has an example"))
    }

    /// The lines with data. Those above the header count too, because sorting a sheet can move its header down.
    fn body<'a>(&'a self, text: &'a str) -> impl Iterator<Item = Line> + 'a {
        let has_data = move |line: &Line| {
            values::count(line.cell(self.count)).is_some()
                && !line.cell(self.last_read).is_empty()
                && !line.cell(self.table).is_empty()
        };
        lines(text, self.delimiter)
            .filter(move |line| (line.number > self.line || has_data(line)) && line.cell(0) != END_MARK)
    }

    /// The order that the first date with a day above 12 shows. `None` if no date depends on an order.
    fn date_order(&self, text: &str) -> Result<Option<DateOrder>, Problem> {
        let mut ambiguous = None;
        for line in self.body(text) {
            let cell = line.cell(self.last_read);
            if values::time(cell, None).is_some() {
                continue;
            }
            match [DateOrder::DayFirst, DateOrder::MonthFirst].map(|order| values::time(cell, Some(order))) {
                [Some(_), None] => return Ok(Some(DateOrder::DayFirst)),
                [None, Some(_)] => return Ok(Some(DateOrder::MonthFirst)),
                [Some(_), Some(_)] if ambiguous.is_none() => {
                    let value = quoted(cell);
                    ambiguous = Some(format!("line {}: {value} can have the day or the month first", line.number));
                }
                _ => {}
            }
        }
        let next = "state the order of the dates: `--dates day-first` or `--dates month-first`";
        ambiguous.map_or(Ok(None), |why| Err(invalid(why, next)))
    }

    /// `None` for a line that records no read.
    fn row(&self, line: &Line, order: Option<DateOrder>, now: u64) -> Result<Option<UsageRow>, String> {
        if line.is_too_long {
            return Err(too_long());
        }
        if line.fields.iter().any(|field| field.contains(END_MARK)) {
            return Err("a quote is never closed".to_owned());
        }
        if line.fields.iter().skip(self.headings.len()).any(|field| !field.is_empty()) {
            return Err("it has more fields than the header; quote the values that contain the delimiter".to_owned());
        }
        let reader = line.cell(self.reader);
        let count = line.cell(self.count);
        let last_read = line.cell(self.last_read);
        let is_header = COUNT.contains(&heading(count).as_str()) && LAST_READ.contains(&heading(last_read).as_str());
        let is_total = last_read.is_empty() && ["total", "grandtotal"].contains(&heading(line.cell(0)).as_str());
        if is_header && line.headings() != self.headings {
            return Err("it is a second header with other columns".to_owned());
        }
        if is_header || is_total {
            return Ok(None);
        }
        let count = values::count(count).ok_or_else(|| format!("the count {} is not a whole number", quoted(count)))?;
        if count == 0 && last_read.is_empty() {
            return Ok(None);
        }
        let optional = |column: Option<usize>| values::name(column.map_or("", |at| line.cell(at)));
        let table = match (optional(self.database), values::name(line.cell(self.table))) {
            (_, table) if table.is_empty() => return Err("it names no table".to_owned()),
            (database, table) if database.is_empty() || table.contains('.') => table,
            (database, table) => format!("{database}.{table}"),
        };
        let catalog = optional(self.catalog);
        for name in [table.as_str(), catalog.as_str(), reader] {
            if name.contains('\n') || name.chars().count() > MAX_NAME_CHARS {
                return Err(format!("{} has a line break or more than {MAX_NAME_CHARS} characters", quoted(name)));
            }
        }
        let reader = if reader.is_empty() { "(unknown)" } else { reader }.to_owned();
        Ok(Some(UsageRow { table, catalog, reader, count, last_read: read_time(last_read, order, now)? }))
    }
}

fn column(headings: &[String], names: &[&str]) -> Option<usize> {
    names.iter().find_map(|name| headings.iter().position(|heading| heading == name))
}

fn read_time(cell: &str, order: Option<DateOrder>, now: u64) -> Result<u64, String> {
    let Some(ReadTime { earliest, latest }) = values::time(cell, order) else {
        let example = match order {
            None => "2026-01-31",
            Some(DateOrder::DayFirst) => "31/01/2026",
            Some(DateOrder::MonthFirst) => "01/31/2026",
        };
        return Err(format!("the last read {} is not a date such as {example} or {example} 14:30:00", quoted(cell)));
    };
    // A local time without a zone can be some hours ahead.
    if earliest > now + DAY_MILLIS {
        return Err(format!("the last read {} is in the future", quoted(cell)));
    }
    Ok(latest.min(now))
}
