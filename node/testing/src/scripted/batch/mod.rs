//! One batch in the scripted world, step by step: read, write file after file, read back.
//!
//! In: a request, what goes wrong. Out: a result, or a failure; files, some of them even if it fails. Holds: nothing. Time
//! passes between the steps, so whoever runs it can die between two files. Not here: what becomes of rows (`rows`).

mod merge;
mod shuffle;

use std::collections::BTreeMap;

use serde_json::Value;
use skein_model::data_plane::{BatchRequest, BatchResult, Failure, StagedFile, StagedKind};
use skein_model::evidence::ColumnEvidence;
use skein_model::ids::TableName;
use skein_model::plan::pack::Pack;
use skein_model::plan::{Batch, BatchKind, ComparedSide, Plan, PlanKind, SparkRole, TargetColumn, source_changes};
use skein_model::problem::Code;
use skein_model::round::{FileBin, FileShare, Partition};
use skein_model::source::{BatchSurvey, SourceFile};

use super::data::cells::{self, Cell};
use super::data::rows::{self, Made, Moved, Row, refuse};
use super::faults::Strike;
use super::faults::fault::Effect;
use super::operations::existing;
use super::operations::tables::{changed, list, source_file};
use super::state::outside::Author;
use super::state::source::SourceTable;
use super::state::store::{Object, ROW_BYTES};
use super::state::{Inner, spark};

/// A batch that has read its rows.
#[derive(Debug, Default)]
pub(super) struct Running {
    /// Its input files as they were when they were read, each with its table.
    inputs: Vec<(TableName, SourceFile)>,
    /// Files that are still to be written, the next one last.
    left: Vec<(String, Unwritten)>,
    /// The result so far.
    result: BatchResult,
}

#[derive(Debug)]
struct Unwritten {
    kind: StagedKind,
    object: Object,
    partition: Vec<Value>,
    /// The source partition of a file of rejects.
    rejected_of: Option<Partition>,
}

impl Unwritten {
    fn scratch(kind: StagedKind, object: Object) -> Self {
        Self { kind, object, partition: Vec::new(), rejected_of: None }
    }
}

fn strikes(strike: Option<&Strike>, wanted: impl Fn(&Effect) -> bool) -> Option<&'static str> {
    strike.filter(|strike| wanted(&strike.effect)).map(|strike| strike.name)
}

/// Reads what the batch is about, and computes what it is going to write.
pub(super) fn read(inner: &mut Inner, request: &BatchRequest, strike: Option<&Strike>) -> Result<Running, Failure> {
    let plan = &request.plan;
    if plan.follow.is_none()
        && plan.inference.is_none()
        && plan.source.files.is_loaded()
        && let Some(problem) = source_changes::changes(plan, &list(inner, &plan.source.dataset))
    {
        return Err(Failure::permanent(problem));
    }
    let absent = || refuse(Code::Internal, "the batch", "the plan has none");
    let batch = plan.batch(request.batch).ok_or_else(absent)?;
    let kind = plan.batch_kind(request.batch).ok_or_else(absent)?;
    match kind {
        BatchKind::Infer { .. } => {
            let survey = BatchSurvey { dataset: plan.source.dataset.clone(), content: request.batch.to_string() };
            let result = BatchResult { inference: Some(Box::new(survey)), ..BatchResult::default() };
            Ok(Running { result, ..Running::default() })
        }
        BatchKind::Pack => pack_files(inner, request, batch.pack.ok_or_else(absent)?, strike),
        BatchKind::Merge => merge::merge_runs(inner, request, batch.pack.ok_or_else(absent)?, strike),
        BatchKind::Shuffle => shuffle::pass_on(inner, request, batch, batch.sends.ok_or_else(absent)?),
        BatchKind::Compact => {
            let PlanKind::Compaction { bins, .. } = plan.kind() else { return Err(absent()) };
            Ok(compact_files(inner, request, &bins[request.batch.batch.0 as usize], strike))
        }
        BatchKind::Compare(ComparedSide::Table(planned)) => {
            let verified = Some(existing::compared(&existing::compared_rows(inner, plan, planned, batch)?, false));
            Ok(Running { result: BatchResult { verified, ..BatchResult::default() }, ..Running::default() })
        }
        BatchKind::Identify { .. }
        | BatchKind::Match { .. }
        | BatchKind::Resolve
        | BatchKind::Write
        | BatchKind::Adopt
        | BatchKind::Rewrite
        | BatchKind::Compare(_) => apply_rules(inner, request, batch, kind, strike),
    }
}

/// Passes the batch's rows through the plan's rules, and does with the kept ones what its kind says.
fn apply_rules(
    inner: &mut Inner,
    request: &BatchRequest,
    batch: &Batch,
    kind: BatchKind<'_>,
    strike: Option<&Strike>,
) -> Result<Running, Failure> {
    let plan = &request.plan;
    let mut prior = prior(inner, request, batch)?;
    let stage = plan.stage(request.batch.stage).map(|stage| stage.kind);
    let mut running = Running::default();
    let (mut tables, mut rows) = (Vec::new(), Vec::new());
    let mut rewrite = None;
    if let Some(target) =
        plan.change.as_ref().and_then(|change| change.table.as_ref()).filter(|_| plan.reads_target(batch))
    {
        let first = u32::try_from(plan.source.files.len()).expect("a handful of files");
        let mut inputs = batch.inputs.clone();
        if kind == BatchKind::Rewrite {
            inputs.retain(|input| prior.iter().any(|loser| loser.file == input.file));
            running.result.replaced = Some(inputs.iter().map(|input| input.file - first).collect());
            rewrite = plan.of_target(request.batch, inputs.clone(), |_| true);
        } else if batch.sends.is_none() && request.batch.batch.0 == 0 {
            // The next stage needs the source's identities too.
            running.result.files = request.prior.to_vec();
        }
        for input in inputs {
            rows.extend(existing::rows_of(inner, input.file, &target.files.at((input.file - first) as usize).path)?);
        }
    } else {
        for input in &batch.inputs {
            if plan.table_of(input.file).is_some_and(|(table, _)| table.format.is_opaque()) {
                rows.extend(spark::exported(inner, request, input.file)?);
                continue;
            }
            let (dataset, table) = source_file(inner, plan, input.file)?;
            running.inputs.push((dataset.clone(), table.file.clone()));
            rows.extend(table.rows(input.file));
            tables.push(table.clone());
        }
    }
    // If an upsert's source is large, all of its target's keys are sent, and the resolving batches match them.
    if matches!(kind, BatchKind::Match { .. }) && batch.sends.is_some() && batch.reads.is_none() {
        prior.clone_from(&rows);
    } else if kind == BatchKind::Resolve && batch.sends.is_some() {
        let is_of_source = |row: &Row| (row.file as usize) < plan.source.files.len();
        let source: Vec<Row> = prior.iter().copied().filter(is_of_source).collect();
        prior = rows::matching(plan, &prior, &source)?;
    }
    let (mut moved, rejected) = match rows::make(rewrite.as_ref().unwrap_or(plan), stage, batch.range, &rows, &prior)? {
        Made::Scratch(files, evidence) => {
            let files = match batch.sends {
                Some(sends) => vec![shuffle::sent(sends, files, &shuffle::received(inner, request, batch)?)],
                None => files.into_iter().map(|(kind, rows)| Unwritten::scratch(kind, Object::Scratch(rows))).collect(),
            };
            running.left = named(request, files);
            running.result.evidence = *evidence;
            return Ok(running);
        }
        Made::Data { moved, rejected, evidence } => {
            running.result.evidence = *evidence;
            for file in rows.chunk_by(|one, other| one.file == other.file) {
                let source = plan.source.files.get(file[0].file as usize);
                running.result.file_sums.extend(source.map(|source| (source.id(), rows::sum_of(file))));
            }
            (moved, rejected)
        }
    };
    match (kind, plan.kind()) {
        (_, PlanKind::Comparison(_)) => {
            let rows: Vec<_> = moved.into_iter().map(|row| row.target).collect();
            running.result.verified = Some(existing::compared(&rows, true));
        }
        (_, PlanKind::Verification { planned, .. }) => {
            let made: Vec<_> =
                moved.iter().map(|row| (cells::partition(row.part), std::slice::from_ref(&row.target))).collect();
            running.result.verified =
                Some(Box::new(super::operations::rounds::verified(inner, planned, batch.range, &made)));
        }
        (BatchKind::Adopt, _) => {
            for (file, object) in adopted(plan, &tables, &moved) {
                inner.store.put(&file.location, object);
                running.result.files.push(file);
            }
        }
        _ => {
            if plan.strategy.spark_role() == Some(SparkRole::Writes) && !batch.inputs.is_empty() {
                moved = spark::written(inner, request)?;
            }
            spoil(inner, &mut moved, strike);
            let mut files = packed(request, moved, inner.rows_per_file);
            files.extend(rejects(&rejected));
            running.left = named(request, files);
        }
    }
    Ok(running)
}

/// One file for each of this part's partitions, of those that the unit has staged.
fn pack_files(
    inner: &mut Inner,
    request: &BatchRequest,
    pack: Pack,
    strike: Option<&Strike>,
) -> Result<Running, Failure> {
    let mut partitions = BTreeMap::new();
    for (partition, row) in merge::ordered_rows(inner, request, pack)? {
        partitions.entry(merge::key_of(&partition)).or_insert((partition, Vec::new())).1.push(row);
    }
    let (part, parts) = merge::part_of(pack);
    let mut own: Vec<_> = partitions.into_values().skip(part as usize).step_by(parts as usize).collect();
    if let Some(name) = strikes(strike, |effect| matches!(effect, Effect::LoseRow))
        && own.iter_mut().find(|(_, rows)| rows.len() > 1).and_then(|(_, rows)| rows.pop()).is_some()
    {
        inner.faults.count(name);
    }
    inner.record.mark("files packed");
    let file = |(partition, rows)| Unwritten {
        kind: StagedKind::Data,
        object: Object::Data(rows),
        partition,
        rejected_of: None,
    };
    let mut running = Running { left: named(request, own.into_iter().map(file).collect()), ..Running::default() };
    let column = |column: &TargetColumn| ColumnEvidence { column: column.name.clone(), ..ColumnEvidence::default() };
    running.result.evidence.columns = request.plan.target.columns.iter().map(column).collect();
    running.result.evidence.summed = true;
    Ok(running)
}

/// One file for each bin, unless a published file is damaged.
fn compact_files(inner: &mut Inner, request: &BatchRequest, bins: &[FileBin], strike: Option<&Strike>) -> Running {
    let mut running = Running::default();
    let mut files = Vec::new();
    for bin in bins {
        let mut all = Vec::new();
        for file in bin {
            if inner.store.get(&file.location).map(Object::content) != file.content {
                running.result.damage = Some(format!("{}: its bytes are not those that were written", file.location));
                return running;
            }
            all.extend_from_slice(inner.store.rows(&file.location));
        }
        running.result.evidence.expected.merge(&rows::checksum(&all));
        if let Some(name) = strikes(strike, |effect| matches!(effect, Effect::LoseRow)) {
            all.pop();
            inner.faults.count(name);
        }
        let partition = bin[0].to_staged().partition;
        files.push(Unwritten { kind: StagedKind::Data, object: Object::Data(all), partition, rejected_of: None });
    }
    inner.record.mark("files compacted");
    Running { left: named(request, files), ..running }
}

/// A file of rejects for each source partition. It has the source's cells.
fn rejects(rejected: &[Row]) -> impl Iterator<Item = Unwritten> {
    let mut partitions: BTreeMap<Partition, Vec<Vec<Cell>>> = BTreeMap::new();
    for row in rejected {
        partitions.entry(cells::partition(row.part)).or_default().push(row.cells());
    }
    partitions.into_iter().map(|(partition, rows)| Unwritten {
        kind: StagedKind::Data,
        object: Object::Data(rows),
        partition: Vec::new(),
        rejected_of: Some(partition),
    })
}

/// The source's files as those of the target, with what a reader finds in them. An adopting plan keeps all rows, in their order.
fn adopted(plan: &Plan, tables: &[SourceTable], moved: &[Moved]) -> Vec<(StagedFile, Object)> {
    let mut rows = moved.iter().map(|row| row.target.clone());
    let adopt = |table: &SourceTable| {
        let object = Object::Data(rows.by_ref().take(table.values.len()).collect());
        let file = StagedFile {
            location: format!("{}/{}", plan.source.location, table.file.path),
            kind: StagedKind::Data,
            rows: object.rows(),
            bytes: table.file.bytes,
            content: object.content(),
            partition: table.part.map(|part| Value::String(cells::part_name(part))).into_iter().collect(),
            adopted: Some(Vec::new()),
            layout: None,
            proven: None,
        };
        (file, object)
    };
    tables.iter().filter(|table| !table.values.is_empty()).map(adopt).collect()
}

/// Lets rows or nulls get lost on the way.
fn spoil(inner: &mut Inner, moved: &mut Vec<Moved>, strike: Option<&Strike>) {
    if let Some(name) = strikes(strike, |effect| matches!(effect, Effect::LoseRow))
        && moved.pop().is_some()
    {
        inner.faults.count(name);
    }
    if let Some(name) = strikes(strike, |effect| matches!(effect, Effect::LoseNull))
        && let Some(cell) = moved.iter_mut().flat_map(|row| &mut row.target).find(|cell| cell.is_none())
    {
        *cell = Some(String::new());
        inner.faults.count(name);
    }
}

/// The rows of an earlier stage's files; those of one range, if the batch is about one.
fn prior(inner: &Inner, request: &BatchRequest, batch: &Batch) -> Result<Vec<Row>, Failure> {
    if batch.reads.is_some() {
        return Ok(shuffle::received(inner, request, batch)?.into_iter().map(|sent| sent.row).collect());
    }
    let mut rows = Vec::new();
    for file in request.prior.iter() {
        if let (Some(range), StagedKind::Identities { range: of }) = (batch.range, file.kind)
            && range != of
        {
            continue;
        }
        match inner.store.get(&file.location) {
            Some(Object::Scratch(found)) => rows.extend(found.iter().copied()),
            _ => return Err(refuse(Code::StagedFileChanged, &file.location, "it is missing")),
        }
    }
    Ok(rows)
}

/// Rows of the target in files: one partition each, and no longer than allowed.
fn packed(request: &BatchRequest, moved: Vec<Moved>, most: usize) -> Vec<Unwritten> {
    let mut parts: Vec<(Option<u32>, Vec<Vec<Cell>>)> = Vec::new();
    for row in moved {
        match parts.iter_mut().find(|(part, rows)| *part == row.part && rows.len() < most) {
            Some((_, rows)) => rows.push(row.target),
            None => parts.push((row.part, vec![row.target])),
        }
    }
    let fields = request.plan.target.partitioning.len();
    let partition = |part: Option<u32>| {
        let value = part.map(|part| Value::String(cells::part_name(part)));
        value.into_iter().take(fields).collect()
    };
    let file = |(part, rows)| Unwritten {
        kind: StagedKind::Data,
        object: Object::Data(rows),
        partition: partition(part),
        rejected_of: None,
    };
    parts.into_iter().map(file).collect()
}

fn named(request: &BatchRequest, files: Vec<Unwritten>) -> Vec<(String, Unwritten)> {
    let BatchRequest { plan, run, epoch, batch, attempt, .. } = request;
    let with_name = |(number, file): (usize, Unwritten)| {
        let table =
            file.rejected_of.as_ref().and(plan.rejects.as_ref()).map_or(&plan.target, |rejects| &rejects.target);
        let folder = plan.comparison.as_ref().and_then(|planned| planned.scratch.as_ref()).unwrap_or(&table.location);
        (format!("{folder}/data/{}/{run}/{epoch}-{batch}-{attempt}-{number}.parquet", plan.migration), file)
    };
    files.into_iter().enumerate().map(with_name).rev().collect()
}

/// Writes one more file; false when there is none. A fault may strike between two files.
pub(super) fn write_one(
    inner: &mut Inner,
    machine: Option<usize>,
    request: &BatchRequest,
    running: &mut Running,
    strike: Option<&Strike>,
) -> Result<bool, Failure> {
    if let Some(Strike { effect: Effect::HalfWay(failure), name }) = strike
        && !running.result.files.is_empty()
    {
        inner.faults.count(name);
        if !running.left.is_empty() {
            inner.record.mark("batch failed half-way");
        }
        return Err(failure.clone());
    }
    let Some((location, Unwritten { kind, object, partition, rejected_of })) = running.left.pop() else {
        return Ok(false);
    };
    let rows = object.rows();
    let file = StagedFile {
        location: location.clone(),
        kind,
        rows,
        bytes: rows * ROW_BYTES,
        content: object.content(),
        partition,
        adopted: None,
        layout: None,
        proven: None,
    };
    let BatchRequest { plan, run, epoch, attempt, .. } = request;
    let author = Author { migration: plan.migration, run: *run, epoch: *epoch, attempt: *attempt };
    inner.create(machine, &location, object, author);
    match rejected_of {
        Some(partition) => {
            running.result.rejects.push(file);
            let sum = rows::checksum(inner.store.rows(&location)).sum;
            running.result.reject_shares.push(FileShare { partition, sum });
        }
        None => running.result.files.push(file),
    }
    Ok(true)
}

/// Reads everything back, looks at the inputs once more, and completes the evidence.
pub(super) fn finish(
    inner: &mut Inner,
    request: &BatchRequest,
    running: Running,
    strike: Option<&Strike>,
) -> Result<BatchResult, Failure> {
    let Running { inputs, mut result, .. } = running;
    let BatchResult { files: written, evidence, .. } = &mut result;
    // Files are read by their paths, so a source that has its backup name still has them.
    let files_of = |dataset: &TableName| list(inner, &inner.entries.present_name(dataset));
    if let Some((_, file)) = inputs.iter().find(|(dataset, file)| !files_of(dataset).iter().any(|one| one == *file)) {
        return Err(changed(&request.plan, file));
    }
    let mut shares = Vec::new();
    if written.iter().any(|file| file.kind == StagedKind::Data) || request.batch.stage.0 + 1 == stages(request) {
        let mut found = Vec::new();
        for file in &*written {
            match inner.store.get(&file.location) {
                Some(Object::Data(rows)) => {
                    let partition = file.partition.iter().map(|value| value.as_str().map(str::to_owned)).collect();
                    shares.push(FileShare { partition, sum: rows::checksum(rows).sum });
                    found.extend(rows.iter().cloned());
                }
                _ => return Err(refuse(Code::StagedFileChanged, &file.location, "it cannot be read back")),
            }
        }
        // A misreading must not hide exactly the row that Spark has doubled.
        let has_surplus =
            request.plan.strategy.spark_role() == Some(SparkRole::Writes) && found.len() as u64 > evidence.kept.rows;
        if let Some(name) = strikes(strike, |effect| matches!(effect, Effect::Misread))
            && !has_surplus
            && found.pop().is_some()
        {
            inner.faults.count(name);
        }
        rows::read_back(&request.plan, evidence, &found);
    }
    let adopted = written.iter().zip(&shares).filter(|(file, _)| file.adopted.is_some());
    result.adopted_sums = adopted.map(|(file, share)| (file.location.clone(), share.sum)).collect();
    result.follow = request.plan.follow.as_ref().map(|_| shares);
    Ok(result)
}

fn stages(request: &BatchRequest) -> u32 {
    u32::try_from(request.plan.stages.len()).expect("a plan has a handful of stages")
}
