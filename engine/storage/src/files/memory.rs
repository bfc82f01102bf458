//! Files that one job keeps in memory, because it will read them again.
//!
//! The job's downloads are shared by all of its calls that read a lake. Only a download adds to them, so a file that Skein wrote is
//! read back from the store. Sources never use them, because a job reads its source again to notice changes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, LazyLock, Mutex};

use bytes::Bytes;
use skein_model::data_plane::activity::ActivityGauge;

use super::reading::TAIL_BYTES;
use super::{Files, Opened, Stat};
use crate::scheduler::{Budget, Reservation};
use crate::threads::lock;

/// The limit on the downloads that one job keeps.
const JOB_BYTES: u64 = 16 << 20;
/// The limit on the downloads that all jobs of this process keep.
static ALL_JOBS: LazyLock<Arc<Budget>> = LazyLock::new(|| Budget::new(64 << 20));

/// Which files are kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Keeps {
    /// All new files, which are not written anywhere else.
    NewFiles,
    SmallUploads,
    SmallDownloads,
}

/// The first files that fit into all of the budgets. They stay until the job ends.
#[derive(Debug)]
pub(super) struct KeptFiles {
    keeps: Keeps,
    budgets: Vec<Arc<Budget>>,
    /// By their [published](Files::published) locations, because Azure has several spellings for one file.
    files: Mutex<BTreeMap<String, (Opened, Vec<Reservation>)>>,
    /// The folders in which the job has found no table of any kind.
    unused_folders: Mutex<BTreeSet<String>>,
}

impl KeptFiles {
    fn new(keeps: Keeps, budgets: Vec<Arc<Budget>>) -> Self {
        Self { keeps, budgets, files: Mutex::default(), unused_folders: Mutex::default() }
    }

    /// The downloads of the current job, if there is one.
    pub(super) fn of_job() -> Option<Arc<Self>> {
        ActivityGauge::current_downloads(|| {
            Self::new(Keeps::SmallDownloads, vec![Budget::new(JOB_BYTES), Arc::clone(&ALL_JOBS)])
        })
    }

    pub(super) fn get(&self, location: &str) -> Option<Opened> {
        lock(&self.files).get(location).map(|(file, _)| file.clone())
    }

    pub(super) fn insert(&self, location: &str, file: Opened) {
        /// The memory of an entry besides its bytes.
        const ENTRY_BYTES: u64 = 4 << 10;
        let reservations = self.budgets.iter().map(|budget| budget.try_reserve(file.length() + ENTRY_BYTES));
        if let Some(reservations) = reservations.collect::<Option<Vec<_>>>() {
            lock(&self.files).insert(location.to_owned(), (file, reservations));
        }
    }

    pub(super) fn remove(&self, location: &str) {
        lock(&self.files).remove(location);
    }

    /// Drops a file that the store no longer has in the version that was downloaded.
    pub(super) fn remove_if_outdated(&self, location: &str, found: Option<&Stat>) {
        let Some(file) = self.get(location) else { return };
        if found.is_none() || file.stat().is_some_and(|kept| Some(kept) != found) {
            self.remove(location);
        }
    }
}

/// Notes that the current job has found no table of any kind in a folder, so that it need not list that folder again.
pub fn note_unused_folder(location: &str) {
    if let Some(job) = KeptFiles::of_job() {
        lock(&job.unused_folders).insert(location.to_owned());
    }
}

/// Whether the current job has [noted](note_unused_folder) that folder.
#[must_use]
pub fn was_folder_unused(location: &str) -> bool {
    KeptFiles::of_job().is_some_and(|job| lock(&job.unused_folders).contains(location))
}

impl Files {
    /// The same files for reading a lake: a file that came whole in one request is not downloaded again in the current job.
    /// [`Files::stat_object`] and listings still ask the store.
    #[must_use]
    pub fn sharing_job_downloads(&self) -> Self {
        Self { kept: KeptFiles::of_job(), ..self.clone() }
    }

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
        let kept = KeptFiles::new(keeps, vec![Budget::new(most_bytes)]);
        Self { kept: Some(Arc::new(kept)), ..self.clone() }
    }

    pub(super) fn writes_to_memory(&self) -> bool {
        self.keeps(Keeps::NewFiles)
    }

    pub(super) fn kept(&self, location: &str) -> Option<Opened> {
        self.kept.as_ref()?.get(&self.published(location))
    }

    pub(super) fn keep_upload(&self, location: &str, bytes: &[u8]) {
        if self.keeps(Keeps::SmallUploads) && bytes.len() as u64 <= TAIL_BYTES {
            self.keep(location, Opened::loaded(Bytes::copy_from_slice(bytes)));
        }
    }

    pub(super) fn keep_download(&self, location: &str, file: &Opened) {
        // A throttle refers to its job, which would then never be freed.
        if self.keeps(Keeps::SmallDownloads) && file.is_in_memory() && self.throttle.is_none() {
            self.keep(location, file.clone());
        }
    }

    pub(super) fn keep(&self, location: &str, file: Opened) {
        if let Some(kept) = &self.kept {
            kept.insert(&self.published(location), file);
        }
    }

    fn keeps(&self, which: Keeps) -> bool {
        self.kept.as_ref().is_some_and(|kept| kept.keeps == which)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOCATION: &str = "s3://lake/data/0.parquet";

    fn download(files: &Files, bytes: u64) {
        files.keep_download(LOCATION, &Opened::loaded(vec![0; bytes as usize].into()));
    }

    #[test]
    fn a_download_serves_only_the_lake_reads_of_its_own_job() {
        let files = Files::new(Arc::default());
        let is_kept = || files.sharing_job_downloads().kept(LOCATION).is_some();
        let job = ActivityGauge::for_job();
        job.within(|| download(&files.sharing_job_downloads(), 10));
        assert!(job.within(is_kept));
        assert!(job.within(|| files.kept(LOCATION)).is_none(), "a caller that has not asked for them");
        assert!(!ActivityGauge::for_job().within(is_kept));
        assert!(!is_kept());

        let downloads = Arc::downgrade(&job.within(KeptFiles::of_job).unwrap());
        drop(job);
        assert!(downloads.upgrade().is_none());
    }

    #[test]
    fn a_job_keeps_no_upload_no_oversized_file_and_none_that_is_gone() {
        ActivityGauge::for_job().within(|| {
            let files = Files::new(Arc::default()).sharing_job_downloads();
            files.keep_upload(LOCATION, b"rows");
            assert!(files.kept(LOCATION).is_none());
            download(&files, JOB_BYTES);
            assert!(files.kept(LOCATION).is_none());
            download(&files, 10);
            KeptFiles::of_job().unwrap().remove_if_outdated(LOCATION, None);
            assert!(files.kept(LOCATION).is_none());
        });
    }
}
