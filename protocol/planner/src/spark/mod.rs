//! Decides which part of a plan Spark does, and cuts that work into ranges of whole partitions.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use skein_model::data_plane::{BatchRequest, SparkRequest, StagingId};
use skein_model::ids::BatchId;
use skein_model::note::{Warning, WorkNote};
use skein_model::plan::{Plan, PlanSource, PlannedSpark, Rule, SparkRole, StrategyKind};
use skein_model::problem::{Code, Problem};
use skein_model::round::{PartitionScope, SourceListing};
use skein_model::source::SourceFiles;
use skein_model::types::DataType;
use skein_policy::{Policy, Strategy};

use super::coupling::Coupling;
use super::layout::cut_ranges;
use super::script::exports::{files_for_spark, is_opaque};
use super::script::ranges;

/// Gives Spark its part of a plan, or says why it gets none.
pub(super) fn assign(plan: &mut Plan, policy: &Policy, is_round: bool) {
    let mut wishes = plan.sources().iter().filter_map(|table| policy.spec.spark_for(&table.dataset));
    let Some(wanted) = wishes.next() else { return };
    let role = if plan.sources().iter().any(is_opaque) { SparkRole::Reads } else { SparkRole::Writes };
    if role == SparkRole::Writes {
        // A round reads single files of a partition, which SQL cannot name.
        if is_round || wanted.only_unreadable || policy.spec.strategy == Strategy::Compare {
            return;
        }
        if let Some(why) = obstacle(plan) {
            plan.notes.push_front(Warning::SparkNotUsed { why });
            return;
        }
    }
    let connection = wanted.connection.clone();
    plan.notes.push(match role {
        SparkRole::Writes => WorkNote::SparkWrites { connection: connection.clone() },
        SparkRole::Reads => WorkNote::SparkExports { connection: connection.clone() },
    });
    if role == SparkRole::Reads && plan.source.columns.iter().any(|column| column.data_type.has_timestamps()) {
        plan.notes.push(WorkNote::SparkExportsWallClocks);
    }
    let range_bytes = wanted.range_size.bytes();
    plan.strategy.spark = Some(PlannedSpark { connection, role, range_bytes, seconds: wanted.time_limit.seconds() });
    // No policy makes Spark's word the proof.
    plan.checks.batch_count = true;
    plan.checks.batch_checksum = true;
    cut_ranges(plan);
    let differences = BTreeSet::from_iter(ranges::statements(plan, ranges::example_id(0, 0), &[], false).differences);
    let note = |difference| WorkNote::SparkDiffers { difference };
    plan.notes.extend(differences.into_iter().map(note));
}

/// Refuses an export if two partitions have equal values. Spark selects partitions by value, so each would be exported twice.
pub(super) fn check_exports(plan: &Plan) -> Result<(), Problem> {
    let by_value = Coupling::equal_values(&plan.source.columns);
    if !plan.sources().iter().any(is_opaque) || !by_value.has_two_spellings(plan.source.files.partitions()) {
        return Ok(());
    }
    Err(Problem::new(
        Code::PartitionLayout,
        "the export by Spark",
        "two partitions have the same value in different spellings, like month=1 and month=01, and Spark cannot read them separately",
        "merge the two partitions in the source, then retry",
    ))
}

/// Why Spark cannot write the rows that Skein would.
fn obstacle(plan: &Plan) -> Option<String> {
    let breaks_ties = plan.rules.iter().any(|one| matches!(one.rule, Rule::KeepOne { .. } | Rule::Upsert { .. }));
    let source_types = plan.source.columns.iter().map(|column| &column.data_type);
    let mut types = source_types.chain(plan.target.columns.iter().map(|column| &column.data_type));
    let reads_otherwise = |table: &PlanSource| {
        table.reading.subfolders || table.reading.encoding.is_some() || !table.reading.exclude_files.is_empty()
    };
    let reasons = [
        (plan.strategy.kind == StrategyKind::Adopt, "its files are adopted, and need no writing"),
        (!plan.masking.keys.is_empty(), "a keyed hash needs its key, which no statement may contain"),
        (breaks_ties, "Spark keeps any of the rows that tie in keepOne or an upsert, so its result cannot be proven"),
        (types.any(DataType::has_time_or_uuid), "Spark has no types time and uuid"),
        (plan.sources().iter().any(reads_otherwise), "Spark does not follow source.read"),
    ];
    let reason = reasons.into_iter().find_map(|(holds, why)| holds.then(|| why.to_owned()));
    reason.or_else(|| ranges::reading_obstacle(plan))
}

/// Spark's part of a hand-out, if it has one. After a cut-over has swapped names, the source `is_renamed` to its backup name.
#[must_use]
pub fn request(batch: &BatchRequest, is_renamed: bool) -> Option<SparkRequest> {
    let files = files_for_spark(&batch.plan, batch.batch);
    if files.is_empty() {
        return None;
    }
    let statements = ranges::statements(&batch.plan, StagingId::of(batch), &files, is_renamed);
    Some(SparkRequest { batch: batch.clone(), setup: statements.setup, tables: statements.tables })
}

/// The partitions that Spark has read as they were at that moment. `None` if its statement names the planned version.
#[must_use]
pub fn unpinned_partitions(plan: &Plan, batch: BatchId) -> Option<PartitionScope> {
    if plan.sources().iter().all(|table| table.described_by.is_table_format()) {
        return None;
    }
    let partition = |file: u32| plan.source.files.partition_at(file as usize).clone();
    Some(PartitionScope::Only(files_for_spark(plan, batch).into_iter().map(partition).collect()))
}

/// The problem if the files in `scope` are no longer the planned ones, so that Spark may have read other rows.
#[must_use]
pub fn source_change(plan: &Plan, scope: &PartitionScope, listing: &SourceListing) -> Option<Problem> {
    let in_scope = |files: &SourceFiles| -> BTreeSet<_> {
        files.iter().filter(|file| !scope.skips(&file.partition)).map(|file| (file.path.clone(), file.id())).collect()
    };
    let planned = in_scope(&plan.source.files);
    let listed = in_scope(&listing.files);
    let (path, _) = match plan.strategy.spark_role() {
        // An exported partition is one file. The others belong to other tables of a merge, which a round may leave out.
        Some(SparkRole::Reads) => planned.difference(&listed).next()?,
        Some(SparkRole::Writes) | None => planned.symmetric_difference(&listed).next()?,
    };
    let why = format!("{path} was added, removed or changed since the plan");
    let next = "retry the migration, which plans again; use follow for a table that is still written";
    Some(Problem::new(Code::SourceChanged, "a range that Spark reads", why, next).of(&plan.source.dataset))
}
