//! Predicts the share of the source that is [carried](skein_model::plan::carried). The batches decide for each chunk, so no work
//! depends on this estimate.

use std::collections::BTreeMap;

use skein_model::inspection::CarriableChunks;
use skein_model::note::WorkNote;
use skein_model::plan::carried::{CarryLimits, largest_held_group, takes_source_groups};
use skein_model::plan::{Origin, Plan, SparkRole};
use skein_model::round::Partition;
use skein_model::types::DataType;
use skein_policy::Policy;

use super::classes::{is_partitioned_by_keys, shared_keys};

/// The default of a node's `batchMemory`. A plan must not depend on the node that makes it, nor on `run.memory`, which
/// changes without an approval.
const USUAL_BATCH_MEMORY_BYTES: u64 = 256 << 20;

/// The plan's note, unless next to nothing is carried.
pub(crate) fn note(plan: &Plan, policy: &Policy, chunks: &CarriableChunks) -> Option<WorkNote> {
    if chunks.columns.is_empty() || policy.spec.target.zstd_level.is_some() || !writes_rows_in_order(plan) {
        return None;
    }
    let limits = CarryLimits::new(&plan.target, largest_held_group(plan, USUAL_BATCH_MEMORY_BYTES));
    let in_groups = bytes_in_admitted_groups(plan, limits);
    let carried = scaled(in_groups, bytes_in_unchanged_columns(plan, chunks), chunks.all_bytes);
    let percent = scaled(200, carried, plan.source_bytes()).div_ceil(2);
    let rules_remove_rows = !plan.rules.is_empty() || plan.rejects.is_some();
    (percent > 0).then_some(WorkNote::CarriedShare { percent, rules_remove_rows })
}

/// Whether Skein's batches write the rows straight into data files.
fn writes_rows_in_order(plan: &Plan) -> bool {
    plan.strategy.adopting_batches == 0
        && plan.strategy.spark_role() != Some(SparkRole::Writes)
        && takes_source_groups(&plan.target)
        && (shared_keys(plan).is_some() || is_partitioned_by_keys(plan))
}

fn bytes_in_unchanged_columns(plan: &Plan, chunks: &CarriableChunks) -> u64 {
    let mut unchanged: BTreeMap<String, &DataType> = BTreeMap::new();
    for target in plan.target.columns.iter().filter(|target| target.conversion.keeps_sum()) {
        if let Origin::Source { column } = &target.origin {
            unchanged.insert(column.to_lowercase(), &target.data_type);
        }
    }
    let mut bytes = 0_u64;
    for column in &chunks.columns {
        if unchanged.get(&column.name.to_lowercase()).is_some_and(|wanted| **wanted == column.target_type) {
            bytes = bytes.saturating_add(column.bytes);
        }
    }
    bytes
}

/// A plan knows only the rows of each row group, so a file's bytes are divided by these. The rows of a partition stand for those of
/// its data file.
fn bytes_in_admitted_groups(plan: &Plan, limits: CarryLimits) -> u64 {
    let files = &plan.source.files;
    let mut partition_rows: BTreeMap<&Partition, u64> = BTreeMap::new();
    for (position, file) in files.iter().enumerate() {
        let rows = partition_rows.entry(files.partition_at(position)).or_default();
        *rows = rows.saturating_add(file.rows.unwrap_or(0));
    }
    let mut admitted = 0;
    for file in files.iter().filter(|file| file.deleted.is_none()) {
        for rows in &file.row_groups {
            let bytes = scaled(file.bytes, *rows, file.rows.unwrap_or(0));
            if limits.admit(*rows, bytes, partition_rows[&file.partition]) {
                admitted += bytes;
            }
        }
    }
    admitted
}

/// The share `part` / `whole` of `value`, and at most all of it.
fn scaled(value: u64, part: u64, whole: u64) -> u64 {
    let share = u128::from(value) * u128::from(part.min(whole)) / u128::from(whole.max(1));
    u64::try_from(share).expect("it is at most `value`")
}

#[cfg(test)]
mod tests {
    use skein_model::inspection::{CarriableColumn, Inspection};
    use skein_model::note::NoteKind;
    use skein_model::plan::Planned;

    use super::*;
    use crate::samples;

    /// The sample table, whose two files have 100 MiB in these row groups. Of its bytes, `i` has 60 % and `Ti` 30 %.
    fn table(row_groups: &[u64]) -> Inspection {
        let mut table = samples::inspection();
        table.files.update(|file| {
            file.bytes = 100 << 20;
            file.rows = Some(row_groups.iter().sum());
            file.row_groups = row_groups.to_vec();
        });
        let column = |name: &str, bytes| CarriableColumn { name: name.to_owned(), target_type: DataType::Int, bytes };
        table.carriable = CarriableChunks { all_bytes: 1_000, columns: vec![column("i", 600), column("Ti", 300)] };
        table
    }

    fn sentence(spec: &str, table: &Inspection) -> Option<String> {
        let Planned::Ready(plan) = samples::planned(spec, table) else { panic!("{spec} is refused") };
        let is_share = |kind: &NoteKind| matches!(kind, NoteKind::Work(WorkNote::CarriedShare { .. }));
        plan.notes.iter().find(|note| is_share(note.kind())).map(ToString::to_string)
    }

    fn share(words: &str) -> Option<String> {
        Some(format!("{words} % of the source's bytes are carried over without being encoded again"))
    }

    #[test]
    fn only_columns_that_stay_as_they_are_count() {
        let table = table(&[250_000; 4]);
        for (spec, expected) in [
            ("", "about 90"),
            ("  schema: { drop: [i] }\n", "about 30"),
            ("  schema: { cast: [{ column: i, type: bigint }] }\n", "about 30"),
            ("  schema: { mask: [{ column: i, with: redact }] }\n", "about 30"),
            ("  clean: [{ dropDuplicates: exact }]\n", "up to 90"),
        ] {
            assert_eq!(sentence(spec, &table), share(expected), "{spec}");
        }
    }

    #[test]
    fn tiny_and_oversized_row_groups_do_not_count() {
        let half_in_tiny_groups = [vec![500_000], vec![1_000; 500]].concat();
        assert_eq!(sentence("", &table(&half_in_tiny_groups)), share("about 45"));
        assert_eq!(sentence("", &table(&[1_000; 1_000])), None);
        assert_eq!(sentence("", &table(&[1_000_000])), share("about 90"));
        assert_eq!(sentence("  clean: [{ dropDuplicates: exact }]\n", &table(&[1_000_000])), None);
        assert_eq!(sentence("  target: { connection: lake, fileSize: 128MiB }\n", &table(&[1_000_000])), None);
    }

    #[test]
    fn a_plan_that_encodes_every_row_or_none_has_no_note() {
        let table = table(&[1_000_000]);
        for target in ["zstdLevel: 3", "sortBy: [{ column: i }]", "partitioning: [{ column: i, transform: identity }]"]
        {
            assert_eq!(sentence(&format!("  target: {{ connection: lake, {target} }}\n"), &table), None, "{target}");
        }
        assert_eq!(sentence("  strategy: adopt\n", &table), None);
        assert_eq!(sentence("", &samples::inspection()), None);
    }

    #[test]
    fn days_that_are_joined_into_months_are_regrouped_and_so_not_carried() {
        let spec = "  schema: { cast: [{ column: dt, type: date }] }\n  \
                    target: { connection: lake, partitioning: [{ column: dt, transform: month }] }\n";
        let Planned::Ready(mut plan) = samples::planned(spec, &table(&[1_000_000])) else { panic!("it is refused") };
        crate::layout::arrange(&mut plan, &skein_model::pages::Granularity::default());
        assert!(plan.packs());
        assert!(!plan.notes.iter().any(|note| matches!(note.kind(), NoteKind::Work(WorkNote::CarriedShare { .. }))));
    }
}
