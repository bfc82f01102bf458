//! Hashes of strings and bytes.

use std::collections::BTreeMap;
use std::sync::Arc;

use arrow::array::StringArray;
use arrow::buffer::OffsetBuffer;
use ring::{digest, hmac};
use skein_expr::typed::{Digest, Operation};

use super::evaluate::Call;
use super::values::{Column, Value, Why, wholes};

/// The keys of keyed hashes, by name.
pub(crate) type HashKeys = BTreeMap<String, Arc<hmac::Key>>;

pub(super) fn result(call: &Call<'_>, operation: &Operation) -> Result<Column, Why> {
    let (value, rows) = (call.at(0)?, call.rows);
    match operation {
        Operation::KeyedHash(name) => {
            let key = call.keys.get(name).ok_or_else(|| format!("the key {name} is not available here"))?;
            hexadecimal(value, rows, |bytes| hmac::sign(key, bytes))
        }
        Operation::Digest(Digest::Md5) => hashed::<md5::Md5>(value, rows),
        Operation::Digest(Digest::Sha1) => {
            hexadecimal(value, rows, |bytes| digest::digest(&digest::SHA1_FOR_LEGACY_USE_ONLY, bytes))
        }
        Operation::Digest(Digest::Sha2(224)) => hashed::<sha2::Sha224>(value, rows),
        Operation::Digest(Digest::Sha2(256)) => hashed::<sha2::Sha256>(value, rows),
        Operation::Digest(Digest::Sha2(384)) => hashed::<sha2::Sha384>(value, rows),
        Operation::Digest(Digest::Sha2(_)) => hashed::<sha2::Sha512>(value, rows),
        _ => wholes(rows, |row| {
            Ok(bytes_of(value, row).map(|bytes| {
                let mut crc = flate2::Crc::new();
                crc.update(bytes);
                i64::from(crc.sum())
            }))
        }),
    }
}

fn bytes_of(value: &Value, row: usize) -> Option<&[u8]> {
    value.text(row).map(str::as_bytes).or_else(|| value.binary(row))
}

fn hashed<D: sha2::Digest>(value: &Value, rows: usize) -> Result<Column, Why> {
    hexadecimal(value, rows, |bytes| D::digest(bytes))
}

fn hexadecimal<H: AsRef<[u8]>>(value: &Value, rows: usize, hash: impl Fn(&[u8]) -> H) -> Result<Column, Why> {
    let digit = |nibble: u8| b"0123456789abcdef"[usize::from(nibble & 15)];
    let (mut digits, mut lengths) = (Vec::with_capacity(rows * 2 * hash(&[]).as_ref().len()), Vec::with_capacity(rows));
    for row in 0..rows {
        let before = digits.len();
        if let Some(hash) = bytes_of(value, row).map(&hash) {
            digits.extend(hash.as_ref().iter().flat_map(|byte| [digit(byte >> 4), digit(*byte)]));
        }
        lengths.push(digits.len() - before);
    }
    let strings =
        StringArray::try_new(OffsetBuffer::from_lengths(lengths), digits.into(), value.column.array().logical_nulls());
    strings.map(Column::Text).map_err(|error| error.to_string())
}
