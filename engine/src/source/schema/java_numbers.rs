//! Floating-point numbers as Java 8 to 18 print them, on which Hive up to 4.1 runs. That is not always the shortest text that reads back.

use std::fmt::UpperExp;
use std::str::FromStr;

/// Digits that tell any two doubles apart.
const MOST_DIGITS: usize = 17;

/// What `Double.toString` gives.
pub(crate) fn java_text(value: f64) -> String {
    if value.is_nan() {
        return "NaN".to_owned();
    }
    if value.is_infinite() {
        return if value > 0.0 { "Infinity" } else { "-Infinity" }.to_owned();
    }
    if value == 0.0 || (1e-3..1e7).contains(&value.abs()) {
        return format!("{value:?}");
    }
    let text = scientific(value.abs(), value.abs().next_down(), f64::MANTISSA_DIGITS);
    let (digits, exponent) = parts(&text);
    let (first, rest) = digits.trim_end_matches('0').split_at(1);
    format!("{}{first}.{rest:0<1}E{exponent}", if value < 0.0 { "-" } else { "" })
}

/// The double that a float's text means: 0.1 stays 0.1, where a cast gives 0.10000000149011612.
pub(crate) fn double_by_text(value: f32) -> f64 {
    if value == 0.0 || !value.is_finite() {
        return value.into();
    }
    let text = scientific(value.abs(), value.abs().next_down(), f32::MANTISSA_DIGITS);
    text.parse::<f64>().expect("Rust wrote it").copysign(value.into())
}

/// Java's digits of a positive `value`, in Rust's scientific notation. Its type has `precision` bits; `below` is the next lower number.
fn scientific<F: Copy + PartialEq + Into<f64> + FromStr + UpperExp>(value: F, below: F, precision: u32) -> String {
    // The gap is 0 where numbers lie closer than integers.
    let (whole, gap) = (value.into() as u128, (value.into() - below.into()) as u128);
    if (1 << precision..1 << 63).contains(&whole) {
        // What fits a `long` is printed as one, rounded to the power of ten within a quarter of its precision.
        let unit = 10_u128.pow((whole >> (precision + 1)).checked_ilog2().map_or(0, |bits| (1_u64 << bits).ilog10()));
        return format!("{:E}", (whole + unit / 2) / unit * unit);
    }
    let is_near = |text: &String| {
        let (digits, exponent) = parts(text);
        let integer =
            usize::try_from(exponent + 1).ok().and_then(|width| format!("{digits:0<width$}").parse::<u128>().ok());
        match integer {
            // A text that lies just between two numbers is not enough for Java.
            Some(integer) if gap > 1 => integer.abs_diff(whole) < gap / 2,
            _ => text.parse::<F>().is_ok_and(|read| read == value),
        }
    };
    let shortest = format!("{value:E}");
    let lengths = parts(&shortest).0.len().max(2)..=MOST_DIGITS;
    lengths.map(|length| format!("{value:.*E}", length - 1)).find(is_near).unwrap_or(shortest)
}

/// The digits and the exponent of a number in scientific notation.
fn parts(text: &str) -> (String, i32) {
    let (mantissa, exponent) = text.split_once('E').expect("it has an exponent");
    (mantissa.replace('.', ""), exponent.parse().expect("Rust wrote it"))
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
        ] {
            assert_eq!(java_text(number.parse().unwrap()), text);
        }
    }
}
