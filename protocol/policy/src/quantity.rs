//! Percentages and sizes in bytes, exact in every form.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::error::PolicyCode;
use super::yaml::decode::{BadText, Decode, Decoder};
use super::yaml::scalar::Meaning;
use super::yaml::tree::Node;
use super::yaml::values::as_text;

/// Least memory of a batch: one row group of an ordinary Parquet file and its encoders.
const MIN_MEMORY_BYTES: u64 = 16 << 20;
/// Most memory of a batch: more than any node has, and far from overflow.
const MAX_MEMORY_BYTES: u64 = 1 << 40;
/// Least size of data files: below it, opening a file costs more than reading it.
const MIN_FILE_BYTES: u64 = 1 << 20;
/// Most: an upload in parts of 8 MiB takes 10,000 of them, and no reader wants more.
pub const MAX_FILE_BYTES: u64 = 64 << 30;

/// Least amount of a source's data that a limit may name.
const MIN_DATA_BYTES: u64 = 1 << 20;
/// Most: more than any table has.
const MAX_DATA_BYTES: u64 = 1 << 60;
/// The least range gives each partition a statement of its own.
const MIN_RANGE_BYTES: u64 = 1 << 10;
/// The longest time of a policy.
const MAX_WAIT_SECONDS: u64 = 366 * 24 * 3_600;

const UNITS: [(&str, u64); 3] = [("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)];

/// Parses a whole number with KiB, MiB or GiB.
#[must_use]
pub fn bytes_of(text: &str) -> Option<u64> {
    let (digits, unit) = UNITS.iter().find_map(|(unit, bytes)| Some((text.strip_suffix(unit)?, bytes)))?;
    let digits = digits.trim_end();
    let count: Option<u64> = if digits.starts_with('+') { None } else { digits.parse().ok() };
    count?.checked_mul(*unit)
}

/// Writes a whole number of KiB with the greatest unit that leaves no rest.
#[must_use]
pub fn size_text(bytes: u64) -> String {
    let unit = UNITS.iter().find(|(_, unit)| bytes.is_multiple_of(*unit));
    let (unit, size) = unit.copied().expect("sizes are made from whole KiB");
    format!("{}{unit}", bytes / size)
}

/// Makes a type of sizes in bytes within a range, written with a unit.
macro_rules! size {
    ($(#[$doc:meta])* $name:ident, $what:literal, $least:expr, $most:expr, $example:literal) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub struct $name {
            bytes: u64,
        }

        impl $name {
            /// In bytes.
            #[must_use]
            pub fn bytes(self) -> u64 {
                self.bytes
            }
        }

        impl FromStr for $name {
            type Err = BadText;

            fn from_str(text: &str) -> Result<Self, Self::Err> {
                match bytes_of(text) {
                    Some(bytes) if ($least..=$most).contains(&bytes) => Ok(Self { bytes }),
                    Some(_) => {
                        let (least, most) = (size_text($least), size_text($most));
                        Err(BadText::new(format!("`{text}` is out of range: {least} to {most}")))
                    }
                    None => {
                        let what = $what;
                        let bad = BadText::new(format!("`{text}` is not a valid {what}: a whole number with KiB, MiB or GiB"));
                        Err(bad.hint(concat!("for example ", $example)))
                    }
                }
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&size_text(self.bytes))
            }
        }

        as_text!($name, {
            "type": "string",
            "pattern": "^[0-9]+ ?(KiB|MiB|GiB)$",
            "description": concat!("An ", $what, ": a whole number with KiB, MiB or GiB."),
            "examples": [$example]
        });

        impl Decode for $name {
            fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
                quantity(node, decoder, concat!("an ", $what)).unwrap_or(Self { bytes: $least })
            }
        }
    };
}

size! {
    /// An amount of memory, written with a unit: `512MiB`.
    MemorySize, "amount of memory", MIN_MEMORY_BYTES, MAX_MEMORY_BYTES, "512MiB"
}

size! {
    /// A size of data files, written with a unit: `512MiB`.
    FileSize, "amount of bytes", MIN_FILE_BYTES, MAX_FILE_BYTES, "128MiB"
}

size! {
    /// An amount of a source's data, written with a unit: `100GiB`.
    DataSize, "amount of data", MIN_DATA_BYTES, MAX_DATA_BYTES, "100GiB"
}

size! {
    /// The source data of one statement of Spark, written with a unit: `4GiB`.
    RangeSize, "amount of data", MIN_RANGE_BYTES, MAX_DATA_BYTES, "4GiB"
}

/// The units of time in the canonical form of a policy, the greatest first.
const TIMES: [(&str, u64); 3] = [("h", 3_600), ("min", 60), ("s", 1)];

/// Parses a duration of a policy, a configuration or a flag: `90s`, `30min`, `1h 30m`, `2d`.
#[must_use]
pub fn duration_of(text: &str) -> Option<Duration> {
    // The library panics on a sum of exactly 2^64 seconds, which so few digits cannot spell.
    const MAX_DIGITS: usize = 11;
    // `5M` would be five months, and is more likely meant as minutes. `1 30m` would be 130 minutes.
    let is_ambiguous = text.contains('M') || has_split_number(text);
    if is_ambiguous || text.bytes().filter(u8::is_ascii_digit).count() > MAX_DIGITS {
        return None;
    }
    humantime::parse_duration(text).ok()
}

fn has_split_number(text: &str) -> bool {
    let is_in_number = |character: char| character.is_ascii_digit() || character == '.';
    let words: Vec<&str> = text.split_whitespace().collect();
    words.windows(2).any(|pair| pair[0].ends_with(is_in_number) && pair[1].starts_with(is_in_number))
}

/// Parses a duration of whole seconds.
#[must_use]
pub fn seconds_of(text: &str) -> Option<u64> {
    duration_of(text).filter(|duration| duration.subsec_nanos() == 0).map(|duration| duration.as_secs())
}

/// How long something may take, written with a unit: `90s`, `30min`, `2h`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct TimeLimit {
    seconds: u64,
}

impl TimeLimit {
    /// So many seconds.
    pub(super) const fn of_seconds(seconds: u64) -> Self {
        Self { seconds }
    }

    /// In milliseconds.
    #[must_use]
    pub fn millis(self) -> u64 {
        self.seconds * 1_000
    }

    /// In seconds.
    #[must_use]
    pub fn seconds(self) -> u64 {
        self.seconds
    }
}

impl FromStr for TimeLimit {
    type Err = BadText;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match seconds_of(text) {
            Some(seconds) if (1..=MAX_WAIT_SECONDS).contains(&seconds) => Ok(Self { seconds }),
            Some(_) => {
                Err(BadText::new(format!("`{text}` is out of range: 1s to {}d", MAX_WAIT_SECONDS / (24 * 3_600))))
            }
            None => {
                Err(BadText::new(format!("`{text}` is not a duration: whole seconds, written with s, m, min, h or d"))
                    .hint("for example 30min"))
            }
        }
    }
}

impl fmt::Display for TimeLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let unit = TIMES.iter().find(|(_, seconds)| self.seconds.is_multiple_of(*seconds));
        let (unit, seconds) = unit.copied().expect("a second leaves no rest");
        write!(f, "{}{unit}", self.seconds / seconds)
    }
}

as_text!(TimeLimit, {
    "type": "string",
    "pattern": "^ *[0-9][0-9a-z. ]*[a-z] *$",
    "description": "A duration with the units s, m or min, h or d, such as 1h 30m.",
    "examples": ["30min"]
});

impl Decode for TimeLimit {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        quantity(node, decoder, "a time").unwrap_or(Self { seconds: 1 })
    }
}

/// A share of 0 to 100 percent, exact to four digits behind the point.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, derive_more::Display)]
#[serde(into = "f64", try_from = "f64")]
#[display("{} %", self.value())]
pub struct Percent {
    millionths: u32,
}

/// A percent has this many millionths of the whole.
const MILLIONTHS: f64 = 10_000.0;

impl Percent {
    /// True when `part` of `whole` is no more than this share; nothing of nothing is no more.
    #[must_use]
    pub fn allows(self, part: u64, whole: u64) -> bool {
        u128::from(part) * 1_000_000 <= u128::from(whole) * u128::from(self.millionths)
    }

    /// In percent.
    #[must_use]
    pub fn value(self) -> f64 {
        f64::from(self.millionths) / MILLIONTHS
    }
}

impl From<Percent> for f64 {
    fn from(percent: Percent) -> Self {
        percent.value()
    }
}

impl TryFrom<f64> for Percent {
    type Error = BadText;

    fn try_from(percent: f64) -> Result<Self, Self::Error> {
        if !(0.0..=100.0).contains(&percent) {
            return Err(BadText::new(format!("{percent} is out of range: 0 to 100 percent")));
        }
        let millionths = (percent * MILLIONTHS).round();
        if (millionths / MILLIONTHS - percent).abs() > 1e-9 {
            return Err(BadText::new(format!(
                "{percent} is too precise: percentages have at most four digits after the decimal point"
            )));
        }
        // Between 0 and 1,000,000 by the check above.
        let millionths = millionths as u32;
        Ok(Self { millionths })
    }
}

impl JsonSchema for Percent {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "Percent".into()
    }

    fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
        schemars::json_schema!({
            "type": "number",
            "minimum": 0,
            "maximum": 100,
            "multipleOf": 0.0001,
            "description": "A share in percent, with at most four digits after the decimal point."
        })
    }
}

impl Decode for Percent {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        let zero = Self { millionths: 0 };
        let Some(scalar) = decoder.scalar(node, "a number of percent") else { return zero };
        let number = match scalar.meaning() {
            Meaning::Integer(_) | Meaning::Fraction => scalar.text().parse::<f64>().ok(),
            _ => None,
        };
        let Some(number) = number else {
            decoder.wrong_type(node, "a number of percent");
            return zero;
        };
        decoder.accept(node, PolicyCode::PolicyOutOfRange, Self::try_from(number)).unwrap_or(zero)
    }
}

/// Reads a number with its unit. A bare number is read too, so that its error names the units.
fn quantity<T: FromStr<Err = BadText>>(node: &Node, decoder: &mut Decoder<'_>, wanted: &str) -> Option<T> {
    let parsed = decoder.scalar(node, wanted)?.text().parse();
    decoder.accept(node, PolicyCode::PolicyOutOfRange, parsed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn memory_survives_its_text_form() {
        for (text, bytes, shown) in
            [("512MiB", 512 << 20, "512MiB"), ("1024MiB", 1 << 30, "1GiB"), ("17000 KiB", 17_000 << 10, "17000KiB")]
        {
            let size: MemorySize = text.parse().unwrap();
            assert_eq!((size.bytes(), size.to_string().as_str()), (bytes, shown));
            assert_eq!(shown.parse::<MemorySize>().unwrap(), size);
        }
        for text in ["512", "512MB", "1MiB", "-1GiB", "99999999999999999999GiB", "2000GiB", "MiB", "1.5GiB"] {
            assert!(text.parse::<MemorySize>().is_err(), "{text}");
        }
    }

    #[test]
    fn files_have_a_range_of_their_own() {
        assert_eq!("1MiB".parse::<FileSize>().unwrap().bytes(), 1 << 20);
        let told = "1023KiB".parse::<FileSize>().unwrap_err();
        assert_eq!(told.message, "`1023KiB` is out of range: 1MiB to 64GiB");
        assert!("65GiB".parse::<FileSize>().is_err());
    }

    #[test]
    fn times_have_a_unit() {
        for (text, seconds, shown) in [
            ("90s", 90, "90s"),
            ("120 s", 120, "2min"),
            ("60min", 3_600, "1h"),
            ("5m", 300, "5min"),
            ("1d", 86_400, "24h"),
            ("1h 30m", 5_400, "90min"),
        ] {
            let limit: TimeLimit = text.parse().unwrap();
            assert_eq!((limit.seconds(), limit.to_string().as_str()), (seconds, shown));
        }
        for text in [
            "90",
            "0s",
            "-1s",
            "+1s",
            "1.5s",
            "5M",
            "1 30m",
            "18446744073709551615s 1000ms",
            "367d",
            "s",
            "99999999999999999999h",
        ] {
            assert!(text.parse::<TimeLimit>().is_err(), "{text}");
        }
    }

    proptest::proptest! {
        #![proptest_config(proptest::test_runner::Config {
            rng_seed: proptest::test_runner::RngSeed::Fixed(1),
            ..Default::default()
        })]

        #[test]
        fn a_number_with_a_unit_is_that_many_units(count: u32, zeros in "0?", space in " ?") {
            for (unit, seconds) in [("s", 1), ("m", 60), ("min", 60), ("h", 3_600), ("d", 86_400)] {
                let text = format!("{zeros}{count}{space}{unit}");
                proptest::prop_assert_eq!(seconds_of(&text), Some(u64::from(count) * seconds));
            }
        }
    }

    #[test]
    fn percentages_are_exact() {
        for number in [0.0, 0.1, 0.3, 2.5, 33.3333, 99.9999, 100.0] {
            let percent = Percent::try_from(number).unwrap();
            assert!((percent.value() - number).abs() < f64::EPSILON * 100.0);
            let json = serde_json::to_string(&percent).unwrap();
            assert_eq!(serde_json::from_str::<Percent>(&json).unwrap(), percent, "{json}");
        }
        assert!(Percent::try_from(100.1).is_err() && Percent::try_from(-1.0).is_err());
        assert!(Percent::try_from(f64::NAN).is_err() && Percent::try_from(0.00001).is_err());
        let half = Percent::try_from(0.5).unwrap();
        assert!(half.allows(5, 1_000) && !half.allows(6, 1_000) && half.allows(0, 0) && !half.allows(1, 0));
        assert!(Percent::try_from(100.0).unwrap().allows(u64::MAX, u64::MAX));
    }
}
