//! Explains the differences that a verification or a comparison found, by columns and sample rows.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use skein_decisions::verify::{Findings, SAMPLE_ROWS};
use skein_model::data_plane::{BatchResult, PartitionSum, RowDetails};
use skein_model::ids::{BatchId, BatchNo, StageNo};
use skein_model::plan::comparison::WHOLE_TABLE;
use skein_model::plan::{BatchKind, Plan};
use skein_model::round::Probe;

use crate::work::Worker;
use crate::work::error::WorkError;

/// Partitions of one verification that get columns and sample rows, and the bytes that are read again for them.
const EXPLAINED_PARTITIONS: usize = 10;
const EXPLAINED_BYTES: u64 = 32 << 30;

impl Worker {
    /// Reads the first partitions that differ twice more: for the sums of their columns and the hashes of rows that only one side
    /// has, then for the values of those rows.
    pub(in crate::work) async fn explain(
        &self,
        plan: &Plan,
        results: &[BatchResult],
        findings: &mut Findings,
    ) -> Result<(), WorkError> {
        let (mut probe, mut batches) = (Probe::default(), BTreeSet::new());
        let last = plan.stages.last().map_or(&[][..], |stage| &stage.batches);
        for partition in findings.to_explain().into_iter().take(EXPLAINED_PARTITIONS) {
            let has_rows = |result: &BatchResult| {
                result.verified.iter().flat_map(|batch| &batch.sums).any(|sum| is_in(sum, &partition))
            };
            let own = results.iter().enumerate().filter(|(_, result)| has_rows(result)).map(|(number, _)| number);
            let all: BTreeSet<usize> = own.chain(batches.iter().copied()).collect();
            if all.iter().map(|number| last[*number].bytes).sum::<u64>() <= EXPLAINED_BYTES {
                batches = all;
                probe.partitions.insert(partition);
            }
        }
        if batches.is_empty() {
            return Ok(());
        }
        let plan = narrowed(plan, results, &probe);
        let mut details = self.probe(&plan, &batches, &probe).await?;
        for [source, target] in details.values() {
            let sides = [source.sketch.only_here(&target.sketch), target.sketch.only_here(&source.sketch)];
            probe.rows.extend(sides.into_iter().flat_map(|hashes| hashes.into_iter().take(SAMPLE_ROWS)));
        }
        if !probe.rows.is_empty() {
            for (partition, found) in self.probe(&plan, &batches, &probe).await? {
                details
                    .entry(partition)
                    .or_default()
                    .iter_mut()
                    .zip(found)
                    .for_each(|(side, found)| side.rows = found.rows);
            }
        }
        details.iter().for_each(|(partition, sides)| findings.explain(partition, sides));
        Ok(())
    }

    /// The details of the source and of the target, by partition.
    async fn probe(
        &self,
        plan: &Plan,
        batches: &BTreeSet<usize>,
        probe: &Probe,
    ) -> Result<BTreeMap<String, [RowDetails; 2]>, WorkError> {
        let mut sides: BTreeMap<String, [RowDetails; 2]> = BTreeMap::new();
        let mut plan = plan.clone();
        let planned =
            plan.follow.iter_mut().flat_map(|follow| &mut follow.round).flat_map(|round| &mut round.verification);
        planned.for_each(|planned| planned.probe = Some(probe.clone()));
        plan.comparison.iter_mut().for_each(|planned| planned.probe = Some(probe.clone()));
        let plan = Arc::new(plan);

        for &number in batches {
            let side = usize::from(plan.last_batch_kinds().nth(number).is_some_and(BatchKind::is_table_side));
            for (partition, details) in self.run_unrecorded(&plan, number).await?.verified.unwrap_or_default().details {
                sides.entry(partition).or_default()[side].merge(details);
            }
        }
        Ok(sides)
    }

    /// Runs a batch of the last stage within this job.
    pub(super) async fn run_unrecorded(&self, plan: &Arc<Plan>, number: usize) -> Result<BatchResult, WorkError> {
        let stage = StageNo(u32::try_from(plan.stages.len() - 1).unwrap_or(0));
        let batch = BatchId { stage, batch: BatchNo(u32::try_from(number).unwrap_or(u32::MAX)) };
        let prior = self.load_prior(plan, batch).await?;
        Ok(self.core.run_batch(self.batch_request(plan.clone(), batch, prior)).await?)
    }
}

fn is_in(sum: &PartitionSum, partition: &str) -> bool {
    sum.target == partition || partition == WHOLE_TABLE
}

/// The plan without the inputs that are known to have no row of the probed partitions.
fn narrowed(plan: &Plan, results: &[BatchResult], probe: &Probe) -> Plan {
    let mut plan = plan.clone();
    for (batch, result) in plan.stages.last_mut().into_iter().flat_map(|stage| &mut stage.batches).zip(results) {
        let sums = result.verified.iter().flat_map(|batch| &batch.sums);
        let probed = sums.filter(|sum| probe.partitions.iter().any(|partition| is_in(sum, partition)));
        let files: Option<BTreeSet<u32>> = probed.map(|sum| sum.file).collect();
        if let Some(files) = files.filter(|files| !files.is_empty()) {
            batch.inputs.retain(|input| files.contains(&input.file));
        }
    }
    plan
}
