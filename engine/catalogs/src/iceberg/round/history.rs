//! Finds the data files that a commit of another writer has removed, as far as the table's history still tells.

use std::collections::{BTreeMap, BTreeSet};

use iceberg::spec::{ManifestContentType, ManifestStatus, Operation, SnapshotRef, TableMetadata};
use skein_engine_storage::files::Files;
use skein_model::data_plane::{Class, Failure};

use crate::iceberg::table::{entries_of, manifests_of, metadata_at, spelt};

/// The commits of a table.
pub(super) struct History<'a> {
    files: &'a Files,
    metadata: &'a TableMetadata,
    /// The snapshots of the earlier metadata files that were read. `None` for one that is deleted.
    earlier: BTreeMap<&'a str, Option<BTreeSet<i64>>>,
}

impl<'a> History<'a> {
    pub(super) fn new(files: &'a Files, metadata: &'a TableMetadata) -> Self {
        Self { files, metadata, earlier: BTreeMap::new() }
    }

    /// The data files that left the table in the commit that made a snapshot. Empty if that is expired, or a compaction.
    pub(super) fn removed_with(&mut self, snapshot: i64) -> Result<BTreeSet<String>, Failure> {
        let snapshot = self.metadata.snapshot_by_id(snapshot);
        let Some(snapshot) = snapshot.filter(|one| one.summary().operation != Operation::Replace) else {
            return Ok(BTreeSet::new());
        };
        let mut removed = self.removed_by(snapshot)?;
        // pyiceberg commits an update as a snapshot that deletes and one that appends.
        let mut parent = self.deleting_parent(snapshot);
        while let Some(one) = parent {
            if !self.is_same_commit(one.snapshot_id(), snapshot.snapshot_id())? {
                break;
            }
            removed.append(&mut self.removed_by(one)?);
            parent = self.deleting_parent(one);
        }
        Ok(removed)
    }

    fn deleting_parent(&self, snapshot: &SnapshotRef) -> Option<&'a SnapshotRef> {
        let parent = self.metadata.snapshot_by_id(snapshot.parent_snapshot_id()?)?;
        matches!(parent.summary().operation, Operation::Delete | Operation::Overwrite).then_some(parent)
    }

    /// Whether the last metadata file without `child` is known to lack `ancestor` too.
    fn is_same_commit(&mut self, ancestor: i64, child: i64) -> Result<bool, Failure> {
        for entry in self.metadata.metadata_log().iter().rev() {
            let location = entry.metadata_file.as_str();
            if !self.earlier.contains_key(location) {
                let snapshots = match metadata_at(self.files, location) {
                    Ok(metadata) => Some(metadata.snapshots().map(|snapshot| snapshot.snapshot_id()).collect()),
                    Err(failure) if failure.class == Class::Permanent => None,
                    Err(failure) => return Err(failure),
                };
                self.earlier.insert(location, snapshots);
            }
            match &self.earlier[location] {
                Some(snapshots) if snapshots.contains(&child) => {}
                Some(snapshots) => return Ok(!snapshots.contains(&ancestor)),
                None => break,
            }
        }
        Ok(false)
    }

    fn removed_by(&self, snapshot: &SnapshotRef) -> Result<BTreeSet<String>, Failure> {
        let mut removed = BTreeSet::new();
        if snapshot.summary().operation == Operation::Append {
            return Ok(removed);
        }
        let id = snapshot.snapshot_id();
        for manifest in manifests_of(self.files, self.metadata, Some(id))? {
            let may_remove = manifest.content == ManifestContentType::Data && manifest.has_deleted_files();
            if manifest.added_snapshot_id == id && may_remove {
                let entries = entries_of(self.files, self.metadata, &manifest)?;
                let deleted = entries.iter().filter(|entry| entry.status() == ManifestStatus::Deleted);
                removed.extend(deleted.map(|entry| spelt(self.files, entry.file_path())));
            }
        }
        Ok(removed)
    }
}
