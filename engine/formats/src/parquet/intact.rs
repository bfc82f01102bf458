//! Tells a damaged footer from one that an unusual writer has made.

use std::io::Read;

use skein_engine_storage::files::Opened;
use thrift::protocol::{TCompactInputProtocol, TInputProtocol, TType};

const MAGIC: &[u8] = b"PAR1";
/// The footer's length, and the magic bytes.
const TRAILER_BYTES: u64 = 8;
/// The decoder has refused the footer, so it is not worth more memory.
const MAX_FOOTER_BYTES: u64 = 64 << 20;

/// Whether the file ends with one complete Thrift structure of the stated length. Damage rarely leaves that true.
pub(super) fn has_whole_footer(file: &Opened) -> bool {
    footer(file).is_some_and(|footer| {
        let mut rest = footer.as_slice();
        TCompactInputProtocol::new(&mut rest).skip(TType::Struct).is_ok() && rest.is_empty()
    })
}

/// `None` if it cannot be read, which the caller's own error reports.
pub(super) fn footer(file: &Opened) -> Option<Vec<u8>> {
    let end = file.length().checked_sub(TRAILER_BYTES)?;
    let mut trailer = [0; TRAILER_BYTES as usize];
    file.from(end).read_exact(&mut trailer).ok()?;
    let (length, magic) = trailer.split_first_chunk::<4>()?;
    let length = u64::from(u32::from_le_bytes(*length));
    if magic != MAGIC || length > MAX_FOOTER_BYTES {
        return None;
    }
    let mut footer = Vec::new();
    file.from(end.checked_sub(length)?).take(length).read_to_end(&mut footer).ok()?;
    Some(footer)
}
