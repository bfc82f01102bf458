//! The objects below one folder of a store, by folder, and encoded so that millions fit into memory.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::ops::{Bound, ControlFlow, Range};
use std::path::{Path, PathBuf};

use skein_engine_storage::files::{BelowFolder, FolderFilter, ListedFolder};
use skein_engine_storage::fingerprint::Identity;
use skein_engine_storage::places::{Places, too_many_files};
use skein_model::source::SourceFiles;

use super::side_files::{COMMITTED, SideFile};

/// What Hadoop's older connectors append to a folder's name to mark it.
pub(crate) const FOLDER_MARK: &str = "_$folder$";
/// Objects that are freed together.
const SEGMENT_OBJECTS: usize = 1024;

/// Paths start at the root. Those of folders end with `/`, except for the root's, which is empty.
#[derive(Debug)]
pub(crate) struct StoreTree {
    root: String,
    most_objects: usize,
    /// Whether only the entries of the root were listed.
    pub(super) is_shallow: bool,
    /// Each folder, and all those around it.
    folders: BTreeMap<Box<str>, StoreFolder>,
    /// The objects in the order in which they came, under their names.
    segments: Vec<ObjectSegment>,
    objects: usize,
    /// The objects that are named like manifests, side files or commit markers, with their lengths.
    pub(super) side_files: Vec<(PathBuf, u64)>,
    /// The objects of the folder that was read last, and of those around it, to which a walk returns.
    decoded: RefCell<Vec<(String, BTreeMap<String, Identity>)>>,
}

#[derive(Debug, Default)]
struct StoreFolder {
    /// Positions of the objects directly in it. No range crosses the border of a segment.
    objects: Vec<Range<usize>>,
    /// The modification time of the object that marks it, nanoseconds since 1970.
    marked_at: u64,
    /// Whether nothing is known of its contents.
    is_unlisted: bool,
}

#[derive(Debug, Default)]
struct ObjectSegment {
    objects: SourceFiles,
    released: usize,
}

/// The folder of a path, and the name in it.
fn split(path: &str) -> (&str, &str) {
    path.split_at(path.rfind('/').map_or(0, |slash| slash + 1))
}

fn as_folder(path: &str) -> String {
    if path.is_empty() { String::new() } else { format!("{path}/") }
}

impl StoreTree {
    /// An empty folder, below which `most_objects` may be listed.
    pub(super) fn new(root: &str, most_objects: usize) -> Self {
        Self {
            root: root.trim_end_matches('/').to_owned(),
            most_objects,
            is_shallow: false,
            folders: BTreeMap::from([(Box::default(), StoreFolder::default())]),
            segments: Vec::new(),
            objects: 0,
            side_files: Vec::new(),
            decoded: RefCell::default(),
        }
    }

    /// Takes the entries of the root, whose folders stay unlisted.
    pub(super) fn add_shallow(&mut self, listed: ListedFolder) {
        self.is_shallow = true;
        for (name, stat) in listed.objects {
            self.add_file(&name, stat.into());
        }
        for name in listed.folders {
            self.folder_mut(&as_folder(&name)).is_unlisted = true;
        }
    }

    /// Lists the folder at `place`, of which nothing is known yet.
    pub(super) fn load(&mut self, places: &Places, place: &Path, filter: Option<FolderFilter<'_>>) -> io::Result<()> {
        let folder = as_folder(self.path_of(place).ok_or(io::ErrorKind::NotFound)?);
        let mut entries = 0;
        places.visit_below(&place.to_string_lossy(), filter, &mut |entry| {
            match entry {
                BelowFolder::Object(path, stat) => self.add(&format!("{folder}{path}"), stat.into()),
                BelowFolder::UnlistedFolder(path) => self.folder_mut(&format!("{folder}{path}/")).is_unlisted = true,
            }
            entries += 1;
            if entries > self.most_objects { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        })?;
        if entries > self.most_objects {
            return Err(too_many_files(self.most_objects));
        }
        self.folder_mut(&folder).is_unlisted = false;
        self.decoded.get_mut().clear();
        Ok(())
    }

    /// Adds an object. One without a byte that is named as a folder marks that folder.
    pub(super) fn add(&mut self, path: &str, identity: Identity) {
        let marked = path.strip_suffix('/').or_else(|| path.strip_suffix(FOLDER_MARK));
        match marked.or_else(|| split(path).1.contains('=').then_some(path)) {
            Some(folder) if identity.bytes == 0 => {
                self.folder_mut(&as_folder(folder.trim_end_matches('/'))).marked_at = identity.modified_nanos;
            }
            _ => self.add_file(path, identity),
        }
    }

    fn add_file(&mut self, path: &str, identity: Identity) {
        let (folder, name) = split(path);
        if identity.bytes > 0 && (SideFile::may_be_named(name) || name.starts_with(COMMITTED)) {
            self.side_files.push((Path::new(&self.root).join(path), identity.bytes));
        }
        let position = self.objects;
        self.objects += 1;
        let starts_segment = position.is_multiple_of(SEGMENT_OBJECTS);
        if starts_segment {
            if let Some(full) = self.segments.last_mut() {
                full.objects.shrink_to_fit();
            }
            self.segments.push(ObjectSegment::default());
        }
        self.segments[position / SEGMENT_OBJECTS].objects.push(identity.into_file(name.to_owned(), Vec::new()));
        let ranges = &mut self.folder_mut(folder).objects;
        match ranges.last_mut() {
            Some(last) if last.end == position && !starts_segment => last.end += 1,
            _ => {
                // Most folders never get a second range.
                ranges.reserve_exact(1);
                ranges.push(position..position + 1);
            }
        }
    }

    fn folder_mut(&mut self, folder: &str) -> &mut StoreFolder {
        if !self.folders.contains_key(folder) {
            for (slash, _) in folder.match_indices('/') {
                self.folders.entry(folder[..=slash].into()).or_default();
            }
        }
        self.folders.get_mut(folder).expect("it was just added")
    }

    /// Frees the objects of a folder without subfolders, which is unlisted from then on. A small tree keeps them.
    pub(super) fn release(&mut self, place: &Path) {
        let Some(folder) = self.path_of(place).map(as_folder) else { return };
        if self.segments.len() < 2 || !self.subfolders(&folder).is_empty() {
            return;
        }
        let Some(folder) = self.folders.get_mut(folder.as_str()) else { return };
        folder.is_unlisted = true;
        for range in std::mem::take(&mut folder.objects) {
            let segment = &mut self.segments[range.start / SEGMENT_OBJECTS];
            segment.released += range.len();
            if segment.released == SEGMENT_OBJECTS {
                segment.objects.clear();
            }
        }
    }

    fn path_of<'a>(&self, place: &'a Path) -> Option<&'a str> {
        let rest = place.to_str()?.trim_end_matches('/').strip_prefix(&self.root)?;
        if rest.is_empty() { Some(rest) } else { rest.strip_prefix('/') }
    }

    fn folder(&self, place: &Path) -> Option<&StoreFolder> {
        self.folders.get(as_folder(self.path_of(place)?).as_str())
    }

    pub(super) fn is_folder(&self, place: &Path) -> bool {
        self.folder(place).is_some()
    }

    pub(super) fn is_unlisted(&self, place: &Path) -> bool {
        self.folder(place).is_some_and(|folder| folder.is_unlisted)
    }

    /// Whether `place` is below the root, and neither an unlisted folder nor in one.
    pub(super) fn covers(&self, place: &Path) -> bool {
        self.path_of(place).is_some() && !place.ancestors().any(|folder| self.is_unlisted(folder))
    }

    /// When the mark of a folder was written; 0 if it has none.
    pub(super) fn marked_at(&self, place: &Path) -> u64 {
        let of_folder = || self.folder(place).map_or(0, |folder| folder.marked_at);
        self.object(place).map_or_else(of_folder, |mark| mark.modified_nanos)
    }

    pub(super) fn object(&self, place: &Path) -> Option<Identity> {
        let (folder, name) = split(self.path_of(place)?);
        self.with_objects(folder, |objects| objects.get(name).cloned())
    }

    /// The names in a folder, in any order. Fails for an unlisted folder, which must not pass for an empty one.
    pub(super) fn names(&self, place: &Path) -> io::Result<Vec<String>> {
        let folder = match self.path_of(place) {
            Some(path) if self.covers(place) => as_folder(path),
            _ => return Err(io::Error::other("it was not listed")),
        };
        let mut names = self.subfolders(&folder);
        self.with_objects(&folder, |objects| names.extend(objects.keys().cloned()));
        Ok(names)
    }

    fn subfolders(&self, folder: &str) -> Vec<String> {
        let mut names = Vec::new();
        let mut after = folder.to_owned();
        while let Some((next, _)) = self.folders.range::<str, _>((Bound::Excluded(&*after), Bound::Unbounded)).next()
            && let Some((name, _)) = next.strip_prefix(folder).and_then(|rest| rest.split_once('/'))
        {
            // `0` is the character after `/`, so everything below the subfolder is skipped.
            after = format!("{folder}{name}0");
            names.push(name.to_owned());
        }
        names
    }

    fn with_objects<T>(&self, folder: &str, read: impl FnOnce(&BTreeMap<String, Identity>) -> T) -> T {
        let mut decoded = self.decoded.borrow_mut();
        decoded.retain(|(known, _)| folder.starts_with(known));
        if decoded.last().is_none_or(|(known, _)| known != folder) {
            let ranges = self.folders.get(folder).into_iter().flat_map(|folder| &folder.objects);
            let files = ranges.flat_map(|range| {
                let start = range.start % SEGMENT_OBJECTS;
                self.segments[range.start / SEGMENT_OBJECTS].objects.range(start..start + range.len())
            });
            let objects = files.map(|file| (file.path.clone(), Identity::planned(&file)));
            decoded.push((folder.to_owned(), objects.collect()));
        }
        read(&decoded[decoded.len() - 1].1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_released_folder_frees_its_objects_and_never_passes_for_empty() {
        let mut tree = StoreTree::new("s3://b/t", usize::MAX);
        for number in 0..3_000 {
            let identity = Identity { bytes: number + 1, modified_nanos: 1, version: "v".to_owned() };
            tree.add(&format!("n={}/f{number}", number / 700), identity);
        }
        for place in ["s3://b/t", "s3://b/t/n=0", "s3://b/t/n=1"] {
            tree.release(Path::new(place));
        }
        assert!(tree.segments[0].objects.is_empty());
        assert!(tree.names(Path::new("s3://b/t/n=1")).is_err() && !tree.covers(Path::new("s3://b/t/n=1/below")));
        assert_eq!(tree.names(Path::new("s3://b/t")).unwrap().len(), 5);
        assert_eq!(tree.names(Path::new("s3://b/t/n=2")).unwrap().len(), 700);
        assert_eq!(tree.object(Path::new("s3://b/t/n=2/f2099")).unwrap().bytes, 2_100);
    }
}
