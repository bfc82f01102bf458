//! The commits of a table's owners in the scripted world.

use std::collections::BTreeMap;

use serde_json::Value;
use skein_model::data_plane::{StagedFile, StagedKind};
use skein_model::hash::Hash256;
use skein_model::ids::TableUuid;
use skein_model::round::TargetVersion;

use super::rounds::snapshot_id;
use crate::scripted::data::cells::{self, Cell};
use crate::scripted::state::store::{Commit, History, Metadata, Object, ROW_BYTES};
use crate::scripted::state::{Inner, Name};

/// A commit of somebody else to a published table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ForeignCommit {
    /// Each partition's rows move to one new file.
    Compact,
    /// The same, with a file of its own for the rows of an existing table's owners.
    CompactApart,
    /// The owners of an existing table add a row with this number to its first partition.
    Append(u64),
    /// Old snapshots are expired: only the metadata file changes.
    Expire,
    /// A row is inserted.
    Insert,
    /// A file is rewritten with one value changed.
    Update,
    /// The table goes back to the snapshot before the first insert or update.
    Undo,
    /// The table loses the files and the history of all migrations, as when it returns to the owners' first snapshot. Its
    /// properties stay.
    Reset,
}

impl ForeignCommit {
    /// Its name where things are counted.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Compact => "foreign-compaction",
            Self::CompactApart => "foreign-compaction-apart",
            Self::Append(_) => "foreign-append",
            Self::Expire => "foreign-expiry",
            Self::Insert => "foreign-insert",
            Self::Update => "foreign-update",
            Self::Undo => "foreign-undo",
            Self::Reset => "foreign-reset",
        }
    }
}

/// The partition values and the rows of a data file.
type NewFile = (Vec<Value>, Vec<Vec<Cell>>);

/// Creates a table whose files have these numbers, and are in so many partitions in turn.
pub(crate) fn create(inner: &mut Inner, name: &Name, uuid: TableUuid, files: &[Vec<u64>], partitions: u32) {
    let folder = format!("/owners/{}/first", name.1);
    let mut table = Metadata::foreign(uuid, &folder);
    table.columns = cells::columns(partitions > 0).into_iter().map(|column| column.name).collect();
    table.history.version.snapshot = snapshot_id(&folder);
    let file = |(number, values): (u32, &Vec<u64>)| own_file(values, number.checked_rem(partitions));
    let written: Vec<NewFile> = (0..).zip(files).map(file).collect();
    written.iter().for_each(|(_, rows)| inner.record.written_by_owners(&name.1, rows));
    write(inner, name, &folder, table, written);
}

fn own_file(values: &[u64], part: Option<u32>) -> NewFile {
    let partition = cells::partition(part).into_iter().map(Value::from).collect();
    (partition, values.iter().map(|value| cells::of_owners(*value, part)).collect())
}

/// `None` if the name has no table to which the commit applies.
pub(crate) fn commit(inner: &mut Inner, name: &Name, commit: ForeignCommit) -> Option<()> {
    let before = inner.table(name).filter(|table| !table.tombstone)?.clone();
    let folder = format!("/owners/{}/{}", name.1, inner.store.locations().len());
    let folder = format!("{folder}-{}", Hash256::of(inner.catalog.get(name)?.as_bytes()).short());
    let unchanged = History { commit: Commit::Foreign, ..before.history.clone() };
    let history = History {
        version: TargetVersion { snapshot: snapshot_id(&folder), ..before.history.version },
        sequence: before.history.sequence + 1,
        last_writer: None,
        ..unchanged.clone()
    };
    let mut next = Metadata { history, ..before.clone() };
    let mut written: Vec<NewFile> = Vec::new();
    match commit {
        ForeignCommit::Expire => next.history = History { committed: BTreeMap::new(), ..unchanged },
        ForeignCommit::Undo => (next.history.version, next.files) = next.history.before_foreign.take()?,
        ForeignCommit::Reset => {
            next.files.retain(|file| file.location.starts_with("/owners/"));
            next.history.committed.clear();
        }
        ForeignCommit::Compact | ForeignCommit::CompactApart => {
            let mut compacted: BTreeMap<_, NewFile> = BTreeMap::new();
            for file in std::mem::take(&mut next.files) {
                for row in inner.store.rows(&file.location) {
                    let is_apart = commit == ForeignCommit::CompactApart && cells::is_of_owners(row);
                    let key = (Value::from(file.partition.clone()).to_string(), is_apart);
                    compacted.entry(key).or_insert((file.partition.clone(), Vec::new())).1.push(row.clone());
                }
            }
            written.extend(compacted.into_values());
        }
        ForeignCommit::Append(value) => {
            let file = own_file(&[value], before.columns.iter().any(|column| column == "part").then_some(0));
            inner.record.written_by_owners(&name.1, &file.1);
            written.push(file);
        }
        ForeignCommit::Insert | ForeignCommit::Update => {
            let like = before.files.last()?;
            let mut rows = inner.store.rows(&like.location).to_vec();
            rows.first_mut()?[0] = Some(folder.clone());
            if commit == ForeignCommit::Insert {
                rows.truncate(1);
            } else {
                next.files.pop();
            }
            written.push((like.partition.clone(), rows));
            next.history.before_foreign.get_or_insert((before.history.version, before.files.clone()));
        }
    }
    write(inner, name, &folder, next, written);
    Some(())
}

fn write(inner: &mut Inner, name: &Name, folder: &str, mut table: Metadata, written: Vec<NewFile>) {
    for (number, (partition, rows)) in written.into_iter().enumerate() {
        let location = format!("{folder}/{number}.parquet");
        let object = Object::Data(rows);
        table.files.push(StagedFile {
            location: location.clone(),
            kind: StagedKind::Data,
            rows: object.rows(),
            bytes: object.rows() * ROW_BYTES,
            content: object.content(),
            partition,
            adopted: None,
            layout: None,
            proven: None,
        });
        inner.store.put(&location, object);
    }
    let location = format!("{folder}/metadata.json");
    inner.store.put(&location, Object::Metadata(Box::new(table)));
    inner.catalog.insert(name.clone(), location);
}
