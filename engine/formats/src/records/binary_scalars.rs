//! Dates, timestamps and decimals in Hive's binary form.
//!
//! In: bytes, the calendar and zone of the plan. Out: the values that Hive shows.

use skein_model::evidence::ColumnReading;
use skein_model::source::BinaryFormat;
use skein_model::time::zone::Classes;

use super::input::{Numbers, Result, take};
use crate::schema::calendar::{day_from_julian, micros_from_julian};
use crate::schema::decimals::{Fit, fitted};
use crate::schema::decoding::damaged;

const MICROS: i64 = 1_000_000;
/// Digits of a second's fraction.
const NANO_DIGITS: u32 = 9;
/// The largest scale of Hive's decimals.
const MAX_SCALE: u8 = 38;

/// Days since 1970, in the proleptic Gregorian calendar.
pub(super) fn date(stored: i32, format: &BinaryFormat) -> i32 {
    if format.julian { day_from_julian(stored) } else { stored }
}

/// A timestamp before calendar and zone are applied.
pub(super) struct StoredTimestamp {
    seconds: i128,
    nanos: i64,
}

impl StoredTimestamp {
    /// Four bytes hold a flag and the low 31 bits of the seconds. With the flag, the fraction's digits follow in reverse order; they are
    /// complemented if the high bits of the seconds follow them.
    pub(super) fn read(bytes: &mut &[u8]) -> Result<Self> {
        let first = bytes.int()?;
        let mut seconds = i128::from(first & i32::MAX);
        let mut reversed = if first < 0 { bytes.vlong()? } else { 0 };
        if reversed < 0 {
            reversed = !reversed;
            seconds |= i128::from(bytes.vlong()?) << 31;
        }
        if reversed >= 10_i64.pow(NANO_DIGITS) {
            return Err(damaged(format!("a timestamp's fraction has more than {NANO_DIGITS} digits")));
        }
        let mut nanos = 0;
        for _ in 0..NANO_DIGITS {
            nanos = nanos * 10 + reversed % 10;
            reversed /= 10;
        }
        Ok(Self { seconds, nanos })
    }

    /// The wall clock in microseconds since 1970. Lost nanoseconds are counted.
    pub(super) fn micros(&self, format: &BinaryFormat, tally: &mut ColumnReading) -> Result<i64> {
        let micros = i64::try_from(self.seconds * i128::from(MICROS) + i128::from(self.nanos / 1_000)).ok();
        let shown = micros.and_then(|micros| match &format.writer_time_zone {
            Some(zone) => micros.checked_add(zone.ahead(micros.div_euclid(MICROS), Classes::Old) * MICROS),
            None => Some(micros),
        });
        let far =
            || damaged(format!("a timestamp is {} seconds from 1970, past 64 bits of microseconds", self.seconds));
        let shown = shown.ok_or_else(far)?;
        tally.shortened += u64::from(self.nanos % 1_000 != 0);
        let converted = if format.julian { micros_from_julian(shown) } else { shown };
        tally.rebased += u64::from(converted != shown);
        Ok(converted)
    }
}

/// A decimal in its own scale, which need not be its column's.
pub(super) struct StoredDecimal {
    unscaled: i128,
    scale: u8,
}

impl StoredDecimal {
    /// The scale, a length, and that many bytes of two's complement.
    pub(super) fn read(bytes: &mut &[u8]) -> Result<Self> {
        let (scale, length) = (bytes.vlong()?, bytes.vint_length()?);
        let digits = take(bytes, length)?;
        match (u8::try_from(scale), digits) {
            (Ok(scale @ ..=MAX_SCALE), [first, rest @ ..]) if length <= size_of::<i128>() => {
                let first = i128::from(first.cast_signed());
                Ok(Self { unscaled: rest.iter().fold(first, |value, byte| (value << 8) | i128::from(*byte)), scale })
            }
            _ => Err(damaged(format!(
                "a decimal has scale {scale} and {length} bytes, where 0 to {MAX_SCALE} and 1 to 16 were expected"
            ))),
        }
    }

    /// The value in a `decimal(precision,scale)`; `None` where it does not fit. Both that and rounding are counted.
    pub(super) fn fitted(&self, precision: u8, scale: u8, tally: &mut ColumnReading) -> Option<i128> {
        let fit = fitted(self.unscaled, self.scale.into(), precision, scale);
        let (Fit::Same(value) | Fit::Rounded(value)) = fit else {
            tally.add_nulled(format!("{}E-{}", self.unscaled, self.scale).as_bytes());
            return None;
        };
        tally.fitting += 1;
        tally.shortened += u64::from(matches!(fit, Fit::Rounded(_)));
        Some(value)
    }
}
