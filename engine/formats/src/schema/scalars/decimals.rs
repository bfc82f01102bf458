//! Decimals, by the steps of Hive's own decimal: what it rounds, it rounds here, and at the same places.

use skein_model::connection::HiveVersion;

use super::{Read, split_sign};

/// Digits that Hive's decimals hold, before and behind the point.
const MOST_DIGITS: i64 = 38;
/// Digits of an exponent that Hive takes.
const EXPONENT_DIGITS: usize = 2;

/// A decimal's digits as a whole number scaled by `scale`; rounds half away from zero as Hive does.
/// `None` if it is no number or has more digits before the point than the type has room for.
pub fn decimal(text: &[u8], precision: u8, scale: u8, version: HiveVersion) -> Option<Read<i128>> {
    let (negative, mut number) = unscaled(text, version)?;
    number.round_to(i64::from(scale));
    if number.digits != 0 && number.whole_digits() > i64::from(precision) - i64::from(scale) {
        return None;
    }
    let value = match number.digits {
        0 => 0,
        digits => digits * 10_i128.pow(u32::try_from(i64::from(scale) - number.places).ok()?),
    };
    Some(Read { value: if negative { -value } else { value }, shortened: number.shortened })
}

/// Whether two texts are different decimals before a column's scale counts.
pub(crate) fn is_other_decimal(one: &[u8], other: &[u8], version: HiveVersion) -> bool {
    let value = |text| {
        let (negative, Number { mut digits, mut places, .. }) = unscaled(text, version)?;
        while digits != 0 && digits % 10 == 0 {
            (digits, places) = (digits / 10, places - 1);
        }
        (digits != 0).then_some((negative, digits, places))
    };
    value(one) != value(other)
}

/// Whether the number is negative, and its digits as Hive's decimal holds them.
#[inline]
fn unscaled(text: &[u8], version: HiveVersion) -> Option<(bool, Number)> {
    let newer = matches!(version, HiveVersion::V4 | HiveVersion::Any);
    let ends_in_blank = newer && text.last().is_some_and(is_blank);
    let text = if newer { super::trimmed_by(text, is_blank) } else { text };
    let (negative, rest) = split_sign(text);
    let digits = |text: &[u8]| text.iter().take_while(|byte| byte.is_ascii_digit()).count();
    let (whole, rest) = rest.split_at(digits(rest));
    let (fraction, rest) = match rest {
        [b'.', rest @ ..] => rest.split_at(digits(rest)),
        rest => (&[][..], rest),
    };
    // The older versions take an exponent without a whole number only behind more digits than they keep.
    let is_cut = i64::try_from(fraction.len()).is_ok_and(|digits| digits > MOST_DIGITS);
    if whole.is_empty() && (fraction.is_empty() || !(newer || is_cut || rest.is_empty())) {
        return None;
    }
    let exponent = match rest {
        [] => 0,
        // Hive 4 wants something behind the mark of an exponent, and a blank is enough.
        [b'e' | b'E'] | [b'e' | b'E', b'+' | b'-'] if ends_in_blank => 0,
        [b'e' | b'E', power @ ..] => exponent(power)?,
        _ => return None,
    };
    let mut number = Number::of(whole, fraction)?;
    number.places -= exponent;
    // What is beyond the decimal's own places is rounded before the column's scale counts.
    number.round_to(MOST_DIGITS);
    (number.digits == 0 || number.whole_digits() <= MOST_DIGITS).then_some((negative, number))
}

/// Hive 4 trims these, and no others.
fn is_blank(byte: &u8) -> bool {
    matches!(byte, b'\t' | 0x0b | 0x0c | b' ')
}

fn exponent(text: &[u8]) -> Option<i64> {
    let (negative, digits) = split_sign(text);
    let significant = digits.iter().position(|digit| *digit != b'0').unwrap_or(digits.len());
    if digits.is_empty() || digits.len() - significant > EXPONENT_DIGITS {
        return None;
    }
    let value = digits
        .iter()
        .try_fold(0, |value, digit| digit.is_ascii_digit().then(|| value * 10 + i64::from(digit - b'0')))?;
    Some(if negative { -value } else { value })
}

/// `digits / 10^places`.
struct Number {
    digits: i128,
    places: i64,
    shortened: bool,
}

impl Number {
    /// The first 38 digits; the next one rounds them, if it lies behind the point.
    fn of(whole: &[u8], fraction: &[u8]) -> Option<Self> {
        let leading = whole.iter().take_while(|digit| **digit == b'0').count();
        let whole = &whole[leading..];
        let room = usize::try_from(MOST_DIGITS).expect("it is small");
        if whole.len() > room {
            return None;
        }
        let (kept, rest) = fraction.split_at(fraction.len().min(room - whole.len()));
        let digits = whole.iter().chain(kept).fold(0, |value, digit| value * 10 + i128::from(digit - b'0'));
        let up = rest.first().is_some_and(|digit| *digit >= b'5');
        let places = i64::try_from(kept.len()).expect("it is at most 38");
        let number =
            Self { digits: digits + i128::from(up), places, shortened: rest.iter().any(|digit| *digit != b'0') };
        (number.digits == 0 || number.whole_digits() <= MOST_DIGITS).then_some(number)
    }

    /// Digits before the point.
    fn whole_digits(&self) -> i64 {
        i64::from(self.digits.unsigned_abs().checked_ilog10().map_or(0, |log| log + 1)) - self.places
    }

    /// Leaves at most `places` digits behind the point.
    fn round_to(&mut self, places: i64) {
        let drop = self.places - places;
        if drop <= 0 || self.digits == 0 {
            return;
        }
        let step = (drop <= MOST_DIGITS).then(|| 10_i128.pow(u32::try_from(drop).expect("it is small")));
        let (kept, rest) = step.map_or((0, self.digits), |step| (self.digits / step, self.digits % step));
        let up = step.is_some_and(|step| rest >= step / 2);
        self.shortened |= rest != 0;
        self.digits = kept + i128::from(up);
        self.places = places;
    }
}
