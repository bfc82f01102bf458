//! Files that are written once: created new, hashed as they are written, durable before anybody is told.
//!
//! In: bytes and locations, on this machine, on HDFS or in object stores. Out: [`StagedWriter`], [`Opened`], lengths and hashes.
//! Holds: [`Files`], which counts what it forces to the disk. Not here: what the files hold, which files may be removed (`iceberg::collect`).
//!
//! A name is never given to an incomplete file twice: data files have names of their own for each attempt, and
//! [`Files::write_new`] gives a name only to a file that is complete and on the disk.

use std::collections::BTreeSet;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Write};
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use skein_model::connection::{StorageOptions, is_hdfs, is_object};
use skein_model::ids::{MigrationId, TableName};
use skein_model::sums::Sum128;
use tempfile::{NamedTempFile, TempPath};

use crate::scheduler::Budget;
use crate::threads::lock;
use folders::Folders;

mod aws;
mod bookkeeping;
mod connector;
mod deletion;
mod download;
mod environment;
mod folders;
mod hdfs;
mod memory;
mod objects;
mod prefixes;
mod reading;
mod stat;
mod store_errors;
#[cfg(test)]
mod tests;
mod throttle;
mod unsynced;
mod upload;
mod vended;
mod writer;

pub use crate::scheduler::side_by_side;
pub use aws::{AwsSigner, IssuedKeys, KeyRequest, no_credentials};
pub use bookkeeping::{MetadataSource, try_side_by_side};
pub use connector::KeyName;
pub use connector::NAMELESS_FOLDER;
pub use deletion::{DRAFT_SUFFIX, Unpublished, metadata_try};
pub use environment::{CredentialsFault, check_credentials, glue_identity, identity, store_address};
pub use hdfs::{Hdfs, unfinished_name};
pub use memory::{note_unused_folder, was_folder_unused};
pub use objects::{Encryption, EncryptionSource, ObjectStores, google_tokens};
pub use reading::{Cursor, Opened, WantedFile, chunk_range};
pub use stat::{BelowFolder, FolderFilter, FolderVisitor, Stat};
pub use store_errors::Archived;
pub use throttle::Throttle;
pub use unsynced::Unsynced;
pub use vended::{BESIDE, Vended, VendedKeys, Vendor, table_bucket};
pub use writer::StagedWriter;

/// The memory for the downloads of a process outside batches, and again for its uploads.
const SHARED_BUDGET_BYTES: u64 = 64 << 20;
/// A listing that ends after so many objects is not worth splitting.
const LISTED_SERIALLY: usize = 10_000;

/// Where durable files are made and read again: on disks of this machine and in object stores. Clones share the counter,
/// what is known of folders, and the stores.
#[derive(Debug, Clone)]
pub struct Files {
    fsyncs: Arc<AtomicU64>,
    temporaries: Arc<AtomicU64>,
    folders: Arc<Folders>,
    objects: Arc<ObjectStores>,
    hdfs: Arc<Hdfs>,
    downloads: Arc<Budget>,
    uploads: Arc<Budget>,
    metadata: Arc<Mutex<bookkeeping::MetadataCache>>,
    metadata_source: MetadataSource,
    /// Present if some files are kept in memory.
    kept: Option<Arc<memory::KeptFiles>>,
    /// Present if the next files to be opened are known.
    queue: Option<Arc<reading::FileQueue>>,
    /// Present if the locations of new files are noted.
    created: Option<Arc<Mutex<Vec<String>>>>,
    reads_whole_files: bool,
    throttle: Option<Arc<Throttle>>,
}

/// What lies directly in a folder of a store.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ListedFolder {
    /// Objects by their names in the folder.
    pub objects: Vec<(String, Stat)>,
    /// Names of folders.
    pub folders: Vec<String>,
}

impl Files {
    /// Files of this machine that add each `fsync` to `fsyncs`.
    #[must_use]
    pub fn new(fsyncs: Arc<AtomicU64>) -> Self {
        Self::with_objects(fsyncs, Arc::default())
    }

    /// The same with object stores.
    #[must_use]
    pub fn with_objects(fsyncs: Arc<AtomicU64>, objects: Arc<ObjectStores>) -> Self {
        Self {
            fsyncs,
            temporaries: Arc::default(),
            folders: Arc::default(),
            objects,
            hdfs: Arc::default(),
            downloads: Budget::new(SHARED_BUDGET_BYTES),
            uploads: Budget::new(SHARED_BUDGET_BYTES),
            metadata: Arc::default(),
            metadata_source: MetadataSource::Store,
            kept: None,
            queue: None,
            created: None,
            reads_whole_files: false,
            throttle: None,
        }
    }

    /// The same with HDFS.
    #[must_use]
    pub fn with_hdfs(self, hdfs: Hdfs) -> Self {
        Self { hdfs: Arc::new(hdfs), ..self }
    }

    /// The same files, of which those that are opened are read at this rate.
    #[must_use]
    pub fn throttled(self, throttle: Option<Arc<Throttle>>) -> Self {
        Self { throttle, ..self }
    }

    /// The same files for one batch, whose downloads and uploads may hold so many bytes.
    #[must_use]
    pub fn with_budgets(&self, downloads: u64, uploads: u64) -> Self {
        Self { downloads: Budget::new(downloads), uploads: Budget::new(uploads), ..self.clone() }
    }

    /// The same files, which note each file that [`Files::create_new`] creates on a disk or on HDFS.
    #[must_use]
    pub fn noting_created(self) -> Self {
        Self { created: Some(Arc::default()), ..self }
    }

    /// The same files, in which opening `location` gives a clone of `file` without a request.
    #[must_use]
    pub fn with_open_file(&self, location: &str, file: &Opened) -> Self {
        let files = self.keeping_small_downloads(u64::MAX);
        files.keep(location, file.clone());
        files
    }

    /// Whether the caller has [stated](Files::reading) the files that it will open.
    #[must_use]
    pub fn has_stated_files(&self) -> bool {
        self.queue.is_some()
    }

    fn note_created(&self, location: &str) {
        if let Some(created) = &self.created {
            lock(created).push(location.to_owned());
        }
    }

    /// Deletes the files that were [noted](Files::noting_created), which a failed batch of `migration` has staged.
    pub fn delete_created(&self, migration: MigrationId) -> io::Result<()> {
        let Some(created) = &self.created else { return Ok(()) };
        let created = std::mem::take(&mut *lock(created));
        created.iter().try_for_each(|location| self.delete(location, Unpublished::StagedFile(migration)))
    }

    /// The credentials that a catalog gives out for the table at `location`, for another process of this node; none if the node has
    /// its own.
    ///
    /// # Errors
    /// When the catalog gives none.
    pub fn credentials(&self, location: &str) -> io::Result<Option<Vended>> {
        self.objects.credentials(location)
    }

    /// Takes credentials for the table at `location` from another process of this node.
    ///
    /// # Errors
    /// When no catalog gives out credentials for that place.
    pub fn take_credentials(&self, location: &str, vended: Vended) -> io::Result<()> {
        self.objects.take_credentials(location, vended)
    }

    /// Notes that a catalog keeps files of the table `name` in `folder`. A bucket of S3 Tables is reached only with `storage`.
    pub fn note_table(&self, name: &TableName, folder: &str, storage: Option<&StorageOptions>) {
        self.objects.note_table(name, folder, storage);
    }

    /// Notes how a catalog wants the new files in the `folder` of a table or a warehouse to be encrypted.
    pub fn note_encryption(&self, folder: &str, encryption: Encryption) {
        self.objects.note_encryption(folder, encryption);
    }

    /// The encryption that was noted for exactly this folder of S3.
    #[must_use]
    pub fn noted_encryption(&self, folder: &str) -> Option<Encryption> {
        self.objects.noted_encryption(folder)
    }

    /// The location as a table's readers know it.
    #[must_use]
    pub fn published(&self, location: &str) -> String {
        self.objects.published(location)
    }

    /// Creates the file or object at `location` and the folders above it; the writer hashes what passes.
    ///
    /// # Errors
    /// When the name exists (even as a dangling link), or the file or a folder cannot be made. For an object it may be
    /// the writer that tells.
    pub fn create_new(&self, location: &str) -> io::Result<StagedWriter> {
        if self.writes_to_memory() {
            return Ok(StagedWriter::memory(self.clone(), location));
        }
        if is_hdfs(location) {
            return Ok(StagedWriter::hdfs(self.clone(), location, self.hdfs.create(location)?));
        }
        if is_object(location) {
            let object = self.objects.new_object(location)?;
            return Ok(StagedWriter::object(self.clone(), object));
        }
        let path = local(location)?;
        let file = self.open_new(&path)?;
        self.note_created(location);
        Ok(StagedWriter::file(self.clone(), path, file))
    }

    /// Opens what lies at `location` for reading.
    ///
    /// # Errors
    /// When it is not there or cannot be read.
    pub fn open(&self, location: &str) -> io::Result<Opened> {
        if let Some(file) = self.kept(location) {
            return Ok(file);
        }
        if is_object(location) {
            return self.open_remote(location).inspect(|file| self.keep_download(location, file));
        }
        self.open_local(&local(location)?)
    }

    pub(crate) fn open_local(&self, path: &Path) -> io::Result<Opened> {
        let opened = Opened::local(File::open(path)?)?;
        let opened = if self.reads_whole_files { opened.loaded_if_small()? } else { opened };
        Ok(opened.throttled(self.throttle.as_ref()))
    }

    /// All bytes at `location`.
    ///
    /// # Errors
    /// As [`Files::open`].
    pub fn read(&self, location: &str) -> io::Result<Vec<u8>> {
        if is_hdfs(location) || self.kept(location).is_some() || (is_object(location) && self.has_stated_files()) {
            let file = self.open(location)?;
            return file.range(0..file.length()).map(Vec::from);
        }
        if is_object(location) {
            return self.objects.read(&self.objects.object(location)?).map(Vec::from);
        }
        fs::read(local(location)?)
    }

    /// Length in bytes of what lies at `location`.
    ///
    /// # Errors
    /// As [`Files::open`].
    pub fn length(&self, location: &str) -> io::Result<u64> {
        if is_object(location) {
            return self.stat_object(location).map(|stat| stat.bytes);
        }
        fs::metadata(local(location)?).map(|found| found.len())
    }

    /// Length in bytes and XXH3-128 of what lies at `location`.
    ///
    /// # Errors
    /// As [`Files::open`].
    pub fn hash(&self, location: &str) -> io::Result<(u64, Sum128)> {
        self.open(location)?.hash()
    }

    /// Whether a store has a folder at `location`. In an object store a folder exists while something is in it.
    ///
    /// # Errors
    /// As [`Files::list_folder`].
    pub fn has_folder(&self, location: &str) -> io::Result<bool> {
        if is_hdfs(location) { self.hdfs.is_folder(location) } else { Ok(!self.list_below(location, 1)?.is_empty()) }
    }

    /// What lies directly in the folder `location` of a store.
    ///
    /// # Errors
    /// When it is no location in a store, or the store refuses.
    pub fn list_folder(&self, location: &str) -> io::Result<ListedFolder> {
        if is_hdfs(location) {
            return self.hdfs.list_folder(location);
        }
        let folder = self.objects.object(location)?;
        let (found, folders) = self.objects.list(&folder)?;
        // The folder's own mark is not in it.
        let named = |meta: &object_store::ObjectMeta| Some((folder.path_to(meta)?, Stat::of(meta)));
        Ok(ListedFolder { objects: found.iter().filter_map(named).collect(), folders })
    }

    /// All objects in the folder `location` of a store and in the folders below it, at most `most`, by their paths from there.
    /// HDFS also has empty folders, whose paths end with `/`.
    ///
    /// # Errors
    /// As [`Files::list_folder`].
    pub fn list_below(&self, location: &str, most: usize) -> io::Result<Vec<(String, Stat)>> {
        if is_hdfs(location) || most > LISTED_SERIALLY {
            let mut found = Vec::new();
            self.visit_below(location, None, &mut |entry| {
                if let BelowFolder::Object(path, stat) = entry {
                    found.push((path, stat));
                }
                if found.len() < most { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
            })?;
            found.sort_unstable_by(|one, other| one.0.cmp(&other.0));
            return Ok(found);
        }
        let folder = self.objects.object(location)?;
        let found = self.objects.list_below(&folder, most)?;
        Ok(found.into_iter().map(|(path, meta)| (path, Stat::of(&meta))).collect())
    }

    /// What the store says of the object at `location`.
    ///
    /// # Errors
    /// As [`Files::open`].
    pub fn stat_object(&self, location: &str) -> io::Result<Stat> {
        let found = if is_hdfs(location) {
            self.hdfs.stat(location)
        } else {
            self.objects.head(&self.objects.object(location)?).map(|found| Stat::of(&found))
        };
        if let Some(downloads) = memory::KeptFiles::of_job() {
            downloads.remove_if_outdated(&self.published(location), found.as_ref().ok());
        }
        found
    }

    /// Gives `location` to a new file with exactly these bytes; durable when it returns. A file with the same bytes that
    /// stands there already is as good.
    ///
    /// # Errors
    /// `AlreadyExists` when a file with other bytes stands there; else when the disk refuses.
    pub fn write_new(&self, location: &str, bytes: &[u8]) -> io::Result<()> {
        self.write_new_set(&[(location, bytes)])
    }

    /// Like [`Files::write_new`] for several files, which get their names in any order. Each folder is forced
    /// to the disk once, at the end.
    ///
    /// # Errors
    /// As [`Files::write_new`]; the files that were written keep their names.
    pub fn write_new_set(&self, set: &[(&str, &[u8])]) -> io::Result<()> {
        let (remote, own): (Vec<(&str, &[u8])>, Vec<_>) =
            set.iter().copied().partition(|(location, _)| is_object(location));
        let upload = |(location, bytes): &(&str, &[u8])| {
            self.forget_download(location);
            if is_hdfs(location) {
                let mut writer = self.hdfs.create(location)?;
                return writer.append(bytes).and_then(|()| writer.finish());
            }
            self.send_whole(self.objects.new_object(location)?, bytes.to_vec().into())?.wait()
        };
        side_by_side(remote.first().map_or("", |(location, _)| location), &remote, upload)
            .into_iter()
            .collect::<io::Result<()>>()?;
        let mut folders = BTreeSet::new();
        for files in own.chunks(unsynced::MAX_WAITING) {
            // Each step is taken for all files before the next, so the disk gets their folder, or its journal, once.
            let written = files.iter().map(|(location, bytes)| self.write_temporary(local(location)?, bytes));
            let written = written.collect::<io::Result<Vec<_>>>()?;
            written.iter().try_for_each(|(temporary, _)| self.sync(temporary.as_file()))?;
            for ((temporary, path), (_, bytes)) in written.into_iter().zip(files) {
                match temporary.persist_noclobber(&path).map_err(|failed| failed.error) {
                    Err(error) if error.kind() == io::ErrorKind::AlreadyExists => self.accept_equal(&path, bytes)?,
                    named => drop(named?),
                }
                folders.insert(folder_of(&path)?.to_owned());
            }
        }
        folders.iter().try_for_each(|folder| self.sync_folder(folder))
    }

    /// Gives a durable file a second name, which is durable when this returns. False if the caller must write a copy: the file is in
    /// a store, its file system has no hard links, or the name is taken.
    ///
    /// # Errors
    /// When the disk refuses to sync the new name.
    pub fn link(&self, file: &str, name: &str) -> io::Result<bool> {
        let (Ok(file), Ok(name)) = (path_of(file), path_of(name)) else { return Ok(false) };
        if fs::hard_link(file, &name).is_err() {
            return Ok(false);
        }
        self.sync_folder(folder_of(&name)?).map(|()| true)
    }

    /// Makes a folder and those that are missing above it; durable when it returns.
    ///
    /// # Errors
    /// When one of them cannot be made.
    pub fn make_folder(&self, folder: &Path) -> io::Result<()> {
        self.folders.ensure(self, folder)
    }

    /// Notes that another process has made the file at `location` durable, and so the folders above it.
    pub fn note_durable(&self, location: &str) {
        if let Ok(path) = path_of(location) {
            self.folders.remember(path.ancestors().skip(1));
        }
    }

    /// Forces the entries of a folder to the disk.
    ///
    /// # Errors
    /// When the folder cannot be opened or the disk refuses.
    pub fn sync_folder(&self, folder: &Path) -> io::Result<()> {
        self.count_fsync();
        match File::open(folder)?.sync_all() {
            // Some network file systems keep folders durable by themselves and refuse to be asked.
            Err(error) if error.kind() == io::ErrorKind::InvalidInput => Ok(()),
            other => other,
        }
    }

    fn count_fsync(&self) {
        self.fsyncs.fetch_add(1, Ordering::Relaxed);
    }

    fn sync(&self, file: &File) -> io::Result<()> {
        self.count_fsync();
        file.sync_all()
    }

    fn open_new(&self, path: &Path) -> io::Result<File> {
        let open = || OpenOptions::new().write(true).create_new(true).open(path);
        let folder = folder_of(path)?;
        self.folders.ensure(self, folder)?;
        match open() {
            // Somebody removed a folder that was known to exist.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                self.folders.forget();
                self.folders.ensure(self, folder)?;
                open()
            }
            other => other,
        }
    }

    /// Writes under another name first, so that `path` never names half a file.
    fn write_temporary(&self, path: PathBuf, bytes: &[u8]) -> io::Result<(NamedTempFile, PathBuf)> {
        let number = self.temporaries.fetch_add(1, Ordering::Relaxed);
        let name = path.file_name().ok_or_else(|| no_folder(&path))?.to_string_lossy();
        let temporary = path.with_file_name(format!(".{name}.{}-{number}.part", std::process::id()));
        let mut file = NamedTempFile::from_parts(self.open_new(&temporary)?, TempPath::try_from_path(temporary)?);
        file.as_file_mut().write_all(bytes)?;
        Ok((file, path))
    }

    fn accept_equal(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        let file = File::open(path)?;
        let mut found = Vec::new();
        (&file).take(bytes.len() as u64 + 1).read_to_end(&mut found)?;
        if found == bytes {
            return self.sync(&file);
        }
        let message = format!("another file already exists at {}", path.display());
        Err(io::Error::new(io::ErrorKind::AlreadyExists, message))
    }
}

/// A location that does not name a file of this machine.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is neither an absolute path nor a file: URI without a host")]
pub struct NotALocation(pub String);

/// The path of a location: an absolute path, or one behind `file:` or `file://`. Nothing is encoded in either: characters such as `%`
/// mean themselves.
///
/// # Errors
/// When it is something else.
pub fn path_of(location: &str) -> Result<PathBuf, NotALocation> {
    let path = location.strip_prefix("file://").or_else(|| location.strip_prefix("file:")).unwrap_or(location);
    if path.starts_with('/') { Ok(PathBuf::from(path)) } else { Err(NotALocation(location.to_owned())) }
}

fn local(location: &str) -> io::Result<PathBuf> {
    path_of(location).map_err(|error| io::Error::new(io::ErrorKind::InvalidInput, error))
}

fn folder_of(path: &Path) -> io::Result<&Path> {
    path.parent().filter(|folder| !folder.as_os_str().is_empty()).ok_or_else(|| no_folder(path))
}

fn no_folder(path: &Path) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidInput, format!("{} is not a file in a folder", path.display()))
}
