//! The sums of one side's rows by partition and file, or the details that a probe asks for.

use std::collections::BTreeMap;

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch, UInt32Array};
use arrow::compute::take_record_batch;
use arrow::datatypes::{Date32Type, Schema, TimestampMicrosecondType};
use serde_json::Value;
use skein_engine_catalogs::iceberg::partition::Partitioner;
use skein_engine_formats::schema::calendar::{day_from_julian, micros_from_julian};
use skein_engine_rows::checksum::RowHasher;
use skein_engine_rows::dictionaries::{self, unpack_batch};
use skein_model::data_plane::{Failure, PartitionSum, RowDetails, TimeSums, VerifiedBatch};
use skein_model::lifecycle::Probe;
use skein_model::plan::comparison::{FURTHER_PARTITIONS, PlannedComparison, WHOLE_TABLE};
use skein_model::sums::RowSum;

use crate::batch::failures::OrRefused;
use crate::batch::verify::{answer_probe, broken};
use crate::batch::work::Work;
use crate::batch::write::rows;

/// Beyond so many sums, a batch no longer tells files apart.
const MOST_FILE_SUMS: usize = 5_000;
/// Beyond so many, it no longer tells partitions apart. A wrong table can have one for each row.
const MOST_SUMS: usize = 50_000;

pub(super) struct SideSums<'a> {
    work: &'a Work<'a>,
    probe: Option<&'a Probe>,
    /// The positions of the columns that the partitioner reads.
    keys: Vec<usize>,
    partitioner: Option<Partitioner>,
    hasher: RowHasher,
    hashes: Vec<u128>,
    sums: BTreeMap<(String, Option<u32>), RowSum>,
    details: BTreeMap<String, RowDetails>,
}

impl<'a> SideSums<'a> {
    pub(super) fn new(work: &'a Work<'a>, planned: &'a PlannedComparison, schema: &Schema) -> Result<Self, Failure> {
        let probe = planned.probe.as_ref();
        let mut table = planned.shared(&work.plan().target);
        let is_key = |name: &str| planned.partitioning.iter().any(|field| field.column == name);
        table.columns.retain(|column| is_key(&column.name));
        let is_whole = table.columns.is_empty() || probe.is_some_and(|probe| probe.partitions.contains(WHOLE_TABLE));
        let all: Vec<usize> = (0..planned.columns.len()).collect();
        Ok(Self {
            work,
            probe,
            keys: all.iter().copied().filter(|at| is_key(&planned.columns[*at].name)).collect(),
            partitioner: if is_whole { None } else { Partitioner::of(&table)? },
            hasher: RowHasher::new(schema, &all).or_refused(work)?,
            hashes: Vec::new(),
            sums: BTreeMap::new(),
            details: BTreeMap::new(),
        })
    }

    /// Adds conformed rows of a file.
    pub(super) fn add(&mut self, file: u32, batch: &RecordBatch) -> Result<(), Failure> {
        let parts = self.split(batch)?;
        if let Some(probe) = self.probe {
            for (partition, positions) in
                parts.into_iter().filter(|(partition, _)| probe.partitions.contains(partition))
            {
                let own =
                    positions.map(|positions| take_record_batch(batch, &positions)).transpose().map_err(broken)?;
                self.add_details(probe, partition, own.as_ref().unwrap_or(batch))?;
            }
            return Ok(());
        }
        self.hasher.hash(batch, &mut self.hashes).or_refused(self.work)?;
        for (partition, positions) in parts {
            let key = match self.sums.len() {
                ..MOST_FILE_SUMS => (partition, Some(file)),
                MOST_FILE_SUMS..MOST_SUMS => (partition, None),
                _ => (FURTHER_PARTITIONS.to_owned(), None),
            };
            let sum = self.sums.entry(key).or_default();
            match positions {
                None => rows::add(sum, &self.hashes, batch.num_rows()),
                Some(positions) => positions.values().iter().for_each(|row| sum.add(self.hashes[*row as usize])),
            }
        }
        Ok(())
    }

    /// The partitions of a batch, each with the positions of its rows unless it has all.
    fn split(&self, batch: &RecordBatch) -> Result<Vec<(String, Option<UInt32Array>)>, Failure> {
        let Some(partitioner) = &self.partitioner else { return Ok(vec![(WHOLE_TABLE.to_owned(), None)]) };
        let mut keys = batch.project(&self.keys).map_err(broken)?;
        if keys.columns().iter().all(is_constant) {
            keys = keys.slice(0, 1);
        }
        let parts = partitioner.split(&unpack_batch(&keys).map_err(broken)?)?;
        let is_mixed = parts.len() > 1;
        Ok(parts
            .into_iter()
            .map(|part| (Value::from(part.partition).to_string(), is_mixed.then_some(part.rows)))
            .collect())
    }

    fn add_details(&mut self, probe: &Probe, partition: String, batch: &RecordBatch) -> Result<(), Failure> {
        self.hasher.hash(batch, &mut self.hashes).or_refused(self.work)?;
        let details = self.details.entry(partition).or_default();
        if probe.rows.is_empty() {
            for (field, values) in batch.schema_ref().fields().iter().zip(batch.columns()) {
                time_sums(values).into_iter().for_each(|sums| details.add_times(field.name().clone(), sums));
            }
        }
        answer_probe(self.work, probe, &mut self.hasher, batch, &self.hashes, details)
    }

    pub(super) fn finish(self, is_source: bool) -> VerifiedBatch {
        let share = |((target, file), sum)| PartitionSum { source: is_source.then(Vec::new), target, sum, file };
        VerifiedBatch {
            sums: self.sums.into_iter().map(share).collect(),
            details: self.details,
            ..VerifiedBatch::default()
        }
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
