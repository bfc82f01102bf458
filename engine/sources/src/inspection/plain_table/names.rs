//! Decides whether the names in a file of CSV or JSON lines belong to its table.
//!
//! The first row of a CSV file is data until these checks have accepted it as a header. A policy may mask that data, so the
//! refusals show only the form of its fields.

use std::collections::{BTreeMap, BTreeSet};

use skein_engine_formats::text::plain::FileSurvey;
use skein_model::note::NameList;
use skein_model::problem::{Code, Problem};
use skein_model::shown::form;

pub(super) const DESCRIBE: &str = "describe the table in a description file (--description, or `description` of the connection); \
                                   `skein docs csv` has examples";
pub(super) const SPLIT: &str = "If only the first part of a split file has the header, join the parts with `cat`";
pub(super) const NO_HEADER: &str = "If it is data, add --header false (a connection's `csvHeader`, a description's \
                                    `header`), and select this table with --include if others have a header";
pub(super) const HEADER_OR_DATA: &str = "The first row may be a header or data";
/// Most columns that a message names.
pub(super) const MAX_NOTED: usize = 50;

fn listed(names: &[String]) -> String {
    NameList::first(MAX_NOTED, names).to_string()
}

/// Names in lower case.
#[derive(Default)]
pub(super) struct ColumnNames(BTreeSet<String>);

impl ColumnNames {
    pub(super) fn of<'a>(names: impl IntoIterator<Item = &'a String>) -> Self {
        Self(names.into_iter().map(|name| name.to_lowercase()).collect())
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.0.contains(&name.to_lowercase())
    }
}

/// Whether a name was made from the position of an empty field, which a row of data can have too.
fn is_generated(name: &str) -> bool {
    name.strip_prefix("column_").is_some_and(|number| number.parse::<u32>().is_ok())
}

/// Whether a file has enough of the `expected` columns. It may lack some, or have further ones. If a CSV file does both,
/// most of its names must be expected, because one field of a data row can equal a name by chance.
fn names_expected_columns(file: &FileSurvey, expected: &ColumnNames, keys: &ColumnNames) -> bool {
    let names: Vec<&String> = file.fields.names().iter().filter(|name| !keys.has(name)).collect();
    let shared: Vec<&String> = names.iter().copied().filter(|name| expected.has(name)).collect();
    let fewer = names.len().min(expected.0.iter().filter(|name| !keys.has(name)).count());
    match &file.format.csv {
        _ if shared.len() == fewer => true,
        None => !shared.is_empty(),
        Some(dialect) if !dialect.header => true,
        Some(_) => shared.iter().filter(|name| !is_generated(name)).count() * 2 > fewer,
    }
}

/// The keys of a JSON file, or the forms of the fields in the first row of a CSV file.
fn shown_names(file: &FileSurvey) -> String {
    let names = file.fields.names();
    let Some(dialect) = &file.format.csv else { return format!("it has the keys {}", listed(names)) };
    let forms: Vec<String> = names.iter().map(|name| format!("{:?}", form(name))).collect();
    let separator = char::from(dialect.separator);
    format!("read with the separator {separator:?}, its first row has fields of the forms {}", listed(&forms))
}

/// Refuses a file that would give nulls for the `described` columns.
pub(super) fn check_described(
    path: &str,
    file: &FileSurvey,
    described: &[String],
    keys: &ColumnNames,
) -> Result<(), Problem> {
    if names_expected_columns(file, &ColumnNames::of(described), keys) {
        return Ok(());
    }
    let next = if file.format.csv.is_some() {
        format!(
            "Correct the file, or the description's `columns`, `separator`, `header` or `skip_lines`. Without `separator`, the separator is detected for each file. {SPLIT}"
        )
    } else {
        "Correct the file or the description's `columns`, or move the file out of the table's folder".to_owned()
    };
    Err(Problem::new(
        Code::SchemaConflict,
        format!("{path:?} does not name the described columns"),
        format!("{}, and the description has {}", shown_names(file), listed(described)),
        next,
    ))
}

/// The first rows of a table's CSV files. A file that does not show by itself that it has a header, such as a part without rows,
/// needs other files that begin with the same row.
#[derive(Default)]
pub(super) struct FirstRows(BTreeMap<Vec<String>, HeaderEvidence>);

#[derive(Default)]
struct HeaderEvidence {
    first_path: String,
    is_shown: bool,
    /// The export of the last file, as [`export_of`] gives it.
    last_export: Option<String>,
    /// Whether two parts of one export begin with the row. Separate exports of the same rows do so without a header too.
    is_repeated: bool,
    has_rows: bool,
    /// Whether the row is all that some file has, or stands above numbers or times.
    stands_out: bool,
}

impl HeaderEvidence {
    fn suffices_for(&self, names: &[String]) -> bool {
        let are_words = names.iter().all(|name| name.chars().all(|c| c.is_alphanumeric() || "_- ?".contains(c)));
        self.is_shown || (self.is_repeated && self.has_rows && are_words && self.stands_out)
    }
}

/// The path of a part without the numbers that Redshift (`0003_part_00`, or `003`) or BigQuery (twelve digits) appends.
/// `None` for any other name.
fn export_of(path: &str) -> Option<&str> {
    let stem = [".gz", ".bz2", ".zst"].into_iter().find_map(|ending| path.strip_suffix(ending)).unwrap_or(path);
    let prefix = stem.trim_end_matches(|c: char| c.is_ascii_digit());
    if let Some(with_slice) = prefix.strip_suffix("_part_") {
        return with_slice.get(..with_slice.len().checked_sub(4)?);
    }
    let number = &stem[prefix.len()..];
    (matches!(number.len(), 3 | 12) && number.starts_with('0')).then_some(prefix)
}

impl FirstRows {
    /// A round reads only some files, so the `known` columns stand in for the others.
    pub(super) fn add(&mut self, path: &str, file: &FileSurvey, known: &ColumnNames) {
        let names = file.fields.names();
        if file.format.csv.is_none() || names.is_empty() {
            return;
        }
        let first = || HeaderEvidence { first_path: path.to_owned(), ..HeaderEvidence::default() };
        let evidence = self.0.entry(names.to_vec()).or_insert_with(first);
        evidence.is_shown |= file.shows_header(path) || names.iter().all(|name| known.has(name));
        let export = export_of(path);
        evidence.is_repeated |= export.is_some() && export == evidence.last_export.as_deref();
        evidence.last_export = export.map(str::to_owned);
        evidence.has_rows |= file.rows > 0;
        evidence.stands_out |= file.rows == 0 || file.has_evident_header();
    }

    /// Refuses the first file whose first row may be data.
    pub(super) fn check(&self) -> Result<(), Problem> {
        let doubtful = self.0.iter().filter(|(names, evidence)| !evidence.suffices_for(names));
        let Some((names, evidence)) = doubtful.min_by_key(|&(_, evidence)| &evidence.first_path) else { return Ok(()) };
        let why = "it is not Parquet, ORC, Avro or JSON lines, and neither its name nor its values show that it is CSV with a header";
        let why = format!("{:?}: {why}", evidence.first_path);
        Err(if names.len() > 1 || evidence.has_rows {
            let next =
                format!("If its first row names the columns, add --header true. {NO_HEADER}. Otherwise {DESCRIBE}");
            Problem::new(Code::SettingNeeded, HEADER_OR_DATA, why, next)
        } else {
            let next = format!("Correct the file, or {DESCRIBE}");
            Problem::new(Code::NoSchema, "Nothing describes the table's columns", why, next)
        })
    }
}

/// The words of the stream in a file name of Firehose, `STREAM-VERSION-YYYY-MM-DD-HH-MM-SS-ID`.
fn firehose_stream(path: &str) -> Option<Vec<&str>> {
    const TIME_DIGITS: [usize; 6] = [4, 2, 2, 2, 2, 2];
    let mut words: Vec<&str> = path.rsplit('/').next()?.split('-').collect();
    let version = words.windows(1 + TIME_DIGITS.len()).position(|numbers| {
        numbers.iter().all(|word| word.parse::<u32>().is_ok())
            && numbers[1..].iter().map(|word| word.len()).eq(TIME_DIGITS)
    })?;
    words.truncate(version);
    Some(words)
}

/// The files of a table that were accepted so far.
pub(super) struct EarlierFiles<'a> {
    pub(super) first_path: &'a str,
    pub(super) format: &'static str,
    pub(super) names: &'a [String],
    /// Whether a description without columns says that the files are one table.
    pub(super) are_described: bool,
}

impl EarlierFiles<'_> {
    /// Refuses a file of another table. Files of one table may gain columns over time, and JSON may leave out keys.
    /// A file that has only `published` columns always fits, because the file that had all of them may be gone.
    pub(super) fn check_related(
        &self,
        path: &str,
        file: &FileSurvey,
        published: &ColumnNames,
        keys: &ColumnNames,
    ) -> Result<(), Problem> {
        let names = file.fields.names();
        let earlier = ColumnNames::of(self.names);
        let shared = names.iter().filter(|name| earlier.has(name)).count();
        let fewer = names.len().min(self.names.len());
        let is_related = match (&file.format.csv, self.are_described) {
            (None, true) => true,
            (Some(_), true) => names_expected_columns(file, &earlier, keys),
            (None, false) => {
                let stream = firehose_stream(path);
                shared > fewer / 2 || (stream.is_some() && stream == firehose_stream(self.first_path))
            }
            (Some(_), false) => shared == fewer,
        };
        let why = if fewer == 0 {
            return Ok(());
        } else if self.format != file.format.name() {
            format!("it is {}, and they are {}", file.format.name(), self.format)
        } else if is_related || names.iter().all(|name| published.has(name) || keys.has(name)) {
            return Ok(());
        } else {
            format!(
                "{}, and {shared} of these are among the {} names in the files from {:?} on",
                shown_names(file),
                self.names.len(),
                self.first_path
            )
        };
        Err(Problem::new(
            Code::SchemaConflict,
            format!("{path:?} does not look like the same table as the files before it"),
            why,
            format!(
                "If each file is a table, copy their folder with --layout database. If none has a header, add --header false, and select this table with --include if others have one. {SPLIT}. Otherwise list the `columns` when you {DESCRIBE}"
            ),
        ))
    }
}
