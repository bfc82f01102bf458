//! The identity of the storage and the catalog that one host finds behind a connection.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The storage and the catalog that one host finds behind a connection.
///
/// Hosts that share them can know different things about them, so two hosts are compared with [`Self::conflict`] and not with `==`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StorageIdentity {
    /// Local folders and catalog files, by their configured path.
    pub paths: BTreeMap<String, PathIdentity>,
    /// Values that identify stores and catalogs, by a name for people. None is secret.
    pub services: BTreeMap<String, String>,
}

/// The files along a local path.
///
/// Two hosts are compared at the deepest level that exists on both. If one saw `/mnt/lake` and the other looked before it was
/// created, they must agree on `/mnt`. If both saw `/mnt/lake`, then `/mnt` may be a folder of each host's own.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PathIdentity {
    /// One entry for each level that exists, from `/` down. `None` where hosts that share the data could find different ids.
    pub levels: Vec<Option<InodeId>>,
    /// Whether the path is missing or empty, and is only read. Two such paths have the same data.
    pub is_unused: bool,
}

/// Tells a file or folder from its copies. It has no device number, because each host numbers its mounts itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct InodeId {
    /// The inode number, which NFS and bind mounts preserve.
    pub inode: u64,
    /// The creation time in seconds since 1970, if the file system reports it. The roots of two disks have the same inode number.
    pub created: Option<u64>,
}

impl StorageIdentity {
    /// The first path or service at which the two hosts are known to see different data.
    #[must_use]
    pub fn conflict(&self, other: &Self) -> Option<&str> {
        for (path, own) in &self.paths {
            if other.paths.get(path).is_some_and(|theirs| own.conflicts_with(theirs)) {
                return Some(path);
            }
        }
        for (service, own) in &self.services {
            if other.services.get(service).is_some_and(|theirs| own != theirs) {
                return Some(service);
            }
        }
        None
    }

    /// How much is known. It grows when the first write creates a lake's folder or its catalog file.
    #[must_use]
    pub fn detail(&self) -> usize {
        self.paths.values().map(PathIdentity::detail).sum::<usize>() + self.services.len()
    }
}

impl PathIdentity {
    fn detail(&self) -> usize {
        let has_id = matches!(self.levels.last(), Some(Some(_)));
        self.levels.len() + usize::from(has_id) + usize::from(!self.is_unused)
    }

    fn conflicts_with(&self, other: &Self) -> bool {
        if self.is_unused && other.is_unused {
            return false;
        }
        let Some((Some(own), Some(theirs))) = self.levels.iter().zip(&other.levels).next_back() else { return false };
        own.inode != theirs.inode || own.created.zip(theirs.created).is_some_and(|(own, theirs)| own != theirs)
    }
}
