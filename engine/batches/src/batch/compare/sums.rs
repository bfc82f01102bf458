//! The sums of one side's rows by partition and file, or the details that a probe asks for.

use std::collections::BTreeMap;

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch, UInt32Array};
use arrow::compute::take_record_batch;
use arrow::datatypes::{Date32Type, Schema, TimestampMicrosecondType};
use arrow::error::ArrowError;
use arrow::util::display::{ArrayFormatter, FormatOptions};
use serde_json::Value;
use skein_engine_catalogs::iceberg::partition::Partitioner;
use skein_engine_catalogs::iceberg::schema::writer_schema;
use skein_engine_formats::schema::calendar::{day_from_julian, micros_from_julian};
use skein_engine_rows::checksum::{EvolvedHasher, RowHasher};
use skein_engine_rows::dictionaries::{self, unpack_batch};
use skein_engine_rows::transform::conform::uuid_text;
use skein_engine_storage::failure::internal;
use skein_model::data_plane::{Failure, PartitionSum, RowDetails, TimeSums, VerifiedBatch};
use skein_model::plan::comparison::{FURTHER_PARTITIONS, PlannedComparison, WHOLE_TABLE};
use skein_model::round::{FieldIds, Partition, Probe};
use skein_model::shown;
use skein_model::sums::{RowSum, Sum128};

use crate::batch::failures::OrRefused;
use crate::batch::work::Work;

/// Characters of a sample's value.
const VALUE_CHARS: usize = 200;
/// Beyond so many sums, a batch of a comparison no longer tells files apart.
const MOST_FILE_SUMS: usize = 5_000;
/// Beyond so many, it no longer tells partitions apart. A wrong table can have one for each row.
const MOST_SUMS: usize = 50_000;

/// The rows that one sum stands for.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct SumKey<'a> {
    /// `None` on the table's side.
    source: Option<&'a Partition>,
    target: String,
    /// Only a comparison tells files apart.
    file: Option<u32>,
}

pub(super) struct SideSums<'a> {
    work: &'a Work<'a>,
    probe: Option<&'a Probe>,
    /// The positions of the partition columns, and a partitioner of those alone.
    partitioner: Option<(Vec<usize>, Partitioner)>,
    rows: EvolvedHasher,
    columns: RowHasher,
    /// Whether a probe gets the sums that show a shifted time zone or calendar. Only another tool can have written those.
    sums_times: bool,
    sums: BTreeMap<SumKey<'a>, RowSum>,
    details: BTreeMap<String, RowDetails>,
}

impl<'a> SideSums<'a> {
    fn new(work: &'a Work<'a>, probe: Option<&'a Probe>, schema: &Schema, ids: &[FieldIds]) -> Result<Self, Failure> {
        let all: Vec<usize> = (0..ids.len()).collect();
        Ok(Self {
            work,
            probe,
            partitioner: None,
            rows: EvolvedHasher::new(schema, ids).or_refused(work)?,
            columns: RowHasher::new(schema, &all).or_refused(work)?,
            sums_times: false,
            sums: BTreeMap::new(),
            details: BTreeMap::new(),
        })
    }

    /// For rows with the columns of the plan's target.
    pub(super) fn of_published(work: &'a Work<'a>, probe: Option<&'a Probe>) -> Result<Self, Failure> {
        let target = &work.plan().target;
        let partitioner = Partitioner::of(target)?.as_ref().map(Partitioner::reduced);
        Ok(Self { partitioner, ..Self::new(work, probe, &writer_schema(target), &target.field_ids())? })
    }

    /// For rows that are conformed to the `schema` of the compared columns.
    pub(super) fn of_compared(
        work: &'a Work<'a>,
        planned: &'a PlannedComparison,
        schema: &Schema,
    ) -> Result<Self, Failure> {
        let probe = planned.probe.as_ref();
        let ids = vec![FieldIds { id: 0, first_nested: 0, is_added: false }; planned.columns.len()];
        let mut sums = Self { sums_times: true, ..Self::new(work, probe, schema, &ids)? };
        let mut table = planned.shared(&work.plan().target);
        let is_key = |name: &str| planned.partitioning.iter().any(|field| field.column == name);
        table.columns.retain(|column| is_key(&column.name));
        let is_whole = table.columns.is_empty() || probe.is_some_and(|probe| probe.partitions.contains(WHOLE_TABLE));
        if !is_whole {
            let keys = (0..ids.len()).filter(|at| is_key(&planned.columns[*at].name)).collect();
            sums.partitioner = Partitioner::of(&table)?.map(|partitioner| (keys, partitioner));
        }
        Ok(sums)
    }

    pub(super) fn has_probe(&self) -> bool {
        self.probe.is_some()
    }

    pub(super) fn wants(&self, partition: &str) -> bool {
        self.probe.is_none_or(|probe| probe.partitions.contains(partition))
    }

    /// Adds rows of any partitions of the table.
    pub(super) fn add(
        &mut self,
        source: Option<&'a Partition>,
        file: Option<u32>,
        batch: &RecordBatch,
    ) -> Result<(), Failure> {
        let mut hashes = Vec::new();
        for (target, positions) in self.split(batch)? {
            let mut rows = RowSum::default();
            match positions {
                _ if !self.wants(&target) => {}
                None => self.sum_or_probe(&target, batch, &mut rows)?,
                Some(positions) if self.has_probe() => {
                    self.sum_or_probe(&target, &take_record_batch(batch, &positions).map_err(broken)?, &mut rows)?;
                }
                Some(positions) => {
                    if hashes.is_empty() {
                        hashes = self.rows.hash(batch).or_refused(self.work)?;
                    }
                    positions.values().iter().for_each(|row| rows.add(hashes[*row as usize]));
                }
            }
            if !self.has_probe() {
                let key = match self.sums.len() {
                    MOST_FILE_SUMS..MOST_SUMS => SumKey { source, target, file: None },
                    MOST_SUMS.. if file.is_some() => {
                        SumKey { source, target: FURTHER_PARTITIONS.to_owned(), file: None }
                    }
                    _ => SumKey { source, target, file },
                };
                self.sums.entry(key).or_default().merge(&rows);
            }
        }
        Ok(())
    }

    /// Adds the sum of a published data file.
    pub(super) fn add_sum(&mut self, partition: &str, rows: &RowSum) {
        self.sums.entry(SumKey { source: None, target: partition.to_owned(), file: None }).or_default().merge(rows);
    }

    /// Adds rows of one [wanted](Self::wants) partition to `sum`. If there is a probe, its details get them instead.
    pub(super) fn sum_or_probe(
        &mut self,
        partition: &str,
        batch: &RecordBatch,
        sum: &mut RowSum,
    ) -> Result<(), Failure> {
        let Some(probe) = self.probe else { return self.rows.add(batch, sum).or_refused(self.work) };
        let hashes = self.rows.hash(batch).or_refused(self.work)?;
        let details = self.details.entry(partition.to_owned()).or_default();
        if !probe.rows.is_empty() {
            for (row, hash) in hashes.iter().enumerate().filter(|(_, hash)| probe.rows.contains(&Sum128(**hash))) {
                details.rows.insert(Sum128(*hash), values_by(&batch.slice(row, 1), shown::truncated).map_err(broken)?);
            }
            return Ok(());
        }
        if self.sums_times {
            for (field, values) in batch.schema_ref().fields().iter().zip(batch.columns()) {
                time_sums(values).into_iter().for_each(|sums| details.add_times(field.name().clone(), sums));
            }
        }
        hashes.iter().for_each(|hash| details.sketch.add(*hash));
        details.columns.resize(batch.num_columns(), RowSum::default());
        self.columns.add_each(batch, &mut details.columns).or_refused(self.work)
    }

    /// The partitions of a batch, each with the positions of its rows unless it has all.
    fn split(&self, batch: &RecordBatch) -> Result<Vec<(String, Option<UInt32Array>)>, Failure> {
        let Some((keys, partitioner)) = &self.partitioner else { return Ok(vec![(WHOLE_TABLE.to_owned(), None)]) };
        let mut keys = batch.project(keys).map_err(broken)?;
        if keys.num_rows() > 1 && keys.columns().iter().all(is_constant) {
            keys = keys.slice(0, 1);
        }
        let parts = partitioner.split(&unpack_batch(&keys).map_err(broken)?)?;
        let is_mixed = parts.len() > 1;
        Ok(parts
            .into_iter()
            .map(|part| (Value::from(part.partition).to_string(), is_mixed.then_some(part.rows)))
            .collect())
    }

    /// Completes the batch's other findings.
    pub(super) fn finish(self, findings: VerifiedBatch) -> VerifiedBatch {
        let mut sums = Vec::new();
        for (SumKey { source, target, file }, sum) in self.sums {
            sums.push(PartitionSum { source: source.cloned(), target, sum, file });
        }
        VerifiedBatch { sums, details: self.details, ..findings }
    }
}

/// Whether all values of an array that is not empty are the same.
pub(super) fn is_constant(values: &ArrayRef) -> bool {
    let is_repeated = |values: &dyn Array| *values.slice(1, values.len() - 1) == *values.slice(0, values.len() - 1);
    dictionaries::parts(values).is_some_and(|(keys, _)| is_repeated(keys)) || is_repeated(values)
}

fn time_sums(values: &ArrayRef) -> Option<TimeSums> {
    if let Some(days) = values.as_primitive_opt::<Date32Type>() {
        return days
            .iter()
            .flatten()
            .map(|day| TimeSums::of(day.into(), day_from_julian(day).into()))
            .reduce(TimeSums::and);
    }
    let times = values.as_primitive_opt::<TimestampMicrosecondType>()?;
    times.iter().flatten().map(|micros| TimeSums::of(micros, micros_from_julian(micros))).reduce(TimeSums::and)
}

/// The values of a batch's only row, each on one line.
pub(in crate::batch) fn values(row: &RecordBatch) -> Result<Vec<Option<String>>, ArrowError> {
    values_by(row, shown::shortened)
}

fn values_by(row: &RecordBatch, shorten: fn(&str, usize) -> String) -> Result<Vec<Option<String>>, ArrowError> {
    let row = unpack_batch(row)?;
    let value = |column: &dyn Array| {
        if column.logical_null_count() > 0 {
            return Ok(None);
        }
        if let Some(uuids) = column.as_fixed_size_binary_opt().filter(|values| values.value_length() == 16) {
            return Ok(Some(uuid_text(uuids.value(0))));
        }
        let text =
            ArrayFormatter::try_new(column, &FormatOptions::new().with_null("NULL"))?.value(0).try_to_string()?;
        Ok(Some(shorten(&text, VALUE_CHARS)))
    };
    row.columns().iter().map(|column| value(column)).collect()
}

pub(super) fn broken(error: ArrowError) -> Failure {
    internal("verifying rows", error)
}
