//! Keeps the immutable metadata files of Iceberg tables that were last read from stores.
//!
//! Only a download fills the cache, so a file that Skein wrote is always read back from the store. Only callers that ask for the
//! cache are served from it, and every other read replaces or removes the entry. Every caller is served from the downloads of its
//! own job.

use std::collections::BTreeMap;
use std::io;
use std::sync::MutexGuard;

use bytes::Bytes;
use skein_model::connection::{is_metadata_file, is_object};
use uuid::Uuid;
use uuid::fmt::Hyphenated;

use crate::files::memory::KeptFiles;
use crate::files::{Files, Opened, WantedFile};
use crate::threads::lock;

const CAPACITY_BYTES: usize = 32 << 20;
/// The memory of an entry besides its content.
const ENTRY_BYTES: usize = 1 << 10;

/// Where a caller gets a metadata file that this process has read before.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MetadataSource {
    /// The caller must notice a file that was deleted or damaged before its job began.
    Store,
    /// The caller needs only the file's content.
    Cache,
}

/// Evicts the least recently used file first.
#[derive(Default)]
pub(in crate::files) struct MetadataCache {
    files: BTreeMap<String, CachedFile>,
    by_use: BTreeMap<u64, String>,
    uses: u64,
    bytes: usize,
}

struct CachedFile {
    content: Bytes,
    last_use: u64,
}

impl MetadataCache {
    fn get(&mut self, location: &str) -> Option<Bytes> {
        let file = self.files.get_mut(location)?;
        self.by_use.remove(&file.last_use);
        self.uses += 1;
        file.last_use = self.uses;
        self.by_use.insert(self.uses, location.to_owned());
        Some(file.content.clone())
    }

    fn insert(&mut self, location: &str, content: Bytes) {
        self.remove(location);
        if content.len() > CAPACITY_BYTES / 2 {
            return;
        }
        self.uses += 1;
        self.bytes += content.len() + ENTRY_BYTES;
        self.by_use.insert(self.uses, location.to_owned());
        self.files.insert(location.to_owned(), CachedFile { content, last_use: self.uses });
        while self.bytes > CAPACITY_BYTES
            && let Some((_, oldest)) = self.by_use.pop_first()
        {
            self.remove(&oldest);
        }
    }

    fn remove(&mut self, location: &str) {
        if let Some(file) = self.files.remove(location) {
            self.by_use.remove(&file.last_use);
            self.bytes -= file.content.len() + ENTRY_BYTES;
        }
    }
}

impl std::fmt::Debug for MetadataCache {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("MetadataCache").field("bytes", &self.bytes).finish_non_exhaustive()
    }
}

/// A name without a UUID, such as `v3.metadata.json`, is used again when a table is created again.
fn is_cacheable(location: &str) -> bool {
    let name = location.rsplit('/').next().unwrap_or_default();
    is_object(location)
        && (is_metadata_file(name) || name.ends_with(".avro"))
        && name.as_bytes().windows(Hyphenated::LENGTH).any(|part| Uuid::try_parse_ascii(part).is_ok())
}

impl Files {
    /// The same files with another source of metadata. The default is the store.
    #[must_use]
    pub fn with_metadata_from(&self, metadata_source: MetadataSource) -> Self {
        Self { metadata_source, ..self.clone() }
    }

    /// The same files for a caller that will read the metadata files with these locations and lengths, in this order.
    #[must_use]
    pub fn reading_metadata<'a>(&self, wanted: impl Iterator<Item = (&'a str, u64)>) -> Self {
        let missing = wanted.filter(|(location, _)| self.cached(location).is_none());
        self.reading(missing.map(|(location, bytes)| WantedFile::whole(location, bytes)))
    }

    /// All bytes of a table's metadata file, manifest list or manifest.
    ///
    /// # Errors
    /// As [`Files::open`].
    pub fn read_metadata(&self, location: &str) -> io::Result<Vec<u8>> {
        if let Some(content) = self.cached(location) {
            return Ok(content.to_vec());
        }
        self.forget_download(location);
        let content = self.read(location)?;
        if is_cacheable(location) {
            let shared = Bytes::copy_from_slice(&content);
            self.metadata_cache().insert(location, shared.clone());
            if let Some(downloads) = KeptFiles::of_job() {
                downloads.insert(&self.published(location), Opened::loaded(shared));
            }
        }
        Ok(content)
    }

    /// Drops the copies of a file in the cache and in the job's downloads. One that cannot be parsed may be restored, or may have been damaged on its way.
    pub fn forget_download(&self, location: &str) {
        self.metadata_cache().remove(location);
        if let Some(downloads) = KeptFiles::of_job() {
            downloads.remove(&self.published(location));
        }
    }

    fn cached(&self, location: &str) -> Option<Bytes> {
        if is_cacheable(location)
            && let Some(file) = KeptFiles::of_job().and_then(|downloads| downloads.get(&self.published(location)))
        {
            return file.range(0..file.length()).ok();
        }
        match self.metadata_source {
            MetadataSource::Store => None,
            MetadataSource::Cache => self.metadata_cache().get(location),
        }
    }

    fn metadata_cache(&self) -> MutexGuard<'_, MetadataCache> {
        lock(&self.metadata)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_that_are_never_used_again_are_cached() {
        let at = |name: &str| format!("s3://lake/UUID/metadata/{name}").replace("UUID", &Uuid::max().to_string());
        for name in ["00003-UUID.metadata.json", "snap-7-0-UUID.avro", "UUID-m0.avro"] {
            assert!(is_cacheable(&at(name)), "{name}");
        }
        for name in ["v3.metadata.json", "00000-UUID.staged.json", "version-hint.text", "m0.avro"] {
            assert!(!is_cacheable(&at(name)), "{name}");
        }
    }

    #[test]
    fn the_least_recently_used_file_makes_room() {
        let mut cache = MetadataCache::default();
        let third = Bytes::from(vec![0; CAPACITY_BYTES / 3]);
        cache.insert("a", third.clone());
        cache.insert("b", third.clone());
        assert!(cache.get("a").is_some());
        cache.insert("c", third.clone());
        assert_eq!(cache.files.keys().collect::<Vec<_>>(), ["a", "c"]);
        assert_eq!(cache.bytes, 2 * (third.len() + ENTRY_BYTES));
    }
}
