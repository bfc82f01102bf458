//! The conversion table: stored type × wanted type × the part of Hive that converts × Hive's version.
//!
//! Hive's own classes judge it in the differential suite. Where one version fails and a later one shows values, the later one's
//! are taken.

use skein_model::connection::HiveVersion;
use skein_model::types::DataType;

/// The part of Hive that converts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Converter {
    /// None: the format's own rules have resolved the types, and only decimals may still differ.
    #[default]
    None,
    /// ORC's schema evolution, from the file's type to the table's. The partition's type plays no part.
    Orc,
    /// Hive's reader of Parquet, from the file's type.
    Parquet,
    /// Hive's object converters, from a partition's type to its table's.
    Partition(PartitionSerde),
}

/// The kind of objects that a partition's SerDe hands to the converters, which parse and print by it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PartitionSerde {
    /// Hadoop's writables: delimited text and the binary SerDes.
    Writable,
    /// Java's own objects: CSV, JSON and regular expressions.
    Java,
    /// Parquet's.
    Parquet,
}

/// Who converts a table's values.
#[derive(Debug, Clone, Copy, Default)]
pub struct Rules {
    /// The part of Hive whose conversions are reproduced.
    pub converter: Converter,
    /// Hive's releases convert some values differently.
    pub version: HiveVersion,
    /// Whether Hive's machines are in another zone than UTC.
    pub is_zoned: bool,
}

/// The points in which converters differ.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "these are the columns of the table")]
pub(super) struct Behaviour {
    /// A number outside of an integer's range is null. Otherwise Java wraps or saturates it, which is refused.
    pub(super) overflow_is_null: bool,
    /// A fraction as an integer is null, and not cut. So is a double outside of the normal floats, zero too.
    pub(super) inexact_is_null: bool,
    pub(super) integers_by_float: bool,
    /// A float becomes a double by way of its text.
    pub(super) floats_by_text: bool,
    /// A float is printed with the digits of a double.
    pub(super) floats_as_doubles: bool,
    pub(super) nan_is_null: bool,
    pub(super) upper_case_booleans: bool,
    /// A decimal is printed with the zeros that fill its scale.
    pub(super) padded_decimals: bool,
    /// A whole second is printed with `.0`.
    pub(super) always_fraction: bool,
    /// Bytes are printed in hexadecimal, and not decoded.
    pub(super) hexadecimal: bool,
    /// An integer that becomes a timestamp counts seconds, and not milliseconds.
    pub(super) counts_seconds: bool,
    /// A timestamp keeps all its digits as a decimal. Otherwise it has those of a double.
    pub(super) exact_seconds: bool,
    /// NUL before the padding of a `char` is dropped with it.
    pub(super) strips_nul: bool,
    /// A rounded decimal with more digits before the point is null: it must still fit its partition's type.
    pub(super) whole_digits: Option<u8>,
    pub(super) strings: StringParser,
}

/// How strings are read as other types.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum StringParser {
    /// Java's `valueOf`, with `java.sql` for times. Hive 3 counts their old days in one calendar and shows them in another.
    Java { shifts_old_days: bool },
    /// The same, with the exact forms of times that ORC 1.6 and later demands.
    NewerOrc,
    /// Hive's own functions of a version; `lazy` cuts the fraction off an integer.
    Hive { version: HiveVersion, lazy: bool },
}

impl Default for StringParser {
    fn default() -> Self {
        Self::Java { shifts_old_days: false }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Class {
    Boolean,
    Integer,
    Floating,
    Decimal,
    Text,
    Binary,
    Date,
    Timestamp,
    Other,
}

fn class(data_type: &DataType) -> Class {
    match data_type {
        DataType::Boolean => Class::Boolean,
        DataType::TinyInt | DataType::SmallInt | DataType::Int | DataType::BigInt => Class::Integer,
        DataType::Float | DataType::Double => Class::Floating,
        DataType::Decimal { .. } => Class::Decimal,
        DataType::String | DataType::Char { .. } | DataType::Varchar { .. } => Class::Text,
        DataType::Binary => Class::Binary,
        DataType::Date => Class::Date,
        DataType::Timestamp => Class::Timestamp,
        _ => Class::Other,
    }
}

/// Whether any version of the converter shows values.
fn exists(converter: Converter, from: Class, to: Class) -> bool {
    use Class::{Binary, Boolean, Date, Decimal, Floating, Integer, Other, Text, Timestamp};
    match (converter, from, to) {
        (_, Other, _) | (_, _, Other) => false,
        (_, Decimal, Decimal) => true,
        (Converter::None, ..) => matches!((from, to), (Binary, Text)),
        (Converter::Parquet, Integer | Floating | Decimal, Integer | Floating | Decimal) => true,
        // Hive fails at a date here, and prints it where a partition has the type.
        (Converter::Parquet, ..) => to == Text,
        (_, _, Text) | (_, Text, _) => true,
        (_, Date, _) => to == Timestamp,
        (_, _, Date) => from == Timestamp,
        (_, Boolean | Integer | Floating | Decimal | Timestamp, _) => to != Binary,
        (_, Binary, _) => false,
    }
}

/// How `from` becomes `to`; an error says why it does not.
pub(super) fn behaviour(from: &DataType, to: &DataType, rules: Rules) -> Result<Behaviour, String> {
    let Rules { converter, version, is_zoned } = rules;
    let (stored, wanted) = (class(from), class(to));
    let is_bounded = matches!(from, DataType::Char { .. } | DataType::Varchar { .. });
    if !exists(converter, stored, wanted) || (is_bounded && wanted == Class::Boolean && converter != Converter::Orc) {
        return Err(format!("the stored type is {from}, which Hive does not read as {to}"));
    }
    let is_number = |class| matches!(class, Class::Boolean | Class::Integer | Class::Floating | Class::Decimal);
    let is_epoch =
        (is_number(stored) && wanted == Class::Timestamp) || (stored == Class::Timestamp && is_number(wanted));
    if is_epoch && is_zoned {
        return Err(format!("the stored type is {from}, and as {to} its values depend on the time zone of each query"));
    }
    if version.is_any() && converter == Converter::Orc && stored == Class::Integer && wanted == Class::Timestamp {
        return Err(format!(
            "the stored type is {from}, which counts milliseconds as {to} up to Hive 3 and seconds in Hive 4; set hiveVersion \
             of the connection"
        ));
    }
    let (is_two, is_four) = (version == HiveVersion::V2, matches!(version, HiveVersion::V4 | HiveVersion::Any));
    let usual = Behaviour::default();
    Ok(match converter {
        Converter::None => usual,
        Converter::Orc => Behaviour {
            overflow_is_null: true,
            floats_by_text: !is_four,
            floats_as_doubles: is_four,
            nan_is_null: true,
            upper_case_booleans: true,
            always_fraction: !is_four,
            hexadecimal: true,
            counts_seconds: is_four,
            exact_seconds: is_four,
            strings: if is_four { StringParser::NewerOrc } else { StringParser::Java { shifts_old_days: !is_two } },
            ..usual
        },
        Converter::Parquet => Behaviour {
            overflow_is_null: !is_two || *from == DataType::BigInt || stored != Class::Integer,
            inexact_is_null: true,
            floats_as_doubles: wanted == Class::Decimal,
            integers_by_float: *from != DataType::BigInt,
            ..usual
        },
        Converter::Partition(serde) => {
            // Parquet's reader is told the table's type, and has made nulls before the converters see a value.
            let by_reader = serde == PartitionSerde::Parquet
                && wanted != Class::Boolean
                && ((is_four && is_number(stored)) || (!is_two && stored == Class::Integer));
            Behaviour {
                overflow_is_null: by_reader || matches!(stored, Class::Decimal | Class::Text),
                inexact_is_null: by_reader,
                upper_case_booleans: !(is_two && serde == PartitionSerde::Parquet),
                padded_decimals: is_four && serde != PartitionSerde::Parquet,
                whole_digits: match *from {
                    DataType::Decimal { precision, scale } if by_reader => Some(precision - scale),
                    _ => None,
                },
                strips_nul: version == HiveVersion::V4 && serde != PartitionSerde::Parquet && *to == DataType::String,
                strings: StringParser::Hive {
                    version,
                    lazy: serde == PartitionSerde::Writable && *from == DataType::String,
                },
                ..usual
            }
        }
    })
}

/// Whether no version is named, and Hive 3 and 4 show ordinary values differently.
pub(super) fn is_disputed(from: &DataType, to: &DataType, rules: Rules) -> bool {
    rules.version.is_any()
        && match (rules.converter, class(from), class(to)) {
            (Converter::Orc, Class::Timestamp, Class::Text) => true,
            (Converter::Orc, Class::Floating, Class::Text | Class::Floating | Class::Decimal) => {
                *from == DataType::Float
            }
            (Converter::Partition(serde), Class::Decimal, Class::Text) => serde != PartitionSerde::Parquet,
            _ => false,
        }
}
