//! The parts of a walk for tables that no Hive has laid out: a single file, documents, and partition folders without a key.

use skein_engine_formats::schema::partitions::{self, KeyValue};
use skein_engine_storage::fingerprint::Identity;
use skein_model::note::ListingNote;

use super::{Partitions, Walk};
use crate::location::names::{is_document, is_value};

impl Walk<'_> {
    /// The identity of the table's location, if that is a file.
    pub(super) fn single_file(&self) -> Option<Identity> {
        self.subfolders.folder_columns.as_ref()?;
        self.roots.places().single_file(self.root)
    }

    pub(super) fn is_document(&self, name: &str) -> bool {
        self.subfolders.folder_columns.is_some() && is_document(name)
    }

    /// The partition column and value of a folder that is `depth` partition folders below the table's.
    pub(super) fn level(&self, name: &str, depth: usize) -> Option<Result<KeyValue, String>> {
        partitions::key_value(name)
            .or_else(|| partitions::key_value(&format!("{}={name}", self.implied_key(name, depth)?)))
    }

    /// The column of a folder whose name is only a value. Writers leave such a column out of the files.
    pub(super) fn implied_key(&self, name: &str, depth: usize) -> Option<String> {
        let named = self.subfolders.folder_columns.as_ref()?;
        if self.subfolders.all || name.starts_with('_') || name.contains('=') {
            return None;
        }
        let is_first = || depth == 0 && is_value(name) && !self.is_of_union(&self.root.join(name), name, &[]);
        let is_implied = (is_value(name) && self.listing.keys.first() == Some(&unnamed_key(0))) || is_first();
        let key = named.get(depth).cloned().or_else(|| is_implied.then(|| unnamed_key(depth)))?;
        (matches!(self.partitions, Partitions::FromFolders) || self.listing.keys.get(depth) == Some(&key))
            .then_some(key)
    }

    pub(super) fn note_free_layout(&mut self) {
        if self.subfolders.folder_columns.is_some() && self.listing.keys.first() == Some(&unnamed_key(0)) {
            self.findings.note(ListingNote::UnnamedFolderColumns { columns: self.listing.keys.clone() });
        }
    }
}

fn unnamed_key(depth: usize) -> String {
    format!("dir{depth}")
}
