//! Columns of values in as few forms as the operations need: all whole numbers, dates and times are 64 bits wide, all other numbers
//! but decimals are doubles.

use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, AsArray, BinaryArray, BooleanArray, Decimal128Array, Float64Array, Int64Array, StringArray,
    StringBuilder, new_null_array,
};
use arrow::compute::{CastOptions, cast_with_options};
use arrow::datatypes::{
    DataType as ArrowType, Decimal128Type, DecimalType, Float64Type, Int32Type, Int64Type, TimeUnit,
};
use skein_expr::typed::Constant;
use skein_model::types::DataType;

use crate::types::arrow_type;

/// Why a value has none, as a sentence.
pub(super) type Why = String;

/// Values of one kind.
#[derive(Debug, Clone)]
pub(super) enum Column {
    Truth(BooleanArray),
    /// Whole numbers, days and microseconds since 1970.
    Whole(Int64Array),
    Real(Float64Array),
    /// The digits; the type of the term says where the point is.
    Decimal(Decimal128Array),
    Text(StringArray),
    Binary(BinaryArray),
    /// Lists, maps and structs as they came.
    Nested(ArrayRef),
}

/// The values of a term.
#[derive(Debug, Clone)]
pub(super) struct Value {
    pub(super) column: Column,
    /// One value, the same for all rows.
    pub(super) once: bool,
}

macro_rules! reads {
    ($($name:ident: $variant:ident -> $item:ty;)*) => {$(
        /// The value in `row`; null as well where it is of another kind, which the types rule out.
        pub(super) fn $name(&self, row: usize) -> Option<$item> {
            let Column::$variant(values) = &self.column else { return None };
            let row = if self.once { 0 } else { row };
            values.is_valid(row).then(|| values.value(row))
        }
    )*};
}

impl Value {
    reads! {
        truth: Truth -> bool;
        whole: Whole -> i64;
        real: Real -> f64;
        decimal: Decimal -> i128;
        text: Text -> &str;
        binary: Binary -> &[u8];
    }

    pub(super) fn is_null(&self, row: usize) -> bool {
        self.column.array().is_null(if self.once { 0 } else { row })
    }

    /// The values of `rows` rows as an array of `data_type`.
    pub(super) fn into_arrow(self, rows: usize, data_type: &DataType) -> Result<ArrayRef, Why> {
        let column = if self.once { Column::picked(rows, &[self], |_| Some(0))? } else { self.column };
        column.into_arrow(data_type)
    }

    /// The same value for all rows.
    pub(super) fn constant(constant: &Constant, data_type: &DataType) -> Result<Self, Why> {
        let column = match constant {
            Constant::Null => {
                // Any type that Arrow can make an array of; columns of the type follow from it.
                Column::of(&new_null_array(&arrow_type(data_type), 1))?
            }
            Constant::Boolean(truth) => Column::Truth(BooleanArray::from(vec![*truth])),
            Constant::Whole(value) | Constant::Timestamp(value) => Column::Whole(vec![*value].into()),
            Constant::Date(days) => Column::Whole(vec![i64::from(*days)].into()),
            Constant::Real(value) => Column::Real(vec![*value].into()),
            Constant::Decimal(digits) => Column::Decimal(vec![*digits].into()),
            Constant::Text(text) => Column::Text(vec![text.as_str()].into()),
        };
        Ok(Self { column, once: true })
    }
}

fn casted(array: &ArrayRef, to: &ArrowType) -> Result<ArrayRef, Why> {
    cast_with_options(array, to, &CastOptions { safe: false, ..CastOptions::default() })
        .map_err(|error| error.to_string())
}

impl Column {
    /// A column of a record batch.
    pub(super) fn of(array: &ArrayRef) -> Result<Self, Why> {
        Ok(match array.data_type() {
            ArrowType::Boolean => Self::Truth(array.as_boolean().clone()),
            ArrowType::Int64 => Self::Whole(array.as_primitive::<Int64Type>().clone()),
            ArrowType::Int8 | ArrowType::Int16 | ArrowType::Int32 | ArrowType::UInt64 => {
                Self::Whole(casted(array, &ArrowType::Int64)?.as_primitive::<Int64Type>().clone())
            }
            ArrowType::Float64 => Self::Real(array.as_primitive::<Float64Type>().clone()),
            ArrowType::Float32 => Self::Real(casted(array, &ArrowType::Float64)?.as_primitive::<Float64Type>().clone()),
            // Digits of all types are alike here, so that one can stand for another.
            ArrowType::Decimal128(..) => Self::Decimal(
                array.as_primitive::<Decimal128Type>().clone().with_data_type(Decimal128Type::DEFAULT_TYPE),
            ),
            ArrowType::Utf8 => Self::Text(array.as_string::<i32>().clone()),
            ArrowType::Dictionary(..) => {
                return Self::of(&crate::dictionaries::unpack(array).map_err(|error| error.to_string())?);
            }

            ArrowType::Time64(_) | ArrowType::FixedSizeBinary(16) => Self::Nested(Arc::clone(array)),
            ArrowType::Binary => Self::Binary(array.as_binary::<i32>().clone()),
            ArrowType::FixedSizeBinary(_) => {
                Self::Binary(casted(array, &ArrowType::Binary)?.as_binary::<i32>().clone())
            }
            ArrowType::Date32 => {
                let days = casted(array, &ArrowType::Int32)?;
                Self::Whole(days.as_primitive::<Int32Type>().unary(i64::from))
            }
            ArrowType::Timestamp(_, zone) => {
                let micros = casted(array, &ArrowType::Timestamp(TimeUnit::Microsecond, zone.clone()))?;
                Self::Whole(casted(&micros, &ArrowType::Int64)?.as_primitive::<Int64Type>().clone())
            }
            ArrowType::List(_) | ArrowType::Map(..) | ArrowType::Struct(_) => {
                Self::Nested(crate::dictionaries::unpack(array).map_err(|error| error.to_string())?)
            }
            other => return Err(format!("{other} has no values in expressions")),
        })
    }

    /// The same values as an array, in the form that they have here.
    pub(super) fn array(&self) -> &dyn Array {
        match self {
            Self::Truth(values) => values,
            Self::Whole(values) => values,
            Self::Real(values) => values,
            Self::Decimal(values) => values,
            Self::Text(values) => values,
            Self::Binary(values) => values,
            Self::Nested(values) => values,
        }
    }

    fn into_array(self) -> ArrayRef {
        match self {
            Self::Truth(values) => Arc::new(values),
            Self::Whole(values) => Arc::new(values),
            Self::Real(values) => Arc::new(values),
            Self::Decimal(values) => Arc::new(values),
            Self::Text(values) => Arc::new(values),
            Self::Binary(values) => Arc::new(values),
            Self::Nested(values) => values,
        }
    }

    /// The values as columns of `data_type` are.
    pub(super) fn into_arrow(self, data_type: &DataType) -> Result<ArrayRef, Why> {
        let to = arrow_type(data_type);
        match (self, &to) {
            (Self::Decimal(values), ArrowType::Decimal128(precision, scale)) => {
                let values = values.with_precision_and_scale(*precision, *scale).map_err(|error| error.to_string())?;
                Ok(Arc::new(values))
            }
            (Self::Whole(values), ArrowType::Date32) => {
                let days: ArrayRef = Arc::new(values);
                casted(&casted(&days, &ArrowType::Int32)?, &to)
            }
            (column, _) => {
                let array = column.into_array();
                if *array.data_type() == to { Ok(array) } else { casted(&array, &to) }
            }
        }
    }

    /// The value that `pick` names for each row: one of `values`, or null.
    pub(super) fn picked(
        rows: usize,
        values: &[Value],
        mut pick: impl FnMut(usize) -> Option<usize>,
    ) -> Result<Self, Why> {
        let Some(first) = values.first() else { return Err("there is nothing to choose from".to_owned()) };
        let null = new_null_array(first.column.array().data_type(), 1);
        let mut arrays: Vec<&dyn Array> = values.iter().map(|value| value.column.array()).collect();
        arrays.push(&null);
        let places: Vec<(usize, usize)> = (0..rows)
            .map(|row| match pick(row) {
                Some(value) => (value, if values[value].once { 0 } else { row }),
                None => (values.len(), 0),
            })
            .collect();
        let picked = arrow::compute::interleave(&arrays, &places).map_err(|error| error.to_string())?;
        Self::of(&picked)
    }
}

macro_rules! collects {
    ($($name:ident: $variant:ident($item:ty) -> $array:ty;)*) => {$(
        /// A column of what `value` gives for each row.
        pub(super) fn $name(rows: usize, value: impl FnMut(usize) -> Result<Option<$item>, Why>) -> Result<Column, Why> {
            Ok(Column::$variant((0..rows).map(value).collect::<Result<$array, Why>>()?))
        }
    )*};
}

collects! {
    truths: Truth(bool) -> BooleanArray;
    wholes: Whole(i64) -> Int64Array;
    reals: Real(f64) -> Float64Array;
    decimals: Decimal(i128) -> Decimal128Array;
    binaries: Binary(Vec<u8>) -> BinaryArray;
}

/// A column of the strings that `value` gives for each row.
pub(super) fn texts<T: AsRef<str>>(
    rows: usize,
    mut value: impl FnMut(usize) -> Result<Option<T>, Why>,
) -> Result<Column, Why> {
    let mut column = StringBuilder::with_capacity(rows, 16 * rows);
    for row in 0..rows {
        let text = value(row)?;
        // Offsets have 31 bits.
        if column.values_slice().len() + text.as_ref().map_or(0, |text| text.as_ref().len()) > MOST_COLUMN_BYTES {
            return Err(format!("the strings of {rows} rows exceed {MOST_COLUMN_BYTES} bytes"));
        }
        column.append_option(text);
    }
    Ok(Column::Text(column.finish()))
}

const MOST_COLUMN_BYTES: usize = 1 << 30;
