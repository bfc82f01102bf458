//! A value of a file's statistics or of its rows, in the order by which readers filter.

use arrow::array::{ArrayRef, ArrowNativeTypeOp, ArrowPrimitiveType, AsArray, PrimitiveArray};
use arrow::compute::cast;
use arrow::datatypes::{DataType as ArrowType, Decimal128Type, Float32Type, Float64Type, Int64Type};
use arrow::error::ArrowError;
use parquet::basic::{ConvertedType, Type as PhysicalType};
use parquet::schema::types::ColumnDescriptor;
use skein_engine_rows::dictionaries;
use skein_engine_rows::extremes::ValueSummary;

use crate::parquet::int96;

/// Most numbers that are remembered as accepted.
const REMEMBERED_NUMBERS: usize = 8192;
/// 2^64 divided by the golden ratio: its multiples spread numbers that count up.
const SPREAD: u64 = 0x9E37_79B9_7F4A_7C15;

#[derive(Debug, PartialEq, PartialOrd)]
pub(super) enum Bound {
    /// Also booleans, dates, timestamps and unscaled decimals.
    Integer(i128),
    Float(f64),
    Bytes(Vec<u8>),
}

impl Bound {
    /// None if the bytes are no value of the column.
    pub(super) fn parse(bytes: &[u8], column: &ColumnDescriptor) -> Option<Self> {
        Some(match (column.physical_type(), column.converted_type()) {
            (PhysicalType::BOOLEAN, _) => Self::Integer(u8::from_le_bytes(bytes.try_into().ok()?).into()),
            (PhysicalType::INT32, _) => Self::Integer(i32::from_le_bytes(bytes.try_into().ok()?).into()),
            (PhysicalType::INT64, _) => Self::Integer(i64::from_le_bytes(bytes.try_into().ok()?).into()),
            (PhysicalType::INT96, _) => Self::Integer(int96::bound(bytes)?.into()),
            (PhysicalType::FLOAT, _) => Self::Float(f32::from_le_bytes(bytes.try_into().ok()?).into()),
            (PhysicalType::DOUBLE, _) => Self::Float(f64::from_le_bytes(bytes.try_into().ok()?)),
            (PhysicalType::BYTE_ARRAY, ConvertedType::UTF8) => Self::Bytes(str::from_utf8(bytes).ok()?.into()),
            (PhysicalType::BYTE_ARRAY, ConvertedType::NONE) => Self::Bytes(bytes.to_vec()),
            (PhysicalType::FIXED_LEN_BYTE_ARRAY, ConvertedType::DECIMAL)
                if i32::try_from(bytes.len()) == Ok(column.type_length()) =>
            {
                let sign = i128::from(bytes.first()?.cast_signed());
                Self::Integer(bytes[1..].iter().fold(sign, |high, byte| high << 8 | i128::from(*byte)))
            }
            _ => return None,
        })
    }

    /// The least and the greatest value, if there are any.
    pub(super) fn extremes(summary: &ValueSummary) -> Option<[Self; 2]> {
        Some([Self::of(&summary.extremes.least()?), Self::of(&summary.extremes.greatest()?)])
    }

    fn of(value: &ArrayRef) -> Self {
        match value.data_type() {
            ArrowType::Utf8 => Self::Bytes(value.as_string::<i32>().value(0).into()),
            ArrowType::Binary => Self::Bytes(value.as_binary::<i32>().value(0).into()),
            ArrowType::Float32 => Self::Float(value.as_primitive::<Float32Type>().value(0).into()),
            ArrowType::Float64 => Self::Float(value.as_primitive::<Float64Type>().value(0)),
            ArrowType::Decimal128(..) => Self::Integer(value.as_primitive::<Decimal128Type>().value(0)),
            _ => {
                let wide =
                    cast(value, &ArrowType::Int64).expect("all other types with extremes are stored as integers");
                Self::Integer(wide.as_primitive::<Int64Type>().value(0).into())
            }
        }
    }

    /// Whether `holds` accepts every value that is not null. It may be asked only once about a value that repeats.
    pub(super) fn all(values: &ArrayRef, holds: impl Fn(Self) -> bool) -> Result<bool, ArrowError> {
        if let Some((keys, strings)) = dictionaries::parts(values) {
            return Ok(dictionaries::used_strings(keys, strings).all(|text| holds(Self::Bytes(text.into()))));
        }
        let values = dictionaries::unpack(values)?;
        Ok(match values.data_type() {
            ArrowType::Utf8 => values.as_string::<i32>().iter().flatten().all(|text| holds(Self::Bytes(text.into()))),
            ArrowType::Binary => {
                values.as_binary::<i32>().iter().flatten().all(|bytes| holds(Self::Bytes(bytes.into())))
            }
            ArrowType::Float32 | ArrowType::Float64 => {
                let wide = cast(&values, &ArrowType::Float64)?;
                all_numbers(wide.as_primitive::<Float64Type>(), f64::to_bits, |number| holds(Self::Float(number)))
            }
            ArrowType::Decimal128(..) => {
                let decimals = values.as_primitive::<Decimal128Type>();
                all_numbers(decimals, |number| number as u64, |number| holds(Self::Integer(number)))
            }
            _ => {
                let wide = cast(&values, &ArrowType::Int64)?;
                all_numbers(wide.as_primitive::<Int64Type>(), i64::cast_unsigned, |number| {
                    holds(Self::Integer(number.into()))
                })
            }
        })
    }

    pub(super) fn is_nan(&self) -> bool {
        matches!(self, Self::Float(value) if value.is_nan())
    }

    /// The bytes that a Bloom filter hashes for a value of the column.
    pub(super) fn into_stored(self, column: &ColumnDescriptor) -> Vec<u8> {
        match (self, column.physical_type()) {
            (Self::Bytes(bytes), _) => bytes,
            (Self::Float(value), PhysicalType::FLOAT) => (value as f32).to_le_bytes().into(),
            (Self::Float(value), _) => value.to_le_bytes().into(),
            (Self::Integer(value), PhysicalType::BOOLEAN) => value.to_le_bytes()[..1].into(),
            (Self::Integer(value), PhysicalType::INT32) => value.to_le_bytes()[..4].into(),
            (Self::Integer(value), PhysicalType::INT64) => value.to_le_bytes()[..8].into(),
            (Self::Integer(value), _) => {
                let bytes = value.to_be_bytes();
                bytes[bytes.len().saturating_sub(column.type_length() as usize)..].into()
            }
        }
    }
}

/// Whether `holds` accepts every number that is not null. Each accepted number takes a slot, which is chosen by its `bits`, and
/// is not asked about again while it keeps that slot.
fn all_numbers<T: ArrowPrimitiveType>(
    numbers: &PrimitiveArray<T>,
    bits: impl Fn(T::Native) -> u64,
    holds: impl Fn(T::Native) -> bool,
) -> bool {
    let Some(first) = numbers.iter().flatten().next() else { return true };
    let mut accepted = vec![first; numbers.len().clamp(2, REMEMBERED_NUMBERS).next_power_of_two()];
    let shift = u64::BITS - accepted.len().ilog2();
    let is_accepted = |number: T::Native| {
        let slot = &mut accepted[(bits(number).wrapping_mul(SPREAD) >> shift) as usize];
        // Unlike `==`, this tells the two zeros apart.
        std::mem::replace(slot, number).is_eq(number) || holds(number)
    };
    holds(first) && numbers.iter().flatten().all(is_accepted)
}
