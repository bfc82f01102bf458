//! Estimates how many partitions a plan's target gets, from rows at a few places of its source.

use std::collections::BTreeMap;

use serde_json::Value;
use skein_engine_catalogs::iceberg::partition::Partitioner;
use skein_engine_rows::dictionaries::TextForm;
use skein_engine_rows::transform::Transform;
use skein_model::data_plane::Failure;
use skein_model::partitioning::Transform as PartitionTransform;
use skein_model::plan::{BatchInput, Plan};

use super::failures::placed;
use super::input::Sources;
use super::trial::apply;
use super::work::{Work, is_uniform};

/// Runs of rows that are read, and their length.
const SAMPLES: usize = 12;
const SAMPLE_ROWS: usize = 2_000;

/// The values of a partition, and how many samples have it.
type Seen = BTreeMap<String, (Vec<Value>, u64)>;

pub(super) fn estimate(work: &Work<'_>, transform: &mut Transform) -> Result<u64, Failure> {
    let plan = work.plan();
    let Some(partitioner) = Partitioner::of(&plan.target)? else { return Ok(1) };
    let work = &Work { batch_rows: SAMPLE_ROWS, ..*work };
    let all = places(plan);
    let count = all.len().min(SAMPLES);
    let mut seen = Seen::new();
    let mut rows_read = 0;
    for number in 0..count {
        let input = all[number * (all.len() - 1) / (count - 1).max(1)];
        let mut sources = Sources::of(work, vec![input], TextForm::Plain);
        transform.begin_file(plan, input.file);
        for _ in 0..SAMPLES / count {
            let enough = rows_read + SAMPLE_ROWS as u64;
            let mut in_sample = BTreeMap::new();
            while rows_read < enough
                && let Some((rows, place)) = sources.next()?
            {
                rows_read += rows.num_rows() as u64;
                let rows = apply(transform, &rows).map_err(|error| placed(work, error, place, None))?.target;
                for part in partitioner.split(&rows)?.into_iter().filter(|part| !part.rows.is_empty()) {
                    in_sample.insert(Value::from(part.partition.clone()).to_string(), part.partition);
                }
            }
            for (key, partition) in in_sample {
                seen.entry(key).or_insert((partition, 0)).1 += 1;
            }
        }
    }

    let found = seen.len() as u64;
    let [once, twice] = [1, 2].map(|times| seen.values().filter(|(_, samples)| *samples == times).count() as u64);
    let scale = plan.source_rows().map_or(all.len().div_ceil(SAMPLES) as u64, |rows| rows.div_ceil(rows_read.max(1)));
    // Samples that share nothing come from a source that is ordered by the partitioning. Otherwise this is Chao's estimator.
    let estimate = match most_possible(plan, &seen) {
        Some(most) if once == found => most,
        most => (found + once * once.saturating_sub(1) / (2 * twice + 2)).min(most.unwrap_or(u64::MAX)),
    };
    Ok(estimate.min(found.saturating_mul(scale)).max(found))
}

/// Each row group with rows, or each file where the format has none.
fn places(plan: &Plan) -> Vec<BatchInput> {
    let mut all = Vec::new();
    for (file, source) in (0..).zip(&plan.source.files).filter(|(_, file)| file.bytes > 0 && file.rows != Some(0)) {
        if source.row_groups.len() > 1 {
            all.extend(
                (0..).zip(&source.row_groups).map(|(group, _)| BatchInput { file, row_groups: Some((group, 1)) }),
            );
        } else {
            all.push(BatchInput { file, row_groups: None });
        }
    }
    all
}

/// The bound that buckets, the sampled span of time or the source's partitions give.
fn most_possible(plan: &Plan, seen: &Seen) -> Option<u64> {
    let of_field = |position: usize| match plan.target.partitioning[position].transform {
        PartitionTransform::Bucket(count) => Some(count.into()),
        PartitionTransform::Identity | PartitionTransform::Truncate(_) => None,
        _ => {
            let periods = seen.values().filter_map(|(values, _)| period(&values[position]));
            Some(periods.clone().max()?.abs_diff(periods.min()?) + 1)
        }
    };
    let by_fields = (0..plan.target.partitioning.len()).try_fold(1_u64, |all, field| all.checked_mul(of_field(field)?));
    let sources = || plan.source.files.partitions().len() as u64;
    by_fields.into_iter().chain(is_uniform(plan).then(sources)).min()
}

/// Hours, months and years are numbers, and days are dates.
fn period(value: &Value) -> Option<i64> {
    use iceberg::spec::{PrimitiveLiteral, PrimitiveType};
    value.as_i64().or_else(|| match skein_engine_catalogs::iceberg::value::from_json(&PrimitiveType::Date, value) {
        Ok(Some(PrimitiveLiteral::Int(day))) => Some(day.into()),
        _ => None,
    })
}
