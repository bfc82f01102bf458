//! Bytes: Hive writes them as base64, and guesses on reading.

use std::borrow::Cow;

use base64::Engine;
use base64::alphabet::STANDARD;
use base64::engine::general_purpose::{GeneralPurpose, NO_PAD};
use skein_model::connection::HiveVersion;

/// Java's decoders ignore the bits that are left over in the last character.
const UNPADDED: GeneralPurpose = GeneralPurpose::new(&STANDARD, NO_PAD.with_decode_allow_trailing_bits(true));

/// Bytes: base64 where the text can be that (Hive writes it so), else the text itself.
pub(crate) fn binary(text: &[u8], version: HiveVersion) -> Cow<'_, [u8]> {
    let decoded = if version == HiveVersion::V4 { strict_base64(text) } else { lenient(text) };
    match decoded {
        Some(bytes) if !bytes.is_empty() => Cow::Owned(bytes),
        _ => Cow::Borrowed(text),
    }
}

/// Base64 as Hive's versions before 4 take it: both alphabets, white space skipped, padding optional.
fn lenient(text: &[u8]) -> Option<Vec<u8>> {
    let mut plain = Vec::with_capacity(text.len());
    let mut ended = false;
    for &byte in text {
        let standard = match byte {
            b'A'..=b'Z' | b'a'..=b'z' | b'0'..=b'9' | b'+' | b'/' => byte,
            b'-' => b'+',
            b'_' => b'/',
            b' ' | b'\n' | b'\r' | b'\t' => continue,
            b'=' => {
                ended = true;
                continue;
            }
            _ => return None,
        };
        if !ended {
            plain.push(standard);
        }
    }
    // A single character at the end makes no byte.
    if plain.len() % 4 == 1 {
        plain.pop();
    }
    UNPADDED.decode(plain).ok()
}

/// Base64 by the letter, as Hive 4 takes it; padding may be left out altogether.
pub fn strict_base64(text: &[u8]) -> Option<Vec<u8>> {
    let unpadded = text.strip_suffix(b"==").or(text.strip_suffix(b"="));
    UNPADDED.decode(unpadded.filter(|_| text.len().is_multiple_of(4)).unwrap_or(text)).ok()
}
