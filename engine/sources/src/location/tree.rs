//! Everything below a table's folder. A store is asked once for all of it, so that a table with 100,000 partitions costs a
//! hundred requests and not 100,000.
//!
//! In: a folder, a store's listing. Out: names, kinds. Holds: [`Tree`]. Not here: what a name means to a table (`listing`).

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::{fs, io};

use skein_engine_storage::files::{BelowFolder, FolderFilter};
use skein_engine_storage::fingerprint::Identity;
use skein_engine_storage::places::{Places, is_local_folder, object, too_many_files};
use skein_model::problem::Problem;

pub(crate) use super::store_tree::FOLDER_MARK;
use super::store_tree::StoreTree;
use super::{OrUnreadable, Roots, forbidden, unreadable};

/// The places below a folder.
#[derive(Debug)]
pub(crate) enum Tree {
    /// Of this machine, looked at when they are asked for.
    Disk,
    /// Of a store, listed in advance.
    Store(StoreTree),
}

/// What stands at a place.
#[derive(Debug)]
pub(crate) enum Kind {
    /// A folder.
    Folder,
    /// A file.
    File(Identity),
    /// Neither.
    Other,
}

impl Tree {
    /// A table's folder, without what is below the folders in it. The partition folders `key=…` may be missing.
    pub(crate) fn list_shallow(places: &Places, folder: &Path, key: &str, most: usize) -> io::Result<Self> {
        let Some(location) = object(folder) else { return Ok(Self::Disk) };
        let mut store = StoreTree::new(location, most);
        store.add_shallow(places.list_beside_partitions(location, key)?);
        Ok(Self::Store(store))
    }

    /// A table's folder with up to `most` objects below it. Folders that `filter` does not want may stay unlisted.
    pub(crate) fn list(
        places: &Places,
        folder: &Path,
        most: usize,
        filter: Option<FolderFilter<'_>>,
    ) -> io::Result<Self> {
        let Some(location) = object(folder) else { return Ok(Self::Disk) };
        let mut store = StoreTree::new(location, most);
        store.load(places, folder, filter)?;
        Ok(Self::Store(store))
    }

    /// Lists folders below `root` in an object store together. Their paths end with `/`, and none is inside another.
    /// Returns the trees of those that hold something.
    pub(crate) fn list_each(
        places: &Places,
        root: &Path,
        folders: &[String],
        most: usize,
    ) -> io::Result<BTreeMap<PathBuf, Self>> {
        let mut trees: BTreeMap<&str, Option<StoreTree>> =
            folders.iter().map(|folder| (folder.as_str(), None)).collect();
        let mut objects = 0;
        places.visit_folders(&root.to_string_lossy(), folders.to_vec(), &mut |entry| {
            let BelowFolder::Object(path, stat) = entry else { unreachable!("the listing has no filter") };
            for (slash, _) in path.match_indices('/') {
                let (folder, below) = path.split_at(slash + 1);
                if let Some(tree) = trees.get_mut(folder) {
                    let tree = tree.get_or_insert_with(|| StoreTree::new(&root.join(folder).to_string_lossy(), most));
                    tree.add(below, stat.into());
                    break;
                }
            }
            objects += 1;
            if objects > most { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        })?;
        if objects > most {
            return Err(too_many_files(most));
        }
        Ok(trees.into_iter().filter_map(|(folder, tree)| Some((root.join(folder), Self::Store(tree?)))).collect())
    }

    /// Takes the objects that are named like manifests, side files or commit markers, sorted and with their lengths.
    pub(crate) fn take_side_files(&mut self) -> Vec<(PathBuf, u64)> {
        let Self::Store(store) = self else { return Vec::new() };
        store.side_files.sort_unstable();
        std::mem::take(&mut store.side_files)
    }

    /// Lists a folder now if it was left out or released.
    pub(crate) fn open(&mut self, places: &Places, folder: &Path) -> io::Result<()> {
        match self {
            Self::Store(store) if store.is_unlisted(folder) => store.load(places, folder, None),
            _ => Ok(()),
        }
    }

    /// Frees the memory of a folder that a walk has left.
    pub(crate) fn release(&mut self, folder: &Path) {
        if let Self::Store(store) = self {
            store.release(folder);
        }
    }

    /// When a file, a folder or a folder's mark was last modified, nanoseconds since 1970; 0 for a folder without a mark.
    pub(crate) fn modified_nanos(&self, place: &Path) -> io::Result<u64> {
        match self {
            Self::Disk => Ok(Identity::at(place)?.modified_nanos),
            Self::Store(store) => Ok(store.marked_at(place)),
        }
    }

    /// Whether the store need not be asked what is at `place`.
    pub(crate) fn covers(&self, place: &Path) -> bool {
        matches!(self, Self::Store(store) if !store.is_shallow && store.covers(place))
    }

    /// The names in a folder, sorted.
    pub(crate) fn names(&self, folder: &Path) -> io::Result<Vec<OsString>> {
        let mut names: Vec<OsString> = match self {
            Self::Disk => fs::read_dir(folder)?.map(|entry| Ok(entry?.file_name())).collect::<io::Result<_>>()?,
            Self::Store(store) => store.names(folder)?.into_iter().map(OsString::from).collect(),
        };
        names.sort_unstable();
        names.dedup();
        Ok(names)
    }

    /// Whether there is a folder at `place`, or a link to one. A path that cannot be examined counts as one, so that the caller
    /// fails when it reads it.
    pub(crate) fn is_folder(&self, place: &Path) -> bool {
        match self {
            Self::Disk => is_local_folder(place).unwrap_or(true),
            Self::Store(store) => store.is_folder(place),
        }
    }

    /// What stands at `place`; a link must lead to a place under the roots.
    pub(crate) fn look(&self, place: &Path, roots: &Roots) -> Result<Kind, Problem> {
        let Self::Store(store) = self else {
            let mut metadata = place.symlink_metadata().or_unreadable(place)?;
            if metadata.is_symlink() {
                let target = place.canonicalize().or_unreadable(place)?;
                if !roots.hold(&target) {
                    return Err(forbidden(place));
                }
                metadata = target.metadata().or_unreadable(place)?;
            }
            return Ok(match () {
                () if metadata.is_dir() => Kind::Folder,
                () if metadata.is_file() => Kind::File(Identity::of(&metadata)),
                () => Kind::Other,
            });
        };
        match (store.is_folder(place), store.object(place)) {
            // An object of a folder's name that has bytes: whether it is data or not, nobody can know.
            (true, Some(identity)) if identity.bytes > 0 => Ok(Kind::Other),
            (true, _) => Ok(Kind::Folder),
            (false, Some(identity)) => Ok(Kind::File(identity)),
            (false, None) => Err(unreadable(place, &io::ErrorKind::NotFound.into())),
        }
    }

    /// A place with links resolved, as well as that is known.
    pub(crate) fn real(&self, place: PathBuf) -> PathBuf {
        match self {
            Self::Disk => place.canonicalize().unwrap_or(place),
            Self::Store(_) => place,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tree(objects: &[(&str, u64)]) -> Tree {
        let mut store = StoreTree::new("s3://b/t", usize::MAX);
        for (path, bytes) in objects {
            store.add(path, Identity { bytes: *bytes, modified_nanos: 1, version: "v".to_owned() });
        }
        Tree::Store(store)
    }

    fn names(tree: &Tree, folder: &str) -> Vec<String> {
        tree.names(Path::new(folder)).unwrap().into_iter().map(|name| name.into_string().unwrap()).collect()
    }

    #[test]
    fn folders_are_what_lies_before_a_slash_whatever_sorts_between() {
        let tree = tree(&[("n=1/a", 1), ("n=1/b/c", 1), ("n=1!/a", 1), ("n=1", 1), ("n=10/a", 1), ("f", 1)]);
        assert_eq!(names(&tree, "s3://b/t"), ["f", "n=1", "n=1!", "n=10"]);
        assert_eq!(names(&tree, "s3://b/t/n=1"), ["a", "b"]);
        assert!(tree.is_folder(Path::new("s3://b/t/n=10")) && !tree.is_folder(Path::new("s3://b/t/f")));
        let roots = Roots::under(&["s3://b".to_owned()], &Places::local());
        let look = |place: &str| tree.look(Path::new(place), &roots);
        assert!(matches!(look("s3://b/t/f"), Ok(Kind::File(_))));
        assert!(matches!(look("s3://b/t/n=1"), Ok(Kind::Other)), "an object with bytes stands at a folder's name");
        assert!(matches!(look("s3://b/t/n=10"), Ok(Kind::Folder)));
        assert!(look("s3://b/t/gone").is_err());
    }

    #[test]
    fn objects_without_a_byte_that_are_named_as_folders_mark_them() {
        let tree =
            tree(&[("n=1", 0), ("n=1/a", 1), ("n=2", 0), ("n=3_$folder$", 0), ("sub", 0), ("sub/x", 1), ("part-0", 0)]);
        assert_eq!(names(&tree, "s3://b/t"), ["n=1", "n=2", "n=3", "part-0", "sub"]);
        for folder in ["n=1", "n=2", "n=3", "sub"] {
            assert!(tree.is_folder(&Path::new("s3://b/t").join(folder)), "{folder}");
        }
        assert_eq!(names(&tree, "s3://b/t/n=2"), Vec::<String>::new());
        assert_eq!(names(&tree, "s3://b/t/n=1"), ["a"]);
    }
}
