//! Strict forms of casts to dates and times, which accept only one spelling of each value.
//!
//! A plain cast reads `2024-1-2` and `2024-01-02` as the same date. The strict form refuses all spellings but one, so
//! source values that differ stay different in every row that passes, including rows that arrive later.

use skein_model::source::SourceColumn;
use skein_model::text::sql::quote_text;
use skein_model::time::pattern::{TimeLibrary, TimePattern};
use skein_model::types::DataType;
use skein_policy::PolicyEdit;

use super::string_of;

/// The patterns of times that a cast reads without a format.
const ISO_PATTERNS: [&str; 5] = [
    "yyyy-M-d",
    "yyyy-MM-dd HH:mm:ss",
    "yyyy-MM-dd'T'HH:mm:ss",
    "yyyy-MM-dd HH:mm:ss.SSS",
    "yyyy-MM-dd'T'HH:mm:ss.SSS",
];
/// Put before any other spelling, so that the column's type refuses the value with a message that explains why.
const REFUSAL: &str = "unexpected spelling: ";

/// The strict form of a cast of `column`, for the spelling that all sampled `values` have. `None` if they have no common one.
pub(crate) fn strict_cast(column: &SourceColumn, to: &DataType, format: &str, values: &[&str]) -> Option<PolicyEdit> {
    let parse = match to {
        DataType::Date => "to_date",
        DataType::Timestamp => "to_timestamp",
        _ => return None,
    };
    let text = string_of(column);
    let pattern = quote_text(&time_pattern(format, values)?);
    // The cast lets a string that does not match reach the refusal.
    let condition = format!("date_format(try_cast(to_timestamp({text}, {pattern}) as timestamp), {pattern}) = {text}");
    let value = format!("cast({parse}({text}, {pattern}) as string)");
    let sql = format!("if({condition}, {value}, concat('{REFUSAL}', {text}))");
    Some(PolicyEdit::Compute { column: column.name.clone(), sql, data_type: to.to_string() })
}

/// Whether a number's digits begin with a zero that the number does not need, as in `007`.
pub(crate) fn has_leading_zero(value: &str) -> bool {
    let rest = value.trim_start_matches(['-', '+']).strip_prefix('0');
    rest.is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_digit()))
}

/// The variant of `format` that writes each value exactly as the source has it. `d/M/yyyy` also reads `01/02/2024`, for example,
/// but only `dd/MM/yyyy` writes it.
pub(crate) fn time_pattern(format: &str, values: &[&str]) -> Option<String> {
    let formats = if format.is_empty() { ISO_PATTERNS.to_vec() } else { vec![format] };
    let is_exact = |text: &String| {
        text.parse::<TimePattern>().is_ok_and(|pattern| values.iter().all(|value| is_written_by(&pattern, value)))
    };
    formats.into_iter().flat_map(paddings).find(is_exact)
}

fn is_written_by(pattern: &TimePattern, value: &str) -> bool {
    pattern.parse(value, TimeLibrary::Spark).is_some_and(|time| {
        let millis = time.micros.div_euclid(1_000);
        pattern.format_with_millis(millis.div_euclid(1_000), millis.rem_euclid(1_000)) == value
    })
}

/// The format with each of its one-digit fields padded or not. The fully padded one is first.
fn paddings(format: &str) -> Vec<String> {
    let mut all = vec![format.to_owned()];
    for letter in ["d", "M", "H", "h"] {
        if format.matches(letter).count() == 1 {
            all = all.into_iter().flat_map(|text| [text.replace(letter, &letter.repeat(2)), text]).collect();
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_get_the_pattern_that_writes_them_unless_they_have_two_spellings() {
        for (format, values, expected) in [
            ("d/M/yyyy", ["01/02/2024", "13/11/2024"], Some("dd/MM/yyyy")),
            ("d.M.yyyy H:mm", ["1.2.2024 07:05", "13.11.2024 17:05"], Some("d.M.yyyy HH:mm")),
            ("", ["2024-01-02", "2024-11-13"], Some("yyyy-MM-dd")),
            ("d/M/yyyy", ["01/02/2024", "1/2/2024"], None),
            ("d/M/yyyy", ["13/02/2024", "2024-02-13"], None),
            ("d MMM yyyy", ["13 Feb 2024", "13 FEB 2024"], None),
            ("", ["2024-01-02", "2024-01-02 00:00:00"], None),
        ] {
            assert_eq!(time_pattern(format, &values).as_deref(), expected, "{values:?}");
        }
    }
}
