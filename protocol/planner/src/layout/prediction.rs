//! Tells in a first plan which data files it will make, and warns of a partitioning that makes them tiny.

use std::collections::BTreeSet;

use skein_model::note::{FileGrouping, Notes, Warning, WorkNote};
use skein_model::partitioning::{PartitionField, Transform};
use skein_model::plan::{Plan, PlanTarget};
use skein_model::types::DataType;

use super::classes::shared_keys;
use super::written_bytes;

/// So many partitions of less than this size get a warning.
const MANY_PARTITIONS: u64 = 50;
const TINY_BYTES: u64 = 1 << 20;

/// The number of the target's partitions, if the source's tell it.
#[must_use]
pub fn known_partitions(plan: &Plan) -> Option<u64> {
    let keys = shared_keys(plan)?;
    let partitions =
        plan.source.files.partitions().into_iter().map(|partition| &partition[..keys.min(partition.len())]);
    Some(partitions.collect::<BTreeSet<_>>().len() as u64)
}

/// The notes of a plan whose target gets so many partitions. A tiny table that keeps its few partitions needs none.
#[must_use]
pub fn notes(plan: &Plan, partitions: u64) -> Notes {
    let bytes = written_bytes(plan, plan.source_bytes());
    let keys = shared_keys(plan);
    let is_sampled = keys.is_none();
    let is_obvious = !is_sampled && bytes < TINY_BYTES && partitions < MANY_PARTITIONS;
    if partitions == 0 || is_obvious || plan.strategy.adopting_batches > 0 {
        return Notes::default();
    }
    let partition_bytes = bytes / partitions;
    let file_bytes = plan.target.file_bytes.max(1);
    let files = partitions * ((partition_bytes + file_bytes / 4) / file_bytes).max(1);
    let is_coarser = plan.source.files.partitions().iter().any(|partition| partition.len() > keys.unwrap_or(0));
    let grouping = (plan.follow.is_some() && is_coarser).then_some(FileGrouping::BySourcePartition);
    let mut notes = Notes::default();
    notes.push(WorkNote::ExpectedFiles {
        files,
        file_bytes: bytes / files,
        partitions,
        is_sampled,
        rules_remove_rows: !plan.rules.is_empty(),
        grouping,
    });
    let chosen = plan.chosen_partitioning();
    if partitions >= MANY_PARTITIONS && partition_bytes < TINY_BYTES && !chosen.is_empty() {
        notes.push(Warning::TinyPartitions {
            partition_bytes,
            coarser: coarser(&plan.target, chosen, TINY_BYTES.div_ceil(partition_bytes.max(1))),
        });
    }
    notes
}

/// A partitioning, as a policy writes it, whose partitions are `factor` times as large if one field can do that.
fn coarser(table: &PlanTarget, chosen: &[PartitionField], factor: u64) -> String {
    let mut fields = chosen.to_vec();
    match fields.iter_mut().rev().find_map(|field| Some((coarser_transform(table, field, factor)?, field))) {
        Some((transform, field)) => field.transform = transform,
        None => drop(fields.pop()),
    }
    let written =
        |field: &PartitionField| format!("{{ column: {:?}, transform: \"{}\" }}", field.column, field.transform);
    let fields: Vec<String> = fields.iter().map(written).collect();
    if fields.is_empty() { "none".to_owned() } else { format!("[{}]", fields.join(", ")) }
}

fn coarser_transform(table: &PlanTarget, field: &PartitionField, factor: u64) -> Option<Transform> {
    const HOURS: [(Transform, u64); 3] = [(Transform::Day, 24), (Transform::Month, 730), (Transform::Year, 8_766)];
    let column = table.columns.iter().find(|column| column.name == field.column)?;
    let hours = match (field.transform, &column.data_type) {
        (Transform::Bucket(count), _) => {
            return u32::try_from(u64::from(count) / factor).ok().filter(|count| *count > 1).map(Transform::Bucket);
        }
        (Transform::Hour, _) | (Transform::Identity, DataType::Timestamp | DataType::TimestampTz) => 1,
        (Transform::Day, _) | (Transform::Identity, DataType::Date) => 24,
        (Transform::Month, _) => 730,
        _ => return None,
    };
    let fitting = HOURS.into_iter().find(|(_, length)| *length >= hours * factor);
    Some(fitting.map_or(Transform::Year, |(transform, _)| transform))
}
