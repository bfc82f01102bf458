//! The bytes of deletion vectors, which Delta Lake and Iceberg share.

use roaring::RoaringTreemap;

const MAGIC: [u8; 4] = 1_681_511_377_u32.to_le_bytes();
/// The length before a stored vector and the CRC-32 after it.
pub const FRAME_BYTES: u64 = 8;

/// The magic number and bitmap of a stored vector, if its length and checksum are right.
pub fn unframe(stored: &[u8]) -> Result<&[u8], String> {
    let (length, rest) = stored.split_first_chunk().ok_or("it has no length")?;
    let (bitmap, checksum) = rest.split_last_chunk().ok_or("it has no checksum")?;
    let length = u32::from_be_bytes(*length);
    if length as usize != bitmap.len() {
        return Err(format!("its length is {length} bytes, and the table's metadata says {}", bitmap.len()));
    }
    let mut crc = flate2::Crc::new();
    crc.update(bitmap);
    let checksum = u32::from_be_bytes(*checksum);
    if crc.sum() != checksum {
        return Err(format!("its CRC-32 is {:08x}, and {checksum:08x} is stored", crc.sum()));
    }
    Ok(bitmap)
}

/// The positions of a vector, if there are `cardinality` of them.
pub fn decode(bitmap: &[u8], cardinality: u64) -> Result<RoaringTreemap, String> {
    let bitmap = bitmap.strip_prefix(&MAGIC).ok_or("it lacks the magic number of a portable roaring bitmap")?;
    let positions =
        RoaringTreemap::deserialize_from(bitmap).map_err(|error| format!("its bitmap is invalid: {error}"))?;
    if positions.len() != cardinality {
        return Err(format!("it has {} positions, and the table's metadata says {cardinality}", positions.len()));
    }
    Ok(positions)
}

/// Serialises the positions of deleted rows as the bitmap that [`decode`] reads.
pub fn encode(positions: &RoaringTreemap) -> Vec<u8> {
    let mut bitmap = MAGIC.to_vec();
    positions.serialize_into(&mut bitmap).expect("writing to memory does not fail");
    bitmap
}
