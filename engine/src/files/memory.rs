//! Files that exist only in memory, so that a batch can be measured without writing anywhere.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Mutex, PoisonError};

use bytes::Bytes;

use super::Stat;
use super::opened::Ranges;

/// Finished files by location.
#[derive(Debug, Default)]
pub(super) struct MemoryFiles(Mutex<BTreeMap<String, Bytes>>);

impl MemoryFiles {
    pub(super) fn put(&self, location: String, bytes: Vec<u8>) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(location, bytes.into());
    }

    pub(super) fn get(&self, location: &str) -> Option<MemoryFile> {
        let bytes = self.0.lock().unwrap_or_else(PoisonError::into_inner).get(location)?.clone();
        Some(MemoryFile { stat: Stat { bytes: bytes.len() as u64, modified_nanos: 0, version: String::new() }, bytes })
    }
}

#[derive(Debug)]
pub(super) struct MemoryFile {
    stat: Stat,
    bytes: Bytes,
}

impl Ranges for MemoryFile {
    fn stat(&self) -> &Stat {
        &self.stat
    }

    fn range(&self, start: u64, end: u64) -> io::Result<Bytes> {
        let position = |at: u64| usize::try_from(at).map_err(io::Error::other);
        Ok(self.bytes.slice(position(start)?..position(end)?))
    }
}
