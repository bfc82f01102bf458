//! The one rule that unites types: those of a folder's files, of a published table and its new files, and of merged tables.

use super::{DataType, MAX_DECIMAL_PRECISION, is_same_name};

/// Whether a `bigint` may join a floating-point type, which holds only some of its values.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Values {
    Any,
    Checked,
}

impl DataType {
    /// The narrowest type that holds every value of both types, if there is one. Fields of structs are united by name.
    #[must_use]
    pub fn united(&self, other: &Self) -> Option<Self> {
        unite(self, other, Values::Any)
    }

    /// The same for a reader that refuses each value which a conversion would change. Then `bigint` and `double` give `double`,
    /// as pandas writes a column of integers that has a gap.
    #[must_use]
    pub fn united_if_exact(&self, other: &Self) -> Option<Self> {
        unite(self, other, Values::Checked)
    }

    /// The size of an integer type.
    #[must_use]
    pub fn integer_bits(&self) -> Option<u32> {
        match self {
            Self::TinyInt => Some(8),
            Self::SmallInt => Some(16),
            Self::Int => Some(32),
            Self::BigInt => Some(64),
            _ => None,
        }
    }

    /// Whether it is an integer, floating-point or decimal type.
    #[must_use]
    pub fn is_number(&self) -> bool {
        self.integer_bits().is_some() || matches!(self, Self::Float | Self::Double | Self::Decimal { .. })
    }

    /// Whether it is a string, with or without a length.
    #[must_use]
    pub fn is_text(&self) -> bool {
        matches!(self, Self::String | Self::Char { .. } | Self::Varchar { .. })
    }
}

fn unite(one: &DataType, other: &DataType, values: Values) -> Option<DataType> {
    use DataType as T;
    let part = |one, other| unite(one, other, values).map(Box::new);
    Some(match (one, other) {
        _ if one == other => one.clone(),
        _ if one.is_text() && other.is_text() => T::String,
        (T::Date, T::Timestamp) | (T::Timestamp, T::Date) => T::Timestamp,
        (T::Array(one), T::Array(other)) => T::Array(part(one, other)?),
        (T::Map(key, value), T::Map(other_key, other_value)) => {
            T::Map(part(key, other_key)?, part(value, other_value)?)
        }
        (T::Struct(first), T::Struct(others)) => {
            let mut fields = first.clone();
            for field in others {
                // A struct may have two fields that differ only in case.
                let exactly = fields.iter().position(|known| known.name == field.name);
                match exactly.or_else(|| first.iter().position(|known| is_same_name(&known.name, &field.name))) {
                    Some(known) => fields[known].data_type = unite(&fields[known].data_type, &field.data_type, values)?,
                    None => fields.push(field.clone()),
                }
            }
            T::Struct(fields)
        }
        (T::Float | T::Double, _) | (_, T::Float | T::Double) => match mantissa(one)?.max(mantissa(other)?) {
            ..=24 => T::Float,
            25..=53 => T::Double,
            _ if values == Values::Checked => T::Double,
            _ => return None,
        },
        (T::Decimal { .. }, _) | (_, T::Decimal { .. }) => {
            let (whole, scale) = digits(one)?;
            let (other_whole, other_scale) = digits(other)?;
            let scale = scale.max(other_scale);
            let precision = whole.max(other_whole) + scale;
            (precision <= MAX_DECIMAL_PRECISION).then_some(T::Decimal { precision, scale })?
        }
        _ if one.integer_bits()? > other.integer_bits()? => one.clone(),
        _ => other.clone(),
    })
}

/// The digits before and after the point.
fn digits(data_type: &DataType) -> Option<(u8, u8)> {
    match data_type {
        DataType::Decimal { precision, scale } => Some((precision - scale, *scale)),
        DataType::TinyInt => Some((3, 0)),
        DataType::SmallInt => Some((5, 0)),
        DataType::Int => Some((10, 0)),
        DataType::BigInt => Some((19, 0)),
        _ => None,
    }
}

fn mantissa(data_type: &DataType) -> Option<u32> {
    match data_type {
        DataType::Float => Some(f32::MANTISSA_DIGITS),
        DataType::Double => Some(f64::MANTISSA_DIGITS),
        other => other.integer_bits(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn types_are_united_at_any_depth_and_in_any_order_or_not_at_all() {
        for (texts, expected) in [
            ("tinyint smallint int", Some("int")),
            ("smallint float", Some("float")),
            ("int float", Some("double")),
            ("date timestamp", Some("timestamp")),
            ("decimal(5,4) decimal(9,1) decimal(2,2)", Some("decimal(12,4)")),
            ("int bigint decimal(3,2)", Some("decimal(21,2)")),
            ("array<decimal(3,2)> array<decimal(4,0)>", Some("array<decimal(6,2)>")),
            ("map<int,struct<a:decimal(1,0)>> map<bigint,struct<a:int>>", Some("map<bigint,struct<a:decimal(10,0)>>")),
            ("struct<a:int> struct<a:bigint,b:int>", Some("struct<a:bigint,b:int>")),
            ("bigint double", None),
            ("decimal(38,0) decimal(3,2)", None),
            ("decimal(3,2) double", None),
            ("int string", None),
            ("int array<int>", None),
        ] {
            let mut types: Vec<DataType> = texts.split(' ').map(|text| text.parse().unwrap()).collect();
            for _ in 0..types.len() {
                types.rotate_left(1);
                let found = types.iter().try_fold(types[0].clone(), |wide, other| wide.united(other));
                assert_eq!(found.map(|wide| wide.to_string()).as_deref(), expected, "{types:?}");
            }
        }
        assert_eq!(DataType::BigInt.united_if_exact(&DataType::Float), Some(DataType::Double));
    }
}
