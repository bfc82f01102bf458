//! Finds the string columns in which most values would convert to another type. The counts decide no type, only a hint.

use serde::{Deserialize, Serialize};
use skein_model::note::TextNote;
use skein_model::source::RuleInputs;
use skein_model::types::DataType;

use super::{ARRAY, OBJECT, SeenFields};

/// The values of a column that are not null or empty.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ValueCounts {
    /// Numbers, times and booleans, also in spellings that only a rule converts.
    pub(super) convertible: u64,
    null_words: u64,
    pub(super) others: u64,
}

impl ValueCounts {
    pub(super) fn add_string(&mut self, text: &str) {
        let may_convert = matches!(text.as_bytes(), [b' ' | b'-' | b'0'..=b'9', ..]);
        if is_null_word(text) {
            self.null_words += 1;
        } else if may_convert && (is_formatted_number(text) || begins_with_date(text)) {
            self.convertible += 1;
        } else {
            self.others += 1;
        }
    }

    pub(super) fn merge(&mut self, other: Self) {
        self.convertible += other.convertible;
        self.null_words += other.null_words;
        self.others += other.others;
    }
}

/// Whether programs or people often write this text for a missing value.
#[inline]
pub(in crate::text::plain) fn is_null_word(text: &str) -> bool {
    matches!(text, "NA" | "N/A" | "n/a" | "#N/A" | "NULL" | "null" | "None" | "-" | "?" | r"\N")
}

/// Whether a string is a number such as `1,234.5`, `12,5`, `7%`, or one with blanks around it.
fn is_formatted_number(text: &str) -> bool {
    let number = text.trim_matches(' ').trim_end_matches('%');
    let has_marks = number.len() < text.len() || number.contains(',');
    let digits = number.strip_prefix('-').unwrap_or(number);
    let groups = || digits.split([',', '.']);
    has_marks
        && groups().all(|group| !group.is_empty() && group.bytes().all(|byte| byte.is_ascii_digit()))
        && groups().rev().skip(1).take(groups().count().saturating_sub(2)).all(|group| group.len() == 3)
}

/// Whether a string begins like `23/11/2026`, `1/2/26`, `9-Jan-2025` or `2025-01-09T09:00`, and not like a phone number or a version.
fn begins_with_date(text: &str) -> bool {
    let date = text.split([' ', 'T']).next().unwrap_or_default();
    let mut lengths = date.split(['/', '.', '-']).map(str::len);
    match [lengths.next(), lengths.next(), lengths.next(), lengths.next()] {
        [Some(4), Some(1..=2), Some(1..=2), None] | [Some(1..=2), Some(1..=3), Some(4), None] => true,
        [Some(1..=2), Some(1..=2), Some(2), None] => date.contains('/'),
        _ => false,
    }
}

impl SeenFields {
    /// The one note on those of a table's `columns` that a rule or a setting would give a better type.
    pub fn type_hint(&self, columns: &[(String, DataType)], rules: &RuleInputs, is_csv: bool) -> Option<TextNote> {
        let mut hinted = Vec::new();
        let mut has_null_words = false;
        for (name, data_type) in columns {
            let Some(seen) = self.values_of(name) else { continue };
            // Numbers with leading zeros are codes.
            let has_codes = seen.string_form.as_ref().is_some_and(|form| form.bytes().all(|byte| byte == b'9'));
            let would_convert = seen.counts.convertible > seen.counts.others && seen.kinds & (ARRAY | OBJECT) == 0;
            if *data_type == DataType::String && would_convert && !has_codes && rules.cast_of(name).is_none() {
                hinted.push(name.clone());
                has_null_words |= is_csv && seen.counts.null_words > 0;
            }
        }
        (!hinted.is_empty()).then_some(TextNote::MayConvert { columns: hinted, has_null_words })
    }
}
