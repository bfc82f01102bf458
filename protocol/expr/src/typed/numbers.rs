//! Numbers as texts, in the way of Java's classes, which Hive and Spark use.

/// White space and control characters, which Java trims.
fn trimmed(text: &str) -> &str {
    text.trim_matches(|c| c <= ' ')
}

/// The double that a text stands for, as `Double.parseDouble` reads it.
#[must_use]
pub fn real(text: &str) -> Option<f64> {
    let text = trimmed(text);
    let (sign, plain) = match text.as_bytes().first()? {
        b'-' => (-1.0, &text[1..]),
        b'+' => (1.0, &text[1..]),
        _ => (1.0, text),
    };
    match plain {
        "NaN" => return Some(f64::NAN),
        "Infinity" => return Some(sign * f64::INFINITY),
        _ => {}
    }
    let plain = plain.strip_suffix(['d', 'D', 'f', 'F']).unwrap_or(plain);
    // Rust knows words (inf, nan) that Java does not.
    let digits = plain.bytes().all(|c| c.is_ascii_digit() || matches!(c, b'.' | b'e' | b'E' | b'+' | b'-'));
    let value: f64 = plain.parse().ok().filter(|_| digits && !plain.starts_with(['+', '-']))?;
    Some(sign * value)
}

/// The whole number that a text stands for; digits behind a point are cut off.
#[must_use]
pub fn whole(text: &str) -> Option<i64> {
    let text = trimmed(text);
    let plain = text.strip_prefix(['-', '+']).unwrap_or(text);
    let (whole, fraction) = plain.split_once('.').unwrap_or((plain, ""));
    let digits = |text: &str| text.bytes().all(|c| c.is_ascii_digit());
    if !digits(whole) || !digits(fraction) || whole.len() + fraction.len() == 0 {
        return None;
    }
    let mut value: i64 = 0;
    for digit in whole.bytes().map(|c| i64::from(c - b'0')) {
        // Below zero there is room for one more.
        value = value.checked_mul(10)?.checked_sub(digit)?;
    }
    if text.starts_with('-') { Some(value) } else { value.checked_neg() }
}

/// The digits of the decimal with `scale` digits behind the point that is nearest to what a text stands for; a half goes
/// away from zero. `None` for other texts, and for more than 38 digits.
#[must_use]
pub fn decimal(text: &str, scale: u8) -> Option<i128> {
    let text = trimmed(text);
    let plain = text.strip_prefix(['-', '+']).unwrap_or(text);
    let (number, exponent) = match plain.split_once(['e', 'E']) {
        Some((number, exponent)) => (number, exponent.parse::<i64>().ok()?),
        None => (plain, 0),
    };
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    if whole.len() + fraction.len() == 0 || !whole.bytes().chain(fraction.bytes()).all(|c| c.is_ascii_digit()) {
        return None;
    }
    let digits = format!("{whole}{fraction}");
    let digits = digits.trim_start_matches('0');
    if digits.is_empty() {
        return Some(0);
    }
    // How many digits stand before the place where the number is rounded.
    let length = i64::try_from(digits.len()).ok()?;
    let kept = length
        .checked_sub(i64::try_from(fraction.len()).ok()?)?
        .checked_add(exponent)?
        .checked_add(i64::from(scale))?;
    if kept > 38 {
        return None;
    }
    let Ok(kept) = usize::try_from(kept) else { return Some(0) };
    let mut value: i128 = 0;
    for place in 0..kept {
        let digit = digits.as_bytes().get(place).map_or(0, |c| i128::from(c - b'0'));
        value = value * 10 + digit;
    }
    if digits.as_bytes().get(kept).is_some_and(|c| *c >= b'5') {
        value += 1;
    }
    Some(if text.starts_with('-') { -value } else { value })
}

/// A number as `Double.toString` writes it, or `Float.toString`.
#[must_use]
pub fn real_text(value: f64, is_float: bool) -> String {
    if value.is_nan() {
        return "NaN".to_owned();
    }
    let sign = if value.is_sign_negative() { "-" } else { "" };
    if value.is_infinite() {
        return format!("{sign}Infinity");
    }
    if value == 0.0 {
        return format!("{sign}0.0");
    }
    let size = value.abs();
    let scientific = if is_float { format!("{:e}", size as f32) } else { format!("{size:e}") };
    let (digits, exponent) = scientific.split_once('e').expect("numbers are written so");
    let exponent: i32 = exponent.parse().expect("an exponent is a number");
    if (-3..7).contains(&exponent) {
        let plain = if is_float {
            let size = size as f32;
            format!("{size}")
        } else {
            format!("{size}")
        };
        let point = if plain.contains('.') { "" } else { ".0" };
        return format!("{sign}{plain}{point}");
    }
    let point = if digits.contains('.') { "" } else { ".0" };
    format!("{sign}{digits}{point}E{exponent}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_are_numbers_where_they_are_for_hive() {
        for (text, as_whole, as_real) in [
            ("1", Some(1), Some(1.0)),
            (" 1\n", Some(1), Some(1.0)),
            ("1.", Some(1), Some(1.0)),
            (".5", Some(0), Some(0.5)),
            ("-1.7", Some(-1), Some(-1.7)),
            ("+3", Some(3), Some(3.0)),
            ("1e3", None, Some(1000.0)),
            ("1d", None, Some(1.0)),
            ("1F", None, Some(1.0)),
            ("-Infinity", None, Some(f64::NEG_INFINITY)),
            ("9223372036854775808", None, Some(9_223_372_036_854_775_808.0)),
            ("-9223372036854775808.9", Some(i64::MIN), Some(-9_223_372_036_854_775_808.0)),
            (".", None, None),
            ("-", None, None),
            ("", None, None),
            ("1.x", None, None),
            ("--1", None, None),
            ("1 2", None, None),
            ("inf", None, None),
            ("nan", None, None),
            ("1_0", None, None),
            ("1\u{a0}", None, None),
        ] {
            assert_eq!((whole(text), real(text)), (as_whole, as_real), "{text:?}");
        }
        assert!(real("NaN").is_some_and(f64::is_nan));
    }

    #[test]
    fn decimals_are_rounded_with_halves_away_from_zero() {
        for (text, digits) in [
            ("1.5", Some(150)),
            ("-0.005", Some(-1)),
            ("0.0049", Some(0)),
            ("1e-2", Some(1)),
            ("1.e3", Some(100_000)),
            ("99999999.995", Some(10_000_000_000)),
            ("1e-400", Some(0)),
            ("1e400", None),
            ("1d", None),
            ("NaN", None),
            (".", None),
        ] {
            assert_eq!(decimal(text, 2), digits, "{text}");
        }
    }

    #[test]
    fn doubles_are_written_as_java_does() {
        for (value, text) in [
            (1.0, "1.0"),
            (-0.0, "-0.0"),
            (0.001, "0.001"),
            (0.0001, "1.0E-4"),
            (9_999_999.5, "9999999.5"),
            (1e7, "1.0E7"),
            (123_456_789.987, "1.23456789987E8"),
            (f64::NEG_INFINITY, "-Infinity"),
        ] {
            assert_eq!(real_text(value, false), text);
        }
        assert_eq!(real_text(f64::from(0.1_f32), true), "0.1");
        assert_eq!(real_text(f64::from(2.5e10_f32), true), "2.5E10");
    }
}
