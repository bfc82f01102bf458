//! Files in memory: those of a batch that is measured without writing anywhere, and small objects that need no second request.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use bytes::Bytes;

use super::opened::{Ranges, TAIL_BYTES};
use super::{Files, Opened, Stat};

/// How long a small object is remembered: long enough for the steps of one validation.
const REMEMBERED_FOR: Duration = Duration::from_secs(5);

/// Finished files by location.
#[derive(Debug, Default)]
pub(super) struct MemoryFiles(Mutex<BTreeMap<String, Bytes>>);

impl MemoryFiles {
    pub(super) fn put(&self, location: String, bytes: Vec<u8>) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(location, bytes.into());
    }

    pub(super) fn get(&self, location: &str) -> Option<MemoryFile> {
        let bytes = self.0.lock().unwrap_or_else(PoisonError::into_inner).get(location)?.clone();
        Some(MemoryFile::from(bytes))
    }
}

/// Small objects that were just fetched or sent, the oldest first.
#[derive(Debug)]
pub(super) struct RecentObjects {
    most_bytes: u64,
    objects: Mutex<VecDeque<(String, Instant, Opened)>>,
}

impl RecentObjects {
    fn fresh(&self) -> MutexGuard<'_, VecDeque<(String, Instant, Opened)>> {
        let mut objects = self.objects.lock().unwrap_or_else(PoisonError::into_inner);
        while objects.pop_front_if(|(_, since, _)| since.elapsed() > REMEMBERED_FOR).is_some() {}
        objects
    }
}

impl Files {
    /// The same files for a caller that reads small objects several times. Up to `most_bytes` of them are fetched only once.
    #[must_use]
    pub fn remembering(&self, most_bytes: u64) -> Self {
        Self { recent: Some(Arc::new(RecentObjects { most_bytes, objects: Mutex::default() })), ..self.clone() }
    }

    /// The same, where a small object that is written is read from memory too. A later step must prove what the store has.
    #[must_use]
    pub fn remembering_uploads(&self, most_bytes: u64) -> Self {
        Self { remembers_uploads: true, ..self.remembering(most_bytes) }
    }

    /// Makes the next read of `location` ask the store.
    pub fn forget(&self, location: &str) {
        self.recent.iter().for_each(|recent| recent.fresh().retain(|(known, ..)| known != location));
    }

    pub(super) fn recall(&self, location: &str) -> Option<Opened> {
        let objects = self.recent.as_ref()?.fresh();
        objects.iter().rev().find(|(known, ..)| known == location).map(|(.., opened)| opened.clone())
    }

    pub(super) fn remember(&self, location: &str, opened: &Opened) {
        /// An object counts as at least this, so that the list stays short.
        const LEAST_BYTES: u64 = 16 << 10;
        let Some(recent) = self.recent.as_ref().filter(|_| opened.length() <= TAIL_BYTES) else { return };
        let mut objects = recent.fresh();
        objects.push_back((location.to_owned(), Instant::now(), opened.clone()));
        while objects.iter().map(|(.., opened)| opened.length().max(LEAST_BYTES)).sum::<u64>() > recent.most_bytes {
            objects.pop_front();
        }
    }

    pub(super) fn remember_bytes(&self, location: &str, bytes: &[u8]) {
        if self.recent.is_some() && bytes.len() as u64 <= TAIL_BYTES {
            let bytes = Bytes::copy_from_slice(bytes);
            self.remember(location, &Opened::with_tail(MemoryFile::from(bytes.clone()), bytes));
        }
    }
}

#[derive(Debug)]
pub(super) struct MemoryFile {
    stat: Stat,
    bytes: Bytes,
}

impl From<Bytes> for MemoryFile {
    fn from(bytes: Bytes) -> Self {
        Self { stat: Stat { bytes: bytes.len() as u64, ..Stat::default() }, bytes }
    }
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
