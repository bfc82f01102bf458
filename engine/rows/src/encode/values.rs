//! The values of each type on their way into a page: plain bytes or indexes, and the bounds beside them.
//!
//! In: arrays. Out: a page's values. Holds: what each type is in a file. Not here: pages and chunks.

use std::borrow::Cow;

use arrow::array::{Array, ArrayRef, AsArray};
use arrow::buffer::NullBuffer;
use arrow::datatypes::{ArrowNativeType, DataType as ArrowType, Decimal128Type};
use parquet::basic::Type;
use parquet::schema::types::ColumnDescriptor;

use super::bounds::{Bounds, BytesRange, Range};
use super::codec::Content;
use super::dictionary::{ByteValues, Texts, Words};
use super::page::OpenPage;
use crate::dictionaries;

/// Bytes of the length before a plain string or binary.
pub(super) const LENGTH_BYTES: usize = 4;

/// What a column's values are in the file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Physical {
    Bool,
    /// Four bytes.
    Word32,
    /// Eight bytes.
    Word64,
    /// A decimal in so many bytes, the highest first.
    DecimalFixed(usize),
    /// Texts and binaries.
    Bytes,
}

impl Physical {
    /// What arrays of type `arrow` are in `column`, and their empty bounds; nothing for types that are not encoded here.
    pub(super) fn of(column: &ColumnDescriptor, arrow: &ArrowType) -> Option<(Self, Bounds)> {
        let length = usize::try_from(column.type_length()).unwrap_or(0);
        Some(match (arrow, column.physical_type()) {
            (ArrowType::Boolean, Type::BOOLEAN) => (Self::Bool, Bounds::Bool(Range::default())),
            (ArrowType::Int32 | ArrowType::Date32, Type::INT32) => (Self::Word32, Bounds::Int32(Range::default())),
            (ArrowType::Int64 | ArrowType::Timestamp(..), Type::INT64) => {
                (Self::Word64, Bounds::Int64(Range::default()))
            }
            (ArrowType::Float32, Type::FLOAT) => (Self::Word32, Bounds::Float(Range::default())),
            (ArrowType::Float64, Type::DOUBLE) => (Self::Word64, Bounds::Double(Range::default())),
            (ArrowType::Decimal128(..), Type::INT32) => (Self::Word32, Bounds::Int32(Range::default())),
            (ArrowType::Decimal128(..), Type::INT64) => (Self::Word64, Bounds::Int64(Range::default())),
            (ArrowType::Decimal128(..), Type::FIXED_LEN_BYTE_ARRAY) if (1..=16).contains(&length) => {
                (Self::DecimalFixed(length), Bounds::Wide(Range::default(), length))
            }
            (ArrowType::Utf8, Type::BYTE_ARRAY) => (Self::Bytes, Bounds::Bytes(BytesRange::default(), true)),
            (ArrowType::Binary, Type::BYTE_ARRAY) => (Self::Bytes, Bounds::Bytes(BytesRange::default(), false)),
            _ => return None,
        })
    }

    /// The content of a page of plain values.
    pub(super) fn content(self) -> Content {
        match self {
            Self::Bool => Content::Indexes,
            Self::Word32 => Content::Words32,
            Self::Word64 => Content::Words64,
            Self::DecimalFixed(_) | Self::Bytes => Content::Bytes,
        }
    }

    /// An empty dictionary, for types that have one.
    pub(super) fn dictionary(self) -> Option<Dictionary> {
        match self {
            Self::Word32 | Self::Word64 => Some(Dictionary::Words(Words::new())),
            Self::Bytes => Some(Dictionary::Texts(Texts::new())),
            Self::Bool | Self::DecimalFixed(_) => None,
        }
    }
}

/// Distinct values of a chunk.
#[derive(Debug)]
pub(super) enum Dictionary {
    Words(Words),
    Texts(Texts),
}

impl Dictionary {
    /// Distinct values.
    pub(super) fn len(&self) -> usize {
        match self {
            Self::Words(words) => words.len(),
            Self::Texts(texts) => texts.len(),
        }
    }

    /// Bytes of the dictionary page.
    pub(super) fn bytes(&self, physical: Physical) -> usize {
        match self {
            Self::Words(words) if physical == Physical::Word32 => words.len() * 4,
            Self::Words(words) => words.len() * 8,
            Self::Texts(texts) => texts.page().len(),
        }
    }

    /// The dictionary page: the values in plain form.
    pub(super) fn page(&self, physical: Physical) -> Cow<'_, [u8]> {
        match self {
            Self::Words(words) => {
                let mut page = Vec::new();
                put_words(&mut page, words.words().iter().copied(), physical);
                Cow::Owned(page)
            }
            Self::Texts(texts) => Cow::Borrowed(texts.page()),
        }
    }

    /// Takes the values into `bounds`. They are not compared while they pass, since each is here once.
    pub(super) fn add_to(&self, bounds: &mut Bounds) {
        match (self, bounds) {
            (Self::Words(words), bounds) => bounds.add_words(words.words().iter().copied()),
            (Self::Texts(texts), Bounds::Bytes(range, _)) => texts.values().for_each(|value| range.add(value)),
            (Self::Texts(_), _) => {}
        }
    }

    /// Bytes of the values that `indexes` mean, in plain form.
    pub(super) fn plain_bytes(&self, indexes: &[u32], physical: Physical) -> usize {
        match self {
            Self::Words(_) if physical == Physical::Word32 => indexes.len() * 4,
            Self::Words(_) => indexes.len() * 8,
            Self::Texts(texts) => texts.bytes_of(indexes) + LENGTH_BYTES * indexes.len(),
        }
    }

    /// Appends the values that `indexes` mean to `plain`.
    pub(super) fn unfold(&self, indexes: &[u32], physical: Physical, plain: &mut Vec<u8>) {
        plain.reserve(self.plain_bytes(indexes, physical));
        match self {
            Self::Words(words) => {
                put_words(plain, indexes.iter().map(|index| words.words()[*index as usize]), physical)
            }
            Self::Texts(texts) => indexes.iter().for_each(|index| put_bytes(plain, texts.get(*index))),
        }
    }
}

fn put_words(out: &mut Vec<u8>, words: impl Iterator<Item = u64>, physical: Physical) {
    match physical {
        Physical::Word32 => out.extend(words.flat_map(|word| (word as u32).to_le_bytes())),
        _ => out.extend(words.flat_map(u64::to_le_bytes)),
    }
}

#[inline]
fn put_bytes(out: &mut Vec<u8>, value: &[u8]) {
    out.extend_from_slice(&(value.len() as u32).to_le_bytes());
    out.extend_from_slice(value);
}

/// `values` without those at `nulls`. A copy costs less than a call for each run between two nulls.
pub(super) fn valid<'a, T: Copy>(values: &'a [T], nulls: Option<&NullBuffer>) -> Cow<'a, [T]> {
    let Some(nulls) = nulls else { return Cow::Borrowed(values) };
    let mut valid = Vec::with_capacity(nulls.len() - nulls.null_count());
    valid.extend(nulls.valid_indices().map(|at| values[at]));
    Cow::Owned(valid)
}

/// The parts of a chunk that values go into: the dictionary if there is one, or else the page and the bounds.
pub(super) struct ValueWriter<'a> {
    pub(super) physical: Physical,
    pub(super) page: &'a mut OpenPage,
    pub(super) dictionary: Option<&'a mut Dictionary>,
    pub(super) bounds: &'a mut Bounds,
}

impl ValueWriter<'_> {
    /// Appends the values of `array` that are not at `nulls`. False if the array is of another type than the column: nothing was
    /// appended then.
    pub(super) fn append(self, array: &ArrayRef, nulls: Option<&NullBuffer>) -> bool {
        if let Some(decimals) = array.as_primitive_opt::<Decimal128Type>() {
            return self.append_decimals(&valid(decimals.values(), nulls));
        }
        match (self.physical, array.data_type().primitive_width()) {
            (Physical::Word32, Some(4)) => self.append_numbers::<u32>(array, nulls),
            (Physical::Word64, Some(8)) => self.append_numbers::<u64>(array, nulls),
            (Physical::Bool, _) => return self.append_booleans(array, nulls),
            _ => return self.append_bytes(array, nulls),
        }
        true
    }

    fn append_numbers<W: ArrowNativeType + Into<u64>>(self, array: &ArrayRef, nulls: Option<&NullBuffer>) {
        let data = array.to_data();
        self.append_words(valid(&data.buffer::<W>(0)[..data.len()], nulls).iter().map(|word| (*word).into()));
    }

    fn append_words(self, words: impl Iterator<Item = u64> + Clone) {
        if let Some(Dictionary::Words(dictionary)) = self.dictionary {
            dictionary.extend(words, &mut self.page.indexes);
        } else {
            self.bounds.add_words(words.clone());
            put_words(self.page.plain(), words, self.physical);
        }
    }

    fn append_decimals(self, values: &[i128]) -> bool {
        match self.bounds {
            // A decimal's precision says that its values fit.
            Bounds::Int32(_) | Bounds::Int64(_) => self.append_words(values.iter().map(|value| *value as u64)),
            Bounds::Wide(range, width) => {
                range.add(values.iter().copied());
                let plain = self.page.plain();
                values.iter().for_each(|value| plain.extend_from_slice(&value.to_be_bytes()[16 - *width..]));
            }
            _ => return false,
        }
        true
    }

    fn append_booleans(self, array: &ArrayRef, nulls: Option<&NullBuffer>) -> bool {
        let (Some(booleans), Bounds::Bool(range)) = (array.as_boolean_opt(), self.bounds) else { return false };
        let values = match nulls {
            None => booleans.values().clone(),
            Some(nulls) => nulls.valid_indices().map(|at| booleans.value(at)).collect(),
        };
        range.add(values.iter());
        self.page.bits.append_buffer(&values);
        true
    }

    fn append_bytes(self, array: &ArrayRef, nulls: Option<&NullBuffer>) -> bool {
        let Bounds::Bytes(range, _) = self.bounds else { return false };
        let mut put_plain = |page: &mut OpenPage, value: &[u8]| {
            range.add(value);
            put_bytes(page.plain(), value);
        };
        if let Some((keys, texts)) = dictionaries::parts(array) {
            let keys = valid(keys.values(), nulls);
            match self.dictionary {
                Some(Dictionary::Texts(dictionary)) => dictionary.extend_by_keys(&keys, texts, &mut self.page.indexes),
                _ => keys.iter().for_each(|key| put_plain(self.page, texts.value(key.as_usize()).as_bytes())),
            }
            return true;
        }
        let Some((offsets, data)) = byte_parts(array) else { return false };
        let starts = valid(&offsets[..array.len()], nulls);
        let ends = valid(&offsets[1..], nulls);
        let values = ByteValues { starts: &starts, ends: &ends, data };
        if let Some(Dictionary::Texts(dictionary)) = self.dictionary {
            dictionary.extend(values, &mut self.page.indexes);
        } else {
            self.page.plain().reserve((offsets[array.len()] - offsets[0]).as_usize() + LENGTH_BYTES * starts.len());
            values.ranges().for_each(|range| put_plain(self.page, &data[range]));
        }
        true
    }
}

/// The offsets and the data of an array of strings or binaries.
pub(super) fn byte_parts(array: &ArrayRef) -> Option<(&[i32], &[u8])> {
    let strings = array.as_string_opt::<i32>().map(|strings| (strings.value_offsets(), strings.value_data()));
    strings.or_else(|| array.as_binary_opt::<i32>().map(|binaries| (binaries.value_offsets(), binaries.value_data())))
}
