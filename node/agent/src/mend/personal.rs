//! Decides from a column's values whether it could hold the data that a mask is meant for, under a name in any language.

use skein_model::source::SourceColumn;
use skein_model::types::DataType;

use crate::values::{self, is_among, is_time, words};

/// Phone, card, account and social security numbers have at least so many digits.
const MIN_NUMBER_DIGITS: usize = 6;

/// Personal data that can be recognised by its values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PersonalKind {
    Email,
    Birthday,
    LongNumber,
}

impl PersonalKind {
    /// The kind that a column's name promises.
    pub(super) fn of_name(name: &str) -> Option<Self> {
        let kinds = [
            ("email mail", Self::Email),
            ("dob birthday birthdate dateofbirth", Self::Birthday),
            ("phone telephone mobile msisdn ssn iban creditcard cardnumber", Self::LongNumber),
        ];
        let words = words(name);
        let runs: Vec<String> = (1..=3).flat_map(|length| words.windows(length)).map(<[String]>::concat).collect();
        kinds.into_iter().find(|(list, _)| runs.iter().any(|run| is_among(list, run))).map(|(_, kind)| kind)
    }
}

/// Whether a column with these sampled values could hold data of this kind. Any column could hold data without a known kind,
/// such as a surname or a salary.
pub(super) fn could_hold(kind: Option<PersonalKind>, column: &SourceColumn, sampled: &[&str]) -> bool {
    let data_type = &column.data_type;
    let Some(kind) = kind else { return true };
    if *data_type == DataType::Boolean {
        return false;
    }
    if sampled.is_empty() || *data_type == DataType::Binary {
        return true;
    }
    match kind {
        PersonalKind::Email => sampled.iter().any(|value| value.contains('@')),
        PersonalKind::Birthday => {
            let has_three_numbers =
                |value: &&str| value.split(|c: char| !c.is_ascii_digit()).filter(|part| !part.is_empty()).count() >= 3;
            is_time(data_type)
                || sampled.iter().any(has_three_numbers)
                || values::read(column, sampled, &DataType::Date, None).is_some()
        }
        PersonalKind::LongNumber => {
            let is_long = |value: &&str| value.chars().filter(char::is_ascii_digit).count() >= MIN_NUMBER_DIGITS;
            !is_time(data_type) && sampled.iter().any(is_long)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_column_is_ruled_out_only_if_its_values_cannot_be_of_the_masked_kind() {
        for (masked, data_type, value, expected) in [
            ("date_of_birth", DataType::Date, "1980-02-01", true),
            ("date_of_birth", DataType::String, "1.2.80", true),
            ("dob", DataType::Int, "19800201", true),
            ("date_of_birth", DataType::String, "Berlin", false),
            ("phone", DataType::String, "+49 30 123456", true),
            ("phone", DataType::Int, "17", false),
            ("e_mail", DataType::String, "Berlin", false),
            ("surname", DataType::String, "Berlin", true),
            ("salary", DataType::Int, "17", true),
        ] {
            let column = SourceColumn { name: "spalte".to_owned(), data_type, partition: false };
            assert_eq!(could_hold(PersonalKind::of_name(masked), &column, &[value]), expected, "{masked} {value}");
        }
    }
}
