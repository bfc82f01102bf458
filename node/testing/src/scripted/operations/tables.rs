//! Calls about whole tables in the scripted world: inspect and list a source, stage, read, load, collect.
//!
//! In: requests. Out: answers, each in one step. Holds: nothing. Not here: when they happen and what goes wrong (`plane`).

use skein_model::data_plane::{
    CollectRequest, Collected, Failure, FileReading, InspectRequest, LoadedTable, Placement, ReadRequest,
    RegisterRequest, ReserveRequest, StageRequest, StagedFile, StagedTable, TableReading, TombstoneRequest,
};
use skein_model::evidence::RuleCheck;
use skein_model::hash::Hash256;
use skein_model::ids::{Attempt, Epoch, TableName, TableUuid};
use skein_model::inspection::{Inspection, TargetState};
use skein_model::plan::change::placed_location;
use skein_model::plan::rejects::PlannedRejects;
use skein_model::plan::{Plan, PlanKind, loaded_from, source_changes};
use skein_model::problem::{Code, Problem};
use skein_model::source::{DescribedBy, Documentation, SourceFile, SourceFiles, SourceFormat};
use skein_model::sums::Sum128;

use super::existing;
use crate::scripted::data::cells;
use crate::scripted::data::rows::refuse;
use crate::scripted::faults::Strike;
use crate::scripted::faults::fault::Effect;
use crate::scripted::state::outside::Author;
use crate::scripted::state::source::SourceTable;
use crate::scripted::state::source::{self, Source};
use crate::scripted::state::store::{History, Metadata, Object, Purpose};
use crate::scripted::state::{Inner, Name};

pub(crate) fn location(target: &TableName) -> String {
    format!("/lake/{}/{}", target.database, target.table)
}

pub(crate) fn target_state(inner: &Inner, name: &Name) -> TargetState {
    let is_free = inner.table(name).is_some_and(|table| table.tombstone);
    TargetState {
        location: if inner.places_tables { placed_location(&name.0, &name.1) } else { location(&name.1) },
        occupied_by: if is_free { None } else { inner.catalog.get(name).cloned() },
    }
}

pub(crate) fn inspect(inner: &Inner, request: InspectRequest) -> Result<Inspection, Failure> {
    let InspectRequest { connection, dataset, target_connection, target, scope, reading, known_target } = request;
    let existing = inner.table(&(connection.clone(), dataset.clone()));
    let source = inner.source(&dataset);
    let inspection = Inspection {
        location: source::folder(&inner.sources, &skein_model::round::original_name(&dataset)),
        connection,
        described_by: DescribedBy::Description,
        format: Some(SourceFormat::Parquet(Default::default())),
        columns: cells::columns(source.is_some_and(Source::is_partitioned)),
        files: list(inner, &dataset).into_iter().filter(|file| !scope.skips(&file.partition)).collect(),
        absent_columns: Default::default(),
        deferred: None,
        readings: Vec::new(),
        facts: Default::default(),
        other_formats: Vec::new(),
        partitioning: Vec::new(),
        partitioned_columns: Default::default(),
        other_specs: Vec::new(),
        documentation: Documentation::default(),
        problems: Vec::new(),
        notes: Default::default(),
        omissions: inner.losses.get(&dataset).cloned().unwrap_or_default(),
        target: known_target.unwrap_or_else(|| target_state(inner, &(target_connection, target))),
        dataset,
        inputs: Default::default(),
        view: None,
        adoption: Default::default(),
        carriable: Default::default(),
    };
    match (existing, source) {
        (Some(table), _) => Ok(existing::inspect(inner, table, &scope, inspection)),
        (None, Some(source)) => {
            let mut inspection = Inspection { format: Some(source.format(reading.spark)?), ..inspection };
            let limit = reading.scan.and_then(|scan| scan.defers_above_bytes);
            if source.needs_inference && limit.is_some_and(|limit| inspection.files.bytes() > limit) {
                inspection.columns.clear();
                inspection.files.update(|file| file.rows = None);
                inspection.deferred = Some(String::new());
            }
            if let Some(amend) = inner.amendments.get(&inspection.dataset) {
                amend(&mut inspection);
            }
            Ok(inspection)
        }
        (None, None) => Err(refuse(Code::SourceUnreadable, "the table", "there is none")),
    }
}

pub(crate) fn list_source(inner: &mut Inner, plan: &Plan) -> Result<SourceFiles, Failure> {
    let dataset = &plan.source.dataset;
    let Some(source) = inner.source(dataset) else {
        return Err(refuse(Code::SourceChanged, "the table is not where it was planned", "its folder is gone"));
    };
    let listed = list(inner, dataset);
    if source_changes::changes(plan, &listed).is_none()
        && let Some(version) = source.version_of(&listed)
    {
        inner.record.source_listed(&inner.store, plan.migration, version);
    }
    Ok(listed)
}

/// Stages a new table, or the files that a snapshot adds.
pub(crate) fn stage(inner: &mut Inner, machine: Option<usize>, request: &StageRequest) -> StagedTable {
    let plan = &request.plan;
    let mut place = format!("{}-{}-{}-{}", plan.migration, request.run, request.epoch, request.attempt);
    if let Some(base) = &request.base {
        // One attempt stages a change again on each state of its table.
        place = format!("{place}-{}", Hash256::of(base.head.metadata_location.as_bytes()).short());
    }
    let location = format!("{}/metadata/{place}.json", plan.target.location);
    let files: Vec<&String> = request.files.iter().map(|file| &file.location).collect();
    let text = format!("{} {} {files:?} {:?}", request.uuid, request.at_millis, request.summary);
    let hash = Hash256::of(text.as_bytes());
    let dataset = &plan.source.dataset;
    let version = inner.sources.get(dataset).and_then(|source| source.version_of(&plan.source.files));
    let author = Author { migration: plan.migration, run: request.run, epoch: request.epoch, attempt: request.attempt };
    let with_content = |file: &StagedFile| match inner.store.get(&file.location) {
        Some(object) if !is_hashed(file) => StagedFile { content: object.content(), ..file.clone() },
        _ => file.clone(),
    };
    let mut properties = request.properties.clone();
    if request.base.is_none() {
        properties.insert("skein.migration".to_owned(), plan.migration.to_string());
        properties.insert(loaded_from::property(plan.migration), loaded_from::value(plan, ""));
    }
    let metadata = Metadata {
        uuid: request.uuid,
        columns: plan.target.columns.iter().map(|column| column.name.clone()).collect(),
        files: request.files.iter().map(with_content).collect(),
        tombstone: false,
        purpose: if request.uuid == PlannedRejects::uuid(plan.migration) { Purpose::Rejects } else { Purpose::Target },
        hash,
        author: Some(author),
        source: Some((dataset.clone(), version)),
        history: History {
            is_followed: plan.follow.is_some(),
            held: (
                plan.round().map(|round| round.held.clone()).unwrap_or_default(),
                matches!(plan.kind(), PlanKind::Rollback { .. }),
            ),
            properties,
            last_writer: Some(plan.migration.to_string()),
            committed: [(plan.migration, request.files.to_vec())].into(),
            has_checks: !plan.checks.sql.is_empty(),
            ..History::default()
        },
    };
    inner.create(machine, &location, Object::Metadata(Box::new(metadata)), author);
    request.staged_as(location, hash)
}

/// Skein knows no hash of a file that others wrote.
fn is_hashed(file: &StagedFile) -> bool {
    file.content != Sum128::default()
}

pub(crate) fn read_staged(
    inner: &mut Inner,
    request: &ReadRequest,
    strike: Option<&Strike>,
) -> Result<TableReading, Failure> {
    let at = &request.table.metadata_location;
    let Some(table) = inner.store.metadata(at) else {
        return Err(refuse(Code::StagedFileChanged, at, "it is missing"));
    };
    let mut reading =
        TableReading { metadata_hash: table.hash, files: table.files.len() as u64, ..TableReading::default() };
    for file in request.files.iter() {
        reading.files_compared += 1;
        if let Some(FileReading::Damaged(why)) = request.checked.readings.get(&file.location) {
            reading.file_differences.push(format!("{}: {why}", file.location));
            continue;
        }
        match inner.store.get(&file.location) {
            Some(object) if object.content() == file.content || !is_hashed(file) => {
                reading.manifest_rows += object.rows()
            }
            Some(_) => reading.file_differences.push(format!("{} has other content than was recorded", file.location)),
            None => reading.file_differences.push(format!("{} is missing", file.location)),
        }
    }
    reading.summary_rows = reading.manifest_rows;
    reading.partition_read = partition_read(inner, request);
    if let (Some(Strike { effect: Effect::Misread, name }), Some(file)) = (strike, request.files.first()) {
        reading.file_differences.push(format!("{} reads with other content than was recorded", file.location));
        inner.faults.count(name);
    }
    if reading.file_differences.is_empty() {
        inner.record.was_read_back(at);
    }
    Ok(reading)
}

/// Rows of the first file's partition, counted by their cells, against those of the files that claim to lie in it.
fn partition_read(inner: &Inner, request: &ReadRequest) -> Option<RuleCheck> {
    let field = request.plan.target.partitioning.first()?;
    let wanted = request.files.first()?.partition.first()?;
    let place = request.plan.target.columns.iter().position(|column| column.name == field.column)?;
    let rows = request.files.iter().filter_map(|file| match inner.store.get(&file.location) {
        Some(Object::Data(rows)) => Some(rows),
        _ => None,
    });
    let by_cells = rows.flatten().filter(|row| row[place].as_deref() == wanted.as_str()).count() as u64;
    let of_partition = request.files.iter().filter(|file| file.partition.first() == Some(wanted));
    let by_files: u64 = of_partition.map(|file| file.rows).sum();
    Some(RuleCheck {
        rule: "partition".to_owned(),
        checked: format!("{} = {wanted}", field.column),
        holds: by_cells == by_files,
        found: format!("{by_cells} rows by their cells, {by_files} by their files"),
    })
}

pub(crate) fn load(inner: &Inner, name: &Name) -> Result<Option<LoadedTable>, Failure> {
    let Some(location) = inner.catalog.get(name) else { return Ok(None) };
    let Some(table) = inner.store.metadata(location) else {
        return Err(refuse(Code::Io, location, "the name points at nothing"));
    };
    let placement = inner.reservations.get(location).copied().map(Placement::Reserved);
    Ok(Some(LoadedTable {
        uuid: table.uuid,
        metadata_location: location.clone(),
        tombstone: table.tombstone,
        placement,
        is_misreported: inner.misreports,
        folders: None,
    }))
}

/// Writes the metadata file of a reservation, as the catalog does.
pub(crate) fn stage_reservation(inner: &mut Inner, request: &ReserveRequest) -> String {
    let ReserveRequest { plan, reservation } = request;
    let location = format!("{}/metadata/tombstone-reserved-{}.json", plan.target.location, inner.reservations.len());
    let uuid = TableUuid::derive(plan.migration, reservation.run, &Hash256::of(location.as_bytes()));
    let metadata = Metadata { tombstone: true, purpose: Purpose::Target, ..Metadata::foreign(uuid, &location) };
    inner.store.put(&location, Object::Metadata(Box::new(metadata)));
    inner.reservations.insert(location.clone(), *reservation);
    inner.record.mark("table reserved");
    location
}

/// Notes what a registration met.
pub(crate) fn mark_registration(inner: &mut Inner, request: &RegisterRequest, done: bool, strike: Option<&Strike>) {
    if done || strike.is_some_and(|strike| matches!(strike.effect, Effect::Conflict)) {
        return;
    }
    let standing = inner.catalog.get(&(request.connection.clone(), request.name.clone()));
    let Some(standing) = standing else { return };
    if *standing == request.metadata_location {
        inner.record.mark("registration repeated");
    } else if inner.store.metadata(standing).is_some_and(|table| table.tombstone) {
        inner.record.mark("zombie publication refused by a tombstone");
    } else {
        inner.record.mark("registration refused: the name is taken");
    }
}

pub(crate) fn stage_tombstone(inner: &mut Inner, machine: Option<usize>, request: &TombstoneRequest) -> String {
    let plan = &request.plan;
    let place = format!("{}-{}-{}-{}", plan.migration, request.run, request.epoch, request.attempt);
    let location = format!("{}/metadata/tombstone-{place}.json", plan.target.location);
    let author = Author { migration: plan.migration, run: request.run, epoch: request.epoch, attempt: request.attempt };
    let metadata = Metadata {
        uuid: request.uuid,
        columns: plan.target.columns.iter().map(|column| column.name.clone()).collect(),
        files: Vec::new(),
        tombstone: true,
        purpose: Purpose::Target,
        hash: Hash256::of(location.as_bytes()),
        author: Some(author),
        source: None,
        history: History::default(),
    };
    inner.create(machine, &location, Object::Metadata(Box::new(metadata)), author);
    location
}

/// Removes files of hand-outs by this epoch or older that are not to be kept.
pub(crate) fn collect(inner: &mut Inner, machine: Option<usize>, request: &CollectRequest) -> Collected {
    let folder = format!("{}/data/{}/{}/", request.table_location, request.migration, request.run);
    let author =
        Author { migration: request.migration, run: request.run, epoch: request.up_to, attempt: Attempt::default() };
    let mut collected = Collected::default();
    // The engine keeps every file that a table lists. An intact ledger relies on that in two cases only: rejects can be a round ahead of
    // the ledger, and a table that was renamed before its commit was confirmed has files of a run that counts as unpublished.
    let name = (request.connection.clone(), request.name.clone());
    let is_of_rejects = inner.table(&name).is_some_and(|table| table.purpose == Purpose::Rejects);
    let mut listed = if is_of_rejects { inner.reachable(&name) } else { Default::default() };
    if !request.keep.iter().any(|location| location.starts_with(&folder)) {
        listed.extend(inner.entries.renamed_by_owners.iter().flat_map(|name| inner.reachable(name)));
    }
    // After a recovery from a backup, only the table knows the files of later rounds.
    listed.extend(inner.store.forgotten.iter().cloned());
    for location in inner.store.below(&folder).into_iter().filter(|location| !listed.contains(location)) {
        let epoch = location[folder.len()..].split('-').next().and_then(|epoch| epoch.parse().ok()).map(Epoch);
        if request.keep.contains(&location) || epoch.is_none_or(|epoch| epoch > request.up_to) {
            continue;
        }
        if !request.is_sole_writer && !request.scratch.contains(&location) {
            collected.left += 1;
            continue;
        }
        inner.delete(machine, &location, author);
        collected.files += 1;
    }
    collected
}

/// The files of a dataset; none while it is gone.
pub(crate) fn list(inner: &Inner, dataset: &TableName) -> SourceFiles {
    let files = inner.source(dataset).and_then(Source::files).unwrap_or_default();
    files.iter().map(|table| table.file.clone()).collect()
}

/// A source file of a plan, and the name of its table.
pub(crate) fn source_file<'a>(
    inner: &'a Inner,
    plan: &'a Plan,
    file: u32,
) -> Result<(&'a TableName, &'a SourceTable), Failure> {
    let (source, position) = plan.table_of(file).expect("a batch reads files of its plan");
    let planned = &source.files.at(position as usize);
    let is_planned = |table: &&SourceTable| {
        table.file.path == planned.path && (plan.follow.is_none() && source.files.is_loaded() || table.file == *planned)
    };
    // Files are read by their paths, whatever their table is called.
    let files = inner.sources.get(&source.dataset).and_then(Source::files).unwrap_or_default();
    Ok((&source.dataset, files.iter().find(is_planned).ok_or_else(|| changed(plan, planned))?))
}

pub(crate) fn changed(plan: &Plan, file: &SourceFile) -> Failure {
    let why = format!("{} is another file than when it was read", file.path);
    let problem = Problem::new(Code::SourceChanged, "the source changed under a batch", why, "retry the migration");
    Failure::permanent(problem.of(&plan.source.dataset))
}
