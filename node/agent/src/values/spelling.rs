//! Strict forms of casts, which accept only one spelling of each value.
//!
//! A plain cast reads `0123` and `123`, or `2.1` and `2.10`, as the same number. The strict form refuses all spellings but one, so
//! source values that differ stay different in every row that passes, including rows that arrive later.

use skein_model::expr::quote_text;
use skein_model::source::SourceColumn;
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
    let text = string_of(column);
    let (condition, value) = match to {
        DataType::Int | DataType::BigInt | DataType::Decimal { .. } => (number_condition(&text, values)?, text.clone()),
        DataType::Date | DataType::Timestamp => {
            let pattern = quote_text(&time_pattern(format, values)?);
            let parse = if *to == DataType::Date { "to_date" } else { "to_timestamp" };
            let condition = format!("date_format(to_timestamp({text}, {pattern}), {pattern}) = {text}");
            (condition, format!("cast({parse}({text}, {pattern}) as string)"))
        }
        _ => return None,
    };
    let sql = format!("if({condition}, {value}, concat('{REFUSAL}', {text}))");
    Some(PolicyEdit::Compute { column: column.name.clone(), sql, data_type: to.to_string() })
}

/// Whether a number's digits begin with a zero that the number does not need, as in `007`.
pub(crate) fn has_leading_zero(value: &str) -> bool {
    let rest = value.trim_start_matches(['-', '+']).strip_prefix('0');
    rest.is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_digit()))
}

/// The digits after the point, if the number has no plus sign, leading zero, exponent or padding, and is no negative zero.
fn plain_fraction(value: &str) -> Option<&str> {
    let is_digits = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
    let unsigned = value.strip_prefix('-').unwrap_or(value);
    let (whole, fraction) = match unsigned.split_once('.') {
        Some((whole, fraction)) if is_digits(fraction) => (whole, fraction),
        Some(_) => return None,
        None => (unsigned, ""),
    };
    let is_negative_zero = unsigned != value && unsigned.chars().all(|c| matches!(c, '0' | '.'));
    (is_digits(whole) && !has_leading_zero(whole) && !is_negative_zero).then_some(fraction)
}

/// Numbers have one spelling if all have the same count of decimals, or if none has a trailing zero.
fn number_condition(text: &str, values: &[&str]) -> Option<String> {
    let fractions: Vec<&str> = values.iter().copied().map(plain_fraction).collect::<Option<_>>()?;
    let scale = fractions.first()?.len();
    let has_one_scale = fractions.iter().all(|fraction| fraction.len() == scale);
    let (decimals, zero_decimals) = if has_one_scale && scale == 0 {
        return Some(format!("{text} rlike {}", quote_text(r"^(0|-?[1-9][0-9]*)\z")));
    } else if has_one_scale {
        (format!("[.][0-9]{{{scale}}}"), format!(".{}", "0".repeat(scale)))
    } else if fractions.iter().all(|fraction| !fraction.ends_with('0')) {
        ("([.][0-9]*[1-9])?".to_owned(), String::new())
    } else {
        return None;
    };
    let pattern = quote_text(&format!(r"^-?(0|[1-9][0-9]*){decimals}\z"));
    Some(format!("{text} rlike {pattern} and {text} <> '-0{zero_decimals}'"))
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
    fn numbers_that_a_cast_would_merge_or_shorten_have_no_common_spelling() {
        for values in
            [["2.1", "2.10"], ["2", "2.0"], ["0123", "4567"], ["+1", "2"], ["-0", "1"], ["1e3", "1"], [" 1", "2"]]
        {
            assert_eq!(number_condition("x", &values), None, "{values:?}");
        }
    }

    #[test]
    fn the_condition_allows_only_the_spelling_of_the_sampled_numbers() {
        for (values, expected) in [
            (["0", "-4000000006"], r"x rlike '^(0|-?[1-9][0-9]*)\\z'"),
            (["2.10", "-0.25"], r"x rlike '^-?(0|[1-9][0-9]*)[.][0-9]{2}\\z' and x <> '-0.00'"),
            (["2.1", "20"], r"x rlike '^-?(0|[1-9][0-9]*)([.][0-9]*[1-9])?\\z' and x <> '-0'"),
        ] {
            assert_eq!(number_condition("x", &values).as_deref(), Some(expected));
        }
    }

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
