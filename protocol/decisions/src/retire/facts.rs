//! The facts about one table that was handed over, and which files of its source they account for.

use std::collections::BTreeSet;

use skein_model::ids::{TableName, TableUuid};
use skein_model::omission::{is_known_marker, is_streaming_log_file};
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_model::round::{
    FileId, LiveTable, LocationKey, Output, SourceContents, SourceEntry, SourceFolder, SourceListing, StoredFile,
    TargetFile,
};
use skein_model::source::{DescribedBy, SourceFile};
use skein_model::transactional::Folder;

use super::{files, listed};
use crate::index::TableIndex;

const STREAMING_LOG: &str = "_spark_metadata/";

/// Whether the entry of a source can be set aside by giving it its [backup name](skein_model::round::backup_name).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EntryNaming {
    /// The connection is a folder or has `tablesAt`, so no catalog has an entry.
    NoCatalog,
    /// The entry is a Hive table in Glue, which cannot rename it.
    Glue,
    /// The entry has its original name, and can be renamed.
    Original,
    /// The cut-over has renamed the entry, and has given its name to the new table.
    RenamedByCutover,
    /// The entry was renamed after the retirement.
    SetAside,
}

/// A table that was handed over, as it was just read.
#[derive(Debug, Clone)]
pub struct HandoverFacts {
    /// Its index at the hand-over.
    pub index: TableIndex,
    /// The uuid of the table that was handed over.
    pub uuid: TableUuid,
    /// The new table's name now.
    pub target_name: TableName,
    /// The table of that name.
    pub target: Option<LiveTable>,
    /// The source's name now.
    pub source_name: TableName,
    /// The entry of that name.
    pub entry: SourceEntry,
    /// Whether that entry is renamed, or can be.
    pub naming: EntryNaming,
    /// Whether Skein has dropped the source's entry.
    pub is_dropped: bool,
    /// The source's folders.
    pub contents: SourceContents,
    /// The files that its readers see, unless it is gone or `unreadable`.
    pub listing: Option<SourceListing>,
    /// Why the source cannot be listed.
    pub unreadable: Option<Problem>,
    /// Files that its retirement found to have no rows of their own: symlink manifests, and the delete files and superseded
    /// files of a transactional table. Also the files behind a migrated pseudo file, and the lasting id of a migrated single file.
    pub auxiliary: BTreeSet<FileId>,
}

impl HandoverFacts {
    /// The problem if the new table is gone, is another one, or lacks files.
    #[must_use]
    pub fn target_problem(&self) -> Option<Problem> {
        let name = &self.target_name;
        let why = match &self.target {
            None => format!("the new table {name} no longer exists"),
            Some(table) if table.uuid.0.is_nil() => {
                format!("the new table {name} has lost its metadata, or was replaced by a table that is not Iceberg")
            }
            Some(table) if table.uuid != self.uuid => {
                format!("the new table {name} was replaced: it has the uuid {}, not {}", table.uuid, self.uuid)
            }
            Some(table) if table.damaged.is_empty() => return None,
            Some(table) => format!("the new table {name} has missing or damaged files: {}", listed(&table.damaged)),
        };
        let problem = target_not_intact(&why);
        Some(problem.of(&self.index.rules.source.dataset))
    }

    /// The files that Skein wrote and the new table still has. Their bytes can be compared with their hashes.
    #[must_use]
    pub fn written_files(&self) -> Vec<TargetFile> {
        let live: BTreeSet<&LocationKey> = self.target.iter().flat_map(|table| &table.files).collect();
        let is_live = |file: &&TargetFile| live.contains(&LocationKey::of(&file.location));
        self.index.files(Output::Target).filter(|file| file.content.is_some()).filter(is_live).cloned().collect()
    }

    /// The reasons to doubt that the new table has the rows that the source's readers see.
    pub(super) fn doubts(&self) -> Vec<String> {
        let mut doubts = Vec::from_iter(self.target_problem().map(|problem| problem.why));
        if let Some(Problem { what, why, .. }) = &self.unreadable {
            doubts.push(format!("the source cannot be listed: {what}: {why}"));
        }
        let Some(listing) = &self.listing else { return doubts };
        let identity = self.index.rules.follow.as_ref().map_or("", |follow| follow.identity.as_str());
        if self.is_dropped || !identity.is_empty() && identity != listing.identity {
            doubts.push(format!("{} is another table than the one that was migrated", self.source_name));
        }
        let migrated = self.migrated();
        let new = listing.files.iter().filter(|file| !migrated.contains(&file.id()));
        let new: Vec<String> = new.map(|file| self.index.shown_path(&file)).collect();
        if !new.is_empty() {
            let counted =
                if self.index.rules.source.format.is_opaque() { skein_model::shown::partitions } else { files };
            let count = counted(new.len() as u64);
            doubts.push(format!("never migrated: {count} written or changed after the hand-over ({})", listed(&new)));
        } else if (listing.acid.is_some() || self.is_delta_source()) && !self.index.changed(listing).is_empty() {
            doubts.push("never migrated: transactions that were committed after the hand-over".to_owned());
        }
        doubts
    }

    /// Whether the source is an Iceberg table.
    #[must_use]
    pub fn is_iceberg_source(&self) -> bool {
        matches!(self.index.rules.source.described_by, DescribedBy::Iceberg { .. })
    }

    pub(super) fn is_delta_source(&self) -> bool {
        matches!(self.index.rules.source.described_by, DescribedBy::Delta { .. })
    }

    fn migrated(&self) -> BTreeSet<FileId> {
        let mut migrated = self.index.source_files();
        // A single file gets another id when it is set aside or brought back.
        if let Some((file, lasting_id)) = self.single_file()
            && self.auxiliary.contains(&lasting_id)
        {
            migrated.insert(file.id);
        }
        migrated
    }

    /// The only file of a source that is no folder, and the id that the file keeps when it is renamed.
    fn single_file(&self) -> Option<(StoredFile, FileId)> {
        let mut files = self.contents.files.iter();
        match self.contents.folders.as_slice() {
            [folder] if files.len() == 1 => files.next().zip(folder.single_file),
            _ => None,
        }
    }

    /// The lasting id of the source's only file, if that file was migrated.
    pub(super) fn migrated_single_file(&self) -> Option<FileId> {
        let (file, lasting_id) = self.single_file()?;
        self.migrated().contains(&file.id).then_some(lasting_id)
    }

    /// Whether the table that was read under the source's backup name is the source: it has the folders that the retirement
    /// `recorded`, or it has only migrated files, because Hive moves the folder of a managed table with its name.
    #[must_use]
    pub fn is_renamed_source(&self, recorded: &[SourceFolder]) -> bool {
        let has_same_folders = self.contents.folders.iter().map(|one| &one.key).eq(recorded.iter().map(|one| &one.key));
        let migrated = self.migrated();
        let has_same_files =
            self.listed_files().next().is_some() && self.listed_files().all(|file| migrated.contains(&file.id()));
        self.contents.has_table && (has_same_folders || has_same_files)
    }

    pub(super) fn listed_files(&self) -> impl Iterator<Item = SourceFile> {
        self.listing.iter().flat_map(|listing| &listing.files)
    }

    /// The stored files that its readers see.
    pub(super) fn listed_ids(&self) -> impl Iterator<Item = FileId> {
        let stored = |id: FileId| self.contents.members.get(&id).cloned().unwrap_or_else(|| vec![id]);
        self.listed_files().map(|file| file.id()).flat_map(stored)
    }

    /// The files in its folders that may hold rows.
    fn data_files(&self) -> impl Iterator<Item = StoredFile> {
        self.contents.files.iter().filter(|file| file.bytes > 0 && !is_marker(file))
    }

    /// The files whose removal loses no row.
    pub(super) fn accounted_files(&self) -> impl Iterator<Item = StoredFile> {
        let mut accounted = self.migrated();
        accounted.extend(self.auxiliary_files());
        self.data_files().filter(move |file| accounted.contains(&file.id))
    }

    /// The data files that were not migrated, and that the source's readers do not see either.
    pub(super) fn strays(&self) -> Vec<StoredFile> {
        let known: BTreeSet<FileId> = self.accounted_files().map(|file| file.id).chain(self.listed_ids()).collect();
        self.data_files().filter(|file| !known.contains(&file.id)).collect()
    }

    /// The leftovers that arrived after the folders' contents were read, so that only the later listing has them.
    pub(super) fn late_leftovers(&self) -> BTreeSet<String> {
        let mut late = self.listing.as_ref().map(|listing| listing.leftovers.clone()).unwrap_or_default();
        for file in self.contents.files.iter() {
            late.remove(&file.path);
        }
        late
    }

    pub(super) fn auxiliary_files(&self) -> BTreeSet<FileId> {
        let manifests = self.contents.files.iter().filter(|file| file.is_manifest).map(|file| file.id);
        let migrated = self.migrated();
        let exported = self.contents.members.iter().filter(|(pseudo, _)| migrated.contains(*pseudo));
        let exported = exported.flat_map(|(_, members)| members).copied();
        manifests.chain(exported).chain(self.settled_by_transactions()).chain(self.auxiliary.iter().copied()).collect()
    }

    /// The files in the partitions of an unchanged transactional table whose writes have ended. The migration has applied
    /// them, or they were aborted or compacted into a file that it read.
    fn settled_by_transactions(&self) -> Vec<FileId> {
        let Some(listing @ SourceListing { acid: Some(acid), .. }) = &self.listing else { return Vec::new() };
        if !self.index.changed(listing).is_empty() {
            return Vec::new();
        }
        let delta_of = |file: &StoredFile| Folder::named(file.key.parent().name());
        let partition_of = |file: &StoredFile| match delta_of(file) {
            Some(_) => file.key.parent().parent(),
            None => file.key.parent(),
        };
        let migrated = self.migrated();
        let read = self.data_files().filter(|file| migrated.contains(&file.id));
        let others = self.data_files().filter(|file| !migrated.contains(&file.id));
        let partitions: BTreeSet<LocationKey> = read.map(|file| partition_of(&file)).collect();
        let ids = &acid.state.write_ids;
        let has_ended =
            |delta: Folder| *delta.writes.end() <= ids.high_water_mark && ids.open.range(delta.writes).next().is_none();
        let is_settled =
            |file: &StoredFile| partitions.contains(&partition_of(file)) && delta_of(file).is_some_and(has_ended);
        others.filter(is_settled).map(|file| file.id).collect()
    }

    /// The number and bytes of the source's data files.
    pub(super) fn size(&self) -> (u64, u64) {
        let lengths: Vec<u64> = if self.is_iceberg_source() {
            self.listed_files().map(|file| file.bytes).collect()
        } else {
            self.data_files().map(|file| file.bytes).collect()
        };
        (lengths.len() as u64, lengths.iter().sum())
    }

    /// How many files of the new table are adopted, or are stored in the source's folders.
    pub(super) fn shared_files(&self) -> u64 {
        let mut shared = self.contents.folder_keys();
        let adopted = self.index.files(Output::Target).filter(|file| self.index.is_shared(file));
        shared.extend(adopted.map(|file| LocationKey::of(&file.location)));
        self.target.iter().flat_map(|table| &table.files).filter(|file| file.is_within(&shared)).count() as u64
    }
}

/// Any other hidden file may hold rows.
fn is_marker(file: &StoredFile) -> bool {
    let name = file.key.name();
    is_known_marker(name) || file.path.strip_prefix(STREAMING_LOG) == Some(name) && is_streaming_log_file(name)
}

/// The table that was handed over is gone or damaged.
fn target_not_intact(why: &str) -> Problem {
    let next = "keep the old table, which may be the only copy. Restore the new table, then resume";
    Problem::new(Code::TargetModified, "the table that was handed over is not intact", why, next)
        .with_kind(ProblemKind::TargetNotIntact)
}
