//! Puts the results of a [packed](skein_model::plan::pack) unit together, so that it is judged and recorded like one batch.

use std::collections::BTreeMap;

use skein_model::data_plane::BatchResult;
use skein_model::evidence::BatchEvidence;
use skein_model::lifecycle::Partition;
use skein_model::plan::pack::{Pack, PackMode};
use skein_model::plan::{Batch, Plan};
use skein_model::sums::RowCounts;
use skein_model::witness::Scope;

use crate::judge;

/// The result to record for a packing batch. `own` has its files and their read-back; `written` are the results of its unit's
/// writing batches, which only the first part needs.
#[must_use]
pub fn completed(plan: &Plan, pack: Pack, own: BatchResult, mut written: Vec<BatchResult>) -> BatchResult {
    if pack.mode == PackMode::Keep {
        return written.pop().unwrap_or(own);
    }
    let profiles = plan.anomalies.map(|_| Vec::new());
    let mut result = BatchResult { is_packed: true, profiles, ..BatchResult::default() };
    let mut counts: BTreeMap<Partition, RowCounts> = BTreeMap::new();
    result.evidence.footer_rows = Some(0);
    result.evidence.summed = own.evidence.summed;
    for batch in written {
        add_written(&mut result.evidence, &batch.evidence, Scope::of(plan).as_ref());
        batch.counts.into_iter().for_each(|(partition, own)| counts.entry(partition).or_default().merge(&own));
        result.rejects.extend(batch.rejects);
        result.reject_shares.extend(batch.reject_shares);
        if let Some((all, own)) = result.profiles.as_mut().zip(batch.profiles) {
            all.extend(own);
        }
    }
    result.counts = counts.into_iter().collect();
    result.evidence.columns.iter_mut().for_each(|column| column.nulls_found = 0);
    add_part(&mut result, own);
    result
}

/// One result for each of the plan's [`units`], from those of its last stage.
#[must_use]
pub fn joined(plan: &Plan, results: Vec<BatchResult>) -> Vec<BatchResult> {
    let mut batches = plan.stages.last().into_iter().flat_map(|stage| &stage.batches);
    let mut joined: Vec<BatchResult> = Vec::new();
    for result in results {
        match (batches.next().is_some_and(Batch::continues_unit), joined.last_mut()) {
            (true, Some(unit)) => add_part(unit, result),
            _ => joined.push(result),
        }
    }
    joined
}

/// The result of one unit, from those of all its parts.
#[must_use]
pub fn unit_of(parts: Vec<BatchResult>) -> BatchResult {
    let mut parts = parts.into_iter();
    let mut unit = parts.next().unwrap_or_default();
    parts.for_each(|part| add_part(&mut unit, part));
    unit
}

/// The batches of the last stage that begin a unit, or need no packing.
pub fn units(plan: &Plan) -> impl Iterator<Item = &Batch> {
    plan.stages.last().into_iter().flat_map(|stage| &stage.batches).filter(|batch| !batch.continues_unit())
}

/// A sentence for each of the `joined` results whose files lack rows that its writing batches staged, or have others.
#[must_use]
pub fn differences(plan: &Plan, joined: &[BatchResult]) -> Vec<String> {
    let packed = joined.iter().filter(|result| result.is_packed);
    let found = packed.filter_map(|result| judge::packed_unit(plan, &result.evidence));
    found.map(|difference| format!("after packing, {difference}")).collect()
}

/// Adds everything but a read-back.
fn add_written(all: &mut BatchEvidence, batch: &BatchEvidence, scope: Option<&Scope<'_>>) {
    all.footer_rows = all.footer_rows.zip(batch.footer_rows).map(|(all, own)| all + own);
    all.source.merge(&batch.source);
    all.kept.merge(&batch.kept);
    all.lossless_source.merge(&batch.lossless_source);
    all.expected.merge(&batch.expected);
    judge::merge_removed(&mut all.removed, &batch.removed);
    judge::merge_columns(&mut all.columns, &batch.columns);
    judge::merge_sources(&mut all.sources, &batch.sources);
    all.rules.extend_from_slice(&batch.rules);
    if let Some(spark) = &batch.spark {
        all.spark.get_or_insert_default().merge(spark);
    }
    if let Some((facts, scope)) = batch.witness.as_ref().zip(scope) {
        all.witness.get_or_insert_default().merge(facts, scope);
    }
}

/// Adds the files of a packing batch, and their read-back.
fn add_part(unit: &mut BatchResult, part: BatchResult) {
    unit.files.extend(part.files);
    if let Some(shares) = part.follow {
        unit.follow.get_or_insert_default().extend(shares);
    }
    unit.evidence.found.merge(&part.evidence.found);
    unit.evidence.lossless_target.merge(&part.evidence.lossless_target);
    judge::merge_columns(&mut unit.evidence.columns, &part.evidence.columns);
}
