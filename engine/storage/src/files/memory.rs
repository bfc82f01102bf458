//! Files that one job keeps in memory, because it will read them again.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use bytes::Bytes;

use super::reading::TAIL_BYTES;
use super::{Files, Opened};
use crate::scheduler::{Budget, Reservation};
use crate::threads::lock;

/// Which files are kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Keeps {
    /// All new files, which are not written anywhere else.
    NewFiles,
    SmallUploads,
    SmallDownloads,
}

/// The first files that fit into a budget. They stay until the job ends.
#[derive(Debug)]
pub(super) struct KeptFiles {
    keeps: Keeps,
    budget: Arc<Budget>,
    files: Mutex<BTreeMap<String, (Opened, Reservation)>>,
}

impl Files {
    /// The same files, except that those of [`Files::create_new`] exist only in memory, as long as the result does.
    #[must_use]
    pub fn writing_to_memory(&self) -> Self {
        self.keeping(Keeps::NewFiles, u64::MAX)
    }

    /// The same files for a batch, which then decodes its small objects from memory. The request for such an object's footer
    /// brings all of it, so the validation must compare those bytes with the hash of the ones that were decoded.
    #[must_use]
    pub fn keeping_small_uploads(&self, most_bytes: u64) -> Self {
        self.keeping(Keeps::SmallUploads, most_bytes)
    }

    /// The same files for one inspection, which opens a table's first files for their format and again for their columns.
    pub(crate) fn keeping_small_downloads(&self, most_bytes: u64) -> Self {
        self.keeping(Keeps::SmallDownloads, most_bytes)
    }

    fn keeping(&self, keeps: Keeps, most_bytes: u64) -> Self {
        Self {
            kept: Some(Arc::new(KeptFiles { keeps, budget: Budget::new(most_bytes), files: Mutex::default() })),
            ..self.clone()
        }
    }

    pub(super) fn writes_to_memory(&self) -> bool {
        self.keeps(Keeps::NewFiles)
    }

    pub(super) fn kept(&self, location: &str) -> Option<Opened> {
        let files = lock(&self.kept.as_ref()?.files);
        files.get(location).map(|(file, _)| file.clone())
    }

    pub(super) fn keep_upload(&self, location: &str, bytes: &[u8]) {
        if self.keeps(Keeps::SmallUploads) && bytes.len() as u64 <= TAIL_BYTES {
            self.keep(location, Opened::loaded(Bytes::copy_from_slice(bytes)));
        }
    }

    pub(super) fn keep_download(&self, location: &str, file: &Opened) {
        if self.keeps(Keeps::SmallDownloads) && file.is_in_memory() {
            self.keep(location, file.clone());
        }
    }

    pub(super) fn keep(&self, location: &str, file: Opened) {
        /// The memory of an entry besides its bytes.
        const ENTRY_BYTES: u64 = 4 << 10;
        if let Some(kept) = &self.kept
            && let Some(reservation) = kept.budget.try_reserve(file.length() + ENTRY_BYTES)
        {
            lock(&kept.files).insert(location.to_owned(), (file, reservation));
        }
    }

    fn keeps(&self, which: Keeps) -> bool {
        self.kept.as_ref().is_some_and(|kept| kept.keeps == which)
    }
}
