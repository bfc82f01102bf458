//! Puts the results of a [packed](skein_model::plan::pack) unit together, so that it is judged and recorded like one batch.

mod condensed;
mod windows;

use std::collections::BTreeMap;

use skein_model::data_plane::BatchResult;
use skein_model::evidence::BatchEvidence;
use skein_model::plan::pack::{Pack, PackMode};
use skein_model::plan::{Batch, Plan};
use skein_model::round::Partition;
use skein_model::sums::RowCounts;
use skein_model::witness::Scope;

use crate::judge;
pub use condensed::CondensedResults;
pub use windows::MergedFiles;

/// The result to record for a packing batch. `own` has its files and their read-back; `written` are the results of the
/// writing batches that it [carries](Pack::carried).
#[must_use]
pub fn completed(plan: &Plan, pack: Pack, own: BatchResult, mut written: Vec<BatchResult>) -> BatchResult {
    if pack.mode == PackMode::Keep {
        return written.pop().unwrap_or(own);
    }
    let profiles = plan.anomalies.map(|_| Vec::new());
    let mut result = BatchResult { is_packed: true, profiles, ..BatchResult::default() };
    result.evidence.footer_rows = Some(0);
    result.evidence.summed = own.evidence.summed;
    let scope = Scope::of(plan);
    for mut batch in written {
        add_written(&mut result, &mut batch, scope.as_ref());
        judge::merge_columns(&mut result.evidence.columns, &batch.evidence.columns);
    }
    add_up_counts(&mut result);
    result.evidence.columns.iter_mut().for_each(|column| column.nulls_found = 0);
    add_part(&mut result, own);
    result
}

/// One result for each of the plan's [`units`], from those of its last stage.
#[must_use]
pub fn joined(plan: &Plan, results: Vec<BatchResult>) -> Vec<BatchResult> {
    let mut batches = plan.stages.last().into_iter().flat_map(|stage| &stage.batches);
    let mut joined: Vec<Vec<BatchResult>> = Vec::new();
    for result in results {
        match (batches.next().is_some_and(Batch::continues_unit), joined.last_mut()) {
            (true, Some(unit)) => unit.push(result),
            _ => joined.push(vec![result]),
        }
    }
    let scope = Scope::of(plan);
    joined.into_iter().map(|parts| unit_of(parts, scope.as_ref())).collect()
}

/// The result of one unit, from those of all its parts. `scope` is that of the plan's witness.
#[must_use]
pub fn unit_of(parts: Vec<BatchResult>, scope: Option<&Scope<'_>>) -> BatchResult {
    let mut parts = parts.into_iter();
    let mut unit = parts.next().unwrap_or_default();
    for mut part in parts {
        add_written(&mut unit, &mut part, scope);
        add_part(&mut unit, part);
    }
    if unit.is_packed {
        add_up_counts(&mut unit);
    }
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

/// Takes over everything but files, their read-back, and the figures of columns.
fn add_written(unit: &mut BatchResult, batch: &mut BatchResult, scope: Option<&Scope<'_>>) {
    add_evidence(&mut unit.evidence, &batch.evidence, scope);
    unit.counts.append(&mut batch.counts);
    unit.file_sums.append(&mut batch.file_sums);
    unit.read_back.extend(batch.rejects.iter().filter_map(|file| batch.read_back.remove_entry(&file.location)));
    unit.rejects.append(&mut batch.rejects);
    unit.reject_shares.append(&mut batch.reject_shares);
    if let Some((all, own)) = unit.profiles.as_mut().zip(batch.profiles.as_mut()) {
        all.append(own);
    }
}

/// Leaves one entry for each source partition.
fn add_up_counts(unit: &mut BatchResult) {
    let mut counts: BTreeMap<Partition, RowCounts> = BTreeMap::new();
    for (partition, own) in unit.counts.drain(..) {
        counts.entry(partition).or_default().merge(&own);
    }
    unit.counts.extend(counts);
}

fn add_evidence(all: &mut BatchEvidence, batch: &BatchEvidence, scope: Option<&Scope<'_>>) {
    all.footer_rows = all.footer_rows.zip(batch.footer_rows).map(|(all, own)| all + own);
    all.source.merge(&batch.source);
    all.kept.merge(&batch.kept);
    all.lossless_source.merge(&batch.lossless_source);
    all.expected.merge(&batch.expected);
    judge::merge_removed(&mut all.removed, &batch.removed);
    judge::merge_sources(&mut all.sources, &batch.sources);
    all.rules.extend_from_slice(&batch.rules);
    all.skipped.add_all(&batch.skipped);
    batch.changed_keys.iter().for_each(|key| key.add_to(&mut all.changed_keys));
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
    unit.read_back.extend(part.read_back);
    if let Some(shares) = part.follow {
        unit.follow.get_or_insert_default().extend(shares);
    }
    unit.evidence.found.merge(&part.evidence.found);
    unit.evidence.lossless_target.merge(&part.evidence.lossless_target);
    judge::merge_columns(&mut unit.evidence.columns, &part.evidence.columns);
}
