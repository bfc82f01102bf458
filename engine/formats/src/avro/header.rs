//! The header of an Avro file: its schema, its codec, what its writer noted.
//!
//! In: the file's first bytes. Out: [`Header`]. Sizes are bounded before anything is allocated.

use std::io::{self, BufReader, Read};

use skein_engine_storage::files::Opened;
use skein_model::varint;

use super::codec::Codec;
use crate::schema::calendar::WriterCalendar;
use crate::schema::decoding::{DecodeFailure, damaged};
use crate::watched::Watched;

/// First bytes of each file.
const MAGIC: &[u8; 4] = b"Obj\x01";
/// Bytes of the mark that ends each block.
pub(super) const SYNC_BYTES: usize = 16;
/// Longest header; a schema of 10,000 columns takes a tenth of this.
const MAX_HEADER_BYTES: u64 = 16 << 20;

/// What the header tells.
#[derive(Debug)]
pub(super) struct Header {
    /// The schema's text.
    pub(super) schema: Vec<u8>,
    /// How blocks are packed.
    pub(super) codec: Codec,
    /// The mark that ends each block.
    pub(super) sync: [u8; SYNC_BYTES],
    /// The keys that the writer has added, with their values.
    pub(super) properties: Vec<(String, String)>,
    /// Where the first block starts.
    pub(super) end: u64,
}

impl Header {
    /// Reads the header of `file` and passes it to `read`. If the store failed meanwhile, that is the failure.
    pub(super) fn with<T>(
        file: Opened,
        read: impl FnOnce(&Watched, Self) -> Result<T, DecodeFailure>,
    ) -> Result<T, DecodeFailure> {
        let watched = Watched::new(file);
        let outcome = Self::read(BufReader::new(watched.from(0))).and_then(|header| read(&watched, header));
        outcome.map_err(|failure| watched.cause_of(failure))
    }

    /// Reads the header at the start of `stream`.
    pub(super) fn read(stream: impl Read) -> Result<Self, DecodeFailure> {
        let mut stream = Counted { stream: stream.take(MAX_HEADER_BYTES), read: 0 };
        let (mut schema, mut codec, mut keys) = (Vec::new(), Vec::new(), Vec::new());
        let mut magic = [0; MAGIC.len()];
        stream.fill(&mut magic)?;
        if magic != *MAGIC {
            return Err(damaged("it does not begin as an Avro file"));
        }
        loop {
            let mut count = stream.long()?;
            if count == 0 {
                break;
            }
            if count < 0 {
                // The bytes of the entries, which nobody needs who reads them all.
                stream.long()?;
                count = count.checked_neg().ok_or_else(|| damaged("its header is damaged"))?;
            }
            for _ in 0..count {
                let key = stream.bytes()?;
                let value = stream.bytes()?;
                match key.as_slice() {
                    b"avro.schema" => schema = value,
                    b"avro.codec" => codec = value,
                    _ => keys.push((
                        String::from_utf8_lossy(&key).into_owned(),
                        String::from_utf8_lossy(&value).into_owned(),
                    )),
                }
            }
        }
        let mut sync = [0; SYNC_BYTES];
        stream.fill(&mut sync)?;
        Ok(Self { schema, codec: Codec::of(&codec)?, sync, properties: keys, end: stream.read })
    }

    /// The writer's calendar and zone. It may parse the schema, so readers of manifests do not ask.
    pub(super) fn calendar(&self) -> WriterCalendar {
        WriterCalendar::of_avro_header(&self.properties, &self.schema)
    }
}

/// Writes a number that is not negative.
pub(super) fn put_long(bytes: &mut Vec<u8>, number: u64) {
    varint::put(bytes, number << 1);
}

/// A stream that counts what was read.
pub(super) struct Counted<R> {
    stream: R,
    read: u64,
}

impl<R: Read> Counted<R> {
    /// Counts from nothing.
    pub(super) fn new(stream: R) -> Self {
        Self { stream, read: 0 }
    }

    /// Bytes read so far.
    pub(super) fn position(&self) -> u64 {
        self.read
    }

    /// Fills `buffer`.
    pub(super) fn fill(&mut self, buffer: &mut [u8]) -> Result<(), DecodeFailure> {
        self.stream.read_exact(buffer).map_err(|error| match error.kind() {
            io::ErrorKind::UnexpectedEof => damaged("it is truncated"),
            _ => DecodeFailure::Io(error),
        })?;
        self.read += buffer.len() as u64;
        Ok(())
    }

    /// A number in zigzag form.
    pub(super) fn long(&mut self) -> Result<i64, DecodeFailure> {
        read_long(|| {
            let mut byte = [0];
            self.fill(&mut byte)?;
            Ok(byte)
        })
    }

    fn bytes(&mut self) -> Result<Vec<u8>, DecodeFailure> {
        let length = u64::try_from(self.long()?).ok().filter(|length| *length <= MAX_HEADER_BYTES);
        let length = length.ok_or_else(|| damaged("its header is too large"))?;
        let mut bytes = Vec::new();
        self.stream.by_ref().take(length).read_to_end(&mut bytes)?;
        self.read += bytes.len() as u64;
        if (bytes.len() as u64) < length { Err(damaged("it is truncated")) } else { Ok(bytes) }
    }
}

/// Decodes a zigzag number from the bytes that `next` gives.
#[inline]
pub(super) fn read_long(mut next: impl FnMut() -> Result<[u8; 1], DecodeFailure>) -> Result<i64, DecodeFailure> {
    varint::read(|| next().map(|[byte]| byte), || damaged("a number is truncated")).map(varint::signed)
}
