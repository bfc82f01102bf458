//! What lies at a place: in folders of this machine and in object stores, looked at in one way.
//!
//! In: places. A place is the absolute path of a file or folder, or a location in a store (`s3://bucket/key`): joining, cutting and
//! comparing paths does the same to both. Out: names, kinds, identities, opened files. Holds: [`Places`].
//! Not here: which places may be looked at (`location`), whole tables (`tree`).

use std::ffi::OsString;
use std::fs;
use std::io;
use std::path::{Component, Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use skein_model::connection::{in_store, is_hdfs, is_object};

use crate::files::{BelowFolder, Files, FolderFilter, FolderVisitor, ListedFolder, Opened, Stat, WantedFile};
use crate::fingerprint::Identity;

/// The ways to look at places: of a machine and of the stores that its connections name.
#[derive(Debug, Clone)]
pub struct Places {
    files: Files,
    /// Present within one inspection: the last folder that was listed.
    listed: Option<Arc<Mutex<Option<ListedObjects>>>>,
}

/// A folder in a store, and the objects below it: all of them, if they are fewer than [`ONE_PAGE`].
type ListedObjects = (String, Vec<(String, Stat)>);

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
        Self { files, listed: None }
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
        Self { files: self.files.keeping_small_downloads(INSPECTED_BYTES), listed: Some(Arc::default()) }
    }

    /// The same places for a caller that will read the footers or headers of these files, in about this order.
    pub fn reading_footers(&self, paths: &[&Path]) -> Self {
        let remote = paths.iter().filter_map(|path| object(path));
        Self { files: self.files.reading(remote.map(WantedFile::footer)), listed: self.listed.clone() }
    }

    /// As [`Files::list_below`].
    pub fn list_below(&self, location: &str, most: usize) -> io::Result<Vec<(String, Stat)>> {
        let Some(listed) = &self.listed else { return self.files.list_below(location, most) };
        let mut listed = listed.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((folder, found)) = &*listed
            && folder == location
            && (found.len() < ONE_PAGE || most <= ONE_PAGE)
        {
            return Ok(found.iter().take(most).cloned().collect());
        }
        let mut found = self.files.list_below(location, most.max(ONE_PAGE))?;
        *listed = Some((location.to_owned(), found.iter().take(ONE_PAGE).cloned().collect()));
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
        let known = self.listed.as_ref().and_then(|listed| {
            let listed = listed.lock().unwrap_or_else(PoisonError::into_inner);
            let (folder, found) = listed.as_ref()?;
            (folder == location && found.len() < ONE_PAGE).then(|| found.clone())
        });
        let Some(known) = known else { return self.files.visit_below(location, filter, visitor) };
        for (path, stat) in known {
            if visitor(BelowFolder::Object(path, stat)).is_break() {
                break;
            }
        }
        Ok(())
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
            Some(location) => Ok(!self.list_below(location, 1)?.is_empty()),
            None => place.try_exists(),
        }
    }

    /// Whether it is a folder, or a link to one. What cannot be looked at is none.
    pub fn is_folder(&self, place: &Path) -> bool {
        if object(place).is_some() { self.exists(place).unwrap_or(false) } else { place.is_dir() }
    }

    /// The identity of the file at `place`, unless that is a folder or cannot be read.
    pub fn single_file(&self, place: &Path) -> Option<Identity> {
        if self.is_folder(place) {
            return None;
        }
        // In a store, an empty object may mark a folder.
        self.identity(place).ok().filter(|identity| identity.bytes > 0 || place.is_file())
    }

    /// Whether `folder` has the folder `name`. A store is not asked again if all of `folder` was just listed.
    pub fn has_subfolder(&self, folder: &Path, name: &str) -> io::Result<bool> {
        let Some(location) = object(folder) else { return Ok(folder.join(name).is_dir()) };
        if let Some(listed) = &self.listed
            && let Some((known, found)) = &*listed.lock().unwrap_or_else(PoisonError::into_inner)
            && known == location
            && found.len() < ONE_PAGE
        {
            return Ok(found.iter().any(|(path, _)| path.split_once('/').is_some_and(|(first, _)| first == name)));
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

    /// As [`Files::list_folder`].
    pub fn list_folder(&self, location: &str) -> io::Result<ListedFolder> {
        self.files.list_folder(location)
    }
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
mod tests {
    use super::*;

    #[test]
    fn a_listing_that_reached_its_limit_is_refused_instead_of_taken_for_whole() {
        assert_eq!(complete(vec!["_SUCCESS", "a"], 3).unwrap().len(), 2);
        assert!(complete(vec!["_SUCCESS", "a", "b"], 3).unwrap_err().to_string().contains("more than 2 files"));
    }

    #[test]
    fn locations_in_stores_are_joined_cut_and_compared_as_paths_are() {
        let table = plain("s3a://lake/w/t/").unwrap();
        assert_eq!(table, Path::new("s3://lake/w/t"));
        let file = table.join("dt=2024-01-01 10%3A00/f");
        assert_eq!(file.to_str(), Some("s3://lake/w/t/dt=2024-01-01 10%3A00/f"));
        assert!(file.starts_with("s3://lake/w") && !file.starts_with("s3://lak"));
        assert_eq!(file.strip_prefix(&table).unwrap().to_str(), Some("dt=2024-01-01 10%3A00/f"));
        assert_eq!(table.parent(), Some(Path::new("s3://lake/w")));
        assert_eq!(plain("s3://lake/w/../x").unwrap_err().kind(), io::ErrorKind::InvalidInput);
        assert_eq!(plain("s3://lake/./x").unwrap_err().kind(), io::ErrorKind::InvalidInput);
        assert_eq!(place_of("s3://lake/t", "s3://other/f"), Path::new("s3://other/f"));
        assert_eq!(place_of("/t", "n=1/f"), Path::new("/t/n=1/f"));
    }
}
