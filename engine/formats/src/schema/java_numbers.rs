//! Floating-point numbers as Java 8 to 18 print them, on which Hive up to 4.1 runs. That is not always the shortest text that reads back.
//!
//! Java generates digits by Steele and White's method: until what is left lies within a margin of half the gap to the next number. It
//! halves the margin on both sides of a power of two, and lets it overflow where it counts in 32 or 64 bits.

use std::cmp::Ordering;

/// What `Double.toString` gives.
pub(crate) fn java_text(value: f64) -> String {
    text_of(value, f64::MANTISSA_DIGITS, f64::MIN_EXP)
}

/// What `Float.toString` gives.
pub(crate) fn java_float_text(value: f32) -> String {
    text_of(value.into(), f32::MANTISSA_DIGITS, f32::MIN_EXP)
}

fn text_of(value: f64, precision: u32, least: i32) -> String {
    if value.is_nan() {
        return "NaN".to_owned();
    }
    if value.is_infinite() {
        return if value > 0.0 { "Infinity" } else { "-Infinity" }.to_owned();
    }
    if value == 0.0 {
        return format!("{value:?}");
    }
    let Decimal { digits, exponent } = Binary::of(value.abs(), precision, least).decimal();
    let (sign, digits) = (if value < 0.0 { "-" } else { "" }, digits.to_string());
    let first = exponent + digits.len().cast_signed() as i32 - 1;
    let places = first.unsigned_abs() as usize;
    let (whole, fraction) = digits.split_at(if (0..7).contains(&first) { digits.len().min(places + 1) } else { 1 });
    let fraction = fraction.trim_end_matches('0');
    match first {
        0..7 => format!("{sign}{whole:0<width$}.{fraction:0<1}", width = places + 1),
        -3..0 => format!("{sign}0.{whole:0>places$}{fraction}"),
        _ => format!("{sign}{whole}.{fraction:0<1}E{first}"),
    }
}

/// The double that a float's text means: 0.1 stays 0.1, where a cast gives 0.10000000149011612.
pub(crate) fn double_by_text(value: f32) -> f64 {
    if value == 0.0 || !value.is_finite() {
        return value.into();
    }
    let Decimal { digits, exponent } = Binary::of(value.abs().into(), f32::MANTISSA_DIGITS, f32::MIN_EXP).decimal();
    format!("{digits}e{exponent}").parse::<f64>().expect("it is a number's text").copysign(value.into())
}

/// `digits * 10^exponent`.
struct Decimal {
    digits: u64,
    exponent: i32,
}

/// A positive number: `odd * 2^lowest`.
struct Binary {
    odd: u64,
    lowest: i32,
    /// The power of two of its highest bit.
    highest: i32,
    /// Bits that its type has for it; subnormal numbers have fewer.
    precision: i32,
}

impl Binary {
    /// `value` of a type with `precision` bits, whose least normal number is `2^(least - 1)`.
    fn of(value: f64, precision: u32, least: i32) -> Self {
        let (biased, fraction) = ((value.to_bits() >> 52) as i32, value.to_bits() & ((1 << 52) - 1));
        let whole = if biased == 0 { fraction } else { fraction | 1 << 52 };
        let odd = whole >> whole.trailing_zeros();
        let lowest = biased.max(1) - 1075 + whole.trailing_zeros().cast_signed();
        let highest = lowest + odd.ilog2().cast_signed();
        Self { odd, lowest, highest, precision: precision.cast_signed() - (least - 1 - highest).max(0) }
    }

    fn decimal(&self) -> Decimal {
        if self.lowest >= 0 && self.highest < 63 {
            // What fits a `long` is printed as one, rounded to the power of ten within a quarter of its precision.
            let unit = 10_u64.pow((1_u64 << (self.highest - self.precision - 1).max(0)).ilog10());
            return Decimal { digits: ((self.odd << self.lowest) + unit / 2) / unit * unit, exponent: 0 };
        }
        let first = self.estimated_exponent();
        // The number is `rest / unit * 10^first`; all three are products of powers of five and two.
        let (fives, unit_fives) = ((-first).max(0).cast_unsigned(), first.max(0).cast_unsigned());
        let margin = self.highest - self.precision - i32::from(self.odd == 1);
        let common = self.lowest.min(first).min(margin);
        let [twos, unit_twos, margin_twos] = [self.lowest, first, margin].map(|power| (power - common).cast_unsigned());
        let bits =
            (self.odd.ilog2() + 1 + twos + bits_of_five(fives)).max(unit_twos + 1 + bits_of_five(unit_fives + 1));
        let terms = [(self.odd, fives, twos), (1, unit_fives, unit_twos), (1, fives, margin_twos)];
        match bits {
            0..32 => generated(first, narrow(terms, 32)),
            32..64 => generated(first, narrow(terms, 64)),
            _ => generated(first, wide(terms)),
        }
    }

    /// The power of ten of the first digit, or one more: by the tangent of the logarithm at 1.5, with Java's constants.
    #[expect(clippy::approx_constant, reason = "the digits depend on this very estimate")]
    fn estimated_exponent(&self) -> i32 {
        let mantissa = self.odd as f64 / (1_u64 << self.odd.ilog2()) as f64;
        ((mantissa - 1.5) * 0.289_529_654 + 0.176_091_259 + f64::from(self.highest) * 0.301_029_995_663_981).floor()
            as i32
    }
}

/// Bits that a power of five adds to a product; a lower bound where that is more than a `long` has anyway.
fn bits_of_five(power: u32) -> u32 {
    5_u64.checked_pow(power).map_or(u64::BITS, |number| u64::BITS - (number - 1).leading_zeros())
}

/// A factor, a power of five and a power of two: of the number, of its first digit's unit, and of the margin.
type Terms = [(u64, u32, u32); 3];

/// A digit, and what is left behind it.
struct Step {
    digit: u64,
    /// Whether the digits so far lie within the margin.
    may_stay: bool,
    /// Whether they do when they are rounded up.
    may_rise: bool,
    /// How the rest compares with half a unit.
    rest: Ordering,
}

fn generated(mut first: i32, mut next: impl FnMut() -> Step) -> Decimal {
    let mut step = next();
    let (mut digits, mut exponent) = (step.digit, first);
    if step.digit == 0 && !step.may_rise {
        first -= 1;
    }
    // Scientific notation has a digit behind its point.
    let mut wants_more = !(-3..8).contains(&first);
    while wants_more || !(step.may_stay || step.may_rise) {
        step = next();
        (digits, exponent, wants_more) = (digits * 10 + step.digit, exponent - 1, false);
    }
    let is_nearer_above = step.rest.is_gt() || (step.rest.is_eq() && digits % 2 == 1);
    Decimal { digits: digits + u64::from(step.may_rise && (!step.may_stay || is_nearer_above)), exponent }
}

/// Steps in signed integers of `bits` bits, which overflow.
fn narrow(terms: Terms, bits: u32) -> impl FnMut() -> Step {
    let wrapped = move |number: i64| number << (i64::BITS - bits) >> (i64::BITS - bits);
    let [mut rest, unit, mut margin] =
        terms.map(|(factor, fives, twos)| (factor.cast_signed() * 5_i64.pow(fives)) << twos);
    move || {
        let digit = (rest / unit).cast_unsigned();
        (rest, margin) = (rest % unit * 10, wrapped(margin.wrapping_mul(10)));
        Step {
            digit,
            may_stay: margin <= 0 || rest < margin,
            may_rise: margin <= 0 || wrapped(rest.wrapping_add(margin)) > unit * 10,
            rest: rest.cmp(&(unit * 5)),
        }
    }
}

/// Steps in integers of any length.
fn wide(terms: Terms) -> impl FnMut() -> Step {
    // Room for the largest term, and for the few digits by which the margin outgrows it.
    let most = terms.iter().map(|(_, fives, twos)| 2 * u64::BITS + fives * 7 / 3 + twos).fold(0, u32::max);
    let [mut rest, unit, mut margin] = terms.map(|term| Natural::of(term, (most / u64::BITS + 1) as usize));
    let (mut ten, mut five, mut sum) = (unit.clone(), unit.clone(), unit.clone());
    ten.multiply(10);
    five.multiply(5);
    move || {
        let mut digit = 0;
        while rest >= unit {
            rest.subtract(&unit);
            digit += 1;
        }
        rest.multiply(10);
        margin.multiply(10);
        sum.set_to_sum(&rest, &margin);
        Step { digit, may_stay: rest < margin, may_rise: sum >= ten, rest: rest.cmp(&five) }
    }
}

/// A natural number, the highest word first. Those that meet have the same number of words, and room for every result.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Natural(Vec<u64>);

impl Natural {
    fn of((factor, fives, twos): (u64, u32, u32), words: usize) -> Self {
        /// The highest power of five within a word.
        const MOST_FIVES: u32 = 27;
        let mut number = Self(vec![0; words]);
        number.0[words - 1 - (twos / u64::BITS) as usize] = 1 << (twos % u64::BITS);
        number.multiply(factor);
        number.multiply(5_u64.pow(fives % MOST_FIVES));
        (0..fives / MOST_FIVES).for_each(|_| number.multiply(5_u64.pow(MOST_FIVES)));
        number
    }

    fn multiply(&mut self, factor: u64) {
        let mut carry = 0;
        for word in self.0.iter_mut().rev() {
            let product = u128::from(*word) * u128::from(factor) + carry;
            (*word, carry) = (product as u64, product >> u64::BITS);
        }
    }

    fn subtract(&mut self, other: &Self) {
        let mut borrow = 0;
        for (word, other) in self.0.iter_mut().zip(&other.0).rev() {
            let difference = i128::from(*word) - i128::from(*other) + borrow;
            (*word, borrow) = (difference as u64, difference >> u64::BITS);
        }
    }

    fn set_to_sum(&mut self, one: &Self, other: &Self) {
        let mut carry = 0;
        for (word, (one, other)) in self.0.iter_mut().zip(one.0.iter().zip(&other.0)).rev() {
            let sum = u128::from(*one) + u128::from(*other) + carry;
            (*word, carry) = (sum as u64, sum >> u64::BITS);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_float_becomes_the_double_of_its_text() {
        assert_eq!([0.1, -505.0 - 5.0 / 64.0, f32::INFINITY].map(double_by_text), [0.1, -505.07812, f64::INFINITY]);
    }

    #[test]
    fn numbers_are_printed_as_java_17_prints_them() {
        for (number, text) in [
            ("100", "100.0"),
            ("-0.0001", "-1.0E-4"),
            ("12345678.9", "1.23456789E7"),
            ("1e21", "1.0E21"),
            ("-0", "-0.0"),
            ("-inf", "-Infinity"),
            ("4e-324", "4.9E-324"),
            ("924472862203423.29", "9.244728622034232E14"),
            ("943488209626141e2", "9.4348820962614096E16"),
            ("440349018094e7", "4.4034901809400003E18"),
            ("2e23", "1.9999999999999998E23"),
            ("0.00123", "0.00123"),
            ("1234567.25", "1234567.25"),
        ] {
            assert_eq!(java_text(number.parse().unwrap()), text);
        }
    }

    #[test]
    fn powers_of_two_and_numbers_whose_margin_overflows_have_javas_last_digit() {
        assert_eq!(java_text(2_f64.powi(-44)), "5.6843418860808015E-14");
        assert_eq!(java_text(2.6070089340627936e25), "2.6070089340627935E25");
    }
}
