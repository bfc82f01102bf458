//! Decides whether the names in a file of CSV or JSON lines belong to its table.
//!
//! The first row of a CSV file is data until these checks have accepted it as a header. A policy may mask that data, so the
//! refusals show only the form of its fields.

use std::collections::BTreeSet;

use skein_engine_formats::text::plain::FileSurvey;
use skein_model::note::NameList;
use skein_model::problem::{Code, Problem};
use skein_model::shown::form;

pub(super) const DESCRIBE: &str = "describe the table in a description file (--description, or `description` of the connection); \
                                   `skein docs csv` has examples";
pub(super) const SPLIT: &str = "If only the first part of a split file has the header, join the parts with `cat`";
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
            (None, false) => shared > fewer / 2,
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
                "If each file is a table, copy their folder with --layout database. If none has a header, add --header false. {SPLIT}. Otherwise list the `columns` when you {DESCRIBE}"
            ),
        ))
    }
}
