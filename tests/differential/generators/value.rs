//! Random values for files that have types of their own, and their forms for those who write files.
//!
//! In: a type, random numbers. Out: [`Value`]: as bytes (`values`) for Hive's writers, as JSON for pyarrow and Avro.

use serde_json::{Value as Json, json};
use skein_model::random::Random;
use skein_model::types::DataType;

use crate::values::hex;

/// A value of a file.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Value {
    Null,
    Boolean(bool),
    /// Whole numbers; days and microseconds since 1970.
    Whole(i64),
    Float(f32),
    Double(f64),
    /// Digits with a point.
    Decimal(String),
    Text(String),
    Bytes(Vec<u8>),
    List(Vec<Value>),
    Map(Vec<(Value, Value)>),
    Struct(Vec<Value>),
}

const DAY_MICROS: i64 = 86_400_000_000;
/// 1582-10-15.
pub(crate) const NEW_CALENDAR_DAY: i64 = -141_427;
/// 0001-01-01 and 9999-12-31.
pub(crate) const FIRST_DAY: i64 = -719_162;
const LAST_DAY: i64 = 2_932_896;

impl Value {
    /// A value of `data_type`, an odd one now and then.
    pub(crate) fn random(random: &mut Random, data_type: &DataType) -> Self {
        if random.one_in(10) { Self::Null } else { Self::present(random, data_type) }
    }

    fn present(random: &mut Random, data_type: &DataType) -> Self {
        let whole = |random: &mut Random, bits: u32| {
            let value = random.bits().cast_signed() >> (64 - bits);
            match random.place(8) {
                0 => i64::MAX >> (64 - bits),
                1 => i64::MIN >> (64 - bits),
                2 => value,
                _ => value % 100,
            }
        };
        match data_type {
            DataType::Time | DataType::Uuid => unreachable!("Hive has no such type"),
            DataType::Boolean => Self::Boolean(random.one_in(2)),
            DataType::TinyInt => Self::Whole(whole(random, 8)),
            DataType::SmallInt => Self::Whole(whole(random, 16)),
            DataType::Int => Self::Whole(whole(random, 32)),
            DataType::BigInt => Self::Whole(random.bits().cast_signed() >> random.place(64)),
            DataType::Float => Self::Float(float(random) as f32),
            DataType::Double => Self::Double(float(random)),
            DataType::Decimal { precision, scale } => Self::Decimal(decimal(random, *precision, *scale)),
            DataType::String => Self::Text(text(random, 12)),
            DataType::Char { length } | DataType::Varchar { length } => {
                Self::Text(text(random, usize::try_from(*length).expect("32 bits fit")))
            }
            DataType::Binary => Self::Bytes((0..random.place(9)).map(|_| random.bits().to_be_bytes()[0]).collect()),
            DataType::Date => Self::Whole(day(random)),
            DataType::Timestamp | DataType::TimestampTz => {
                let clock = match random.place(4) {
                    0 => 0,
                    1 => i64::try_from(random.place(86_400)).expect("a second") * 1_000_000,
                    _ => random.bits().cast_signed().rem_euclid(DAY_MICROS),
                };
                Self::Whole(day(random) * DAY_MICROS + clock)
            }
            DataType::Array(element) => {
                Self::List((0..random.place(4)).map(|_| Self::random(random, element)).collect())
            }
            DataType::Map(key, value) => {
                let mut entries: Vec<(Self, Self)> = Vec::new();
                for _ in 0..random.place(4) {
                    let entry = (Self::present(random, key), Self::random(random, value));
                    if entries.iter().all(|(known, _)| *known != entry.0) {
                        entries.push(entry);
                    }
                }
                Self::Map(entries)
            }
            DataType::Struct(fields) => {
                Self::Struct(fields.iter().map(|field| Self::random(random, &field.data_type)).collect())
            }
        }
    }

    /// The same with later days in the place of those before `first`.
    pub(crate) fn with_days_from(self, first: i64, data_type: &DataType) -> Self {
        match (self, data_type) {
            (Self::Whole(day), DataType::Date) if day < first => Self::Whole(-day),
            (Self::Whole(micros), DataType::Timestamp) if micros < first * DAY_MICROS => Self::Whole(-micros),
            (Self::List(items), DataType::Array(element)) => {
                Self::List(items.into_iter().map(|item| item.with_days_from(first, element)).collect())
            }
            (Self::Map(entries), DataType::Map(key, value)) => {
                let entry = |(k, v): (Self, Self)| (k.with_days_from(first, key), v.with_days_from(first, value));
                Self::Map(entries.into_iter().map(entry).collect())
            }
            (Self::Struct(values), DataType::Struct(fields)) => {
                let fields = values.into_iter().zip(fields);
                Self::Struct(fields.map(|(value, field)| value.with_days_from(first, &field.data_type)).collect())
            }
            (other, _) => other,
        }
    }

    /// The form of `oracle/Values.java`.
    pub(crate) fn write(&self, out: &mut Vec<u8>) {
        let count = |count: usize, out: &mut Vec<u8>| {
            out.extend(u32::try_from(count).expect("tests' values are small").to_be_bytes());
        };
        out.push(u8::from(*self != Self::Null));
        match self {
            Self::Null => {}
            Self::Boolean(value) => out.push(u8::from(*value)),
            Self::Whole(value) => out.extend(value.to_be_bytes()),
            Self::Float(value) => out.extend(value.to_be_bytes()),
            Self::Double(value) => out.extend(value.to_be_bytes()),
            Self::Decimal(text) | Self::Text(text) => {
                count(text.len(), out);
                out.extend(text.as_bytes());
            }
            Self::Bytes(bytes) => {
                count(bytes.len(), out);
                out.extend(bytes);
            }
            Self::List(items) => {
                count(items.len(), out);
                items.iter().for_each(|item| item.write(out));
            }
            Self::Map(entries) => {
                count(entries.len(), out);
                entries.iter().for_each(|(key, value)| {
                    key.write(out);
                    value.write(out);
                });
            }
            Self::Struct(fields) => fields.iter().for_each(|field| field.write(out)),
        }
    }

    /// The form of `python/writers/write_files.py`: what JSON has no form for is text.
    pub(crate) fn json(&self) -> Json {
        match self {
            Self::Null => Json::Null,
            Self::Boolean(value) => json!(value),
            Self::Whole(value) => json!(value),
            Self::Float(value) => json!(value.to_string()),
            Self::Double(value) => json!(value.to_string()),
            Self::Decimal(text) | Self::Text(text) => json!(text),
            Self::Bytes(bytes) => json!(hex(bytes)),
            Self::List(items) | Self::Struct(items) => items.iter().map(Self::json).collect(),
            Self::Map(entries) => entries.iter().map(|(key, value)| json!([key.json(), value.json()])).collect(),
        }
    }
}

fn float(random: &mut Random) -> f64 {
    const ODD: [f64; 10] =
        [f64::NAN, f64::INFINITY, f64::NEG_INFINITY, 0.0, -0.0, 0.1, 1e300, -1e-300, f64::MIN_POSITIVE, f64::MAX];
    match random.place(4) {
        0 => ODD[random.place(ODD.len())],
        1 => f64::from_bits(random.bits()),
        _ => (random.place(200_000) as f64 - 100_000.0) / 64.0,
    }
}

fn decimal(random: &mut Random, precision: u8, scale: u8) -> String {
    let digits = random.place(usize::from(precision)) + 1;
    let digits: String = (0..digits).map(|_| if random.one_in(4) { '0' } else { '9' }).collect();
    let scale = usize::from(scale);
    let digits = format!("{digits:0>width$}", width = scale + 1);
    let (whole, fraction) = digits.split_at(digits.len() - scale);
    let sign = if random.one_in(2) { "-" } else { "" };
    if fraction.is_empty() { format!("{sign}{whole}") } else { format!("{sign}{whole}.{fraction}") }
}

fn text(random: &mut Random, most: usize) -> String {
    const LETTERS: [char; 16] =
        ['a', 'b', 'Z', '0', ' ', ' ', 'é', 'ß', '中', '🦢', '\0', '\n', '"', '\\', '\u{301}', '\u{a0}'];
    (0..random.place(most + 1)).map(|_| LETTERS[random.place(LETTERS.len())]).collect()
}

fn day(random: &mut Random) -> i64 {
    let within =
        |random: &mut Random, first: i64, last: i64| first + random.bits().cast_signed().rem_euclid(last - first + 1);
    match random.place(8) {
        0 => within(random, FIRST_DAY, LAST_DAY),
        1 => within(random, -141_500, -141_400),
        2 => FIRST_DAY,
        3 => LAST_DAY,
        _ => within(random, -30_000, 40_000),
    }
}
