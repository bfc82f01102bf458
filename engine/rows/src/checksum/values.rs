//! Logical values: Arrow arrays with everything removed that is mere representation.
//!
//! In: any array of a supported type. Out: [`Values`]: dictionaries (but those of texts) unpacked, times in microseconds,
//! dates in days, decimals in 128 bits, lists of one kind. What is left is what both sums hash.

use std::hint::black_box;
use std::ops::Range;

use arrow::array::{Array, ArrayRef, AsArray, FixedSizeBinaryArray, GenericByteArray, TimestampMicrosecondArray};
use arrow::buffer::{BooleanBuffer, Buffer, NullBuffer, OffsetBuffer, ScalarBuffer};
use arrow::compute::take;
use arrow::datatypes::{
    ArrowNativeType, ByteArrayType, DataType, Date32Type, Decimal128Type, Float32Type, Float64Type, Int8Type,
    Int16Type, Int32Type, Int64Type, Time64MicrosecondType, TimeUnit, TimestampMicrosecondType,
    TimestampMillisecondType, TimestampNanosecondType, TimestampSecondType, UInt8Type, UInt16Type, UInt32Type,
};
use arrow::util::bit_chunk_iterator::BitChunks;

use super::error::ChecksumError;
use crate::dictionaries;

/// Dictionaries of up to so many bytes are copied with [`PADDING`] behind them.
const PADDED_DICTIONARY_BYTES: usize = 4096;
/// The hashers' quick loops read this many bytes of a text, whatever its length. In a small dictionary most texts are nearer to the end.
const PADDING: usize = 64;
/// Bytes that a processor fetches at once.
const CACHE_LINE: usize = 64;

/// The values of one column, or of one part of a nested column.
pub(super) struct Values {
    /// Which are null; absent when none is.
    pub(super) nulls: Option<NullBuffer>,
    /// The values; what lies under a null is unspecified.
    pub(super) data: Data,
}

/// Values without their nulls.
pub(super) enum Data {
    Null,
    Bool(BooleanBuffer),
    Int8(ScalarBuffer<i8>),
    Int16(ScalarBuffer<i16>),
    Int32(ScalarBuffer<i32>),
    Int64(ScalarBuffer<i64>),
    Float32(ScalarBuffer<f32>),
    Float64(ScalarBuffer<f64>),
    Decimal { unscaled: ScalarBuffer<i128>, precision: u8, scale: i8 },
    Bytes(Bytes),
    Date(ScalarBuffer<i32>),
    Timestamp(ScalarBuffer<i64>),
    List { offsets: Offsets, items: Box<Values> },
    Map { offsets: Offsets, keys: Box<Values>, values: Box<Values> },
    Struct(Vec<Values>),
}

/// Texts or binaries, which differ by their tag only.
pub(super) struct Bytes {
    pub(super) text: bool,
    pub(super) store: Store,
}

/// Where the bytes lie. The hot loops match on this once a column, not once a value.
pub(super) enum Store {
    Small { offsets: OffsetBuffer<i32>, data: Buffer },
    Keyed(Keyed),
    Fixed(FixedSizeBinaryArray),
}

/// Texts by their keys in a dictionary that is not empty.
pub(super) struct Keyed {
    pub(super) keys: ScalarBuffer<i32>,
    pub(super) offsets: OffsetBuffer<i32>,
    pub(super) data: Buffer,
}

impl Keyed {
    fn of(array: &ArrayRef) -> Option<Self> {
        let (keys, texts) = dictionaries::parts(array).filter(|(_, texts)| !texts.is_empty())?;
        let mut data = texts.values().clone();
        if data.len() <= PADDED_DICTIONARY_BYTES {
            data = Buffer::from_vec([data.as_slice(), &[0; PADDING]].concat());
        }
        Some(Self { keys: keys.values().clone(), offsets: texts.offsets().clone(), data })
    }

    /// Where the only text begins and ends, if there is just one: partition columns and added constants have that.
    pub(super) fn only_span(&self) -> Option<(usize, usize)> {
        let [from, to] = *self.offsets.as_ref() else { return None };
        Some((from.cast_unsigned() as usize, to.cast_unsigned() as usize))
    }

    /// Where the text of each row from `first` on begins and ends in `data`; that of a null is any text.
    #[inline(always)]
    pub(super) fn spans(&self, first: usize) -> impl Iterator<Item = (usize, usize)> {
        let offsets: &[i32] = &self.offsets;
        self.keys[first..].iter().map(move |key| span_of_key(offsets, *key))
    }
}

#[inline(always)]
fn span_of_key(offsets: &[i32], key: i32) -> (usize, usize) {
    let key = key.cast_unsigned() as usize;
    match offsets.get(key..key + 2) {
        Some([from, to]) => (from.cast_unsigned() as usize, to.cast_unsigned() as usize),
        _ => (0, 0),
    }
}

/// Where each text from `first` on begins and ends.
#[inline(always)]
pub(super) fn spans<O: ArrowNativeType>(
    offsets: &OffsetBuffer<O>,
    first: usize,
) -> impl Iterator<Item = (usize, usize)> {
    offsets[first..].iter().zip(&offsets[first + 1..]).map(|(from, to)| (from.as_usize(), to.as_usize()))
}

/// Where each list begins and ends in its items.
pub(super) struct Offsets(OffsetBuffer<i32>);

impl Offsets {
    /// The items of consecutive `lists`.
    #[inline]
    pub(super) fn items(&self, lists: Range<usize>) -> Range<usize> {
        self.at(lists.start)..self.at(lists.end)
    }

    /// Begin of list `i`; the end of the one before.
    pub(super) fn at(&self, i: usize) -> usize {
        self.0[i].as_usize()
    }
}

impl Bytes {
    fn small<T: ByteArrayType<Offset = i32>>(array: &GenericByteArray<T>, text: bool) -> Data {
        let (offsets, data, _) = array.clone().into_parts();
        Data::Bytes(Self { text, store: Store::Small { offsets, data } })
    }

    /// The bytes of value `i`; those of a null are unspecified.
    #[inline(always)]
    pub(super) fn get(&self, i: usize) -> &[u8] {
        &self.data()[self.range(i)]
    }

    /// The buffer that has all values.
    #[inline(always)]
    pub(super) fn data(&self) -> &[u8] {
        match &self.store {
            Store::Small { data, .. } | Store::Keyed(Keyed { data, .. }) => data,
            Store::Fixed(array) => array.value_data(),
        }
    }

    /// The place of value `i` in [`Self::data`].
    #[inline(always)]
    pub(super) fn range(&self, i: usize) -> Range<usize> {
        match &self.store {
            Store::Small { offsets, .. } => offsets[i].as_usize()..offsets[i + 1].as_usize(),
            Store::Keyed(keyed) => {
                let (from, to) = span_of_key(&keyed.offsets, keyed.keys[i]);
                from..to
            }
            Store::Fixed(array) => {
                let length = array.value_length().as_usize();
                i * length..(i + 1) * length
            }
        }
    }
}

impl Values {
    /// The logical values of `array`. `column` is named in errors.
    pub(super) fn new(column: &str, array: &ArrayRef) -> Result<Self, ChecksumError> {
        if array.data_type().is_nested() {
            return Self::nested(column, array);
        }
        let data = match array.data_type() {
            DataType::Null => {
                // Such an array has no buffer that says so.
                return Ok(Self { nulls: Some(NullBuffer::new_null(array.len())), data: Data::Null });
            }
            DataType::Dictionary(..) => {
                if let Some(keyed) = Keyed::of(array) {
                    let data = Data::Bytes(Bytes { text: true, store: Store::Keyed(keyed) });
                    return Ok(Self { nulls: nulls_of(array), data });
                }
                let dictionary = array.as_any_dictionary();
                let plain = take(dictionary.values(), dictionary.keys(), None)
                    .map_err(|source| ChecksumError::Arrow { column: column.to_owned(), source })?;
                return Self::new(column, &plain);
            }
            DataType::Boolean => Data::Bool(array.as_boolean().values().clone()),
            DataType::Int8 => Data::Int8(array.as_primitive::<Int8Type>().values().clone()),
            DataType::Int16 => Data::Int16(array.as_primitive::<Int16Type>().values().clone()),
            DataType::Int32 => Data::Int32(array.as_primitive::<Int32Type>().values().clone()),
            DataType::Int64 => Data::Int64(array.as_primitive::<Int64Type>().values().clone()),
            // Unsigned integers become what Spark reads them as.
            DataType::UInt8 => {
                Data::Int16(array.as_primitive::<UInt8Type>().values().iter().map(|v| (*v).into()).collect())
            }
            DataType::UInt16 => {
                Data::Int32(array.as_primitive::<UInt16Type>().values().iter().map(|v| (*v).into()).collect())
            }
            DataType::UInt32 => {
                Data::Int64(array.as_primitive::<UInt32Type>().values().iter().map(|v| (*v).into()).collect())
            }
            DataType::Float32 => Data::Float32(array.as_primitive::<Float32Type>().values().clone()),
            DataType::Float64 => Data::Float64(array.as_primitive::<Float64Type>().values().clone()),
            DataType::Decimal128(precision, scale) => {
                let unscaled = array.as_primitive::<Decimal128Type>().values().clone();
                Data::Decimal { unscaled, precision: *precision, scale: *scale }
            }
            DataType::Utf8 => Bytes::small(array.as_string::<i32>(), true),
            DataType::Binary => Bytes::small(array.as_binary::<i32>(), false),
            DataType::FixedSizeBinary(_) => {
                Data::Bytes(Bytes { text: false, store: Store::Fixed(array.as_fixed_size_binary().clone()) })
            }
            DataType::Date32 => Data::Date(array.as_primitive::<Date32Type>().values().clone()),
            DataType::Time64(TimeUnit::Microsecond) => {
                Data::Int64(array.as_primitive::<Time64MicrosecondType>().values().clone())
            }
            DataType::Timestamp(unit, _) => Data::Timestamp(micros(column, *unit, array)?.values().clone()),
            other => return Err(unsupported(column, other)),
        };
        Ok(Self { nulls: nulls_of(array), data })
    }

    fn nested(column: &str, array: &ArrayRef) -> Result<Self, ChecksumError> {
        let part = |array: &ArrayRef| Self::new(column, array).map(Box::new);
        let data = match array.data_type() {
            DataType::List(_) => {
                let list = array.as_list::<i32>();
                Data::List { offsets: Offsets(list.offsets().clone()), items: part(list.values())? }
            }
            DataType::Map(..) => {
                let map = array.as_map();
                let offsets = Offsets(map.offsets().clone());
                Data::Map { offsets, keys: part(map.keys())?, values: part(map.values())? }
            }
            DataType::Struct(_) => {
                let fields = array.as_struct().columns().iter().map(|field| Self::new(column, field));
                Data::Struct(fields.collect::<Result<_, _>>()?)
            }
            other => return Err(unsupported(column, other)),
        };
        Ok(Self { nulls: nulls_of(array), data })
    }

    /// Reads a dictionary from end to end, if its rows will touch most of it: that is quicker than a cache miss for each row.
    pub(super) fn prefetch(&self) {
        match &self.data {
            Data::Bytes(Bytes { store: Store::Keyed(keyed), .. })
                if keyed.data.len() <= keyed.keys.len() * CACHE_LINE =>
            {
                touch(&keyed.offsets);
                touch(&keyed.data);
            }
            Data::List { items, .. } => items.prefetch(),
            Data::Map { values, .. } => values.prefetch(),
            Data::Struct(fields) => fields.iter().for_each(Self::prefetch),
            _ => {}
        }
    }

    /// Brings `rows` into the cache. A processor does so by itself only while few columns are read side by side.
    pub(super) fn prefetch_rows(&self, rows: Range<usize>) {
        match &self.data {
            Data::Int8(values) => touch(&values[rows]),
            Data::Int16(values) => touch(&values[rows]),
            Data::Int32(values) | Data::Date(values) => touch(&values[rows]),
            Data::Int64(values) | Data::Timestamp(values) => touch(&values[rows]),
            Data::Float32(values) => touch(&values[rows]),
            Data::Float64(values) => touch(&values[rows]),
            Data::Decimal { unscaled, .. } => touch(&unscaled[rows]),
            Data::Bytes(Bytes { store: Store::Keyed(keyed), .. }) => touch(&keyed.keys[rows]),
            Data::Bytes(Bytes { store: Store::Small { offsets, .. }, .. }) => touch(&offsets[rows]),
            Data::Struct(fields) => fields.iter().for_each(|field| field.prefetch_rows(rows.clone())),
            Data::Null | Data::Bool(_) | Data::Bytes(_) | Data::List { .. } | Data::Map { .. } => {}
        }
    }

    /// A bit for each of the 64 rows from `first` on, lowest first; it is set unless the row is null.
    #[inline]
    pub(super) fn validity(&self, first: usize) -> u64 {
        let Some(nulls) = &self.nulls else { return u64::MAX };
        let bits = BitChunks::new(nulls.validity(), nulls.offset() + first, (nulls.len() - first).min(64));
        bits.iter().next().unwrap_or_else(|| bits.remainder_bits())
    }

    /// Whether value `i` is null.
    #[inline]
    pub(super) fn is_null(&self, i: usize) -> bool {
        self.nulls.as_ref().is_some_and(|nulls| nulls.is_null(i))
    }
}

/// Reads one value of each cache line.
fn touch<T: Copy>(values: &[T]) {
    for value in values.iter().step_by(CACHE_LINE / size_of::<T>()) {
        black_box(*value);
    }
}

fn nulls_of(array: &ArrayRef) -> Option<NullBuffer> {
    array.nulls().filter(|nulls| nulls.null_count() > 0).cloned()
}

fn unsupported(column: &str, data_type: &DataType) -> ChecksumError {
    ChecksumError::Unsupported { column: column.to_owned(), data_type: data_type.clone() }
}

/// The first part of `data_type` that has no checksum, if there is one.
pub(super) fn refused_part(data_type: &DataType) -> Option<&DataType> {
    match data_type {
        DataType::Null
        | DataType::Boolean
        | DataType::Int8
        | DataType::Int16
        | DataType::Int32
        | DataType::Int64
        | DataType::UInt8
        | DataType::UInt16
        | DataType::UInt32
        | DataType::Float32
        | DataType::Float64
        | DataType::Decimal128(..)
        | DataType::Utf8
        | DataType::Binary
        | DataType::FixedSizeBinary(_)
        | DataType::Date32
        | DataType::Time64(TimeUnit::Microsecond)
        | DataType::Timestamp(..) => None,
        DataType::Dictionary(_, values) => refused_part(values),
        DataType::List(item) | DataType::Map(item, _) => refused_part(item.data_type()),
        DataType::Struct(fields) => fields.iter().find_map(|field| refused_part(field.data_type())),
        other => Some(other),
    }
}

fn micros(column: &str, unit: TimeUnit, array: &ArrayRef) -> Result<TimestampMicrosecondArray, ChecksumError> {
    let inexact = |value: i64, unit: &'static str| ChecksumError::NotExact {
        column: column.to_owned(),
        value,
        unit,
        wanted: "microseconds",
    };
    match unit {
        TimeUnit::Second => array
            .as_primitive::<TimestampSecondType>()
            .try_unary(|value| value.checked_mul(1_000_000).ok_or_else(|| inexact(value, "seconds"))),
        TimeUnit::Millisecond => array
            .as_primitive::<TimestampMillisecondType>()
            .try_unary(|value| value.checked_mul(1_000).ok_or_else(|| inexact(value, "milliseconds"))),
        TimeUnit::Microsecond => Ok(array.as_primitive::<TimestampMicrosecondType>().clone()),
        TimeUnit::Nanosecond => array
            .as_primitive::<TimestampNanosecondType>()
            .try_unary(|value| if value % 1_000 == 0 { Ok(value / 1_000) } else { Err(inexact(value, "nanoseconds")) }),
    }
}
