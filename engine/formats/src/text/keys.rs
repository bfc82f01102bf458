//! Keys of maps: which of them are the same, however they are written.
//!
//! In: their texts, their column's type. Out: [`Key`]s. Not here: which of the same keys counts (`columns`, `json`).

use std::borrow::Cow;

use skein_model::source::TextFormat;

use super::columns::{Length, TextColumn, Unfit, Values};
use super::timestamp_formats::timestamp;
use super::unescape;
use crate::schema::char_length::limit;
use crate::schema::{scalars, stray_bytes};

/// What makes a map's key the same as another, however they are written.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(crate) enum Key<'a> {
    /// Bytes of a text without its escapes.
    Text(Cow<'a, [u8]>),
    /// The bits of a double.
    Floating(u64),
    /// Anything else, by its bits.
    Number(i128),
}

impl Key<'_> {
    /// LazySimpleSerDe takes 0.0 and -0.0 for one key; JsonSerDe does not.
    pub(crate) fn without_sign_of_zero(self) -> Self {
        if self == Self::Floating((-0.0_f64).to_bits()) { Self::Floating(0) } else { self }
    }

    /// For all SerDes but JsonSerDe no NaN equals another, so each of them is a key.
    pub(crate) fn is_nan(&self) -> bool {
        matches!(self, Self::Floating(bits) if f64::from_bits(*bits).is_nan())
    }

    pub(super) fn into_owned(self) -> Key<'static> {
        match self {
            Self::Text(text) => Key::Text(Cow::Owned(text.into_owned())),
            Self::Floating(bits) => Key::Floating(bits),
            Self::Number(number) => Key::Number(number),
        }
    }
}

impl TextColumn {
    /// The key of a map that `text` is; none if it is no value: maps' keys must be.
    pub(super) fn key<'a>(&self, text: &'a [u8], format: &TextFormat) -> Option<Key<'a>> {
        let version = format.version();
        let whole = |low: i64, high: i64| {
            let value = scalars::integer(text)?.value;
            (low..=high).contains(&value).then_some(i128::from(value))
        };
        Some(Key::Number(match &self.values {
            Values::Boolean(_) => scalars::boolean(text)?.into(),
            Values::TinyInt(_) => whole(i8::MIN.into(), i8::MAX.into())?,
            Values::SmallInt(_) => whole(i16::MIN.into(), i16::MAX.into())?,
            Values::Int(_) => whole(i32::MIN.into(), i32::MAX.into())?,
            Values::BigInt(_) => whole(i64::MIN, i64::MAX)?,
            Values::Float(_) => return Some(Key::Floating(f64::from(scalars::float(text)?).to_bits())),
            Values::Double(_) => return Some(Key::Floating(scalars::double(text)?.to_bits())),
            Values::Decimal(_, precision, scale) => scalars::decimal(text, *precision, *scale, version)?.value,
            Values::Date(_) => scalars::date(text, version)?.value.into(),
            Values::Timestamp(_) => timestamp(text, format)?.value.into(),
            Values::Binary(_) => return Some(Key::Text(scalars::binary(text, version))),
            Values::Text(_, length) => {
                let text = unescape(text, format.escape);
                return Some(Key::Text(length.of_key(text)));
            }
            // Hive has no such keys.
            Values::List(..) | Values::Map(..) | Values::Struct(..) => return None,
        }))
    }

    /// Looks at two texts of the same [`Key`]. Where Hive tells them apart it shows the key twice, and no map of Iceberg can.
    pub(super) fn expect_same_key(&self, one: &[u8], other: &[u8], format: &TextFormat) -> Result<(), Unfit> {
        let differs = match &self.values {
            Values::Date(_) => scalars::is_other_date(one, other, format.version()),
            Values::Timestamp(_) => scalars::is_other_timestamp(one, other),
            _ => false,
        };
        if differs { Err(Unfit::key_twice(one, other)) } else { Ok(()) }
    }
}

impl Length {
    /// What is left of a map's key: others may differ from it behind that.
    pub(crate) fn of_key(self, bytes: Cow<'_, [u8]>) -> Cow<'_, [u8]> {
        // Keys that differ only in stray bytes are one key in the new table.
        let bytes = if let Cow::Owned(text) = stray_bytes::decoded(&bytes) { text.into_bytes().into() } else { bytes };
        let (Self::Padded(length) | Self::Limited(length)) = self else { return bytes };
        let Ok(text) = std::str::from_utf8(&bytes) else { return bytes };
        let kept = limit(text, length);
        let kept = if matches!(self, Self::Padded(_)) { kept.trim_end_matches(' ') } else { kept };
        Cow::Owned(kept.as_bytes().to_vec())
    }
}
