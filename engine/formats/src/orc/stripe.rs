//! What a stripe's footer tells: its writer's zone, and where its fractions of seconds lie.
//!
//! In: a packed footer. Out: a [`StripeFooter`].

use std::collections::HashSet;
use std::io;

use super::blocks::{Codec, unpacked};
use super::fractions::Runs;
use super::message::{Field, Fields};

/// Longest footer, unpacked.
const MAX_FOOTER_BYTES: usize = 64 << 20;
/// Number of the streams that lie beside a column's own numbers.
const SECONDARY: u64 = 5;
const DATA: u64 = 1;
const DICTIONARY_DATA: u64 = 3;
/// Numbers of the encodings that have a dictionary.
const DICTIONARIES: [u64; 2] = [1, 3];
/// Numbers of the encodings that pack numbers in the second kind of runs.
const SECOND_RUNS: std::ops::RangeInclusive<u64> = 2..=3;

/// Where a stripe and its footer lie.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct StripePlace {
    pub(super) start: u64,
    pub(super) footer: u64,
    pub(super) footer_length: u64,
}

/// What is known of a stripe.
#[derive(Debug, Default)]
pub(super) struct StripeFooter {
    /// The writer's zone, if it named one.
    pub(super) zone: Option<String>,
    /// A column, the kind of what is kept of it, and the length: in the order in which they follow each other.
    streams: Vec<(u64, u64, u64)>,
    /// How the columns are encoded.
    encodings: Vec<u64>,
}

impl StripeFooter {
    /// What `packed` tells.
    pub(super) fn of(packed: &[u8], codec: Codec) -> io::Result<Self> {
        let damaged = |why: String| io::Error::new(io::ErrorKind::InvalidData, why);
        let plain = unpacked(packed, codec, MAX_FOOTER_BYTES).map_err(|failure| damaged(failure.to_string()))?;
        Self::read(&plain).ok_or_else(|| damaged("a stripe's footer is damaged".to_owned()))
    }

    fn read(plain: &[u8]) -> Option<Self> {
        let mut footer = Self::default();
        for field in Fields::of(plain) {
            match field? {
                (1, Field::Bytes(stream)) => {
                    let [kind, column, length] = numbers(stream)?;
                    footer.streams.push((column, kind, length));
                }
                (2, Field::Bytes(encoding)) => footer.encodings.push(numbers::<1>(encoding)?[0]),
                // Of two zones, the last counts.
                (3, Field::Bytes(name)) => {
                    footer.zone = Some(String::from_utf8_lossy(name).into_owned()).filter(|name| !name.is_empty());
                }
                _ => {}
            }
        }
        Some(footer)
    }

    /// Where the bytes of the strings of `columns` begin in a stripe that begins at `start`.
    pub(super) fn strings(&self, start: u64, columns: &HashSet<u64>) -> Vec<u64> {
        let (mut at, mut found) = (start, Vec::new());
        for (column, kind, length) in &self.streams {
            let encoding = usize::try_from(*column).ok().and_then(|column| self.encodings.get(column));
            let wanted =
                if encoding.is_some_and(|encoding| DICTIONARIES.contains(encoding)) { DICTIONARY_DATA } else { DATA };
            if *kind == wanted && columns.contains(column) && *length > 0 {
                found.push(at);
            }
            at = at.saturating_add(*length);
        }
        found
    }

    /// Where the fractions of `columns` begin in a stripe that begins at `start`, and how they are packed.
    pub(super) fn fractions(&self, start: u64, columns: &HashSet<u64>) -> Vec<(u64, Runs)> {
        let (mut at, mut found) = (start, Vec::new());
        for (column, kind, length) in &self.streams {
            if *kind == SECONDARY && columns.contains(column) && *length > 0 {
                let encoding = usize::try_from(*column).ok().and_then(|column| self.encodings.get(column));
                let is_second = encoding.is_some_and(|encoding| SECOND_RUNS.contains(encoding));
                found.push((at, if is_second { Runs::Second } else { Runs::First }));
            }
            at = at.saturating_add(*length);
        }
        found
    }
}

/// The first `N` fields of `message`, which are numbers; 0 where one is missing.
fn numbers<const N: usize>(message: &[u8]) -> Option<[u64; N]> {
    let mut found = [0; N];
    for field in Fields::of(message) {
        if let (tag, Field::Number(number)) = field?
            && let Some(place) = usize::try_from(tag).ok().and_then(|tag| found.get_mut(tag.checked_sub(1)?))
        {
            *place = number;
        }
    }
    Some(found)
}
