//! Complete files that are not durable yet. Their writer forces them to the disk together, while it does other work.

use std::collections::{BTreeSet, VecDeque};
use std::fs::File;
use std::io;
use std::path::PathBuf;

use super::Files;
use crate::scheduler::Transfer;

/// Files that wait at most: each holds a descriptor.
pub(super) const MAX_WAITING: usize = 32;
/// Fewer bytes are read back in about the time that it takes to start a thread.
const LEAST_OVERLAPPED_BYTES: u64 = 32 << 10;

/// Files, and their folders, that nothing may rely on before [`Unsynced::sync`].
#[derive(Debug)]
#[must_use]
pub struct Unsynced {
    files: Files,
    waiting: Vec<File>,
    /// The length of all local files that were added.
    bytes: u64,
    folders: BTreeSet<PathBuf>,
    uploads: VecDeque<Transfer<()>>,
}

impl Unsynced {
    /// None yet.
    pub fn new(files: &Files) -> Self {
        Self { files: files.clone(), waiting: Vec::new(), bytes: 0, folders: BTreeSet::new(), uploads: VecDeque::new() }
    }

    pub(super) fn add(&mut self, file: File, bytes: u64, folder: PathBuf) -> io::Result<()> {
        self.waiting.push(file);
        self.bytes += bytes;
        self.folders.insert(folder);
        if self.waiting.len() < MAX_WAITING { Ok(()) } else { self.sync_files() }
    }

    /// Adds an upload. It fails if an earlier one has failed, so that a batch does not run on in vain.
    pub(super) fn add_upload(&mut self, upload: Transfer<()>) -> io::Result<()> {
        self.uploads.push_back(upload);
        std::iter::from_fn(|| self.uploads.pop_front_if(|upload| upload.is_finished())).try_for_each(Transfer::wait)
    }

    /// Takes over the files of another writer.
    ///
    /// # Errors
    /// When the disk or the store refuses.
    pub fn absorb(&mut self, mut other: Self) -> io::Result<()> {
        other.await_uploads()?;
        self.waiting.append(&mut other.waiting);
        self.bytes += other.bytes;
        self.folders.append(&mut other.folders);
        if self.waiting.len() < MAX_WAITING { Ok(()) } else { self.sync_files() }
    }

    /// Waits until all objects can be read.
    ///
    /// # Errors
    /// When the store has refused one.
    pub fn await_uploads(&mut self) -> io::Result<()> {
        std::iter::from_fn(|| self.uploads.pop_front()).try_for_each(Transfer::wait)
    }

    /// Forces all files and their names to the disk.
    ///
    /// # Errors
    /// When the disk refuses; nothing may rely on any of the files then.
    pub fn sync(mut self) -> io::Result<()> {
        self.await_uploads()?;
        self.sync_files()?;
        self.folders.iter().try_for_each(|folder| self.files.sync_folder(folder))
    }

    /// Runs `work` and [`Unsynced::sync`], and returns both results. They overlap unless the files are tiny.
    pub fn sync_during<T>(self, work: impl FnOnce() -> T) -> (T, io::Result<()>) {
        if self.bytes < LEAST_OVERLAPPED_BYTES && self.uploads.is_empty() {
            return (work(), self.sync());
        }
        std::thread::scope(|scope| {
            let syncing = std::thread::Builder::new().name("sync".to_owned()).spawn_scoped(scope, || self.sync());
            let done = work();
            let synced =
                syncing.and_then(|thread| thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)));
            (done, synced)
        })
    }

    fn sync_files(&mut self) -> io::Result<()> {
        self.waiting.drain(..).try_for_each(|file| self.files.sync(&file))
    }
}

impl Drop for Unsynced {
    /// No upload outlasts its batch, or it could come after the collection of its garbage. The batch has failed already.
    fn drop(&mut self) {
        self.uploads.drain(..).for_each(|upload| drop(upload.wait()));
    }
}
