//! Gathers the results of a plan's last stage in little memory.
//!
//! Each result has figures for every column, which take gigabytes for 60,000 batches of a wide table. A commit needs only their
//! sums, so they are moved into an earlier result wherever no verdict and no entry of the index can tell the difference.

use std::mem::take;

use skein_model::data_plane::BatchResult;
use skein_model::evidence::ColumnEvidence;
use skein_model::plan::{Batch, Plan};
use skein_model::witness::Scope;

use crate::judge;

/// The results of the last stage of a plan that commits.
pub struct CondensedResults<'a> {
    batches: &'a [Batch],
    scope: Option<Scope<'a>>,
    results: Vec<BatchResult>,
    /// The position of the first part of the newest unit.
    unit: usize,
    /// The positions of the results with the sums of unpacked and of packed units. Only the latter are judged again.
    sums: [Option<usize>; 2],
}

impl<'a> CondensedResults<'a> {
    /// No results yet.
    #[must_use]
    pub fn new(plan: &'a Plan) -> Self {
        let batches = plan.stages.last().map_or(&[][..], |stage| &stage.batches);
        Self { batches, scope: Scope::of(plan), results: Vec::with_capacity(batches.len()), unit: 0, sums: [None; 2] }
    }

    /// Adds the result of the next batch.
    pub fn push(&mut self, mut result: BatchResult) {
        result.files.shrink_to_fit();
        result.files.iter_mut().for_each(|file| file.partition.shrink_to_fit());
        let position = self.results.len();
        self.results.push(result);
        if self.batches.get(position).is_some_and(Batch::continues_unit) {
            self.move_columns(position, self.unit);
            return;
        }
        let finished = std::mem::replace(&mut self.unit, position);
        if finished < position && needs_only_sums(&self.results[finished]) {
            let sums = *self.sums[usize::from(self.results[finished].is_packed)].get_or_insert(finished);
            self.move_columns(finished, sums);
        }
    }

    /// One result for each batch.
    #[must_use]
    pub fn finish(self) -> Vec<BatchResult> {
        self.results
    }

    fn move_columns(&mut self, from: usize, to: usize) {
        let Ok([from, to]) = self.results.get_disjoint_mut([from, to]) else { return };
        judge::merge_columns(&mut to.evidence.columns, &take(&mut from.evidence.columns));
        if let (Some(own), Some(all), Some(scope)) = (&mut from.evidence.witness, &mut to.evidence.witness, &self.scope)
        {
            all.merge(&take(own), scope);
        }
    }
}

/// A rewrite is no part of the table's evidence, the index takes missing counts from the columns, and the differences of two
/// units could cancel out.
fn needs_only_sums(unit: &BatchResult) -> bool {
    let agrees = |column: &ColumnEvidence| {
        column.nulls_expected == column.nulls_found
            && column.min_expected == column.min_found
            && column.max_expected == column.max_found
    };
    unit.replaced.is_none() && !unit.counts.is_empty() && unit.evidence.columns.iter().all(agrees)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_added_up_except_those_of_a_unit_that_differs() {
        let plan = skein_planner::samples::ready("");
        let mut condensed = CondensedResults::new(&plan);
        for nulls_found in [2, 2, 1, 3, 2, 2] {
            let mut result =
                BatchResult { is_packed: true, counts: vec![Default::default()], ..BatchResult::default() };
            result.evidence.columns = vec![ColumnEvidence { nulls_expected: 2, nulls_found, ..Default::default() }];
            condensed.push(result);
        }
        let nulls = |result: &BatchResult| result.evidence.columns.first().map(|column| column.nulls_found);
        let found: Vec<_> = condensed.finish().iter().map(nulls).collect();
        assert_eq!(found, [Some(6), None, Some(1), Some(3), None, Some(2)]);
    }
}
