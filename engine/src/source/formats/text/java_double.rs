//! A `double` as Java 8 to 18 print it, on which Hive 4.0 runs. That is not always the shortest text that reads back.

/// Digits that tell any two doubles apart.
const MOST_DIGITS: usize = 17;

/// What `Double.toString` gives.
pub(super) fn java_text(value: f64) -> String {
    if value.is_nan() {
        return "NaN".to_owned();
    }
    if value.is_infinite() {
        return if value > 0.0 { "Infinity" } else { "-Infinity" }.to_owned();
    }
    if value == 0.0 || (1e-3..1e7).contains(&value.abs()) {
        return format!("{value:?}");
    }
    let text = scientific(value.abs());
    let (digits, exponent) = parts(&text);
    let (first, rest) = digits.trim_end_matches('0').split_at(1);
    format!("{}{first}.{rest:0<1}E{exponent}", if value < 0.0 { "-" } else { "" })
}

/// Java's digits of a positive `value`, in Rust's scientific notation.
fn scientific(value: f64) -> String {
    // The distance to the next lower double; 0 where doubles lie closer than integers.
    let (whole, gap) = (value as u128, (value - value.next_down()) as u128);
    if (1 << 53..1 << 63).contains(&whole) {
        // What fits a `long` is printed as one, rounded to the power of ten within a quarter of its precision.
        let unit = 10_u128.pow((whole >> 54).checked_ilog2().map_or(0, |bits| (1_u32 << bits).ilog10()));
        return format!("{:E}", (whole + unit / 2) / unit * unit);
    }
    let is_near = |text: &String| {
        let (digits, exponent) = parts(text);
        let integer =
            usize::try_from(exponent + 1).ok().and_then(|width| format!("{digits:0<width$}").parse::<u128>().ok());
        match integer {
            // A text that lies just between two doubles is not enough for Java.
            Some(integer) if gap > 1 => integer.abs_diff(whole) < gap / 2,
            _ => text.parse() == Ok(value),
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
