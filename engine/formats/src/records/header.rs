//! The header that SequenceFile and RCFile share, and what it decides: the codec and the sync marker.

use std::io::{Cursor, Read};

use skein_model::shown;

use super::input::{Input, Numbers, Result, length_of};
use crate::kind::Container;
use crate::magic::{Magic, Packing, magic};
use crate::schema::decoding::{DecodeFailure, damaged};
use crate::text::unpacking;

/// Stands in the place of a record's length before a sync marker.
pub(super) const SYNC_ESCAPE: i32 = -1;
/// The key class of an RCFile with the header of a SequenceFile, as early versions of Hive wrote it.
const RCFILE_KEY: &str = "org.apache.hadoop.hive.ql.io.RCFile$KeyBuffer";
/// The key of an RCFile's metadata that counts its columns.
pub(super) const COLUMNS_KEY: &str = "hive.io.rcfile.column.number";
/// Names are quoted in problems, so they are cut to this length. None that is compared is as long.
const MAX_NAME_CHARS: usize = 120;

/// What a file says before its first record.
pub(super) struct Header {
    /// Empty where an RCFile does not name it.
    pub(super) value_class: String,
    pub(super) is_block_compressed: bool,
    /// The number of an RCFile's columns.
    pub(super) columns: Option<usize>,
    codec: Option<Packing>,
    sync: [u8; 16],
}

impl Header {
    /// Reads the header of a file that is described as `expected`.
    pub(super) fn read(input: &mut Input, expected: Container) -> Result<Self> {
        let other = |found: &str| {
            DecodeFailure::Unsupported(format!("it holds {found}, and the table is described as {}", expected.name()))
        };
        let first: [u8; 4] = input.array()?;
        let (found, value_class, is_compressed, is_block_compressed) = match &first {
            b"RCF\x01" => (Container::RcFile, String::new(), input.boolean()?, false),
            b"SEQ\x06" => {
                let found = if name(input)? == RCFILE_KEY { Container::RcFile } else { Container::SequenceFile };
                (found, name(input)?, input.boolean()?, input.boolean()?)
            }
            [b'S', b'E', b'Q', version] | [b'R', b'C', b'F', version] => {
                return Err(DecodeFailure::Unsupported(format!(
                    "its header has version {version}; version 6 of SequenceFile and version 1 of RCFile are supported"
                )));
            }
            _ => {
                return Err(match magic(&first) {
                    Magic::SelfDescribing(format) => other(format.name()),
                    _ => damaged(format!("it begins with \"{}\" instead of SEQ or RCF", first.escape_ascii())),
                });
            }
        };
        if found != expected {
            return Err(other(found.name()));
        }
        if is_block_compressed && (!is_compressed || found == Container::RcFile) {
            return Err(damaged("its header claims block compression, which only a SequenceFile with a codec has"));
        }
        let codec = if is_compressed { Some(codec(&name(input)?)?) } else { None };
        if found == Container::RcFile && codec == Some(Packing::Bzip2) {
            let why = "it is an RCFile compressed with bzip2, of which Hive itself shows no rows";
            return Err(DecodeFailure::unsupported(why));
        }
        let mut columns = None;
        for _ in 0..input.int_length()? {
            let (key, value) = (name(input)?, name(input)?);
            if key == COLUMNS_KEY {
                columns = value.parse().ok();
            }
        }
        Ok(Self { value_class, is_block_compressed, columns, codec, sync: input.array()? })
    }

    /// Reads a sync marker, which must be the header's.
    pub(super) fn expect_sync(&self, input: &mut Input) -> Result<()> {
        if input.array()? == self.sync { Ok(()) } else { Err(damaged("a sync marker differs from the header's")) }
    }

    /// The length of the next record, past sync markers; `None` at the end of the file.
    pub(super) fn record_length(&self, input: &mut Input) -> Result<Option<usize>> {
        while !input.is_at_end() {
            match input.int()? {
                SYNC_ESCAPE => self.expect_sync(input)?,
                length => return length_of(length.into()).map(Some),
            }
        }
        Ok(None)
    }

    /// `stored` without its compression. Memory grows with what the codec yields, up to `most` bytes.
    pub(super) fn decompressed(&self, stored: Vec<u8>, most: usize) -> Result<Vec<u8>> {
        let Some(codec) = self.codec.filter(|_| !stored.is_empty()) else { return Ok(stored) };
        let mut plain = Vec::new();
        unpacking(Cursor::new(stored), codec)
            .and_then(|stream| stream.take(most as u64 + 1).read_to_end(&mut plain))
            .map_err(|error| damaged(format!("its data cannot be decompressed: {error}")))?;
        if plain.len() > most {
            return Err(damaged(format!("its data decompresses to more than the {most} bytes that it may have")));
        }
        Ok(plain)
    }
}

fn name(input: &mut Input) -> Result<String> {
    let mut bytes = input.sized()?;
    bytes.truncate(4 * MAX_NAME_CHARS);
    Ok(shown::shortened(&String::from_utf8_lossy(&bytes), MAX_NAME_CHARS))
}

/// The codecs whose files `tests/differential` compares. Hadoop's zstd needs a native library, which those tests lack.
fn codec(class: &str) -> Result<Packing> {
    match class.strip_prefix("org.apache.hadoop.io.compress.") {
        Some("DefaultCodec" | "DeflateCodec") => Ok(Packing::Deflate),
        Some("GzipCodec") => Ok(Packing::Gzip),
        Some("BZip2Codec") => Ok(Packing::Bzip2),
        Some("SnappyCodec") => Ok(Packing::Snappy),
        Some("Lz4Codec") => Ok(Packing::Lz4),
        _ => Err(DecodeFailure::Unsupported(format!(
            "it is compressed with {class:?}; Hadoop's deflate, gzip, bzip2, snappy and lz4 are supported"
        ))),
    }
}
