//! Chooses how a file is read: tries ways of quoting until one fits the whole file.

use std::io::{self, Cursor, Read};

use encoding_rs::UTF_8;
use skein_model::source::{CsvDialect, PlainFormat, Quoting};

use super::bad_lines::BadLineCounts;
use super::decoded::is_mostly_utf8;
use super::detection::{PlainSettings, has_header_like_rows};
use super::survey::{BadLines, detect_named, read_head};
use super::{FileSurvey, SurveyError};
use crate::text::TextError;

/// Opens a file at its start.
type Open<'a> = &'a dyn Fn() -> io::Result<Box<dyn Read + Send>>;

/// Reads up to `most_rows` of the file called `name`.
pub fn survey(open: Open<'_>, name: &str, settings: &PlainSettings, most_rows: u64) -> Result<FileSurvey, SurveyError> {
    let outcome = match survey_as_set(open, name, settings, most_rows) {
        Err(SurveyError::Text(TextError::Undecodable { line, encoding })) if encoding == UTF_8.name() => {
            let is_partly_utf8 = open().and_then(is_mostly_utf8).map_err(TextError::Io)?;
            Err(SurveyError::NotUtf8 { line, is_partly_utf8 })
        }
        outcome => outcome,
    };
    match outcome {
        Err(SurveyError::NotUtf8 { is_partly_utf8: false, .. })
            if settings.encoding.is_none() && settings.detected_encoding.is_some() =>
        {
            let settings = PlainSettings { encoding: settings.detected_encoding.clone(), ..settings.clone() };
            survey_as_set(open, name, &settings, most_rows)
        }
        outcome => outcome,
    }
}

fn survey_as_set(
    open: Open<'_>,
    name: &str,
    settings: &PlainSettings,
    most_rows: u64,
) -> Result<FileSurvey, SurveyError> {
    let mut stream = open().map_err(TextError::Io)?;
    let head = read_head(&mut stream).map_err(TextError::Io)?;
    let format = detect_named(&head, name, settings)?;
    let has_only_collections = format.csv.is_none() && begins_with_collections(&head);
    let has_header_like_rows = has_header_like_rows(&head, &format)?;
    let trials = Trials { open, settings, format, most_rows };
    let mut found = FileSurvey::new(trials.format.clone());
    match found.read(Box::new(Cursor::new(head).chain(stream)), None, settings, BadLines::Fail, most_rows) {
        Ok(()) => {}
        Err(error @ SurveyError::Text(TextError::Invalid { .. } | TextError::Malformed { .. })) => {
            found = trials.after_failure(error)?;
        }
        Err(error) => return Err(error),
    }
    trials.check_rivals(&found)?;
    found.has_header_like_rows = has_header_like_rows;
    if found.rows == 1 && has_only_collections {
        found.remark("is one object of objects or arrays, and is read as ONE row: if it is a whole table, as pandas' to_json writes by default, write it with orient=\"records\", lines=True");
    } else if found.rows == 1 && found.is_beyond_lines && found.fields.has_list_of_objects() {
        found.remark("is one object with an array of objects, and is read as ONE row: if those are the table's rows, extract the array first");
    }
    Ok(found)
}

/// Further passes over one file.
struct Trials<'a> {
    open: Open<'a>,
    settings: &'a PlainSettings,
    /// The format of the first pass.
    format: PlainFormat,
    most_rows: u64,
}

impl Trials<'_> {
    /// `None` if the file is not valid in this dialect.
    fn read(&self, dialect: CsvDialect, bad_lines: BadLines) -> Result<Option<FileSurvey>, SurveyError> {
        if [dialect.quoting.quote, dialect.quoting.escape].contains(&Some(dialect.separator)) {
            return Ok(None);
        }
        match self.fill(self.survey_in(Some(dialect)), bad_lines) {
            Ok(found) => Ok(Some(found)),
            Err(error @ SurveyError::Text(TextError::Io(_) | TextError::Undecodable { .. })) => Err(error),
            Err(_) => Ok(None),
        }
    }

    fn survey_in(&self, csv: Option<CsvDialect>) -> FileSurvey {
        FileSurvey::new(PlainFormat { csv, ..self.format.clone() })
    }

    fn fill(&self, mut found: FileSurvey, bad_lines: BadLines) -> Result<FileSurvey, SurveyError> {
        found.read((self.open)().map_err(TextError::Io)?, None, self.settings, bad_lines, self.most_rows)?;
        Ok(found)
    }

    /// Another reading of a file whose first pass has failed with `error`, or the reason why it has none.
    fn after_failure(&self, error: SurveyError) -> Result<FileSurvey, SurveyError> {
        for dialect in self.other_dialects()? {
            if let Some(found) = self.read(dialect, BadLines::Fail)?.filter(|found| !found.is_implausible) {
                return Ok(found);
            }
        }
        let rejects_lines = self.settings.rules.rejects_lines;
        if !rejects_lines && !matches!(error, SurveyError::Text(TextError::Malformed { .. })) {
            return Err(error);
        }
        let found = self.with_fewest_bad_lines()?;
        if rejects_lines && self.settings.keeps_old_reading {
            return Ok(found);
        }
        let counts = BadLineCounts::of(&found);
        if !rejects_lines || counts.is_misread {
            return Err(SurveyError::BadLines(counts));
        }
        let Some(width) = counts.usual_width else { return Ok(found) };
        let mut again = FileSurvey::new(found.format);
        again.name_columns(&vec![String::new(); width], 1)?;
        self.fill(again, BadLines::Count)
    }

    /// The dialects other than that of the first pass, the most likely first.
    fn other_dialects(&self) -> Result<Vec<CsvDialect>, TextError> {
        let Some(tried) = &self.format.csv else { return Ok(Vec::new()) };
        // A last column without a name may have its first value late in the file.
        let mut dialects = vec![CsvDialect { ends_with_separator: false, ..tried.clone() }];
        dialects.extend(self.settings.quotings()?.into_iter().map(|quoting| CsvDialect { quoting, ..tried.clone() }));
        dialects.retain(|dialect| dialect != tried);
        Ok(dialects)
    }

    fn with_fewest_bad_lines(&self) -> Result<FileSurvey, SurveyError> {
        let Some(tried) = &self.format.csv else { return self.fill(self.survey_in(None), BadLines::Count) };
        let quotings = self.settings.quotings()?;
        let usual = quotings[0];
        let found = self.fill(self.survey_in(Some(CsvDialect { quoting: usual, ..tried.clone() })), BadLines::Count)?;
        let escaping = Quoting { escape: Some(b'\\'), ..usual };
        if usual == escaping || !quotings.contains(&escaping) {
            return Ok(found);
        }
        let other = self.read(CsvDialect { quoting: escaping, ..tried.clone() }, BadLines::Count)?;
        Ok(other.filter(|other| other.bad_lines < found.bad_lines).unwrap_or(found))
    }

    /// Refuses a file that another way of quoting reads as well as `found` does.
    fn check_rivals(&self, found: &FileSurvey) -> Result<(), SurveyError> {
        let bad_lines = if self.settings.rules.rejects_lines { BadLines::Count } else { BadLines::Fail };
        let Some(dialect) = &found.format.csv else { return Ok(()) };
        for rival in found.rivals(self.settings)? {
            let Some(other) = self.read(CsvDialect { quoting: rival, ..dialect.clone() }, bad_lines)? else { continue };
            if rival.quote.is_none() && other.bad_lines <= found.bad_lines {
                return Err(SurveyError::Quotes { quoted_rows: found.rows, lines: other.rows });
            } else if other.bad_lines <= found.bad_lines {
                return Err(SurveyError::Escapes);
            }
        }
        Ok(())
    }
}

/// Whether the first line is an object of objects and arrays. `head` may end within it, and then its first member decides.
fn begins_with_collections(head: &[u8]) -> bool {
    match serde_json::from_slice::<serde_json::Map<String, serde_json::Value>>(head) {
        Ok(members) => members.values().all(|value| value.is_object() || value.is_array()),
        Err(_) => {
            let text = String::from_utf8_lossy(head);
            let first_value = text.split_once("\":").map(|(_, value)| value.trim_start());
            !text.trim_start().starts_with('[') && first_value.is_some_and(|value| value.starts_with(['{', '[']))
        }
    }
}
