//! Tells a file's syntax and dialect from its beginning. Text is UTF-8, unless a byte order mark or a setting says otherwise.

mod comments;

use encoding_rs::{Encoding, UTF_8};
use serde::{Deserialize, Serialize};
use skein_model::source::{CsvDialect, PlainFormat, Quoting, RuleInputs};

use super::SurveyError;
use super::block::BlockLimits;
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
    /// The described string columns and fields whose values are kept as JSON.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub json_text: Vec<String>,
    /// Whether the table was published by a release that knew no comments, `NaN` or separators at the ends of lines, and
    /// trusted a named encoding. No description has it.
    #[serde(skip)]
    pub keeps_old_reading: bool,
    /// The encoding of files that are not UTF-8, in a table that was published with it. No description has it.
    #[serde(skip)]
    pub detected_encoding: Option<String>,
    /// See [`CsvDialect::table_names`]. No description has them.
    #[serde(skip)]
    pub table_names: Vec<String>,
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

    /// Whether a file's first rows show all that a reader must know. Quotes and decimal marks can surprise in any row, and
    /// so can UTF-8 in a file that is said to have another encoding.
    pub fn is_complete_csv(&self) -> bool {
        let has_quoting = self.quote.as_deref() == Some("") || self.quote.is_some() && self.escape.is_some();
        let has_mark = self.decimal_comma.is_some() || self.separator.is_some_and(|separator| separator != ';');
        let is_trusted = |name: &String| self.keeps_old_reading || Encoding::for_label(name.as_bytes()) == Some(UTF_8);
        self.is_json == Some(false) && self.encoding.as_ref().is_some_and(is_trusted) && has_quoting && has_mark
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
        // UTF-16 without a byte order mark can be valid UTF-8.
        (.., [1..=255, 0, 1..=255, 0, ..] | [0, 1..=255, 0, 1..=255, ..]) => {
            return Err(SurveyError::NotUtf8 { line: 1, is_partly_utf8: false });
        }
        _ => UTF_8,
    };
    let is_cut_off = head.len() as u64 >= super::survey::HEAD_BYTES;
    let head = encoding.decode(head).0.replace("\r\n", "\n").replace('\r', "\n");
    // Excel's way to name the separator.
    let announced = match head.as_bytes() {
        [b's', b'e', b'p', b'=', separator, b'\n', ..] => Some(char::from(*separator)),
        _ => None,
    };
    let separator = settings.separator.or(announced);
    let detects_comments = settings.skip_lines.is_none() && announced.is_none() && !settings.keeps_old_reading;
    let comments = if detects_comments { comments::count(&head, is_cut_off, settings)? } else { 0 };
    let skip_lines = settings.skip_lines.unwrap_or(comments + u32::from(announced.is_some()));
    let body: String = head.split_inclusive('\n').skip(skip_lines as usize).collect();
    let first = body.trim_start().lines().next().unwrap_or_default();
    if separator.is_none() && first.bytes().any(|byte| byte < b' ' && byte != b'\t') {
        return Err(SurveyError::Nameless(
            "its first line has control characters, as Hive's text and binary files have".into(),
        ));
    }
    let csv =
        if settings.is_json.unwrap_or(begins_json(first)) { None } else { Some(dialect(&body, separator, settings)?) };
    Ok(PlainFormat {
        encoding: encoding.name().to_owned(),
        skip_lines,
        skips_comments: comments > 0,
        allows_nan: csv.is_none() && !settings.keeps_old_reading,
        json_text: Vec::new(),
        csv,
    })
}

fn begins_json(line: &str) -> bool {
    let is_array =
        line.strip_prefix('[').map(str::trim).is_some_and(|rest| rest.starts_with('{') || matches!(rest, "" | "]"));
    line.starts_with('{') || is_array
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
            let rows: Vec<_> = sample(body, separator, quoting).collect();
            let has_fractions = |mark| {
                let mut numerals = rows.iter().flatten().filter_map(|field| Numeral::parse(field, mark));
                numerals.any(|numeral| !matches!(numeral.fraction.len(), 0 | 3))
            };
            has_fractions(b',') && !has_fractions(b'.')
        }
        None => false,
    };
    let header = settings.header.unwrap_or(true);
    let pads_short_rows = settings.pad_short_rows;
    let mut dialect = CsvDialect {
        separator,
        header,
        decimal_comma,
        null_text: settings.null_text.clone(),
        quoting,
        pads_short_rows,
        ends_with_separator: false,
        table_names: settings.table_names.clone(),
    };
    // Without a header, only a description tells such a separator from a last column of nulls.
    dialect.ends_with_separator =
        header && !pads_short_rows && !settings.keeps_old_reading && rows_end_with_separator(body, &dialect);
    Ok(dialect)
}

/// Whether most rows have an empty field behind those that the header names.
fn rows_end_with_separator(body: &str, dialect: &CsvDialect) -> bool {
    let separator = char::from(dialect.separator);
    if !body.lines().any(|line| line.ends_with(separator)) {
        return false;
    }
    let mut text = DecodedText::of(body);
    let mut rows = CsvRows::new(&CsvDialect { ends_with_separator: true, ..dialect.clone() });
    let mut account = TextAccount::default();
    account.set_bad_lines_aside();
    let mut fitting = 0;
    while let Ok(Some(count)) =
        rows.next_block(&mut text, BlockLimits { rows: usize::MAX, bytes: usize::MAX }, &mut account)
    {
        fitting += count;
    }
    // The header always fits, so it counts only if it has the separator too.
    let lacks_separator = !body.lines().next().is_some_and(|header| header.ends_with(separator));
    fitting > account.take_bad_lines().len() + usize::from(lacks_separator)
}

/// The first rows, as far as they are well-formed and of one width.
fn sample(body: &str, separator: u8, quoting: Quoting) -> impl Iterator<Item = Vec<String>> + use<> {
    sample_in(body, &CsvDialect { quoting, ..CsvDialect::separated_by(separator) })
}

/// Rows are read in blocks, and only on demand: a table can have thousands of files, each of which is tried in several dialects.
fn sample_in(body: &str, dialect: &CsvDialect) -> impl Iterator<Item = Vec<String>> + use<> {
    let mut text = DecodedText::of(body);
    let mut rows = CsvRows::new(dialect);
    let next_block = move || {
        let limits = BlockLimits { rows: SAMPLED_ROWS, bytes: usize::MAX };
        let count = rows.next_block(&mut text, limits, &mut TextAccount::default()).ok()??;
        Some((0..count).map(|row| rows.owned_texts(row)).collect::<Vec<_>>())
    };
    std::iter::from_fn(next_block).flatten().take(SAMPLED_ROWS)
}

/// Whether the first row of the CSV file that begins with `head` may be one of its rows, because nothing shows that it has names.
///
/// `name,country` has common names, and `dept_no,site` above `D1,Graz` has an identifier. `al,rome` differs from `Cy,Graz` only in
/// case, which counts only if many rows follow and none is like it. `Ann,email` mixes two styles, so its one common name does
/// not count.
pub(super) fn has_header_like_rows(head: &[u8], format: &PlainFormat) -> Result<bool, TextError> {
    const MANY_ROWS: usize = 20;
    let Some(dialect) = format.csv.as_ref().filter(|dialect| dialect.header) else { return Ok(false) };
    let text = encoding(&format.encoding)?.decode(head).0;
    let body: String = text.split_inclusive('\n').skip(format.skip_lines as usize).collect();
    let rows: Vec<_> = sample_in(&body, dialect).collect();
    let [header, rows @ ..] = rows.as_slice() else { return Ok(false) };
    let mut common_names = 0;
    let mut has_name = false;
    let mut unlike_columns = 0;
    for (position, name) in header.iter().enumerate() {
        let form = FieldForm::of(name);
        if form.is_address {
            return Ok(true);
        }
        let values = rows.iter().filter_map(|row| row.get(position)).filter(|value| !value.is_empty());
        // A column of words such as `email` and `text` has them as its values.
        common_names += usize::from(is_common_name(name) && !values.clone().any(|value| is_common_name(value)));
        let forms: Vec<_> = values.map(|value| FieldForm::of(value)).collect();
        let has_identifiers = forms.iter().any(|form| form.is_identifier);
        let is_unlike = !name.is_empty() && !forms.is_empty() && !forms.contains(&form);
        unlike_columns += usize::from(is_unlike);
        has_name |= is_unlike && form.is_identifier && !has_identifiers;
    }
    let begins_with = |is_of_case: fn(char) -> bool| header.iter().any(|name| name.starts_with(is_of_case));
    let mixes_styles = begins_with(char::is_uppercase) && begins_with(char::is_lowercase);
    has_name |= common_names > usize::from(mixes_styles);
    Ok(!has_name && (rows.len() < MANY_ROWS || unlike_columns * 2 <= header.len()))
}

/// Whether a field ends in a word that often names a column, and is seldom a value.
fn is_common_name(field: &str) -> bool {
    const WORDS: &str = "address category city code comment company country date department description email gender id key label \
                         language name phone region state status text title type url username value";
    let field = field.trim().to_lowercase();
    // Few words count after a space, because of values such as `Kansas City`.
    let last_word = field.rsplit('_').next().unwrap_or_default();
    WORDS.split(' ').any(|word| word == last_word) || field.ends_with(" name") || field.ends_with(" id")
}

/// The traits of a string that the values of one column usually share.
#[derive(PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "the traits are independent, and are only compared")]
struct FieldForm {
    has_lower_case: bool,
    has_upper_case: bool,
    has_digit: bool,
    /// In `snake_case` or `camelCase`.
    is_identifier: bool,
    /// An email address or a URL.
    is_address: bool,
}

impl FieldForm {
    fn of(text: &str) -> Self {
        Self {
            has_lower_case: text.contains(char::is_lowercase),
            has_upper_case: text.contains(char::is_uppercase),
            has_digit: text.contains(|c: char| c.is_ascii_digit()),
            is_identifier: text.chars().all(|c| c.is_alphanumeric() || c == '_')
                && (text.contains('_') || text.starts_with(char::is_lowercase) && text.contains(char::is_uppercase)),
            is_address: text.contains("://") || text.split_once('@').is_some_and(|(_, host)| host.contains('.')),
        }
    }
}

/// The reading that the survey tries first. A large file can be split only if this guess is right.
fn likely_quoting(body: &str, separator: u8, quotings: &[Quoting]) -> Quoting {
    let usual = quotings[0];
    let escaping = Quoting { escape: Some(b'\\'), ..usual };
    if usual == escaping || !quotings.contains(&escaping) || !body.contains("\\\"") {
        return usual;
    }
    // The last row of `body` may be incomplete, so one further row proves nothing.
    let reads_on = sample(body, separator, escaping).count() > sample(body, separator, usual).count() + 1;
    if reads_on { escaping } else { usual }
}

/// The separator that cuts the most rows evenly, and then into the most fields.
fn likely_separator(body: &str, quotings: &[Quoting]) -> Result<u8, TextError> {
    let mut scores = Vec::new();
    for separator in SEPARATORS {
        // Only a first row that the usual quoting cannot parse is cut by another one.
        let width = sample(body, separator, quotings[0]).next().map(|row| row.len());
        let mut best = None;
        for quoting in quotings {
            let mut rows = sample(body, separator, *quoting);
            let fields = rows.next().map_or(0, |row| row.len());
            if fields > 1 && width.is_none_or(|width| width == fields) {
                best = best.max(Some((1 + rows.count(), fields)));
            }
            if width.is_some_and(|width| width == 1 || best == Some((SAMPLED_ROWS, width))) {
                break;
            }
        }
        scores.extend(best.map(|score| (score, separator)));
    }
    scores.sort_unstable();
    match scores[..] {
        [.., (second, one), (best, other)] if second == best => Err(TextError::Unsupported(format!(
            "both {:?} and {:?} may separate its fields; add --separator (a description's `separator`)",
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sample_spans_blocks_and_ends_before_the_first_faulty_row() {
        let row = format!("1,{}\n", "x".repeat(1_000));
        let sampled = |body: String| sample(&body, b',', Quoting::STANDARD).count();
        assert_eq!(sampled(row.repeat(SAMPLED_ROWS + 9)), SAMPLED_ROWS);
        assert_eq!(sampled(format!("{}\n{row}", row.repeat(40))), 41);
        assert_eq!(sampled(format!("{}1,2,3\n{row}", row.repeat(40))), 40);
        assert_eq!(sampled(format!("{}1,\"2\"3\n{row}", row.repeat(40))), 40);
    }
}
