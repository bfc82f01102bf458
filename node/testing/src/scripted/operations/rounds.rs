//! The calls of rounds in the scripted world.

use std::collections::BTreeSet;

use serde_json::Value;
use skein_model::data_plane::{
    CommitRequest, DamagedFile, Failure, FileReading, FileReadings, PartitionSum, ReadFilesRequest, SnapshotBase,
    StageRequest, StagedRound, Survey, SurveyRequest, VerifiedBatch,
};
use skein_model::hash::Hash256;
use skein_model::problem::{Code, ProblemKind};
use skein_model::round::{
    HANDOVER_REVERTED, ListRequest, Ownership, Partition, PlannedVerification, SourceListing, TagRequest, TargetFile,
    TargetHead, TargetVersion, Writer,
};
use skein_model::source::SourceFiles;

use super::tables;
use super::tables::list;
use crate::scripted::data::cells::{self, Cell};
use crate::scripted::data::rows::{checksum, refuse};
use crate::scripted::state::store::{self, Commit, History, Metadata, Object, Purpose};
use crate::scripted::state::{Inner, Name, NameChange};

/// Each commit expires the earlier snapshots beyond these.
const SNAPSHOTS_KEPT: usize = 4;
/// A time at which no sign of a job is old, whatever a node's clock says.
const ALWAYS_RECENT: u64 = u64::MAX / 2;

pub(crate) fn list_partitions(inner: &Inner, request: &ListRequest) -> Result<SourceListing, Failure> {
    let source = inner.source(&request.dataset).ok_or_else(|| {
        let failure = refuse(Code::SourceUnreadable, "the table", "there is none");
        Failure { problem: failure.problem.with_kind(ProblemKind::NoSuchTable), ..failure }
    })?;
    source.format(request.reading.spark)?;
    let (skipped, files): (SourceFiles, _) =
        list(inner, &request.dataset).into_iter().partition(|file| request.scope.skips(&file.partition));
    let skipped: BTreeSet<Partition> = skipped.into_iter().map(|file| file.partition).collect();
    let writer = |part| Writer { partition: Some(cells::partition(part)), path: None, modified_at: ALWAYS_RECENT };
    let writers = source.jobs().map(writer).collect();
    Ok(SourceListing { files, skipped: skipped.into_iter().collect(), writers, ..SourceListing::default() })
}

pub(crate) fn head(inner: &Inner, name: &Name) -> Option<TargetHead> {
    let location = inner.catalog.get(name)?;
    let Metadata { uuid, history, columns, .. } = inner.store.metadata(location)?;
    Some(TargetHead {
        uuid: *uuid,
        metadata_location: location.clone(),
        version: history.version,
        sequence: history.sequence,
        last_field_id: i32::try_from(columns.len()).expect("a handful of columns"),
        marker: history.marker.clone(),
        ownership: Ownership {
            properties: history.properties.clone(),
            refs: history.tags.clone(),
            has_commits: history.commit != Commit::Creation,
        },
        is_misreported: inner.misreports,
        folders: None,
    })
}

fn table<'a>(inner: &'a Inner, location: &str) -> Result<&'a Metadata, Failure> {
    inner.store.metadata(location).ok_or_else(|| refuse(Code::StagedFileChanged, location, "it is missing"))
}

pub(crate) fn survey(inner: &Inner, request: &SurveyRequest) -> Result<Survey, Failure> {
    let table = table(inner, &request.metadata_location)?;
    let committed = request.as_committed_by.and_then(|migration| table.history.committed.get(&migration));
    let live: Vec<TargetFile> = committed.unwrap_or(&table.files).iter().map(store::listed).collect();
    let known: BTreeSet<&String> = request.known.iter().chain(request.others.iter().flatten()).collect();
    let missing = known.iter().filter(|known| live.iter().all(|file| file.location != ***known));
    let damaged = live.iter().filter(|file| request.checks_files && inner.store.get(&file.location).is_none());
    Ok(Survey {
        missing: missing.copied().cloned().collect(),
        damaged: damaged.map(|file| DamagedFile::of(file, "it is missing")).collect(),
        unknown: live.iter().filter(|file| !known.contains(&file.location)).cloned().collect(),
        written_over: BTreeSet::new(),
        without_history: BTreeSet::new(),
        objection: None,
        has_deletes: false,
        last_writer: table.history.last_writer.clone(),
    })
}

pub(crate) fn read_files(inner: &Inner, request: &ReadFilesRequest) -> FileReadings {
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

pub(super) fn read_file(inner: &Inner, file: &TargetFile) -> FileReading {
    let Some(found) = inner.store.get(&file.location).map(Object::content) else {
        return FileReading::Damaged("it is missing".to_owned());
    };
    if file.content.is_some_and(|content| content != found || inner.store.rotten.contains(&file.location)) {
        return FileReading::Damaged("its bytes are not those that were written".to_owned());
    }
    FileReading::Read { stamp: stamp(inner, file), rows: Some(checksum(inner.store.rows(&file.location))) }
}

/// Lets a live file that Skein wrote rot. `None` if the table has none.
pub(crate) fn rot(inner: &mut Inner, name: &Name) -> Option<()> {
    let table = inner.store.metadata(inner.catalog.get(name)?)?;
    let file = table.files.iter().find(|file| file.adopted.is_none() && !file.location.starts_with("/owners/"))?;
    inner.store.rotten.insert(file.location.clone());
    Some(())
}

/// Writes the metadata file with a mark. Returns the change of the name, unless that points elsewhere by now.
pub(crate) fn prepare_mark(inner: &mut Inner, machine: Option<usize>, request: &TagRequest) -> Option<NameChange> {
    let name = (request.connection.clone(), request.name.clone());
    inner.catalog.get(&name).filter(|location| **location == request.base)?;
    let mut next = inner.table(&name)?.clone();
    next.history.commit = Commit::Mark;
    next.history.properties.extend(request.properties.clone());
    next.history.tags.extend(request.tag.clone());
    if let Some(version) = request.returns_to {
        let tables = inner.store.tables().map(|(_, table)| table);
        let same = tables.filter(|table| table.uuid == next.uuid && table.history.version == version);
        // A staged snapshot has only its added files, and the version of a first publication.
        let proved = same.max_by_key(|table| table.history.commit != Commit::Creation);
        next.files.clone_from(&proved.expect("the proved snapshot has a metadata file").files);
        next.history.version = version;
        next.history.before_foreign = None;
        inner.record.mark("writes given up");
    }
    next.history.earlier.retain(|earlier| snapshot_id(earlier).is_none_or(|id| !request.expired.contains(&id)));
    if !request.expired.is_empty() {
        inner.record.mark("clear snapshots expired");
    } else if request.properties.values().all(|value| value != HANDOVER_REVERTED) {
        inner.record.mark("snapshot tagged");
        let live = inner.reachable(&name);
        inner.store.handed_over_rotten.extend(live.intersection(&inner.store.rotten).cloned());
    }
    let location = format!("{}.{}", request.base, Hash256::of(format!("{request:?}").as_bytes()).short());
    inner.store.put(&location, Object::Metadata(Box::new(next)));
    Some(NameChange { name, expected: Some(request.base.clone()), free: false, location: Some(location), machine })
}

/// The sums of a verification's batch over some files of the target, or else over the rows that it made of the source.
pub(crate) fn verified(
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
            file: None,
        });
    }
    let Some(chunk) = range else { return batch };
    for file in &planned.files[chunk as usize] {
        let reading = read_file(inner, file);
        batch.sums.extend(reading.rows().map(|sum| PartitionSum {
            source: None,
            target: file.partition.clone(),
            sum,
            file: None,
        }));
        batch.record(file, reading);
    }
    for file in planned.outdated_files.get(chunk as usize).into_iter().flatten() {
        batch.record(file, read_file(inner, file));
    }
    batch
}

/// A staged snapshot is a table of the added files. Its updates are the locations of the removed ones.
pub(crate) fn stage(
    inner: &mut Inner,
    machine: Option<usize>,
    request: &StageRequest,
    base: &SnapshotBase,
) -> StagedRound {
    // A snapshot's time is in its commit and in none of its files, so staging it again writes the same.
    let table = tables::stage(inner, machine, &StageRequest { at_millis: 0, ..request.clone() });
    let snapshot = snapshot_id(&table.metadata_location);
    StagedRound {
        base: base.head.clone(),
        version: TargetVersion { snapshot, ..base.head.version },
        marker: format!("{}:{}", base.round.unwrap_or_default(), table.metadata_location),
        updates: base.removed.iter().map(|file| file.location.as_str().into()).collect(),
        table,
    }
}

pub(crate) fn snapshot_id(location: &str) -> Option<i64> {
    Some(Hash256::of(location.as_bytes()).first_word().cast_signed())
}

/// Writes the next metadata file. Returns the change of the name, unless the table no longer accepts the commit.
pub(crate) fn prepare_commit(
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
    let files: Vec<_> = kept.chain(&added.files).cloned().collect();
    let mut committed = base.history.committed.clone();
    committed.extend(added.author.map(|author| (author.migration, files.clone())));
    let mut earlier = base.history.earlier.clone();
    earlier.push(head.metadata_location.clone());
    earlier.drain(..earlier.len().saturating_sub(SNAPSHOTS_KEPT));
    let history = History {
        committed,
        earlier,
        version: staged.version,
        sequence: head.sequence + 1,
        marker: (base.purpose != Purpose::Existing).then(|| staged.marker.clone()),
        commit: Commit::Snapshot(staged.table.metadata_location.clone()),
        properties: base.history.properties.clone().into_iter().chain(added.history.properties.clone()).collect(),
        tags: base.history.tags.clone(),
        ..added.history.clone()
    };
    let next = Metadata { files, history, purpose: base.purpose, ..added.clone() };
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
