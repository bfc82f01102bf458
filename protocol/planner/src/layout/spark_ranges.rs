//! Divides batches into the ranges of partitions that one statement of Spark reads.

use std::collections::BTreeMap;

use skein_model::plan::{Batch, Plan, PlanSource, SparkRole};
use skein_model::round::Partition;

use super::united;
use crate::coupling::Coupling;
use crate::script::exports::MAX_PARTITIONS;
use crate::stages::batch_of;

/// Cuts Spark's stage into ranges. Batches that read an export are only divided, since their size bounds their memory.
pub(crate) fn cut_ranges(plan: &mut Plan) {
    let Some(spark) = &plan.strategy.spark else { return };
    let cut = |batch: &Batch| in_ranges(&plan.source, batch, spark.range_bytes);
    match (spark.role, plan.stages.as_mut_slice()) {
        (SparkRole::Writes, [.., stage]) => stage.batches = cut(&united(&stage.batches)),
        (SparkRole::Reads, [stage, ..]) => stage.batches = stage.batches.iter().flat_map(cut).collect(),
        (_, []) => {}
    }
}

/// A batch of the first stage, divided into ranges if Spark exports its rows.
pub(super) fn exported_ranges(plan: &Plan, batch: &Batch) -> Vec<Batch> {
    match &plan.strategy.spark {
        Some(spark) if spark.role == SparkRole::Reads => in_ranges(&plan.source, batch, spark.range_bytes),
        _ => vec![batch.clone()],
    }
}

fn in_ranges(source: &PlanSource, batch: &Batch, range_bytes: u64) -> Vec<Batch> {
    let whole = Coupling::whole_partitions(&source.columns);
    let mut partitions: BTreeMap<Partition, Vec<Batch>> = BTreeMap::new();
    for input in &batch.inputs {
        let file = &source.files.at(input.file as usize);
        partitions.entry(whole.class(&file.partition)).or_default().push(batch_of(*input, file));
    }
    let mut ranges = Vec::new();
    let mut open: Vec<Batch> = Vec::new();
    for partition in partitions.values().map(|pieces| united(pieces)) {
        let bytes = open.iter().map(|batch| batch.bytes).sum::<u64>() + partition.bytes;
        if !open.is_empty() && (bytes > range_bytes || open.len() == MAX_PARTITIONS) {
            ranges.push(united(&std::mem::take(&mut open)));
        }
        open.push(partition);
    }
    ranges.extend((!open.is_empty()).then(|| united(&open)));
    ranges
}
