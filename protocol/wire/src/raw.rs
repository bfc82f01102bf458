//! Bytes that are copied into and out of a frame at once.

use std::fmt;

use serde::de::Visitor;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A frame holds these exactly as it holds a `Vec<u8>`, which serde would visit byte by byte.
#[derive(Clone, Default, PartialEq, Eq, derive_more::Debug)]
#[debug("{} bytes", _0.len())]
pub struct RawBytes(pub Vec<u8>);

impl Serialize for RawBytes {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&self.0)
    }
}

impl<'de> Deserialize<'de> for RawBytes {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_bytes(BytesVisitor)
    }
}

struct BytesVisitor;

impl Visitor<'_> for BytesVisitor {
    type Value = RawBytes;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("bytes")
    }

    fn visit_bytes<E>(self, bytes: &[u8]) -> Result<RawBytes, E> {
        Ok(RawBytes(bytes.to_vec()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Format, Kind, decode};

    #[test]
    fn earlier_releases_read_them_as_a_list_of_bytes() {
        let bytes: Vec<u8> = (0..=255).collect();
        for format in [Format::OLDEST, Format::NEWEST] {
            let frame = format.encode(Kind::BlobPut, &vec![RawBytes(bytes.clone())]).unwrap();
            assert_eq!(frame, format.encode(Kind::BlobPut, &vec![bytes.clone()]).unwrap());
            assert_eq!(decode::<Vec<RawBytes>>(Kind::BlobPut, &frame).unwrap()[0].0, bytes);
        }
    }
}
