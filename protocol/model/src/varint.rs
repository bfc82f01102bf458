//! Numbers in seven bits a byte, the lowest first, as Avro, ORC, Parquet and Skein's own records store them.

/// Appends `number`.
#[inline]
pub fn put(out: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        out.push(number.to_le_bytes()[0] | 0x80);
        number >>= 7;
    }
    out.push(number.to_le_bytes()[0]);
}

/// Appends `number` in the zigzag form, which keeps small negative numbers short.
#[inline]
pub fn put_signed(out: &mut Vec<u8>, number: i64) {
    put(out, ((number << 1) ^ (number >> 63)).cast_unsigned());
}

/// Takes a number from the start of `bytes`. `None` if they end within it, or it has more than ten bytes.
#[inline]
pub fn take(bytes: &mut &[u8]) -> Option<u64> {
    let mut number = 0;
    for shift in (0..64).step_by(7) {
        let byte = *bytes.split_off_first()?;
        number |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(number);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_reads_back_only_if_it_is_whole() {
        for number in [0, 127, 128, 300, u64::MAX] {
            let mut bytes = Vec::new();
            put(&mut bytes, number);
            assert_eq!(take(&mut bytes.as_slice()), Some(number));
            assert_eq!(take(&mut &bytes[..bytes.len() - 1]), None);
        }
        assert_eq!(take(&mut [0x80; 11].as_slice()), None);
    }

    #[test]
    fn signed_numbers_are_those_of_avro() {
        let mut bytes = Vec::new();
        [0, -1, 1, -64, 64].into_iter().for_each(|number| put_signed(&mut bytes, number));
        assert_eq!(bytes, [0, 1, 2, 0x7f, 0x80, 1]);
    }
}
