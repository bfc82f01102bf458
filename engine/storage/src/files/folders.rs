//! Folders that are durable: each is made, and its entry in the folder above forced to the disk, once.
//!
//! In: paths. Out: folders. Holds: [`Folders`], what is known of them. Not here: the files in them.

use std::collections::{BTreeMap, HashSet};
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard};

use skein_model::data_plane::{Failure, Service};
use skein_model::ids::ConnectionName;
use skein_model::problem::{Code, Problem};

use super::Files;
use crate::threads::lock;

/// Bytes of the paths that are remembered: some thousand folders. Every round adds new ones, so past this all are forgotten,
/// which costs only that they are synced again.
const MAX_KNOWN_BYTES: usize = 512 << 10;

/// The folders that are known to be durable.
#[derive(Debug, Default)]
pub(super) struct Folders {
    known: Mutex<KnownFolders>,
    /// The folders of lakes that have tables. If one is vacant, its disk is not mounted, and a new file would land on the wrong disk.
    in_use: Mutex<BTreeMap<ConnectionName, Vec<PathBuf>>>,
}

/// Fails if one of the folders of a lake with tables is vacant.
fn require_contents(folders: &[PathBuf]) -> Result<(), Failure> {
    let Some(folder) = folders.iter().find(|folder| Files::is_vacant(folder)) else { return Ok(()) };
    let why = format!("{} is missing or empty, although Skein has published tables with it", folder.display());
    let next = "Mount its disk again. If you have removed it on purpose, create it with any file in it";
    Err(Failure::transient(Problem::new(Code::Io, "a folder of the lake is gone", why, next))
        .outage_of(Service::Target))
}

impl Files {
    /// Whether a folder is missing or empty, as a mount point is without its disk. Other errors are left to the calls that use it.
    pub fn is_vacant(folder: &Path) -> bool {
        match fs::read_dir(folder) {
            Ok(mut entries) => entries.next().is_none(),
            Err(error) => error.kind() == io::ErrorKind::NotFound,
        }
    }

    /// Fails if a folder [in use](Files::set_in_use) by a connection is vacant.
    pub fn require_in_use(&self, connection: &ConnectionName) -> Result<(), Failure> {
        require_contents(&self.in_use(connection))
    }

    /// Sets the folders of a connection in which nothing is created while they are vacant.
    pub fn set_in_use(&self, connection: ConnectionName, folders: Vec<PathBuf>) {
        self.folders.in_use().insert(connection, folders);
    }

    /// The folders that were [set](Files::set_in_use) for a connection.
    pub fn in_use(&self, connection: &ConnectionName) -> Vec<PathBuf> {
        self.folders.in_use().get(connection).cloned().unwrap_or_default()
    }
}

#[derive(Debug, Default)]
struct KnownFolders {
    paths: HashSet<PathBuf>,
    bytes: usize,
}

impl Folders {
    /// Makes `folder` and all that are missing above it, durable when it returns.
    pub(super) fn ensure(&self, files: &Files, folder: &Path) -> io::Result<()> {
        match self.make_unknown(files, folder) {
            // Another process has removed a folder above it that was known to exist.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                self.forget();
                self.make_unknown(files, folder)
            }
            other => other,
        }
    }

    fn make_unknown(&self, files: &Files, folder: &Path) -> io::Result<()> {
        let above: Vec<PathBuf> =
            self.in_use().values().flatten().filter(|root| folder.starts_with(root)).cloned().collect();
        require_contents(&above).map_err(io::Error::other)?;
        let unknown: Vec<&Path> = {
            let known = self.known();
            folder.ancestors().take_while(|above| !known.paths.contains(*above)).collect()
        };
        // All are made before the first is forced to the disk: a file system with a journal then writes them at once, and
        // the other calls cost next to nothing. Nothing is held meanwhile: two callers may both force a folder to the
        // disk, but neither relies on one of which nobody has done so.
        let mut made = Vec::with_capacity(unknown.len());
        for folder in unknown.iter().rev() {
            made.push(match fs::create_dir(folder) {
                Ok(()) => true,
                Err(_) if folder.is_dir() => false,
                Err(error) => return Err(error),
            });
        }
        for (folder, created) in unknown.iter().rev().zip(made) {
            let Some(above) = folder.parent() else { continue };
            match files.sync_folder(above) {
                // Folders far above need not be ours to read; those have been there for long.
                Err(error) if !created && error.kind() == io::ErrorKind::PermissionDenied => {}
                other => other?,
            }
        }
        self.remember(unknown);
        Ok(())
    }

    /// Remembers folders that are durable with all above them.
    pub(super) fn remember<'a>(&self, folders: impl IntoIterator<Item = &'a Path>) {
        let mut known = self.known();
        if known.bytes >= MAX_KNOWN_BYTES {
            *known = KnownFolders::default();
        }
        for folder in folders {
            if known.paths.insert(folder.to_owned()) {
                known.bytes += folder.as_os_str().len();
            }
        }
    }

    /// Forgets everything: a folder was removed by somebody else.
    pub(super) fn forget(&self) {
        *self.known() = KnownFolders::default();
    }

    fn in_use(&self) -> MutexGuard<'_, BTreeMap<ConnectionName, Vec<PathBuf>>> {
        lock(&self.in_use)
    }

    fn known(&self) -> MutexGuard<'_, KnownFolders> {
        lock(&self.known)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_folder_is_made_below_a_known_one_that_was_removed() {
        let root = tempfile::tempdir().unwrap();
        let database = root.path().join("db");
        let files = Files::new(Default::default());
        files.make_folder(&database.join("first")).unwrap();
        fs::remove_dir_all(&database).unwrap();
        files.make_folder(&database.join("second")).unwrap();
        assert!(database.join("second").is_dir());
    }

    #[test]
    fn the_folders_of_old_rounds_are_forgotten() {
        let folders = Folders::default();
        let of_round = |round: usize| PathBuf::from(format!("/lake/db/table/data/{round:0200}"));
        (0..10_000).for_each(|round| folders.remember([of_round(round).as_path()]));
        let known = folders.known();
        assert!(known.paths.contains(&of_round(9_999)));
        assert!(known.paths.len() * 200 <= MAX_KNOWN_BYTES, "{} folders", known.paths.len());
    }
}
