//! Estimates the time and the size of a copy from measured samples.
//!
//! Samples are drawn at even distances over the bytes of all tables, so the mean of their costs per byte is that of the whole.

#![expect(
    clippy::cast_precision_loss,
    clippy::cast_sign_loss,
    clippy::cast_possible_truncation,
    reason = "estimates are rough and not negative"
)]

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::ids::TableName;
use skein_model::plan::trial::MeasuredBatch;
use skein_model::plan::{Batch, BatchInput, Plan, Stage, StageKind};
use skein_model::shown;

use super::AssessedTable;

const SAMPLES: u64 = 12;
/// A sample ends with the file or row group that reaches this size.
const SAMPLE_BYTES: u64 = 4 << 20;
/// A larger file that cannot be split is not sampled: its copy would not fit into memory.
const MAX_INPUT_BYTES: u64 = 256 << 20;
/// Durable writes that a table's slot waits for, and those of each batch.
const SYNCS_PER_TABLE: f64 = 23.0;
const SYNCS_PER_BATCH: f64 = 4.0;
/// Planning, staging, validating and publishing a table take about as long as this many inspections.
const INSPECTIONS_PER_TABLE: f64 = 16.0;
/// The range is at least this factor to each side, however well the samples agree.
const LEAST_SPREAD: f64 = 1.3;

/// A range around the likeliest value.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct EstimatedRange {
    /// The lower end.
    pub low: f64,
    /// The likeliest value.
    pub likely: f64,
    /// The upper end.
    pub high: f64,
}

/// The estimated cost of copying the tables of all waves, without rules and without the target's latency.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Estimate {
    /// Seconds on one node like the one that measured.
    pub seconds: EstimatedRange,
    /// The same in node hours. Several nodes share them.
    pub node_hours: EstimatedRange,
    /// Bytes of the new tables' data files.
    pub target_bytes: EstimatedRange,
    /// Slots of the node that measured.
    pub slots: u64,
    /// Samples that were copied in memory.
    pub samples: u64,
    /// Their bytes in the source.
    pub sampled_bytes: u64,
}

/// Figures of the node that measured.
#[derive(Debug, Clone, Copy)]
pub struct NodeCosts {
    /// Its slots.
    pub slots: u64,
    /// Median time of a durable commit of its ledger, in microseconds.
    pub commit_micros: u64,
    /// Median time of an inspection, in microseconds.
    pub inspection_micros: u64,
}

/// The tables to sample, each with the positions of its samples among its bytes.
#[must_use]
pub fn draw(tables: &[AssessedTable]) -> Vec<(TableName, Vec<u64>)> {
    let mut tables: Vec<&AssessedTable> = tables.iter().filter(|table| table.batches > 0).collect();
    // Each format gets its share of the samples.
    tables.sort_by_key(|table| &table.format);
    let total: u64 = tables.iter().map(|table| table.bytes).sum();
    let mut positions = (0..SAMPLES).map(|number| total / SAMPLES * number + total / SAMPLES / 2).peekable();
    let (mut start, mut drawn) = (0, Vec::new());
    for table in tables {
        let own = std::iter::from_fn(|| positions.next_if(|position| *position < start + table.bytes));
        let own: Vec<u64> = own.map(|position| position - start).collect();
        drawn.extend((!own.is_empty()).then(|| (table.name.clone(), own)));
        start += table.bytes;
    }
    drawn
}

/// `plan` with one batch, which begins near byte `position` of the table. None if the input there is too large.
#[must_use]
pub fn sample(plan: &Plan, position: u64) -> Option<Plan> {
    let total = plan.source_bytes();
    let position = position.min(total.saturating_sub(SAMPLE_BYTES));
    let (mut end, mut batch) = (0, Batch { rows: Some(0), ..Batch::default() });
    for (file, source) in (0..).zip(&plan.source.files) {
        let all_rows = source.row_groups.iter().sum::<u64>().max(1) as f64;
        let group = |(number, rows): (u32, &u64)| {
            (Some((number, 1)), (source.bytes as f64 * *rows as f64 / all_rows) as u64, Some(*rows))
        };
        let is_split =
            source.bytes > SAMPLE_BYTES && source.row_groups.len() > 1 && plan.source.described_by.acid().is_none();
        let parts = if is_split {
            (0..).zip(&source.row_groups).map(group).collect()
        } else {
            vec![(None, source.bytes, source.rows)]
        };
        for (row_groups, bytes, rows) in parts {
            end += bytes;
            if end > position && batch.bytes < SAMPLE_BYTES && bytes <= MAX_INPUT_BYTES {
                batch.inputs.push(BatchInput { file, row_groups });
                batch.bytes += bytes;
                batch.rows = batch.rows.zip(rows).map(|(sum, rows)| sum + rows);
            }
        }
    }
    (batch.bytes > 0)
        .then(|| Plan { stages: vec![Stage { kind: StageKind::Write, batches: vec![batch] }], ..plan.clone() })
}

/// The mean of some ratios, and the factor by which the true mean may differ from it: two standard errors.
fn mean_and_spread(ratios: &[f64]) -> (f64, f64) {
    let count = ratios.len() as f64;
    let mean = ratios.iter().sum::<f64>() / count;
    let variance = ratios.iter().map(|ratio| (ratio - mean).powi(2)).sum::<f64>() / (count - 1.0).max(1.0);
    (mean, (1.0 + 2.0 * (variance / count).sqrt() / mean).max(LEAST_SPREAD))
}

impl Estimate {
    /// None without a sample.
    #[must_use]
    pub fn of(tables: &[AssessedTable], samples: &[MeasuredBatch], node: NodeCosts) -> Option<Self> {
        let samples: Vec<_> = samples.iter().filter(|sample| sample.bytes_in > 0).collect();
        samples.first()?;
        let sum =
            |of: fn(&AssessedTable) -> u64| tables.iter().filter(|table| table.batches > 0).map(of).sum::<u64>() as f64;
        let (count, batches, bytes) = (sum(|_| 1), sum(|table| table.batches), sum(|table| table.bytes));
        let per_byte = |of: fn(&MeasuredBatch) -> u64| {
            mean_and_spread(
                &samples.iter().map(|sample| of(sample) as f64 / sample.bytes_in as f64).collect::<Vec<_>>(),
            )
        };
        let ((micros, time_spread), (growth, size_spread)) =
            (per_byte(|one| one.micros), per_byte(|one| one.bytes_out));
        let syncs = (count * SYNCS_PER_TABLE + batches * SYNCS_PER_BATCH) * node.commit_micros as f64;
        let fixed = syncs + count * INSPECTIONS_PER_TABLE * node.inspection_micros as f64;
        let seconds = (bytes * micros + fixed) / 1e6 / batches.min(node.slots as f64);
        let range = |likely: f64, spread: f64| EstimatedRange { low: likely / spread, likely, high: likely * spread };
        Some(Self {
            seconds: range(seconds, time_spread),
            node_hours: range(seconds / 3600.0, time_spread),
            target_bytes: range(bytes * growth, size_spread),
            slots: node.slots,
            samples: samples.len() as u64,
            sampled_bytes: samples.iter().map(|sample| sample.bytes_in).sum(),
        })
    }

    /// Time, node hours and size, each with its name, in words.
    #[must_use]
    pub fn lines(&self) -> [(&'static str, String); 3] {
        let between = |range: EstimatedRange, show: fn(u64) -> String| {
            format!("{} to {}", show(range.low as u64), show(range.high.ceil() as u64))
        };
        let hours = if self.node_hours.high < 0.1 {
            "under 0.1".to_owned()
        } else {
            format!("{:.1} to {:.1}", self.node_hours.low, self.node_hours.high)
        };
        [
            ("Time on one node", between(self.seconds, shown::seconds)),
            ("Node hours", hours),
            ("Size of the new tables", between(self.target_bytes, shown::bytes)),
        ]
    }

    /// How it was made, in a sentence.
    #[must_use]
    pub fn basis(&self) -> String {
        let (samples, bytes, slots) = (self.samples, shown::bytes(self.sampled_bytes), self.slots);
        format!(
            "Measured by copying {samples} samples ({bytes}) in memory, on a node with {slots} slots. Rules and a slow target add to it."
        )
    }
}
