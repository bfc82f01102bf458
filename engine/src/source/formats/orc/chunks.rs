//! The watched file as ORC's decoder wants it: every stripe seems to have been written in UTC.
//!
//! In: a file, the places of its stripes. Out: its bytes; the zone that the footer names which was read last.
//!
//! A stripe holds seconds from the beginning of 2015 in its writer's zone. The decoder would turn them into wall clocks by rules that
//! Java does not have for the years before 1900, so it gets them as they are (`timestamps`).

use std::collections::{HashMap, HashSet};
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use orc_rust::reader::ChunkReader;

use super::blocks::{Codec, packed_plainly, unpacked};
use super::fractions::{Runs, are_fractions};
use super::stripe::{StripeFooter, StripePlace};
use crate::source::formats::watched::{From, Watched};

/// Longest stream of fractions that is looked at.
const MAX_STREAM_BYTES: usize = 4 << 30;
/// A writer's zone in a stripe's footer: field 3, a text.
const IN_UTC: [u8; 5] = [0x1a, 3, b'U', b'T', b'C'];

/// A file whose stripes seem to have been written in UTC.
#[derive(Clone)]
pub(super) struct Chunks {
    watched: Watched,
    codec: Codec,
    /// The stripes, by where their footers begin.
    stripes: Arc<HashMap<u64, StripePlace>>,
    /// Columns whose fractions of seconds may be none.
    doubtful: Arc<HashSet<u64>>,
    begun: Arc<Mutex<Begun>>,
}

/// What the footer tells that was read last.
#[derive(Default)]
struct Begun {
    zone: Option<String>,
    /// Where doubtful fractions begin.
    fractions: Vec<(u64, Runs)>,
}

impl Chunks {
    pub(super) fn new(watched: Watched, codec: Codec, stripes: &[StripePlace], doubtful: HashSet<u64>) -> Self {
        let stripes = stripes.iter().map(|stripe| (stripe.footer, *stripe)).collect();
        Self { watched, codec, stripes: Arc::new(stripes), doubtful: Arc::new(doubtful), begun: Arc::default() }
    }

    /// The writer's zone of the stripe that was begun last.
    pub(super) fn zone(&self) -> Option<String> {
        self.begun().zone.clone()
    }

    fn begun(&self) -> MutexGuard<'_, Begun> {
        self.begun.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// An error if a doubtful stream that begins at `start` has more than fractions.
    fn check(&self, start: u64, stream: &[u8]) -> io::Result<()> {
        let runs = self.begun().fractions.iter().find(|(at, _)| *at == start).map(|(_, runs)| *runs);
        let Some(runs) = runs else { return Ok(()) };
        let refused = |why: String| io::Error::new(io::ErrorKind::InvalidData, why);
        let plain = unpacked(stream, self.codec, MAX_STREAM_BYTES).map_err(|failure| refused(failure.to_string()))?;
        if are_fractions(&plain, runs) {
            return Ok(());
        }
        Err(refused(
            "it has fractions of seconds before 1970 as negative numbers, as Arrow writes them and Hive cannot read them".to_owned(),
        ))
    }
}

impl ChunkReader for Chunks {
    type T = From;

    fn len(&self) -> u64 {
        self.watched.length()
    }

    fn get_read(&self, start: u64) -> io::Result<Self::T> {
        Ok(self.watched.from(start))
    }

    fn get_bytes(&self, start: u64, length: u64) -> io::Result<Bytes> {
        let bytes = self.watched.bytes(start, length)?;
        let Some(stripe) = self.stripes.get(&start).filter(|stripe| stripe.footer_length == length) else {
            self.check(start, &bytes)?;
            return Ok(bytes);
        };
        let footer = StripeFooter::of(&bytes, self.codec)?;
        let fractions = footer.fractions(stripe.start, &self.doubtful);
        *self.begun() = Begun { zone: footer.zone, fractions };
        Ok([bytes.as_ref(), &packed_plainly(&IN_UTC, self.codec)].concat().into())
    }
}
