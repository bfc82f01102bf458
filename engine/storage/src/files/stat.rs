//! What tells whether an object is still the one that it was.
//!
//! In: a store's answers. Out: [`Stat`]. Not here: files of this machine.

use std::ops::ControlFlow;

use object_store::ObjectMeta;

/// An entry of a recursive listing, by its path from the listed folder.
#[derive(Debug)]
pub enum BelowFolder {
    /// An object. HDFS also has empty folders, whose paths end with `/`.
    Object(String, Stat),
    /// A folder that exists, and that the [`FolderFilter`] does not want.
    UnlistedFolder(String),
}

/// Whether the caller needs the contents of the folder with this path. It may get them anyway, where that saves requests.
pub type FolderFilter<'a> = &'a dyn Fn(&str) -> bool;

/// Takes the entries of a listing, and may end it.
pub type FolderVisitor<'a> = &'a mut dyn FnMut(BelowFolder) -> ControlFlow<()>;

/// Length, time and version of an object.
#[derive(Debug, Clone, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Stat {
    /// Length in bytes.
    pub bytes: u64,
    /// Time of last modification, nanoseconds since 1970, in object stores in whole seconds: they tell parts of a second when they list objects and
    /// leave them out when they are asked for one.
    pub modified_nanos: u64,
    /// Its entity tag, which every object store has; empty on HDFS.
    pub version: String,
}

impl Stat {
    /// Whether other bytes always have another version. A weak entity tag does not promise that.
    #[must_use]
    pub fn has_dependable_version(&self) -> bool {
        skein_model::source::is_strong_tag(&self.version)
    }

    pub(super) fn of(meta: &ObjectMeta) -> Self {
        let seconds = u64::try_from(meta.last_modified.timestamp()).unwrap_or(0);
        let version = meta.e_tag.clone().unwrap_or_default();
        Self { bytes: meta.size, modified_nanos: seconds.saturating_mul(1_000_000_000), version }
    }
}
