//! Finds out from sample values what a column of strings holds: times in some format, numbers in some notation, or booleans.

pub(crate) mod ambiguity;
mod numbers;
pub(crate) mod personal;
pub(crate) mod spelling;
#[cfg(test)]
mod tests;
mod times;

use std::collections::BTreeSet;

use itertools::Itertools;
use skein_model::shown::{form, truncated};
use skein_model::source::SourceColumn;
use skein_model::text::sql::{quote_identifier, quote_text};
use skein_model::types::DataType;
use skein_policy::{CastColumn, ComputeColumn, PolicyEdit, SchemaRules};

use ambiguity::Ambiguity;

/// Words for a missing value, in lower case and without punctuation: `na` stands for `N/A`, `#N/A` and `n.a.`.
const MARKERS: &str = "na nan nat nd ka null nul none nil unknown unk undefined missing empty blank void tbd nodata novalue \
                       notavailable notapplicable notset";
/// Words that a cast to boolean reads.
const BOOLEANS: [&str; 10] = ["true", "false", "t", "f", "yes", "no", "y", "n", "1", "0"];
const OTHER_TRUE: [&str; 7] = ["on", "j", "ja", "oui", "si", "sí", "wahr"];
const OTHER_FALSE: [&str; 5] = ["off", "nein", "nej", "non", "falsch"];
/// Characters of a form that a message shows.
const MAX_FORM_CHARS: usize = 60;

pub(crate) fn same_name(one: &str, other: &str) -> bool {
    one.to_lowercase() == other.to_lowercase()
}

pub(crate) fn find<'a>(columns: &'a [SourceColumn], name: &str) -> Option<&'a SourceColumn> {
    columns.iter().find(|column| same_name(&column.name, name))
}

pub(crate) fn is_string(data_type: &DataType) -> bool {
    matches!(data_type, DataType::String | DataType::Char { .. } | DataType::Varchar { .. })
}

pub(crate) fn is_time(data_type: &DataType) -> bool {
    matches!(data_type, DataType::Date | DataType::Timestamp | DataType::TimestampTz)
}

/// `name`, or with a number behind it if a column has that name.
pub(crate) fn free_name(columns: &[SourceColumn], name: &str) -> String {
    let numbered = (2..).map(|number| format!("{name}_{number}"));
    std::iter::once(name.to_owned()).chain(numbered).find(|name| find(columns, name).is_none()).unwrap_or_default()
}

/// A column in SQL, in backticks only where it needs them.
pub(crate) fn in_sql(column: &str) -> String {
    let expression = skein_expr::Expression::parse(column, skein_expr::Kind::Row);
    let is_plain = column.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
        && expression.is_ok_and(|one| one.columns().len() == 1);
    if is_plain { column.to_owned() } else { quote_identifier(column) }
}

/// The words of a name in lower case, split at punctuation, digits and capitals.
pub(crate) fn words(name: &str) -> Vec<String> {
    let mut spaced = String::new();
    for letter in name.chars() {
        if letter.is_uppercase() && spaced.ends_with(char::is_lowercase) {
            spaced.push(' ');
        }
        spaced.push(if letter.is_alphabetic() { letter } else { ' ' });
    }
    spaced.split_whitespace().map(str::to_lowercase).collect()
}

/// Whether a list with spaces between its words has this one.
pub(crate) fn is_among(list: &str, word: &str) -> bool {
    list.split(' ').any(|one| one == word)
}

/// The [`form`] of a value in quotes. Its control characters are escaped, where `form` shows a blank.
pub(crate) fn visible_form(value: &str) -> String {
    let of_character = |c: char| if c.is_control() { c.to_string() } else { form(&c.to_string()) };
    format!("{:?}", truncated(value, MAX_FORM_CHARS).chars().map(of_character).collect::<String>())
}

fn sql_list<'a>(values: impl IntoIterator<Item = &'a str>) -> String {
    values.into_iter().map(quote_text).join(", ")
}

/// A column as a string, in SQL.
fn string_of(column: &SourceColumn) -> String {
    let name = in_sql(&column.name);
    if is_string(&column.data_type) { name } else { format!("cast({name} as string)") }
}

/// A way to read a column's values as a type.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Reading {
    /// Gives a string that a strict cast reads. A value in another notation stays one that the cast refuses.
    sql: String,
    data_type: DataType,
    /// Present if a cast with this format, which may be empty, does the same as the SQL.
    format: Option<String>,
    /// The values that it does not read, without padding.
    pub(crate) misfits: BTreeSet<String>,
    /// Completes "the values are …".
    pub(crate) what: String,
    /// Present if the values have another meaning too.
    pub(crate) doubt: Option<String>,
    /// Present if other rows could mean something else by the same notation.
    pub(crate) ambiguity: Option<Ambiguity>,
    /// Whether some values fit only the opposite notation, so that those which fit both cannot be trusted.
    pub(crate) is_contested: bool,
    /// Whether it removes separators of thousands, or reads a decimal comma.
    pub(crate) rewrites_separators: bool,
    /// Describes notations whose values are on different scales, if the column has such. No cast is right then.
    pub(crate) two_notations: Option<String>,
    /// Whether some values become null.
    pub(crate) has_markers: bool,
    /// Whether it reads times from digits that are as likely to be plain numbers.
    pub(crate) could_be_numbers: bool,
}

impl Reading {
    fn new(sql: String, data_type: DataType, what: String, misfits: &[&str]) -> Self {
        Self {
            sql,
            data_type,
            format: None,
            misfits: misfits.iter().map(|value| (*value).to_owned()).collect(),
            what,
            doubt: None,
            ambiguity: None,
            is_contested: false,
            rewrites_separators: false,
            two_notations: None,
            has_markers: false,
            could_be_numbers: false,
        }
    }

    fn add_doubt(&mut self, doubt: &str) {
        self.doubt = Some(self.doubt.take().map_or_else(|| doubt.to_owned(), |earlier| format!("{earlier}; {doubt}")));
    }

    pub(crate) fn edit(&self, column: &str) -> PolicyEdit {
        let column = column.to_owned();
        let data_type = self.data_type.to_string();
        match self.format.clone() {
            Some(format) => PolicyEdit::Cast { column, data_type, format },
            None => PolicyEdit::Compute { column, sql: self.sql.clone(), data_type },
        }
    }
}

fn is_marker(value: &str, wanted: &DataType) -> bool {
    let word: String = value.to_lowercase().chars().filter(|c| c.is_alphanumeric()).collect();
    let is_zero_date = is_time(wanted) && word.starts_with('0') && word.chars().all(|c| "0tz".contains(c));
    match wanted {
        DataType::Float | DataType::Double if value.eq_ignore_ascii_case("nan") => false,
        _ if word == "n" => value.starts_with('\\'),
        _ => is_zero_date || is_among(MARKERS, &word) || value.chars().all(|c| "-–—?._*#/: \t\0".contains(c)),
    }
}

/// The reading that fits most values, as `wanted` or a wider type. `stated` is the policy's format of times.
pub(crate) fn read(column: &SourceColumn, values: &[&str], wanted: &DataType, stated: Option<&str>) -> Option<Reading> {
    let is_padded = values.iter().any(|value| value.trim_matches(' ') != *value);
    let text = if is_padded { format!("trim({})", string_of(column)) } else { string_of(column) };
    let distinct: BTreeSet<&str> = values.iter().map(|value| value.trim_matches(' ')).collect();
    let (markers, values): (Vec<&str>, Vec<&str>) = distinct.into_iter().partition(|value| is_marker(value, wanted));
    let mut reading = match wanted {
        DataType::Int | DataType::BigInt | DataType::Float | DataType::Double | DataType::Decimal { .. } => {
            numbers::read(&text, &values, wanted)?
        }
        DataType::Boolean => booleans(&text, &values)?,
        _ if is_time(wanted) => times::read(&text, &values, wanted, stated)?,
        _ => return None,
    };
    reading.has_markers = !markers.is_empty();
    if is_padded || reading.has_markers {
        reading.format = None;
    }
    if reading.has_markers {
        let list = sql_list(markers.iter().copied());
        reading.sql = if markers.len() == 1 && reading.sql == text {
            format!("nullif({text}, {list})")
        } else {
            format!("if({text} in ({list}), null, {})", reading.sql)
        };
        reading.what += &format!(", with \"{}\" for a missing value", markers.join("\" or \""));
        if *wanted == DataType::Boolean && markers.contains(&"") {
            reading.add_doubt("an empty string is read as null, and could also mean false");
        }
    }
    Some(reading)
}

/// A second reading for the partitions that `common` does not fit. Each row is a value of `partition` and one of `column`.
pub(crate) fn read_by_partition(
    column: &SourceColumn,
    partition: &SourceColumn,
    rows: &[(&str, &str)],
    common: &Reading,
    wanted: &DataType,
) -> Option<Reading> {
    let misfits = rows.iter().filter(|(_, value)| common.misfits.contains(value.trim_matches(' ')));
    let odd: BTreeSet<&str> = misfits.map(|(key, _)| *key).collect();
    let read_part = |is_odd: bool, wanted: &DataType| {
        let part = rows.iter().filter(|(key, _)| odd.contains(key) == is_odd);
        let values: Vec<&str> = part.map(|(_, value)| *value).collect();
        read(column, &values, wanted, None)
            .filter(|reading| reading.misfits.is_empty() && reading.two_notations.is_none())
    };
    let usual = read_part(false, wanted)?;
    let other = read_part(true, &usual.data_type)?;
    let condition = format!("{} in ({})", string_of(partition), sql_list(odd));
    let sql = format!("if({condition}, {}, {})", other.sql, usual.sql);
    let what = format!("{} where {condition}, and else {}", other.what, usual.what);
    Some(Reading {
        doubt: Some(format!(
            "column {} is read as {what}; the latter also holds for unsampled and later partitions",
            column.name
        )),
        ambiguity: common.ambiguity,
        has_markers: common.has_markers,
        ..Reading::new(sql, other.data_type, what, &[])
    })
}

fn booleans(text: &str, values: &[&str]) -> Option<Reading> {
    let is_in = |words: &[&str], value: &str| words.contains(&value.to_lowercase().as_str());
    let mut misfits: Vec<&str> = values.iter().copied().filter(|value| !is_in(&BOOLEANS, value)).collect();
    let mut sql = text.to_owned();
    // Beside 1 and 0, it is a third state such as "unknown".
    let is_minus_one_true = values.contains(&"-1") && !values.contains(&"1");
    if is_minus_one_true {
        misfits.retain(|value| *value != "-1");
        sql = format!("if({text} = '-1', 'true', {sql})");
    }
    for (words, meaning) in [(&OTHER_FALSE[..], false), (&OTHER_TRUE[..], true)] {
        let found = sql_list(misfits.iter().copied().filter(|value| is_in(words, value)));
        misfits.retain(|value| !is_in(words, value));
        if !found.is_empty() {
            sql = format!("if({text} in ({found}), '{meaning}', {sql})");
        }
    }
    let format = (sql == text).then(String::new);
    let doubt = is_minus_one_true.then(|| {
        "the rows with -1 are kept as true, as in Access and Visual Basic, but -1 could also mean unknown".to_owned()
    });
    let reading = Reading { format, doubt, ..Reading::new(sql, DataType::Boolean, "booleans".to_owned(), &misfits) };
    (misfits.len() < values.len()).then_some(reading)
}

/// The rule that computes a column.
pub(crate) fn computed<'a>(rules: &'a SchemaRules, column: &str) -> Option<&'a ComputeColumn> {
    rules.compute.iter().find(|rule| same_name(&rule.name, column))
}

/// The rule that casts a column.
pub(crate) fn cast_of<'a>(rules: &'a SchemaRules, column: &str) -> Option<&'a CastColumn> {
    rules.cast.iter().find(|rule| same_name(&rule.column, column))
}
