//! Chooses how a file is read: tries ways of quoting until one fits the whole file.

use std::io::{self, Cursor, Read};

use encoding_rs::UTF_8;
use skein_model::source::{PlainFormat, Quoting};

use super::detection::{PlainSettings, has_header_like_rows};
use super::survey::{BadLines, detect_named, is_mostly_utf8, read_head};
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
    /// `None` if the file is not valid with this quoting.
    fn read(&self, quoting: Quoting, bad_lines: BadLines) -> Result<Option<FileSurvey>, SurveyError> {
        let mut format = self.format.clone();
        if let Some(dialect) = &mut format.csv {
            if [quoting.quote, quoting.escape].contains(&Some(dialect.separator)) {
                return Ok(None);
            }
            dialect.quoting = quoting;
        }
        let mut found = FileSurvey::new(format);
        match found.read((self.open)().map_err(TextError::Io)?, None, self.settings, bad_lines, self.most_rows) {
            Ok(()) => Ok(Some(found)),
            Err(error @ SurveyError::Text(TextError::Io(_) | TextError::Undecodable { .. })) => Err(error),
            Err(_) => Ok(None),
        }
    }

    /// Another reading of a file whose first pass has failed with `error`, or that error.
    fn after_failure(&self, error: SurveyError) -> Result<FileSurvey, SurveyError> {
        let Some(tried) = self.format.csv.as_ref().map(|dialect| dialect.quoting) else {
            return if self.settings.rules.rejects_lines { self.without_bad_lines(None) } else { Err(error) };
        };
        let quotings = self.settings.quotings()?;
        for quoting in quotings.iter().filter(|quoting| **quoting != tried) {
            if let Some(found) = self.read(*quoting, BadLines::Fail)?.filter(|found| !found.is_implausible) {
                return Ok(found);
            }
        }
        if !self.settings.rules.rejects_lines {
            return Err(error);
        }
        let usual = quotings[0];
        let found = self.without_bad_lines(Some(usual))?;
        let escaping = Quoting { escape: Some(b'\\'), ..usual };
        if usual == escaping || !quotings.contains(&escaping) {
            return Ok(found);
        }
        let better = self.read(escaping, BadLines::Count)?.filter(|other| other.bad_lines < found.bad_lines);
        Ok(better.unwrap_or(found))
    }

    fn without_bad_lines(&self, quoting: Option<Quoting>) -> Result<FileSurvey, SurveyError> {
        let mut format = self.format.clone();
        if let Some((dialect, quoting)) = format.csv.as_mut().zip(quoting) {
            dialect.quoting = quoting;
        }
        let mut found = FileSurvey::new(format);
        found.read((self.open)().map_err(TextError::Io)?, None, self.settings, BadLines::Count, self.most_rows)?;
        Ok(found)
    }

    /// Refuses a file that another way of quoting reads as well as `found` does.
    fn check_rivals(&self, found: &FileSurvey) -> Result<(), SurveyError> {
        let bad_lines = if self.settings.rules.rejects_lines { BadLines::Count } else { BadLines::Fail };
        for rival in found.rivals(self.settings)? {
            let Some(other) = self.read(rival, bad_lines)? else { continue };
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
