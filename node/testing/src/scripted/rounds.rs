//! The calls of rounds in the scripted world, and the commits of a table's owners.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use skein_protocol::data_plane::{Failure, StageRequest, StagedFile};
use skein_protocol::follow::{
    CommitRequest, DamagedFile, FileReading, FileReadings, ListRequest, Partition, PartitionSum, PlannedVerification,
    ReadFilesRequest, SourceListing, StageRoundRequest, StagedRound, Survey, SurveyRequest, TargetFile, TargetHead,
    TargetVersion, VerifiedBatch, Writer,
};
use skein_protocol::hash::Hash256;
use skein_protocol::problem::Code;

use super::data::cells::{self, Cell};
use super::data::rows::{checksum, refuse};
use super::inner::{Inner, Name, NameChange};
use super::plane::list;
use super::store::{History, Metadata, Object};
use super::tables;

/// A time at which no sign of a job is old, whatever a node's clock says.
const ALWAYS_RECENT: u64 = u64::MAX / 2;

/// A commit of somebody else to a published table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ForeignCommit {
    /// Each partition's rows move to one new file.
    Compact,
    /// Old snapshots are expired: only the metadata file changes.
    Expire,
    /// A row is inserted.
    Insert,
    /// A file is rewritten with one value changed.
    Update,
    /// The table goes back to the snapshot before the first insert or update.
    Undo,
}

impl ForeignCommit {
    /// Its name where things are counted.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Compact => "foreign-compaction",
            Self::Expire => "foreign-expiry",
            Self::Insert => "foreign-insert",
            Self::Update => "foreign-update",
            Self::Undo => "foreign-undo",
        }
    }
}

pub(super) fn list_partitions(inner: &Inner, request: &ListRequest) -> Result<SourceListing, Failure> {
    let source = inner.sources.get(&request.dataset).filter(|source| source.files().is_some());
    let source = source.ok_or_else(|| refuse(Code::SourceUnreadable, "the table", "there is none"))?;
    let (skipped, files): (Vec<_>, _) =
        list(inner, &request.dataset).into_iter().partition(|file| request.scope.skips(&file.partition));
    let skipped: BTreeSet<Partition> = skipped.into_iter().map(|file| file.partition).collect();
    let writer = |part| Writer { partition: Some(cells::partition(part)), modified_at: ALWAYS_RECENT };
    let writers = source.jobs().map(writer).collect();
    Ok(SourceListing { files, skipped: skipped.into_iter().collect(), writers, ..SourceListing::default() })
}

pub(super) fn head(inner: &Inner, name: &Name) -> Option<TargetHead> {
    let location = inner.catalog.get(name)?;
    let Metadata { uuid, history, columns, .. } = inner.store.metadata(location)?;
    Some(TargetHead {
        uuid: *uuid,
        metadata_location: location.clone(),
        version: history.version,
        sequence: history.sequence,
        last_field_id: i32::try_from(columns.len()).expect("a handful of columns"),
        marker: history.marker.clone(),
        ownership: Default::default(),
    })
}

fn table<'a>(inner: &'a Inner, location: &str) -> Result<&'a Metadata, Failure> {
    inner.store.metadata(location).ok_or_else(|| refuse(Code::StagedFileChanged, location, "it is missing"))
}

pub(super) fn survey(inner: &Inner, request: &SurveyRequest) -> Result<Survey, Failure> {
    let live = &table(inner, &request.metadata_location)?.files;
    let missing = request.known.iter().filter(|known| live.iter().all(|file| file.location != **known));
    let unknown = live.iter().filter(|file| !request.known.contains(&file.location)).map(|file| TargetFile {
        location: file.location.clone(),
        rows: file.rows,
        bytes: file.bytes,
        partition: Value::from(file.partition.clone()).to_string(),
        content: None,
        sum: None,
    });
    let damaged = live.iter().filter(|file| request.checks_files && inner.store.get(&file.location).is_none());
    let damaged = damaged.map(|file| DamagedFile {
        partition: Value::from(file.partition.clone()).to_string(),
        why: format!("{} is missing", file.location),
    });
    Ok(Survey {
        missing: missing.cloned().collect(),
        unknown: unknown.collect(),
        damaged: damaged.collect(),
        objection: None,
    })
}

pub(super) fn read_files(inner: &Inner, request: &ReadFilesRequest) -> FileReadings {
    let reading = |file: &TargetFile| match request.earlier.get(&file.location) {
        Some(earlier) if earlier.holds_for(file, &stamp(inner, file)) => earlier.clone(),
        _ => read_file(inner, file),
    };
    request.files.iter().map(|file| (file.location.clone(), reading(file))).collect()
}

/// It changes when a file is written or removed, and not when it rots.
fn stamp(inner: &Inner, file: &TargetFile) -> String {
    inner.store.get(&file.location).map(|object| object.content().to_string()).unwrap_or_default()
}

fn read_file(inner: &Inner, file: &TargetFile) -> FileReading {
    let Some(found) = inner.store.get(&file.location).map(Object::content) else {
        return FileReading::Damaged("it is missing".to_owned());
    };
    if file.content.is_some_and(|content| content != found || inner.store.rotten.contains(&file.location)) {
        return FileReading::Damaged("its bytes are not those that were written".to_owned());
    }
    FileReading::Read { stamp: stamp(inner, file), rows: Some(checksum(inner.store.rows(&file.location))) }
}

/// Lets a live file that Skein wrote rot. `None` if the table has none.
pub(super) fn rot(inner: &mut Inner, name: &Name) -> Option<()> {
    let table = inner.store.metadata(inner.catalog.get(name)?)?;
    let file = table.files.iter().find(|file| file.adopted.is_none() && !file.location.starts_with("/owners/"))?;
    inner.store.rotten.insert(file.location.clone());
    Some(())
}

pub(super) fn tag(inner: &mut Inner, name: &Name) {
    inner.record.mark("snapshot tagged");
    let live = inner.reachable(name);
    inner.store.handed_over_rotten.extend(live.intersection(&inner.store.rotten).cloned());
}

/// The sums of a verification's batch over some files of the target, or else over the rows that it made of the source.
pub(super) fn verified(
    inner: &Inner,
    planned: &PlannedVerification,
    range: Option<u32>,
    made: &[(Partition, &[Vec<Cell>])],
) -> VerifiedBatch {
    let mut batch = VerifiedBatch::default();
    for (source, rows) in made {
        batch.sums.push(PartitionSum {
            source: Some(source.clone()),
            target: Value::from(source.clone()).to_string(),
            sum: checksum(rows),
        });
    }
    let Some(chunk) = range else { return batch };
    for file in &planned.files[chunk as usize] {
        let reading = read_file(inner, file);
        batch.sums.extend(reading.rows().map(|sum| PartitionSum { source: None, target: file.partition.clone(), sum }));
        batch.record(file, reading);
    }
    for file in planned.outdated_files.get(chunk as usize).into_iter().flatten() {
        batch.record(file, read_file(inner, file));
    }
    batch
}

/// A staged snapshot is a table of the added files. Its updates are the locations of the removed ones.
pub(super) fn stage(inner: &mut Inner, machine: Option<usize>, request: &StageRoundRequest) -> StagedRound {
    // A snapshot's time is in its commit and in none of its files, so staging it again writes the same.
    let table = tables::stage(inner, machine, &StageRequest { at_millis: 0, ..request.added.clone() });
    let snapshot = snapshot_id(&table.metadata_location);
    StagedRound {
        base: request.base.clone(),
        version: TargetVersion { snapshot, ..request.base.version },
        marker: table.metadata_location.clone(),
        updates: request.removed.iter().map(|file| file.location.as_str().into()).collect(),
        table,
    }
}

fn snapshot_id(location: &str) -> Option<i64> {
    Some(Hash256::of(location.as_bytes()).first_word().cast_signed())
}

/// Writes the next metadata file. Returns the change of the name, unless the table no longer accepts the commit.
pub(super) fn prepare_commit(
    inner: &mut Inner,
    machine: Option<usize>,
    request: &CommitRequest,
) -> Result<Option<NameChange>, Failure> {
    let (name, staged) = ((request.connection.clone(), request.name.clone()), &request.staged);
    let Some(head) = head(inner, &name).filter(|head| head.accepts_commit_on(&staged.base)) else { return Ok(None) };
    let (base, added) = (table(inner, &head.metadata_location)?, table(inner, &staged.table.metadata_location)?);
    if let Some(gone) = added.files.iter().find(|file| inner.store.get(&file.location).is_none()) {
        return Err(refuse(Code::StagedFileChanged, &gone.location, "it is gone"));
    }
    let kept = base.files.iter().filter(|file| staged.updates.iter().all(|removed| *removed != *file.location));
    let history = History {
        version: staged.version,
        sequence: head.sequence + 1,
        marker: Some(staged.marker.clone()),
        round: Some(staged.table.metadata_location.clone()),
        ..added.history.clone()
    };
    let next = Metadata { files: kept.chain(&added.files).cloned().collect(), history, ..added.clone() };
    let location =
        format!("{}.{}", staged.table.metadata_location, Hash256::of(head.metadata_location.as_bytes()).short());
    let author = next.author.expect("a staged table has its author");
    inner.create(machine, &location, Object::Metadata(Box::new(next)), author);
    Ok(Some(NameChange {
        name,
        expected: Some(head.metadata_location),
        free: false,
        location: Some(location),
        machine,
    }))
}

/// `None` if the name has no table to which the commit applies.
pub(super) fn commit_foreign(inner: &mut Inner, name: &Name, commit: ForeignCommit) -> Option<()> {
    let before = inner.store.metadata(inner.catalog.get(name)?).filter(|table| !table.tombstone)?.clone();
    let folder = format!("/owners/{}/{}", name.1, inner.store.locations().len());
    let folder = format!("{folder}-{}", Hash256::of(inner.catalog.get(name)?.as_bytes()).short());
    let version = TargetVersion { snapshot: snapshot_id(&folder), ..before.history.version };
    let history = History { version, sequence: before.history.sequence + 1, round: None, ..before.history.clone() };
    let mut next = Metadata { history, ..before.clone() };
    let mut written: Vec<(&StagedFile, Vec<Vec<Cell>>)> = Vec::new();
    match commit {
        ForeignCommit::Expire => next.history = History { round: None, ..before.history.clone() },
        ForeignCommit::Undo => (next.history.version, next.files) = next.history.before_foreign.take()?,
        ForeignCommit::Compact => {
            let mut partitions = BTreeMap::new();
            for file in &before.files {
                let key = Value::from(file.partition.clone()).to_string();
                partitions
                    .entry(key)
                    .or_insert((file, Vec::new()))
                    .1
                    .extend_from_slice(inner.store.rows(&file.location));
            }
            (written, next.files) = (partitions.into_values().collect(), Vec::new());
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
            written.push((like, rows));
            next.history.before_foreign.get_or_insert((before.history.version, before.files.clone()));
        }
    }
    for (number, (like, rows)) in written.into_iter().enumerate() {
        let (location, object) = (format!("{folder}/{number}.parquet"), Object::Data(rows));
        next.files.push(StagedFile {
            location: location.clone(),
            rows: object.rows(),
            content: object.content(),
            ..like.clone()
        });
        inner.store.put(&location, object);
    }
    let location = format!("{folder}/metadata.json");
    inner.store.put(&location, Object::Metadata(Box::new(next)));
    inner.catalog.insert(name.clone(), location);
    Some(())
}
