//! How a file's values become a column's, one step for each type of the file.
//!
//! In: a block's plain bytes, [`DecodeOp`]s that were resolved before (`resolve`). Out: values in a [`Sink`].
//! Lengths and numbers are believed only as far as there are bytes.

use super::header::read_long;
use super::sink::{Raw, Sink};
use super::types::Unit;
use crate::schema::char_length::{limit, pad};
use crate::schema::decoding::{DecodeFailure, damaged};

/// What is done with the next value.
#[derive(Debug, Clone, Default)]
pub(super) enum DecodeOp {
    #[default]
    Null,
    Boolean,
    /// An `int` or a `long`.
    Integer,
    /// An instant.
    Time(Unit),
    Float,
    Double,
    /// Text or bytes of any length; a decimal, if a scale is there.
    Bytes(Option<u64>),
    /// Text that gets the file's own length first, as in Hive; the column's comes later.
    Text {
        length: u32,
        padded: bool,
    },
    /// Bytes of this length; a decimal, if a scale is there.
    Fixed(usize, Option<u64>),
    /// A symbol by its number; none where the table has no such symbol.
    Symbol(Vec<Option<String>>),
    /// One of these, by its number.
    Union(Vec<DecodeOp>),
    List(Box<DecodeOp>),
    /// Pairs of a key and a value.
    Map(Box<[DecodeOp; 2]>),
    Record {
        /// For each field of the file, what is done with it, and which part of the column it becomes; `None` if it is passed over.
        fields: Vec<(DecodeOp, Option<usize>)>,
        /// Parts that the file lacks.
        absent: Vec<(usize, Constant)>,
    },
    /// There is no such value in the column's type.
    Refuse(String),
}

/// A value that stands where a file has none: as bytes, with the step that reads them.
#[derive(Debug, Clone)]
pub(super) struct Constant {
    pub(super) bytes: Vec<u8>,
    pub(super) step: DecodeOp,
}

/// A block's bytes that were not read yet.
pub(super) struct Rest<'a> {
    bytes: &'a [u8],
    /// Items take no bytes where they are null, so their number is bounded by itself.
    items: u64,
}

impl<'a> Rest<'a> {
    pub(super) fn of(bytes: &'a [u8], items: u64) -> Self {
        Self { bytes, items }
    }

    pub(super) fn length(&self) -> usize {
        self.bytes.len()
    }

    /// How many items may still come.
    pub(super) fn items(&self) -> u64 {
        self.items
    }

    pub(super) fn take(&mut self, length: usize) -> Result<&'a [u8], DecodeFailure> {
        let (taken, rest) = self.bytes.split_at_checked(length).ok_or_else(cut_off)?;
        self.bytes = rest;
        Ok(taken)
    }

    pub(super) fn array<const N: usize>(&mut self) -> Result<[u8; N], DecodeFailure> {
        let (taken, rest) = self.bytes.split_first_chunk().ok_or_else(cut_off)?;
        self.bytes = rest;
        Ok(*taken)
    }

    pub(super) fn long(&mut self) -> Result<i64, DecodeFailure> {
        read_long(|| self.array())
    }

    /// A number that is none if it is negative.
    pub(super) fn index(&mut self) -> Result<usize, DecodeFailure> {
        usize::try_from(self.long()?).map_err(|_| damaged("a length is negative"))
    }

    pub(super) fn bytes(&mut self) -> Result<&'a [u8], DecodeFailure> {
        let length = self.index()?;
        self.take(length)
    }

    /// The number of items that come next; 0 at their end.
    pub(super) fn count(&mut self) -> Result<u64, DecodeFailure> {
        let count = self.long()?;
        if count < 0 {
            // Their bytes, for whoever wants to pass over them.
            self.long()?;
        }
        let count = count.unsigned_abs();
        self.items = self.items.checked_sub(count).ok_or_else(cut_off)?;
        Ok(count)
    }
}

fn cut_off() -> DecodeFailure {
    damaged("a block does not hold the rows that it claims")
}

impl DecodeOp {
    /// Reads one value.
    pub(super) fn read(&self, rest: &mut Rest<'_>, into: &mut Sink) -> Result<(), DecodeFailure> {
        match self {
            Self::Null => into.null()?,
            Self::Boolean => into.put(Raw::Boolean(rest.array::<1>()?[0] != 0))?,
            Self::Integer => into.put(Raw::Integer(rest.long()?))?,
            Self::Time(unit) => into.put(Raw::Time(rest.long()?, *unit))?,
            Self::Float => into.put(Raw::Float(f32::from_le_bytes(rest.array()?)))?,
            Self::Double => into.put(Raw::Double(f64::from_le_bytes(rest.array()?)))?,
            Self::Bytes(None) => into.put(Raw::Bytes(rest.bytes()?))?,
            Self::Bytes(Some(scale)) => into.put(Raw::Decimal(rest.bytes()?, *scale))?,
            Self::Text { length, padded } => {
                let bytes = rest.bytes()?;
                // Bytes that are not UTF-8 go on as they are, so that they are counted.
                let text = str::from_utf8(bytes)
                    .map(|text| if *padded { pad(text, *length) } else { limit(text, *length).into() });
                into.put(Raw::Bytes(text.as_deref().map_or(bytes, str::as_bytes)))?;
            }
            Self::Fixed(length, None) => into.put(Raw::Bytes(rest.take(*length)?))?,
            Self::Fixed(length, Some(scale)) => into.put(Raw::Decimal(rest.take(*length)?, *scale))?,
            Self::Symbol(symbols) => {
                let symbol = symbols.get(rest.index()?).ok_or_else(cut_off)?;
                let symbol = symbol.as_ref().ok_or_else(|| {
                    DecodeFailure::Value("an enum has a symbol that the table's schema lacks".to_owned())
                })?;
                into.put(Raw::Bytes(symbol.as_bytes()))?;
            }
            Self::Union(branches) => branches.get(rest.index()?).ok_or_else(cut_off)?.read(rest, into)?,
            Self::List(step) => loop {
                let count = rest.count()?;
                if count == 0 {
                    return into.end_items();
                }
                for _ in 0..count {
                    step.read(rest, into.item())?;
                }
            },
            Self::Map(steps) => loop {
                let count = rest.count()?;
                if count == 0 {
                    return into.end_items();
                }
                for _ in 0..count {
                    steps[0].read(rest, into.key())?;
                    steps[1].read(rest, into.item())?;
                }
            },
            Self::Record { fields, absent } => {
                for (step, part) in fields {
                    match part {
                        Some(part) => step.read(rest, into.part(*part))?,
                        None => step.read(rest, &mut Sink::Nothing)?,
                    }
                }
                for (part, constant) in absent {
                    constant.read(into.part(*part))?;
                }
                into.end_record();
            }
            Self::Refuse(why) => return Err(DecodeFailure::Value(why.clone())),
        }
        Ok(())
    }
}

impl Constant {
    fn read(&self, into: &mut Sink) -> Result<(), DecodeFailure> {
        self.step.read(&mut Rest::of(&self.bytes, u64::MAX), into)
    }
}
