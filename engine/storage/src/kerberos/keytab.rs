//! The principals of a keytab (MIT's format, version 2). The library says only that it has no credentials; this says what is there.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read};

/// A keytab has some hundred bytes for each principal.
const MAX_BYTES: u64 = 16 << 20;

/// The principals that have keys in the file at `path`.
pub(super) fn principals(path: &str) -> io::Result<BTreeSet<String>> {
    let mut bytes = Vec::new();
    File::open(path)?.take(MAX_BYTES).read_to_end(&mut bytes)?;
    parse(&bytes).ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, "it is not a keytab, or is damaged"))
}

fn parse(bytes: &[u8]) -> Option<BTreeSet<String>> {
    let (mut rest, mut found) = (bytes.strip_prefix(&[5, 2])?, BTreeSet::new());
    while let Some(length) = take(&mut rest).map(i32::from_be_bytes).filter(|length| *length != 0) {
        let mut entry = rest.split_off(..length.unsigned_abs() as usize)?;
        // A negative length marks a removed entry.
        if length > 0 {
            let parts = u16::from_be_bytes(take(&mut entry)?);
            let realm = text(&mut entry)?;
            let name: Vec<String> = (0..parts).map(|_| text(&mut entry)).collect::<Option<_>>()?;
            found.insert(format!("{}@{realm}", name.join("/")));
        }
    }
    Some(found)
}

fn take<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
    bytes.split_off(..N)?.try_into().ok()
}

fn text(bytes: &mut &[u8]) -> Option<String> {
    let length = u16::from_be_bytes(take(bytes)?);
    String::from_utf8(bytes.split_off(..length.into())?.to_vec()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_read_past_removed_entries_and_a_cut_or_encoded_file_is_no_keytab() {
        let keytab = b"\x05\x02\xff\xff\xff\xfe\0\0\0\0\0\x0e\0\x02\0\x01R\0\x01a\0\x01bkey";
        assert_eq!(parse(keytab), Some(["a/b@R".to_owned()].into()));
        assert_eq!(parse(&keytab[..20]), None);
        assert_eq!(parse(b"BQIAAAA="), None);
    }
}
