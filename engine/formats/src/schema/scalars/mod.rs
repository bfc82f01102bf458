//! Single values from their text form, as Hive's LazySimpleSerDe reads them.
//!
//! In: bytes of one field. Out: values, with a mark where the text says more than the type can hold.
//! Not here: nulls, separators and escapes (`text`), what to do with unreadable values (the callers).

mod binary;
mod decimals;
mod java;
mod numbers;
mod times;

pub(crate) use binary::binary;
pub use binary::strict_base64;
pub use decimals::decimal;
pub(crate) use decimals::is_other_decimal;
pub(crate) use java::{Scalar, java_integer, java_value, trimmed_decimal};
pub(crate) use numbers::plain_integer;
pub use numbers::{boolean, double, float, integer};
pub(crate) use times::{
    SHORTEST, is_other_date, is_other_timestamp, is_too_far, partition_date, partition_timestamp, plain_date,
};
pub use times::{date, timestamp};

/// Microseconds of a day.
pub(crate) const DAY_MICROS: i64 = 86_400_000_000;

/// A value, and whether the text said more than is kept of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Read<T> {
    /// The value.
    pub value: T,
    /// True when something of the text is lost: digits, a time behind a date, a day that its month does not have.
    pub shortened: bool,
}

impl<T> Read<T> {
    pub(crate) fn map<U>(self, change: impl FnOnce(T) -> U) -> Read<U> {
        Read { value: change(self.value), shortened: self.shortened }
    }
}

/// The text between Java's blanks: all characters up to the space.
fn trimmed(text: &[u8]) -> &[u8] {
    trimmed_by(text, |byte| *byte <= b' ')
}

fn trimmed_by(text: &[u8], is_blank: impl Fn(&u8) -> bool) -> &[u8] {
    let start = text.iter().position(|byte| !is_blank(byte)).unwrap_or(text.len());
    let end = text.iter().rposition(|byte| !is_blank(byte)).map_or(start, |last| last + 1);
    &text[start..end]
}

fn all_digits(text: &[u8]) -> bool {
    text.iter().all(u8::is_ascii_digit)
}

/// Whether a number is negative, and its text without the sign.
#[inline]
fn split_sign(text: &[u8]) -> (bool, &[u8]) {
    match text {
        [b'-', rest @ ..] => (true, rest),
        [b'+', rest @ ..] => (false, rest),
        rest => (false, rest),
    }
}

#[cfg(test)]
mod tests;
