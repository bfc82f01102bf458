//! Tells a file's syntax, encoding and dialect from its beginning.

use std::io::Cursor;

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};
use serde::{Deserialize, Serialize};
use skein_model::source::{CsvDialect, PlainFormat};

use super::SurveyError;
use super::csv::CsvRows;
use super::decoded::{DecodedText, encoding};
use super::values::Numeral;
use crate::text::TextError;

const SEPARATORS: [u8; 4] = *b",;\t|";
const SAMPLED_ROWS: usize = 200;

/// The settings under `csv` or `jsonl` in a description. Those that it leaves out are detected.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct PlainSettings {
    /// Whether the files hold JSON lines. It follows from the key under which the settings are given.
    #[serde(skip)]
    pub is_json: Option<bool>,
    /// The name of the character set.
    pub encoding: Option<String>,
    /// The number of lines to skip at the start of each file.
    pub skip_lines: Option<u32>,
    /// The character between the fields of a CSV row.
    pub separator: Option<char>,
    /// Whether the first row names the columns.
    pub header: Option<bool>,
    /// Whether numbers have a comma as their decimal mark.
    pub decimal_comma: Option<bool>,
    /// The text of a field that is read as null.
    pub null_text: String,
}

/// The format of the file that begins with `head`.
pub fn detect(head: &[u8], settings: &PlainSettings) -> Result<PlainFormat, SurveyError> {
    let encoding = match (Encoding::for_bom(head), &settings.encoding, head) {
        (.., [0xff, 0xfe, 0, 0, ..] | [0, 0, 0xfe, 0xff, ..]) => {
            return Err(TextError::Unsupported("it is in UTF-32; save it as UTF-8".to_owned()).into());
        }
        (Some((marked, _)), ..) => marked,
        (_, Some(name), _) => encoding(name)?,
        (.., [1..=255, 0, 1..=255, 0, ..]) => UTF_16LE,
        (.., [0, 1..=255, 0, 1..=255, ..]) => UTF_16BE,
        _ => UTF_8,
    };
    let head = encoding.decode(head).0.replace("\r\n", "\n").replace('\r', "\n");
    // Excel's way to name the separator.
    let announced = match head.as_bytes() {
        [b's', b'e', b'p', b'=', separator, b'\n', ..] => Some(char::from(*separator)),
        _ => None,
    };
    let skip_lines = settings.skip_lines.unwrap_or(announced.is_some().into());
    let body: String = head.split_inclusive('\n').skip(skip_lines as usize).collect();
    let first = body.trim_start().lines().next().unwrap_or_default();
    let separator = settings.separator.or(announced);
    if separator.is_none() && first.bytes().any(|byte| byte < b' ' && byte != b'\t') {
        return Err(SurveyError::Nameless(
            "its first line has control characters, as Hive's text and binary files have".into(),
        ));
    }
    let is_array = first.strip_prefix('[').is_some_and(|rest| rest.trim_start().starts_with('{') || rest.is_empty());
    let csv = if settings.is_json.unwrap_or(first.starts_with('{') || is_array) {
        None
    } else {
        Some(dialect(&body, separator, settings)?)
    };
    Ok(PlainFormat { encoding: encoding.name().to_owned(), skip_lines, csv })
}

fn dialect(body: &str, separator: Option<char>, settings: &PlainSettings) -> Result<CsvDialect, TextError> {
    let separator = match separator.map(u8::try_from) {
        None => likely_separator(body)?,
        Some(Ok(byte)) if byte.is_ascii() && !b"\"\r\n".contains(&byte) => byte,
        Some(_) => {
            let why = "the separator must be an ASCII character other than a quote or a line break";
            return Err(TextError::Unsupported(why.to_owned()));
        }
    };
    let decimal_comma = match settings.decimal_comma {
        Some(is_set) => is_set,
        // Spreadsheets take semicolons where the comma is the decimal mark.
        None if separator == b';' => {
            let rows = sample(body, separator)?;
            let has_fractions = |mark| {
                let mut numerals = rows.iter().flatten().filter_map(|field| Numeral::parse(field, mark));
                numerals.any(|numeral| !matches!(numeral.fraction.len(), 0 | 3))
            };
            has_fractions(b',') && !has_fractions(b'.')
        }
        None => false,
    };
    let header = settings.header.unwrap_or(true);
    Ok(CsvDialect { separator, header, decimal_comma, null_text: settings.null_text.clone() })
}

/// The first rows, as far as they are well-formed and of one width.
fn sample(body: &str, separator: u8) -> Result<Vec<Vec<String>>, TextError> {
    let format = PlainFormat { encoding: UTF_8.name().to_owned(), skip_lines: 0, csv: None };
    let mut text = DecodedText::new(Box::new(Cursor::new(body.to_owned())), &format)?;
    let mut rows =
        CsvRows::new(&CsvDialect { separator, header: false, decimal_comma: false, null_text: String::new() });
    let mut all = Vec::new();
    while all.len() < SAMPLED_ROWS
        && let Ok(Some(row)) = rows.next_row(&mut text)
    {
        all.push(row);
    }
    Ok(all)
}

/// The separator that cuts the most rows evenly, and then into the most fields.
fn likely_separator(body: &str) -> Result<u8, TextError> {
    let mut scores = Vec::new();
    for separator in SEPARATORS {
        let rows = sample(body, separator)?;
        if let Some(first) = rows.first().filter(|first| first.len() > 1) {
            scores.push(((rows.len(), first.len()), separator));
        }
    }
    scores.sort_unstable();
    match scores[..] {
        [.., (second, one), (best, other)] if second == best => Err(TextError::Unsupported(format!(
            "both {:?} and {:?} may separate its fields; set `separator`",
            char::from(one),
            char::from(other)
        ))),
        [.., (_, separator)] => Ok(separator),
        // A title above a table must not pass for the header of a single column.
        [] => {
            let lines = || body.lines().filter(|line| !line.is_empty());
            let is_common = |separator: &u8| {
                lines().filter(|line| line.as_bytes().contains(separator)).count() * 2 > lines().count()
            };
            Ok(SEPARATORS.into_iter().find(is_common).unwrap_or(b','))
        }
    }
}
