//! Accounts for every line and field of a text file.
//!
//! The code that cuts text counts what it finds, and a reader says what became of each part. The two must agree at the end of the
//! file, so a reader that drops a line or a field without saying so fails its batch.
//!
//! Take a table of two columns, and a file with a header line, `1,Li` and `2,Berg, Anna`. Three lines are found: one is skipped
//! as the header, and two are used. The used lines have five fields: four are used, and one is skipped as surplus.

use std::collections::BTreeMap;

use skein_model::loss::LossKind;
use skein_model::omission::{Omission, Omissions};

use super::json::tree::{Json, Members};
use super::{FieldCheck, TextError};

/// Keys can be data, so only a few are listed by name.
const MAX_NAMED_KEYS: usize = 20;
const MAX_KEY_BYTES: usize = 64;

/// The reason why a part of a file is not read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Skipped {
    HeaderLine,
    FooterLine,
    CommentLine,
    SurplusField,
    Key,
    FurtherRecord,
    EscapeCharacter,
}

impl Skipped {
    fn omission(self, key: Option<&str>, count: u64) -> Omission {
        let omission = Omission::skipped_text(key, self.plural(), count);
        match self {
            // The table's settings say that these lines are no rows.
            Self::HeaderLine | Self::FooterLine | Self::CommentLine => omission,
            Self::SurplusField | Self::Key | Self::FurtherRecord | Self::EscapeCharacter => {
                omission.losing(LossKind::SkippedText)
            }
        }
    }

    fn plural(self) -> &'static str {
        match self {
            Self::HeaderLine => "header lines",
            Self::FooterLine => "footer lines",
            Self::CommentLine => "comment lines",
            Self::SurplusField => "fields beyond the last column",
            Self::Key => "values of JSON keys that no column takes",
            Self::FurtherRecord => "records or text after the first JSON object of a line",
            Self::EscapeCharacter => "escape characters that OpenCSVSerde drops",
        }
    }
}

/// A line that cannot be parsed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BadLine {
    /// Its number in the file, from 1.
    pub number: u64,
    /// The fault, without any of the line's values.
    pub why: String,
    /// The line itself, or all lines of a JSON object.
    pub text: String,
}

/// The fates of all lines, or of all fields.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Balance {
    pub(crate) found: u64,
    /// They became values, rejects, or the names of columns.
    pub(crate) used: u64,
    /// They are blank or null, so nothing is lost.
    pub(crate) empty: u64,
    /// They are on the list of omissions.
    pub(crate) listed: u64,
}

/// The account of one file, or of some of its pieces.
#[derive(Debug, Default)]
pub struct TextAccount {
    pub(crate) lines: Balance,
    pub(crate) fields: Balance,
    skipped: BTreeMap<Skipped, u64>,
    skipped_keys: BTreeMap<String, u64>,
    /// Present if lines that cannot be parsed are set aside. Otherwise such a line is an error.
    bad_lines: Option<Vec<BadLine>>,
    /// Present if columns are masked.
    pub field_check: Option<FieldCheck>,
}

impl TextAccount {
    /// Refuses a line whose `found` fields may have moved a masked value. An empty line has none to move.
    pub(super) fn check_fields(&mut self, found: usize, columns: usize, ends_empty: bool) -> Result<(), String> {
        match &mut self.field_check {
            Some(check) if found > 0 => check.line(found, columns, ends_empty),
            _ => Ok(()),
        }
    }

    /// From now on, the reader continues after a line that cannot be parsed.
    pub fn set_bad_lines_aside(&mut self) {
        self.bad_lines.get_or_insert_default();
    }

    pub(crate) fn sets_bad_lines_aside(&self) -> bool {
        self.bad_lines.is_some()
    }

    /// Whether lines were set aside, and not yet taken.
    pub fn has_bad_lines(&self) -> bool {
        self.bad_lines.as_ref().is_some_and(|lines| !lines.is_empty())
    }

    /// The lines that were set aside since the last call.
    pub fn take_bad_lines(&mut self) -> Vec<BadLine> {
        self.bad_lines.as_mut().map(std::mem::take).unwrap_or_default()
    }

    /// Sets a line aside, or fails if that is not wanted.
    pub(crate) fn add_bad_line(&mut self, number: u64, why: String, text: &str) -> Result<(), TextError> {
        let Some(lines) = &mut self.bad_lines else { return Err(TextError::Malformed { line: number, why }) };
        lines.push(BadLine { number, why, text: text.to_owned() });
        Ok(())
    }

    /// Lists parts that are neither lines nor fields.
    pub(crate) fn omit(&mut self, why: Skipped, count: u64) {
        if count > 0 {
            *self.skipped.entry(why).or_default() += count;
        }
    }

    pub(crate) fn skip_line(&mut self, why: Skipped, line: &[u8]) {
        if line.trim_ascii().is_empty() {
            self.lines.empty += 1;
        } else {
            self.lines.listed += 1;
            self.omit(why, 1);
        }
    }

    pub(crate) fn skip_field(&mut self, is_empty: bool) {
        if is_empty {
            self.fields.empty += 1;
        } else {
            self.fields.listed += 1;
            self.omit(Skipped::SurplusField, 1);
        }
    }

    /// Lists values beyond the last column, in a format whose other fields are not counted.
    pub(crate) fn add_surplus(&mut self, count: u64) {
        self.omit(Skipped::SurplusField, count);
    }

    /// Accounts for the members of a row's object that no column has taken. Returns the number of the others.
    pub(super) fn skip_keys(&mut self, members: &Members<'_>, taken: &TakenKeys) -> usize {
        let mut used = members.len();
        for (key, value) in taken.others(members) {
            used -= 1;
            if *value == Json::Null {
                self.fields.empty += 1;
                continue;
            }
            self.fields.listed += 1;
            if let Some(count) = self.skipped_keys.get_mut(key) {
                *count += 1;
            } else if self.skipped_keys.len() < MAX_NAMED_KEYS && is_name(key) {
                self.skipped_keys.insert(key.to_owned(), 1);
            } else {
                self.omit(Skipped::Key, 1);
            }
        }
        used
    }

    /// Describes the first balance that does not hold. It may be asked once the file has ended.
    pub fn imbalance(&self) -> Option<String> {
        [("lines", self.lines), ("fields", self.fields)].into_iter().find_map(|(parts, balance)| {
            let Balance { found, used, empty, listed } = balance;
            let why =
                format!("it has {found} {parts}, but {used} were used, {empty} are empty and {listed} are listed");
            (found != used + empty + listed).then_some(why)
        })
    }

    /// The skipped parts of the file at `path`.
    pub fn omissions(&self, path: &str) -> Omissions {
        let parts = self.skipped.iter().map(|(why, count)| why.omission(None, *count));
        let keys = self.skipped_keys.iter();
        let keys = keys.map(|(key, count)| Skipped::Key.omission(Some(key), *count));
        parts.chain(keys).map(|omission| omission.in_file(path)).collect()
    }
}

fn is_name(key: &str) -> bool {
    key.len() <= MAX_KEY_BYTES && is_identifier(key)
}

/// Whether the name can be written in the text of a struct's type.
pub(super) fn is_identifier(name: &str) -> bool {
    name.starts_with(|first: char| !first.is_ascii_digit())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
}

/// The members of a JSON object that columns, or the fields of a struct, have taken.
pub(super) struct TakenKeys(Vec<bool>);

impl TakenKeys {
    pub(super) fn none_of(members: usize) -> Self {
        Self(vec![false; members])
    }

    pub(super) fn mark(&mut self, position: Option<usize>) {
        if let Some(position) = position {
            self.0[position] = true;
        }
    }

    fn others<'a, 'b>(&self, members: &'b Members<'a>) -> impl Iterator<Item = (&'b str, &'b Json<'a>)> {
        let others = members.iter().zip(&self.0).filter(|(_, is_taken)| !**is_taken);
        others.map(|((key, value), _)| (key.as_ref(), value))
    }

    /// The number of members that are not taken, and are not null.
    pub(super) fn lost(&self, members: &Members<'_>) -> u64 {
        self.others(members).filter(|(_, value)| **value != Json::Null).count() as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_without_a_fate_breaks_the_balance() {
        let fields = Balance { found: 3, used: 2, ..Balance::default() };
        let mut account = TextAccount { fields, ..TextAccount::default() };
        assert_eq!(account.imbalance().unwrap(), "it has 3 fields, but 2 were used, 0 are empty and 0 are listed");
        account.skip_field(false);
        assert_eq!(account.imbalance(), None);
        account.lines.found = 1;
        assert!(account.imbalance().unwrap().contains("1 lines"));
    }
}
