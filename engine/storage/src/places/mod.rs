//! What lies at a place: in folders of this machine and in object stores, looked at in one way.
//!
//! In: places. A place is the absolute path of a file or folder, or a location in a store (`s3://bucket/key`): joining, cutting and
//! comparing paths does the same to both. Out: names, kinds, identities, opened files. Holds: [`Places`].
//! Not here: which places may be looked at (`location`), whole tables (`tree`).

use std::ffi::OsString;
use std::fs;
use std::io;
use std::path::{Component, Path, PathBuf};
use std::sync::{Arc, Mutex};

use serde::{Deserialize, Serialize};
use skein_model::connection::{in_store, is_hdfs, is_object};

use crate::files::{BelowFolder, Files, FolderFilter, FolderVisitor, ListedFolder, Opened, Stat, WantedFile};
use crate::fingerprint::Identity;
use crate::refusal::{RefusalReason, StoreRefusal};
use crate::threads::lock;

/// The ways to look at places: of a machine and of the stores that its connections name.
#[derive(Debug, Clone)]
pub struct Places {
    files: Files,
    /// Present within one inspection: the last folder that was listed.
    listed: Option<Arc<Mutex<Option<Arc<ListedObjects>>>>>,
    /// Whether that listing is kept even if it took many requests.
    keeps_large_listing: bool,
}

/// The first objects below a folder in a store, or all of them.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ListedObjects {
    folder: String,
    objects: Vec<(String, Stat)>,
    is_complete: bool,
}

/// The objects of the largest listing that is kept, about 100 MB.
const MOST_KEPT_OBJECTS: usize = 500_000;
/// A larger file comes in ranges, because each of an inspection's threads may hold one.
const MOST_WHOLE_BYTES: u64 = 2 << 20;
/// Fewer objects than a store lists in one answer.
const ONE_PAGE: usize = 900;
/// Bytes of small objects that an inspection remembers: the first file is opened for its format, and again for its footer.
const INSPECTED_BYTES: u64 = 4 << 20;

/// Something in a folder.
#[derive(Debug)]
pub struct Entry {
    /// The last part of `path`.
    pub name: OsString,
    /// The folder's place, joined with `name`.
    pub path: PathBuf,
    /// Whether it is a folder, or a link to one.
    pub folder: bool,
    /// Whether it is a link.
    pub link: bool,
}

impl From<Files> for Places {
    fn from(files: Files) -> Self {
        Self { files, listed: None, keeps_large_listing: false }
    }
}

/// The location, if the place is one in a store.
pub fn object(place: &Path) -> Option<&str> {
    place.to_str().filter(|text| is_object(text))
}

/// The place of a planned file: below its table's, or by itself.
pub fn place_of(location: impl AsRef<Path>, file: &str) -> PathBuf {
    if is_object(file) { PathBuf::from(file) } else { location.as_ref().join(file) }
}

/// Whether a planned file lies below its table's place.
pub fn is_below_its_table(file: &str) -> bool {
    !is_object(file) && Path::new(file).is_relative()
}

impl Places {
    /// The places of this machine alone.
    pub fn local() -> Self {
        Files::new(Arc::default()).into()
    }

    /// The same places for one inspection, which asks a store only once about a small table.
    pub fn for_one_inspection(&self) -> Self {
        Self {
            files: self.files.keeping_small_downloads(INSPECTED_BYTES),
            listed: Some(Arc::default()),
            keeps_large_listing: false,
        }
    }

    /// The same places for an inspection that walks its folder twice.
    pub fn keeping_large_listing(&self) -> Self {
        Self { keeps_large_listing: true, ..self.clone() }
    }

    /// The same places for a caller that will open these files, in about this order. A file that it reads whole has its length.
    pub fn reading<P: AsRef<Path>>(&self, files: impl IntoIterator<Item = (P, Option<u64>)>) -> Self {
        let wanted = files.into_iter().filter_map(|(path, length)| {
            let location = object(path.as_ref())?;
            Some(match length {
                Some(bytes @ 1..=MOST_WHOLE_BYTES) => WantedFile::whole(location, bytes),
                _ => WantedFile::footer(location),
            })
        });
        Self { files: self.files.reading(wanted), ..self.clone() }
    }

    /// The same for files of unknown length, or of which only some parts are read.
    pub fn opening<P: AsRef<Path>>(&self, paths: impl IntoIterator<Item = P>) -> Self {
        self.reading(paths.into_iter().map(|path| (path, None)))
    }

    fn known(&self, location: &str) -> Option<Arc<ListedObjects>> {
        let last = lock(self.listed.as_ref()?).clone();
        last.filter(|listed| listed.folder == location)
    }

    fn known_completely(&self, location: &str) -> Option<Arc<ListedObjects>> {
        self.known(location).filter(|listed| listed.is_complete)
    }

    /// The last listing, if it showed a whole folder in one answer, and so at one moment. A listing of several pages, or a walk
    /// on HDFS, can mix two states of a table.
    pub fn atomic_listing(&self) -> Option<ListedObjects> {
        let last = lock(self.listed.as_ref()?).clone()?;
        let is_atomic = last.is_complete && last.objects.len() < ONE_PAGE && !is_hdfs(&last.folder);
        is_atomic.then(|| Arc::unwrap_or_clone(last))
    }

    /// Makes one inspection use this listing, until it lists another folder.
    pub fn keep(&self, listed: ListedObjects) {
        if let Some(last) = &self.listed {
            *lock(last) = Some(Arc::new(listed));
        }
    }

    /// Whether everything below a folder in a store is known without another request.
    pub fn is_listed(&self, folder: &Path) -> bool {
        object(folder).and_then(|location| self.known_completely(location)).is_some()
    }

    /// As [`Files::list_below`].
    pub fn list_below(&self, location: &str, most: usize) -> io::Result<Vec<(String, Stat)>> {
        if self.listed.is_none() {
            return self.files.list_below(location, most);
        }
        if let Some(known) = self.known(location).filter(|known| known.is_complete || most <= ONE_PAGE) {
            return Ok(known.objects.iter().take(most).cloned().collect());
        }
        let mut found = self.files.list_below(location, most.max(ONE_PAGE))?;
        let objects = found.iter().take(ONE_PAGE).cloned().collect();
        self.keep(ListedObjects { folder: location.to_owned(), objects, is_complete: found.len() < ONE_PAGE });
        found.truncate(most);
        Ok(found)
    }

    /// As [`Files::visit_below`].
    pub fn visit_below(
        &self,
        location: &str,
        filter: Option<FolderFilter<'_>>,
        visitor: FolderVisitor<'_>,
    ) -> io::Result<()> {
        if let Some(known) = self.known_completely(location) {
            for (path, stat) in &known.objects {
                if visitor(BelowFolder::Object(path.clone(), stat.clone())).is_break() {
                    break;
                }
            }
            return Ok(());
        }
        let mut kept = (self.keeps_large_listing && self.known(location).is_some()).then(Vec::new);
        self.files.visit_below(location, filter, &mut |entry| {
            match (&mut kept, &entry) {
                (Some(kept), BelowFolder::Object(path, stat)) if kept.len() < MOST_KEPT_OBJECTS => {
                    kept.push((path.clone(), stat.clone()));
                }
                _ => kept = None,
            }
            let flow = visitor(entry);
            if flow.is_break() {
                kept = None;
            }
            flow
        })?;
        if let Some(objects) = kept {
            self.keep(ListedObjects { folder: location.to_owned(), objects, is_complete: true });
        }
        Ok(())
    }

    /// The same for some folders below `location` in an object store. Their paths end with `/`, and none is inside another.
    pub fn visit_folders(&self, location: &str, folders: Vec<String>, visitor: FolderVisitor<'_>) -> io::Result<()> {
        self.files.visit_folders(location, folders, &self.list_below(location, ONE_PAGE)?, visitor)
    }

    /// All bytes of a file that may have been [stated](Places::reading).
    pub fn read_stated(&self, place: &Path) -> io::Result<Vec<u8>> {
        let file = self.open(place)?;
        file.range(0..file.length()).map(Vec::from)
    }

    /// Opens a file, links followed.
    pub fn open(&self, place: &Path) -> io::Result<Opened> {
        match object(place) {
            Some(location) => self.files.open(location),
            None => self.files.open_local(place),
        }
    }

    /// All bytes of a file.
    pub fn read(&self, place: &Path) -> io::Result<Vec<u8>> {
        match object(place) {
            Some(location) => self.files.read(location),
            None => fs::read(place),
        }
    }

    /// What identifies a file, links followed.
    pub fn identity(&self, place: &Path) -> io::Result<Identity> {
        match object(place) {
            Some(location) => self.files.stat_object(location).map(Into::into),
            None => Identity::at(place),
        }
    }

    /// Whether anything is there.
    pub fn exists(&self, place: &Path) -> io::Result<bool> {
        match object(place) {
            Some(location) if is_hdfs(location) => self.files.has_folder(location),
            Some(location) => match self.list_below(location, 1) {
                // An inspection lists a whole page, and a key that it refuses is in the folder all the same.
                Err(error) if is_double_slash(&error) => self.files.has_folder(location),
                found => Ok(!found?.is_empty()),
            },
            None => place.try_exists(),
        }
    }

    /// Whether it is a folder, or a link to one.
    pub fn is_folder(&self, place: &Path) -> io::Result<bool> {
        if object(place).is_some() { self.exists(place) } else { is_local_folder(place) }
    }

    /// The identity of the file at `place`, if there is one and it is no folder.
    pub fn single_file(&self, place: &Path) -> io::Result<Option<Identity>> {
        if self.is_folder(place)? {
            return Ok(None);
        }
        // In a store, an empty object may mark a folder.
        Ok(unless_absent(self.identity(place))?.filter(|identity| identity.bytes > 0 || place.is_file()))
    }

    /// Whether a folder or a file is at `place`.
    pub fn is_present(&self, place: &Path) -> io::Result<bool> {
        Ok(self.is_folder(place)? || self.single_file(place)?.is_some())
    }

    /// Whether `folder` has the folder `name`. A store is not asked again if all of `folder` was just listed.
    pub fn has_subfolder(&self, folder: &Path, name: &str) -> io::Result<bool> {
        let Some(location) = object(folder) else { return may_be_local_folder(&folder.join(name)) };
        if let Some(known) = self.known_completely(location) {
            return Ok(known
                .objects
                .iter()
                .any(|(path, _)| path.split_once('/').is_some_and(|(first, _)| first == name)));
        }
        Self::from(self.files.clone()).exists(&folder.join(name))
    }

    /// The place with links resolved, spelt in one way. Stores have no links.
    ///
    /// # Errors
    /// `NotFound` if nothing is there; `InvalidInput` for a location that goes up.
    pub fn canonical(&self, place: &Path) -> io::Result<PathBuf> {
        let Some(location) = object(place) else { return place.canonicalize() };
        let plain = plain(location)?;
        if self.exists(&plain)? { Ok(plain) } else { Err(io::ErrorKind::NotFound.into()) }
    }

    /// What is in a folder, sorted by name.
    pub fn entries(&self, folder: &Path) -> io::Result<Vec<Entry>> {
        let mut entries = Vec::new();
        if let Some(location) = object(folder) {
            let ListedFolder { objects, mut folders } = self.files.list_folder(location)?;
            folders.sort_unstable();
            // Some tools mark folders by objects of their names.
            let files = objects.into_iter().map(|(name, _)| name).filter(|name| folders.binary_search(name).is_err());
            let files: Vec<(String, bool)> = files.map(|name| (name, false)).collect();
            for (name, is_folder) in files.into_iter().chain(folders.into_iter().map(|name| (name, true))) {
                entries.push(Entry { path: folder.join(&name), name: name.into(), folder: is_folder, link: false });
            }
        } else {
            for entry in fs::read_dir(folder)? {
                let entry = entry?;
                let (path, kind) = (entry.path(), entry.file_type()?);
                let is_folder = kind.is_dir() || (kind.is_symlink() && path.is_dir());
                entries.push(Entry { name: entry.file_name(), path, folder: is_folder, link: kind.is_symlink() });
            }
        }
        entries.sort_unstable_by(|a, b| a.name.cmp(&b.name));
        Ok(entries)
    }

    /// The objects below a folder in a store, `most` at most; none of a folder on a disk.
    pub fn objects_below(&self, folder: &Path, most: usize) -> io::Result<Vec<(PathBuf, Identity)>> {
        let Some(location) = object(folder) else { return Ok(Vec::new()) };
        let found = self.files.list_below(location, most)?;
        let files = found.into_iter().filter(|(path, _)| !path.ends_with('/'));
        Ok(files.map(|(path, stat)| (folder.join(path), stat.into())).collect())
    }

    /// As [`Files::list_folder`], but the partition folders `key=…` may be left out, where that saves requests.
    pub fn list_beside_partitions(&self, location: &str, key: &str) -> io::Result<ListedFolder> {
        if is_hdfs(location) {
            return self.files.list_folder(location);
        }
        self.files.list_beside_partitions(location, key, self.list_below(location, ONE_PAGE)?)
    }
}

fn is_double_slash(error: &io::Error) -> bool {
    StoreRefusal::inside(error).is_some_and(|refusal| refusal.reason == RefusalReason::DoubleSlash)
}

/// `None` if nothing is at the place that was read. No other error means that: a refused or throttled request may hide anything.
pub fn unless_absent<T>(read: io::Result<T>) -> io::Result<Option<T>> {
    use io::ErrorKind::{InvalidFilename, NotADirectory, NotFound};
    match read {
        Err(error) if matches!(error.kind(), NotFound | NotADirectory | InvalidFilename) => Ok(None),
        read => read.map(Some),
    }
}

/// Whether a path of this machine is a folder, or a link to one.
pub fn is_local_folder(path: &Path) -> io::Result<bool> {
    Ok(unless_absent(path.metadata())?.is_some_and(|found| found.is_dir()))
}

/// A link that cannot be followed counts as a folder, so that the caller fails when it reads it.
fn may_be_local_folder(path: &Path) -> io::Result<bool> {
    Ok(path.is_symlink() && !path.exists() || is_local_folder(path)?)
}

/// Refuses a listing that was cut at `most` entries. Hidden files count as entries, so a limit on data files would not notice it.
pub fn complete<T>(found: Vec<T>, most: usize) -> io::Result<Vec<T>> {
    if found.len() < most { Ok(found) } else { Err(too_many_files(most - 1)) }
}

/// The error of a folder that holds more than `limit` files.
pub fn too_many_files(limit: usize) -> io::Error {
    let why =
        format!("it holds more than {limit} files, hidden ones included; merge small files, or migrate it in parts");
    io::Error::new(io::ErrorKind::InvalidInput, why)
}

/// A location in a store, spelt in one way.
pub fn plain(location: &str) -> io::Result<PathBuf> {
    let invalid = |why: &str| io::Error::new(io::ErrorKind::InvalidInput, format!("{location}: {why}"));
    let (root, key) = in_store(location).ok_or_else(|| invalid("it is not a location in a store"))?;
    let goes_up = Path::new(key).components().any(|part| !matches!(part, Component::Normal(_)));
    if goes_up || key.split('/').any(|part| part == ".") {
        return Err(invalid("it has parts such as `..`"));
    }
    Ok(Path::new(&root).join(key))
}

#[cfg(test)]
mod tests;
