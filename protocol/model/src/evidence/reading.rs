//! How a column's values were read out of the source's files: as they are, shortened, or as null because they do not fit.
//!
//! In: values, one by one. Out: [`ColumnReading`], which adds up over files, batches and tables.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::loss::LossKind;
use crate::omission::Omission;
use crate::shown;

/// Bytes of a value that suffice for its form. The longest character has four.
const FORM_BYTES: usize = 4 * 61;

/// How many of a column's values the legacy system shows as its files have them. Nulls and empty fields of the files do not count;
/// of nested values each part does.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct ColumnReading {
    /// Values that fit the column's type, shortened ones among them.
    #[serde(skip_serializing_if = "is_zero")]
    pub fitting: u64,
    /// Values that are none of the column's type: the legacy system shows null, and so does the target.
    #[serde(skip_serializing_if = "is_zero")]
    pub nulled: u64,
    /// Values of which the column's type cannot hold all digits or characters.
    #[serde(skip_serializing_if = "is_zero")]
    pub shortened: u64,
    /// Strings with bytes that are no characters: the legacy system shows U+FFFD in their place, and so does the target.
    #[serde(skip_serializing_if = "is_zero")]
    pub replaced: u64,
    /// Dates and timestamps that were converted from the Julian calendar, so that the target stores another number for them.
    #[serde(skip_serializing_if = "is_zero")]
    pub rebased: u64,
    /// Fields and keys within the column's values that its type has no place for.
    #[serde(skip_serializing_if = "is_zero")]
    pub skipped: u64,
    /// The same counts for each field of the column's structs, where values may not fit.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub fields: BTreeMap<String, ColumnReading>,
    /// One of the values that were read as null. Only evidence of release 0.6 and earlier has it.
    pub example: Option<String>,
    /// The form of one of the values that were read as null.
    pub form: Option<String>,
}

fn is_zero(number: &u64) -> bool {
    *number == 0
}

impl ColumnReading {
    /// The form of one of the values that were read as null, also in the evidence of earlier releases.
    #[must_use]
    pub fn nulled_form(&self) -> Option<String> {
        self.form.clone().or_else(|| self.example.as_deref().map(shown::form))
    }

    /// The same counts with the form of each example in its place.
    #[must_use]
    pub fn with_forms(&self) -> Self {
        let mut reading = Self::default();
        reading.merge(self);
        reading
    }

    /// The clause that ends a sentence with the example, if there is one.
    #[must_use]
    pub fn for_instance(&self) -> String {
        self.nulled_form().map(|form| format!(", for instance of the form {form:?}")).unwrap_or_default()
    }

    /// Counts a value that does not fit the column's type.
    pub fn add_nulled(&mut self, value: &[u8]) {
        self.nulled += 1;
        if self.form.is_none() {
            self.form = Some(shown::form(&String::from_utf8_lossy(&value[..value.len().min(FORM_BYTES)])));
        }
    }

    /// Adds what was read elsewhere.
    pub fn merge(&mut self, other: &Self) {
        self.fitting += other.fitting;
        self.nulled += other.nulled;
        self.shortened += other.shortened;
        self.replaced += other.replaced;
        self.rebased += other.rebased;
        self.skipped += other.skipped;
        for (name, field) in &other.fields {
            self.fields.entry(name.clone()).or_default().merge(field);
        }
        if self.form.is_none() {
            self.form = other.nulled_form();
        }
    }

    /// All values that the files have.
    #[must_use]
    pub fn values(&self) -> u64 {
        self.fitting + self.nulled
    }

    /// How many values the legacy system shows otherwise than the files have them, in words; nothing where all fit.
    #[must_use]
    pub fn misfits(&self) -> Option<String> {
        let number = |number| shown::number(number);
        let example = self.for_instance();
        let nulled = format!("read as null: {} of {}{example}", number(self.nulled), number(self.values()));
        let shortened = format!("shortened: {}", number(self.shortened));
        let replaced = format!("with invalid bytes shown as U+FFFD: {}", number(self.replaced));
        let rebased = format!("converted from the Julian calendar: {}", number(self.rebased));
        let skipped = format!("nested fields or keys skipped: {}", number(self.skipped));
        let all = [
            (self.nulled, nulled),
            (self.shortened, shortened),
            (self.replaced, replaced),
            (self.rebased, rebased),
            (self.skipped, skipped),
        ];
        let found: Vec<String> = all.into_iter().filter(|(count, _)| *count > 0).map(|(_, words)| words).collect();
        (!found.is_empty()).then(|| found.join("; "))
    }

    /// The same counts as entries of the list of what the target lacks, which has no values.
    #[must_use]
    pub fn omissions(&self, column: &str) -> Vec<Omission> {
        let changed = |how, count| Omission::changed_values(column, how, count);
        let skipped = "nested fields or keys that a column's type has no place for";
        let all = [
            changed("read as null", self.nulled).losing(LossKind::NulledValues),
            changed("shortened to fit the column's type", self.shortened).losing(LossKind::ShortenedValues),
            changed("read with U+FFFD in place of invalid bytes", self.replaced).losing(LossKind::InvalidBytes),
            // The target shows the same date as the source.
            changed("converted from the Julian calendar", self.rebased),
            Omission::skipped_text(Some(column), skipped, self.skipped).losing(LossKind::SkippedText),
        ];
        all.into_iter().filter(|omission| omission.count > 0).collect()
    }

    /// The path and counts of the first field, at any depth, that has values in the files of which none fits.
    #[must_use]
    pub fn lost_field(&self) -> Option<(String, &Self)> {
        self.fields.iter().find_map(|(name, field)| match field.lost_field() {
            Some((inner, reading)) => Some((format!("{name}.{inner}"), reading)),
            None => (field.fitting == 0 && field.nulled > 0).then(|| (name.clone(), field)),
        })
    }

    /// Whether nothing was read, or nothing is known of it.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_values_that_do_not_fit_are_worth_a_word() {
        let reading =
            |nulled, shortened| ColumnReading { fitting: 1_000, nulled, shortened, ..ColumnReading::default() };
        assert_eq!(reading(0, 0).misfits(), None);
        assert_eq!(reading(0, 3).misfits().as_deref(), Some("shortened: 3"));
        assert_eq!(reading(12, 3).misfits().as_deref(), Some("read as null: 12 of 1,012; shortened: 3"));
    }

    #[test]
    fn the_first_value_that_does_not_fit_gives_the_form_which_stays_short() {
        let (mut one, mut other) = (ColumnReading { fitting: 3, ..ColumnReading::default() }, ColumnReading::default());
        one.merge(&other);
        assert_eq!((one.values(), one.form.as_ref()), (3, None));
        other.add_nulled("ä\n".repeat(10_000).as_bytes());
        other.add_nulled(b"n/a");
        one.merge(&other);
        one.merge(&ColumnReading { nulled: 1, shortened: 2, example: Some("later".to_owned()), ..other.clone() });
        assert_eq!((one.fitting, one.nulled, one.shortened, one.values()), (3, 3, 2, 6));
        let form = "a ".repeat(29) + "a…";
        assert_eq!(other.misfits(), Some(format!("read as null: 2 of 2, for instance of the form {form:?}")));
        assert_eq!((one.form, one.example), (Some(form), None));
    }

    #[test]
    fn the_example_of_an_earlier_release_becomes_its_form() {
        let stored = ColumnReading { nulled: 1, example: Some("Ann1".to_owned()), ..ColumnReading::default() };
        assert_eq!(stored.for_instance(), ", for instance of the form \"Aaa9\"");
        assert_eq!(stored.with_forms(), ColumnReading { example: None, form: Some("Aaa9".to_owned()), ..stored });
    }
}
