//! The object store of a scripted world.
//!
//! In: creations, deletions, damage. Out: objects. Holds: what stands there, and every name that was ever written.
//! Not here: which deletions are mistakes (`publication`: those of what a name points at).

use std::collections::{BTreeMap, BTreeSet};

use skein_model::data_plane::StagedFile;
use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, TableName, TableUuid};
use skein_model::round::{Partition, TargetFile, TargetVersion};
use skein_model::sums::Sum128;

use super::outside::Author;
use crate::scripted::data::cells::{self, Cell};
use crate::scripted::data::rows::Row;

/// Bytes that a row claims to have.
pub(crate) const ROW_BYTES: u64 = 16;

/// What stands in the object store.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Object {
    /// Rows of a target.
    Data(Vec<Vec<Cell>>),
    /// Rows of a source that a later stage reads.
    Scratch(Vec<Row>),
    /// Rows of a source in a shuffle, with so many receivers in each section.
    Sections { width: u32, records: Vec<Sent> },
    /// Rows of a target with their partitions, in the order of these.
    Run(Vec<(Vec<serde_json::Value>, Vec<Cell>)>),
    /// A table.
    Metadata(Box<Metadata>),
}

/// A record of a shuffle.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Sent {
    pub(crate) receiver: u32,
    /// The batch that writes the row.
    pub(crate) writer: u32,
    pub(crate) row: Row,
}

/// A table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Metadata {
    pub(crate) uuid: TableUuid,
    pub(crate) columns: Vec<String>,
    pub(crate) files: Vec<StagedFile>,
    pub(crate) tombstone: bool,
    pub(crate) purpose: Purpose,
    pub(crate) hash: Hash256,
    /// Nobody of the fleet, if there is none.
    pub(crate) author: Option<Author>,
    /// The source, and its version that was planned, if it ever had such a one.
    pub(crate) source: Option<(TableName, Option<usize>)>,
    pub(crate) history: History,
}

impl Metadata {
    /// Whether both would have the same bytes. The number of the source's version is only the simulator's note, and grows when a
    /// source returns to the same files. The hash covers the plan, and so the files themselves.
    fn is_same_file(&self, other: &Self) -> bool {
        *self == Self { source: self.source.clone(), ..other.clone() }
    }
}

/// Why a table exists.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// A migration created it as its target.
    Target,
    /// A migration created it for its rejects.
    Rejects,
    /// Its owners created it, and migrations may change it.
    Existing,
}

/// The commit that made a metadata file.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) enum Commit {
    #[default]
    Creation,
    /// That of the snapshot which was staged at this location.
    Snapshot(String),
    /// Properties and a tag.
    Mark,
    Foreign,
}

/// The state of a table that gets further commits.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct History {
    /// Whether its source may change while it is copied.
    pub(crate) is_followed: bool,
    pub(crate) version: TargetVersion,
    pub(crate) sequence: i64,
    pub(crate) marker: Option<String>,
    pub(crate) commit: Commit,
    /// Its properties that begin with `skein.`.
    pub(crate) properties: BTreeMap<String, String>,
    pub(crate) tags: BTreeMap<String, i64>,
    /// The metadata files of its last few earlier snapshots, the oldest first.
    pub(crate) earlier: Vec<String>,
    /// The migration that wrote its current snapshot.
    pub(crate) last_writer: Option<String>,
    /// The files of the last snapshot that each migration committed, until the owners expire it.
    pub(crate) committed: BTreeMap<MigrationId, Vec<StagedFile>>,
    /// Whether its plan has SQL checks.
    pub(crate) has_checks: bool,
    /// The partitions that were rolled back, and whether this commit is a rollback.
    pub(crate) held: (Vec<Partition>, bool),
    /// Its version and files before somebody else changed its rows.
    pub(crate) before_foreign: Option<(TargetVersion, Vec<StagedFile>)>,
}

impl Metadata {
    /// A table of others without columns and files.
    pub(crate) fn foreign(uuid: TableUuid, location: &str) -> Self {
        Self {
            uuid,
            columns: Vec::new(),
            files: Vec::new(),
            tombstone: false,
            purpose: Purpose::Existing,
            hash: Hash256::of(location.as_bytes()),
            author: None,
            source: None,
            history: History::default(),
        }
    }
}

/// A file as a manifest lists it.
pub(crate) fn listed(file: &StagedFile) -> TargetFile {
    TargetFile { content: None, ..TargetFile::of(file) }
}

impl Object {
    /// What tells one content from another.
    pub(crate) fn content(&self) -> Sum128 {
        let mut bytes = Vec::new();
        match self {
            Self::Data(rows) => {
                for row in rows {
                    bytes.push(b'r');
                    cells::encode(row.iter(), &mut bytes);
                }
            }
            Self::Scratch(rows) => rows.iter().for_each(|row| row.encode(&mut bytes)),
            Self::Sections { records, .. } => records.iter().for_each(|sent| sent.row.encode(&mut bytes)),
            Self::Run(rows) => rows.iter().for_each(|(_, row)| cells::encode(row.iter(), &mut bytes)),
            Self::Metadata(metadata) => bytes.extend_from_slice(&metadata.hash.0),
        }
        let hash = Hash256::of(&bytes);
        let (half, _) = hash.0.split_first_chunk::<16>().expect("a hash has 32 bytes");
        Sum128(u128::from_le_bytes(*half))
    }

    /// Its number of rows.
    pub(crate) fn rows(&self) -> u64 {
        match self {
            Self::Data(rows) => rows.len() as u64,
            Self::Scratch(rows) => rows.len() as u64,
            Self::Sections { records, .. } => records.len() as u64,
            Self::Run(rows) => rows.len() as u64,
            Self::Metadata(_) => 0,
        }
    }
}

/// Objects by location.
#[derive(Debug, Default)]
pub(crate) struct Store {
    objects: BTreeMap<String, Object>,
    ever: BTreeSet<String>,
    /// Published files that a restored ledger may not know.
    pub(crate) forgotten: BTreeSet<String>,
    /// Data files with a flipped bit, which only the hash of their bytes shows.
    pub(crate) rotten: BTreeSet<String>,
    /// Those of them that a table had when it was handed over.
    pub(crate) handed_over_rotten: BTreeSet<String>,
}

impl Store {
    pub(crate) fn get(&self, location: &str) -> Option<&Object> {
        self.objects.get(location)
    }

    pub(crate) fn metadata(&self, location: &str) -> Option<&Metadata> {
        match self.objects.get(location) {
            Some(Object::Metadata(metadata)) => Some(metadata),
            _ => None,
        }
    }

    /// The rows of a data file; none if it is gone.
    pub(crate) fn rows(&self, location: &str) -> &[Vec<Cell>] {
        match self.objects.get(location) {
            Some(Object::Data(rows)) => rows,
            _ => &[],
        }
    }

    /// The rows of all data files of a table, sorted.
    pub(crate) fn rows_of(&self, table: &Metadata) -> Vec<Vec<Cell>> {
        let mut rows: Vec<_> = table.files.iter().flat_map(|file| self.rows(&file.location)).cloned().collect();
        rows.sort_unstable();
        rows
    }

    /// Creates an object. False when that name was written before, by something else than the same metadata file.
    pub(crate) fn create(&mut self, location: &str, object: Object) -> bool {
        let new = self.ever.insert(location.to_owned());
        let same = matches!((self.objects.get(location), &object),
            (Some(Object::Metadata(one)), Object::Metadata(other)) if one.is_same_file(other));
        self.objects.insert(location.to_owned(), object);
        new || same
    }

    /// Puts an object there, whatever stands there.
    pub(crate) fn put(&mut self, location: &str, object: Object) {
        self.objects.insert(location.to_owned(), object);
    }

    pub(crate) fn remove(&mut self, location: &str) {
        self.objects.remove(location);
    }

    /// All locations.
    pub(crate) fn locations(&self) -> Vec<String> {
        self.objects.keys().cloned().collect()
    }

    /// All locations below a folder.
    pub(crate) fn below(&self, folder: &str) -> Vec<String> {
        let from = self.objects.range(folder.to_owned()..);
        from.map(|(location, _)| location).take_while(|location| location.starts_with(folder)).cloned().collect()
    }

    /// All tables with their locations.
    pub(crate) fn tables(&self) -> impl Iterator<Item = (&String, &Metadata)> {
        self.objects.iter().filter_map(|(location, object)| match object {
            Object::Metadata(metadata) => Some((location, &**metadata)),
            _ => None,
        })
    }

    /// Changes a cell of the first of these files that has any; whether one had.
    pub(crate) fn damage(&mut self, files: &[StagedFile]) -> bool {
        // Adopted files are the source's, and have its faults.
        for file in files.iter().filter(|file| file.adopted.is_none()) {
            if let Some(Object::Data(rows)) = self.objects.get_mut(&file.location)
                && let Some(cell) = rows.first_mut().and_then(|row| row.first_mut())
            {
                *cell = Some("damaged".to_owned());
                return true;
            }
        }
        false
    }
}
