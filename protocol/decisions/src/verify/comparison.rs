//! Judges the comparison of a source with a table that has no index, because another tool has made it.

use skein_ledger::tasks::Comparison;
use skein_model::data_plane::VerifiedBatch;
use skein_model::ids::{Run, TableName};
use skein_model::plan::comparison::{FURTHER_PARTITIONS, PlannedComparison, WHOLE_TABLE};
use skein_model::plan::{Origin, Plan, Rule};
use skein_model::problem::{Code, Problem};
use skein_model::round::TargetVersion;
use skein_model::shown;
use skein_model::source::DescribedBy;
use skein_model::sums::RowSum;

use super::causes::{self, PartitionSides};
use super::{Findings, SampleRow, VerificationReport, counts, target_name};
use crate::index::TableIndex;

const KEYS_ACROSS_WINDOW: &str = "keepOne, which sees only the window: the table may have kept rows of other partitions instead. Compare the whole table";

impl Findings {
    /// The findings of a comparison, from the results of its last stage.
    #[must_use]
    pub fn of_comparison(plan: &Plan, planned: &PlannedComparison, batches: &[&VerifiedBatch]) -> Self {
        let mut index = TableIndex::before(plan, Run(0));
        index.rules.target = planned.shared(&plan.target);
        let snapshot = match &planned.table.described_by {
            DescribedBy::Iceberg { snapshot: Some(id), .. } => id.parse().ok(),
            _ => None,
        };
        let mut findings = Self::new(index, TargetVersion { snapshot, ..TargetVersion::default() });
        planned.differences.iter().for_each(|difference| findings.add(Comparison::Differs, difference));
        findings.omissions.extend(batches.iter().flat_map(|batch| batch.omissions.entries()).cloned());

        let mut sides = by_partition(batches);
        let total = |side: usize| sides.values().map(|both| both[side].all).sum::<RowSum>();
        findings.rows = Some(total(1).rows);
        findings.sums = vec![("source, after the rules".to_owned(), total(0)), ("table".to_owned(), total(1))];
        sides.retain(|_, [source, table]| source.all != table.all);
        let moved = causes::of_moved_rows(&sides);
        let has_keys_across_window = plan.source.reading.window.is_some()
            && plan.rules.iter().any(|planned| matches!(planned.rule, Rule::KeepOne { .. }));
        for (partition, both @ [source, table]) in &sides {
            let mut name = target_name(&findings.index, partition);
            // The table may have a value that should be masked in any column.
            if source.all.rows == 0 && !plan.masking.hidden.is_empty() && *partition != WHOLE_TABLE {
                name = format!("a partition of the form {}", shown::form(&name));
            }
            findings.add_of(Comparison::Differs, name, counts(source.all, table.all), Some((*partition).to_owned()));
            if source.all.rows != table.all.rows {
                let of_files = || causes::of_files(both, |file| file_name(plan, planned, file));
                let by_window =
                    (has_keys_across_window && table.all.rows < source.all.rows).then_some(KEYS_ACROSS_WINDOW);
                findings.blame_last(moved.or(by_window).map(str::to_owned).or_else(of_files));
            }
        }
        for file in batches.iter().flat_map(|batch| &batch.damaged) {
            findings.add_of(Comparison::Differs, file.partition.clone(), file.why.clone(), None);
            findings.blame_last(Some("a lost partition value: readers take it from the manifest".to_owned()));
        }
        findings
    }

    fn blame_last(&mut self, cause: Option<String>) {
        if let Some((finding, _)) = self.all.last_mut() {
            finding.cause = cause;
        }
    }

    /// Hides sample values of the table, which may lack the plan's masks or have the clear values in another column.
    pub fn hide_unmasked_values(&mut self, plan: &Plan) {
        if plan.masking.hidden.is_empty() {
            return;
        }
        let is_computed = |name: &str| {
            plan.target.columns.iter().any(|one| one.name == name && matches!(one.origin, Origin::Computed { .. }))
        };
        for (finding, _) in &mut self.all {
            let masked: Vec<SampleRow> = finding.samples.iter().filter(|row| row.is_source).cloned().collect();
            for row in finding.samples.iter_mut().filter(|row| !row.is_source) {
                for (at, (value, column)) in row.values.iter_mut().zip(&self.index.rules.target.columns).enumerate() {
                    if !masked.iter().any(|known| known.values[at] == *value)
                        && let Some(value) = value
                    {
                        *value = if is_computed(&column.name) {
                            "(hidden)".to_owned()
                        } else {
                            format!("(like {})", shown::form(value))
                        };
                    }
                }
            }
        }
    }
}

fn by_partition<'a>(batches: &[&'a VerifiedBatch]) -> PartitionSides<'a> {
    let shares = || batches.iter().flat_map(|batch| &batch.sums);
    // A row's hash includes its partition values, so the sums of the whole table prove as much.
    let is_one = shares().any(|share| share.target == FURTHER_PARTITIONS);
    let mut sides = PartitionSides::new();
    for share in shares() {
        let both = sides.entry(if is_one { WHOLE_TABLE } else { &share.target }).or_default();
        let side = &mut both[usize::from(share.source.is_none())];
        side.all.merge(&share.sum);
        if let Some(file) = share.file {
            side.by_file.entry(file).or_default().merge(&share.sum);
        }
    }
    sides
}

/// Without its folders, whose names may be masked values.
fn file_name(plan: &Plan, planned: &PlannedComparison, file: u32) -> String {
    let (side, file) = match (file as usize).checked_sub(plan.source.files.len()) {
        None => ("source", plan.source.files.at(file as usize)),
        Some(position) => ("table", planned.table.files.at(position)),
    };
    format!("the {side}'s file {}", file.path.rsplit('/').next().unwrap_or(&file.path))
}

/// The problem of a comparison that has not found the table equal.
#[must_use]
pub fn comparison_problem(report: &VerificationReport, target: &TableName) -> Option<Problem> {
    let next = "`skein report` shows every finding. Correct the table, or the policy's rules if the change is meant; then retry";
    (report.result != Comparison::Equal)
        .then(|| Problem::new(Code::Difference, format!("comparison of {target}"), &report.summary, next))
}

#[cfg(test)]
mod tests {
    use skein_ledger::tasks::Depth;
    use skein_model::data_plane::PartitionSum;
    use skein_model::sums::Sum128;

    use super::*;

    #[test]
    fn a_table_with_more_partitions_than_a_batch_keeps_is_judged_as_a_whole() {
        let plan = skein_planner::samples::compared(|_| ());
        let share = |source, target: &str, sum| PartitionSum {
            source,
            target: target.to_owned(),
            sum: RowSum { rows: 1, sum: Sum128(sum) },
            file: None,
        };
        for (sum, result) in [(7, Comparison::Equal), (8, Comparison::Differs)] {
            let sums = vec![share(Some(Vec::new()), "[1]", 7), share(None, FURTHER_PARTITIONS, sum)];
            let batch = VerifiedBatch { sums, ..VerifiedBatch::default() };
            let findings = Findings::of_comparison(&plan, plan.comparison.as_ref().unwrap(), &[&batch]);
            assert_eq!(findings.finish(Depth::Full, 0).report.result, result);
        }
    }
}
