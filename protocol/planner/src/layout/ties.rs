//! Lets `keepOne` choose from its key and order columns alone.
//!
//! The hash of the whole row breaks a tie, and no batch knows beforehand whether one of its rows is in a tie. So the stages that
//! identify and resolve rows are planned twice. The first pair reads few columns, and leaves the ties open. The second pair reads
//! whole rows, but only in the row groups that have a tied row.

use skein_model::pages::Granularity;
use skein_model::plan::{Batch, Plan, Rule, Stage, StageKind};
use skein_model::source::SourceFormat;

use super::shuffles::is_shuffled;
use super::up_to;
use crate::stages;

/// Adds the second pair before the writing stage, which is the last so far, if that saves work.
pub(super) fn add_stages(plan: &mut Plan, sizes: &Granularity) {
    let [identifying, _, _] = plan.stages.as_slice() else { return };
    let rows: u64 = identifying.batches.iter().map(stages::rows_of).sum();
    if rows < sizes.least_range_rows || is_shuffled(plan) || !has_rare_ties(plan) || !reads_columns_apart(plan) {
        return;
    }
    let mut batches = identifying.batches.clone();
    // A batch holds the positions of all of its tied rows, so only those of a small table are joined.
    if rows <= sizes.range_rows / 2 {
        batches = up_to(batches, stages::batch_bytes(&plan.source.files));
    }
    // They usually have nothing to read, so they add no bytes to the estimate of the plan's time.
    let batches = batches.into_iter().map(|batch| Batch { bytes: 0, ..batch }).collect();
    let ranges = stages::ranges_for(rows);
    plan.stages.insert(2, Stage { kind: StageKind::Identify { ranges }, batches });
    plan.stages.insert(3, Stage { kind: StageKind::Resolve, batches: stages::resolving(ranges) });
}

/// Whether the rules need a whole row only in a tie, and have an order that can prevent ties.
fn has_rare_ties(plan: &Plan) -> bool {
    plan.rules.iter().all(|planned| match &planned.rule {
        Rule::Filter { .. } => true,
        // A row whose string does not fit its cast is identified by its hash.
        Rule::KeepOne { order, .. } => !order.is_empty() && order.iter().all(|term| !term.is_cast),
        Rule::DropExactDuplicates | Rule::Upsert { .. } => false,
    })
}

fn reads_columns_apart(plan: &Plan) -> bool {
    matches!(plan.source.format, SourceFormat::Parquet(_) | SourceFormat::Orc(_))
        && plan.source.other_formats.is_empty()
        && plan.merged.is_empty()
        && plan.strategy.spark.is_none()
}

#[cfg(test)]
mod tests {
    use skein_model::plan::OrderBy;
    use skein_model::source::SourceFile;

    use super::*;
    use crate::layout::arrange;

    /// The stages before the writing one, for eight files of `rows` rows each.
    fn stages_before_writing(rows: u64, has_order: bool) -> usize {
        let mut plan = crate::samples::ready("  clean: [{ dropDuplicates: exact }]\n");
        let column = plan.source.columns[0].name.clone();
        let term = OrderBy { column: column.clone(), descending: true, nulls_first: false, is_cast: false };
        let order = if has_order { vec![term] } else { Vec::new() };
        plan.rules[0].rule = Rule::KeepOne { key: vec![column], order };
        let model = plan.source.files.at(0);
        let file = |number: u32| SourceFile {
            path: number.to_string(),
            bytes: 8 << 20,
            rows: Some(rows),
            row_groups: vec![rows],
            ..model.clone()
        };
        plan.source.files = (0..8).map(file).collect();
        plan.source.format = SourceFormat::Parquet(Default::default());
        plan.stages = stages::stages(&plan.source.files, &plan.source.columns, &plan.rules).0;
        arrange(&mut plan, &Granularity::NORMAL);
        let once = plan.clone();
        arrange(&mut plan, &Granularity::NORMAL);
        assert_eq!(plan, once);
        plan.stages.iter().take_while(|stage| stage.kind != StageKind::Write).count()
    }

    #[test]
    fn ties_get_stages_of_their_own_if_a_table_has_many_rows_and_an_order() {
        assert_eq!(stages_before_writing(100_000, true), 4);
        assert_eq!(stages_before_writing(1_000, true), 2);
        assert_eq!(stages_before_writing(100_000, false), 2);
    }
}
