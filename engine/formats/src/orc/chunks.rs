//! The watched file as ORC's decoder wants it: every stripe seems to have been written in UTC.
//!
//! In: a file, the places of its stripes. Out: its bytes; the zone that the footer names which was read last.
//!
//! A stripe holds seconds from the beginning of 2015 in its writer's zone. The decoder would turn them into wall clocks by rules that
//! Java does not have for the years before 1900, so it gets them as they are (`timestamps`).

use std::collections::{HashMap, HashSet};
use std::io;
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use orc_rust::reader::ChunkReader;
use skein_engine_storage::threads::lock;

use super::blocks::{Codec, packed_plainly, unpacked};
use super::fractions::{Runs, are_fractions};
use super::stray_strings::StringBits;
use super::stripe::{StripeFooter, StripePlace};
use crate::watched::{From, Watched};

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
    /// Columns of strings, and which bits of their bytes are served.
    strings: (Arc<HashSet<u64>>, StringBits),
    /// Where the file's own tail begins, and what is served in its place.
    tail: Option<(u64, Bytes)>,
    begun: Arc<Mutex<Begun>>,
}

/// What the footer tells that was read last.
#[derive(Default)]
struct Begun {
    zone: Option<String>,
    /// Where doubtful fractions begin.
    fractions: Vec<(u64, Runs)>,
    /// Where the bytes of strings begin.
    strings: Vec<u64>,
}

impl Chunks {
    pub(super) fn new(watched: Watched, codec: Codec, stripes: &[StripePlace], doubtful: HashSet<u64>) -> Self {
        let stripes = stripes.iter().map(|stripe| (stripe.footer, *stripe)).collect();
        Self {
            watched,
            codec,
            stripes: Arc::new(stripes),
            doubtful: Arc::new(doubtful),
            strings: (Arc::default(), StringBits::All),
            tail: None,
            begun: Arc::default(),
        }
    }

    pub(super) fn with_tail(self, tail: Option<(u64, Bytes)>) -> Self {
        Self { tail, ..self }
    }

    pub(super) fn with_strings(self, columns: HashSet<u64>, bits: StringBits) -> Self {
        Self { strings: (Arc::new(columns), bits), ..self }
    }

    /// The stream that begins at `start`, with only the served bits if it holds strings.
    fn masked(&self, start: u64, stream: Bytes) -> io::Result<Bytes> {
        if self.strings.1 == StringBits::All || !self.begun().strings.contains(&start) {
            return Ok(stream);
        }
        let plain = unpacked(&stream, self.codec, MAX_STREAM_BYTES);
        let mut plain = plain.map_err(|failure| io::Error::new(io::ErrorKind::InvalidData, failure.to_string()))?;
        plain
            .iter_mut()
            .for_each(|byte| *byte = if self.strings.1 == StringBits::Low { *byte & 0x7f } else { *byte >> 7 });
        Ok(packed_plainly(&plain, self.codec).into())
    }

    /// The writer's zone of the stripe that was begun last.
    pub(super) fn zone(&self) -> Option<String> {
        self.begun().zone.clone()
    }

    fn begun(&self) -> MutexGuard<'_, Begun> {
        lock(&self.begun)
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
        self.tail.as_ref().map_or(self.watched.length(), |(start, tail)| start + tail.len() as u64)
    }

    fn get_read(&self, start: u64) -> io::Result<Self::T> {
        Ok(self.watched.from(start))
    }

    fn get_bytes(&self, start: u64, length: u64) -> io::Result<Bytes> {
        if let Some((own, tail)) = self.tail.as_ref().filter(|(own, _)| start.saturating_add(length) > *own) {
            let at = |position: u64| usize::try_from(position.saturating_sub(*own)).unwrap_or(usize::MAX);
            let served = tail.get(at(start)..at(start.saturating_add(length))).ok_or(io::ErrorKind::UnexpectedEof)?;
            let before = if start < *own { self.watched.bytes(start, own - start)? } else { Bytes::new() };
            return Ok([&before, served].concat().into());
        }
        let bytes = self.watched.bytes(start, length)?;
        let Some(stripe) = self.stripes.get(&start).filter(|stripe| stripe.footer_length == length) else {
            self.check(start, &bytes)?;
            return self.masked(start, bytes);
        };
        let footer = StripeFooter::of(&bytes, self.codec)?;
        let fractions = footer.fractions(stripe.start, &self.doubtful);
        let strings = footer.strings(stripe.start, &self.strings.0);
        *self.begun() = Begun { zone: footer.zone, fractions, strings };
        Ok([bytes.as_ref(), &packed_plainly(&IN_UTC, self.codec)].concat().into())
    }
}
