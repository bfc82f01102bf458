//! Turns the values that nodes store and send into frames of bytes, and reads such frames in every stored [`Format`]. A frame
//! that travels between nodes also passes [`seal`](fn@seal) and [`open`]. JSON documents, such as plans and the API's answers,
//! do not use this crate.
//!
//! A frame is `format, kind, flags, payload`, and every kind has one type for ever. The newest format is today's types as
//! bincode lays them out, without names. How older formats are laid out stands in `formats/`, so their frames are converted by the
//! names of fields and variants: a type may gain some of them in a new format (`docs/adr/0031-formats-that-grow.md`). Types
//! whose serde form depends on being asked what they are (`serde_json::Value`, untagged or flattened fields, skipped fields)
//! cannot be stored; [`check_storable`] finds them before they are.

mod format;
mod kind;
pub mod plain;
mod raw;
pub mod seal;
#[cfg(test)]
mod tests;

use serde::Serialize;
use serde::de::DeserializeOwned;

use format::Payload;
pub use format::{Format, answer, decode_answer};
pub use kind::Kind;
pub use raw::RawBytes;
pub use seal::{COMPRESS_FROM_BYTES, HEAD_BYTES, Head, head, open, seal};

/// The newest format, as the first byte of its frames.
pub const VERSION: u8 = Format::NEWEST.0;
/// Format, kind, flags.
pub const HEADER_BYTES: usize = 3;
/// No frame is longer. Only the frames of a snapshot may have this size, which is room for the lists of over ten million tables,
/// or for as many batches of one table.
pub const MAX_FRAME_BYTES: usize = 2 << 30;
/// The payload is as it was encoded.
const NO_FLAGS: u8 = 0;
/// The payload is its decoded length (4 bytes, little-endian) and an LZ4 block. Only frames that travel have it.
const COMPRESSED: u8 = 1;
/// Bytes that are not the expected frame, or a value that cannot become one.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum WireError {
    /// The frame is longer than its kind allows.
    #[error("a frame of kind {kind:?} has {bytes} bytes; at most {} are allowed", .kind.max_bytes())]
    TooLarge {
        /// Expected kind.
        kind: Kind,
        /// Length of the whole frame.
        bytes: usize,
    },
    /// The frame ends before its header does.
    #[error("a frame of kind {kind:?} has only {bytes} bytes")]
    TooShort {
        /// Expected kind.
        kind: Kind,
        /// Length of the whole frame.
        bytes: usize,
    },
    /// Another build wrote it.
    #[error(
        "a frame of format {found}, and this build reads formats {} to {}: run the version that wrote it, or a later one",
        Format::OLDEST.0,
        Format::NEWEST.0
    )]
    Version {
        /// The frame's format.
        found: u8,
    },
    /// It holds something else.
    #[error("a frame of kind {found} where {expected:?} was expected")]
    Kind {
        /// Expected kind.
        expected: Kind,
        /// The frame's kind byte.
        found: u8,
    },
    /// The bytes end before a header does, so that not even its kind is known.
    #[error("{bytes} bytes are no frame: its header alone has {HEADER_BYTES}")]
    NoHeader {
        /// How many there are.
        bytes: usize,
    },
    /// Its kind is unknown, or one that never travels.
    #[error("a frame of kind {found} does not come from the network")]
    NotForNetwork {
        /// The frame's kind byte.
        found: u8,
    },
    /// It is compressed, and was not opened before it was decoded.
    #[error("a frame of kind {kind:?} is still compressed")]
    Sealed {
        /// The kind.
        kind: Kind,
    },
    /// Its compressed payload is not what its header says.
    #[error("a compressed frame of kind {kind:?} does not open: {why}")]
    Compression {
        /// The kind.
        kind: Kind,
        /// Why not.
        why: String,
    },
    /// It uses an option that this build does not know.
    #[error("unknown frame flags {found:#010b}")]
    Flags {
        /// The frame's flags byte.
        found: u8,
    },
    /// The payload does not decode.
    #[error("a frame of kind {kind:?} does not decode: {why}")]
    Damaged {
        /// Expected kind.
        kind: Kind,
        /// The decoder's words.
        why: String,
    },
    /// The payload decodes, and something follows it.
    #[error("{bytes} bytes follow the payload of a frame of kind {kind:?}")]
    Trailing {
        /// Expected kind.
        kind: Kind,
        /// How many.
        bytes: usize,
    },
    /// The fleet's format has no place for something that the value says.
    #[error("format {format}, which the fleet uses until all of its nodes read a newer one, has no {what}")]
    NotInFormat {
        /// The format.
        format: u8,
        /// What it lacks.
        what: String,
    },
    /// The value does not encode, or does not come back as it was.
    #[error("a value for a frame of kind {kind:?} cannot be stored: {why}")]
    NotStorable {
        /// The kind.
        kind: Kind,
        /// Why not.
        why: String,
    },
}

/// Makes a frame of the newest format.
///
/// # Errors
/// When the value does not encode, or is larger than its kind allows.
pub fn encode<T: Serialize + ?Sized>(kind: Kind, value: &T) -> Result<Vec<u8>, WireError> {
    Format::NEWEST.encode(kind, value)
}

/// What a frame holds, as its header says.
///
/// # Errors
/// When the header is cut off, of an unknown format, or of a kind that does not come from the network.
pub fn kind_of(frame: &[u8]) -> Result<Kind, WireError> {
    let Some(&[version, found, _]) = frame.first_chunk::<HEADER_BYTES>() else {
        return Err(WireError::NoHeader { bytes: frame.len() });
    };
    Format::known(version)?;
    Kind::from_byte(found).filter(|kind| kind.travels()).ok_or(WireError::NotForNetwork { found })
}

/// Reads a frame of a known kind, of any format.
///
/// # Errors
/// When the bytes are not exactly one frame of that kind; nothing larger than the limits is allocated.
pub fn decode<T: DeserializeOwned>(kind: Kind, frame: &[u8]) -> Result<T, WireError> {
    let (format, payload) = unframed(kind, frame)?;
    format.read(Payload::Of(kind), payload)
}

/// The format and the payload of a frame of a known kind.
fn unframed(kind: Kind, frame: &[u8]) -> Result<(Format, &[u8]), WireError> {
    let bytes = frame.len();
    if bytes > kind.max_bytes() {
        return Err(WireError::TooLarge { kind, bytes });
    }
    let Some((&[version, found, flags], payload)) = frame.split_first_chunk::<HEADER_BYTES>() else {
        return Err(WireError::TooShort { kind, bytes });
    };
    let format = Format::known(version)?;
    if found != kind as u8 {
        return Err(WireError::Kind { expected: kind, found });
    }
    match flags {
        NO_FLAGS => Ok((format, payload)),
        COMPRESSED => Err(WireError::Sealed { kind }),
        _ => Err(WireError::Flags { found: flags }),
    }
}

/// Makes a frame of the newest format and makes sure that it reads back as the same value.
///
/// # Errors
/// As of [`Format::check_storable`].
pub fn check_storable<T: Serialize + DeserializeOwned>(kind: Kind, value: &T) -> Result<Vec<u8>, WireError> {
    Format::NEWEST.check_storable(kind, value).map(|(frame, _)| frame)
}
