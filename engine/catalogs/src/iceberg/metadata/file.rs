//! Decodes a table's metadata file, which its writer may have compressed with gzip.

use std::borrow::Cow;
use std::io::{self, Read};

use flate2::read::MultiGzDecoder;
use serde::de::DeserializeOwned;

/// Longest metadata file: those of tables with tens of thousands of snapshots have tens of megabytes.
pub const MAX_METADATA_BYTES: u64 = 1 << 30;
/// First bytes of a compressed file. Its name need not tell.
const GZIP: [u8; 2] = [0x1f, 0x8b];

/// The JSON of a metadata file.
pub fn json(bytes: &[u8]) -> io::Result<Cow<'_, [u8]>> {
    if !bytes.starts_with(&GZIP) {
        return Ok(Cow::Borrowed(bytes));
    }
    let mut json = Vec::new();
    MultiGzDecoder::new(bytes).take(MAX_METADATA_BYTES + 1).read_to_end(&mut json)?;
    if json.len() as u64 > MAX_METADATA_BYTES {
        return Err(io::Error::other("it is too long when it is unpacked"));
    }
    Ok(Cow::Owned(json))
}

/// The fields of a metadata file that `T` has.
pub(crate) fn parse<T: DeserializeOwned>(bytes: &[u8]) -> io::Result<T> {
    Ok(serde_json::from_slice(&json(bytes)?)?)
}
