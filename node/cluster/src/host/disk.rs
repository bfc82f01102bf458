//! The trait for the storage under the ledger.

use std::fmt::Debug;
use std::io;
use std::time::Duration;

use redb::StorageBackend;
use serde::{Deserialize, Serialize};

/// Tells a file from its copies. It has no device number, because a reboot can change that.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct FileIdentity {
    /// The inode number. A new file can get that of a deleted one.
    pub inode: u64,
    /// The creation time since the Unix epoch, if the system reports it.
    pub created: Option<Duration>,
}

impl FileIdentity {
    /// Whether the two are known to be different files.
    pub(crate) fn differs_from(self, other: Self) -> bool {
        self.inode != other.inode || self.created.zip(other.created).is_some_and(|(own, other)| own != other)
    }
}

/// Where the ledger's database lives. Calls block.
pub trait LedgerDisk: Debug + Send + Sync + 'static {
    /// Opens the storage called `name`; nothing if there is none.
    ///
    /// # Errors
    /// When the name is not a plain name, or the storage exists and cannot be opened.
    fn open(&self, name: &str) -> io::Result<Option<Box<dyn StorageBackend>>>;

    /// Creates storage called `name`, empty, in place of any that has that name.
    ///
    /// # Errors
    /// When the name is not a plain name, or the storage cannot be created.
    fn create(&self, name: &str) -> io::Result<Box<dyn StorageBackend>>;

    /// Gives the storage `from` the name `to`, in one step, durable when this returns: what is under `to` after a
    /// crash is complete. A crash before may leave it under `from`.
    ///
    /// # Errors
    /// When it cannot be renamed.
    fn rename(&self, from: &str, to: &str) -> io::Result<()>;

    /// The identity of the file behind the storage `name`.
    ///
    /// # Errors
    /// When there is no such storage, or it cannot be examined.
    fn identity(&self, name: &str) -> io::Result<FileIdentity>;
}
