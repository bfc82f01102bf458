//! Which format or compression a file has, by its first bytes. Names' endings count for text that is compressed with a codec without
//! first bytes of its own, and nowhere else.

use std::io::{self, Read};
use std::path::Path;

use skein_engine_storage::files::Opened;
use skein_engine_storage::places::Places;

use super::kind::SelfDescribing;

/// First bytes that are read of a file to know its format: enough to tell it from text that begins with the same letters.
const MAGIC_BYTES: usize = 4 << 10;

/// What spreadsheets save as "Unicode text".
pub const UTF_16: &str = "UTF-16";

/// What a file's first bytes say.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Magic {
    /// Parquet, ORC or Avro.
    SelfDescribing(SelfDescribing),
    /// A codec that text may be packed with.
    Packed(Packing),
    /// A format that is not supported, by its name.
    Other(&'static str),
    /// No known first bytes: text, or anything else.
    Unknown,
}

/// How a text file is packed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Packing {
    /// gzip, of any number of members.
    Gzip,
    /// bzip2, of any number of streams.
    Bzip2,
    /// Zstandard, of any number of frames.
    Zstd,
    /// zlib's format, which Hadoop calls deflate.
    Deflate,
    /// Snappy in Hadoop's blocks.
    Snappy,
    /// LZ4 in Hadoop's blocks.
    Lz4,
}

/// The first bytes' meaning of the file at `path`.
pub fn magic_of(places: &Places, path: &Path) -> io::Result<Magic> {
    let first = first_bytes(&places.open(path)?)?;
    let lines = first.contains(&b'\n') && is_text(&first);
    Ok(if lines { Magic::Unknown } else { magic(&first) })
}

/// The format of an Iceberg table's file. One that begins as no format does is left to Parquet's reader, which refuses it.
pub fn format_of_iceberg_file(file: &Opened) -> io::Result<SelfDescribing> {
    Ok(match magic(&file.range(0..file.length().min(4))?) {
        Magic::SelfDescribing(format) => format,
        _ => SelfDescribing::Parquet,
    })
}

/// The format or codec of the file at `path`, called `name`, if that prevents reading it as text.
pub fn unreadable_as_text(places: &Places, path: &Path, name: &str) -> io::Result<Option<&'static str>> {
    Ok(packing(name, &first_bytes(&places.open(path)?)?).err())
}

/// The first bytes of `file`.
pub(crate) fn first_bytes(file: &Opened) -> io::Result<Vec<u8>> {
    let mut first = Vec::with_capacity(MAGIC_BYTES);
    file.from(0).take(MAGIC_BYTES as u64).read_to_end(&mut first)?;
    Ok(first)
}

/// The meaning of a file's first bytes.
pub(crate) fn magic(first: &[u8]) -> Magic {
    let known: [(&[u8], Magic); 14] = [
        (b"PAR1", Magic::SelfDescribing(SelfDescribing::Parquet)),
        (b"ORC", Magic::SelfDescribing(SelfDescribing::Orc)),
        (b"Obj\x01", Magic::SelfDescribing(SelfDescribing::Avro)),
        (b"\x1f\x8b", Magic::Packed(Packing::Gzip)),
        (b"\x28\xb5\x2f\xfd", Magic::Packed(Packing::Zstd)),
        (b"PARE", Magic::Other("encrypted Parquet")),
        (b"SEQ", Magic::Other("SequenceFile")),
        (b"RCF", Magic::Other("RCFile")),
        (b"ARROW1", Magic::Other("Arrow IPC")),
        (b"\xfd7zXZ", Magic::Other("xz")),
        (b"\x04\x22\x4d\x18", Magic::Other("an lz4 frame")),
        (b"\x89LZO", Magic::Other("lzo")),
        (b"PK\x03\x04", Magic::Other("zip")),
        (b"\xff\x06\x00\x00sN", Magic::Other("framed snappy")),
    ];
    // Text may well begin with three letters, so that the first block's mark is asked for, too, or that of the end.
    if first.starts_with(b"BZh") && first.get(4..8).is_some_and(|mark| mark == b"1AY&" || mark == b"\x17rE8") {
        return Magic::Packed(Packing::Bzip2);
    }
    known.iter().find(|(magic, _)| first.starts_with(magic)).map_or(Magic::Unknown, |(_, meaning)| *meaning)
}

/// Whether a file that begins as another format does is text all the same: a ticker may be `ORCL`, a header `SEQ`. All those
/// formats have zeros near their start, or in Avro's case the names of its header.
fn is_text(first: &[u8]) -> bool {
    memchr::memchr(0, first).is_none() && memchr::memmem::find(first, b"avro.").is_none()
}

/// How the text file called `path` is packed, if it is; an error is the name of what cannot be read.
///
/// Hadoop goes by the names' endings. First bytes come before, because a file that was renamed is still packed.
pub(crate) fn packing(path: &str, first: &[u8]) -> Result<Option<Packing>, &'static str> {
    // Its lines would be cut in the middle of characters, and what is left is often valid UTF-8.
    if matches!(first, [0xff, 0xfe, ..] | [0xfe, 0xff, ..]) && first.contains(&0) {
        return Err(UTF_16);
    }
    let by_name: [(&str, Packing); 3] =
        [(".snappy", Packing::Snappy), (".deflate", Packing::Deflate), (".lz4", Packing::Lz4)];
    let by_name = || by_name.iter().find(|(ending, _)| path.ends_with(ending)).map(|(_, packing)| *packing);
    match magic(first) {
        // The marks of bzip2 are letters; what follows them is not.
        Magic::Packed(Packing::Bzip2) if !path.ends_with(".bz2") && is_utf8(first) => Ok(by_name()),
        Magic::Packed(packing) => Ok(Some(packing)),
        Magic::SelfDescribing(_) | Magic::Other(_) if is_text(first) => Ok(by_name()),
        Magic::SelfDescribing(format) => Err(format.name()),
        Magic::Other(name) => Err(name),
        Magic::Unknown if path.ends_with(".lzo_deflate") => Err("lzo"),
        Magic::Unknown => Ok(by_name()),
    }
}

/// Whether `first` is the start of a text in UTF-8; its last character may be cut.
fn is_utf8(first: &[u8]) -> bool {
    std::str::from_utf8(first).map_or_else(|error| error.error_len().is_none(), |_| true)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_bytes_tell_formats_apart() {
        assert_eq!(magic(b"PAR1\x15\x04"), Magic::SelfDescribing(SelfDescribing::Parquet));
        assert_eq!(magic(b"\x1f\x8b\x08"), Magic::Packed(Packing::Gzip));
        assert_eq!(magic(b"ORC\n"), Magic::SelfDescribing(SelfDescribing::Orc));
        assert_eq!(magic(b"SEQ\x06"), Magic::Other("SequenceFile"));
        assert_eq!(magic(b"0,1,2"), Magic::Unknown);
        assert_eq!(magic(b""), Magic::Unknown);
        assert_eq!(packing("a/part-0.snappy", b"\0\0\x01\0"), Ok(Some(Packing::Snappy)));
        assert_eq!(packing("a/renamed", b"BZh91AY&SY\x90\xff"), Ok(Some(Packing::Bzip2)));
        assert_eq!(packing("part-0.csv", b"1,2"), Ok(None));
        assert_eq!(packing("part-0.lzo_deflate", b"\0"), Err("lzo"));
        assert_eq!(packing("part-0.csv", b"PAR1\x15\0\x15"), Err("Parquet"));
        assert_eq!(packing("part-0.csv", b"Obj\x01\x04\x14avro.codec"), Err("Avro"));
    }

    #[test]
    fn text_may_begin_as_another_format_does() {
        for text in
            ["PAR1", "PARE,1", "ORCL,120.5\n", "SEQ\x06a", "RCF\x01a", "Obj\x01a", "ARROW1", "BZh,1", "BZh91AY&SY,é"]
        {
            assert_eq!(packing("part-0.csv", text.as_bytes()), Ok(None), "{text:?}");
        }
    }
}
