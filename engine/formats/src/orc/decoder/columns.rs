//! Decodes a stripe's top-level integers, dates, decimals and strings into Arrow arrays.

use std::io::Read;
use std::sync::Arc;

use arrow::array::{ArrayRef, DictionaryArray, PrimitiveArray, StringArray};
use arrow::buffer::{Buffer, NullBuffer, OffsetBuffer};
use arrow::datatypes::{
    ArrowPrimitiveType, DataType as ArrowType, Date32Type, Decimal128Type, Int16Type, Int32Type, Int64Type,
};
use arrow::error::ArrowError;
use orc_rust::compression::Decompressor;
use orc_rust::proto::column_encoding::Kind as Encoding;
use orc_rust::proto::stream::Kind;
use orc_rust::schema::DataType as OrcType;
use orc_rust::stripe::Stripe;
use skein_engine_rows::dictionaries::{self, TextForm};

use super::runs::Sign::{Signed, Unsigned};
use super::runs::{decode_early_run, decode_run};
use super::streams::{ByteStream, IntegerStream, PresentStream, damaged};

/// ORC's writers keep a dictionary even if 80 % of the values differ. One that is much larger than a batch saves no work.
const MAX_KEPT_ENTRIES: usize = 1 << 16;

pub(super) struct FlatColumn {
    present: Option<PresentStream>,
    values: ValueStreams,
}

/// They have no entries for nulls.
enum ValueStreams {
    Short(IntegerStream),
    Int(IntegerStream),
    Long(IntegerStream),
    Date(IntegerStream),
    Decimal { digits: ByteStream, scales: IntegerStream, precision: u8, scale: i8 },
    Strings { lengths: IntegerStream, bytes: Decompressor },
    Keys { keys: IntegerStream, dictionary: ArrayRef, texts: TextForm },
}

impl FlatColumn {
    /// The decoder of the column at `position`, or `None` if its type or encoding is left to the library.
    pub(super) fn of(
        stripe: &Stripe,
        position: usize,
        data_type: &ArrowType,
        texts: TextForm,
    ) -> Result<Option<Self>, ArrowError> {
        let column = &stripe.columns()[position];
        let stream = |kind| stripe.stream_map().get(column, kind);
        let integers = |kind, sign| IntegerStream::new(stream(kind), sign);
        // Timestamps are asked for as decimals too.
        let is_decimal = matches!(column.data_type(), OrcType::Decimal { .. });
        let values = match (column.encoding().kind(), data_type) {
            (Encoding::DirectV2, ArrowType::Int16) => ValueStreams::Short(integers(Kind::Data, Signed)),
            (Encoding::DirectV2, ArrowType::Int32) => ValueStreams::Int(integers(Kind::Data, Signed)),
            (Encoding::DirectV2, ArrowType::Int64) => ValueStreams::Long(integers(Kind::Data, Signed)),
            (Encoding::DirectV2, ArrowType::Date32) => ValueStreams::Date(integers(Kind::Data, Signed)),
            (Encoding::DirectV2, &ArrowType::Decimal128(precision, scale)) if is_decimal => ValueStreams::Decimal {
                digits: ByteStream::new(stream(Kind::Data)),
                scales: integers(Kind::Secondary, Signed),
                precision,
                scale,
            },
            (Encoding::DirectV2, ArrowType::Utf8) => {
                ValueStreams::Strings { lengths: integers(Kind::Length, Unsigned), bytes: stream(Kind::Data) }
            }
            (Encoding::DictionaryV2, ArrowType::Utf8) => {
                let lengths = integers(Kind::Length, Unsigned).take(column.dictionary_size())?;
                let texts = if (1..=MAX_KEPT_ENTRIES).contains(&lengths.len()) { texts } else { TextForm::Plain };
                let dictionary = strings(lengths, &mut stream(Kind::DictionaryData), None)?;
                ValueStreams::Keys { keys: integers(Kind::Data, Unsigned), dictionary, texts }
            }
            _ => return Ok(None),
        };
        Ok(Some(Self { present: PresentStream::new(stream(Kind::Present))?, values }))
    }

    pub(super) fn next_array(&mut self, rows: usize) -> Result<ArrayRef, ArrowError> {
        let nulls = match &mut self.present {
            Some(present) => present.take(rows)?,
            None => None,
        };
        let count = rows - nulls.as_ref().map_or(0, NullBuffer::null_count);
        Ok(match &mut self.values {
            ValueStreams::Short(values) => Arc::new(array::<Int16Type>(narrowed(&values.take(count)?)?, nulls)),
            ValueStreams::Int(values) => Arc::new(array::<Int32Type>(narrowed(&values.take(count)?)?, nulls)),
            ValueStreams::Long(values) => Arc::new(array::<Int64Type>(values.take(count)?, nulls)),
            ValueStreams::Date(values) => Arc::new(array::<Date32Type>(narrowed(&values.take(count)?)?, nulls)),
            ValueStreams::Decimal { digits, scales, precision, scale } => {
                let mut values = digits.varints(count)?;
                rescale(&mut values, &scales.take(count)?, i64::from(*scale)).ok_or_else(decimal_overflow)?;
                Arc::new(array::<Decimal128Type>(values, nulls).with_precision_and_scale(*precision, *scale)?)
            }
            ValueStreams::Strings { lengths, bytes } => strings(lengths.take(count)?, bytes, nulls)?,
            ValueStreams::Keys { keys, dictionary, texts } => {
                let keys = array::<Int32Type>(narrowed(&keys.take(count)?)?, nulls);
                let keyed: ArrayRef = Arc::new(DictionaryArray::try_new(keys, Arc::clone(dictionary))?);
                if *texts == TextForm::Dictionary { keyed } else { dictionaries::unpack(&keyed)? }
            }
        })
    }
}

fn array<T: ArrowPrimitiveType>(values: Vec<T::Native>, nulls: Option<NullBuffer>) -> PrimitiveArray<T> {
    PrimitiveArray::new(spread(values, nulls.as_ref()).into(), nulls)
}

/// `values` with a zero in the place of each null.
fn spread<T: Copy + Default>(values: Vec<T>, nulls: Option<&NullBuffer>) -> Vec<T> {
    let Some(nulls) = nulls else { return values };
    let mut rows = vec![T::default(); nulls.len()];
    for (row, value) in nulls.valid_indices().zip(values) {
        rows[row] = value;
    }
    rows
}

fn narrowed<T: TryFrom<i64> + Default + Clone>(values: &[i64]) -> Result<Vec<T>, ArrowError> {
    let mut narrow = vec![T::default(); values.len()];
    for (narrow, value) in narrow.iter_mut().zip(values) {
        *narrow = T::try_from(*value).map_err(|_| damaged("an integer is too large for its column's type"))?;
    }
    Ok(narrow)
}

fn decimal_overflow() -> ArrowError {
    damaged("a decimal has too many digits at its column's scale")
}

/// Fails if a decimal at any depth of the column at `position` overflows. The library would let it wrap around.
pub(super) fn check_decimals(stripe: &Stripe, position: usize) -> Result<(), ArrowError> {
    let mut open = vec![stripe.columns()[position].clone()];
    while let Some(column) = open.pop() {
        open.extend(column.children());
        let OrcType::Decimal { scale, .. } = column.data_type() else { continue };
        let decode = if column.encoding().kind() == Encoding::Direct { decode_early_run } else { decode_run };
        let mut digits = ByteStream::new(stripe.stream_map().get(&column, Kind::Data));
        let mut scales = ByteStream::new(stripe.stream_map().get(&column, Kind::Secondary));
        while scales.parse(|bytes| Some(!bytes.is_empty()))? {
            let mut run = Vec::new();
            scales.parse(|bytes| decode(bytes, Signed, &mut run))?;
            rescale(&mut digits.varints(run.len())?, &run, i64::from(*scale)).ok_or_else(decimal_overflow)?;
        }
    }
    Ok(())
}

/// Each value is stored with a scale of its own, because Hive drops trailing zeros.
pub(super) fn rescale(values: &mut [i128], scales: &[i64], wanted: i64) -> Option<()> {
    for (value, &stored) in values.iter_mut().zip(scales) {
        if stored != wanted {
            let factor = 10_i128.checked_pow(u32::try_from(stored.abs_diff(wanted)).ok()?)?;
            *value = if stored < wanted { value.checked_mul(factor)? } else { *value / factor };
        }
    }
    Some(())
}

/// A batch of fewer rows may succeed.
pub(super) fn too_many_bytes() -> ArrowError {
    ArrowError::MemoryError("the strings of one batch have more than 2 GiB".to_owned())
}

fn strings(lengths: Vec<i64>, source: &mut Decompressor, nulls: Option<NullBuffer>) -> Result<ArrayRef, ArrowError> {
    let lengths = spread(lengths, nulls.as_ref());
    let mut offsets = vec![0_i32; lengths.len() + 1];
    let mut end = 0_i32;
    for (offset, length) in offsets[1..].iter_mut().zip(lengths) {
        let length = i32::try_from(length).ok().filter(|length| *length >= 0);
        let length = length.ok_or_else(|| damaged("a string has more than 2 GiB"))?;
        end = end.checked_add(length).ok_or_else(too_many_bytes)?;
        *offset = end;
    }
    let mut bytes = vec![0_u8; end.cast_unsigned() as usize];
    source.read_exact(&mut bytes).map_err(|_| damaged("the strings of a column are truncated"))?;
    Ok(Arc::new(StringArray::try_new(OffsetBuffer::new(offsets.into()), Buffer::from_vec(bytes), nulls)?))
}
