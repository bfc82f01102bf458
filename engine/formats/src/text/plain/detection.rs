//! Tells a file's syntax, encoding and dialect from its beginning.

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};
use serde::{Deserialize, Serialize};
use skein_model::source::{CsvDialect, PlainFormat, Quoting, RuleInputs};

use super::SurveyError;
use super::csv::CsvRows;
use super::decoded::{DecodedText, encoding};
use super::values::Numeral;
use crate::text::{TextAccount, TextError};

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
    // The settings are hashed, so those that release 0.5 lacks are left out unless they are set.
    /// The character that may enclose a field; empty if there is none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub quote: Option<String>,
    /// The character before a quote within a value; empty if such a quote is written twice.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub escape: Option<String>,
    /// Whether a row may lack its last fields.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub pad_short_rows: bool,
    /// The policy's demands on the survey. No description has them.
    #[serde(skip)]
    pub rules: RuleInputs,
}

impl PlainSettings {
    /// The ways of quoting that the settings allow, the most common first. There is at least one.
    pub(super) fn quotings(&self) -> Result<Vec<Quoting>, TextError> {
        let quotes = match &self.quote {
            Some(text) => vec![mark("quote", text)?],
            None => vec![Some(b'"'), None, Some(b'\'')],
        };
        let escape = self.escape.as_deref().map(|text| mark("escape", text)).transpose()?;
        let mut all = Vec::new();
        for quote in quotes {
            match escape {
                // Spark's `escape` names the quote itself for RFC 4180.
                Some(escape) if escape == quote || escape == Some(b'"') => all.push(Quoting { quote, escape: None }),
                Some(escape) => all.push(Quoting { quote, escape }),
                None if quote.is_none() => all.push(Quoting::NONE),
                None => all.extend([None, Some(b'\\')].map(|escape| Quoting { quote, escape })),
            }
        }
        Ok(all)
    }

    /// Whether a file's first rows show all that a reader must know. Quotes and decimal marks can surprise in any row.
    pub fn is_complete_csv(&self) -> bool {
        let has_quoting = self.quote.as_deref() == Some("") || self.quote.is_some() && self.escape.is_some();
        let has_mark = self.decimal_comma.is_some() || self.separator.is_some_and(|separator| separator != ';');
        self.is_json == Some(false) && self.encoding.is_some() && has_quoting && has_mark
    }
}

/// The character that the setting `key` names; `None` if it is empty.
fn mark(key: &str, text: &str) -> Result<Option<u8>, TextError> {
    match text.as_bytes() {
        [] => Ok(None),
        [byte] if byte.is_ascii_punctuation() => Ok(Some(*byte)),
        _ => Err(TextError::Unsupported(format!("`{key}` must be one ASCII punctuation mark, or empty for none"))),
    }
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
    let is_array =
        first.strip_prefix('[').map(str::trim).is_some_and(|rest| rest.starts_with('{') || matches!(rest, "" | "]"));
    let csv = if settings.is_json.unwrap_or(first.starts_with('{') || is_array) {
        None
    } else {
        Some(dialect(&body, separator, settings)?)
    };
    Ok(PlainFormat { encoding: encoding.name().to_owned(), skip_lines, csv })
}

fn dialect(body: &str, separator: Option<char>, settings: &PlainSettings) -> Result<CsvDialect, TextError> {
    let quotings = settings.quotings()?;
    let separator = match separator.map(u8::try_from) {
        None => likely_separator(body, &quotings)?,
        Some(Ok(byte)) if byte.is_ascii() && !b"\"\r\n".contains(&byte) => byte,
        Some(_) => {
            let why = "the separator must be an ASCII character other than a quote or a line break";
            return Err(TextError::Unsupported(why.to_owned()));
        }
    };
    if [quotings[0].quote, quotings[0].escape].contains(&Some(separator)) {
        return Err(TextError::Unsupported("`quote` and `escape` must differ from the separator".to_owned()));
    }
    let quoting = likely_quoting(body, separator, &quotings);
    let decimal_comma = match settings.decimal_comma {
        Some(is_set) => is_set,
        // Spreadsheets take semicolons where the comma is the decimal mark.
        None if separator == b';' => {
            let rows = sample(body, separator, quoting);
            let has_fractions = |mark| {
                let mut numerals = rows.iter().flatten().filter_map(|field| Numeral::parse(field, mark));
                numerals.any(|numeral| !matches!(numeral.fraction.len(), 0 | 3))
            };
            has_fractions(b',') && !has_fractions(b'.')
        }
        None => false,
    };
    let header = settings.header.unwrap_or(true);
    let null_text = settings.null_text.clone();
    Ok(CsvDialect { separator, header, decimal_comma, null_text, quoting, pads_short_rows: settings.pad_short_rows })
}

/// The first rows, as far as they are well-formed and of one width.
fn sample(body: &str, separator: u8, quoting: Quoting) -> Vec<Vec<String>> {
    let mut text = DecodedText::of(body);
    let mut rows = CsvRows::new(&CsvDialect { quoting, ..CsvDialect::separated_by(separator) });
    let mut all = Vec::new();
    while all.len() < SAMPLED_ROWS
        && let Ok(Some(row)) = rows.next_row(&mut text, &mut TextAccount::default())
    {
        all.push(row);
    }
    all
}

/// The reading that the survey tries first. A large file can be split only if this guess is right.
fn likely_quoting(body: &str, separator: u8, quotings: &[Quoting]) -> Quoting {
    let usual = quotings[0];
    let escaping = Quoting { escape: Some(b'\\'), ..usual };
    if usual == escaping || !quotings.contains(&escaping) || !body.contains("\\\"") {
        return usual;
    }
    // The last row of `body` may be incomplete, so one further row proves nothing.
    let reads_on = sample(body, separator, escaping).len() > sample(body, separator, usual).len() + 1;
    if reads_on { escaping } else { usual }
}

/// The separator that cuts the most rows evenly, and then into the most fields.
fn likely_separator(body: &str, quotings: &[Quoting]) -> Result<u8, TextError> {
    let mut scores = Vec::new();
    for separator in SEPARATORS {
        // Only a first row that the usual quoting cannot parse is cut by another one.
        let usual = sample(body, separator, quotings[0]);
        let width = usual.first().map(Vec::len);
        if width == Some(1) {
            continue;
        }
        let others = quotings[1..].iter().filter(|_| usual.len() < SAMPLED_ROWS);
        let samples = others.map(|quoting| sample(body, separator, *quoting));
        let mut scored: Vec<_> = samples.filter_map(|rows| Some((rows.len(), rows.first()?.len()))).collect();
        scored.extend(width.map(|width| (usual.len(), width)));
        scored.retain(|(_, fields)| *fields > 1 && width.is_none_or(|width| width == *fields));
        scores.extend(scored.into_iter().max().map(|score| (score, separator)));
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
