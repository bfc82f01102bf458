//! How one type becomes another: what Iceberg has instead of Hive's types, and what a cast may lose.
//!
//! In: types and the policy's type rules. Out: target types and [`Conversion`]s. Not here: casting (the engine).

use skein_model::note::RuleNote;
use skein_model::plan::Conversion;
use skein_model::types::{DataType, StructField};
use skein_policy::rules::projection::same_name;
use skein_policy::{CharRule, IntegerRule, TimestampRule, TypeRules};

/// The type that a column of `source` gets when no rule casts it.
pub(super) fn natural(source: &DataType, rules: &TypeRules) -> DataType {
    let integer = |rule: IntegerRule| match rule {
        IntegerRule::Int => DataType::Int,
        IntegerRule::BigInt => DataType::BigInt,
    };
    match source {
        DataType::TinyInt => integer(rules.tinyint),
        DataType::SmallInt => integer(rules.smallint),
        DataType::Char { .. } | DataType::Varchar { .. } => DataType::String,
        DataType::Timestamp if rules.timestamp == TimestampRule::TimestampTz => DataType::TimestampTz,
        DataType::Array(element) => DataType::Array(Box::new(natural(element, rules))),
        DataType::Map(key, value) => DataType::Map(Box::new(natural(key, rules)), Box::new(natural(value, rules))),
        DataType::Struct(fields) => DataType::Struct(
            fields
                .iter()
                .map(|field| StructField { name: field.name.clone(), data_type: natural(&field.data_type, rules) })
                .collect(),
        ),
        other => other.clone(),
    }
}

/// What happens to values on the way to their natural type, and what people should know of it.
pub(super) fn natural_conversion(column: &str, source: &DataType, rules: &TypeRules) -> (Conversion, Option<RuleNote>) {
    let target = natural(source, rules);
    if matches!(source, DataType::Char { .. }) && rules.char == CharRule::Trim {
        let note = RuleNote::PaddingTrimmed { column: column.to_owned(), from: source.clone() };
        return (Conversion::TrimPadding, Some(note));
    }
    if *source == target {
        return (Conversion::Same, None);
    }
    let note = match source {
        DataType::Char { .. } => RuleNote::PaddingKept { column: column.to_owned(), from: source.clone() },
        DataType::Timestamp => RuleNote::BecomesInstant { column: column.to_owned() },
        _ => RuleNote::Widened { column: column.to_owned(), from: source.clone(), to: target },
    };
    (Conversion::Widen, Some(note))
}

/// What a cast that a rule asks for does; an error says why it cannot be done.
pub(super) fn cast(source: &DataType, target: &DataType) -> Result<Conversion, String> {
    use DataType as T;
    if source == target {
        return Ok(Conversion::Same);
    }
    if !source.is_primitive() || !target.is_primitive() {
        return Err(format!("{source} cannot be cast to {target}: lists, maps and structs keep their type"));
    }
    let may = |why: &str| Ok(Conversion::Cast { why: why.to_owned() });
    match (integer_bits(source), integer_bits(target)) {
        (Some(from), Some(to)) if from <= to => return Ok(Conversion::Widen),
        (Some(_), Some(_)) => return may("a value outside of the narrower type's range stops the batch"),
        _ => {}
    }
    match (source, target) {
        (T::Float, T::Double)
        | (T::Char { .. } | T::Varchar { .. }, T::String)
        // An instant is the wall clock in UTC, both ways.
        | (T::Timestamp, T::TimestampTz)
        | (T::TimestampTz, T::Timestamp) => Ok(Conversion::Widen),
        (T::Decimal { precision: p, scale: s }, T::Decimal { precision: q, scale: t }) => {
            if s == t && p <= q {
                Ok(Conversion::Widen)
            } else if t >= s && q - t >= p - s {
                may("the scale changes; no digit is lost")
            } else {
                may("digits behind the point may be rounded; a value with too many digits stops the batch")
            }
        }
        (T::Double, T::Float) => may("values are rounded to 32 bits"),
        (from, T::Float | T::Double) if is_number(from) => {
            may("values are rounded to what a floating-point number can hold")
        }
        (T::Float | T::Double, to) if integer_bits(to).is_some() => {
            may("fractions are cut off; a value out of range, NaN or infinity stops the batch")
        }
        (T::Float | T::Double, T::Decimal { .. }) => {
            may("values are rounded to the scale; a value that does not fit stops the batch")
        }
        (T::Decimal { .. }, to) if integer_bits(to).is_some() => {
            may("fractions are cut off; a value out of range stops the batch")
        }
        (from, T::Decimal { .. }) if integer_bits(from).is_some() => {
            may("a value with too many digits stops the batch")
        }
        (T::Boolean, to) if integer_bits(to).is_some() => may("true becomes 1 and false 0"),
        (from, T::Boolean) if integer_bits(from).is_some() => may("0 becomes false and every other number true"),
        (from, T::String) if is_number(from) || matches!(from, T::Boolean | T::Date | T::Time | T::Timestamp) => {
            may("values become their text")
        }
        (T::String | T::Char { .. } | T::Varchar { .. }, to)
            if is_number(to) || matches!(to, T::Boolean | T::Date | T::Timestamp | T::TimestampTz) =>
        {
            may(Conversion::PARSES_STRINGS)
        }
        (T::String | T::Char { .. } | T::Varchar { .. }, T::Binary) => may("texts become their UTF-8 bytes"),
        (T::Uuid, T::Binary) => may("UUIDs become their 16 bytes"),
        (T::Binary, T::String) => may("bytes that are no UTF-8 text stop the batch"),
        (T::Date, T::Timestamp | T::TimestampTz) => may("dates become midnight"),
        (T::Timestamp, T::Date) => may("the time of day is cut off"),
        _ => Err(format!("{source} cannot be cast to {target}")),
    }
}

/// The narrowest type that holds every value of both types, if there is one. Fields of structs are united by name.
pub(super) fn united(one: &DataType, other: &DataType) -> Option<DataType> {
    use DataType as T;
    let is_text = |data_type: &T| matches!(data_type, T::String | T::Char { .. } | T::Varchar { .. });
    let digits = |data_type: &T| match data_type {
        T::Decimal { precision, scale } => Some((precision - scale, *scale)),
        T::TinyInt => Some((3, 0)),
        T::SmallInt => Some((5, 0)),
        T::Int => Some((10, 0)),
        T::BigInt => Some((19, 0)),
        _ => None,
    };
    let mantissa = |data_type: &T| match data_type {
        T::Float => Some(24),
        T::Double => Some(53),
        other => integer_bits(other),
    };
    Some(match (one, other) {
        _ if one == other => one.clone(),
        _ if is_text(one) && is_text(other) => T::String,
        (T::Date, T::Timestamp) | (T::Timestamp, T::Date) => T::Timestamp,
        (T::Array(one), T::Array(other)) => T::Array(Box::new(united(one, other)?)),
        (T::Map(key, one), T::Map(same, other)) if key == same => T::Map(key.clone(), Box::new(united(one, other)?)),
        (T::Struct(first), T::Struct(others)) => {
            let mut fields = first.clone();
            for field in others {
                match fields.iter_mut().find(|known| same_name(&known.name, &field.name)) {
                    Some(known) => known.data_type = united(&known.data_type, &field.data_type)?,
                    None => fields.push(field.clone()),
                }
            }
            T::Struct(fields)
        }
        (T::Float | T::Double, _) | (_, T::Float | T::Double) => match mantissa(one)?.max(mantissa(other)?) {
            ..=24 => T::Float,
            25..=53 => T::Double,
            _ => return None,
        },
        (T::Decimal { .. }, _) | (_, T::Decimal { .. }) => {
            let ((whole, scale), (other_whole, other_scale)) = (digits(one)?, digits(other)?);
            let scale = scale.max(other_scale);
            T::Decimal { precision: Some(whole.max(other_whole) + scale).filter(|precision| *precision <= 38)?, scale }
        }
        _ if integer_bits(one)? > integer_bits(other)? => one.clone(),
        _ => other.clone(),
    })
}

fn integer_bits(data_type: &DataType) -> Option<u32> {
    match data_type {
        DataType::TinyInt => Some(8),
        DataType::SmallInt => Some(16),
        DataType::Int => Some(32),
        DataType::BigInt => Some(64),
        _ => None,
    }
}

fn is_number(data_type: &DataType) -> bool {
    integer_bits(data_type).is_some()
        || matches!(data_type, DataType::Float | DataType::Double | DataType::Decimal { .. })
}
