//! Tries a plan's rules and writes nothing: on sample rows, on a policy's examples, or against an existing table.

use std::collections::{BTreeMap, BTreeSet};

use arrow::array::{ArrayRef, BooleanArray, RecordBatch};
use arrow::compute::filter_record_batch;
use arrow::datatypes::SchemaRef;
use arrow::error::ArrowError;
use serde_json::Value;
use skein_engine_catalogs::iceberg::partition::Partitioner;
use skein_engine_rows::dictionaries::TextForm;
use skein_engine_rows::transform::{BrokenRows, Transform, TransformError, constant};
use skein_engine_storage::failure::internal;
use skein_model::data_plane::Failure;
use skein_model::plan::trial::{
    ExampleMismatch, ExampleRow, MASKED, MeasuredBatch, RowFate, SampleCell, Scan, Touched, Trial, TrialResult,
    TrialRow,
};
use skein_model::plan::{BatchInput, Plan, Rule, SparkRole};

use super::compare::values;
use super::dedup::identify::key_hasher;
use super::dedup::matching::{KEY_BYTES, KeySet, each_match, request_of_keys};
use super::failures::{OrRefused, placed};
use super::input::{Place, Sources};
use super::work::{Work, is_uniform};

/// Rows at the start of each sampled file.
const SAMPLE_ROWS: usize = 1_000;
/// A scan ends after so many broken rows, which are slow to find, or files.
const MAX_BROKEN: u64 = 5_000;
const MAX_FILES: usize = 200;

/// Tries a plan on rows of its source, before any batch runs.
pub fn try_plan(work: &Work<'_>, trial: &Trial) -> Result<TrialResult, Failure> {
    let mut transform = work.transform()?;
    match trial {
        Trial::Sample { shown } => sample(work, &mut transform, &Scan { shown: *shown, ..Scan::default() }),
        Trial::Scan(scan) => sample(work, &mut transform, scan),
        Trial::Touched if work.plan().strategy.spark_role() == Some(SparkRole::Reads) => Ok(TrialResult::default()),
        Trial::Touched => Ok(TrialResult { touched: touched(work, &mut transform)?, ..TrialResult::default() }),
        Trial::Partitions => {
            let partitions = super::partition_count::estimate(work, &mut transform)?;
            Ok(TrialResult { partitions, ..TrialResult::default() })
        }
        Trial::Measure => Ok(TrialResult { measured: Some(measure(work)?), ..TrialResult::default() }),
        Trial::Examples(examples) => {
            let examples =
                examples.iter().map(|example| check_example(work.plan(), &mut transform, example).err()).collect();
            Ok(TrialResult { examples, ..TrialResult::default() })
        }
    }
}

fn measure(work: &Work<'_>) -> Result<MeasuredBatch, Failure> {
    let (files, counters) = (&work.files.writing_to_memory(), &super::Counters::default());
    let result = super::run_batch(&Work { files, counters, ..*work })?;
    let counted = counters.metrics();
    let bytes_out = result.files.iter().map(|file| file.bytes).sum();
    Ok(MeasuredBatch { bytes_in: counted.bytes_read, bytes_out, micros: counted.batch_micros })
}

fn broken(error: ArrowError) -> Failure {
    internal("trying the rules", error)
}

/// Shows record batches of a source file to `take` until it returns false.
fn read(
    work: &Work<'_>,
    file: usize,
    mut take: impl FnMut(&RecordBatch, Place) -> Result<bool, Failure>,
) -> Result<(), Failure> {
    let inputs = vec![BatchInput { file: u32::try_from(file).expect("plans count in 32 bits"), row_groups: None }];
    let mut sources = Sources::of(work, inputs, TextForm::Plain);
    while let Some((batch, place)) = sources.next()? {
        if !take(&batch, place)? {
            break;
        }
    }
    Ok(())
}

/// A batch after the rules.
pub(super) struct Tried {
    /// Which rows the filter keeps.
    kept: BooleanArray,
    pub(super) target: RecordBatch,
    broken: BrokenRows,
}

pub(super) fn apply(transform: &mut Transform, batch: &RecordBatch) -> Result<Tried, TransformError> {
    let all = || Ok((BooleanArray::from(vec![true; batch.num_rows()]), BrokenRows::new()));
    let (kept, mut broken) = transform.filter().map_or_else(all, |(_, filter)| filter.sort_out(batch, usize::MAX))?;
    let rows = filter_record_batch(batch, &kept).map_err(|error| TransformError::Plan { why: error.to_string() })?;
    let (target, among_kept) = transform.sort_out(&rows, usize::MAX)?;
    let numbers: Vec<usize> = kept.values().set_indices().collect();
    broken.extend(among_kept.into_iter().map(|(at, error)| (numbers[at], error.at(numbers[at]))));
    Ok(Tried { kept, target, broken })
}

/// The files of a sample in the order in which they are read, and how many of them must be.
fn sampled_files(plan: &Plan, scan: &Scan) -> (Vec<usize>, usize) {
    let files = &plan.source.files;
    let filled: Vec<usize> =
        files.iter().enumerate().filter(|(_, file)| file.bytes > 0 && file.rows != Some(0)).map(|(at, _)| at).collect();
    let named = scan.whole.iter().chain(scan.wanted.iter().map(|(file, _)| file));
    let named = named.flat_map(|path| filled.iter().copied().filter(move |at| files.at(*at).path == *path));
    let mut seen = BTreeSet::new();
    let mut all: Vec<usize> = named.chain(plan.sample_of(&filled)).filter(|at| seen.insert(*at)).collect();
    let needed = all.len();
    all.extend(filled.iter().filter(|at| !seen.contains(at)));
    (all, needed)
}

fn sample(work: &Work<'_>, transform: &mut Transform, scan: &Scan) -> Result<TrialResult, Failure> {
    let (plan, work, shown) = (work.plan(), &Work { batch_rows: SAMPLE_ROWS, ..*work }, scan.shown);
    let (files, needed) = sampled_files(plan, scan);
    let (mut result, mut rows) = (TrialResult { is_whole: true, ..TrialResult::default() }, Vec::new());
    for (number, file) in files.into_iter().enumerate() {
        let has_enough_files = number >= MAX_FILES && scan.rows != Scan::ALL_ROWS;
        if number >= needed && (result.read >= scan.rows || result.broken >= MAX_BROKEN || has_enough_files) {
            result.is_whole = false;
            break;
        }
        let path = &plan.source.files.at(file).path;
        let wanted: Vec<u64> = scan.wanted.iter().filter(|(of, _)| of == path).map(|(_, row)| *row).collect();
        let mut faults = 0;
        read(work, file, |batch, place| {
            transform.begin_file(plan, place.file);
            let mut tried = apply(transform, batch).map_err(|error| placed(work, error, place, None))?;
            result.read += batch.num_rows() as u64;
            result.broken += tried.broken.len() as u64;
            let mut written = 0..;
            for (row, at) in (0..batch.num_rows()).zip(place.row..) {
                let error = tried.broken.get(&row);
                let after = if tried.kept.value(row) && error.is_none() { written.next() } else { None };
                faults += usize::from(error.is_some());
                let (is_first, is_wanted) = (number < needed && at < shown as u64, wanted.contains(&(at + 1)));
                if is_first || is_wanted || error.is_some() && faults <= shown {
                    let after = after.map(|after| tried.target.slice(after, 1));
                    rows.push((
                        is_wanted,
                        sample_row(plan, (&batch.slice(row, 1), after), (file, at), error).map_err(broken)?,
                    ));
                }
            }
            if let Some((_, error)) = tried.broken.pop_first().filter(|_| result.problem.is_none()) {
                result.problem = Some(placed(work, error, place, None).problem);
            }
            let has_room = result.broken < MAX_BROKEN && (result.read < scan.rows || scan.whole.as_ref() == Some(path));
            let goes_on = has_room || wanted.iter().any(|row| *row > place.row + batch.num_rows() as u64);
            result.is_whole &= goes_on;
            Ok(goes_on)
        })?;
    }
    // After the wanted rows, up to half are ones that break a rule. The others are the first of each file.
    let mut faults = 0..shown.div_ceil(2);
    let rank =
        |(is_wanted, row): (bool, TrialRow)| ((!is_wanted, row.reason.is_none() || faults.next().is_none()), row);
    let mut ranked: Vec<_> = rows.into_iter().map(rank).collect();
    ranked.sort_by_key(|(rank, row)| (*rank, row.row));
    result.rows = ranked.into_iter().take(shown).map(|(_, row)| row).collect();
    result.rows.sort_by(|one, other| (&one.file, one.row).cmp(&(&other.file, other.row)));
    Ok(result)
}

fn sample_row(
    plan: &Plan,
    (source, target): (&RecordBatch, Option<RecordBatch>),
    (file, row): (usize, u64),
    error: Option<&TransformError>,
) -> Result<TrialRow, ArrowError> {
    let columns = &plan.source.columns;
    let hidden = |(value, column): (Option<String>, &skein_model::source::SourceColumn)| {
        value.map(|value| if plan.masking.hides(&column.name) { MASKED.to_owned() } else { value })
    };
    let before: Vec<Option<String>> = values(source)?.into_iter().zip(columns).map(hidden).collect();
    let after = target.as_ref().map(values).transpose()?.into_iter().flatten().zip(&plan.target.columns).map(
        |(value, column)| {
            let position =
                column.origin.source_column().and_then(|name| columns.iter().position(|column| column.name == name));
            SampleCell { changed: position.is_none_or(|position| before[position] != value), value }
        },
    );
    let fate = match (error, &target) {
        (Some(_), _) if plan.rejects.is_some() => RowFate::Rejected,
        (Some(_), _) => RowFate::Stops,
        (None, Some(_)) => RowFate::Written,
        (None, None) => RowFate::Filtered,
    };
    let (file, after) = (plan.source.files.at(file).path, after.collect());
    let reason = error.map(ToString::to_string);
    let failing_column = error.and_then(TransformError::column).map(str::to_owned);
    Ok(TrialRow { file, row: row + 1, before, after, fate, reason, failing_column })
}

/// One row of `schema`, which is null where `given` has no value.
fn row_of(schema: &SchemaRef, given: &BTreeMap<String, Option<String>>) -> Result<RecordBatch, String> {
    let columns =
        schema.fields().iter().map(|field| constant(field, given.get(field.name()).and_then(Option::as_deref)));
    let columns: Vec<ArrayRef> = columns.collect::<Result<_, _>>().map_err(|error| format!("the example's {error}"))?;
    RecordBatch::try_new(schema.clone(), columns).map_err(|error| error.to_string())
}

fn check_example(plan: &Plan, transform: &mut Transform, example: &ExampleRow) -> Result<(), ExampleMismatch> {
    let failed =
        |error: TransformError| ExampleMismatch { column: error.column().map(str::to_owned), why: error.to_string() };
    transform.begin_file(plan, 0);
    let given = row_of(transform.source_schema(), &example.given)?;
    let mut tried = apply(transform, &given).map_err(failed)?;
    let expected = match (tried.broken.pop_first(), &example.expected, tried.target.num_rows()) {
        (Some(_), None, _) if plan.rejects.is_some() => return Ok(()),
        (Some((_, error)), ..) => return Err(failed(error)),
        (None, None, 0) => return Ok(()),
        (None, None, _) => return Err("the row is written, and was expected to be removed".to_owned().into()),
        (None, Some(_), 0) => return Err("the filter removes the row".to_owned().into()),
        (None, Some(expected), _) => expected,
    };
    // A nested value has no cast from a string, so it is compared as a preview shows it.
    let is_nested =
        |name: &str| tried.target.schema_ref().field_with_name(name).is_ok_and(|field| field.data_type().is_nested());
    let plain = expected
        .iter()
        .filter(|(name, _)| !is_nested(name))
        .map(|(name, value)| (name.clone(), value.clone()))
        .collect();
    let wanted = row_of(transform.target_schema(), &plain)?;
    let found = values(&tried.target).map_err(|error| error.to_string())?;
    let shown = |value: &Option<String>| value.as_ref().map_or_else(|| "null".to_owned(), |value| format!("{value:?}"));
    let differences = plan.target.columns.iter().enumerate().filter_map(|(at, column)| {
        let value = expected.get(&column.name)?;
        let is_same =
            if is_nested(&column.name) { *value == found[at] } else { wanted.column(at) == tried.target.column(at) };
        let said = || format!("column {} is {}, expected {}", column.name, shown(&found[at]), shown(value));
        (!is_same).then(|| (&column.name, said()))
    });
    let (columns, differences): (Vec<&String>, Vec<String>) = differences.unzip();
    match columns.first() {
        Some(first) => Err(ExampleMismatch { column: Some((*first).clone()), why: differences.join("; ") }),
        None => Ok(()),
    }
}

/// None if the source has more keys than fit into memory.
fn touched(work: &Work<'_>, transform: &mut Transform) -> Result<Option<Touched>, Failure> {
    let plan = work.plan();
    let found = plan.found_files();
    let key = plan
        .rules
        .iter()
        .find_map(|planned| if let Rule::Upsert { key, .. } = &planned.rule { Some(key) } else { None });
    let mut hasher = key.map(|key| key_hasher(work, transform.target_schema(), key)).transpose()?;
    let (partitioner, is_uniform) = (Partitioner::of(&plan.target)?, is_uniform(plan));
    let (mut keys, mut partitions, mut hashes, mut count) = (KeySet::default(), BTreeSet::new(), Vec::new(), 0);
    for file in 0..plan.source.files.len() {
        read(work, file, |batch, place| {
            transform.begin_file(plan, place.file);
            let rows = apply(transform, batch).map_err(|error| placed(work, error, place, None))?.target;
            if let Some(hasher) = &mut hasher {
                hasher.hash(&rows, &mut hashes).or_refused(work)?;
                count += hashes.iter().filter(|hash| keys.insert(**hash)).count() as u64;
                return Ok(count * KEY_BYTES <= work.request.memory_bytes);
            }
            match &partitioner {
                Some(partitioner) => partitions
                    .extend(partitioner.split(&rows)?.into_iter().map(|part| Value::from(part.partition).to_string())),
                None => partitions.extend((rows.num_rows() > 0).then(|| "[]".to_owned())),
            }
            Ok(!is_uniform || rows.num_rows() == 0)
        })?;
        if count * KEY_BYTES > work.request.memory_bytes {
            return Ok(None);
        }
    }
    let (mut matched, first) = (BTreeMap::<usize, u64>::new(), plan.source.files.len());
    if key.is_some() {
        let inputs = (0..).skip(first).take(found.len()).map(|file| BatchInput { file, row_groups: None });
        let request = request_of_keys(work, inputs.collect())?;
        each_match(&Work { request: &request, ..*work }, &keys, |_, place, rows| {
            *matched.entry(place.file as usize - first).or_default() += rows.len() as u64;
            Ok(())
        })?;
    }
    let files =
        found.iter().enumerate().filter(|(at, file)| matched.contains_key(at) || partitions.contains(&file.partition));
    let (files, rows) = files.fold((0, 0), |(files, rows), (_, file)| (files + 1, rows + file.rows));
    Ok(Some(Touched { files, rows, matched: matched.values().sum(), partitions }))
}
