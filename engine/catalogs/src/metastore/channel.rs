//! The bytes of one answer, and never more than it may have.

use std::cell::Cell;
use std::io::{self, Read};

use skein_engine_storage::transport::Link;

/// Reads of one call.
pub(super) struct Channel<'a> {
    pub(super) link: &'a mut Link,
    /// Bytes that may still be read.
    pub(super) left: &'a Cell<u64>,
}

impl Read for Channel<'_> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let most = usize::try_from(self.left.get()).unwrap_or(usize::MAX).min(into.len());
        if most == 0 {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "the answer is too long"));
        }
        let read = self.link.read(&mut into[..most])?;
        self.left.set(self.left.get() - read as u64);
        Ok(read)
    }
}
