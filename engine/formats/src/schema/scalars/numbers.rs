//! Booleans, integers and floating-point numbers: Hive's versions read them alike.

use super::{Read, all_digits, split_sign, trimmed};

/// Whether Hive tries to read a number at all: where a short text has no digit, it does not, and shows null.
fn may_be_number(text: &[u8]) -> bool {
    match text {
        [] => false,
        [one] => one.is_ascii_digit(),
        [one, other] => one.is_ascii_digit() || other.is_ascii_digit(),
        [b'N' | b'n', _, _, _] => false,
        _ => true,
    }
}

/// An integer. As in Hive, a fraction is allowed and cut off.
#[inline]
pub fn integer(text: &[u8]) -> Option<Read<i64>> {
    match plain_integer(text) {
        Some(value) => Some(Read { value, shortened: false }),
        None => any_integer(text),
    }
}

/// An integer as programs write it: a minus at most, and too few digits to overflow.
#[inline]
pub(crate) fn plain_integer(text: &[u8]) -> Option<i64> {
    let (negative, digits) = match text {
        [b'-', digits @ ..] => (true, digits),
        digits => (false, digits),
    };
    if !(1..=18).contains(&digits.len()) {
        return None;
    }
    let mut value = 0_i64;
    for byte in digits {
        let digit = byte.wrapping_sub(b'0');
        if digit > 9 {
            return None;
        }
        value = value.wrapping_mul(10).wrapping_add(digit.into());
    }
    Some(if negative { value.wrapping_neg() } else { value })
}

fn any_integer(text: &[u8]) -> Option<Read<i64>> {
    if !may_be_number(text) {
        return None;
    }
    let (negative, digits) = split_sign(text);
    let (whole, fraction) = match memchr::memchr(b'.', digits) {
        Some(point) => (&digits[..point], Some(&digits[point + 1..])),
        None => (digits, None),
    };
    if !all_digits(whole) || fraction.is_some_and(|fraction| !all_digits(fraction)) {
        return None;
    }
    let mut value = 0_i64;
    for digit in whole {
        // Downwards, because the least number has no positive counterpart.
        value = value.checked_mul(10)?.checked_sub(i64::from(digit - b'0'))?;
    }
    let value = if negative { value } else { value.checked_neg()? };
    Some(Read { value, shortened: fraction.is_some() })
}

/// A boolean: `true` or `false` in any case.
pub fn boolean(text: &[u8]) -> Option<bool> {
    if text.eq_ignore_ascii_case(b"true") {
        Some(true)
    } else if text.eq_ignore_ascii_case(b"false") {
        Some(false)
    } else {
        None
    }
}

/// A `double`.
pub fn double(text: &[u8]) -> Option<f64> {
    // Between two digits, this parser takes nothing that Java's does not.
    if let [b'0'..=b'9', .., b'0'..=b'9'] | [b'-', b'0'..=b'9', .., b'0'..=b'9'] = text
        && let Ok(value) = lexical_core::parse(text)
    {
        return Some(value);
    }
    match java_number(text)? {
        JavaNumber::Decimal(text) => text.parse().ok(),
        JavaNumber::Hexadecimal(text) => hexadecimal(text, f64::MANTISSA_DIGITS, f64::MIN_EXP),
    }
}

/// A `float`, rounded once from its text.
pub fn float(text: &[u8]) -> Option<f32> {
    #[expect(clippy::cast_possible_truncation, reason = "it has no more digits than a float")]
    let narrow = |wide: f64| wide as f32;
    match java_number(text)? {
        JavaNumber::Decimal(text) => text.parse().ok(),
        JavaNumber::Hexadecimal(text) => hexadecimal(text, f32::MANTISSA_DIGITS, f32::MIN_EXP).map(narrow),
    }
}

/// The two forms of numbers that Java's `parseDouble` takes.
enum JavaNumber<'a> {
    /// Ready for Rust's parser.
    Decimal(&'a str),
    /// `0x1.8p3`, with its sign.
    Hexadecimal(&'a str),
}

fn java_number(text: &[u8]) -> Option<JavaNumber<'_>> {
    if !may_be_number(text) {
        return None;
    }
    let text = std::str::from_utf8(trimmed(text)).ok()?;
    let number = text.strip_prefix(['-', '+']).unwrap_or(text);
    if matches!(number, "NaN" | "Infinity") {
        return Some(JavaNumber::Decimal(text));
    }
    let plain = text.strip_suffix(['f', 'F', 'd', 'D']).unwrap_or(text);
    if number.starts_with("0x") || number.starts_with("0X") {
        return Some(JavaNumber::Hexadecimal(plain));
    }
    // Rust would also take "inf" and "nan".
    let fine = plain.bytes().all(|b| b.is_ascii_digit() || b"+-.eE".contains(&b));
    (fine && !plain.is_empty()).then_some(JavaNumber::Decimal(plain))
}

/// A hexadecimal number, rounded half to even to `digits` binary digits; `least` is the exponent of the least normal number.
fn hexadecimal(text: &str, digits: u32, least: i32) -> Option<f64> {
    let negative = text.starts_with('-');
    let text = text.trim_start_matches(['-', '+']).get(2..)?;
    let (mantissa, exponent) = text.split_once(['p', 'P'])?;
    let exponent: i64 = match exponent.strip_prefix(['-', '+']).unwrap_or(exponent) {
        "" => return None,
        plain if !all_digits(plain.as_bytes()) => return None,
        // Beyond 18 digits nothing is left but zero or infinity.
        plain if plain.trim_start_matches('0').len() > 18 => {
            i64::MAX / 4 * if exponent.starts_with('-') { -1 } else { 1 }
        }
        _ => exponent.parse().ok()?,
    };
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    if whole.is_empty() && fraction.is_empty() {
        return None;
    }
    // The first 16 significant digits, and whether anything follows them.
    let (mut bits, mut more, mut power) = (0_u64, false, exponent);
    for (place, digit) in whole.chars().chain(fraction.chars()).enumerate() {
        let digit = u64::from(digit.to_digit(16)?);
        let behind_point = place >= whole.len();
        if bits >> 60 == 0 {
            bits = bits << 4 | digit;
            power = power.saturating_sub(4 * i64::from(behind_point));
        } else {
            more |= digit != 0;
            power = power.saturating_add(4 * i64::from(!behind_point));
        }
    }
    let value = if bits == 0 { 0.0 } else { rounded(bits, more, power, digits, least) };
    Some(if negative { -value } else { value })
}

/// `bits * 2^power`, and a bit more if `more`, rounded half to even.
fn rounded(bits: u64, more: bool, power: i64, digits: u32, least: i32) -> f64 {
    let length = i64::from(u64::BITS - bits.leading_zeros());
    // Numbers below the least normal one have fewer digits.
    let smallest_step = i64::from(least) - i64::from(digits);
    let drop = (length - i64::from(digits)).max(smallest_step.saturating_sub(power)).max(0);
    let kept = match u32::try_from(drop) {
        Ok(0) => bits,
        Ok(drop) if drop < u64::BITS => {
            let (kept, rest, half) = (bits >> drop, bits & ((1 << drop) - 1), 1_u64 << (drop - 1));
            let up = rest > half || (rest == half && (more || kept & 1 == 1));
            kept + u64::from(up)
        }
        // Half of the least step or less.
        Ok(u64::BITS) => u64::from(bits > 1 << 63 || (bits == 1 << 63 && more)),
        _ => 0,
    };
    #[expect(clippy::cast_precision_loss, reason = "no more digits are left than a double has")]
    let kept = kept as f64;
    // Two steps: one alone may be no double although the product is.
    let power = i32::try_from(power.saturating_add(drop).clamp(-5_000, 5_000)).expect("it is clamped");
    kept * 2_f64.powi(power / 2) * 2_f64.powi(power - power / 2)
}
