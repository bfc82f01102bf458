//! Samples a text table's rows: which fields may be which columns.
//!
//! In: text files, their format, described columns. Out: [`Sample`].

use std::collections::BTreeSet;
use std::io::Read;
use std::path::{Path, PathBuf};

use skein_engine_formats::text::{self, CsvFields, Lines, split};
use skein_engine_storage::places::Places;
use skein_model::problem::Problem;
use skein_model::source::{OpenCsvFormat, TextFormat};
use skein_model::types::DataType;

use super::plausible::{Strictness, fits};
use crate::listing::FoundFiles;
use crate::location::OrUnreadable;

/// Most files that are looked at, spread over all of them.
const MAX_FILES: usize = 64;
/// Most bytes of a file that are looked at. With the files this bounds an inspection to 16 MiB of text.
const MAX_FILE_BYTES: u64 = 256 << 10;
/// Most lines of a file that are searched for hazards.
const HAZARD_LINES: u32 = 1_000;

/// How lines are cut into fields.
#[derive(Debug)]
pub(crate) enum Cut<'a> {
    /// As LazySimpleSerDe cuts them.
    Delimited(&'a TextFormat),
    /// As OpenCSVSerde cuts them.
    OpenCsv(&'a OpenCsvFormat),
}

impl Cut<'_> {
    fn header_lines(&self) -> u32 {
        match self {
            Self::Delimited(format) => format.skip_header_lines,
            Self::OpenCsv(format) => format.skip_header_lines,
        }
    }

    /// Up to `most` fields of `line`.
    fn fields(&self, line: &[u8], most: usize) -> Vec<Vec<u8>> {
        match self {
            Self::Delimited(format) => {
                let mut ranges = Vec::new();
                split(line, format.separators[0], format.escape, most, false, &mut ranges);
                ranges.into_iter().map(|(start, end)| line[start..end].to_vec()).collect()
            }
            Self::OpenCsv(format) => {
                let mut fields = CsvFields::default();
                fields.cut(line, format);
                (0..fields.len().min(most)).filter_map(|index| fields.get(index).map(<[u8]>::to_vec)).collect()
            }
        }
    }
}

/// What a sample of rows tells of the fields.
#[derive(Debug, Default)]
pub(crate) struct Sample {
    /// Rows that were looked at.
    pub(super) rows: usize,
    /// Files that were looked at.
    pub(super) files: usize,
    /// Most fields of a row.
    pub(super) fields: usize,
    /// The header line's fields, where the format says that there is one.
    pub(super) header: Option<Vec<String>>,
    /// Distinct types, and each column's position among them.
    types: Vec<DataType>,
    type_of: Vec<usize>,
    readable: Vec<Vec<bool>>,
    written: Vec<Vec<bool>>,
}

/// Some of the files, spread over all of them.
fn spread(files: &FoundFiles) -> Vec<PathBuf> {
    files.places(files.len().div_ceil(MAX_FILES)).collect()
}

/// The first lines of the file at `path`.
fn beginning(places: &Places, path: &Path) -> Result<Vec<u8>, Problem> {
    let text = places.open(path).and_then(|file| text::open(&file, &path.to_string_lossy())).and_then(|stream| {
        let mut start = Vec::new();
        stream.take(MAX_FILE_BYTES).read_to_end(&mut start)?;
        Ok(start)
    });
    let mut text = text.or_unreadable(path)?;
    if text.len() as u64 == MAX_FILE_BYTES {
        // The last line is probably cut off.
        text.truncate(memchr::memrchr2(b'\n', b'\r', &text).map_or(0, |end| end + 1));
    }
    Ok(text)
}

/// How many lines of the files' beginnings end within quotes.
pub(crate) fn open_quotes(places: &Places, files: &FoundFiles, format: &OpenCsvFormat) -> Result<usize, Problem> {
    let mut open = 0;
    for path in &spread(files) {
        let text = beginning(places, path)?;
        let (mut lines, mut fields) = (Lines::new(text.as_slice()), CsvFields::default());
        // What is held in memory can always be cut into lines.
        while let Ok(Some(line)) = lines.next_line() {
            fields.cut(line, format);
            open += usize::from(fields.left_open().is_some());
        }
    }
    Ok(open)
}

/// Warnings about files that Hive reads otherwise than their writer meant, as far as the first and the last one's beginnings show.
pub(crate) fn hazards(
    places: &Places,
    files: &FoundFiles,
    columns: &[(String, DataType)],
    cut: &Cut<'_>,
) -> Result<BTreeSet<&'static str>, Problem> {
    let names: Vec<String> = columns.iter().map(|(name, _)| name.to_lowercase()).collect();
    let mut found = BTreeSet::new();
    for path in files.places(files.len().saturating_sub(1)) {
        let text = beginning(places, &path)?;
        let mut lines = Lines::new(text.as_slice());
        for number in 0..HAZARD_LINES {
            // What is held in memory can always be cut into lines.
            let Ok(Some(line)) = lines.next_line() else { break };
            let fields = cut.fields(line, names.len() + 1);
            if number < cut.header_lines().max(1) {
                found.extend(header_hazard(&fields, &names, cut));
            }
            if number >= cut.header_lines() {
                found.extend(row_hazard(line, &fields, names.len(), cut));
            }
        }
    }
    Ok(found)
}

fn header_hazard(fields: &[Vec<u8>], names: &[String], cut: &Cut<'_>) -> Option<&'static str> {
    let name = |field: &Vec<u8>| String::from_utf8_lossy(field).trim_matches([' ', '"']).to_lowercase();
    let header: Vec<String> = fields.iter().map(name).collect();
    if cut.header_lines() == 0 {
        let is_header = names.iter().all(|name| header.contains(name));
        return is_header
            .then_some("The first line has the columns' names, and is a row without skip.header.line.count");
    }
    let is_moved = header.iter().zip(names).any(|(found, name)| found != name && header.contains(name));
    is_moved.then_some("The header has the described names in another order, so values land in other columns")
}

fn row_hazard(line: &[u8], fields: &[Vec<u8>], columns: usize, cut: &Cut<'_>) -> Option<&'static str> {
    let is_cut_in_quotes = |field: &Vec<u8>| field.starts_with(b"\"") && !field[1..].contains(&b'"');
    match cut {
        _ if line.is_empty() && columns > 1 => Some("Blank lines become rows without values"),
        Cut::Delimited(format) if format.separators[0] >= b'\t' && fields.iter().any(is_cut_in_quotes) => {
            Some("A separator or a line break within quotes ends the value, and shifts those behind it")
        }
        Cut::OpenCsv(format) if format.escape == b'\\' && has_lone_backslash(line, format.quote) => {
            Some("Single backslashes are dropped from values")
        }
        _ => None,
    }
}

fn has_lone_backslash(line: &[u8], quote: u8) -> bool {
    let mut bytes = line.iter();
    while bytes.any(|byte| *byte == b'\\') {
        if bytes.next().is_none_or(|next| *next != b'\\' && *next != quote) {
            return true;
        }
    }
    false
}

impl Sample {
    /// Looks at rows of some of the `files`.
    pub(crate) fn take(
        places: &Places,
        files: &FoundFiles,
        columns: &[(String, DataType)],
        cut: &Cut<'_>,
    ) -> Result<Self, Problem> {
        let mut sample = Self::default();
        for (_, data_type) in columns {
            let position = sample.types.iter().position(|known| known == data_type).unwrap_or_else(|| {
                sample.types.push(data_type.clone());
                sample.types.len() - 1
            });
            sample.type_of.push(position);
        }
        let all = vec![true; sample.types.len()];
        sample.readable = vec![all.clone(); columns.len()];
        sample.written = vec![all; columns.len()];
        for path in &spread(files) {
            sample.look_at(places, path, columns.len(), cut)?;
        }
        Ok(sample)
    }

    /// Whether every sampled value of `field` can be read as `column`.
    pub(super) fn is_readable(&self, field: usize, column: usize) -> bool {
        self.readable[field][self.type_of[column]]
    }

    /// Whether every sampled value of `field` looks as Hive writes `column`.
    pub(super) fn is_written(&self, field: usize, column: usize) -> bool {
        self.written[field][self.type_of[column]]
    }

    fn look_at(&mut self, places: &Places, path: &Path, columns: usize, cut: &Cut<'_>) -> Result<(), Problem> {
        let text = beginning(places, path)?;
        self.files += 1;
        let mut lines = Lines::new(text.as_slice());
        let plain = TextFormat::default();
        let mut to_skip = cut.header_lines();
        // What is held in memory can always be cut into lines.
        while let Ok(Some(line)) = lines.next_line() {
            let fields = cut.fields(line, columns + 1);
            if to_skip > 0 {
                to_skip -= 1;
                let name = |field: &Vec<u8>| String::from_utf8_lossy(field).trim().to_owned();
                self.header.get_or_insert_with(|| fields.iter().map(name).collect());
                continue;
            }
            self.rows += 1;
            self.fields = self.fields.max(fields.len());
            for (index, field) in fields.iter().enumerate().take(columns) {
                match cut {
                    Cut::Delimited(format) if field == format.null_text.as_bytes() => {}
                    Cut::Delimited(format) => self.judge(index, field, format),
                    Cut::OpenCsv(_) => self.judge(index, field, &plain),
                }
            }
        }
        Ok(())
    }

    fn judge(&mut self, field: usize, value: &[u8], format: &TextFormat) {
        for (index, data_type) in self.types.iter().enumerate() {
            // An empty field of another type is a null in Hive's eyes.
            let text = matches!(
                data_type,
                DataType::String | DataType::Char { .. } | DataType::Varchar { .. } | DataType::Binary
            );
            let fit = |strictness| (value.is_empty() && !text) || fits(value, data_type, 1, format, strictness);
            if self.readable[field][index] {
                self.readable[field][index] = fit(Strictness::Readable);
            }
            if self.written[field][index] {
                self.written[field][index] = self.readable[field][index] && fit(Strictness::Written);
            }
        }
    }
}
